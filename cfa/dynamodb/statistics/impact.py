"""Decide whether a failure deserves a page, a ticket or only a record ("watch") (pure).

A page needs both evidence that a scope's failures are not chance, and materiality: a response cannot wait. Evidence
alone gives a ticket. Materiality alone gives a watch, unless it rests only on the estimate described below.

A failure is material in two cases. In the first, a high ratio of attempts keeps failing. In the second, the failure
will have burned 2 % of the 30-day error budget (the SRE workbook's paging level) by the time the on-call engineer acts.

That estimate is the budget burned so far, plus what the current failure ratio will burn until the engineer acts. At an
objective of 99.99 %, a failure ratio of 1 % qualifies in under five minutes, and 10 % in about twelve seconds. The
estimate ignores the worst ten seconds, because a leader fail-over heals itself and is not a trend. It is therefore zero
for the first ten seconds of any failure.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import (
    BUDGET_PERIOD_SECONDS,
    KINDS,
    MIN_ATTEMPTS_FOR_RATIO,
    NORMAL_THRESHOLDS,
    RUN_BREAKS_AFTER,
    SETTLED_SECONDS,
    WRONG_ANSWERS_PAGE,
    PageThresholds,
)
from cfa.statistics.count_policy import IGNORED_BURST_SECONDS, RESPONSE_SECONDS
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.wire.incident import SEVERITY_ORDER, Severity

RESULTS_COMPLETE_SECONDS = 3.5
"""The age after which a second is unlikely to get another failure: an attempt's deadline, one batch and a margin."""

FAIL_OVER_SECONDS = 5.0
"""The gap after which a failure counts as a new one; a leader fail-over takes 3–5 s."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailureRun:
    """A stretch of failures with no recovery in between.

    Failures are reported at once, but successes arrive later in batches, so the newest seconds look worse than they
    are. A second is *settled* once it is old enough for its successes to have arrived. ``failures`` and ``attempts``
    cover only the settled seconds.
    """

    first_at: float
    last_at: float
    failures: int
    attempts: int
    ended: bool

    @property
    def span(self) -> float:
        """Seconds from the first to the last failure."""
        return self.last_at - self.first_at

    def fails_at_least(self, ratio: float) -> bool:
        """Return whether at least ``ratio`` of the attempts fail; with few attempts, use the lower confidence bound."""
        if not self.attempts:
            return False
        if self.attempts >= MIN_ATTEMPTS_FOR_RATIO:
            return self.failures / self.attempts >= ratio
        return jeffreys_interval(self.failures, self.attempts)[0] >= ratio


def time_failing(at: NDArray[np.float64]) -> float:
    """Return the seconds spent failing, given the failure times ``at``.

    This is the sum of the gaps between failures, with each gap capped at ``FAIL_OVER_SECONDS``. For example, a zone
    causes one fail-over when it goes down and another when it returns. The time between the two is not continued
    failure.
    """
    return float(np.minimum(np.diff(np.sort(at)), FAIL_OVER_SECONDS).sum())


def latest_failure_run(
    at: NDArray[np.float64], good: NDArray[np.int32], bad: NDArray[np.int32], now: float
) -> FailureRun | None:
    """Return the latest run of failures, or None if nothing failed.

    ``good`` and ``bad`` hold the number of successes and of failures at each of the times ``at``.
    """
    failing = bad > 0
    if not failing.any():
        return None
    # Sum the counts by second. All seconds below are indexes into ``goods`` and ``bads``, counted from ``base``.
    base = int(at.min())
    second = at.astype(np.int64) - base
    bads = np.bincount(second, bad).astype(int).tolist()
    goods = np.bincount(second, good).astype(int).tolist()
    # The run lasts from the second ``first`` to the second ``last``.
    last = max(i for i, count in enumerate(bads) if count)
    first = _find_run_start(goods, bads, last)
    in_run = at[failing & (second >= first)]
    # Its failure ratio is taken only from its settled seconds, ``start`` to ``until``. A new run has none yet.
    until = min(last, int(now - SETTLED_SECONDS) - base)
    # Successes in the first second may predate the failure. If it has any, skip it once a later second has settled.
    start = first + 1 if until > first and goods[first] else first
    until = _extend_settled(goods, bads, until, last) if until >= start else until
    # Enough later successes end the run. The newest seconds are left out, because their attempts may still time out.
    successes_after = goods[last + 1 : max(last + 1, int(now - RESULTS_COMPLETE_SECONDS) - base)]
    failures = sum(bads[start : until + 1])
    return FailureRun(
        first_at=float(in_run.min()),
        last_at=float(in_run.max()),
        failures=failures,
        attempts=failures + sum(goods[start : until + 1]),
        ended=sum(successes_after) >= RUN_BREAKS_AFTER,
    )


def _extend_settled(goods: list[int], bads: list[int], until: int, last: int) -> int:
    """Extend the settled seconds, which end at ``until``, over later seconds in which everything evidently failed.

    Such a second already has as many failures as the last settled second had attempts, so no successes are expected.
    """
    full = goods[until] + bads[until]
    while full and until < last and bads[until + 1] >= full:
        until += 1
    return until


def _find_run_start(goods: list[int], bads: list[int], last: int) -> int:
    """Return the second in which the run of failures ending at ``last`` began; enough successes end a run."""
    first, quiet = last, 0
    for i in range(last - 1, -1, -1):
        if bads[i]:
            first, quiet = i, 0
        else:
            quiet += goods[i]
        if quiet >= RUN_BREAKS_AFTER:
            break
    return first


def budget_burned(failures: int, attempts: int, allowed: float, region_rate: float) -> float:
    """Return the fraction of the region's 30-day budget that the failures cost, at ``region_rate`` attempts/s."""
    budget = allowed * max(region_rate, 1e-9) * BUDGET_PERIOD_SECONDS
    return max(0.0, failures - allowed * attempts) / budget


