"""Find out what the server did with each failed canary request, by querying the router it was sent to (shell).

A router is a front end of the bundled store (the demo database), and remembers its recent requests by id. Its record
shows, for example, whether a request that timed out ever arrived. This is the request's server outcome, which is stored
in the field ``fate``. Each failure is looked up once, after a second, at a limited rate.
"""

import asyncio
import contextlib
import logging
import time
from collections import deque
from collections.abc import Callable

import aiohttp
from yarl import URL

from collector.config import CollectorConfig
from collector.ingest.metrics import Metrics
from collector.ingest.server_outcome import RouterReport, classify_request, decode, select_traceable_failures
from collector.ingest.submission import ScrapeSubmission, Submission
from collector.ledger.writer import BusyError, LedgerWriter, StorageUnavailableError
from fivenines_core.io.http_client import http_session, read_start
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import RequestFate

logger = logging.getLogger("collector")

LOOKUP_DELAY_SECONDS = 1.0
"""The time that a delayed request has to arrive before the router is queried."""
LOOKUPS_PER_SECOND = 50
"""The maximum number of failures looked up per router and second, oldest first."""
WAITING_MAX = 1000
"""The most failures that wait for one router. Further ones are not looked up."""
RESPONSE_BYTES_MAX = 256 * 1024

type PendingLookup = tuple[float, str, Observation]
"""The lookup's due time (monotonic), the canary host and its failure."""


class ServerOutcomeJoiner:
    """Looks up the server outcome of each failed canary request, stores it and passes it on to the alarm engine."""

    def __init__(
        self,
        config: CollectorConfig,
        writer: LedgerWriter,
        metrics: Metrics,
        *,
        session: Callable[..., aiohttp.ClientSession] = http_session,
    ) -> None:
        """Create the joiner. ``session`` is the factory for the HTTP session that queries routers."""
        self._session_factory = session
        self._lookup_urls = {
            target.name: target.url.rpartition("/")[0] + "/requests"
            for target in config.scrape
            if target.role == "router"
        }
        self._timeout_seconds = config.scrape_timeout_seconds
        self._writer = writer
        self._metrics = metrics
        self._waiting: dict[str, deque[PendingLookup]] = {name: deque() for name in self._lookup_urls}

    def on_stored(self, submission: Submission, _received_at: float) -> None:
        """Queue the failures of a batch that has been stored."""
        if not isinstance(submission, Batch):
            return
        due = time.monotonic() + LOOKUP_DELAY_SECONDS
        for failure in select_traceable_failures(submission):
            queue = self._waiting.get(failure.address or "")
            if queue is None or len(queue) >= WAITING_MAX:
                self._metrics.joins.labels("dropped" if queue is not None else "unknown_router").inc()
            else:
                queue.append((due, submission.host, failure))

    async def run(self) -> None:
        """Look up the queued failures once a second, until cancelled."""
        if not self._lookup_urls:
            return
        timeout = aiohttp.ClientTimeout(total=self._timeout_seconds)
        async with self._session_factory(timeout=timeout, auto_decompress=False) as session:
            while True:
                await asyncio.sleep(1.0)
                now = time.monotonic()
                due = {name: _pop_due(queue, now) for name, queue in self._waiting.items()}
                await asyncio.gather(
                    *(self._look_up(session, name, lookups) for name, lookups in due.items() if lookups)
                )

    async def _look_up(self, session: aiohttp.ClientSession, router: str, lookups: list[PendingLookup]) -> None:
        router_report = await _query_router(
            session, self._lookup_urls[router], {failure.request_id or "" for _, _, failure in lookups}
        )
        rows = [(failure.at, host, *classify_request(failure, router_report)) for _, host, failure in lookups]
        try:
            await self._writer.work(lambda ledger: ledger.store_server_outcomes(rows))
        except StorageUnavailableError:
            self._metrics.joins.labels("dropped").inc(len(rows))
            return
        for _, _, outcome, _ in rows:
            self._metrics.joins.labels(outcome.value).inc()
        outcomes = tuple(RequestFate(host=host, at=at, fate=outcome.value) for at, host, outcome, _ in rows)
        with contextlib.suppress(StorageUnavailableError, BusyError):  # the alarm engine can do without them
            await self._writer.submit(ScrapeSubmission(zone="", fates=outcomes))


def _pop_due(queue: deque[PendingLookup], now: float) -> list[PendingLookup]:
    """Remove and return the oldest due lookups, as many as one query may contain."""
    lookups: list[PendingLookup] = []
    while queue and queue[0][0] <= now and len(lookups) < LOOKUPS_PER_SECOND:
        lookups.append(queue.popleft())
    return lookups


async def _query_router(session: aiohttp.ClientSession, url: str, ids: set[str]) -> RouterReport | None:
    try:
        query = URL(f"{url}?ids={','.join(sorted(ids))}", encoded=True)
        async with session.get(query, allow_redirects=False) as response:
            if response.status != 200:
                return None
            return decode(await read_start(response, RESPONSE_BYTES_MAX))
    except (aiohttp.ClientError, TimeoutError, OSError) as error:
        logger.debug("cannot look up requests at %s: %r", url, error)
        return None
