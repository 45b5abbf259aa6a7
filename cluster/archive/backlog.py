"""The log that waits to be archived: a group's backlog and next segment, and a node's budget and write shedding (pure).

A silent stall of the archive becomes an outage hours later; shedding says so in time, and in words, instead of a full disk.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from cluster.archive.decision import Limits
from cluster.archive.segment import MAX_SEGMENT_ENTRIES
from cluster.replication.messages import Entry

ENTRY_BYTES = 64
"""What an entry costs beside its payload, about."""

Between = Callable[[int, int], Iterable[Entry]]
"""The entries of the log from one LSN to another, both included, as far as held."""


@dataclass(frozen=True, slots=True)
class Noted:
    """Entries up to ``last`` that were first seen committed at ``at``, and their bytes."""

    last: int
    at: float
    size: int


@dataclass(slots=True)
class Backlog:
    """Kept by noting what is new once a round, so that its figures cost nothing to read."""

    noted: deque[Noted] = field(default_factory=deque)
    seen: int = 0
    size: int = 0
    _full: tuple[int, Limits, int] | None = None
    """The position and limits of the last full segment, and where it ends: it is asked for until it is archived."""

    def note(self, position: int, first: int, committed: int, between: Between, at: float) -> None:
        """Take in what was committed since the last round; ``position``: archived up to here, ``first``: held from here."""
        start = max(self.seen, position, first - 1) + 1
        if committed < start:
            return
        size = _size(between(start, committed))
        self.noted.append(Noted(committed, at, size))
        self.seen, self.size = committed, self.size + size

    def archived(self, position: int) -> None:
        """Everything up to ``position`` is archived."""
        while self.noted and self.noted[0].last <= position:
            self.size -= self.noted.popleft().size

    def cut(self, position: int, committed: int, between: Between, limits: Limits) -> tuple[int, bool]:
        """Return the end of the segment after ``position``, and whether that segment is full.

        A full one ends with a round, so that no entry is looked at for it, unless a single round is more than it may have.
        """
        most = min(limits.seal_entries, MAX_SEGMENT_ENTRIES)
        if position < self.seen <= committed and self.seen - position < most and self.size < limits.seal_bytes:
            return self.seen, False  # what has come since waits for the next round
        if (last := self._fitting(position + most, limits.seal_bytes)) > position:
            return last, True
        if self._full is not None and self._full[:2] == (position, limits):
            return self._full[2], True
        last, size = _walk(between(position + 1, min(committed, position + most)), position, limits.seal_bytes)
        full = size >= limits.seal_bytes or last - position >= most
        self._full = (position, limits, last) if full else None
        return last, full

    def _fitting(self, last: int, seal_bytes: int) -> int:
        """The last round whose entries, with all before, go no further than ``last`` and are no more than ``seal_bytes``; 0: none."""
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
    """Up to the entry that makes a segment full, or to the last: its LSN, and the bytes until there."""
    last, size = position, 0
    for entry in entries:
        last, size = entry.lsn, size + len(entry.payload) + ENTRY_BYTES
        if size >= seal_bytes:
            break
    return last, size


def _size(entries: Iterable[Entry]) -> int:
    """About what they add to a segment."""
    sizes = [len(entry.payload) for entry in entries]
    return sum(sizes) + ENTRY_BYTES * len(sizes)


SHED_RATIO = 0.95
"""From this share of the budget on writes are refused."""
KEEP_ENTRIES = 1000
"""Entries kept per group though they are archived and applied, so that a follower which was away for a moment needs no snapshot."""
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