@dataclass(frozen=True, slots=True, kw_only=True)
class SeverityDecision:
    """The severity chosen for a failing scope and the reason for it; a ``severity`` of None means no action."""

    severity: Severity | None
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class SeverityInputs:
    """The measurements of a failing scope from which its severity is decided.

    * ``kind``: the kind of scope, such as ``zone``.
    * ``gates``: the thresholds for materiality.
    * ``log_evidence``: the logarithm of a score that grows while the scope fails more often than its objective allows.
      :mod:`cfa.statistics.evidence` computes it.
    * ``log_threshold``: the value that ``log_evidence`` must reach for the failures to count as more than chance.
    * ``run``: the latest stretch of failures.
    * ``span``: the seconds from the first failure to the last.
    * ``burned``, ``projected_burn``: the fraction of the error budget spent so far, and by the time someone acts.
    * ``burn_rule``: the severity of a burn-rate rule that is met, if any.
    * ``wrong``, ``wrong_hosts``: the number of wrong answers, and of canary hosts that got one.
    """

    kind: str
    gates: PageThresholds = NORMAL_THRESHOLDS
    log_evidence: float
    log_threshold: float
    run: FailureRun | None
    span: float
    burned: float
    projected_burn: float = 0.0
    allowed: float = 0.0
    """The failure ratio that the strictest affected objective allows; a higher ratio lets a page wait longer."""
    burn_rule: Severity | None = None
    wrong: int = 0
    wrong_hosts: int = 0
    by_storage_nodes: bool = False
    """True if a router attributed every failure to a storage node, in which case a fail-over may fix it."""


def decide_severity(inputs: SeverityInputs) -> SeverityDecision:
    """Return the severity from evidence and materiality, or from a burn-rate rule if that is higher."""
    decision = _decide_by_gates(inputs)
    rule = inputs.burn_rule if KINDS[inputs.kind].pages else None
    order = SEVERITY_ORDER.index
    if rule is not None and (decision.severity is None or order(rule) > order(decision.severity)):
        return SeverityDecision(severity=rule, reason="burn_rate")
    return decision


