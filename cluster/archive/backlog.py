"""Track a group's *backlog*, the committed log entries that are not archived yet, and limit a node's log (pure).

A log cannot be truncated until it is archived, so an unnoticed stall of the archive would fill the disk hours later.
Instead, the log has a budget in bytes. When that is nearly used, the node *sheds* (rejects) writes with a clear error.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from cluster.archive.decision import Limits
from cluster.archive.segment import MAX_SEGMENT_ENTRIES
from cluster.replication.messages import Entry

ENTRY_BYTES = 64
"""The approximate size of an entry without its payload."""

type Between = Callable[[int, int], Iterable[Entry]]
"""Returns the entries from one log sequence number (LSN) to another, inclusive, as far as the local log has them."""


@dataclass(frozen=True, slots=True)
class Noted:
    """The entries first seen committed in one *round*, the archive agent's once-a-second pass over its groups.

    ``last`` is their highest LSN, ``at`` is the round's time in monotonic seconds, and ``size`` is in bytes.
    """

    last: int
    at: float
    size: int


@dataclass(slots=True)
class Backlog:
    """One group's unarchived entries. It is updated once in each round of the agent, so its totals are cheap to read."""

    noted: deque[Noted] = field(default_factory=deque)
    seen: int = 0
    """The highest committed LSN noted so far."""
    size: int = 0
    _full: tuple[int, Limits, int] | None = None
    """The position, limits and last LSN of a full segment, cached so that :meth:`cut` reads its entries only once."""

    def note(self, position: int, first: int, committed: int, between: Between, at: float) -> None:
        """Add the entries committed since the last round.

        The log is archived up to LSN ``position``, and the local log begins at ``first``.
        """
        start = max(self.seen, position, first - 1) + 1
        if committed < start:
            return
        size = _size(between(start, committed))
        self.noted.append(Noted(committed, at, size))
        self.seen, self.size = committed, self.size + size

    def archived(self, position: int) -> None:
        """Drop the rounds up to LSN ``position``, which are now archived."""
        while self.noted and self.noted[0].last <= position:
            self.size -= self.noted.popleft().size

    def cut(self, position: int, committed: int, between: Between, limits: Limits) -> tuple[int, bool]:
        """Return the last LSN of the segment after ``position``, and whether that segment is full.

        A full segment ends where a round ended, so that no entry has to be read, unless a single round exceeds the
        limits.
        """
        max_entries = min(limits.seal_entries, MAX_SEGMENT_ENTRIES)
        # The whole backlog fits in one segment, with room to spare.
        if position < self.seen <= committed and self.seen - position < max_entries and self.size < limits.seal_bytes:
            return self.seen, False  # entries committed after ``seen`` wait for the next round
        # Otherwise take as many whole rounds as fit.
        if (last := self._fitting(position + max_entries, limits.seal_bytes)) > position:
            return last, True
        # No whole round fits, so the end must be found entry by entry.
        if self._full is not None:
            cached_position, cached_limits, cached_last = self._full
            if (cached_position, cached_limits) == (position, limits):
                return cached_last, True
        last, size = _walk(between(position + 1, min(committed, position + max_entries)), position, limits.seal_bytes)
        full = size >= limits.seal_bytes or last - position >= max_entries
        self._full = (position, limits, last) if full else None
        return last, full

    def _fitting(self, last: int, seal_bytes: int) -> int:
        """Return the LSN up to which whole rounds fit within both ``last`` and ``seal_bytes``, or 0 if none fits."""
        fits = size = 0
        for noted in self.noted:
            size += noted.size
            if noted.last > last or size > seal_bytes:
                break
            fits = noted.last
        return fits

    @property
    def oldest_at(self) -> float | None:
        """The time at which the oldest unarchived entry was first seen, or None if there is none."""
        return self.noted[0].at if self.noted else None


def _walk(entries: Iterable[Entry], position: int, seal_bytes: int) -> tuple[int, int]:
    """Add up entries until they reach ``seal_bytes`` or run out. Return the last one's LSN and the total bytes."""
    last, size = position, 0
    for entry in entries:
        last, size = entry.lsn, size + len(entry.payload) + ENTRY_BYTES
        if size >= seal_bytes:
            break
    return last, size


def _size(entries: Iterable[Entry]) -> int:
    """Return the approximate size of the entries in a segment."""
    sizes = [len(entry.payload) for entry in entries]
    return sum(sizes) + ENTRY_BYTES * len(sizes)


SHED_RATIO = 0.95
"""Writes are rejected once this share of the budget is used."""
KEEP_ENTRIES = 1000
"""Archived entries kept in each group's log, so that a briefly absent follower can catch up without a snapshot."""
_KEEP_LESS_RATIO, _KEEP_NONE_RATIO = 0.25, 0.5
SPENT_REASON = "the write-ahead log's budget is spent, because the log cannot be archived"


def sheds(spent: float) -> bool:
    """Return True if writes must be rejected. ``spent`` is the used share of the log's budget."""
    return spent >= SHED_RATIO


def kept_entries(spent: float) -> int:
    """Return the number of entries per group to keep for followers. They are given up when the budget gets tight."""
    if spent >= _KEEP_NONE_RATIO:
        return 0
    return KEEP_ENTRIES // 10 if spent >= _KEEP_LESS_RATIO else KEEP_ENTRIES
