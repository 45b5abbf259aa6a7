"""Accumulate statistical evidence that canary probes fail more often than the objective allows (pure).

Every scope, such as a zone or a check, keeps one running score for reads and one for writes. A failure multiplies
the score, and a success shrinks it. Suppose that the objective allows 0.01 % of probes to fail, and we suspect that 10
% do. A failure is 1,000 times likelier under the suspicion, so it multiplies the score by 1,000; a success multiplies
it by about 0.9. An alarm needs the score to reach a threshold, which is chosen to give a set number of false pages per
year.

Formally this is a mixture Shiryaev–Roberts detector. p0 is the allowed failure ratio. Each suspected ratio p_k (an
*alternative*) has a score ``R_k ← (1 + R_k) · likelihood ratio``, and the *evidence* M is the mean of these scores.
While attempts fail with conditional probability at most p0, E[M] is at most the number of updates. M therefore reaches
a threshold A at most once in A updates on average (Shin, Ramdas & Rinaldo, "E-detectors").

Short bursts of failures are normal, so a failure that directly follows another of the same host or the same probe
counts for less. It may have any probability up to a constant c, and multiplies the score by at most max(p_k, c)/c.
Hosts are assumed to fail independently unless ``shared`` is set.

Each alternative also has a *CUSUM path*: the running sum of its log likelihood ratios, floored at zero. The time at
which that sum last left zero estimates when the failures began. In the code, ``node`` is the index of a scope and
``side`` is read or write.
"""

from collections.abc import Sequence
from math import log
from typing import Any, TypedDict

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import CLUSTERING, GRID, SECONDS_PER_YEAR
from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.arrays import Floats
from fivenines_core.wire.marks import PackedTimestamps, ServiceName, Timestamp

type SeriesKey = tuple[str, ...]
"""A canary host and its probe (check, connection, operation, resource); bursts are tracked per series."""

CEILING = 1e280
"""The cap on the scores (ln = 645). Capping is safe: lowering a score never makes an alarm more likely."""

MAX_LATE_SUCCESSES = 3
"""The most successes that may be assumed to have happened just before an outage, although they arrived after it began.

Failures are reported at once, but successes only when their second is over. Successes from the second in which the
outage began can therefore arrive after its first failures. The assumption applies only to that second.
"""

RATE_SECONDS = 600.0
"""The time constant of the moving average of updates per second."""
_BEGAN_AT, _FAILURES, _SUCCESSES = range(3)
"""The last axis of ``SequentialTest._since``."""


def alternatives(allowed: float) -> list[float]:
    """Return the alternative failure ratios p_k to test against p0 = ``allowed``, each in (p0, 0.999]."""
    # Each entry of GRID is a multiple of p0 if it is ``relative``, and otherwise a failure ratio as it stands.
    return [min(0.999, max(value * allowed if relative else value, 2 * allowed)) for value, relative in GRID]


def shared_threshold(log_evidence: Floats, log_threshold: float) -> float:
    """Return the log threshold, lowered if several scopes have high evidence at the same time.

    If k scopes each have evidence of at least A / k, the threshold becomes A / k, for the largest such k. This is the
    e-d-BH rule (Dandapanthula & Ramdas 2025, arXiv 2501.04130), which holds under any dependence between scopes. The
    evidence of those k scopes sums to at least A, and the expected sum grows by at most one per update. A system that
    meets its objective therefore still alarms at most once in A updates. While k scopes really fail, the guarantee
    bounds the *fraction* of reports that are false.
    """
    # Only scopes with at least A / (number of all scopes) can be among the k. The k-th highest of them needs A / k.
    high = log_evidence[log_evidence >= log_threshold - log(max(1, log_evidence.size))]
    descending = np.sort(high)[::-1]
    passed = np.nonzero(descending >= log_threshold - np.log(np.arange(1, descending.size + 1)))[0]
    return log_threshold - (log(int(passed[-1]) + 1) if len(passed) else 0.0)


_StoredSeries = tuple[str, str, str, str, ServiceName]
"""A :data:`SeriesKey`, whose last value is the resource."""


