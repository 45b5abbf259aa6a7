"""Carries the counters' feed to the fleet of tables, and its incidents to the store and the outbox (shell).

Order of a tick: judge, commit what people must be told (the same transaction as every other incident), then, once a minute, a
checkpoint that belongs to the cursor before the tick's first entry. A death between any two of them is made up for from the feed:
what was committed is planned again under the same identity and changes nothing. Judging is done in a thread; nothing waits for it.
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
"""A checkpoint may cost at most this share of the time: large ones are made less often."""
BACKOFF_SECONDS = (0.2, 0.5, 1.0, 2.0, 5.0)
ACT_SECONDS = 2.0
"""How long whoever acts waits for the lane; after that it is done with the next tick."""


Judged = tuple[str, Objective, float, str | None]
"""Region, objective, false pages a year, pattern of groups."""


class TableLane:
    """Make it with :meth:`open`; hold :attr:`lock` to read the fleet."""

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
        """As the checkpoint says, or new."""
        lane = cls(folder, store, source, judged, routes)
        await lane._begin()
        return lane

    async def _begin(self) -> None:
        """At the last checkpoint; one that cannot be used is moved aside. Others see the old state until the new one is whole."""
        store, self._checkpoints = self._store, Checkpoints(self._folder)
        try:
            fleet, incidents, operated, planner = await asyncio.to_thread(self._read)
        except (ValueError, KeyError, TypeError, StopIteration, FileNotFoundError, msgspec.MsgspecError) as error:
            aside = self._folder.with_name(f"{self._folder.name}.unusable-{time.time():.0f}")
            await asyncio.to_thread(self._checkpoints.set_aside, aside)
            logger.error("the tables' windows begin anew, what was kept is in %s: %s", aside, error)  # noqa: TRY400
            fleet, incidents, operated, planner = self._read()
        applied, at = operated.triage.applied, float(fleet.at or 0)
        inputs = await store.run(store.table_inputs, applied, at)
        operated.follow(await store.run(store.actions_after, applied), inputs, at)
        logger.info("judging %d tables from entry %d of the counters", len(fleet.roster.tables), fleet.cursor)
        self._told_before = tuple(filter(is_of_tables, await store.run(store.open_incidents)))
        self.fleet, self.incidents, self.operated, self._planner = fleet, incidents, operated, planner
        self._committer.plan = planner.plan

    def _read(self) -> tuple[Fleet, TableIncidents, Operated, Planner]:
        region, fleet = self._judged[0], Fleet(*self._judged[1:])
        incidents = TableIncidents(region)
        operated = Operated(region, incidents, fleet.roster.group_name)
        if (found := self._checkpoints.read(fleet)) is None:
            return fleet, incidents, operated, Planner(self._routes, region)
        incidents.load(found[0])
        operated.load(found[0].get("desk"))
        return fleet, incidents, operated, Planner.restore(self._routes, region, found[1])

    async def live(self) -> None:
        """Runs until cancelled or until it raises. Called again after that, it begins at the last checkpoint, as a new process would."""
        if self._fails:
            async with self.lock:
                await self._begin()
        self._fails = True
        await self.run()

    def on_told(self, told: Callable[[], None]) -> None:
        """Whom to wake when new notifications are in the store."""
        self._committer.wake = told

    def open_incidents(self) -> list[Incident]:
        """What is open now, so that nobody else ends it: also what an earlier life opened at ticks that are still to be repeated."""
        found = self.operated.open()
        names, reached = {one.id for one in found}, self.fleet.at or 0
        return [*found, *(o for o in self._told_before if o.opened_at > reached and o.id not in names)]

    async def act(self) -> None:
        """Takes what operators have done since, now if it can; what is in the journal is never lost."""
        task = asyncio.ensure_future(self._act_now())
        self._acting.add(task)
        task.add_done_callback(self._acting.discard)
        await asyncio.wait({task}, timeout=ACT_SECONDS)

    async def _act_now(self) -> None:
        async with self.lock:
            await self._act()

    async def _act(self) -> None:
        """Gives new actions their place: after the last tick."""
        await self._commit(self.operated.replay(self.fleet))
        if not self.operated.may_take(self.fleet):
            return
        new = await self._store.run(self._store.actions_after, self.operated.triage.applied)
        events = [event for one in new for event in self.operated.take(one, self.fleet)]
        await self._commit(events, placed=tuple((one.number, float(self.fleet.at or 0)) for one in new))

    async def run(self) -> None:
        """Runs until cancelled."""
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
        told, increments = entry
        while not self.fleet.knows(increments):
            await self._learn()
        if back := self.fleet.was_set_back(told.received_at):
            async with self.lock:
                self.operated.set_back(back, float(self.fleet.at or 0))
                self.incidents.set_back(back)
                self.fleet.set_back(back)
        if self.fleet.due(told.received_at):
            await self._tick(told.received_at)
        async with self.lock:
            await asyncio.to_thread(self.fleet.count, told, increments)
        self.figures.took(sum(len(one.values) for one in increments))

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
            found = await self._look_beside(at)
            await self._commit(self.operated.triage.tell(events, at), causes=found)
            await self._act()
            if time.monotonic() - self._saved_at >= self._period:
                await self._save()

    async def _look_beside(self, at: float) -> tuple[Causes, ...]:
        """Finds out what people were paged for by the other alarm engine. What is new is written down with the tick that first knows it."""
        if self.operated.recall(at):
            return ()
        incidents = await self._store.run(self._store.incidents, at - AFTER_SECONDS)
        found = causes_of((one for one in incidents if not is_of_tables(one)), at)
        if found == self.operated.causes:
            return ()
        self.operated.causes = found
        return ((at, found),)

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
        except OSError as error:  # the next is tried after the usual time; until then more has to be read again
            logger.error("no checkpoint of the tables: %s", error)  # noqa: TRY400
            self.figures.checkpoint_failures += 1
        self._saved_at = time.monotonic()
        self.figures.checkpoint_seconds = self._saved_at - began
        self._period = max(CHECKPOINT_SECONDS, self.figures.checkpoint_seconds / CHECKPOINT_SHARE)

    async def _jump(self, oldest: int) -> None:
        """Goes on at the oldest entry there is: later than ours after a gap, earlier when the log is another one."""
        async with self.lock:
            if oldest <= self.fleet.cursor:
                logger.warning("the collector has other counters: from entry %d back to %d", self.fleet.cursor, oldest)
                self.fleet.roster.forget_series()
            elif self.fleet.cursor:
                logger.warning("counters of entries %d to %d are gone", self.fleet.cursor + 1, oldest - 1)
            self.figures.gaps += 1
            self.fleet.resume(oldest - 1, self.fleet.received_at, self.fleet.at)
        await asyncio.sleep(0.1)
