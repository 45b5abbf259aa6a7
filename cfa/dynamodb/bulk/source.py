"""Fetch per-table request counts from a collector's bulk counter feed over HTTP (shell).

The feed identifies each series of counts by a number. A second endpoint gives the labels (table, operation …) that
belong to each number.
"""

from cfa.feeds.collector_client import CollectorClient
from fivenines_core.dynamodb.column_batch import FeedHeader, Frame, Increments, decode, decode_counter_feed

RESPONSE_TIMEOUT_SECONDS = 30.0
SERIES_PAGE_SIZE = 65_536

Entry = tuple[FeedHeader, tuple[Increments, ...]]


class CountersSource:
    """A client for one collector's bulk counters; both methods can raise :class:`cfa.feeds.port.FeedUnavailable`."""

    def __init__(self, collector: CollectorClient) -> None:
        self._collector = collector

    async def read(self, after: int, wait_seconds: float) -> list[Entry]:
        """Long-poll for the entries after the cursor; this can also raise :class:`cfa.feeds.port.FeedGap`."""
        query = {"after": str(after), "wait": f"{wait_seconds:g}"}
        return await self._collector.fetch(
            "/v1/counters/feed",
            query,
            wait_seconds + RESPONSE_TIMEOUT_SECONDS,
            lambda body: list(decode_counter_feed(body)),
        )

    async def series(self, first: int) -> Frame | None:
        """Return a page of series names starting at id ``first``, or None if there are none yet."""
        query = {"first": str(first), "limit": str(SERIES_PAGE_SIZE)}
        return await self._collector.fetch(
            "/v1/counters/series", query, RESPONSE_TIMEOUT_SECONDS, lambda body: decode(body) if body else None
        )
