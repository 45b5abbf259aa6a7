"""Only the folders of migrations know earlier releases, apart from the few places where neighbouring ones meet."""

import re

import pytest

from tests.architecture.source_tree import PACKAGES, ROOT

MENTION = re.compile(
    r"\b(?:older|earlier|previous|old|former|first|past|neighbouring)\s+releases?\b"
    r"|\breleases?\s+(?:up to|before|until|\d)"
    r"|\b(?:of|by|to|from|in|than)\s+0\.\d+\.0\b(?!\.\d)",
    re.IGNORECASE,
)
NEIGHBOURS_MEET_IN = {
    "canary/config/share.py",
    "cfa/feeds/collector_client.py",
    "cfa/state/replica_rows.py",
    "cluster/contract/messages.py",
    "cluster/transport/frames.py",
}


@pytest.mark.slow
def test_only_migrations_mention_earlier_releases():
    files = [path.relative_to(ROOT) for package in PACKAGES for path in (ROOT / package).rglob("*.py")]
    mentioning = {str(file) for file in files if MENTION.search((ROOT / file).read_text())}
    assert {file for file in mentioning if "/migrations/" not in file} == NEIGHBOURS_MEET_IN
