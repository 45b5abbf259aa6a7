"""Keep exact request counts for every table over rolling windows from 5 minutes to 30 days (pure).

The counts are arrays with one element per row. A slot holds them for one short period, such as 12:00:00 to 12:00:10.

Older counts need less detail, so slots get wider with age. The slots of one age range form a *segment*. The first
segment covers the last 5 minutes in ten-second slots. The second covers 5 to 30 minutes ago in one-minute slots, and so
on (:data:`cfa.dynamodb.tables.policy.SEGMENTS`). Each count is stored in only one segment.

When a slot becomes too old for its segment, its counts move into a slot of the next segment. For example, six
ten-second slots move, one after another, into the same one-minute slot. That slot does not add them up as they arrive.
It keeps each arrival unchanged in a list, as a *chunk*, and merges the chunks into one when the last has arrived.

Each segment keeps a running sum of its slots. A *window* is the sum of the newest segments: the 30-minute window is the
first segment plus the second. A ten-second update therefore only has to add one slot and move one.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.columns import PackedColumn, merge_columns, pack
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.statistics.packing import pack as pack_array
from cfa.statistics.packing import unpack
from cfa.statistics.windows import BAD, GOOD, KINDS, Counts

MAX_CHUNKS_PER_SLOT = 12
"""The most chunks that a slot may have before they are merged early. Counts that arrive late add extra chunks."""


@dataclass(frozen=True, slots=True)
class SlotChunk:
    """Counts that were added to a slot in one step; they never change afterwards.

    ``columns`` holds three compressed arrays, for the good, bad and excluded requests. Each has one count per row, or
    is None if all its counts are 0. ``number`` is the chunk's id.
    """

    number: int
    columns: tuple[PackedColumn | None, ...]

    @property
    def nbytes(self) -> int:
        """The memory used, in bytes."""
        return sum(column.nbytes for column in self.columns if column is not None)


type Slots = dict[int, list[SlotChunk]]


class SlotTotals(NamedTuple):
    """The requests of some rows in the slot that begins ``at``."""

    at: int
    good: int
    bad: int


class SegmentedWindows:
    """The rolling windows of all rows.

    ``slots[segment]`` maps a slot number to the list of that slot's chunks. A slot's number is its start time divided
    by its width.

    ``sums[kind][segment, row]`` is a segment's running sum, where the kind is good, bad or excluded.

    ``chunks_made`` counts the chunks ever created, and supplies their ids.
    """

    def __init__(self) -> None:
        self.capacity = 1024
        self.now = 0
        self.slots: list[Slots] = [{} for _ in SEGMENTS]
        self.sums: list[Counts] = [np.zeros((len(SEGMENTS), self.capacity), np.int64) for _ in range(KINDS)]
        self.chunks_made = 0
        self._scratch = np.zeros(self.capacity, np.int64)
        """The work array in which chunks are added up when they are merged."""
        self._packed: dict[int, list[Any]] = {}
        """The serialized columns of each chunk by its number, which :meth:`state` reuses."""

    def reserve(self, rows: int) -> None:
        """Grow the arrays to hold at least ``rows`` rows."""
        if rows <= self.capacity:
            return
        capacity = max(rows, self.capacity * 3 // 2)
        for kind, old in enumerate(self.sums):
            # zeroed pages take no memory until they are written
            grown = np.zeros((len(SEGMENTS), capacity), np.int64)
            if old.any():
                grown[:, : self.capacity] = old
            self.sums[kind] = grown
        self.capacity = capacity
        self._scratch = np.zeros(capacity, np.int64)

    def advance(self, now: int) -> None:
        """Advance to the UTC second ``now`` and move aged slots to the next segment; an earlier time is ignored."""
        self.now = max(self.now, now)
        for i, segment in enumerate(SEGMENTS):
            oldest = self._oldest_slot(i)
            for slot in sorted(slot for slot in self.slots[i] if slot < oldest):
                for chunk in self.slots[i].pop(slot):
                    self._subtract_chunk(i, chunk)
                    if i + 1 < len(SEGMENTS):
                        self._add_chunk(i + 1, slot * segment.width // SEGMENTS[i + 1].width, chunk)
            self._merge_complete(i)

    def set_back(self, seconds: int) -> None:
        """Shift all counts ``seconds`` earlier after the clock was set back, to within one slot width."""
        self.now -= seconds
        for i, segment in enumerate(SEGMENTS):
            self.slots[i] = {
                (slot * segment.width - seconds) // segment.width: chunks for slot, chunks in self.slots[i].items()
            }

    def _oldest_slot(self, segment: int) -> int:
        width = SEGMENTS[segment].width
        return self.now // width - SEGMENTS[segment].seconds // width

    def add(self, at: int, counts: tuple[Counts | None, ...]) -> None:
        """Add (good, bad, excluded) counts for the second ``at``.

        A future time counts as now, and counts older than every window are dropped.
        """
        at = min(at, self.now)
        for i, segment in enumerate(SEGMENTS):
            if at // segment.width >= self._oldest_slot(i):
                columns = tuple(None if values is None else pack(values) for values in counts)
                if any(column is not None for column in columns):
                    self.chunks_made += 1
                    self._add_chunk(i, at // segment.width, SlotChunk(self.chunks_made, columns))
                return

    def _add_chunk(self, i: int, slot: int, chunk: SlotChunk) -> None:
        chunks = self.slots[i].setdefault(slot, [])
        chunks.append(chunk)
        for kind, column in enumerate(chunk.columns):
            if column is not None:
                column.add_to(self.sums[kind][i])
        if len(chunks) > MAX_CHUNKS_PER_SLOT:
            self._merge(chunks)

    def _subtract_chunk(self, i: int, chunk: SlotChunk) -> None:
        for kind, column in enumerate(chunk.columns):
            if column is not None:
                column.subtract_from(self.sums[kind][i])

    def _merge_complete(self, i: int) -> None:
        """Merge the chunks of each slot in segment ``i`` that will receive nothing more from segment ``i - 1``."""
        if not i:
            return
        previous_segment_begins_at = self._oldest_slot(i - 1) * SEGMENTS[i - 1].width
        for slot, chunks in self.slots[i].items():
            ends_at = (slot + 1) * SEGMENTS[i].width
            if len(chunks) > 1 and ends_at <= previous_segment_begins_at:
                self._merge(chunks)

    def _merge(self, chunks: list[SlotChunk]) -> None:
        columns = tuple(
            merge_columns([chunk.columns[kind] for chunk in chunks], self._scratch) for kind in range(KINDS)
        )
        self.chunks_made += 1
        chunks[:] = [SlotChunk(self.chunks_made, columns)]

    def window(self, window: int, rows: Rows | slice) -> tuple[Counts, ...]:
        """Return the good, bad and excluded counts of ``rows`` in a window, given as an index into ``SEGMENTS``."""
        return tuple(sums[: window + 1, rows].sum(axis=0) for sums in self.sums)

    def requests(self, window: int, rows: Rows) -> Counts:
        """Return the good and bad requests of each of ``rows`` in a window, added together."""
        good, bad, _excluded = self.window(window, rows)
        return good + bad

    def recent_slots(self, window: int, rows: Rows) -> Iterator[SlotTotals]:
        """Yield the slots of a window, oldest first. The counts are summed over ``rows``, which must be sorted."""
        for i in reversed(range(window + 1)):
            for slot in sorted(self.slots[i]):
                sums = [0, 0]
                for chunk in self.slots[i][slot]:
                    for kind in (GOOD, BAD):
                        column = chunk.columns[kind]
                        sums[kind] += 0 if column is None else column.sum_of(rows)
                yield SlotTotals(slot * SEGMENTS[i].width, sums[GOOD], sums[BAD])

    def restore(self, now: int, slots: list[Slots], chunks_made: int, rows: int) -> None:
        """Restore saved slots and recompute their sums."""
        # A merged column is as long as the arrays' capacity was when it was made, which may be more than ``rows``.
        all_chunks = (chunk for segment_slots in slots for chunks in segment_slots.values() for chunk in chunks)
        lengths = [len(column.narrow) for chunk in all_chunks for column in chunk.columns if column is not None]
        self.reserve(max([rows, *lengths]))
        self.now, self.chunks_made = now, chunks_made
        for i, segment_slots in enumerate(slots):
            for slot, chunks in segment_slots.items():
                for chunk in chunks:
                    self._add_chunk(i, slot, chunk)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot. Chunks are immutable, so each is serialized only once."""
        already_packed = self._packed
        self._packed = {}  # rebuilt, so that it drops the chunks that have been merged or have expired
        for chunk in (chunk for slots in self.slots for chunks in slots.values() for chunk in chunks):
            self._packed[chunk.number] = already_packed.get(chunk.number) or [
                _serialize_column(column) for column in chunk.columns
            ]
        slots = [
            [
                [slot, [[chunk.number, self._packed[chunk.number]] for chunk in chunks]]
                for slot, chunks in segment_slots.items()
            ]
            for segment_slots in self.slots
        ]
        return {"now": self.now, "made": self.chunks_made, "slots": slots}

    def load(self, state: dict[str, Any], rows: int) -> None:
        """Restore the state returned by :meth:`state`."""
        slots = [
            {
                slot: [SlotChunk(number, tuple(map(_deserialize_column, columns))) for number, columns in chunks]
                for slot, chunks in segment_slots
            }
            for segment_slots in state["slots"]
        ]
        self.restore(state["now"], slots, state["made"], rows)

    @property
    def nbytes(self) -> int:
        """The memory used by all chunks, in bytes."""
        return sum(chunk.nbytes for slots in self.slots for chunks in slots.values() for chunk in chunks)


def _serialize_column(column: PackedColumn | None) -> list[Any] | None:
    return None if column is None else [pack_array(column.narrow), pack_array(column.rows), pack_array(column.extra)]


def _deserialize_column(packed: list[Any] | None) -> PackedColumn | None:
    return None if packed is None else PackedColumn(*map(unpack, packed))
