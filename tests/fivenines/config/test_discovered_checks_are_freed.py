"""The file's configuration keeps nothing of the hosts that were discovered."""

import gc
import weakref

from fivenines.config import parse
from fivenines.config.discover import DiscoveredService


def test_the_check_of_a_removed_host_is_freed():
    written = parse("discover: {kubernetes: {domains: [example.org]}}", "fivenines.yaml")
    service = DiscoveredService({"page_after": 120, "checks": [{"url": "http://preview.example.org/"}]}, ())
    check = weakref.ref(written.with_discovered({"preview": service}).canary.checks[0])
    gc.collect()
    assert check() is None
