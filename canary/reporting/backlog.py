"""The bounded queue of results that a canary host has yet to send, and its in-memory implementation (pure).

:class:`SpoolStorage` is the queue's interface, which :mod:`canary.reporting.spool` uses to form batches.
:class:`MemoryStorage` loses everything when its process ends; :class:`canary.reporting.spool_files.DiskStorage` does
not.

The *cost* of an entry is its estimated size as JSON, in bytes. When the queue is full, the oldest results are dropped,
and only their number is reported, as unobserved probes.
"""

from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from msgspec import structs

from canary.reporting.counts import BatchContent, readings_as_unobserved
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire import attributes
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Reading, Unobserved

MAX_BATCH_COST = 900 * 1024
"""The size limit of a batch: below a NATS server's default of one megabyte, headers included."""

MAX_MEMORY_COST = 32 * 1024 * 1024
DROPPED_ROWS_MAX = 2000
SPOOL_FULL = "spool_full"
_ENTRY_COST, _READING_COST, _FAILURE_COST, _UNOBSERVED_COST = 200, 900, 1500, 200
_ALL_TIME_SECONDS = 1 << 40


@dataclass(frozen=True, slots=True)
class BoundBatch:
    """A batch tied to the stream that it was, or may have been, sent to. ``body`` is its encoding.

    A *stream* is the sequence of batches for one collector. Each stream has its own boot id, in ``batch.boot``.
    """

    stream: str
    batch: Batch
    body: bytes


class SpoolStorage(Protocol):
    """Storage for queued results and for each stream's current batch. No method raises on I/O errors."""

    def __len__(self) -> int:
        """Return the number of queued entries."""
        ...

    def put(self, content: BatchContent, *, now: float, keep: bool) -> None:
        """Append an entry. ``keep`` means that it will not be sent at once, so it must survive a process exit."""
        ...

    def take(self, max_cost: int) -> list[BatchContent]:
        """Remove and return the oldest entries up to ``max_cost``, but at least one. Call :meth:`bind` right after."""
        ...

    def bind(self, bound: BoundBatch, *, now: float, instead_of: str | None = None) -> None:
        """Record that the entries last taken now form this batch.

        If ``instead_of`` is given, no entries were taken: the batch was moved from the stream that has this boot id.
        """
        ...

    def settle(self, bound: BoundBatch) -> None:
        """Forget the batch, which is now durable elsewhere or counted as lost."""
        ...

    def close(self) -> None:
        """Close the storage."""
        ...


def cost(content: BatchContent) -> int:
    """Return an upper estimate of the content's size as JSON, in bytes."""
    return _ENTRY_COST + sum(map(_reading_cost, content.readings)) + _UNOBSERVED_COST * len(content.unobserved)


def _reading_cost(reading: Reading) -> int:
    return _READING_COST + sum(
        _FAILURE_COST + (attributes.MAX_BYTES if failure.attributes else 0) for failure in reading.failures
    )


def summarize_dropped(contents: Iterable[BatchContent], reason: str) -> BatchContent:
    """Convert contents that will never be sent into counts of unobserved probes."""
    lost = [
        row for content in contents for row in (*content.unobserved, *readings_as_unobserved(content.readings, reason))
    ]
    return BatchContent(unobserved=compact_unobserved(lost))


def compact_unobserved(lost: Sequence[Unobserved], max_rows: int = DROPPED_ROWS_MAX) -> tuple[Unobserved, ...]:
    """Merge counts by five minutes, else by hour, by day or entirely, until they fit in ``max_rows`` if possible."""
    rows = lost
    for seconds in (INTERVAL_SECONDS, HOUR_SECONDS, DAY_SECONDS, _ALL_TIME_SECONDS):
        counts: dict[tuple[object, ...], Unobserved] = {}
        for row in rows:
            start = row.at // seconds * seconds
            key = (row.check, row.connection, row.operation, start, row.reason)
            if merged := counts.get(key):
                counts[key] = structs.replace(merged, count=merged.count + row.count)
            elif seconds == INTERVAL_SECONDS:
                counts[key] = structs.replace(row, at=start)
            else:
                # An hour or more may have begun long before the loss, so the merged row keeps its first row's time.
                counts[key] = row
        rows = tuple(counts.values())
        if len(rows) <= max_rows:
            break
    return tuple(rows)


