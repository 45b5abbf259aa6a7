"""Run the bulk counter pipeline: read per-table counts from a collector, evaluate them and commit incidents (shell).

Every ten seconds a tick evaluates the counts in a worker thread, so nothing else waits for it. It then commits the
incidents and their notifications in one transaction, as for any other incident. Once a minute it also writes a
checkpoint for the cursor just before the tick's first entry. After a crash between any two steps the feed is replayed,
and notifications already committed are planned again under the same identity, which changes nothing.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from pathlib import Path
from typing import Self

import msgspec

from cfa.delivery.commit import Committer
from cfa.delivery.planning import Planner
from cfa.delivery.routes import Routes
from cfa.detectors.counters.causes import AFTER_SECONDS, causes_of
from cfa.detectors.counters.describe import is_of_tables
from cfa.detectors.counters.fleet import Fleet
from cfa.detectors.counters.incidents import TableIncidents
from cfa.detectors.counters.inputs import Causes, Place, TableInputs
from cfa.detectors.counters.operator_actions import Operated
from cfa.engine.counters.checkpoint import Checkpoints
from cfa.engine.counters.metrics import Figures
from cfa.engine.counters.source import CountersSource, Entry
from cfa.engine.state.database import Commit, StateStore
from cfa.feeds.port import FeedGap, FeedUnavailable
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.statistics.objective import Objective

logger = logging.getLogger("cfa.tables")

WAIT_SECONDS = 10.0
CHECKPOINT_SECONDS = 60.0
CHECKPOINT_SHARE = 0.05
"""The most time that checkpoints may take, as a fraction; large ones are written less often."""
BACKOFF_SECONDS = (0.2, 0.5, 1.0, 2.0, 5.0)
ACT_SECONDS = 2.0
"""The time that an operator's request waits for the pipeline; after that the action is applied in the background."""


Judged = tuple[str, Objective, float, str | None]
"""The region, objective, false pages per year and table group pattern."""


