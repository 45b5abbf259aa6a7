"""Merge several collectors' feeds into one order that can be reproduced after a restart (pure).

A *cursor* is a position in a feed. The merger always takes the entry with the earliest ``received_at``. If a feed has
nothing buffered, the merger waits up to :data:`HOLD_SECONDS` in case that feed delivers an earlier entry. It does not
wait for a feed that is down, so evaluation continues.

The order therefore depends on network timing, and must be recorded to be reproducible. The order A1 A2 B1 is journaled
as two :class:`FeedRun` records: "feed A up to cursor 2" and "feed B up to cursor 1". They are stored in the same
transaction as the entries' effects. After a restart, the merger first replays the runs recorded since the last
snapshot. See ``docs/internals/decisions/each-result-is-counted-once.md``.
"""

from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from msgspec import structs

from cfa.feeds.port import FeedRun
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.series import FeedEntry

HOLD_SECONDS = 0.2
"""The time for which an entry is held back in case an idle feed delivers an earlier one."""

REPLAY_TIMEOUT_SECONDS = 10.0
"""The time that a replay waits for a feed before it gives up and merges the available entries in a new order."""


@dataclass(slots=True)
class _FeedBuffer:
    """One feed's entries that are ``waiting`` to be merged, each with the time at which it arrived here.

    ``position`` and ``received_at`` are the cursor and the time of the last entry that was merged.
    """

    name: str
    position: int = 0
    received_at: float = 0.0
    up: bool = True
    waiting: deque[tuple[FeedEntry, float]] = field(default_factory=deque)

    @property
    def read_cursor(self) -> int:
        """The cursor after which to continue reading."""
        if not self.waiting:
            return self.position
        last_entry, _ = self.waiting[-1]
        return last_entry.cursor

    @property
    def held_until(self) -> float:
        """The time until which the first waiting entry is held back for an idle feed."""
        _, arrived_at = self.waiting[0]
        return arrived_at + HOLD_SECONDS