class _StoredEvidence(TypedDict):
    """The parts of the state that hold times or names."""

    _since: PackedTimestamps
    rate: tuple[float, Timestamp | None]
    failing: list[tuple[_StoredSeries, Timestamp]]


class SequentialTest:
    """The scores of all scopes, in arrays indexed by scope, side and alternative.

    ``_r`` holds the scores R_k, and ``_path`` the CUSUM paths. ``_since`` holds the time at which each path left zero,
    and the failures and successes since. ``_failed`` is true, per host, if that host's latest attempt in the scope
    failed. ``failing`` maps each series whose latest attempt failed to the time of that failure.
    """

    stored_type = _StoredEvidence

    def __init__(self, clustering: float = CLUSTERING, *, shared: bool = False) -> None:
        """Start empty. ``clustering`` is c; with ``shared``, a failure after *any* host's is part of a burst."""
        self.c, self.shared = clustering, shared
        self.failing: dict[SeriesKey, float] = {}
        width = len(GRID)
        self.size = 0
        self.hosts: list[str] = []
        self._p0: Floats = np.zeros(0)
        self._pk: Floats = np.zeros((0, width))
        self._r: Floats = np.zeros((0, 2, width))
        self._path: Floats = np.zeros((0, 2, width))
        self._since: Floats = np.zeros((0, 2, width, 3))
        self._failed: NDArray[np.bool_] = np.zeros((0, 2, 0), np.bool_)
        self._updates_per_second = 0.0
        self._rated_at: float | None = None
        self._compute_likelihood_ratios()

    def reserve(self, allowed: Sequence[float]) -> None:
        """Add rows for new scopes; ``allowed`` holds the p0 of all scopes, old and new."""
        new = list(allowed[self.size :])
        if not new:
            return
        width, added = len(GRID), len(new)
        self._p0 = np.concatenate([self._p0, np.array(new)])
        self._pk = np.concatenate([self._pk, np.array([alternatives(p0) for p0 in new])])
        self._r = np.concatenate([self._r, np.zeros((added, 2, width))])
        self._path = np.concatenate([self._path, np.zeros((added, 2, width))])
        self._since = np.concatenate([self._since, np.zeros((added, 2, width, 3))])
        self._failed = np.concatenate([self._failed, np.zeros((added, 2, len(self.hosts)), np.bool_)])
        self.size += added
        self._compute_likelihood_ratios()

    def update_allowed(self, allowed: Sequence[float]) -> None:
        """Update the p0 of known scopes and reset those that changed: evidence against the old p0 no longer applies."""
        current = np.array(allowed[: self.size])
        changed = current != self._p0
        if changed.any():
            self._p0 = current
            self._pk[changed] = [alternatives(p0) for p0 in current[changed]]
            self.reset(~changed)
            self._compute_likelihood_ratios()

    def _compute_likelihood_ratios(self) -> None:
        """Precompute the factors by which a failure or a success multiplies the scores, inside and outside a burst."""
        p0 = self._p0[:, None]
        self._failure_factor = self._pk / p0 if self.size else self._pk
        self._burst_failure_factor = np.maximum(self._pk, self.c) / self.c
        self._success_factor = (1 - self._pk) / (1 - p0)
        self._success_after_failure_factor = np.where(
            self._pk >= self.c, (1 - self._pk) / (1 - self.c), self._success_factor
        )

    def host_index(self, name: str) -> int:
        """Return the index of a host, registering it if it is new."""
        if name not in self.hosts:
            self.hosts.append(name)
            self._failed = np.concatenate([self._failed, np.zeros((self.size, 2, 1), np.bool_)], axis=2)
        return self.hosts.index(name)

    def mark_failing(self, series: SeriesKey, at: float) -> bool:
        """Record that a series failed at ``at``, and return whether its previous attempt had failed too."""
        again = series in self.failing
        self.failing[series] = max(at, self.failing.get(series, at))
        return again

    def mark_succeeded(self, series: SeriesKey, at: float) -> None:
        """Record that a series succeeded in the second ``at``, so that its next failure is not part of a burst."""
        if self.failing and self.failing.get(series, at) < at:
            del self.failing[series]

    def add_failures(
        self, nodes: NDArray[np.int32], side: int, host: int, count: int, at: Any, *, again: bool = False
    ) -> None:
        """Update each scope in ``nodes`` with ``count`` consecutive failures from one host.

        ``again`` means that the series' previous attempt failed too. ``at`` is a single time or one per scope.
        """
        rows = 2 * nodes + side  # see ``_by_row``
        failed = _by_row(self._failed)
        failed_by_host = failed.take(rows, axis=0)
        follows_failure = failed_by_host.any(axis=1) if self.shared else failed_by_host[:, host]
        in_burst = np.asarray(follows_failure | again)[:, None]
        burst_factor = self._burst_failure_factor.take(nodes, axis=0)
        factor = np.where(in_burst, burst_factor, self._failure_factor.take(nodes, axis=0))
        r = np.minimum((1 + _by_row(self._r).take(rows, axis=0)) * factor, CEILING)
        rise = np.log(factor)
        if count > 1:
            # All failures after the first are part of a burst. At most 100 are applied, to keep the power in range.
            r = np.minimum(_repeat_update(r, burst_factor, min(count - 1, 100)), CEILING)
            rise += (count - 1) * np.log(burst_factor)
        _by_row(self._r)[rows] = r
        failed[rows, host] = True
        self._update_cusum(rows, rise, bad=count, good=0, at=at)

    def add_successes(
        self, counts: NDArray[np.int64], host: int, at: Any, *, requested_at: float | None = None
    ) -> None:
        """Update all scopes with ``counts[node, side]`` successes from one host, in closed form.

        ``at`` is a single time or ``at[node, side]``. ``requested_at`` is the second in which the requests were sent.
        Failures are reported at once but successes only when their second is over, so a few successes from the second
        in which a total outage began do not count against it.
        """
        flat = counts.ravel()
        (rows,) = flat.nonzero()
        if not len(rows):
            return
        nodes = rows // 2  # see ``_by_row``
        states = _by_row(self._r)
        before = states.take(rows, axis=0)
        failed = _by_row(self._failed)[:, host]
        after_failure = failed.take(rows)[:, None]
        n = flat.take(rows).astype(np.float64)[:, None]
        q = self._success_factor.take(nodes, axis=0)
        # The first success after a failure has a factor of its own. The ``left`` others have the usual one.
        if after_failure.any():
            first_factor = self._success_after_failure_factor.take(nodes, axis=0)
            after_first = np.where(after_failure, (1 + before) * first_factor, before)
            left = n - after_failure
            states[rows] = np.where(left > 0, _repeat_update(after_first, q, left), after_first)
            failed[rows] = False
        else:
            states[rows] = _repeat_update(before, q, n)
        path = _by_row(self._path).take(rows, axis=0)
        if not path.any():  # steady state: no CUSUM path can fall and no success is late
            return
        if requested_at is not None and (late := self._late_mask(rows, path, n, requested_at)).any():
            # A late success happened before the failures began. It should therefore shrink only the part of the score
            # that had built up before them. With q as the success factor, that part is estimated as q/(1 − q), which
            # accounts for a fraction q of the score. So the fraction 1 − q stays, and the fraction q shrinks by qⁿ.
            states[rows] = np.where(late, before * (1 - q + q ** (n + 1)), states[rows])
            n = np.where(late, 0, n)
        self._update_cusum(rows, n * np.log(q), bad=0, good=n, at=at if np.ndim(at) == 0 else at.ravel().take(rows))

    def _late_mask(self, rows: Any, path: Floats, n: Floats, requested_at: float) -> NDArray[np.bool_]:
        """Return a mask of the alternatives for which these ``n`` successes are assumed to precede the failures.

        That holds if p_k ≥ c, the successes are few, and the failures began in or after the successes' second.
        """
        began = np.floor(_by_row(self._since).take(rows, axis=0)[:, :, _BEGAN_AT]) >= requested_at
        return np.asarray(began & (path > 0) & (self._pk.take(rows // 2, axis=0) >= self.c) & (n <= MAX_LATE_SUCCESSES))

    def _update_cusum(self, rows: Any, rise: Floats, *, bad: int, good: Any, at: Any) -> None:
        """Add ``rise``, the log likelihood ratio of ``bad`` failures and ``good`` successes, to the CUSUM paths.

        A path that leaves 0 notes ``at`` as the start of the failures. One that falls to 0 forgets its start and its
        counts, because any change must then be later than ``at``.
        """
        paths, dates = _by_row(self._path), _by_row(self._since)
        path, since = paths.take(rows, axis=0), dates.take(rows, axis=0)
        np.copyto(since[:, :, _BEGAN_AT], np.asarray(at, np.float64).reshape(-1, 1), where=path <= 0)
        since[:, :, _FAILURES] += bad
        since[:, :, _SUCCESSES] += good
        path = np.maximum(path + rise, 0)
        since *= (path > 0)[:, :, None]
        paths[rows], dates[rows] = path, since

    def log_evidence(self) -> Floats:
        """Return the logarithm of the evidence M as a ``[node, side]`` array."""
        return np.log(np.maximum(self._r.mean(axis=2), 1e-300)) if self.size else np.zeros((0, 2))

    def change_point(self, node: int, side: int) -> tuple[float, int, int]:
        """Return when the failures probably began, and the failures and successes since, by the highest CUSUM path."""
        k = int(np.argmax(self._path[node, side]))
        at, bad, good = self._since[node, side, k]
        return float(at), int(bad), int(good)

    def reset(self, keep: NDArray[np.bool_]) -> None:
        """Clear the evidence of all scopes except ``keep``. This is always safe, because it only lowers scores.

        The record of which hosts failed last is kept, since the next failure may belong to the same burst.
        """
        self._r[~keep] = 0
        self._path[~keep] = 0
        self._since[~keep] = 0

    def record_updates(self, updates: int, at: float) -> None:
        """Add to the moving average of updates per second over all scopes, which determines the threshold."""
        if self._rated_at is None:
            self._rated_at = at
        elapsed = max(0.0, at - self._rated_at)
        decay = float(np.exp(-elapsed / RATE_SECONDS))
        self._updates_per_second = self._updates_per_second * decay + updates / RATE_SECONDS
        self._rated_at = at

    def updates_per_year(self) -> float:
        """Return the measured updates per year, but at least one a second per scope and side.

        The floor keeps a quiet start from lowering the threshold.
        """
        return SECONDS_PER_YEAR * max(self._updates_per_second, 2.0 * self.size, 1.0)

    def log_threshold(self, false_pages_per_year: float) -> float:
        """Return the log of the threshold A = updates of all scopes per year / allowed false pages per year.

        Over t updates, the alarm probabilities of all scopes then sum to at most t/A.
        """
        return log(self.updates_per_year() / false_pages_per_year)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        arrays = {n: pack(getattr(self, n)) for n in ("_p0", "_r", "_path", "_since", "_failed")}
        rate = [self._updates_per_second, self._rated_at]
        return arrays | {"hosts": list(self.hosts), "rate": rate, "failing": list(self.failing.items())}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        for name in ("_p0", "_r", "_path", "_since", "_failed"):
            setattr(self, name, unpack(state[name]))
        self.size, self.hosts = len(self._p0), state["hosts"]
        self._pk = np.array([alternatives(p0) for p0 in self._p0]).reshape(-1, len(GRID))
        self._updates_per_second, self._rated_at = state["rate"]
        self.failing = {tuple(series): at for series, at in state["failing"]}
        self._compute_likelihood_ratios()


def _by_row(array: NDArray[Any]) -> NDArray[Any]:
    """Return a view whose row ``2 · node + side`` is ``array[node, side]``; one index is much faster than two."""
    return array.reshape(-1, *array.shape[2:], copy=False)


def _repeat_update(r: Floats, factor: Floats, n: Any) -> Floats:
    """Apply ``r ← (1 + r) · q`` ``n`` times in closed form, where q is ``factor``.

    The result is ``qⁿ r + q (1 − qⁿ) / (1 − q)``, or ``r + n`` where q is 1.
    """
    power = factor**n
    near = np.abs(1 - factor) < 1e-12
    if not near.any():
        return np.asarray(power * r + factor * (1 - power) / (1 - factor))
    safe = np.where(near, 0.5, factor)
    return np.asarray(np.where(near, r + n, power * r + safe * (1 - power) / (1 - safe)))
