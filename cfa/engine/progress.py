"""Pass the entries of the feed to the evaluator in order, and keep the position that it has reached (shell)."""

import asyncio
import logging
from collections.abc import Callable

from cfa.config import CfaConfig
from cfa.engine.collector_clock import CollectorClock
from cfa.engine.evaluator import Evaluator
from cfa.engine.operator_actions import ActionQueue
from cfa.engine.recovery import responding_cells
from cfa.engine.replay import Replay
from cfa.incidents.incident import IncidentEvent
from cfa.state.database import EngineDatabase, Snapshot
from cfa.statistics.matrix import Cell
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import FeedEntry

logger = logging.getLogger("cfa.engine")

YIELD_SECONDS = 0.02
"""Time spent evaluating entries before yielding to the API and the deliveries."""


class FeedProgress:
    """The evaluator's position in the feed. During a replay, it repeats the stored ``actions`` between the entries."""

    def __init__(
        self,
        config: CfaConfig,
        database: EngineDatabase,
        evaluator: Evaluator,
        actions: ActionQueue,
        *,
        clock: Callable[[], float],
        monotonic: Callable[[], float],
    ) -> None:
        self._config = config
        self._database = database
        self._evaluator = evaluator
        self._actions = actions
        self._clock = clock
        self._monotonic = monotonic
        self.collector_clock = CollectorClock(clock(), monotonic)
        self.replay = Replay()
        self.cursor = 0
        self.received_at = NEVER
        """The collector's time of the entry at the cursor."""
        self.last_entry_at: float | None = None
        """Monotonic time of the last entry; None before the first entry of this process run."""
        self.missed_entries = asyncio.Event()
        """Set when the statistics may lack results that have left the feed. :mod:`cfa.engine.rebuild` waits for it."""
        self.responding_cells: set[Cell] = set()
        """The combinations of zone, check, operation and connection type that have responded to a probe.

        The API reports the engine as ready only once there are enough of them.
        """

        # For the metrics and the heartbeat.
        self.feed_gaps = 0
        self.entries_evaluated = 0
        self.step_seconds = 0.0
        self.has_step_failed = False

    @property
    def is_behind(self) -> bool:
        """True until a replay has reached the position that the earlier run had committed."""
        return self.replay.is_behind(self.cursor)

    def continue_from(self, snapshot: Snapshot, cells: set[Cell]) -> None:
        """Take the position of a snapshot."""
        self.cursor = snapshot.cursor
        self.received_at = snapshot.received_at
        self.responding_cells = cells
        # The collector's clock may be ahead of this machine's, and the engine's time must not go backwards.
        self.collector_clock.set(max(self._clock(), snapshot.received_at))

    async def step_all(self, entries: list[FeedEntry]) -> list[IncidentEvent]:
        """Evaluate the entries, and return the events that no earlier run has committed."""
        new_events: list[IncidentEvent] = []
        yielded_at = self._monotonic()
        for entry in entries:
            began = self._monotonic()
            self.replay_actions(before=entry.cursor)
            events = self._step(entry)
            if self.replay.is_new(entry, self.cursor):
                new_events += events
            self.step_seconds += self._monotonic() - began
            self._record_entry(entry)
            if self._monotonic() - yielded_at > YIELD_SECONDS:
                await asyncio.sleep(0)
                yielded_at = self._monotonic()
        # The actions that followed the last entry are replayed now, because no further entry may come.
        self.replay_actions(before=self.cursor + 1)
        return new_events

    def _step(self, entry: FeedEntry) -> list[IncidentEvent]:
        try:
            events = self._evaluator.step(entry)
        except Exception as error:  # noqa: BLE001 -- a restart would only replay the same entry
            self.has_step_failed = True
            self._evaluator.faults.handle("all services", error)
            return []
        self.has_step_failed = False
        return events

    def _record_entry(self, entry: FeedEntry) -> None:
        # ``feed_time`` ignores a small step back of the collector's clock, and follows a large one.
        received_at = feed_time(self.received_at, entry.received_at)
        if received_at < self.received_at:
            logger.warning("the collector's clock was set back by %.0f s", self.received_at - received_at)
        self.cursor = entry.cursor
        self.received_at = received_at
        self.collector_clock.set(received_at)
        self.last_entry_at = self._monotonic()
        self.entries_evaluated += 1
        self.responding_cells |= responding_cells(entry, self._config.seldom_asked_seconds)

    async def skip_to(self, oldest: int) -> None:
        """Resume at the collector's oldest entry, because it no longer has the entry at our cursor.

        Either the collector has dropped entries that we had not read, or its database (the ledger) was replaced and its
        numbering started over.
        """
        has_numbering_restarted = oldest <= self.cursor
        if has_numbering_restarted:
            self.feed_gaps += 1
            logger.warning("the collector's ledger was replaced: going back from entry %d to %d", self.cursor, oldest)
            await self._database.run(self._database.forget_cursor)
            self.replay.committed_cursor = 0
        elif self.cursor > 0:  # on the very first read, a feed that begins later is not a gap
            self.feed_gaps += 1
            logger.warning(
                "the collector's entries %d to %d expired before they were read", self.cursor + 1, oldest - 1
            )
        if oldest > self.cursor + 1:
            await self._database.run(self._database.set_missed_entries, has_missed=True)
            self.missed_entries.set()
        self.cursor = oldest - 1

    def replay_actions(self, before: int) -> None:
        """Repeat the stored actions that precede the entry with the cursor ``before``.

        Once the replay has caught up, each mute of a team is revised to cover the services that the team has now. Doing
        that sooner would change what the replay finds.
        """
        self._actions.replay(before)
        if not self.is_behind:
            self._actions.revise_team_mutes(after=self.cursor, at=max(self.collector_clock.now(), self._clock()))
