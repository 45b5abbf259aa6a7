"""Store the evaluator's events with its position in the feed, and now and then a snapshot (shell)."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

import msgspec

from cfa.delivery.committing.commit import Committer
from cfa.detectors.jobs.state import JobState
from cfa.engine.evaluator import Evaluator
from cfa.engine.operator_actions import ActionQueue
from cfa.engine.progress import FeedProgress
from cfa.engine.snapshot_schedule import SnapshotSchedule
from cfa.feeds.port import JournaledFeed
from cfa.incidents.actions import RecordedAction
from cfa.incidents.incident import IncidentEvent
from cfa.state.database import Commit, EngineDatabase, Snapshot

SNAPSHOT_SECONDS = 5.0
"""The least time between two scheduled snapshots."""
POLL_SECONDS = 1 / 3


class Saver:
    """Builds the engine's commits. ``merged_feed`` is None if there is only one collector."""

    def __init__(
        self,
        database: EngineDatabase,
        committer: Committer,
        evaluator: Evaluator,
        *,
        progress: FeedProgress,
        actions: ActionQueue,
        merged_feed: JournaledFeed | None,
        monotonic: Callable[[], float],
    ) -> None:
        self._database = database
        self._committer = committer
        self._evaluator = evaluator
        self._progress = progress
        self._actions = actions
        self._merged_feed = merged_feed
        self._monotonic = monotonic
        self.schedule = SnapshotSchedule(SNAPSHOT_SECONDS, monotonic())
        self.has_unsaved_events = False
        """True while the evaluator has events that are not stored yet. A snapshot taken then would lose them."""
        self._repairs_seen = 0
        """How often the database had been repaired when the engine last looked."""

    def is_snapshot_due(self) -> bool:
        """Return whether the next commit should have a snapshot."""
        # A job is not blamed for a ping that was due while the engine was off, and after a crash the engine counts as
        # off since its last snapshot. So take snapshots often while a ping is due, or a missed run might be excused.
        if self._evaluator.jobs.expects_ping(self._progress.collector_clock.now()):
            self.schedule.has_changes = True
        return self.schedule.is_due(self._monotonic(), self._progress.step_seconds)

    async def wait_for_snapshot(self) -> None:
        """Ask for a snapshot, and return once it is stored.

        Call this after changing the evaluator from outside the loop, because a replay would not repeat that change.
        """
        self.schedule.has_changes = True
        while self.schedule.has_changes or self.has_unsaved_events:
            await asyncio.sleep(POLL_SECONDS)

    async def save(self, events: list[IncidentEvent], *, snapshot: bool) -> None:
        """Commit the events together with the feed position that they belong to."""
        await self._committer.commit(events, partial(self._build_commit, snapshot=snapshot))

    async def save_ahead(self, action: RecordedAction) -> None:
        """Put an action on disk before it is applied, which cannot be taken back. Raises ``NotStoredError``.

        The commit of its events stores it again, which changes nothing.
        """
        await self.save([], snapshot=False)  # a replay must be able to reach the action's position in the feed
        await self._database.run_on_disk(self._database.add_action, action)

    async def save_jobs(self, events: list[IncidentEvent], pinged: Mapping[str, JobState]) -> None:
        """Commit the states of the ``pinged`` jobs. Pings cannot be replayed, so their events force a snapshot."""
        self.has_unsaved_events = True
        await self._committer.commit(events, lambda: replace(self._build_commit(snapshot=bool(events)), jobs=pinged))
        self.has_unsaved_events = False

    async def save_end_of_replay(self, events: list[IncidentEvent], *, is_from_backup: bool) -> None:
        """Commit the events with a snapshot, and clear the mark of a restored backup."""
        await self._committer.commit(
            events, lambda: replace(self._build_commit(snapshot=True), has_seen_restore=is_from_backup)
        )

    def _build_commit(self, *, snapshot: bool) -> Commit:
        commit = Commit(
            cursor=self._progress.cursor,
            received_at=self._progress.received_at,
            snapshot=self._take_snapshot() if snapshot else None,
            actions=self._actions.pop_uncommitted(),
            outages=self._evaluator.recorder.take_unsaved(),
            failing_times=self._evaluator.recorder.take_unsaved_times(),
            deployments=self._evaluator.deployments.take_unsaved(),
        )
        if self._merged_feed is None:
            return commit
        # A replay must merge the collectors' entries in the same order, so the order is stored too. Each of ``runs`` is
        # a sequence of consecutive entries from one collector.
        forget_runs_after, runs = self._merged_feed.drain_journal()
        return replace(commit, runs=runs, forget_runs_after=forget_runs_after)

    def _take_snapshot(self) -> Snapshot | None:
        began = self._monotonic()
        snapshot = None
        try:
            cells = msgspec.json.encode(sorted(self._progress.responding_cells))
            snapshot = Snapshot(self._progress.cursor, self._progress.received_at, self._evaluator.snapshot(), cells)
        except Exception as error:  # noqa: BLE001 -- the events must be committed all the same
            self._evaluator.faults.handle("snapshots", error)
        size = len(snapshot.judgement) if snapshot else 0
        self.schedule.record(
            began=began, ended=self._monotonic(), size_bytes=size, work_seconds=self._progress.step_seconds
        )
        return snapshot

    async def restore_lost_rows(self) -> None:
        """If the database has been repaired, store again what the evaluator knows."""
        if self._repairs_seen >= self._database.repairs:
            return
        self._repairs_seen = self._database.repairs
        self._evaluator.recorder.record_loss()
        incidents = tuple((incident.opened_at, incident) for incident in self._evaluator.incidents())
        jobs = {name: job.state for name, job in self._evaluator.jobs.jobs.items()}
        await self._committer.commit(
            [], lambda: replace(self._build_commit(snapshot=True), incidents=incidents, jobs=jobs)
        )
