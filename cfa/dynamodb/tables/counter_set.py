"""Collect the request counts of all tables, sum them by group and service, and evaluate them every 10 s (pure).

The counts are held in arrays with a *row* for each table's reads and one for its writes. A *roll-up* sums a group of
tables, or all of them. Until the next tick, new counts wait in the ten-second slot in which the requests were made.

The roll-ups of all tables are called *service-wide*, where "the service" is the database as a whole.
:mod:`cfa.dynamodb.tables.layout` says how rows and roll-ups are numbered.

Time comes only from the feed's entries, so the same entries in the same order give the same results. Right after a tick
no counts are waiting. A checkpoint made at that moment therefore corresponds to exactly one cursor in the feed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.statistics.count_evidence import Rows, significant_mask
from cfa.dynamodb.tables import layout
from cfa.dynamodb.tables.block import RowBlock, RowEvidence, SlotCounts, sum_slots
from cfa.dynamodb.tables.layout import BOTH_SIDES, ROWS_PER_PAIR, SERVICE_ROWS
from cfa.dynamodb.tables.table_index import VANTAGES, TableIndex
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.objective import Objective
from cfa.statistics.packing import pack, unpack
from cfa.statistics.windows import BAD, GOOD, KIND_OF, KINDS, Counts
from fivenines_core.dynamodb.column_batch import FeedHeader, Frame, Increments


@dataclass(frozen=True, slots=True)
class TickResult:
    """The result of a tick.

    ``tables`` and ``rollups`` list only the rows and roll-ups that have some evidence of failure, with that evidence.
    ``good`` and ``bad`` are the counts of every row since the previous tick, or None if all are zero.
    """

    at: int
    tables: RowEvidence
    rollups: RowEvidence
    good: Counts | None
    bad: Counts | None

    def totals_of(self, rows: Rows) -> tuple[int, int]:
        """Return the total good and bad counts of ``rows`` in this tick."""
        good, bad = (0 if counts is None else int(counts[rows].sum()) for counts in (self.good, self.bad))
        return good, bad

    def significant(self) -> tuple[Rows, Rows]:
        """Return the rows and the roll-ups whose failures are more than chance.

        They are judged as one list, because rows that fail together each need less evidence.
        """
        rows = self.tables.rows
        significant = significant_mask(np.concatenate([self.tables.log_e, self.rollups.log_e]))
        return rows[significant[: len(rows)]], self.rollups.rows[significant[len(rows) :]]


class CounterSet:
    """The request counts and failure evidence of all tables and roll-ups.

    Register the feed's series with :meth:`add_series`. Then, for each feed entry, call :meth:`tick` if
    :meth:`is_tick_due` returns True, and pass the entry to :meth:`ingest`. ``cursor`` and ``received_at`` are the
    position and time of the last entry counted.
    """

    def __init__(self, objective: Objective, false_pages_per_year: float, group_pattern: str | None = None) -> None:
        self.table_index = TableIndex(objective, group_pattern)
        self.tables = RowBlock()
        self.rollups = RowBlock()
        self.at: int | None = None
        """The time of the latest tick, in UTC seconds."""
        self.cursor = 0
        self.received_at = 0.0
        self._objective = objective
        self.false_pages = false_pages_per_year
        self._pending: dict[int, list[NDArray[np.int64] | None]] = {}
        """The counts that wait for the next tick: by the slot's start, an array each for good, bad and excluded."""
        self._rollup_of = np.zeros(0, np.int64)
        """For each row, the roll-up of its group."""
        self.rollups.reserve([objective.allowed()] * SERVICE_ROWS)

    # --- Series and rows ---

    def add_series(self, frame: Frame) -> None:
        """Register a page of the collector's series list, which says what table each numbered series counts.

        May raise :class:`fivenines_core.dynamodb.column_batch.FrameError`.
        """
        self.table_index.add_series(frame)
        self.reserve()

    def reserve(self) -> None:
        """Allocate rows for newly registered tables and groups."""
        table_index = self.table_index
        # A block's ``rows`` is its number of rows, and so also the index of the first row that it lacks.
        new_subjects = range(layout.subject_of(self.tables.rows), len(table_index.tables))
        if not new_subjects:
            return
        self.tables.reserve([table_index.allowed(subject) for subject in new_subjects for _ in BOTH_SIDES])

        # Note each new row's roll-up. Each subject adds its reads' row, then its writes'.
        groups = np.array(table_index.group[new_subjects.start :], np.int64)
        rollups = np.column_stack([layout.group_rollup(groups, side) for side in BOTH_SIDES])
        self._rollup_of = np.concatenate([self._rollup_of, rollups.ravel()])

        # Add a pair of roll-ups for each new group.
        new_groups = table_index.groups[layout.group_of(self.rollups.rows) :]
        self.rollups.reserve([self._objective.allowed() for _ in new_groups for _ in BOTH_SIDES])

    def names_of(self, rows: Rows) -> list[str]:
        """Return the name of each row's table."""
        return [self.table_index.tables[subject] for subject in layout.subject_of(rows).tolist()]

    def reset_evidence(self, rows: Rows) -> None:
        """Clear the evidence of ``rows``, and of all roll-ups, which are judged together with them."""
        self.tables.reset_evidence(rows)
        self.rollups.reset_evidence(np.arange(self.rollups.rows))

    def has_all_series(self, increments: Sequence[Increments]) -> bool:
        """Return whether all series of an entry are registered. Their numbers ascend, so the last one decides."""
        return all(
            not len(increment.numbers) or int(increment.numbers[-1]) < self.table_index.series
            for increment in increments
        )

    @property
    def total_rows(self) -> int:
        """The number of table and roll-up rows. The yearly allowance of false pages is divided among them."""
        return self.tables.rows + self.rollups.rows

    def rollup_of(self, rows: Rows) -> Rows:
        """Return the group roll-up row of each table row."""
        return self._rollup_of[rows]

    def largest_group(self, subjects: Rows) -> tuple[int, int]:
        """Return the group that contains the most of ``subjects``, and how many it contains."""
        rollups = self.rollup_of(layout.row_of(subjects, side=0))  # both sides are in the same group
        members = np.bincount(layout.group_of(rollups))
        return int(members.argmax()), int(members.max())

    def rollup_vantage(self, rollups: Rows) -> Rows:
        """Return the vantage index of each roll-up row."""
        # The roll-ups come in pairs: first a service-wide pair for each vantage, and then a pair for each group.
        vantage_by_pair = [*range(len(VANTAGES)), *(group.vantage for group in self.table_index.groups)]
        vantage_by_row: Rows = np.repeat(np.array(vantage_by_pair, np.int64), ROWS_PER_PAIR)
        return vantage_by_row[rollups]

    # --- Counts ---

    def is_tick_due(self, received_at: float) -> bool:
        """Return whether a tick must run before an entry received at this time is counted."""
        return self.at is not None and _round_down_to_tick(received_at) > self.at

    def ingest(self, header: FeedHeader, increments: Sequence[Increments]) -> None:
        """Add a bulk feed entry's counts, unless its cursor shows that it was already counted."""
        if header.cursor <= self.cursor:
            return
        self.cursor = header.cursor
        slot = self._advance_to_slot(header.received_at, header.at)
        for increment in increments:
            kind = KIND_OF.get(increment.place)  # None for a latency bucket
            if kind is not None and len(increment.numbers):
                rows = self.table_index.row_of_series[increment.numbers]
                # series that are not evaluated have row -1, the spare element after the last row
                np.add.at(self._pending_counts(slot, kind), rows, increment.values.astype(np.int64, copy=False))

    def add(self, received_at: float, at: int, rows: int | Rows, kind: int, counts: int | Counts) -> None:
        """Add requests of one kind (good, bad or excluded) to one row, or to several different rows.

        It is for callers without bulk entries.
        """
        self._pending_counts(self._advance_to_slot(received_at, at), kind)[rows] += counts

    def _pending_counts(self, slot: int, kind: int) -> Counts:
        """Return the per-row array of counts that wait in ``slot`` for one kind: good, bad or excluded.

        It has a spare element after the last row, which absorbs the series that are not evaluated.
        """
        kinds = self._pending.setdefault(slot, [None] * KINDS)
        counts, size = kinds[kind], self.tables.rows + 1
        if counts is None or len(counts) < size:
            grown = np.zeros(size, np.int64)
            if counts is not None:
                grown[: len(counts) - 1] = counts[:-1]  # without the spare element
            counts = kinds[kind] = grown
        return counts

    def pending_totals(self, kind: int) -> Counts:
        """Return each row's requests of one kind that have arrived since the latest tick."""
        totals = np.zeros(self.tables.rows, np.int64)
        for kinds in self._pending.values():
            if (counts := kinds[kind]) is not None:
                totals[: len(counts) - 1] += counts[:-1]  # the last element is the spare one
        return totals

    def counts_by_subject(self) -> Counts:
        """Return good and bad requests, reads plus writes, indexed by ``[window, subject]``."""
        by_row = np.stack([self.tables.rings.sums[kind][:, : self.tables.rows] for kind in (GOOD, BAD)], axis=-1)
        by_subject = by_row[:, ::ROWS_PER_PAIR] + by_row[:, 1::ROWS_PER_PAIR]
        # Each window holds only what it adds to the next shorter one: the hour's counts lack those of the last 5 minutes.
        return np.cumsum(by_subject, axis=0)

    def seconds_set_back(self, received_at: float) -> int:
        """Return the seconds, rounded up to whole ticks, by which ``received_at`` shows the clock was set back."""
        back = self.received_at - received_at
        return ceil(back / TICK_SECONDS) * TICK_SECONDS if self.at is not None and back > 0 else 0

    def set_back(self, seconds: int) -> None:
        """Shift all counts ``seconds`` earlier after the collector's clock was set back."""
        self.received_at -= seconds
        self.at = None if self.at is None else self.at - seconds
        self._pending = {slot - seconds: kinds for slot, kinds in self._pending.items()}
        for block in (self.tables, self.rollups):
            block.rings.set_back(seconds)

    def resume(self, cursor: int, received_at: float, at: int | None) -> None:
        """Continue after the feed entry ``cursor``. Pending counts are kept, so they must not be read again."""
        self.cursor, self.received_at, self.at = cursor, received_at, at

    def state(self) -> dict[str, Any]:
        """Return the state to embed in the evaluator's snapshot; this is meant for small sets only."""
        pending = [
            [slot, [None if counts is None else pack(counts) for counts in kinds]]
            for slot, kinds in self._pending.items()
        ]
        return {
            "tables": self.table_index.tables,
            "vantages": self.table_index.vantage,
            "at": self.at,
            "waiting": pending,
            "blocks": [self.tables.state(), self.rollups.state()],
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state` into a new, empty set."""
        self.table_index.restore(state["tables"], state["vantages"], np.empty(0, np.int64))
        self.reserve()
        self.at = state["at"]
        self._pending = {
            slot: [None if counts is None else unpack(counts) for counts in kinds] for slot, kinds in state["waiting"]
        }
        for block, block_state in zip((self.tables, self.rollups), state["blocks"], strict=True):
            block.load(block_state)

    def tick(self, received_at: float) -> TickResult:
        """Evaluate everything counted since the last tick, now that the feed has reached ``received_at``."""
        now = _round_down_to_tick(received_at)
        slots = [self._close_slot(slot) for slot in sorted(self._pending)]
        self._pending = {}
        sums = [SlotCounts(slot.at, tuple(map(self._roll_up, slot.counts))) for slot in slots]
        tables = self.tables.tick(now, slots, self.total_rows, self.false_pages)
        rollups = self.rollups.tick(now, sums, self.total_rows, self.false_pages)
        self.at = now
        return TickResult(now, tables, rollups, sum_slots(slots, GOOD), sum_slots(slots, BAD))

    def _close_slot(self, slot: int) -> SlotCounts:
        """Return a slot's pending counts, with exactly one element for each row."""
        by_kind: list[Counts | None] = []
        for kind, counts in enumerate(self._pending[slot]):
            if counts is None:
                by_kind.append(None)
            else:
                padded = self._pending_counts(slot, kind)  # grown to include the rows that were added later
                by_kind.append(padded[:-1])  # without the spare element
        return SlotCounts(slot, tuple(by_kind))

    def _advance_to_slot(self, received_at: float, at: int) -> int:
        """Advance the feed time to ``received_at``, and return the slot for a count made in the second ``at``."""
        self.received_at = max(self.received_at, received_at)
        if self.at is None:
            self.at = _round_down_to_tick(received_at)
        return min(at, int(self.received_at)) // TICK_SECONDS * TICK_SECONDS

    def _roll_up(self, counts: Counts | None) -> Counts | None:
        """Sum per-table counts into the roll-up rows of their groups and of the service."""
        if counts is None:
            return None
        # exact in floating point: a group has fewer than 2^53 requests in ten seconds
        sums: NDArray[Any] = np.bincount(self._rollup_of, counts, self.rollups.rows).astype(np.int64)
        for number, group in enumerate(self.table_index.groups):
            for side in BOTH_SIDES:
                sums[layout.service_wide_rollup(group.vantage, side)] += sums[layout.group_rollup(number, side)]
        return sums


def _round_down_to_tick(at: float) -> int:
    return int(at) // TICK_SECONDS * TICK_SECONDS
