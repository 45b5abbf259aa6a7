"""Run the sequential failure test of :mod:`cfa.statistics.evidence` on millions of tables at once (pure).

Each row (one table's reads or writes) has an evidence score M. Failures multiply the score up and successes let it
decay. When M reaches the threshold A, the row is failing more often than its objective allows. For example, if 0.1 % of
requests may fail, one failure in a thousand keeps M small, whereas a run of failures makes it grow exponentially. The
quotient M / A is called the *e-value*, so a row is significant at an e-value of 1.

The test does not know in advance how bad a failure will be. It therefore tries several guesses, called *alternatives*,
such as "10 % of requests fail". Each alternative keeps its own score, called its *state*, and M is the mean of the
states. This is a mixture Shiryaev–Roberts detector.

Successes alone never take a row over its threshold, and the effect of n successes has a closed form. A row is therefore
updated only when it fails or already has some evidence, and all its successes since the last update are applied in one
step. A healthy row costs nothing.

Counters do not show the order of failures. The order matters to the seven alternatives of
:mod:`cfa.statistics.evidence`, because there a failure that directly follows another counts for less. Those
alternatives must assume the least favourable order, all failures in a row. They would miss, for example, a 5 % failure
ratio at 1,000 requests a second.

This module therefore adds alternatives that do not depend on order: a failure multiplies the state by u, and a success
by v. Let p0 be the allowed failure ratio after a success, and c the allowed ratio right after a failure. The product
u^failures · v^successes / H is then an e-process (it is not expected to grow while the row is healthy) in any order if

    c·u < 1,   H = (1−c)·v / (1−c·u),   v = 1 / (1 − p0 + p0·u·(1−c)/(1−c·u))

To see this, weight the product by h = 1 after a success and h = H after a failure: the expectation of the next step is
exactly h in both cases. The mean over all alternatives keeps the same bound on false alarms.
"""

from dataclasses import dataclass
from functools import lru_cache
from math import log

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import CLUSTERING, GRID, SECONDS_PER_YEAR
from cfa.statistics.evidence import alternatives
from cfa.statistics.windows import Counts
from fivenines_core.wire.arrays import Floats

UNORDERED_FACTORS: tuple[float, ...] = (1.15, 1.5, 2.0, 2.6)
"""The factors by which one failure multiplies the evidence, in the tests that ignore the order of requests.

Each must be below 1 / :data:`cfa.config.policy.CLUSTERING`.
"""
MIN_UPDATE_RATE = 1.0
"""The minimum updates per second assumed when a row's alarm threshold is computed.

The threshold grows with the request rate. Without this minimum, a row that starts quietly would get too low a
threshold.
"""

type Rows = NDArray[np.int64]
ORDERED = len(GRID)
WIDTH = ORDERED + len(UNORDERED_FACTORS)
CEILING = 1e37
"""The cap on states (ln = 85), which fits a 32-bit float. Lowering a state never makes an alarm more likely."""

CHUNK = 4_096
"""The number of rows updated at once, chosen so that their data fits the CPU cache."""


@dataclass(frozen=True, slots=True)
class LikelihoodFactors:
    """The factors by which one request multiplies each alternative's state, with one array row per distinct p0.

    ``first`` is for a failure after a success, ``again`` for a failure after a failure, ``good`` for a success after a
    success, and ``good_after`` for a success after a failure.
    """

    first: Floats
    again: Floats
    good: Floats
    good_after: Floats
    unit: Floats
    """The amount added to the state before each multiplication: 1, or 1/H for the order-independent alternatives."""


def likelihood_factors(allowed: Floats, c: float = CLUSTERING) -> LikelihoodFactors:
    """Compute the factors for each allowed failure ratio (p0)."""
    p0 = allowed[:, None]
    pk = np.array([alternatives(float(ratio)) for ratio in allowed]).reshape(-1, ORDERED)
    u = np.broadcast_to(np.array(UNORDERED_FACTORS), (len(allowed), len(UNORDERED_FACTORS)))
    v = 1 / (1 - p0 + p0 * u * (1 - c) / (1 - c * u))
    unit = np.concatenate([np.ones_like(pk), (1 - c * u) / ((1 - c) * v)], axis=1)
    good = (1 - pk) / (1 - p0)
    after = np.where(pk >= c, (1 - pk) / (1 - c), good)
    return LikelihoodFactors(
        first=np.concatenate([pk / p0, u], axis=1),
        again=np.concatenate([np.maximum(pk, c) / c, u], axis=1),
        good=np.concatenate([good, v], axis=1),
        good_after=np.concatenate([after, v], axis=1),
        unit=unit,
    )


