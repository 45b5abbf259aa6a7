"""How much it matters, now and by the time that someone can act, and the two gates of a page (pure).

A page needs evidence *and* materiality, and is for what cannot wait. A failure cannot wait when, by the time that a woken person
acts, it will have burned what the SRE workbook pages for: 2 % of the 30-day budget. So it is judged on what has burned since it
began *and* on what will burn during the response, at the share that fails; 1 % at an objective of 99.99 % reaches that in under
five minutes, 10 % at once. The worst ten seconds are forgiven: a fail-over heals itself and is no trend.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import (
    BUDGET_PERIOD_SECONDS,
    CALM,
    KINDS,
    RUN_BREAKS_AFTER,
    SETTLED_SECONDS,
    SHARE_ENOUGH_ATTEMPTS,
    WRONG_ANSWERS_PAGE,
    Gates,
)
from cfa.incidents.incident import SEVERITY_ORDER, Severity
from cfa.statistics.objective import jeffreys

ANSWERED_SECONDS = 3.5
"""An attempt's deadline, a batch and some: seconds older than this will hardly bring another failure."""

FAIL_OVER_SECONDS = 5.0
"""A failure so long after the one before it is a new one: a leader's fail-over takes 3-5 s [lease]."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """Failures without a recovery between them. ``failures`` of ``attempts`` are of its settled seconds only."""

    first_at: float
    last_at: float
    failures: int
    attempts: int
    ended: bool

    @property
    def span(self) -> float:
        """Seconds from the first to the last failure."""
        return self.last_at - self.first_at

    def fails_at_least(self, share: float) -> bool:
        """At least this share of the attempts fails: the share itself with enough attempts, else its lower bound."""
        if not self.attempts:
            return False
        if self.attempts >= SHARE_ENOUGH_ATTEMPTS:
            return self.failures / self.attempts >= share
        return jeffreys(self.failures, self.attempts)[0] >= share


def time_failing(at: NDArray[np.float64]) -> float:
    """For how many seconds something kept failing that failed ``at`` these moments.

    A zone that goes and comes back brings a fail-over each time: what lies between is no trouble that went on.
    """
    return float(np.minimum(np.diff(np.sort(at)), FAIL_OVER_SECONDS).sum())


def failing_run(at: NDArray[np.float64], good: NDArray[np.int32], bad: NDArray[np.int32], now: float) -> Run | None:
    """The latest run of failures among attempts asked at ``at``; None without a failure."""
    failing = bad > 0
    if not failing.any():
        return None
    base = int(at.min())
    second = at.astype(np.int64) - base
    bads = np.bincount(second, bad).astype(int).tolist()
    goods = np.bincount(second, good).astype(int).tolist()
    last = max(i for i, count in enumerate(bads) if count)
    first = _first_second(goods, bads, last)
    in_run = at[failing & (second >= first)]
    until = min(last, int(now - SETTLED_SECONDS) - base)
    # The first second may also hold successes from before the failure: then it counts only while there is no other.
    start = first + 1 if until > first and goods[first] else first
    until = _full_until(goods, bads, until, last) if until >= start else until
    answered = goods[last + 1 : max(last + 1, int(now - ANSWERED_SECONDS) - base)]
    failures = sum(bads[start : until + 1])
    return Run(
        first_at=float(in_run.min()),
        last_at=float(in_run.max()),
        failures=failures,
        attempts=failures + sum(goods[start : until + 1]),
        ended=sum(answered) >= RUN_BREAKS_AFTER,
    )


def _full_until(goods: list[int], bads: list[int], until: int, last: int) -> int:
    """Later seconds that already have as many failures as the last settled one had attempts need not be waited for."""
    full = goods[until] + bads[until]
    while full and until < last and bads[until + 1] >= full:
        until += 1
    return until


def _first_second(goods: list[int], bads: list[int], last: int) -> int:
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
    """The part of the region's 30-day budget that these failures cost, at the present rate of attempts a second."""
    budget = allowed * max(region_rate, 1e-9) * BUDGET_PERIOD_SECONDS
    return max(0.0, failures - allowed * attempts) / budget


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """What an explanation deserves, and why; ``severity`` None is nothing at all."""

    severity: Severity | None
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Weight:
    """All that the gates look at; ``foreseen`` is :func:`cfa.statistics.impact.budget_foreseen`; ``gates`` are those of the second one."""

    kind: str
    gates: Gates = CALM
    log_evidence: float
    log_threshold: float
    run: Run | None
    span: float
    burned: float
    foreseen: float = 0.0
    allowed: float = 0.0
    """p0 of the strictest objective that is hurt: the looser, the longer a page can wait."""
    burn_rule: Severity | None = None
    wrong: int = 0
    wrong_hosts: int = 0
    by_nodes: bool = False
    """Every failure was told by a router, with the name of the storage node that failed it: a fail-over may heal that."""


