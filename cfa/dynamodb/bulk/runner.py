"""Read per-table request counts from a collector, evaluate them, and commit the resulting incidents (shell).

The counts come from the collector's bulk feed, a compact stream meant for very many tables. They are evaluated every
ten seconds in a worker thread, so the rest of the alarm engine does not wait. The tick's incidents and
notifications are then committed to the state database in one transaction.

About once a minute, right after a tick, the state is written to a checkpoint together with its position in the feed.
After a crash the feed is replayed from that position. The replay finds the same incidents, and commits nothing
until it has caught up.
"""

import asyncio
import logging
import time
from functools import partial
from pathlib import Path
from typing import Self

import msgspec

from cfa.delivery.committing.commit import Committer
from cfa.dynamodb.bulk.checkpoint import CheckpointFolder
from cfa.dynamodb.bulk.metrics import CounterPipelineMetrics
from cfa.dynamodb.bulk.source import CountersSource, Entry
from cfa.dynamodb.tables.causes import CAUSE_LINGER_SECONDS, causes_of
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.describe import is_from_bulk_counters
from cfa.dynamodb.tables.incidents import TableIncidents
from cfa.dynamodb.tables.operator_actions import CounterTriage
from cfa.feeds.port import FeedGap, FeedUnavailable
from cfa.incidents.counter_inputs import ActionPosition, CausesAtTick, TableInputs
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.state.database import Commit, EngineDatabase
from cfa.statistics.objective import Objective

logger = logging.getLogger("cfa.tables")

WAIT_SECONDS = 10.0
CHECKPOINT_SECONDS = 60.0
MAX_CHECKPOINT_TIME_FRACTION = 0.05
"""The largest fraction of time spent on writing checkpoints; slow checkpoints are written less often."""
BACKOFF_SECONDS = (0.2, 0.5, 1.0, 2.0, 5.0)
ACTION_WAIT_SECONDS = 2.0
"""The time that an operator's request waits for the pipeline; after that the action is applied in the background."""


CounterSettings = tuple[str, Objective, float, str | None]
"""The region, objective, false pages per year and table group pattern."""


