"""The main loop: read results from the collector, pass them to the evaluator and store the incident events (shell).

The cursor is the engine's position in the feed. One loop reads, evaluates and commits in order, so a snapshot of the
evaluator always matches its cursor. The loop never waits for a notification to be delivered. Entries that cause no
event are committed only with the next snapshot.

After kill -9 the engine restores the newest snapshot and reads the feed again from that cursor. The evaluator is
deterministic, so it finds the same incidents (:mod:`cfa.engine.replay`). This is called a replay. Operator actions are
stored in a journal with their position in the feed, so that a replay applies them at the same point.

Three inputs do not come from the feed: operator actions, the pings by which scheduled jobs report their runs, and the
burn rates for the optional burn-rate rules. The committer stores each incident event together with the notifications
that the planner decides on.

This module has the order of the work. :mod:`cfa.engine.progress` evaluates entries, and :mod:`cfa.engine.saving` stores
the result.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable
from typing import Any, Self

import msgspec

from cfa.config import CfaConfig
from cfa.config.burn_rates import BurnRates
from cfa.delivery.committing.commit import Committer
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.engine.counter_pipeline import CounterPipelinePort
from cfa.engine.current_incidents import CurrentIncidents
from cfa.engine.evaluator import Evaluator
from cfa.engine.feed_status import FeedStatus
from cfa.engine.operator_actions import CATCHING_UP, OUTDATED, ActionQueue, ActionResult, needs_disk
from cfa.engine.pings import PingQueue
from cfa.engine.progress import FeedProgress
from cfa.engine.recovery import differences
from cfa.engine.replay import Replay
from cfa.engine.saving import Saver
from cfa.engine.stored_incidents import check_stored_incident, is_counter_incident
from cfa.feeds.port import Feed, FeedGap, FeedUnavailable, JournaledFeed
from cfa.incidents.actions import (
    ActionRejection,
    OperatorAction,
    RecordedAction,
    apply_to_stored_incident,
)
from cfa.incidents.incident import Incident
from cfa.migrations.readers.traffic_outages import recorded_traffic
from cfa.state.database import EngineDatabase
from cfa.state.file import NotStoredError
from cfa.statistics.matrix import Cell
from cfa.uptime.record import MEMORY_SECONDS
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.wire.api_monitoring import FeedState
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.series import FeedEntry

logger = logging.getLogger("cfa.engine")

BATCH_ENTRIES = 500
WAIT_SECONDS = 10.0
TICK_SECONDS = 1.0
FIRST_READ_SECONDS = 30.0
"""How long after a start the evaluator's timers wait for the feed, which may hold minutes of unread entries."""
FIRST_BACKOFF_SECONDS = 0.5
MAX_BACKOFF_SECONDS = 5.0
"""The wait after a failed read doubles with each failure in a row."""
RECEIVING_SECONDS = 10.0
"""The engine is ready if it has evaluated an entry within this time."""


