"""The third vantage: every server's ``/metrics``, read in turn; a silent server is unobserved, not fine (shell)."""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable

import aiohttp

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget
from collector.ingest.metrics import Metrics
from collector.ingest.submission import Scraped
from collector.ledger.writer import BusyError, StorageUnavailableError, Writer
from collector.scrape.deltas import Gaps
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import Silent, fetch
from collector.scrape.parts import Parts
from collector.scrape.server import Said, Server
from collector.scrape.service_server import ServiceServer
from collector.scrape.store_server import StoreServer
from fivenines_core.wire.series import TargetState

logger = logging.getLogger("collector")

REPEAT_SECONDS = 10.0
"""All targets' states are told again this often, so that a reader that comes late knows them too."""

FROZEN_SECONDS = 5.0
"""A page whose Date stands still for so long is an old one: the clock behind it has stopped, or something keeps copies."""


class Scraper:
    """Reads each target once an interval, their times spread over it; tells growth and changes of state to the ledger."""

    def __init__(
        self,
        config: CollectorConfig,
        writer: Writer,
        metrics: Metrics,
        *,
        clock: Callable[[], float] = time.time,
        session: Callable[..., aiohttp.ClientSession] = aiohttp.ClientSession,
    ) -> None:
        """``session``: makes what pages are read with."""
        self._session = session
        self._config = config
        self._writer = writer
        self._metrics = metrics
        self._clock = clock
        self._states: dict[str, TargetState] = {}
        self._dates: dict[str, tuple[str, float]] = {}
        """The last Date header of each target, and since when it is that."""
        self._gaps = Gaps()
        parts = [Parts(counters) for counters in config.service_counters]
        metrics.parts_overflowed.set_function(lambda: sum(one.overflowed for one in parts))
        self._servers: list[Server] = [
            *map(StoreServer, config.scraped),
            *(
                ServiceServer(counters, target, its, config.customers.replica_labels)
                for counters, its in zip(config.service_counters, parts, strict=True)
                for target in counters.targets
                if config.reads(target)
            ),
        ]

    def states(self) -> list[TargetState]:
        """The last scrape of every target, in the order of the configuration; those not asked yet are left out."""
        names = [server.target.name for server in self._servers]
        return [self._states[name] for name in names if name in self._states]

    async def run(self) -> None:
        """Scrape until cancelled."""
        if not self._servers:
            return
        timeout = aiohttp.ClientTimeout(total=self._config.scrape_timeout_seconds)
        connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=60)
        async with (
            self._session(timeout=timeout, connector=connector, auto_decompress=False) as session,
            asyncio.TaskGroup() as group,
        ):
            for i, server in enumerate(self._servers):
                phase = self._config.scrape_interval_seconds * i / len(self._servers)
                group.create_task(self._follow(server, session, phase))
            group.create_task(self._repeat())

    async def _follow(self, server: Server, session: aiohttp.ClientSession, phase: float) -> None:
        loop = asyncio.get_running_loop()
        due = loop.time() + phase
        while True:
            await asyncio.sleep(max(0.0, due - loop.time()))
            try:
                await self._scrape(server, session)
            except Exception:
                logger.exception("scrape of %s failed", server.target.name)
            # Times stay on the grid; those that a slow answer has made us miss are skipped, not caught up in a burst.
            interval = self._config.scrape_interval_seconds
            due += interval * max(1, -(-(loop.time() - due) // interval))

    async def _scrape(self, server: Server, session: aiohttp.ClientSession) -> None:
        said, at = await self._heard(server, session)
        target = server.target
        if said.problem:
            self._gaps.missed(target, said.problem, at)
        if said.skipped:
            self._metrics.samples_skipped.inc(said.skipped)
        changed = self._note(target, said, at)
        if said.readings or changed:
            told = Scraped(zone=target.zone, readings=said.readings, targets=changed)
            try:
                await self._writer.submit(told)
            except (StorageUnavailableError, BusyError):
                if changed:
                    self._states.pop(target.name)  # so that it is a change again
                return
        said.keep()

    async def _heard(self, server: Server, session: aiohttp.ClientSession) -> tuple[Said, float]:
        """What the server says, and when."""
        try:
            text, date = await fetch(server, session)
            at = self._clock()
            if self._is_frozen(server.target.name, date, at):
                return Said(problem="stale_page"), at
            return server.read(text, at), at
        except Silent as silent:
            return Said(problem=silent.problem, detail=str(silent)), self._clock()
        except NotMetricsError as error:
            return Said(problem="not_metrics", detail=str(error)), self._clock()

    def _is_frozen(self, name: str, date: str, at: float) -> bool:
        """Whether its pages say for some time now that they were made at the same moment: somebody serves an old one."""
        if date != self._dates.get(name, ("", 0.0))[0]:
            self._dates[name] = (date, at)
        return bool(date) and at - self._dates[name][1] > FROZEN_SECONDS

    def _note(self, target: ScrapeTarget, said: Said, at: float) -> tuple[TargetState, ...]:
        """The new state if it is another one than before; gauges alone wait for the next time that all are told."""
        before = self._states.get(target.name)
        problem, up = said.problem, not said.problem
        state = TargetState(
            target=target.name,
            zone=target.zone,
            role=target.role,
            up=up,
            at=at,
            detail=problem,
            gauges=dict(said.gauges),
        )
        self._states[target.name] = state
        self._metrics.scrape_up.labels(target.name).set(int(up))
        self._metrics.scrapes.labels("ok" if up else problem).inc()
        if before is not None and (before.up, before.detail) == (up, problem):
            return ()
        if before is not None or not up:
            logger.info(
                "server %s is %s",
                target.name,
                " ".join(filter(None, ("silent:", problem, said.detail))) if problem else "up",
            )
        return (state,)

    async def _repeat(self) -> None:
        while True:
            await asyncio.sleep(REPEAT_SECONDS)
            with contextlib.suppress(StorageUnavailableError, BusyError):
                await self._tell_gaps()
            states = tuple(self.states())
            if states:
                with contextlib.suppress(StorageUnavailableError, BusyError):
                    await self._writer.submit(Scraped(zone="", targets=states))

    async def _tell_gaps(self) -> None:
        """Scrapes that brought nothing, as unobserved: without them a silent server would look like an idle one."""
        for zone, unobserved in self._gaps.told():
            await self._writer.submit(Scraped(zone=zone, unobserved=unobserved))
            self._gaps.kept(zone, unobserved)
