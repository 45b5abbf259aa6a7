"""Scrape a service's metrics page at every address of its host name, as the addresses come and go (shell)."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.checkpoint_files import CheckpointFiles
from collector.scrape.fetching import ScrapeError
from collector.scrape.network import Network
from collector.scrape.parts import ServiceParts
from collector.scrape.reader import ScrapeResult
from collector.scrape.reading import Poller
from collector.scrape.recorder import ScrapeRecorder
from collector.scrape.roster import Roster, Server
from collector.scrape.service_reader import ServiceReader
from collector.scrape.shared_processes import Address, SharedProcesses
from collector.scrape.survey import NO_SURVEY
from fivenines_core.model.spans import Span
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import ReadProgress

FIRST_LOOKUP_SECONDS = 2.0
"""All targets wait for the first lookups. A name that takes longer begins with the addresses of its checkpoints."""


@dataclass(frozen=True, slots=True)
class Scraping:
    """The things that all targets share."""

    network: Network
    recorder: ScrapeRecorder
    checkpoints: CheckpointFiles | None
    clock: Callable[[], float]
    interval_seconds: float


class PageTarget:
    """One entry of a source's ``scrape`` setting."""

    def __init__(
        self, counters: ServiceCounters, target: ScrapeTarget, parts: ServiceParts, scraping: Scraping
    ) -> None:
        self.target = target
        self._counters = counters
        self._parts = parts
        self._scraping = scraping
        self._roster = Roster()
        self._shared = SharedProcesses()
        self._first_readers: list[ServiceReader] = []
        self._counted: Span = (NEVER, NEVER)
        """The latest time that the counts of its servers cover without a break."""

    @property
    def progress(self) -> ReadProgress:
        """How far any of its servers has been read."""
        since, until = self._counted
        return ReadProgress(source=self._counters.counted_by, since=since, until=until)

    async def find_servers(self) -> list[ServiceReader]:
        """Look up the name for the first time, and return its servers' readers, so that they can get their checkpoints."""
        checkpoints = self._scraping.checkpoints
        numbers = await checkpoints.numbers_by_address(self._reader(Server())) if checkpoints else {}
        addresses = list(numbers)
        with suppress(ScrapeError, TimeoutError):
            async with asyncio.timeout(FIRST_LOOKUP_SECONDS):
                addresses = await self._scraping.network.addresses(self.target.url)
        self._first_readers = list(map(self._reader, self._roster.begin(addresses, numbers, self._scraping.clock())))
        return self._first_readers

    async def run(self, phase: float) -> None:
        """Scrape until cancelled, beginning after ``phase`` seconds."""
        interval = self._scraping.interval_seconds
        new = self._first_readers
        self._first_readers = []
        await asyncio.sleep(phase)
        async with asyncio.TaskGroup() as group:
            while True:
                # The addresses of one name are read in turn, because several of them may lead to the same process.
                for index, reader in enumerate(new):
                    self._scraping.recorder.expect(self.target, reader.server)
                    group.create_task(self._follow(reader, interval * index / len(new)))
                await asyncio.sleep(interval)
                new = []
                with self._scraping.recorder.surviving_errors(self.target):
                    new = await self._look_up()

    def _reader(self, server: Server) -> ServiceReader:
        return ServiceReader(self._counters, self.target, self._parts, server)

    async def _look_up(self) -> list[ServiceReader]:
        """Return readers for the new servers. While the name cannot be looked up, the known ones are read as before."""
        try:
            addresses = await self._scraping.network.addresses(self.target.url)
        except ScrapeError as failure:
            if not self._roster.servers:
                result = ScrapeResult(problem=failure.problem, detail=str(failure))
                await self._scraping.recorder.record(self.target, result, self._scraping.clock())
            return []
        return list(map(self._reader, self._roster.update(addresses, self._scraping.clock())))

    async def _follow(self, reader: ServiceReader, phase: float) -> None:
        """Scrape one server until it has left."""
        scraping = self._scraping
        async with scraping.network.session(self.target.url, reader.server.addresses) as session:
            address = Address(reader, session)
            poller = Poller(reader, session, scraping.clock, phase)
            has_left = False
            while not has_left:
                await poller.wait(scraping.interval_seconds)
                with scraping.recorder.surviving_errors(self.target, reader.server):
                    result, at = await poller.read()
                    has_left = reader.server.has_left(at, None if result.problem else reader.last_snapshot)
                    if not (has_left and result.problem):  # a server that has shut down is not an unreadable one
                        await self._record(address, result, at)
            address.is_readable = False
        if scraping.checkpoints:
            await scraping.checkpoints.discard(reader)
        scraping.recorder.forget(self.target, reader.server)
        self._roster.remove(reader.server, scraping.clock())

    async def _record(self, address: Address, result: ScrapeResult, at: float) -> None:
        now = asyncio.get_running_loop().time()
        address.is_readable = not result.problem
        has_grown = bool(result.by_part)
        if address.is_readable and await self._shared.is_counted_elsewhere(address, now, has_grown=has_grown):
            result = replace(result, by_part=(), survey=lambda: NO_SURVEY)
        await self._scraping.recorder.record(self.target, result, at, address.reader.server)
        if result.counted:
            self._counted = _continued(self._counted, result.counted)
        checkpoints = self._scraping.checkpoints
        if checkpoints is None:
            return
        if not address.is_duplicate:
            await checkpoints.save_if_due(address.reader, now)
        else:  # its requests are stored under another name, so after a restart they would seem uncounted
            await checkpoints.discard(address.reader)


def _continued(earlier: Span, latest: Span) -> Span:
    """Return the time without a break that ends with the ``latest``. A first page, which is only a baseline, has no length."""
    earlier_since, earlier_until = earlier
    since, until = latest
    return (min(earlier_since, since), until) if since <= earlier_until else latest
