"""Update the rolling windows, failure evidence and verdicts of a set of tables every ten seconds (pure).

:class:`cfa.dynamodb.tables.counter_set.CounterSet` has one :class:`RowBlock` for the rows of tables, and one for the
roll-ups that sum them.

A row's *evidence* is a score M that grows with failures. Once M reaches a threshold A, the failures are considered more
than chance. A row that already has some evidence is called *hot*. To save work, a tick updates the score only of hot
rows and of rows that have just failed.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import ceil
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.statistics.count_evidence import BulkSequentialTest, Rows, log_threshold
from cfa.dynamodb.tables.assessment import WindowAssessment
from cfa.dynamodb.tables.policy import FIVE_MINUTES, FRESH_SECONDS, HOT_LOG_E, HOUR, SEGMENTS
from cfa.dynamodb.tables.rings import SegmentedWindows
from cfa.dynamodb.tables.rowsets import minus, union
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.packing import pack, unpack
from cfa.statistics.windows import BAD, GOOD, Counts

MAX_UPDATES_PER_TICK = 100_000
"""The most rows whose evidence is updated in one tick.

If more rows fail at once, each tick updates a different subset of them. Such a large outage is still detected
immediately, because the roll-ups are few and are all updated.
"""


@dataclass(frozen=True, slots=True)
class SlotCounts:
    """The requests of the ten seconds from ``at``.

    ``counts`` holds three arrays, for good, bad and excluded requests, each with one element per row. An array is None
    if there were no such requests.
    """

    at: int
    counts: tuple[Counts | None, ...]


@dataclass(frozen=True, slots=True)
class RowEvidence:
    """The hot rows that were updated in a tick, as parallel arrays.

    ``is_incomplete`` is true if there were too many rows to update them all, so that they take turns.
    """

    rows: Rows
    log_evidence: NDArray[np.float64]
    log_thresholds: NDArray[np.float64]
    is_incomplete: bool = False

    @property
    def log_e(self) -> NDArray[np.float64]:
        """The log e-value ln(M / A); at 0 or above, a row is significant on its own."""
        return self.log_evidence - self.log_thresholds


class RowBlock:
    """The counts and test results of either all table rows or all roll-up rows.

    ``rows`` is the number of rows. ``rings`` holds their rolling windows, ``detector`` their evidence, and
    ``assessment`` their burn rates and verdicts. ``hot`` lists the rows that have some evidence.
    """

    def __init__(self) -> None:
        self.rows = 0
        self.rings = SegmentedWindows()
        self.detector = BulkSequentialTest()
        self.assessment = WindowAssessment()
        self.hot: Rows = np.empty(0, np.int64)
        self._turn = 0
        """The number of ticks with too many rows to update. It chooses the rows whose turn it is."""

    def reserve(self, allowed: Sequence[float]) -> None:
        """Append one row for each allowed failure ratio (p0) in ``allowed``."""
        first, self.rows = self.rows, self.rows + len(allowed)
        self.rings.reserve(self.rows)
        self.detector.reserve(self.rows)
        # The detector lists each distinct ratio once, in ``allowed``. A row's ``level`` is its index in that list.
        levels = {p0: self.detector.level_of(p0) for p0 in dict.fromkeys(allowed)}
        self.detector.level[first : self.rows] = [levels[p0] for p0 in allowed]

    def tick(self, now: int, slots: Sequence[SlotCounts], total_rows: int, false_pages_per_year: float) -> RowEvidence:
        """Add the counts collected up to ``now``, update evidence and verdicts, and return the hot rows.

        ``total_rows`` is the number of rows, in all blocks, that share the allowed false pages.
        """
        self.rings.advance(now)
        for slot in slots:
            self.rings.add(slot.at, slot.counts)
        # Counts that arrive late go into the windows, but are no evidence, so that past failures page nobody.
        fresh = [slot for slot in slots if slot.at >= now - FRESH_SECONDS - TICK_SECONDS]
        evidence = self._update_evidence(
            sum_slots(fresh, GOOD), sum_slots(fresh, BAD), total_rows, false_pages_per_year
        )
        if self.rows:
            self.assessment.recompute(self.rings, self.rows, self.detector.level, self.detector.allowed)
        return evidence

    def _update_evidence(
        self, good: Counts | None, bad: Counts | None, total_rows: int, false_pages_per_year: float
    ) -> RowEvidence:
        failed = np.empty(0, np.int64) if bad is None else np.flatnonzero(bad)
        due = union(failed, self.hot)
        rows = self._select_rows(due, failed)
        bads, goods = _counts_at(bad, rows), _counts_at(good, rows)
        log_evidence = self.detector.update_rows(rows, bads, goods)
        if good is not None:
            # The successes of the other rows are only noted here, and count at each row's next update.
            self.detector.add_successes(good)
        log_thresholds = self.threshold(rows, total_rows, false_pages_per_year)
        is_hot = log_evidence - log_thresholds >= HOT_LOG_E
        is_incomplete = len(rows) < len(due)
        if is_incomplete:
            skipped_hot_rows = minus(self.hot, rows)  # they stay hot until their turn comes
            self.hot = union(skipped_hot_rows, rows[is_hot])
        else:
            self.hot = rows[is_hot]
        return RowEvidence(
            rows=rows[is_hot],
            log_evidence=log_evidence[is_hot],
            log_thresholds=log_thresholds[is_hot],
            is_incomplete=is_incomplete,
        )

    def _select_rows(self, due: Rows, failed: Rows) -> Rows:
        """Return all ``due`` rows or, if there are too many, every k-th one with an offset that rotates each tick.

        The failures of skipped rows add no evidence. That can delay an alarm but cannot cause a false one. The test
        still records that the last request of those rows failed.
        """
        turns = ceil(len(due) / MAX_UPDATES_PER_TICK)
        if turns <= 1:
            return due
        self._turn += 1
        chosen = due[self._turn % turns :: turns]
        self.detector.failed[minus(failed, chosen)] = True
        return chosen

    def threshold(self, rows: Rows, total_rows: int, false_pages_per_year: float) -> NDArray[np.float64]:
        """Return the log threshold (ln A) of ``rows``, from the higher of their 5-minute and 1-hour request rates."""
        rates = (self.rings.requests(window, rows) / SEGMENTS[window].seconds for window in (FIVE_MINUTES, HOUR))
        return log_threshold(np.maximum(*rates), total_rows, false_pages_per_year)

    def burning_rows(self) -> Rows:
        """Return the rows that failed more often in the last five minutes than their objective allows."""
        return np.flatnonzero(self.assessment.burn[FIVE_MINUTES, : self.rows] > 1)

    def allowed(self, rows: Rows) -> float:
        """Return the mean allowed failure ratio (p0) of ``rows``."""
        return float(self.detector.allowed[self.detector.level[rows]].mean())

    def evidence_arrays(self) -> list[NDArray[Any]]:
        """Return the arrays that hold the evidence, for saving."""
        detector = self.detector
        return [
            detector.allowed,
            self.hot,
            *(getattr(detector, name)[: self.rows] for name in BulkSequentialTest.ARRAYS),
        ]

    def restore_evidence(self, arrays: Iterator[NDArray[Any]]) -> None:
        """Restore :meth:`evidence_arrays` once all rows are reserved; rows whose objective has changed lose their evidence."""
        detector = self.detector
        saved_allowed = next(arrays)
        self.hot = next(arrays).copy()
        saved = {name: next(arrays) for name in BulkSequentialTest.ARRAYS}
        # ``level`` selects each row's objective. The saved one is only compared, because the current one applies.
        saved_level = saved.pop("level")
        changed = detector.allowed[detector.level[: self.rows]] != saved_allowed[saved_level]
        for name, array in saved.items():
            getattr(detector, name)[: self.rows] = array
        if changed.any():
            self.reset_evidence(np.flatnonzero(changed))

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {"arrays": [pack(array) for array in self.evidence_arrays()], "rings": self.rings.state()}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.restore_evidence(map(unpack, state["arrays"]))
        self.rings.load(state["rings"], self.rows)

    def reset_evidence(self, rows: Rows) -> None:
        """Clear the evidence of ``rows``."""
        self.detector.reset(rows)
        self.hot = minus(self.hot, rows)


def sum_slots(slots: Sequence[SlotCounts], kind: int) -> Counts | None:
    """Return the sum of the slots' counts of one kind, or None if there are none."""
    present = [counts for slot in slots if (counts := slot.counts[kind]) is not None]
    return sum(present[1:], present[0]) if present else None


def _counts_at(counts: Counts | None, rows: Rows) -> Counts:
    return np.zeros(len(rows), np.int64) if counts is None else counts[rows]
