"""Read recorded results for a backtest, from a running collector or from its data directory (shell).

A backtest replays past results through the alarm engine. Recent results come from the collector's feed, its ordered log
of entries for the alarm engine. The feed keeps entries only for a limited time. Older entries are rebuilt from the
ledger's five-minute counts.
"""

import itertools
from collections.abc import AsyncIterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any, Protocol

import aiohttp
import msgspec

from cfa.config import CfaConfig
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedGap
from cfa.feeds.rebuilding import RetainedFeed, rebuild_interval
from cfa.incidents.incident import Incident
from cfa.incidents.renaming import with_current_names
from collector.history.reading import History
from collector.queries.ledger import LedgerReader
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.model.renames import Renames
from fivenines_core.wire.codec import FailureRow, HealthSpan, IntervalRow, decode_feed, decode_intervals
from fivenines_core.wire.interval import INTERVAL_SECONDS, intervals_between
from fivenines_core.wire.series import FeedEntry

READ_ENTRIES = 1000
INCIDENTS_PER_REQUEST = 1000
FAILURES_MAX = 10_000
HTTP_SECONDS = 120.0
LATE_SECONDS = 300.0
"""For how long after an interval's end the feed is searched for results of that interval."""


class BacktestSource(Protocol):
    """Read access to one collector's recorded results."""

    async def feed(self, after: int) -> list[FeedEntry]:
        """Return retained feed entries after the cursor ``after``, oldest first; 0 starts at the oldest."""
        ...

    async def intervals(self, start: int) -> list[IntervalRow]:
        """Return the counts of each series in the five-minute interval that begins at ``start``."""
        ...

    async def failures(self, start: int) -> list[FailureRow]:
        """Return the detailed failure records of the interval."""
        ...

    async def spans(self, start: int) -> list[HealthSpan]:
        """Return the health that canary hosts reported for themselves during the interval."""
        ...


class FolderSource:
    """A :class:`BacktestSource` that reads a collector's data directory, whether or not the collector is running."""

    def __init__(self, folder: Path, history: History | None) -> None:
        self._reader = LedgerReader(folder, history)

    async def feed(self, after: int) -> list[FeedEntry]:
        """Return retained feed entries after the cursor ``after``."""
        _, entries = await self._reader.feed.read(after, READ_ENTRIES)
        return decode_feed(b"[" + b",".join(entries) + b"]")

    async def intervals(self, start: int) -> list[IntervalRow]:
        """Return the interval's counts, one row per series."""
        chunks = self._reader.intervals(start, start + INTERVAL_SECONDS, source=None, by=None, version=None)
        return [row async for rows in chunks for row in rows]

    async def failures(self, start: int) -> list[FailureRow]:
        """Return the interval's failure records."""
        return await self._reader.canaries.failures(start, start + INTERVAL_SECONDS, FAILURES_MAX)

    async def spans(self, start: int) -> list[HealthSpan]:
        """Return the health of the canary hosts during the interval."""
        return await self._reader.canaries.health_spans(start, start + INTERVAL_SECONDS)

    def close(self) -> None:
        """Close the ledger's database."""
        self._reader.close()


class HttpSource:
    """A :class:`BacktestSource` that queries a running collector over HTTP."""

    def __init__(self, url: str, config: CfaConfig, session: aiohttp.ClientSession, client: CollectorClient) -> None:
        self._url = url.rstrip("/")
        self._config = config
        self._session = session
        self._client = client

    async def feed(self, after: int) -> list[FeedEntry]:
        """Return feed entries after the cursor ``after``, skipping any that are no longer retained."""
        try:
            return await self._client.read(after, limit=READ_ENTRIES, wait_seconds=0)
        except FeedGap as gap:
            return await self._client.read(gap.oldest - 1, limit=READ_ENTRIES, wait_seconds=0)

    async def intervals(self, start: int) -> list[IntervalRow]:
        """Return the interval's counts, one row per series."""
        return decode_intervals(await self._get("/v1/intervals", start))

    async def failures(self, start: int) -> list[FailureRow]:
        """Return the interval's failure records."""
        body = await self._get("/v1/failures", start, limit=str(FAILURES_MAX))
        return msgspec.json.decode(body, type=list[FailureRow])

    async def spans(self, start: int) -> list[HealthSpan]:
        """Return the health of the canary hosts during the interval."""
        return msgspec.json.decode(await self._get("/v1/health_spans", start), type=list[HealthSpan])

    async def _get(self, path: str, start: int, **extra_params: str) -> bytes:
        params = {"start": str(start), "end": str(start + INTERVAL_SECONDS), **extra_params}
        headers = bearer_header(self._config.collector_token_file)
        timeout = aiohttp.ClientTimeout(total=HTTP_SECONDS)
        async with self._session.get(self._url + path, params=params, headers=headers, timeout=timeout) as response:
            body = await response.read()
            if response.status != 200:
                raise OSError(f"{self._url}{path}: HTTP {response.status}: {body[:200].decode(errors='replace')}")
            return body