class TableLane:
    """The running pipeline. Create it with :meth:`open`, and hold :attr:`lock` while reading its counter set."""

    def __init__(self, folder: Path, store: StateStore, source: CountersSource, judged: Judged, routes: Routes) -> None:
        self.figures = Figures()
        self.lock = asyncio.Lock()
        self._folder, self._store, self._source, self._judged, self._routes = folder, store, source, judged, routes
        self._committer = Committer(store)
        self._saved_at = time.monotonic()
        self._period = CHECKPOINT_SECONDS
        self._acting: set[asyncio.Task[None]] = set()
        self._fails = False

    @classmethod
    async def open(
        cls, folder: Path, store: StateStore, source: CountersSource, judged: Judged, routes: Routes
    ) -> Self:
        """Create a pipeline, restored from the last checkpoint if there is one."""
        pipeline = cls(folder, store, source, judged, routes)
        await pipeline._begin()
        return pipeline

    async def _begin(self) -> None:
        """Load the last checkpoint, moving an unusable one aside. Readers see the old state until this completes."""
        store, self._checkpoints = self._store, Checkpoints(self._folder)
        try:
            counter_set, incidents, counter_triage, planner = await asyncio.to_thread(self._read)
        except (ValueError, KeyError, TypeError, StopIteration, FileNotFoundError, msgspec.MsgspecError) as error:
            aside = self._folder.with_name(f"{self._folder.name}.unusable-{time.time():.0f}")
            await asyncio.to_thread(self._checkpoints.set_aside, aside)
            logger.error("the tables' windows begin anew, what was kept is in %s: %s", aside, error)  # noqa: TRY400
            counter_set, incidents, counter_triage, planner = self._read()
        applied, at = counter_triage.triage.applied, float(counter_set.at or 0)
        inputs = await store.run(store.table_inputs, applied, at)
        counter_triage.follow(await store.run(store.actions_after, applied), inputs, at)
        logger.info(
            "judging %d tables from entry %d of the counters", len(counter_set.roster.tables), counter_set.cursor
        )
        self._told_before = tuple(filter(is_of_tables, await store.run(store.open_incidents)))
        self.fleet, self.incidents, self.operated, self._planner = counter_set, incidents, counter_triage, planner
        self._committer.plan = planner.plan

    def _read(self) -> tuple[Fleet, TableIncidents, Operated, Planner]:
        region, counter_set = self._judged[0], Fleet(*self._judged[1:])
        incidents = TableIncidents(region)
        counter_triage = Operated(region, incidents, counter_set.roster.group_name)
        if (saved := self._checkpoints.read(counter_set)) is None:
            return counter_set, incidents, counter_triage, Planner(self._routes, region)
        incidents.load(saved[0])
        counter_triage.load(saved[0].get("desk"))
        return counter_set, incidents, counter_triage, Planner.restore(self._routes, region, saved[1])

    async def live(self) -> None:
        """Run until cancelled or failed. A later call restarts from the last checkpoint, like a new process."""
        if self._fails:
            async with self.lock:
                await self._begin()
        self._fails = True
        await self.run()

    def on_told(self, told: Callable[[], None]) -> None:
        """Set the callback to run when new notifications have been committed."""
        self._committer.wake = told

    def open_incidents(self) -> list[Incident]:
        """Return the open incidents, so that no other component closes them.

        This includes those that the previous process run opened at ticks that have not been replayed yet.
        """
        current = self.operated.open()
        current_ids, reached = {incident.id for incident in current}, self.fleet.at or 0
        return [
            *current,
            *(
                incident
                for incident in self._told_before
                if incident.opened_at > reached and incident.id not in current_ids
            ),
        ]

    async def act(self) -> None:
        """Apply newly journaled operator actions, waiting only briefly; a journaled action is never lost."""
        task = asyncio.ensure_future(self._act_now())
        self._acting.add(task)
        task.add_done_callback(self._acting.discard)
        await asyncio.wait({task}, timeout=ACT_SECONDS)

    async def _act_now(self) -> None:
        async with self.lock:
            await self._act()

    async def _act(self) -> None:
        """Apply and commit the pending operator actions, positioned after the latest tick."""
        await self._commit(self.operated.replay(self.fleet))
        if not self.operated.may_take(self.fleet):
            return
        new = await self._store.run(self._store.actions_after, self.operated.triage.applied)
        events = [event for recorded in new for event in self.operated.take(recorded, self.fleet)]
        await self._commit(events, placed=tuple((recorded.number, float(self.fleet.at or 0)) for recorded in new))

    async def run(self) -> None:
        """Read and process the feed until cancelled, backing off while it is unavailable."""
        failures = 0
        while True:
            try:
                for entry in await self._source.read(self.fleet.cursor, WAIT_SECONDS):
                    await self._take(entry)
            except FeedGap as gap:
                await self._jump(gap.oldest)
            except FeedUnavailable as error:
                if not failures:
                    logger.warning("no counters: %s", error)
                self.figures.feed_error = str(error)
                failures += 1
                await asyncio.sleep(BACKOFF_SECONDS[min(failures, len(BACKOFF_SECONDS)) - 1])
            else:
                failures, self.figures.feed_error = 0, None

    async def _take(self, entry: Entry) -> None:
        header, increments = entry
        while not self.fleet.knows(increments):
            await self._learn()
        if back := self.fleet.was_set_back(header.received_at):
            async with self.lock:
                self.operated.set_back(back, float(self.fleet.at or 0))
                self.incidents.set_back(back)
                self.fleet.set_back(back)
        if self.fleet.due(header.received_at):
            await self._tick(header.received_at)
        async with self.lock:
            await asyncio.to_thread(self.fleet.count, header, increments)
        self.figures.took(sum(len(increment.values) for increment in increments))

    async def _learn(self) -> None:
        page = await self._source.series(self.fleet.roster.series)
        if page is None or not len(page.numbers):
            raise FeedUnavailable("the feed tells of series that have no names")
        async with self.lock:
            await asyncio.to_thread(self.fleet.learn, page)

    async def _tick(self, received_at: float) -> None:
        async with self.lock:
            await self._commit(self.operated.replay(self.fleet))
            events = await asyncio.to_thread(self._judge, received_at)
            at = float(self.fleet.at or 0)
            new_causes = await self._look_beside(at)
            await self._commit(self.operated.triage.tell(events, at), causes=new_causes)
            await self._act()
            if time.monotonic() - self._saved_at >= self._period:
                await self._save()

    async def _look_beside(self, at: float) -> tuple[Causes, ...]:
        """Look up the evaluator's incidents that have paged; return them, to be stored with this tick, if changed."""
        if self.operated.recall(at):
            return ()
        incidents = await self._store.run(self._store.incidents, at - AFTER_SECONDS)
        causes = causes_of((incident for incident in incidents if not is_of_tables(incident)), at)
        if causes == self.operated.causes:
            return ()
        self.operated.causes = causes
        return ((at, causes),)

    def _judge(self, received_at: float) -> list[IncidentEvent]:
        began = time.thread_time()
        events = self.incidents.evaluate(self.fleet.tick(received_at), self.fleet)
        self.figures.ticked(time.thread_time() - began, self.fleet)
        return events

    async def _commit(
        self, events: list[IncidentEvent], placed: tuple[Place, ...] = (), causes: tuple[Causes, ...] = ()
    ) -> None:
        if events or placed or causes:
            inputs = TableInputs(placed=placed, causes=causes, reached=float(self.fleet.at or 0))
            await self._committer.commit(events, lambda: Commit(tables=inputs))

    async def _save(self) -> None:
        began = time.monotonic()
        try:
            await asyncio.to_thread(
                self._checkpoints.write,
                self.fleet,
                {**self.incidents.state(), "desk": self.operated.state()},
                self._planner.snapshot(),
            )
        except OSError as error:  # retried at the usual interval; until then a restart must replay more
            logger.error("no checkpoint of the tables: %s", error)  # noqa: TRY400
            self.figures.checkpoint_failures += 1
        self._saved_at = time.monotonic()
        self.figures.checkpoint_seconds = self._saved_at - began
        self._period = max(CHECKPOINT_SECONDS, self.figures.checkpoint_seconds / CHECKPOINT_SHARE)

    async def _jump(self, oldest: int) -> None:
        """Continue at the collector's oldest entry, which is later after a gap or earlier if its log was replaced."""
        async with self.lock:
            if oldest <= self.fleet.cursor:
                logger.warning("the collector has other counters: from entry %d back to %d", self.fleet.cursor, oldest)
                self.fleet.roster.forget_series()
            elif self.fleet.cursor:
                logger.warning("counters of entries %d to %d are gone", self.fleet.cursor + 1, oldest - 1)
            self.figures.gaps += 1
            self.fleet.resume(oldest - 1, self.fleet.received_at, self.fleet.at)
        await asyncio.sleep(0.1)