def _decide_by_gates(inputs: SeverityInputs) -> SeverityDecision:
    """Return page for evidence and materiality, ticket for evidence alone, and watch for materiality alone.

    A burn that is only projected pages with evidence, but gives no watch without it.

    Wrong answers need no evidence: enough of them page, as do any that two hosts got. A scope whose kind never pages,
    such as a single canary host, gets at most a ticket.
    """
    kind = KINDS[inputs.kind]
    if inputs.wrong >= WRONG_ANSWERS_PAGE or inputs.wrong_hosts > 1:
        return SeverityDecision(severity="page" if kind.pages else "ticket", reason="wrong_answers")
    run = inputs.run
    # Two crashed storage nodes in one zone look like a zone failure. Their replication groups will still elect new
    # leaders, so wait as long as for a storage node.
    gates = inputs.gates
    duration_kind = KINDS["node"] if inputs.kind == "zone" and inputs.by_storage_nodes else kind
    sustained = gates.sustained(duration_kind, inputs.allowed)
    sustained_failure = run is not None and not run.ended and run.fails_at_least(gates.share) and run.span >= sustained
    burned = inputs.burned >= gates.budget_share and inputs.span >= sustained
    if inputs.log_evidence < inputs.log_threshold:
        material = kind.pages and (sustained_failure or burned)
        return SeverityDecision(severity="watch" if material else None, reason="not_enough_evidence")
    if kind.pages and sustained_failure:
        return SeverityDecision(severity="page", reason="evidence_and_sustained_failure")
    if kind.pages and burned:
        return SeverityDecision(severity="page", reason="evidence_and_budget_burned")
    if kind.pages and inputs.projected_burn >= gates.budget_share:
        return SeverityDecision(severity="page", reason="evidence_and_budget_at_risk")
    # The "witnesses" are the canaries. The kinds that never page are a canary host and the canaries of one zone:
    # failures that only they see point to a problem on their side, rather than in the service.
    return SeverityDecision(
        severity="ticket", reason="evidence_without_materiality" if kind.pages else "witnesses_in_trouble"
    )


OVER_PROBABILITY = 0.05
"""A failure may be over once the successes since the last failed attempt are less likely than this by chance."""

KINDS_WITH_OWN_BUDGET = frozenset({"service", "region", "zone_service", "zone", "endpoint", "zone_endpoint", "table"})
"""Scope kinds that customers know by name, which are measured against their own error budget.

The others (address, node, partition, version) are measured by their cost to the region's budget.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailureTrend:
    """The counts of an ongoing failure since its first failed attempt, used to project the budget burn.

    ``tail`` is the successes since the last failure, and ``worst`` the failures in the worst
    :data:`IGNORED_BURST_SECONDS`. ``part`` is the fraction of the budget's traffic that the scope carries; it is 1 for
    a scope with its own budget.
    """

    failures: float
    attempts: int
    tail: int
    worst: int
    seconds: float
    part: float = 1.0

    @property
    def failure_ratio(self) -> float:
        """The failure ratio outside the worst stretch, or 0 while the failure is no longer than that stretch.

        It is averaged over at least the length of that stretch. Otherwise a fail-over's last stray failure, alone in
        half a second, would look like a trend.
        """
        if self.seconds <= IGNORED_BURST_SECONDS or not self.attempts:
            return 0.0
        outside = max(self.seconds - IGNORED_BURST_SECONDS, IGNORED_BURST_SECONDS) / self.seconds
        return (self.failures - self.worst) / (self.attempts * outside)

    @property
    def is_ongoing(self) -> bool:
        """True while there are too few successes since the last failure to suggest that it is over."""
        ratio = min(self.failure_ratio, 1.0)
        return ratio > 0 and float((1 - ratio) ** self.tail) >= OVER_PROBABILITY


def projected_budget_burn(trend: FailureTrend, allowed: float) -> float:
    """Return the fraction of the 30-day budget that will be gone when someone acts, or 0 if the failure may be over."""
    if not trend.is_ongoing:
        return 0.0
    excess = min(trend.failure_ratio, 1.0) - allowed
    return max(0.0, trend.part * excess * (trend.seconds + RESPONSE_SECONDS) / (allowed * BUDGET_PERIOD_SECONDS))


def max_failures_in_burst(at: NDArray[np.float64], bad: NDArray[np.int32]) -> int:
    """Return the most failures in any :data:`IGNORED_BURST_SECONDS`, given failure counts ``bad`` at the times ``at``."""
    failed = bad > 0
    order = np.argsort(at[failed], kind="stable")
    times, counts = at[failed][order], np.concatenate([[0], np.cumsum(bad[failed][order])])
    until = np.searchsorted(times, times + IGNORED_BURST_SECONDS, side="right")
    return int((counts[until] - counts[:-1]).max(initial=0))