class BulkSequentialTest:
    """The state of the sequential test for all rows, as arrays indexed by row.

    ``allowed`` lists the distinct allowed failure ratios (p0), and ``level[row]`` is the row's index into that list.
    ``r[row]`` holds one state per alternative. ``good`` counts all of a row's successes, and ``applied`` counts those
    already applied to ``r``. ``failed`` is true if the row's last request failed.
    """

    def __init__(self) -> None:
        self.capacity = 1024
        self.allowed: Floats = np.zeros(0)
        self.level: NDArray[np.uint16] = np.zeros(self.capacity, np.uint16)
        self.r: NDArray[np.float32] = np.zeros((self.capacity, WIDTH), np.float32)
        self.failed: NDArray[np.bool_] = np.zeros(self.capacity, np.bool_)
        self.good: Counts = np.zeros(self.capacity, np.int64)
        self.applied: Counts = np.zeros(self.capacity, np.int64)
        self._factors = likelihood_factors(self.allowed)

    ARRAYS = ("level", "r", "failed", "good", "applied")

    def reserve(self, rows: int) -> None:
        """Grow the arrays to hold at least ``rows`` rows."""
        if rows <= self.capacity:
            return
        capacity = max(rows, self.capacity * 3 // 2)
        for name in self.ARRAYS:
            old = getattr(self, name)
            grown = np.zeros((capacity, *old.shape[1:]), old.dtype)
            grown[: self.capacity] = old
            setattr(self, name, grown)
        self.capacity = capacity

    def level_of(self, allowed: float) -> int:
        """Return the index of an allowed failure ratio, registering it if it is new."""
        known = np.flatnonzero(self.allowed == allowed)
        if len(known):
            return int(known[0])
        if len(self.allowed) >= 2**16 - 1:
            raise ValueError("more than 65,535 different objectives")
        self.allowed = np.append(self.allowed, allowed)
        self._factors = likelihood_factors(self.allowed)
        return len(self.allowed) - 1

    def add_successes(self, good: Counts) -> None:
        """Add ``good[row]`` successes, to be applied at the row's next update. Call after the tick's :meth:`update_rows`."""
        self.good[: len(good)] += good

    def update_rows(self, rows: Rows, bad: Counts, good: Counts) -> Floats:
        """Update ``rows`` and return the logarithm of each one's evidence score M.

        Each row's pending successes are applied first, then its ``bad`` failures, then its ``good`` successes. The
        caller must still pass ``good`` to :meth:`add_successes`.
        """
        log_m = np.empty(len(rows))
        for begin in range(0, len(rows), CHUNK):
            chunk = slice(begin, begin + CHUNK)
            log_m[chunk] = self._update_chunk(rows[chunk], bad[chunk], good[chunk])
        return log_m

    def _update_chunk(self, rows: Rows, bad: Counts, good: Counts) -> Floats:
        factors, levels = self._factors, self.level[rows]
        # Usually all rows share one p0; then the factors and their logarithms are computed once, not per row.
        if (levels == levels[0]).all():
            levels = levels[:1]
        r = self.r[rows].astype(np.float64)
        last_failed = self.failed[rows]
        r, last_failed = _apply_successes(r, last_failed, self.good[rows] - self.applied[rows], factors, levels)
        r, last_failed = _apply_failures(r, last_failed, bad, factors, levels)
        r, last_failed = _apply_successes(r, last_failed, good, factors, levels)
        self.r[rows], self.failed[rows] = r, last_failed
        self.applied[rows] = self.good[rows] + good
        return np.asarray(np.log(np.maximum(r.mean(axis=1), 1e-300)))

    def failures_needed(self, rows: Rows, log_a: Floats) -> Counts:
        """Return the number of consecutive failures that take each row from no evidence to above its threshold."""
        levels, needed = self.level[rows], np.ones(len(rows), np.int64)
        for level in np.unique(levels):
            selected = levels == level
            needed[selected] += np.searchsorted(log_evidence_by_streak(float(self.allowed[level])), log_a[selected])
        return needed

    def reset(self, rows: Rows) -> None:
        """Clear the evidence of ``rows``. This is always safe, because it only lowers states."""
        self.r[rows] = 0
        self.failed[rows] = False
        self.applied[rows] = self.good[rows]


def log_threshold(updates_per_second: Floats, rows: int, false_pages_per_year: float) -> Floats:
    """Return the logarithm of the threshold A for rows with the given request rates.

    All ``rows`` rows share the allowed false pages equally: A = a row's updates per year · rows / false pages per year.
    After t years the expected sum of all e-values M / A is then at most t · false pages per year. The same bound holds
    for the expected number of times that this sum reaches 1.
    """
    rate = np.maximum(updates_per_second, MIN_UPDATE_RATE)
    return np.asarray(np.log(rate) + log(SECONDS_PER_YEAR * max(1, rows) / false_pages_per_year))


@lru_cache(maxsize=1024)
def log_evidence_by_streak(allowed: float) -> Floats:
    """Return the logarithm of the evidence score M after 1, 2, … 99 consecutive failures."""
    n, levels = np.arange(1, 100), np.zeros(1, np.uint16)
    r, _ = _apply_failures(
        np.zeros((len(n), WIDTH)), np.zeros(len(n), np.bool_), n, likelihood_factors(np.array([allowed])), levels
    )
    return np.asarray(np.log(r.mean(axis=1)))


def significant_mask(log_e: Floats) -> NDArray[np.bool_]:
    """Return a mask of the rows whose evidence is significant, given their log e-values.

    One row alone needs an e-value of 1, but k rows that fail together need only 1/k each. The largest such set is
    chosen (the e-d-BH procedure, a variant of Benjamini–Hochberg). This adds no false pages: the set's e-values sum to
    at least 1, and the threshold already bounds how often that happens.
    """
    significant = log_e >= 0
    weak = np.flatnonzero(~significant)
    order = weak[np.argsort(-log_e[weak], kind="stable")]
    # The weak rows are ranked from the highest e-value down, after the significant ones. The row with rank k has enough
    # if its e-value times k is at least 1. The last such row and all before it are significant.
    first_rank = len(log_e) - len(weak) + 1
    enough = np.flatnonzero(log_e[order] + np.log(np.arange(first_rank, first_rank + len(order))) >= 0)
    if len(enough):
        significant[order[: int(enough[-1]) + 1]] = True
    return significant


def _apply_failures(
    r: Floats, last_failed: NDArray[np.bool_], n: Counts, factors: LikelihoodFactors, levels: NDArray[np.uint16]
) -> tuple[Floats, NDArray[np.bool_]]:
    """Return the states ``r`` and the flags ``last_failed`` after each row has had ``n`` failures in a row.

    ``levels`` selects each row's ``factors``. The first failure has a factor of its own if it follows a success.
    """
    has_failures = n > 0
    if not has_failures.any():
        return r, last_failed
    again, unit = factors.again[levels], factors.unit[levels]
    factor = np.where(last_failed[:, None], again, factors.first[levels])
    once = np.minimum((unit + r) * factor, CEILING)
    repeated = np.minimum(repeat_update(once, again, np.minimum(n - 1, 2000)[:, None], unit), CEILING)
    return np.where(has_failures[:, None], np.where(n[:, None] > 1, repeated, once), r), last_failed | has_failures


def _apply_successes(
    r: Floats, last_failed: NDArray[np.bool_], n: Counts, factors: LikelihoodFactors, levels: NDArray[np.uint16]
) -> tuple[Floats, NDArray[np.bool_]]:
    """Like :func:`_apply_failures`, for ``n`` successes. The first has a factor of its own if it follows a failure."""
    has_successes = n > 0
    if not has_successes.any():
        return r, last_failed
    good, unit = factors.good[levels], factors.unit[levels]
    after = np.where((last_failed & has_successes)[:, None], (unit + r) * factors.good_after[levels], r)
    remaining = n - (last_failed & has_successes)
    repeated = repeat_update(after, good, np.maximum(remaining, 0)[:, None], unit)
    return np.where(remaining[:, None] > 0, repeated, after), last_failed & ~has_successes


def repeat_update(r: Floats, factor: Floats, n: NDArray[np.int64], unit: Floats) -> Floats:
    """Apply ``r ← (unit + r) · q`` ``n`` times in closed form, where q is ``factor``.

    The result is ``qⁿ r + unit · q (1 − qⁿ) / (1 − q)``, or ``r + n · unit`` where q is 1.
    """
    near = np.abs(1 - factor) < 1e-12
    safe = np.where(near, 0.5, factor)
    power = np.exp(np.minimum(n * np.log(safe), 600.0))
    return np.asarray(np.where(near, r + n * unit, power * r + unit * safe * (1 - power) / (1 - safe)))