class CounterPipeline:
    """The running pipeline. Create it with :meth:`open`, and hold :attr:`lock` while reading its counter set."""

    def __init__(
        self,
        folder: Path,
        database: EngineDatabase,
        source: CountersSource,
        settings: CounterSettings,
        committer: Committer,
    ) -> None:
        self.metrics = CounterPipelineMetrics()
        self.lock = asyncio.Lock()
        self._folder, self._database, self._source, self._settings = folder, database, source, settings
        self._committer = committer
        self._saved_at = time.monotonic()
        self._checkpoint_interval = CHECKPOINT_SECONDS
        self._action_tasks: set[asyncio.Task[None]] = set()
        self._has_run = False

    @classmethod
    async def open(
        cls,
        folder: Path,
        database: EngineDatabase,
        source: CountersSource,
        settings: CounterSettings,
        committer: Committer,
    ) -> Self:
        """Create a pipeline, restored from the last checkpoint if there is one."""
        pipeline = cls(folder, database, source, settings, committer)
        await pipeline._restore()
        return pipeline

    @property
    def _last_tick_at(self) -> float:
        """The time of the latest tick, or zero before the first."""
        return float(self.counter_set.at or 0)

    async def _restore(self) -> None:
        """Load the last checkpoint, moving an unusable one aside. Readers see the old state until this completes."""
        database, self._checkpoints = self._database, CheckpointFolder(self._folder)
        try:
            counter_set, incidents, counter_triage = await asyncio.to_thread(self._read_checkpoint)
        except (ValueError, KeyError, TypeError, StopIteration, FileNotFoundError, msgspec.MsgspecError) as error:
            aside = self._folder.with_name(f"{self._folder.name}.unusable-{time.time():.0f}")
            await asyncio.to_thread(self._checkpoints.set_aside, aside)
            logger.error(  # noqa: TRY400
                "the tables' checkpoint is unusable and was moved to %s, so their windows start empty: %s", aside, error
            )
            # The folder is empty now, so this returns a fresh state.
            counter_set, incidents, counter_triage = self._read_checkpoint()
        # The database has the operator actions and the causes since the checkpoint, each with the tick at which it took
        # effect. The replay applies them at the same ticks again.
        last_action_number = counter_triage.triage.applied
        checkpoint_at = float(counter_set.at or 0)
        inputs = await database.run(database.table_inputs, last_action_number, checkpoint_at)
        actions = await database.run(database.actions_after, last_action_number)
        counter_triage.start_replay(actions, inputs, checkpoint_at)
        logger.info(
            "evaluating %d tables from entry %d of the counter feed",
            len(counter_set.table_index.tables),
            counter_set.cursor,
        )
        self._open_before_restart = tuple(filter(is_from_bulk_counters, await database.run(database.open_incidents)))
        self.counter_set, self.incidents, self.counter_triage = counter_set, incidents, counter_triage
        self._has_caught_up = False

    def _read_checkpoint(self) -> tuple[CounterSet, TableIncidents, CounterTriage]:
        region, objective, false_pages_per_year, group_pattern = self._settings
        counter_set = CounterSet(objective, false_pages_per_year, group_pattern)
        incidents = TableIncidents(region)
        counter_triage = CounterTriage(region, incidents, counter_set)
        if (saved := self._checkpoints.read(counter_set)) is None:
            return counter_set, incidents, counter_triage
        incidents.load(saved)
        # "desk" is the key under which checkpoints store the triage: acknowledgements, mutes and paging decisions.
        counter_triage.load(saved.get("desk"))
        return counter_set, incidents, counter_triage

    async def run_from_checkpoint(self) -> None:
        """Run until cancelled or failed. A later call restarts from the last checkpoint, like a new process."""
        if self._has_run:
            async with self.lock:
                await self._restore()
        self._has_run = True
        await self.run()

    def open_incidents(self) -> list[Incident]:
        """Return this pipeline's open incidents, which the rest of the alarm engine must not close.

        During a replay, this includes incidents that were opened before the restart at ticks not yet reached.
        """
        current = self.counter_triage.open_incidents()
        current_ids, reached = {incident.id for incident in current}, self.counter_set.at or 0
        return [
            *current,
            *(
                incident
                for incident in self._open_before_restart
                if incident.opened_at > reached and incident.id not in current_ids
            ),
        ]

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an incident is one of this pipeline's, and is recovering."""
        return self.incidents.is_quiet(incident)

    async def apply_actions(self) -> None:
        """Apply new operator actions from the journal. After a short wait this continues in the background."""
        task = asyncio.ensure_future(self._apply_actions_with_lock())
        self._action_tasks.add(task)
        task.add_done_callback(self._action_tasks.discard)
        await asyncio.wait({task}, timeout=ACTION_WAIT_SECONDS)

    async def _apply_actions_with_lock(self) -> None:
        async with self.lock:
            await self._apply_pending_actions()

    async def _apply_pending_actions(self) -> None:
        """Apply and commit the pending operator actions, recording that they took effect after the latest tick."""
        self.counter_triage.replay_actions()
        if not self.counter_triage.accepts_new_actions():
            return
        new = await self._database.run(self._database.actions_after, self.counter_triage.triage.applied)
        events = [event for recorded in new for event in self.counter_triage.apply_action(recorded)]
        await self._commit(events, action_positions=tuple((recorded.number, self._last_tick_at) for recorded in new))

    async def run(self) -> None:
        """Read and process the feed until cancelled, backing off while it is unavailable."""
        failures = 0
        while True:
            try:
                for entry in await self._source.read(self.counter_set.cursor, WAIT_SECONDS):
                    await self._ingest(entry)
            except FeedGap as gap:
                await self._skip_to(gap.oldest)
            except FeedUnavailable as error:
                if not failures:
                    logger.warning("cannot read the counter feed: %s", error)
                self.metrics.feed_error = str(error)
                failures += 1
                await asyncio.sleep(BACKOFF_SECONDS[min(failures, len(BACKOFF_SECONDS)) - 1])
            else:
                failures, self.metrics.feed_error = 0, None

    async def _ingest(self, entry: Entry) -> None:
        header, increments = entry
        while not self.counter_set.has_all_series(increments):
            await self._fetch_series()
        # If the collector's clock was set back, move all times back with it. That includes the stored time of the last
        # committed tick, or after a restart the following ticks would be taken for a replay.
        if seconds_back := self.counter_set.seconds_set_back(header.received_at):
            async with self.lock:
                self.counter_triage.set_back(seconds_back, self._last_tick_at)
                self.incidents.set_back(seconds_back)
                self.counter_set.set_back(seconds_back)
                inputs = TableInputs(reached=self._last_tick_at)
                await self._committer.commit([], partial(Commit, tables=inputs))
        if self.counter_set.is_tick_due(header.received_at):
            await self._tick(header.received_at)
        async with self.lock:
            await asyncio.to_thread(self.counter_set.ingest, header, increments)
        self.metrics.record_entry(sum(len(increment.values) for increment in increments))

    async def _fetch_series(self) -> None:
        """Fetch the next page of the collector's list of series, which names the table of each numbered series."""
        page = await self._source.series(self.counter_set.table_index.series)
        if page is None or not len(page.numbers):
            raise FeedUnavailable("the feed has series without names")
        async with self.lock:
            await asyncio.to_thread(self.counter_set.add_series, page)

    async def _tick(self, received_at: float) -> None:
        async with self.lock:
            self.counter_triage.replay_actions()
            events = await asyncio.to_thread(self._evaluate, received_at)
            at = self._last_tick_at
            new_causes = await self._update_causes(at)
            events = self.counter_triage.process_events(events, at)
            if not self.counter_triage.is_replayed(at):
                await self._commit([*events, *self._caught_up(at)], causes=new_causes)
            await self._apply_pending_actions()
            if time.monotonic() - self._saved_at >= self._checkpoint_interval:
                await self._write_checkpoint()

    def _caught_up(self, at: float) -> list[IncidentEvent]:
        """At the first tick after a replay, return an event for each open incident, in case the stored one differs."""
        if self._has_caught_up:
            return []
        replayed = self.counter_triage.open_incidents()
        self._has_caught_up = True
        return [IncidentEvent(incident=incident, event="updated", at=at, reason=FIGURES) for incident in replayed]

    async def _update_causes(self, at: float) -> tuple[CausesAtTick, ...]:
        """Refresh the causes: incidents from other detectors that have paged and may explain failing tables.

        If the causes have changed, return them so that they are stored with this tick.
        """
        if self.counter_triage.replay_causes(at):
            return ()
        incidents = await self._database.run(self._database.incidents, at - CAUSE_LINGER_SECONDS)
        causes = causes_of((incident for incident in incidents if not is_from_bulk_counters(incident)), at)
        if causes == self.counter_triage.causes:
            return ()
        self.counter_triage.causes = causes
        return ((at, causes),)

    def _evaluate(self, received_at: float) -> list[IncidentEvent]:
        began = time.thread_time()
        events = self.incidents.evaluate(self.counter_set.tick(received_at), self.counter_set)
        self.metrics.record_tick(time.thread_time() - began, self.counter_set)
        return events

    async def _commit(
        self,
        events: list[IncidentEvent],
        action_positions: tuple[ActionPosition, ...] = (),
        causes: tuple[CausesAtTick, ...] = (),
    ) -> None:
        if events or action_positions or causes:
            inputs = TableInputs(placed=action_positions, causes=causes, reached=self._last_tick_at)
            await self._committer.commit(events, lambda: Commit(tables=inputs))

    async def _write_checkpoint(self) -> None:
        began = time.monotonic()
        try:
            await asyncio.to_thread(
                self._checkpoints.write,
                self.counter_set,
                {**self.incidents.state(), "desk": self.counter_triage.state()},
            )
        except OSError as error:  # retried at the usual interval; until then a restart must replay more
            logger.error("cannot write the tables' checkpoint: %s", error)  # noqa: TRY400
            self.metrics.checkpoint_failures += 1
        self._saved_at = time.monotonic()
        self.metrics.checkpoint_seconds = self._saved_at - began
        self._checkpoint_interval = max(
            CHECKPOINT_SECONDS, self.metrics.checkpoint_seconds / MAX_CHECKPOINT_TIME_FRACTION
        )

    async def _skip_to(self, oldest: int) -> None:
        """Continue at the collector's oldest entry, because the entry that should come next is not available.

        Either the entries in between have expired, or the collector's log was replaced and its numbering restarted.
        """
        async with self.lock:
            if oldest <= self.counter_set.cursor:
                logger.warning(
                    "the collector's counter feed was replaced: going back from entry %d to %d",
                    self.counter_set.cursor,
                    oldest,
                )
                self.counter_set.table_index.forget_series()
            elif self.counter_set.cursor:
                logger.warning(
                    "entries %d to %d of the counter feed have expired", self.counter_set.cursor + 1, oldest - 1
                )
            self.metrics.gaps += 1
            self.counter_set.resume(oldest - 1, self.counter_set.received_at, self.counter_set.at)
        await asyncio.sleep(0.1)
