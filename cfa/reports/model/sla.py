"""Calculate uptime exactly as DynamoDB's SLA defines it, and request availability with a confidence interval (pure).

In the SLA, the availability of a five-minute interval is the fraction of processed requests that did not end in HTTP
500 or 503. An interval without requests is 100 %. The uptime of a period is the mean over its intervals, not counting
excluded ones. The arithmetic uses integers and fractions until the end, so rounding cannot cross a limit like 99.99 %.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from fractions import Fraction
from math import ceil, log
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.beta import beta_cdf
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import INTERVAL_SECONDS

Verdict = Literal["ok", "breach", "not_enough_evidence", "unobserved"]
type Agreement = Literal["standard", "global"]

ERRORS: frozenset[Outcome] = frozenset({Outcome.SERVER_FAULT})
"""HTTP 500 and 503. A timeout or a DNS failure has no status, so it is neither processed nor an error."""

OBJECTIVES: Mapping[Agreement, Fraction] = {"standard": Fraction(9999, 10_000), "global": Fraction(99_999, 100_000)}

CREDIT_TIERS: Mapping[Agreement, tuple[tuple[Fraction, int], ...]] = {
    agreement: ((Fraction(95, 100), 100), (Fraction(99, 100), 25), (objective, 10))
    for agreement, objective in OBJECTIVES.items()
}
"""Service credit in percent when uptime is strictly less than the bound; the first that applies is the largest.
Source: the DynamoDB SLA's two tables (standard; global tables)."""

CONFIDENCE_FACTOR = 20.0
"""The factor in ln 20 / (1 − T), the number of failure-free requests that proves objective T at 95 % confidence."""


@dataclass(frozen=True, slots=True)
class SlaCounts:
    """Requests processed in one interval, and how many of them were errors."""

    requests: int
    errors: int

    def __post_init__(self) -> None:
        if not 0 <= self.errors <= self.requests:
            raise ValueError(f"{self.errors} errors of {self.requests} requests")


@dataclass(frozen=True, slots=True, kw_only=True)
class SlaUptime:
    """The SLA uptime: a mean over ``intervals``, of which ``empty`` had no requests (100 %) and ``failing`` had errors.

    ``excluded`` intervals are not among them. ``lost`` is the sum of the intervals' error ratios; 0.864 is one month's
    budget at 99.99 %.
    """

    intervals: int
    empty: int
    failing: int
    excluded: int
    requests: int
    errors: int
    lost: Fraction

    @property
    def ratio(self) -> Fraction:
        """Uptime in [0, 1]; 1 when there is no interval at all."""
        return 1 - self.lost / self.intervals if self.intervals else Fraction(1)

    @property
    def lost_seconds(self) -> float:
        """The loss, expressed as seconds of full outage."""
        return float(self.lost * INTERVAL_SECONDS)


def compute_uptime(requests: Ints, errors: Ints, is_excluded: NDArray[np.bool_]) -> SlaUptime:
    """Compute the uptime from the processed requests and the errors of each interval."""
    requests, errors = requests[~is_excluded], errors[~is_excluded]
    failing = np.flatnonzero(errors)
    return SlaUptime(
        intervals=len(requests),
        empty=int((requests == 0).sum()),
        failing=len(failing),
        excluded=int(is_excluded.sum()),
        requests=int(requests.sum()),
        errors=int(errors.sum()),
        lost=_sum_error_ratios(map(SlaCounts, requests[failing].tolist(), errors[failing].tolist(), strict=True)),
    )


def _sum_error_ratios(intervals: Iterable[SlaCounts]) -> Fraction:
    """Return Σ errors/requests exactly.

    Adding ``Fraction`` objects one by one is slow, because each sum is reduced. So terms with the same denominator are
    added first, the rest are added in pairs as a/b + c/d, and only the result is reduced.
    """
    errors: Counter[int] = Counter()
    for counts in intervals:
        errors[counts.requests] += counts.errors
    terms = [(count, requests) for requests, count in errors.items()]
    while len(terms) > 1:
        pairs = zip(terms[::2], terms[1::2], strict=False)
        odd = terms[-1:] if len(terms) % 2 else []
        terms = [(a * d + c * b, b * d) for (a, b), (c, d) in pairs] + odd
    return Fraction(*terms[0]) if terms else Fraction(0)


def credit_percent(ratio: Fraction, agreement: Agreement) -> int:
    """Return the service credit in percent for an uptime: 0, 10, 25 or 100."""
    return next((credit for bound, credit in CREDIT_TIERS[agreement] if ratio < bound), 0)


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestAvailability:
    """The ratio good / (good + bad) with its 95 % Jeffreys interval. All three are None if there were no requests."""

    good: int
    bad: int
    ratio: float | None
    low: float | None
    high: float | None


def request_availability(good: int, bad: int) -> RequestAvailability:
    """Compute availability and its confidence interval from counts of good and bad requests."""
    if good + bad == 0:
        return RequestAvailability(good=0, bad=0, ratio=None, low=None, high=None)
    low, high = jeffreys_interval(bad, good + bad)
    return RequestAvailability(good=good, bad=bad, ratio=good / (good + bad), low=1 - high, high=1 - low)


def requests_needed(objective: float) -> int:
    """Return the number of requests without a failure that is needed to show that an objective was met."""
    return ceil(log(CONFIDENCE_FACTOR) / (1.0 - objective))


def verdict(measured: RequestAvailability, objective: float) -> Verdict:
    """Decide if a measured availability met the objective, as far as its number of requests can show."""
    return verdict_from_counts(measured.good, measured.bad, objective)


def verdict_from_counts(good: int, bad: int, objective: float) -> Verdict:
    """Decide on which side of the objective the 95 % Jeffreys interval lies.

    This evaluates the distribution at the objective; computing the interval's bounds would cost ten times as much.
    """
    if good + bad == 0:
        return "unobserved"
    # This is the probability that the true failure ratio is within the allowed one. The 95 % interval leaves 2.5 % on
    # either side.
    probability_met = beta_cdf(bad + 0.5, good + 0.5, 1 - objective) if objective < 1 else 0.0
    if bad and probability_met < 0.025:
        return "breach"
    if good and probability_met >= 0.975 and good + bad >= requests_needed(objective):
        return "ok"
    return "not_enough_evidence"
