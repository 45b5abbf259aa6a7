"""Warn about access logs that cannot be opened. That stops no start, since a server may yet create its log (shell)."""

from collections.abc import Iterator
from contextlib import closing

from fivenines.config import Config
lazy from collector.logs.listing import Listing


def unreadable_logs(config: Config) -> Iterator[str]:
    """Yield the first problem of each log that has one."""
    for log in config.collector.logs:
        with closing(Listing(log.files)) as listing:
            listing.look()
        if listing.problems:
            yield f"{log.name}: {listing.problems[0]}"
        elif listing.unmatched:
            yield f"{log.name}: no file matches {listing.unmatched[0]}"
