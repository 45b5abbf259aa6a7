"""The main loop: read results from the collector, pass them to the evaluator and store the incident events (shell).

The feed is the collector's ordered stream of results, and the cursor is the engine's position in it. One loop reads,
evaluates and commits in order, so a snapshot of the evaluator always matches its cursor. The loop never waits for a
notification to be delivered. Entries that cause no event are committed only with the next snapshot.

After kill -9 the engine restores the newest snapshot and reads the feed again from that cursor. The evaluator is
deterministic, so it finds the same incidents. Their events are already stored, and are dropped until it has caught up.

The counter pipeline (:mod:`cfa.bulk`) is an optional second loop that evaluates per-table request counters.
It has its own incidents, but shares the database and the journal of operator actions with this loop.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Self

import msgspec

from cfa.config import CfaConfig
from cfa.delivery.commit import Committer
from cfa.delivery.planning import Planner
from cfa.delivery.routes import Routes
from cfa.detectors.checks.record import MEMORY_SECONDS
from cfa.detectors.jobs.state import JobState
from cfa.engine.evaluator import Evaluator
from cfa.engine.operator_actions import ActionQueue, ActionResult
from cfa.engine.pings import PingQueue
from cfa.engine.recovery import Cell, differences, responding_cells
from cfa.engine.snapshot_schedule import SnapshotSchedule
from cfa.feeds.port import Feed, FeedGap, FeedUnavailable, JournaledFeed
from cfa.incidents.actions import (
    ANNOTATIONS,
    ActionRejection,
    OperatorAction,
    RecordedAction,
    apply_to_stored_incident,
    validate_incident_action,
)
from cfa.incidents.incident import Incident, IncidentEvent, with_figures
from cfa.state.database import Commit, Snapshot, StateStore
from fivenines_core.io.troubles import TROUBLES
from fivenines_core.wire.api_monitoring import FeedState
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.series import FeedEntry
from fivenines_core.wire.troubles import TroubleKind

logger = logging.getLogger("cfa.engine")

BATCH_ENTRIES = 500
WAIT_SECONDS = 10.0
TICK_SECONDS = 1.0
SNAPSHOT_SECONDS = 5.0
"""The least time between two scheduled snapshots."""
FIRST_READ_SECONDS = 30.0
"""After a start, the clock waits this long for the feed, which may hold minutes of entries that the snapshot lacks."""
MAX_BACKOFF_SECONDS = 5.0
YIELD_SECONDS = 0.02
"""Time spent evaluating entries before yielding to the API and the deliveries."""
RECEIVING_SECONDS = 10.0
"""The engine is ready if it has evaluated an entry within this time."""


class Engine:
    """The loop that drives the evaluator and persists its output.

    Create it with :meth:`open`. The API reads its attributes.
    """

    def __init__(
        self,
        config: CfaConfig,
        store: StateStore,
        feed: Feed,
        evaluator: Evaluator,
        planner: Planner,
        *,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.config = config
        self.evaluator = evaluator
        self.cursor = 0
        self.responding_cells: set[Cell] = set()
        """The combinations of zone, endpoint, operation and connection type that have responded to a probe."""
        self.last_entry_at: float | None = None
        """Monotonic time of the last entry; None before the first entry of this process run."""
        self._feed_error: str | None = None
        self._feed_since: float | None = None
        self.feed_gaps = self.entries_evaluated = self._repairs = 0
        self.step_seconds = 0.0
        self.counter_incidents: Callable[[], list[Incident]] = list
        """Callback that returns the open incidents of the counter pipeline, which commits to the same database."""
        self.is_counter_quiet: Callable[[Incident], bool] = lambda _: False
        """Callback that returns whether one of those is recovering."""
        self.on_action: Callable[[], Awaitable[None]] | None = None
        """Callback that notifies the counter pipeline of a new record in the journal of operator actions."""
        self._store = store
        self._feed = feed
        self._actions = ActionQueue(evaluator)
        self.pings = PingQueue(evaluator, self._actions.queued, clock)
        self._merged_feed = feed if isinstance(feed, JournaledFeed) else None
        self._clock = clock
        self._monotonic = monotonic
        self.committer = Committer(store, planner, clock, monotonic)
        planner.faults, planner.is_failing, planner.refresh = evaluator.faults, self._is_failing, self._with_figures
        self._received_at = 0.0
        self._clock_anchor = (clock(), monotonic())
        self._started_at = monotonic()
        self._snapshots = SnapshotSchedule(SNAPSHOT_SECONDS, monotonic())
        self._has_step_failed = False
        self.missed_entries = asyncio.Event()
        """Set when the statistics may lack results that are no longer in the feed."""
        self._has_caught_up = self._is_restored = False
        self._committed_cursor, self._committed_at = 0, 0.0
        """The entry that an earlier run reached. Until it is reached again, the database is ahead of the evaluator."""
        self._figures: tuple[float, dict[str, Incident]] = (-TICK_SECONDS, {})
        self._uncommitted = False
        """True while the evaluator has events that are not stored yet. A snapshot taken then would lose them."""

    @classmethod
    async def open(
        cls,
        config: CfaConfig,
        store: StateStore,
        feed: Feed,
        factory: type[Evaluator],
        routes: Routes | tuple[str, ...],
        **clocks: Callable[[], float],
    ) -> Self:
        """Restore the engine from its newest readable snapshot, or create a new one if there is none."""
        snapshots, planner = await store.run(store.snapshots), Planner(routes, config.region, config.inventory)
        for snapshot in snapshots:
            try:
                evaluator = factory.restore(config, snapshot.judgement)
                cells = msgspec.json.decode(snapshot.answered, type=set[Cell])
            except ValueError as error:
                logger.warning("cannot use the snapshot at cursor %d: %s", snapshot.cursor, error)
                continue
            engine = cls(config, store, feed, evaluator, planner, **clocks)
            engine.cursor, engine._received_at, engine.responding_cells = (
                snapshot.cursor,
                snapshot.received_at,
                cells,
            )
            engine._clock_anchor = (max(engine._clock_anchor[0], snapshot.received_at), engine._clock_anchor[1])
            break
        else:
            if snapshots:
                TROUBLES.report(
                    TroubleKind.STATE_LOST, "alarm engine", "no snapshot is readable; open incidents begin again"
                )
            engine = cls(config, store, feed, factory(config), planner, **clocks)
            engine.missed_entries.set()
        engine.evaluator.started_at = engine._clock()
        engine.evaluator.jobs.load_newer(await store.run(store.job_states, config.jobs))
        engine._committed_cursor = await store.run(store.committed_cursor)
        engine._committed_at = await store.run(store.meta, "received_at")
        engine.evaluator.checks.recorder.load(await store.run(store.outages, engine._received_at - MEMORY_SECONDS))
        engine._is_restored = bool(await store.run(store.meta, "restore_unseen"))
        for job in engine.evaluator.jobs.jobs.values() if engine._is_restored else ():
            job.state.runs.record_restore()
        if engine._merged_feed is not None:
            engine._merged_feed.on_missed_entries = engine.missed_entries.set
            engine._merged_feed.resume(engine.cursor, engine._received_at)
        engine._actions.load_for_replay(await store.run(store.actions_after, engine.evaluator.triage.applied))
        return engine

    def now(self) -> float:
        """Return UTC on the collector's clock: the time of the last entry plus the monotonic time since."""
        at, mono = self._clock_anchor
        return at + self._monotonic() - mono

    async def act(self, action: OperatorAction) -> ActionResult:
        """Apply an operator's action and return once it is durable, or return the reason for rejecting it."""
        result = await self._actions.submit(action)
        if isinstance(result, RecordedAction) and self.on_action is not None:
            await self.on_action()
        return result

    async def wait_for_snapshot(self) -> None:
        """Return once a change to the evaluator that no replay would repeat is in a stored snapshot."""
        self._snapshots.has_changes = True
        while self._snapshots.has_changes or self._uncommitted:
            await asyncio.sleep(TICK_SECONDS / 3)

    def can_save(self) -> bool:
        """Return False while commits fail even in memory. Nobody can be paged in that state."""
        return self.committer.error is None

    @property
    def feed_error(self) -> str | None:
        """The error that stops evaluation, from the local disk or from the collector; None if there is none."""
        return self.committer.error or self._feed_error

    @property
    def feeds(self) -> list[FeedState]:
        """The connection state of each configured collector."""
        if self._merged_feed is not None:
            return self._merged_feed.states()
        error = self._feed_error if self._feed_since is not None else "not asked yet"
        return [FeedState(url=self.config.feed_urls[0], ok=error is None, since=self._feed_since, error=error)]

    @property
    def seconds_since_last_entry(self) -> float | None:
        """Seconds since the last entry; None before the first entry of this process run."""
        return None if self.last_entry_at is None else self._monotonic() - self.last_entry_at

    @property
    def is_receiving(self) -> bool:
        """True if a feed entry has arrived within ``RECEIVING_SECONDS``, or if only pings are expected and accepted."""
        if not self.config.inventory.expects_results:
            return self.pings.is_listening
        return self.last_entry_at is not None and self._monotonic() - self.last_entry_at <= RECEIVING_SECONDS

    @property
    def is_evaluating(self) -> bool:
        """True if entries arrive, and the latest did not fail as a whole."""
        return self.is_receiving and not self._has_step_failed

    async def run(self) -> None:
        """Run until cancelled, and save a final snapshot on exit."""
        failures = 0
        try:
            self._actions.replay(self.cursor + 1)
            await self._step_jobs()
            while True:
                try:
                    entries = await self._read()
                except FeedGap as gap:
                    await self._start_at(gap.oldest)
                    await self._back_off(0.1)
                except FeedUnavailable as error:
                    failures += 1
                    self._mark_feed_unavailable(error, failures)
                    await self._back_off(min(MAX_BACKOFF_SECONDS, 0.25 * 2.0 ** min(failures, 8)))
                else:
                    failures = 0
                    self._mark_feed_available()
                    await self._evaluate_batch(entries)
        finally:
            if not self._uncommitted:  # otherwise the next run evaluates the same entries again
                with contextlib.suppress(Exception):
                    await asyncio.shield(self._save([], snapshot=True))

    async def _read(self) -> list[FeedEntry]:
        """Return the next entries, ticking the evaluator every second while waiting for them."""
        # With only jobs, no entry ends the first wait, and until it ends the collector is not known to work.
        wait = WAIT_SECONDS if self._feed_since is not None or self.config.inventory.expects_results else 0.0
        read_task = asyncio.ensure_future(self._feed.read(self.cursor, limit=BATCH_ENTRIES, wait_seconds=wait))
        try:
            while not await self._wait_for_entries(read_task, TICK_SECONDS):
                await self._tick()
            return read_task.result()
        finally:
            read_task.cancel()

    async def _wait_for_entries(self, reading: asyncio.Future[list[FeedEntry]] | None, seconds: float) -> bool:
        """Wait up to ``seconds`` for entries, applying actions and pings. Return whether the entries arrived."""
        action_queued = asyncio.ensure_future(self._actions.queued.wait())
        try:
            futures: set[asyncio.Future[Any]] = {action_queued} if reading is None else {action_queued, reading}
            await asyncio.wait(futures, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        finally:
            action_queued.cancel()
        if self._actions.queued.is_set():
            await self._apply_queued_actions()
        await self._step_jobs()
        if self._repairs < self._store.repairs:
            await self._restore_lost_rows()
        return reading is not None and reading.done()

    async def _back_off(self, seconds: float) -> None:
        end = self._monotonic() + seconds
        while (left := end - self._monotonic()) > 0:
            await self._wait_for_entries(None, min(TICK_SECONDS, left))
            await self._tick()

    async def _apply_queued_actions(self) -> None:
        """Apply the queued operator actions, committing each one separately with its events."""
        for action, future in self._actions.drain():
            result = await self._apply_action(action)
            if not future.done():
                future.set_result(result)

    async def _apply_action(self, action: OperatorAction) -> ActionResult:
        at = max(self.now(), self._received_at)
        if self.cursor < self._committed_cursor:  # the action would be recorded at an already committed position
            return ActionRejection(
                "catching_up", "the alarm engine has just started and is catching up; try again in a moment"
            )
        rejection, stored = self._actions.check(action, at), None
        if rejection is not None and rejection.reason == "unknown_incident":
            stored = await self._store.run(self._store.incident, action.subject)
            rejection = rejection if stored is None else self._check_stored_incident(action, stored, rejection)
        if rejection is not None:
            return rejection
        self._uncommitted = True
        recorded, events = self._actions.perform(action, after=self.cursor, at=at)
        if stored is not None and not self._is_counter_incident(
            stored
        ):  # the counter pipeline reads actions on its incidents from the journal
            events = [apply_to_stored_incident(stored, recorded)]
        self._snapshots.has_changes = True
        await self._save(events, snapshot=self._snapshot_due())
        self._uncommitted = False
        return recorded

    def _is_counter_incident(self, incident: Incident) -> bool:
        return any(other.id == incident.id for other in self.counter_incidents())

    def _check_stored_incident(
        self, action: OperatorAction, incident: Incident, unknown: ActionRejection
    ) -> ActionRejection | None:
        """Return the rejection, if any, of an action on a stored incident that the evaluator does not know.

        Such an incident is closed, belongs to the counter pipeline, is about the engine itself, or was orphaned by a
        lost snapshot. ``unknown`` is the rejection to return for an orphan.
        """
        if incident.state == "closed" or incident.is_internal or self._is_counter_incident(incident):
            return validate_incident_action(action, incident)
        if self.on_action is not None:  # the counter pipeline opened it in an earlier run, or has just closed it
            return ActionRejection(
                "catching_up", f"{incident.id} is not known yet by who judges it; try again in a moment"
            )
        return validate_incident_action(action, incident) if action.kind in ANNOTATIONS else unknown

    async def _step_jobs(self) -> None:
        """Apply pings and check the deadlines of jobs, unless a replay has yet to reach the stored state."""
        has_jobs = self.config.jobs or self.evaluator.jobs.open
        if not has_jobs or self.cursor < self._committed_cursor or self._actions.is_replaying:
            return
        await self.pings.step(self._save_jobs)
        if not self.config.inventory.expects_results:  # no entry will set the clock, or end the catching up
            self._clock_anchor = (self._clock(), self._monotonic())
            await self._finish_catching_up()

    async def _save_jobs(self, events: list[IncidentEvent], pinged: Mapping[str, JobState]) -> None:
        self._uncommitted = True
        await self.committer.commit(events, lambda: replace(self._build_commit(bool(events)), jobs=pinged))
        self._uncommitted = False

    async def _tick(self) -> None:
        """Advance the evaluator's clock. Ticks cannot be replayed from the feed, so their events force a snapshot."""
        is_starting = self.last_entry_at is None and self._monotonic() - self._started_at < FIRST_READ_SECONDS
        if is_starting and self.cursor:
            return
        self._uncommitted = True
        events = self.evaluator.faults.run("timers", self.evaluator.tick, self.now())
        if events or self._snapshot_due():
            await self._save(events, snapshot=True)
        self._uncommitted = False

    async def _evaluate_batch(self, entries: list[FeedEntry]) -> None:
        if entries:
            self._uncommitted = True
            events = await self._step_all(entries)
            self._snapshots.has_changes |= bool(events)
            if (is_due := self._snapshot_due()) or events:
                await self._save(events, snapshot=is_due)
            self._uncommitted = False
        if entries and self.cursor >= self._committed_cursor:
            await self._finish_catching_up()

    async def _step_all(self, entries: list[FeedEntry]) -> list[IncidentEvent]:
        events: list[IncidentEvent] = []
        yielded_at = self._monotonic()
        for entry in entries:
            before = self._monotonic()
            self._actions.replay(entry.cursor)
            if entry.received_at > self._committed_at:  # whatever its number, no earlier run has seen it
                self._committed_cursor = min(self._committed_cursor, self.cursor)
            found = self._step(entry)
            events += found if entry.cursor > self._committed_cursor else ()
            self.step_seconds += self._monotonic() - before
            self._record_entry(entry)
            if self._monotonic() - yielded_at > YIELD_SECONDS:
                await asyncio.sleep(0)
                yielded_at = self._monotonic()
        self._actions.replay(self.cursor + 1)  # no further entry may come
        return events

    def _step(self, entry: FeedEntry) -> list[IncidentEvent]:
        try:
            events, self._has_step_failed = self.evaluator.step(entry), False
        except Exception as error:  # noqa: BLE001 -- a restart would only replay the same entry
            events, self._has_step_failed = [], True
            self.evaluator.faults.handle("all services", error)
        return events

    def _record_entry(self, entry: FeedEntry) -> None:
        self.cursor = entry.cursor
        self.entries_evaluated += 1
        before, self._received_at = self._received_at, feed_time(self._received_at, entry.received_at)
        if self._received_at < before:
            logger.warning("the collector's clock was set back by %.0f s", before - self._received_at)
        self.last_entry_at = self._monotonic()
        self._clock_anchor = (self._received_at, self.last_entry_at)
        self.responding_cells |= responding_cells(entry, self.config.seldom_asked_seconds)

    def _snapshot_due(self) -> bool:
        return self._snapshots.is_due(self._monotonic(), self.step_seconds)

    async def _save(self, events: list[IncidentEvent], *, snapshot: bool) -> None:
        """Commit the events together with the feed position that they belong to."""
        await self.committer.commit(events, partial(self._build_commit, snapshot))

    def _is_failing(self, incident: Incident, service: str) -> bool:
        """Return whether an alert fails now. What a backup held counts only once a probe has confirmed it."""
        alert = self.evaluator.triage.alert(incident.id, service)
        if alert is None:
            return not self.is_counter_quiet(incident)
        return not self._is_restored and self.evaluator.is_failing(incident, service, alert.restored_at or 0.0)

    def _with_figures(self, incident: Incident) -> Incident:
        """Return a stored incident with its current figures, which are computed once for all messages of a moment."""
        if self._monotonic() - self._figures[0] >= TICK_SECONDS:
            self._figures = self._monotonic(), {each.id: each for each in self.evaluator.incidents()}
        return with_figures(incident, self._figures[1])

    def _build_commit(self, snapshot: bool) -> Commit:
        forget_after, runs = self._merged_feed.drain_journal() if self._merged_feed else (None, ())
        return Commit(
            cursor=self.cursor,
            received_at=self._received_at,
            snapshot=self._take_snapshot() if snapshot else None,
            runs=runs,
            forget_runs_after=forget_after,
            actions=self._actions.pop_uncommitted(),
            outages=self.evaluator.checks.recorder.take_unsaved(),
        )

    def _take_snapshot(self) -> Snapshot | None:
        began, snapshot = self._monotonic(), None
        try:
            cells = msgspec.json.encode(sorted(self.responding_cells))
            snapshot = Snapshot(self.cursor, self._received_at, self.evaluator.snapshot(), cells)
        except Exception as error:  # noqa: BLE001 -- the events must be committed all the same
            self.evaluator.faults.handle("snapshots", error)
        size = len(snapshot.judgement) if snapshot else 0
        self._snapshots.record(began=began, ended=self._monotonic(), size_bytes=size, work_seconds=self.step_seconds)
        return snapshot

    async def _restore_lost_rows(self) -> None:
        """After the database was repaired, store again what the evaluator knows."""
        self._repairs = self._store.repairs
        self.evaluator.checks.recorder.record_loss()
        incidents = tuple((incident.opened_at, incident) for incident in self.evaluator.incidents())
        jobs = {name: job.state for name, job in self.evaluator.jobs.jobs.items()}
        await self.committer.commit([], lambda: replace(self._build_commit(True), incidents=incidents, jobs=jobs))

    async def _finish_catching_up(self) -> None:
        """Store what differs after a replay, as when snapshots were lost or the configuration has changed."""
        if self._has_caught_up:
            return
        self._has_caught_up, is_restored = True, self._is_restored
        stored = await self._store.run(self._store.open_incidents)
        if is_restored:
            self.evaluator.triage.record_restore(max(self.now(), self._clock()))
        others = {incident.id for incident in self.counter_incidents()}
        events = differences([each for each in stored if each.id not in others], self.evaluator.incidents(), self.now())
        if events or is_restored:
            await self.committer.commit(events, lambda: replace(self._build_commit(True), has_seen_restore=is_restored))
        self._is_restored = False

    async def _start_at(self, oldest: int) -> None:
        """Resume at the collector's oldest entry, because it no longer has the entry at our cursor.

        Either the collector has dropped entries that we had not read, or its database (the ledger) was replaced and its
        numbering started over.
        """
        if oldest <= self.cursor:
            self.feed_gaps += 1
            logger.warning("the collector has another ledger: from entry %d back to %d", self.cursor, oldest)
            await self._store.run(self._store.forget_cursor)
            self._committed_cursor = 0
        elif self.cursor:
            self.feed_gaps += 1
            logger.warning("entries %d to %d are gone: the alarm engine did not see them", self.cursor + 1, oldest - 1)
        if oldest - 1 > self.cursor:
            await self._store.run(self._store.set_missed_entries, has_missed=True)
            self.missed_entries.set()
        self.cursor = oldest - 1

    def _mark_feed_unavailable(self, error: FeedUnavailable, failures: int) -> None:
        self._feed_error = str(error)
        if failures == 1 or self._feed_since is None:
            self._feed_since = self._clock()
        if failures == 1:
            logger.warning("the collector does not feed us: %s", error)

    def _mark_feed_available(self) -> None:
        if self._feed_error is not None:
            logger.info("the collector feeds us again")
        if self._feed_error is not None or self._feed_since is None:
            self._feed_since = self._clock()
        self._feed_error = None
