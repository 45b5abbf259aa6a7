"""Track each sender of bulk counters: which batches have arrived, and what its series numbers mean (pure).

Each sender numbers its series itself, so number 7 means different series for different senders. The collector keeps one
array per sender that translates the sender's *numbers* into the collector's own series *ids*.
"""

from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from collector.dynamodb.bulk.rejections import BulkRejectedError, BulkRejectionReason
from collector.ingest import sequence
from collector.ingest.sequence import Ranges

UNKNOWN = np.uint32(0xFFFFFFFF)
SENDERS_MAX = 100_000
MAP_ENTRIES_MAX = 64 * 1024 * 1024
"""The limit on series numbers remembered for all senders together (four bytes each).

Above it, the map of the longest idle sender is dropped; that sender then gets ``unknown_series`` and registers its
series again.
"""
REPORTED_RANGES_MAX = 100


@dataclass(slots=True)
class TrackedSender:
    """One process run of a sending host.

    ``boot`` is the random id of that run. ``seen`` holds the ranges of batch sequence numbers received, and ``last_at``
    the time of the last message. ``dropped`` is the sum of the counts that the sender reports having discarded.
    ``ids[number]`` is the collector's series id for each of the sender's series numbers.
    """

    host: str
    boot: str
    zone: str = ""
    seen: Ranges = ()
    last_at: float = 0.0
    dropped: int = 0
    ids: NDArray[np.uint32] = field(default_factory=lambda: np.empty(0, np.uint32))

    def translate(self, numbers: NDArray[Any]) -> NDArray[np.uint32]:
        """Return the series ids of ascending ``numbers``; raises :class:`BulkRejectedError` listing unknown ranges."""
        if not len(numbers):
            return np.empty(0, np.uint32)
        if int(numbers[-1]) < len(self.ids):
            ids: NDArray[np.uint32] = self.ids[numbers]
            if ids.max() != UNKNOWN:
                return ids
            unknown = numbers[ids == UNKNOWN]
        else:
            # A number is known if it lies within the map, and has an id there.
            is_known = numbers < len(self.ids)
            is_known[is_known] = self.ids[numbers[is_known]] != UNKNOWN
            unknown = numbers[~is_known]
        raise BulkRejectedError(
            BulkRejectionReason.UNKNOWN_SERIES,
            f"{len(unknown)} series numbers are not registered for this boot: register them, then send the batch again",
            unknown=len(unknown),
            ranges=to_ranges(unknown, REPORTED_RANGES_MAX),
        )

    def lookup(self, numbers: NDArray[Any]) -> NDArray[np.uint32]:
        """Return the series ids of ``numbers``, with ``UNKNOWN`` for those that are not registered."""
        ids = np.full(len(numbers), UNKNOWN, np.uint32)
        is_inside = numbers < len(self.ids)
        ids[is_inside] = self.ids[numbers[is_inside]]
        return ids

    def register(self, numbers: NDArray[Any], ids: NDArray[np.uint32]) -> None:
        """Map ``numbers`` to the series ``ids``."""
        size = int(numbers[-1]) + 1 if len(numbers) else 0
        if size > len(self.ids):
            # The map doubles, so that it is seldom copied, but gets no more than about a million spare entries.
            grown = np.full(max(size, min(2 * len(self.ids), size + 2**20)), UNKNOWN, np.uint32)
            grown[: len(self.ids)] = self.ids
            self.ids = grown
        self.ids[numbers] = ids


class SenderRegistry:
    """All known senders, ordered from least to most recently active."""

    def __init__(self) -> None:
        self.by_name: dict[tuple[str, str], TrackedSender] = {}
        self.map_entries = 0

    def get(self, host: str, boot: str) -> TrackedSender | None:
        """Return the sender, or None if it is unknown."""
        return self.by_name.get((host, boot))

    def touch(self, host: str, boot: str, zone: str, at: float) -> TrackedSender:
        """Mark a sender as active, adding it if new, and return it; raises :class:`BulkRejectedError` if too many."""
        sender = self.by_name.pop((host, boot), None)
        if sender is None:
            if len(self.by_name) >= SENDERS_MAX:
                raise BulkRejectedError(
                    BulkRejectionReason.TOO_MANY_SENDERS, f"the limit of {SENDERS_MAX} senders is reached"
                )
            sender = TrackedSender(host, boot)
        self.by_name[host, boot] = sender
        sender.zone, sender.last_at = zone, max(sender.last_at, at)
        return sender

    def register(self, sender: TrackedSender, numbers: NDArray[Any], ids: NDArray[np.uint32]) -> None:
        """Map the sender's ``numbers`` to ``ids``, evicting other senders' maps if the limit is exceeded."""
        before = len(sender.ids)
        sender.register(numbers, ids)
        self.map_entries += len(sender.ids) - before
        for other in self.by_name.values():
            if self.map_entries <= MAP_ENTRIES_MAX:
                break
            if other is not sender:
                self.map_entries -= len(other.ids)
                other.ids = np.empty(0, np.uint32)

    def restore(self, sender: TrackedSender) -> None:
        """Add a sender from a checkpoint."""
        self.by_name[sender.host, sender.boot] = sender
        self.map_entries += len(sender.ids)

    def forget(self, before: float) -> None:
        """Forget the senders idle since ``before``, whose resent batches would be too old anyway."""
        old = [name for name, sender in self.by_name.items() if sender.last_at < before]
        for name in old:
            self.map_entries -= len(self.by_name.pop(name).ids)


def record_sequence(sender: TrackedSender, number: int) -> None:
    """Record a batch's sequence number as received; raises :class:`BulkRejectedError` if there are too many gaps."""
    after = sequence.add(sender.seen, number)
    if len(after) > sequence.RANGES_MAX:
        raise BulkRejectedError(
            BulkRejectionReason.TOO_MANY_HOLES,
            f"sequence: more than {sequence.RANGES_MAX} holes in boot {sender.boot!r}",
        )
    sender.seen = after


def count_missing(seen: Ranges) -> int:
    """Return how many batches below the newest have not arrived yet."""
    return newest_of(seen) - sum(last - first + 1 for first, last in seen)


def newest_of(seen: Ranges) -> int:
    """Return the highest number of a batch that has arrived, or 0."""
    return max((last for _, last in seen), default=0)


def to_ranges(numbers: NDArray[Any], limit: int) -> list[list[int]]:
    """Convert ascending numbers to inclusive ranges, and return only the first ``limit``: there may be millions."""
    breaks = np.flatnonzero(np.diff(numbers.astype(np.int64)) != 1)
    firsts = numbers[np.insert(breaks + 1, 0, 0)[:limit]]
    lasts = numbers[np.append(breaks, len(numbers) - 1)[:limit]]
    return [[int(first), int(last)] for first, last in zip(firsts, lasts, strict=True)]
