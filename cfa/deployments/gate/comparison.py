"""Compare a new version's errors and latency with the objective and with a baseline, for the deployment gate (pure).

A version is "worse", and is rolled back, only if it clearly misses the objective and also does clearly worse than the
baseline. The baseline is the other versions running at the same time, or the service before the deployment.

Each source of counts (canaries, servers, storage nodes) is compared separately. ``Counts`` and ``Events`` have a row
for each five-second slot. A request is *named* if its response said which version served it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import log
from typing import Literal

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.deployments.gate.evidence import BAD, TOTAL, Events, evidence_above, evidence_worse
from cfa.deployments.gate.rollout import Rollout, other_version_counts
from cfa.statistics.versions import FAILED, UNNAMED, UNTIMED, no_counts
from cfa.statistics.windows import Counts
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.latency_limit import buckets_within

# Evidence is the logarithm of a likelihood ratio. Odds of 20 to 1 hold a version, 200 to 1 call it worse than the
# baseline, and 1,000 to 1 call it a clear breach of the objective.
SUSPECT, WORSE, BREACH = log(20), log(200), log(1000)
BAD_SLOTS = 3
"""The number of slots with failures needed for a rollback. One burst, such as a fail-over, spans at most two."""
TIMES_WORSE = 2
"""The factor by which the version's bad ratio must exceed the baseline's for a rollback.

Significance alone is not enough, because under heavy traffic even a tiny difference is significant.
"""
JUST_BEFORE_SLOTS = 3
"""The last slots with requests before the deployment, which show whether the service was failing already."""
BASELINE_QUANTILE, MIN_SLOW_LIMIT_MS = 0.95, 100
_AFTER_RESTART = slice(1, None)
"""The slots of a rollout without the first, which holds the restart itself."""
_FINISHED = slice(None, -1)
"""All slots but the present one. Failures are reported sooner than successes, so that one looks worse than it is."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GateFinding:
    """One source's result for errors, or for latency if ``limit_ms`` is set.

    ``bad`` of ``total`` requests failed or exceeded the limit; ``unnamed`` of the bad ones reported no version.
    """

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


