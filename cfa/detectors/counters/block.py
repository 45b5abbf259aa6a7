"""Windows, evidence and assessment of one set of rows, brought forward tick by tick (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.detectors.counters.assessment import Assessment
from cfa.detectors.counters.columns import Counts, Rows
from cfa.detectors.counters.detector import Detector, log_threshold
from cfa.detectors.counters.policy import FRESH_SECONDS, HOT_LOG_E, HOUR, SEGMENTS, TICK_SECONDS
from cfa.detectors.counters.rings import BAD, EXCLUDED, GOOD, Rings
from cfa.detectors.counters.rowsets import minus, union
from cfa.statistics.packing import pack, unpack

WEIGHED_MOST = 100_000
"""So many rows are weighed in a tick. When more fail at once, they take turns: the roll-ups, of which there are few, say at once what it is."""


@dataclass(frozen=True, slots=True)
class Gathered:
    """Dense counts by kind of the ten seconds that begin at ``at``; None where there are none."""

    at: int
    counts: tuple[Counts | None, ...]


@dataclass(frozen=True, slots=True)
class Weighed:
    """Rows that failed lately or are hot: their evidence and threshold (nats), and what they had in this tick.

    ``in_turn``: there were too many to weigh them all.
    """

    rows: Rows
    log_m: NDArray[np.float64]
    log_a: NDArray[np.float64]
    bad: Counts
    good: Counts
    in_turn: bool = False

    @property
    def log_e(self) -> NDArray[np.float64]:
        """Ln of M / A: at 0 a row alone is beyond chance."""
        return self.log_m - self.log_a


class Block:
    """All rows of one kind: those of tables, or those of roll-ups."""

    def __init__(self) -> None:
        self.rows = 0
        self.rings = Rings()
        self.detector = Detector()
        self.assessment = Assessment()
        self.hot: Rows = np.empty(0, np.int64)
        self._turn = 0

    def reserve(self, allowed: Sequence[float]) -> None:
        """``len(allowed)`` more rows, with the p0 of each."""
        first, self.rows = self.rows, self.rows + len(allowed)
        self.rings.reserve(self.rows)
        self.detector.reserve(self.rows)
        levels = {p0: self.detector.level_of(p0) for p0 in dict.fromkeys(allowed)}
        self.detector.level[first : self.rows] = [levels[p0] for p0 in allowed]

    def tick(self, now: int, gathered: Sequence[Gathered], sharers: int, false_pages_per_year: float) -> Weighed:
        """What was gathered up to ``now``. ``sharers``: rows, here and elsewhere, that share the false pages allowed."""
        self.rings.advance(now)
        for one in gathered:
            self.rings.add(one.at, one.counts)
        fresh = [one for one in gathered if one.at >= now - FRESH_SECONDS - TICK_SECONDS]
        weighed = self._weigh(total(fresh, GOOD), total(fresh, BAD), sharers, false_pages_per_year)
        if self.rows:
            self.assessment.take(self.rings, self.rows, self.detector.level, self.detector.allowed)
        return weighed

    def _weigh(self, good: Counts | None, bad: Counts | None, sharers: int, false_pages_per_year: float) -> Weighed:
        failed = np.empty(0, np.int64) if bad is None else np.flatnonzero(bad)
        every = union(failed, self.hot)
        rows = self._whose_turn(every, failed)
        bads, goods = _at(bad, rows), _at(good, rows)
        log_m = self.detector.weigh(rows, bads, goods)
        if good is not None:
            self.detector.count(good)
        log_a = self.threshold(rows, sharers, false_pages_per_year)
        keep = log_m - log_a >= HOT_LOG_E
        in_turn = len(rows) < len(every)
        self.hot = union(minus(self.hot, rows), rows[keep]) if in_turn else rows[keep]
        return Weighed(rows[keep], log_m[keep], log_a[keep], bads[keep], goods[keep], in_turn)

    def _whose_turn(self, every: Rows, failed: Rows) -> Rows:
        """All, or every k-th, another one each tick.

        The failures of those who must wait are no evidence, which only lowers states; but what they had last was a failure.
        """
        turns = -(-len(every) // WEIGHED_MOST)
        if turns <= 1:
            return every
        self._turn += 1
        chosen = every[self._turn % turns :: turns]
        self.detector.failed[minus(failed, chosen)] = True
        return chosen

    def threshold(self, rows: Rows, sharers: int, false_pages_per_year: float) -> NDArray[np.float64]:
        """Ln A by the requests a second: the more of the last five minutes' and the last hour's."""
        short, hour = (sum(self.rings.window(w, rows)[:EXCLUDED]) for w in (0, HOUR))
        rate = np.maximum(np.asarray(short) / SEGMENTS[0].seconds, np.asarray(hour) / SEGMENTS[HOUR].seconds)
        return log_threshold(rate, sharers, false_pages_per_year)

    def allowed(self, rows: Rows) -> float:
        """The mean p0 of some rows."""
        return float(self.detector.allowed[self.detector.level[rows]].mean())

    def arrays(self) -> list[NDArray[Any]]:
        """The evidence, to be kept."""
        detector = self.detector
        return [detector.allowed, self.hot, *(getattr(detector, name)[: self.rows] for name in Detector.ARRAYS)]

    def take_back(self, arrays: Iterator[NDArray[Any]]) -> None:
        """What :meth:`arrays` gave, once all rows are reserved. An objective that has changed since is judged by from now on."""
        detector, allowed, hot = self.detector, next(arrays), next(arrays)
        changed = detector.allowed[detector.level[: self.rows]] != allowed[next(arrays)]
        self.hot = hot.copy()
        for name in Detector.ARRAYS[1:]:
            getattr(detector, name)[: self.rows] = next(arrays)
        if changed.any():
            self.forget(np.flatnonzero(changed))

    def state(self) -> dict[str, Any]:
        """For a snapshot."""
        return {"arrays": [pack(array) for array in self.arrays()], "rings": self.rings.state()}

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.take_back(map(unpack, state["arrays"]))
        self.rings.load(state["rings"], self.rows)

    def forget(self, rows: Rows) -> None:
        """The evidence of ``rows`` is spent."""
        self.detector.forget(rows)
        self.hot = minus(self.hot, rows)


def total(gathered: Sequence[Gathered], kind: int) -> Counts | None:
    """The counts of one kind together; None where there are none."""
    there = [counts for one in gathered if (counts := one.counts[kind]) is not None]
    return sum(there[1:], there[0]) if there else None


def _at(counts: Counts | None, rows: Rows) -> Counts:
    return np.zeros(len(rows), np.int64) if counts is None else counts[rows]
