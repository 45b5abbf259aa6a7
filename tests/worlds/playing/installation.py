"""The processes of fivenines in a world, and what is done to them.

The *centre* is one process with the collector, the engine and the canary of ``az1``. The engine and that canary can
also be hit alone, as when they run separately.
"""

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path

from fivenines.config import load
from fivenines.config.successors import as_saved, keep_names
from tests.worlds.playing.engine import EngineProcess
from tests.worlds.playing.probing import CanaryProcess, Collector
from tests.worlds.record import Act, Downtime, Record
from tests.worlds.traffic.collecting import Ledger, ScraperProcess
from tests.worlds.world import PAUSES, RELOADS, STOPPED_SHARE, Event, write_configuration
from tests.worlds.writers.past import past_rows, past_submissions
from tests.worlds.writers.receiving import ReceiverProcess

RELOAD_SECONDS = 0.3
MAX_STOP_SECONDS = 2.1
"""A stopping engine waits two seconds for deliveries in flight. Any longer stop excuses nothing."""


class Installation:
    """Starts, reloads, stops, kills and pauses the processes, and records when that really happened."""

    def __init__(self, record: Record, folder: Path, now: Callable[[], float]) -> None:
        self._record, self._world, self._folder, self._now = record, record.world, folder, now
        self._edits: list[Event] = []
        self._backup = None
        config = load(write_configuration(self._world, folder, self._edits))
        self._config = config
        self._collector = Collector(config.collector)
        self._readers = []
        if self._world.has_traffic or self._world.has_scraped_writers:
            self._readers.append(ScraperProcess(config.collector, self._collector, folder))
        if self._world.has_writers:
            self.receiver = ReceiverProcess(config.collector, self._collector)
            self._readers.append(self.receiver)
        past = past_rows(self._world)
        self.ledger = Ledger(self._collector, lambda: self._config.cfa.inventory.renames, past)
        self.engine = EngineProcess(
            config, self._collector, tells_troubles=self._world.has_writers, past=self.ledger if past else None
        )
        paused = {each.subject.replace("centre", "az1") for each in self._world.events if each.kind in PAUSES}
        self._canaries = {
            zone: CanaryProcess(zone, config.canary, self._collector, folder / zone, watches_itself=zone in paused)
            for zone in config.canary.zones
            if any(service.has_checks for service in self._world.services)
        }
        self._collector.canaries = list(self._canaries.values())

    async def start(self) -> None:
        """Start everything."""
        for submission in past_submissions(self._world):
            await self._collector.submit(submission)
        for process in (self.engine, *self._canaries.values(), *self._readers):
            await process.start()

    async def downtime(self) -> dict[str, Downtime]:
        """Return what the engine shows for each service that is no job."""
        if self._world.has_traffic:
            await self.engine.read_ledger()
        names = [each.name for each in self._world.services if not each.is_job]
        return {name: await self.engine.downtime(self._record.current_name(name), self._world.epoch) for name in names}

    async def part_downtime(self) -> dict[str, dict[str, float]]:
        """Return what the engine shows for the parts of each service that has some."""
        names = [each.name for each in self._world.services if each.has_parts]
        return {name: await self.engine.part_downtime(self._record.current_name(name)) for name in names}

    async def shut_down(self) -> None:
        """Kill what still runs. Raises what has ended a process earlier."""
        async with AsyncExitStack() as stack:
            for process in (self.engine, *self._canaries.values(), *self._readers):
                if process.is_running:
                    stack.push_async_callback(process.kill)

    async def undergo(self, event: Event) -> None:
        """Let an event happen, once its processes are free of earlier ones."""
        targets = {zone: [canary] for zone, canary in self._canaries.items()}
        targets["centre"] = [*targets.get("az1", []), *self._readers, self._collector, self.engine]
        processes = targets.get(event.subject, [self.engine])
        async with AsyncExitStack() as locks:
            for process in processes:
                await locks.enter_async_context(process.lock)
            if event.kind in RELOADS:
                await self._reload(event)
            elif event.kind == "backup":
                self._backup = self.engine.backup(), len(self._collector.entries)
                self._note("backup", 0.0, processes)
            elif event.kind in PAUSES:
                await self._pause(event, processes)
            elif event.kind != "restore" or self._backup:
                await self._restart(event, processes)

    def _note(self, kind: str, seconds: float, processes: list) -> None:
        at = self._now()
        if self.engine in processes:
            self._record.acts.append(Act(at, kind, at + seconds))
        for zone in self._canaries.keys() & {process.name for process in processes}:
            self._record.acts.append(Act(at, f"canary_{kind}", at + seconds, location=zone))

    async def _reload(self, event: Event) -> None:
        """Edit the file, and change the canaries in place while the engine restarts."""
        self._edits.append(event)
        config = load(write_configuration(self._world, self._folder, self._edits))
        config = keep_names(config, as_saved(self._config))
        self._config = config
        at = self._now()
        await self.engine.stop_for_reload()
        end = min(self._now(), at + MAX_STOP_SECONDS) + RELOAD_SECONDS
        self._record.acts += [Act(at, "reload", end), Act(at, event.kind, end, edited=event.subject)]
        await asyncio.sleep(RELOAD_SECONDS)
        for canary in self._canaries.values():
            canary.reload(config.canary)
        for reader in self._readers:
            await reader.reload(config.collector)
        await self.engine.start_with(config)

    async def _restart(self, event: Event, processes: list) -> None:
        self._note(event.kind.partition("_")[0], event.seconds, processes)
        await asyncio.gather(*(each.stop() if event.kind == "restart" else each.kill() for each in processes))
        if event.kind == "restore":
            self.engine.restore(self._backup[0])
            self._collector.lose_entries(after=self._backup[1])
        await asyncio.sleep(event.seconds)
        for process in reversed(processes):
            await process.start()

    async def _pause(self, event: Event, processes: list) -> None:
        self._note(event.kind, event.seconds, processes)
        stopped = event.period * STOPPED_SHARE if event.kind == "throttle" else event.seconds
        until = self._now() + event.seconds
        while self._now() + stopped <= until:
            for process in processes:
                process.pause()
            try:
                await asyncio.sleep(stopped)
            finally:
                for process in processes:
                    process.resume()
            await asyncio.sleep(max(0.001, event.period - stopped))