async def read_entries(
    source: BacktestSource, since: float, until: float, renames: Renames
) -> AsyncIterator[tuple[FeedEntry, bool]]:
    """Yield the entries of ``[since, until)``, each with True if it is an original and False if it was rebuilt.

    Entries that the feed no longer retains are rebuilt from the five-minute intervals.
    """
    feed = RetainedFeed(renames)
    feed.extend(await source.feed(0))
    rebuild_until = min(feed.begins_at, until)
    for start in intervals_between(since, rebuild_until):
        rows = await source.intervals(start)
        # The feed is read after the counts. Otherwise results that arrive in between would seem to be missing from it.
        await _read_ahead(source, feed, start + INTERVAL_SECONDS + LATE_SECONDS)
        for entry in rebuild_interval(start, rows, await source.failures(start), await source.spans(start), feed):
            if since <= entry.received_at < rebuild_until:
                yield entry, False
    retained = feed.entries
    while retained:
        for entry in retained:
            if entry.received_at >= until:
                return
            if entry.received_at >= since:
                yield entry, True
        retained = await source.feed(retained[-1].cursor)


async def _read_ahead(source: BacktestSource, feed: RetainedFeed, until: float) -> None:
    """Extend ``feed`` until it has all entries that were received before ``until``."""
    while feed.entries and feed.entries[-1].received_at < until:
        entries = await source.feed(feed.entries[-1].cursor)
        if not entries:
            return
        feed.extend(entries)


async def merge_entries(
    sources: Sequence[BacktestSource], since: float, until: float, renames: Renames
) -> AsyncIterator[tuple[FeedEntry, bool]]:
    """Yield the entries of several collectors in the order in which they were received."""
    streams = [read_entries(source, since, until, renames) for source in sources]
    heads = [await anext(stream, None) for stream in streams]
    while True:
        candidates = [(head[0].received_at, index) for index, head in enumerate(heads) if head is not None]
        if not candidates:
            return
        _, index = min(candidates)
        head = heads[index]
        assert head is not None
        yield head
        heads[index] = await anext(streams[index], None)


def fetch_incidents(client: AlarmEngineClient, since: float, until: float, renames: Renames) -> list[Incident]:
    """Return all incidents of the period from a running alarm engine, whose plain list ends after the newest 1,000."""
    query: dict[str, str | int] = {"since": f"{since:.3f}", "until": f"{until:.3f}", "limit": INCIDENTS_PER_REQUEST}
    # An incident that opens meanwhile shifts the others, so that one may come twice.
    by_id: dict[str, dict[str, Any]] = {}
    for offset in itertools.count(step=INCIDENTS_PER_REQUEST):
        batch = client.search_json(query | {"offset": offset})["incidents"]
        by_id |= {stored["id"]: stored for stored in batch}
        if len(batch) < INCIDENTS_PER_REQUEST:
            break
    return [_incident_from(stored, renames) for stored in by_id.values()]


def read_incidents(path: Path, since: float, renames: Renames) -> list[Incident]:
    """Return the incidents that were open at ``since`` or later, from the alarm engine's database."""
    with closing(connect_read_only(path)) as database:
        # There is no upper limit, because ``opened_at`` says nothing of a reopened incident's earlier episodes.
        rows = database.execute("SELECT body FROM incidents WHERE closed_at IS NULL OR closed_at >= ?", (since,))
        return [_incident_from(msgspec.json.decode(body), renames) for (body,) in rows]


def _incident_from(stored: dict[str, Any], renames: Renames) -> Incident:
    # The replay uses the current names. The alarm engine puts them into its database only at its next start.
    return Incident.from_json(with_current_names(stored, Incident, renames))