def split_content(content: BatchContent, size: int = 300) -> list[BatchContent]:
    """Split content into pieces that each fit into one batch, however many failures one second had.

    ``size`` limits the readings and the unobserved rows of a piece, and the failures of a reading.
    """
    if len(content.readings) <= size and len(content.unobserved) <= size and cost(content) <= MAX_BATCH_COST:
        return [content]
    result = _pack_readings([reading for reading in content.readings if len(reading.failures) <= size], size)
    for reading in content.readings:
        if len(reading.failures) > size:
            result += [BatchContent(readings=(piece,)) for piece in _split_reading(reading, size)]
    result += [
        BatchContent(unobserved=content.unobserved[i : i + size]) for i in range(0, len(content.unobserved), size)
    ]
    return result


def _split_reading(reading: Reading, size: int) -> list[Reading]:
    """Split a reading into readings of at most ``size`` failures, each of which counts only its own failures.

    A last reading gets the remaining counts and the latencies, so that nothing is counted twice.
    """
    pieces = []
    rest = dict(reading.counts)
    for start in range(0, len(reading.failures), size):
        failures = reading.failures[start : start + size]
        outcomes = [failure.outcome for failure in failures]
        counts = {outcome: outcomes.count(outcome) for outcome in set(outcomes)}
        for outcome, count in counts.items():
            rest[outcome] -= count
        pieces.append(replace(reading, counts=counts, latency=(), failures=failures))
    left = {outcome: count for outcome, count in rest.items() if count}
    if left:
        pieces.append(replace(reading, counts=left, failures=()))
    return pieces


def _pack_readings(readings: list[Reading], size: int) -> list[BatchContent]:
    """Pack readings into as few pieces as the limits allow. Each costs a spool write and read that pause the probes."""
    packed: list[BatchContent] = []
    current: list[Reading] = []
    total = 0
    for reading in readings:
        reading_cost = _reading_cost(reading)
        if current and (len(current) >= size or _ENTRY_COST + total + reading_cost > MAX_BATCH_COST):
            packed.append(BatchContent(readings=tuple(current)))
            current, total = [], 0
        current.append(reading)
        total += reading_cost
    return [*packed, BatchContent(readings=tuple(current))] if current else packed


class MemoryStorage:
    """A queue in memory only, which is lost if the process is killed."""

    def __init__(self, max_cost: int = MAX_MEMORY_COST) -> None:
        self._max_cost = max_cost
        self._waiting: deque[tuple[BatchContent, int]] = deque()
        self._cost = 0
        self._dropped_counts = BatchContent()

    def __len__(self) -> int:
        return len(self._waiting) + bool(self._dropped_counts.unobserved)

    def put(self, content: BatchContent, *, now: float, keep: bool) -> None:
        """Append an entry, dropping the oldest ones if the limit is exceeded."""
        del now, keep
        size = cost(content)
        self._waiting.append((content, size))
        self._cost += size
        dropped = []
        while self._cost > self._max_cost:
            oldest, size = self._waiting.popleft()
            self._cost -= size
            dropped.append(oldest)
        if dropped:
            self._dropped_counts = summarize_dropped([self._dropped_counts, *dropped], SPOOL_FULL)

    def take(self, max_cost: int) -> list[BatchContent]:
        """Remove and return the counts of dropped entries first, then the oldest entries."""
        contents = []
        if dropped_rows := self._dropped_counts.unobserved:
            # Take as many of these rows as fit into one batch, and keep the rest for the next.
            first_piece = split_content(self._dropped_counts)[0]
            contents.append(first_piece)
            self._dropped_counts = BatchContent(unobserved=dropped_rows[len(first_piece.unobserved) :])
        total = sum(map(cost, contents))
        while self._waiting and (not contents or total + self._waiting[0][1] <= max_cost):
            content, size = self._waiting.popleft()
            self._cost -= size
            total += size
            contents.append(content)
        return contents

    def bind(self, bound: BoundBatch, *, now: float, instead_of: str | None = None) -> None:
        """Do nothing, since the spool already holds the batch in memory."""

    def settle(self, bound: BoundBatch) -> None:
        """Do nothing, since batches are not stored here."""

    def close(self) -> None:
        """Do nothing, since there are no resources to release."""