class VersionComparison:
    """One source's counts, split into the new version, unversioned requests, other versions and the time before."""

    def __init__(self, source: str, versions: Mapping[str, Counts], rollout: Rollout) -> None:
        self._source, self._rollout = source, rollout
        self._named = versions.get(rollout.version, no_counts())[rollout.start :]
        """The requests that named the new version. Like ``_unnamed`` and ``_others``, they begin with the rollout."""
        self._unnamed = np.zeros_like(self._named)
        """The requests that named no version. If the gate was given no version, they are in ``_named`` instead."""
        if rollout.version != UNNAMED and UNNAMED in versions:
            self._unnamed[_AFTER_RESTART] = versions[UNNAMED][rollout.start :][_AFTER_RESTART]
        self._others = other_version_counts(versions, rollout.version)[rollout.start :]
        """The requests that named another version."""
        earlier = (counts for name, counts in versions.items() if name in rollout.predecessors)
        self._before = sum(earlier, no_counts())[: rollout.baseline_end]
        """The requests from before the deployment, to the versions that it replaced."""
        self.saw_version = bool(self._named.any())

    def default_latency_objective(self) -> SlowObjective | None:
        """Derive a latency objective for a service that has none: slow is twice the baseline's 95th percentile."""
        baseline = self._before if self._before.any() else self._others
        # The columns before ``UNTIMED`` count the successes by latency bucket.
        responses_up_to_bucket = baseline[:, :UNTIMED].sum(axis=0).cumsum()
        responses = responses_up_to_bucket[-1]
        quantile_bucket = int(np.searchsorted(responses_up_to_bucket, BASELINE_QUANTILE * responses))
        baseline_ms = (*LATENCY_BOUNDS_MS, np.inf)[quantile_bucket]
        # Latencies are counted in buckets, so the limit is rounded up to a bucket's bound.
        limits = [bound for bound in LATENCY_BOUNDS_MS if bound >= max(2 * baseline_ms, MIN_SLOW_LIMIT_MS)]
        if not limits or not responses:
            return None
        return SlowObjective(limit_ms=limits[0], objective=BASELINE_QUANTILE)

    def evaluate(self, allowed: float, limit_ms: float | None = None) -> GateFinding:
        """Evaluate the version's errors, or its latency if ``limit_ms`` is given.

        Failed requests that name no version are charged to the new version, because a version that hangs or crashes
        cannot name itself. Successful requests that name no version are not credited to it.
        """
        named, unnamed, others, before = (
            _bad_and_total(counts, limit_ms) for counts in (self._named, self._unnamed, self._others, self._before)
        )
        # ``charged`` are the unnamed requests that count as the new version's.
        if not self.saw_version:
            charged = unnamed  # this source has nothing else to measure the version by
        elif limit_ms is None:
            charged = unnamed[:, [BAD, BAD]]  # only the failures, so they are also the total
        else:
            charged = np.zeros_like(unnamed)  # slow responses are successes, which count only if they are named
        bad, total = _sums(named + charged)
        others_still_run = others[_AFTER_RESTART].any()
        baseline_bad, baseline_total = _sums(others if others_still_run else before)
        finding = GateFinding(
            source=self._source,
            limit_ms=limit_ms,
            allowed=round(allowed, 12),
            bad=bad,
            total=total,
            unnamed=_sums(charged)[BAD],
            baseline="other versions" if others_still_run else "before",
            baseline_bad=baseline_bad,
            baseline_total=baseline_total,
            result="over objective" if evidence_above(bad, total, allowed) >= SUSPECT else "ok",
        )

        # The finding becomes "worse" if either of two comparisons shows that. First compare with the other versions.
        finished = named[_FINISHED]
        if _breaches(finished, allowed, others) and evidence_worse(finished, others[_FINISHED]) >= WORSE:
            return replace(finding, result="worse")

        # Then compare with the time before. In the slots in which the version ran alone, all requests were its own.
        ran_alone = self._rollout.alone[self._rollout.start :][_FINISHED]
        alone = (named + unnamed)[_FINISHED][ran_alone]
        had_requests = before[:, TOTAL] > 0
        just_before = before[had_requests][-JUST_BEFORE_SLOTS:]
        # A service that was failing just before the deployment, or whose other versions fail too, has another fault.
        if _breaches(alone, allowed, before, just_before, others):
            bad_before, total_before = _sums(before)
            # The two periods have no slots in common, so each is compared as one total.
            if evidence_worse(np.array([_sums(alone)]), np.array([(bad_before, total_before)])) >= WORSE:
                return replace(
                    finding, result="worse", baseline="before", baseline_bad=bad_before, baseline_total=total_before
                )
        return finding


def _bad_and_total(counts: Counts, limit_ms: float | None) -> Events:
    """Return each slot's (bad, total) counts. Bad means failed or, if ``limit_ms`` is given, slower than that."""
    if limit_ms is None:
        return np.column_stack((counts[:, FAILED], counts.sum(axis=1)))
    slow = counts[:, buckets_within(limit_ms) : UNTIMED]
    return np.column_stack((slow.sum(axis=1), counts[:, :UNTIMED].sum(axis=1)))


def _sums(events: Events) -> tuple[int, int]:
    bad, total = events.sum(axis=0).tolist()
    return bad, total


def _breaches(candidate: Events, allowed: float, *baselines: Events) -> bool:
    """Return whether the version clearly misses the objective, beyond one burst, and far more than each baseline."""
    bad, total = _sums(candidate)
    return (
        int(np.count_nonzero(candidate[:, BAD])) >= BAD_SLOTS
        and evidence_above(bad, total, allowed) >= BREACH
        and all(
            # This compares the two ratios without dividing, because a baseline may have no requests.
            bad * baseline_total >= TIMES_WORSE * baseline_bad * total
            for baseline_bad, baseline_total in map(_sums, baselines)
        )
    )