class FeedMerger:
    """The merger of several feeds, which continues after entry ``index`` of the merged order.

    ``journaled_runs`` are all stored runs; those after ``index`` are replayed first.

    ``received_at`` is the collector's time of entry ``index``. Here and in the methods, ``at`` is the caller's present
    time, which is used only to time the waits.
    """

    def __init__(
        self, feeds: Sequence[str], journaled_runs: Iterable[FeedRun], *, index: int, received_at: float, at: float
    ) -> None:
        journaled_runs = sorted(journaled_runs, key=lambda run: run.index)
        self.index = index
        self._received_at = received_at
        self._sources = {name: _FeedBuffer(name) for name in feeds}
        self._runs_to_replay = deque(run for run in journaled_runs if run.index > index)
        self._replay_deadline = at + REPLAY_TIMEOUT_SECONDS
        self._runs: list[FeedRun] = []
        self._replay_abandoned_after: int | None = None
        for run in journaled_runs:
            if run.index <= index and run.feed in self._sources:
                self._sources[run.feed].position = run.cursor
        if not journaled_runs and index:
            self._sources[feeds[0]].position = index  # until now there was only one feed

    def read_cursor(self, feed: str) -> int:
        """Return the cursor after which to read ``feed`` next."""
        return self._sources[feed].read_cursor

    def buffered_count(self, feed: str) -> int:
        """Return the number of entries from ``feed`` that are waiting to be merged."""
        return len(self._sources[feed].waiting)

    def add_entries(self, feed: str, entries: Iterable[FeedEntry], at: float) -> None:
        """Buffer the entries that ``feed`` returned at time ``at``, and mark it as up."""
        source = self._sources[feed]
        source.up = True
        source.waiting.extend((entry, at) for entry in entries)

    def mark_down(self, feed: str) -> None:
        """Mark ``feed`` as not responding."""
        self._sources[feed].up = False

    @property
    def all_down(self) -> bool:
        """True if no feed is responding."""
        return not any(source.up for source in self._sources.values())

    def skip_to(self, feed: str, oldest: int) -> None:
        """Continue ``feed`` at the cursor ``oldest``, because the collector no longer has the requested entries.

        The cursor can move backwards if the collector has started over with a new database.
        """
        source = self._sources[feed]
        source.position = oldest - 1
        source.waiting.clear()
        if any(run.feed == feed for run in self._runs_to_replay):
            self._abandon_replay()

    def next_entries(self, limit: int, at: float) -> list[FeedEntry]:
        """Return up to ``limit`` entries, renumbered in merged order.

        Their times go backwards only if a collector's clock was set back.
        """
        merged: list[FeedEntry] = []
        while len(merged) < limit and (source := self._next_source(at)) is not None:
            entry, _ = source.waiting.popleft()
            self.index += 1
            source.position = entry.cursor
            # The merged time does not go backwards merely because one feed lags behind another. It does if this feed's
            # own time has gone back. ``feed_time`` ignores a small step back, and follows a large one.
            was_set_back = feed_time(source.received_at, entry.received_at) < source.received_at
            source.received_at = entry.received_at
            self._received_at = entry.received_at if was_set_back else max(self._received_at, entry.received_at)
            self._extend_run(source.name, entry.cursor)
            merged.append(structs.replace(entry, cursor=self.index, received_at=self._received_at))
        return merged

    def ready_at(self) -> float | None:
        """Return when to try merging again even if nothing more arrives, or None if that would be pointless."""
        if self._runs_to_replay:
            return self._replay_deadline
        return min((source.held_until for source in self._sources.values() if source.waiting), default=None)

    def drain_journal(self) -> tuple[int | None, tuple[FeedRun, ...]]:
        """Return and clear the journal changes since the last call.

        These are the index after which the stored runs are invalid (None if all are valid), and the new runs.
        """
        changes = self._replay_abandoned_after, tuple(self._runs)
        self._replay_abandoned_after = None
        self._runs.clear()
        return changes

    def _extend_run(self, feed: str, cursor: int) -> None:
        if self._runs and self._runs[-1].feed == feed:
            self._runs[-1] = FeedRun(self.index, feed, cursor)
        else:
            self._runs.append(FeedRun(self.index, feed, cursor))

    def _next_source(self, at: float) -> _FeedBuffer | None:
        """Return the feed whose entry comes next, or None if the merger has to wait."""
        if self._runs_to_replay:
            source = self._next_replay_source(at)
            if self._runs_to_replay:  # that call may have ended the replay, and then the usual order applies
                return source
        with_entries = [source for source in self._sources.values() if source.waiting]
        if not with_entries:
            return None
        first = min(with_entries, key=_merge_order)
        is_another_feed_idle = any(source.up and not source.waiting for source in self._sources.values())
        if is_another_feed_idle and at < first.held_until:
            return None
        return first

    def _next_replay_source(self, at: float) -> _FeedBuffer | None:
        """Return the feed that came next before the restart; end the replay if it is complete or cannot continue."""
        while self._runs_to_replay and self.index >= self._runs_to_replay[0].index:
            self._runs_to_replay.popleft()
        if not self._runs_to_replay:
            return None
        run = self._runs_to_replay[0]
        source = self._sources.get(run.feed)
        if source is not None and source.waiting:
            next_entry, _ = source.waiting[0]
            if next_entry.cursor <= run.cursor:
                return source
        # Give up if the feed is no longer configured, its next entry lies beyond the run, or it has not delivered in
        # time.
        if source is None or source.waiting or at >= self._replay_deadline:
            self._abandon_replay()
        return None

    def _abandon_replay(self) -> None:
        self._runs_to_replay.clear()
        self._replay_abandoned_after = self.index


def _merge_order(source: _FeedBuffer) -> tuple[float, str]:
    """Return the key by which feeds take turns: the collector's time of the next entry, and then the feed's name."""
    next_entry, _ = source.waiting[0]
    return next_entry.received_at, source.name