def decide(weight: Weight) -> Decision:
    """What the gates say, or the burn-rate rules where they are wanted and ask for more."""
    found = _by_evidence(weight)
    rule = weight.burn_rule if KINDS[weight.kind].pages else None
    order = SEVERITY_ORDER.index
    if rule is not None and (found.severity is None or order(rule) > order(found.severity)):
        return Decision(severity=rule, reason="burn_rate")
    return found


def _by_evidence(weight: Weight) -> Decision:
    """Both gates → page; evidence alone → ticket; materiality alone → watch. Wrong answers go by count alone."""
    kind = KINDS[weight.kind]
    if weight.wrong >= WRONG_ANSWERS_PAGE or weight.wrong_hosts > 1:
        return Decision(severity="page" if kind.pages else "ticket", reason="wrong_answers")
    run = weight.run
    # Two nodes of a zone that crash look like the zone, and their groups elect other leaders all the same.
    gates, lasting = weight.gates, KINDS["node"] if weight.kind == "zone" and weight.by_nodes else kind
    sustained = gates.sustained(lasting, weight.allowed)
    half = run is not None and not run.ended and run.fails_at_least(gates.share) and run.span >= sustained
    burned = weight.burned >= gates.budget_share and weight.span >= sustained
    if weight.log_evidence < weight.log_threshold:
        material = kind.pages and (half or burned)
        return Decision(severity="watch" if material else None, reason="not_enough_evidence")
    if kind.pages and half:
        return Decision(severity="page", reason="evidence_and_sustained_failure")
    if kind.pages and burned:
        return Decision(severity="page", reason="evidence_and_budget_burned")
    if kind.pages and weight.foreseen >= gates.budget_share:
        return Decision(severity="page", reason="evidence_and_budget_at_risk")
    return Decision(severity="ticket", reason="evidence_without_materiality" if kind.pages else "witnesses_in_trouble")


RESPONSE_SECONDS = 300.0
"""From the page until someone acts: "5 minutes for user-facing or otherwise highly time-critical services" (Google, Site
Reliability Engineering, chapter 11)."""

FORGIVEN_SECONDS = 10.0
"""The stretch with the most failures that does not count: a leader's fail-over takes 3–5 s, twice that with a retry."""

OVER_PROBABILITY = 0.05
"""With so many successes since the last failure that chance would bring them with less than this, it may be over."""

OWN_BUDGET = frozenset({"service", "region", "zone_service", "zone", "endpoint", "zone_endpoint", "table"})
"""Scopes that a customer knows by name: judged by their own budget. The others (a router, a node, a partition, a version)
by the part of the region's budget that they cost."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Course:
    """A failure so far: counts since the first failure, ``tail`` successes after the last.

    ``worst`` failures fell into the worst :data:`FORGIVEN_SECONDS`; the scope has ``part`` of the attempts whose budget it is.
    """

    failures: float
    attempts: int
    tail: int
    worst: int
    seconds: float
    part: float = 1.0

    @property
    def share(self) -> float:
        """The failing share outside the worst stretch; 0 while there is nothing outside.

        Of at least as much time as is forgiven: else the last stray failure of a fail-over, alone in half a second, would be a trend.
        """
        if self.seconds <= FORGIVEN_SECONDS or not self.attempts:
            return 0.0
        outside = max(self.seconds - FORGIVEN_SECONDS, FORGIVEN_SECONDS) / self.seconds
        return (self.failures - self.worst) / (self.attempts * outside)

    @property
    def goes_on(self) -> bool:
        """Whether the successes since the last failure are no sign yet that it is over."""
        share = min(self.share, 1.0)
        return share > 0 and float((1 - share) ** self.tail) >= OVER_PROBABILITY


def budget_foreseen(course: Course, allowed: float) -> float:
    """The part of the 30-day budget that will be gone when someone acts; 0 when it may be over."""
    if not course.goes_on:
        return 0.0
    excess = min(course.share, 1.0) - allowed
    return max(0.0, course.part * excess * (course.seconds + RESPONSE_SECONDS) / (allowed * BUDGET_PERIOD_SECONDS))


def worst_stretch(at: NDArray[np.float64], bad: NDArray[np.int32]) -> int:
    """The most failures within any :data:`FORGIVEN_SECONDS`, of ``bad`` failures asked at ``at``."""
    failed = bad > 0
    order = np.argsort(at[failed], kind="stable")
    when, counts = at[failed][order], np.concatenate([[0], np.cumsum(bad[failed][order])])
    until = np.searchsorted(when, when + FORGIVEN_SECONDS, side="right")
    return int((counts[until] - counts[:-1]).max(initial=0))
