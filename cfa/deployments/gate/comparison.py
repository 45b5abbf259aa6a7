"""What one source saw of a version, in errors and in latency, against the objective and other versions (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import log
from typing import Literal

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.deployments.gate.evidence import Events, above, worse
from cfa.deployments.gate.history import FAILED, UNNAMED, UNTIMED, Counts, no_counts
from cfa.deployments.gate.rollout import Rollout, others_of
from fivenines_core.wire.series import LATENCY_BOUNDS_MS

SUSPECT, WORSE, BREACH = log(20), log(200), log(1000)
BAD_SLOTS = 3
"""One burst, such as a fail-over, falls into two slots and rolls nothing back."""
TIMES_WORSE = 2
"""With much traffic, the least difference between two machines is significant."""
JUST_BEFORE_SLOTS = 3
USUAL_SHARE, SLOW_LEAST_MS = 0.95, 100


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """``bad`` of ``total`` requests failed, or took longer than ``limit_ms`` if there is one; ``unnamed`` of the bad told no version."""

    source: str
    limit_ms: float | None
    allowed: float
    bad: int
    total: int
    unnamed: int
    baseline: Literal["other versions", "before"]
    baseline_bad: int
    baseline_total: int
    result: Literal["ok", "over objective", "worse"]


class Comparison:
    """One source's counts, divided by a rollout."""

    def __init__(self, source: str, versions: Mapping[str, Counts], rollout: Rollout) -> None:
        self._source, self._rollout = source, rollout
        self._named = versions.get(rollout.version, no_counts())[rollout.start :]
        self._unnamed = np.zeros_like(self._named)
        if rollout.version != UNNAMED and UNNAMED in versions:
            self._unnamed[1:] = versions[UNNAMED][rollout.start + 1 :]  # the first slot holds the restart itself
        self._others = others_of(versions, rollout.version)[rollout.start :]
        earlier = (counts for name, counts in versions.items() if name in rollout.predecessors)
        self._before = sum(earlier, no_counts())[: rollout.before]
        self.saw_version = bool(self._named.any())

    def usual_latency(self) -> SlowObjective | None:
        """For a service without a latency objective: slow is twice the baseline's 95th percentile."""
        within = (self._before if self._before.any() else self._others)[:, :UNTIMED].sum(axis=0).cumsum()
        usual = (*LATENCY_BOUNDS_MS, np.inf)[int(np.searchsorted(within, USUAL_SHARE * within[-1]))]
        limits = [bound for bound in LATENCY_BOUNDS_MS if bound >= max(2 * usual, SLOW_LEAST_MS)]
        return SlowObjective(limit_ms=limits[0], objective=USUAL_SHARE) if limits and within[-1] else None

    def finding(self, allowed: float, limit_ms: float | None = None) -> Finding:
        """Failures that tell no version count against this one: it may hang or crash. Unnamed successes do not speak for it."""
        named, unnamed, others, before = (
            _events(one, limit_ms) for one in (self._named, self._unnamed, self._others, self._before)
        )
        charged = unnamed[:, [0, 0]] * (limit_ms is None) if self.saw_version else unnamed
        bad, total = _sums(named + charged)
        baseline_bad, baseline_total = _sums(others if others[1:].any() else before)
        found = Finding(
            source=self._source,
            limit_ms=limit_ms,
            allowed=round(allowed, 12),
            bad=bad,
            total=total,
            unnamed=_sums(charged)[0],
            baseline="other versions" if others[1:].any() else "before",
            baseline_bad=baseline_bad,
            baseline_total=baseline_total,
            result="over objective" if above(bad, total, allowed) >= SUSPECT else "ok",
        )
        # Failures are reported sooner than successes, so the present slot looks worse than it is.
        if _breaches(named[:-1], allowed, others) and worse(named[:-1], others[:-1]) >= WORSE:
            return replace(found, result="worse")
        alone = (named + unnamed)[:-1][self._rollout.alone[self._rollout.start : -1]]
        just_before = before[before[:, 1] > 0][-JUST_BEFORE_SLOTS:]
        if _breaches(alone, allowed, before, just_before, others):
            then = _sums(before)
            if worse(np.array([_sums(alone)]), np.array([then])) >= WORSE:
                return replace(found, result="worse", baseline="before", baseline_bad=then[0], baseline_total=then[1])
        return found


def _events(counts: Counts, limit_ms: float | None) -> Events:
    if limit_ms is None:
        return np.column_stack((counts[:, FAILED], counts.sum(axis=1)))
    slow = counts[:, LATENCY_BOUNDS_MS.index(limit_ms) + 1 : UNTIMED]
    return np.column_stack((slow.sum(axis=1), counts[:, :UNTIMED].sum(axis=1)))


def _sums(events: Events) -> tuple[int, int]:
    bad, total = events.sum(axis=0).tolist()
    return bad, total


def _breaches(ours: Events, allowed: float, *baselines: Events) -> bool:
    """Whether we surely miss the objective, for longer than a burst, and by much more than each baseline."""
    bad, total = _sums(ours)
    return (
        int(np.count_nonzero(ours[:, 0])) >= BAD_SLOTS
        and above(bad, total, allowed) >= BREACH
        and all(bad * of >= TIMES_WORSE * theirs * total for theirs, of in map(_sums, baselines))
    )