class Engine:
    """The loop that drives the evaluator and persists its output.

    Create it with :meth:`open`. The API reads its attributes.
    """

    def __init__(
        self,
        config: CfaConfig,
        database: EngineDatabase,
        feed: Feed,
        evaluator: Evaluator,
        planner: Planner,
        *,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.config = config
        self.evaluator = evaluator
        self.committer = Committer(database, planner, clock, monotonic)
        self.counter_pipeline: CounterPipelinePort | None = None
        """The optional second loop, which evaluates request counters and has its own incidents. Set after the start."""
        self._database = database
        self._clock = clock
        self._monotonic = monotonic
        self._started_at = monotonic()
        self._awaits_entry_since: float | None = None
        """The start of the first engine in a row that has had no entry, if ticks have had to wait for one."""
        carry_over(self, "_awaits_entry_since")
        matrix = evaluator.statistics.matrix
        carry_over(matrix, "recent_latency")  # no snapshot has it
        matrix.recent_latency.drop_silent_checks(clock())

        # The feed.
        self._feed = feed
        self._merged_feed = feed if isinstance(feed, JournaledFeed) else None
        """The same feed, if it merges the entries of several collectors; otherwise None."""
        self._feed_status = FeedStatus()
        self._has_read_backlog = False
        """True once the entries that were waiting at the start have been evaluated, or a read has failed."""

        # The inputs that do not come from the feed.
        self._actions = ActionQueue(evaluator)
        self.pings = PingQueue(evaluator, self._actions.queued, clock, monotonic)
        self.new_burn_rates: BurnRates | None = None
        """The burn rates that a background task has read, until the loop has applied them."""

        self.progress = FeedProgress(config, database, evaluator, self._actions, clock=clock, monotonic=monotonic)
        self.saver = Saver(
            database,
            self.committer,
            evaluator,
            progress=self.progress,
            actions=self._actions,
            merged_feed=self._merged_feed,
            monotonic=monotonic,
        )

        current = CurrentIncidents(evaluator, self.progress, lambda: self.counter_pipeline, monotonic)
        planner.is_failing = current.is_failing
        planner.refresh = current.with_figures
        # Planner and evaluator report exceptions to the same fault barrier, which lets the other work go on.
        planner.faults = evaluator.faults

    # --- Starting ---

    @classmethod
    async def open(
        cls,
        config: CfaConfig,
        database: EngineDatabase,
        feed: Feed,
        factory: type[Evaluator],
        routes: Routes | tuple[str, ...],
        **clocks: Callable[[], float],
    ) -> Self:
        """Restore the engine from its newest readable snapshot, or create a new one if there is none."""
        planner = Planner(routes, config.region, config.inventory)
        snapshots = await database.run(database.snapshots)
        for snapshot in snapshots:
            # ``judgement`` is the serialised evaluator, and ``answered`` the serialised ``responding_cells``.
            try:
                evaluator = factory.restore(config, snapshot.judgement)
                cells = msgspec.json.decode(snapshot.answered, type=set[Cell])
            except ValueError as error:
                logger.warning("cannot use the snapshot at cursor %d: %s", snapshot.cursor, error)
                continue
            engine = cls(config, database, feed, evaluator, planner, **clocks)
            engine.progress.continue_from(snapshot, cells)
            break
        else:
            if snapshots:
                detail = "no snapshot is readable; open incidents begin again"
                INTERNAL_PROBLEMS.report(InternalProblemKind.STATE_LOST, "alarm engine", detail)
            engine = cls(config, database, feed, factory(config), planner, **clocks)
            engine.progress.missed_entries.set()
        await engine._load_stored_state()
        return engine

    async def _load_stored_state(self) -> None:
        """Load the state that a snapshot does not hold, and the state that was stored after the snapshot was taken."""
        database = self._database
        evaluator = self.evaluator
        evaluator.started_at = self._clock()
        # A job's state is stored at each ping, so it may be newer than the one in the snapshot.
        evaluator.jobs.load_newer(await database.run(database.job_states, self.config.jobs))
        self.progress.replay = Replay(
            committed_cursor=await database.run(database.committed_cursor),
            committed_at=await database.run(database.meta, "received_at"),
            # Restoring a backup sets this mark, and ``_finish_catching_up`` clears it.
            is_from_backup=bool(await database.run(database.meta, "restore_unseen")),
        )
        recent_outages = await database.run(database.outages, self.progress.received_at - MEMORY_SECONDS)
        evaluator.recorder.load(recent_outages)
        recent_times = await database.run(database.failing_times, self.progress.received_at - MEMORY_SECONDS)
        evaluator.recorder.load_failing_times(recent_times)
        of_traffic = await database.run(database.traffic_outages, self.progress.received_at - MEMORY_SECONDS)
        evaluator.recorder.recorded_traffic = recorded_traffic(of_traffic, evaluator.config.inventory.renames)
        if self.progress.replay.is_from_backup:
            evaluator.jobs.record_restore()
        if self._merged_feed is not None:
            self._merged_feed.on_missed_entries = self.progress.missed_entries.set
            self._merged_feed.resume(self.progress.cursor, self.progress.received_at)
        last_applied_action = evaluator.triage.applied
        self._actions.load_for_replay(await database.run(database.actions_after, last_applied_action))

    # --- For the API and the background tasks ---

    def now(self) -> float:
        """Return UTC on the collector's clock: the time of the last entry plus the monotonic time since."""
        return self.progress.collector_clock.now()

    def real_time(self) -> float:
        """Return UTC on this machine's clock. Use it to expire access, as :meth:`now` lags while a backlog is read."""
        return self._clock()

    async def act(self, action: OperatorAction, is_current: Callable[[], bool] = lambda: True) -> ActionResult:
        """Apply an operator's action and return once it is durable, or return the reason for rejecting it.

        The action waits while the loop evaluates entries. It is rejected unless ``is_current`` still holds after that.
        """
        result = await self._actions.submit(action, is_current)
        if isinstance(result, RecordedAction) and self.counter_pipeline is not None:
            await self.counter_pipeline.apply_actions()
        return result

    def counter_incidents(self) -> list[Incident]:
        """Return the open incidents of the counter pipeline, if there is one."""
        return [] if self.counter_pipeline is None else self.counter_pipeline.open_incidents()

    def is_reading_backlog(self) -> bool:
        """Return True while the state is still that of an old snapshot, but for at most ``FIRST_READ_SECONDS``."""
        has_just_started = self._monotonic() - self._started_at < FIRST_READ_SECONDS
        return has_just_started and not self._has_read_backlog

    @property
    def is_replaying(self) -> bool:
        """True until the evaluator has repeated the entries and actions that were stored after its snapshot."""
        return self.progress.is_behind or self._actions.is_replaying

    def can_save(self) -> bool:
        """Return False while commits fail, even with the database held in memory. Nobody can be paged in that state."""
        return self.committer.error is None

    @property
    def feed_error(self) -> str | None:
        """The error that stops evaluation, from the local disk or from the collector; None if there is none."""
        return self.committer.error or self._feed_status.error

    @property
    def feeds(self) -> list[FeedState]:
        """The connection state of each configured collector."""
        if self._merged_feed is not None:
            return self._merged_feed.states()
        return [self._feed_status.state(self.config.feed_urls[0])]

    @property
    def seconds_since_last_entry(self) -> float | None:
        """Seconds since the last entry; None before the first entry of this process run."""
        return None if self.progress.last_entry_at is None else self._monotonic() - self.progress.last_entry_at

    @property
    def is_receiving(self) -> bool:
        """True if a feed entry has arrived within ``RECEIVING_SECONDS``, or if only pings are expected and accepted."""
        if not self.config.inventory.expects_results:
            return self.pings.is_listening
        age = self.seconds_since_last_entry
        return age is not None and age <= RECEIVING_SECONDS

    @property
    def is_evaluating(self) -> bool:
        """True if entries arrive, and no exception aborted the evaluation of the latest entry."""
        return self.is_receiving and not self.progress.has_step_failed

    # --- The loop ---

    async def run(self) -> None:
        """Run until cancelled, and save a final snapshot on exit."""
        try:
            # Repeat the actions that were taken after the snapshot, but before the next entry.
            self.progress.replay_actions(before=self.progress.cursor + 1)
            await self._step_jobs()
            while True:
                if self._actions.has_uncommitted:  # ``replay_actions`` has revised a team's mute
                    await self.saver.save([], snapshot=True)
                await self._read_and_evaluate()
        finally:
            # With uncommitted events there is no snapshot, so that the next run evaluates their entries again.
            if not self.saver.has_unsaved_events:
                with contextlib.suppress(Exception):
                    await asyncio.shield(self.saver.save([], snapshot=True))

    async def _read_and_evaluate(self) -> None:
        try:
            entries = await self._read()
        except FeedGap as gap:
            await self.progress.skip_to(gap.oldest)
            await self._back_off(0.1)
        except FeedUnavailable as error:
            self._feed_status.record_failure(error, self._clock())
            self._has_read_backlog = True
            await self._back_off(
                backoff_seconds(self._feed_status.failures, FIRST_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS)
            )
        else:
            self._feed_status.record_success(self._clock())
            if entries:
                self._awaits_entry_since = None
                await self._evaluate_batch(entries)
            if len(entries) < BATCH_ENTRIES:
                self._has_read_backlog = True

    async def _read(self) -> list[FeedEntry]:
        """Return the next entries, ticking the evaluator every second while waiting for them."""
        # If only jobs are configured, no entry will arrive to end a wait. The first read then does not wait, so that
        # the status shows at once whether the collector can be reached.
        may_wait = self._feed_status.is_known or self.config.inventory.expects_results
        wait_seconds = WAIT_SECONDS if may_wait else 0.0
        reading = asyncio.ensure_future(
            self._feed.read(self.progress.cursor, limit=BATCH_ENTRIES, wait_seconds=wait_seconds)
        )
        try:
            while True:
                await self._wait_and_serve(TICK_SECONDS, reading)
                if reading.done():
                    return reading.result()
                await self._tick()
        finally:
            reading.cancel()

    async def _back_off(self, seconds: float) -> None:
        end = self._monotonic() + seconds
        while (left := end - self._monotonic()) > 0:
            await self._wait_and_serve(min(TICK_SECONDS, left))
            await self._tick()

    async def _wait_and_serve(self, seconds: float, *reads: asyncio.Future[Any]) -> None:
        """Wait up to ``seconds`` for a read, an action or a ping. Then do all the work that needs no feed."""
        queued = asyncio.ensure_future(self._actions.queued.wait())
        try:
            await asyncio.wait({queued, *reads}, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        finally:
            queued.cancel()
        if self._actions.queued.is_set():
            await self._apply_queued_actions()
        await self._step_jobs()
        await self._step_burn_rates()
        await self.saver.restore_lost_rows()

    async def _tick(self) -> None:
        """Advance the evaluator's clock. Ticks cannot be replayed from the feed, so their events force a snapshot."""
        # After a restart, wait for the first entry. A tick before it would find the canaries silent for as long as the
        # engine was away, although their results are waiting in the feed.
        is_restart = self.progress.cursor > 0
        if is_restart and self.progress.last_entry_at is None:
            if self._awaits_entry_since is None:
                self._awaits_entry_since = self._started_at
            if self._monotonic() - self._awaits_entry_since < FIRST_READ_SECONDS:
                return
        self.saver.has_unsaved_events = True
        # The fault barrier calls ``tick``, and reports an exception instead of raising it.
        events = self.evaluator.faults.run("timers", self.evaluator.tick, self.now())
        if events or self.saver.is_snapshot_due():
            await self.saver.save(events, snapshot=True)
        self.saver.has_unsaved_events = False

    # --- Entries of the feed ---

    async def _evaluate_batch(self, entries: list[FeedEntry]) -> None:
        self.saver.has_unsaved_events = True
        events = await self.progress.step_all(entries)
        if events:
            self.saver.schedule.has_changes = True
        is_snapshot_due = self.saver.is_snapshot_due()
        if events or is_snapshot_due or self.evaluator.deployments.unsaved:
            await self.saver.save(events, snapshot=is_snapshot_due)
        self.saver.has_unsaved_events = False
        if not self.progress.is_behind:
            await self._finish_catching_up()

    # --- Operator actions ---

    async def _apply_queued_actions(self) -> None:
        """Apply the queued operator actions, committing each one separately with its events."""
        for action, is_current, future in self._actions.drain():
            result = await self._apply_action(action, is_current)
            if not future.done():
                future.set_result(result)

    async def _apply_action(self, action: OperatorAction, is_current: Callable[[], bool]) -> ActionResult:
        # Refuse actions during a replay: they would be recorded at a position that is already committed.
        if self.progress.is_behind:
            return CATCHING_UP
        at = max(self.now(), self.progress.received_at)
        rejection = self._actions.check(action, at)
        stored = None
        if rejection is not None and rejection.reason == "unknown_incident":
            stored = await self._database.run(self._database.incident, action.object_id)
            if stored is not None:
                rejection = check_stored_incident(self.counter_pipeline, action, stored, rejection)
        if rejection is not None:
            return rejection
        if not is_current():
            return OUTDATED
        if needs_disk(action):
            try:
                await self.saver.save_ahead(self._actions.as_next(action, after=self.progress.cursor, at=at))
            except NotStoredError as error:
                return ActionRejection("cannot_store", str(error))

        self.saver.has_unsaved_events = True
        recorded, events = self._actions.perform(action, after=self.progress.cursor, at=at)
        # The evaluator does not know ``stored``, so the action is applied to that incident here. The counter pipeline's
        # incidents are left alone, because the pipeline reads the action from the journal and applies it itself.
        if stored is not None and not is_counter_incident(self.counter_pipeline, stored):
            events = [apply_to_stored_incident(stored, recorded)]
        self.saver.schedule.has_changes = True
        await self.saver.save(events, snapshot=self.saver.is_snapshot_due())
        self.saver.has_unsaved_events = False
        return recorded

    # --- Jobs ---

    async def _step_jobs(self) -> None:
        """Apply pings and check the deadlines of jobs, unless a replay has yet to reach the stored state."""
        has_jobs = self.config.jobs or self.evaluator.jobs.open
        # While nothing has been discovered, this step alone keeps time and closes what is no longer watched.
        is_needed = has_jobs or not self.config.inventory.expects_results
        if not is_needed or self.is_replaying:
            return
        await self.pings.step(self.saver.save_jobs)
        # Normally a feed entry sets the clock and ends the replay. If only jobs are configured, no entry will arrive.
        if not self.config.inventory.expects_results:
            self.progress.collector_clock.set(self._clock())
            await self._finish_catching_up()

    # --- Burn rates ---

    async def _step_burn_rates(self) -> None:
        """Apply new burn rates. They cannot be replayed from the feed, so their events force a snapshot."""
        if self.new_burn_rates is None or self.is_replaying:
            return
        events = self.evaluator.step_burn_rates(self.new_burn_rates, self.now())
        self.new_burn_rates = None
        if events:
            self.saver.has_unsaved_events = True
            await self.saver.save(events, snapshot=True)
            self.saver.has_unsaved_events = False

    # --- The end of a replay ---

    async def _finish_catching_up(self) -> None:
        """Once the replay has ended, bring the stored incidents into line with those that the evaluator knows.

        The two can differ if snapshots were lost or the configuration has changed.
        """
        if self.progress.replay.is_finished:
            return
        self.progress.replay.is_finished = True
        is_from_backup = self.progress.replay.is_from_backup
        stored = await self._database.run(self._database.open_incidents)
        if is_from_backup:
            # Mark the firing alerts as possibly out of date; see ``CurrentIncidents.is_failing``.
            self.evaluator.triage.record_restore(max(self.now(), self._clock()))
        counter_ids = {incident.id for incident in self.counter_incidents()}
        stored_of_evaluator = [incident for incident in stored if incident.id not in counter_ids]
        events = differences(stored_of_evaluator, self.evaluator.incidents(), self.now())
        if events or is_from_backup:
            await self.saver.save_end_of_replay(events, is_from_backup=is_from_backup)
        self.progress.replay.is_from_backup = False
