"""Compute availability, burn rate, remaining error budget and verdicts from counts of good and bad attempts (pure).

Throughout, ``allowed`` (also written p0) is the failure ratio that the objective permits: 1 − objective.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from functools import lru_cache
from math import exp, lgamma, log, log1p, nan

from cfa.config.policy import MIN_CELL_ATTEMPTS, VERDICT_ALPHA
from cfa.statistics.beta import quantile
from fivenines_core.model.resources import owner_of


class Verdict(StrEnum):
    """The result of comparing counts with the objective, including two explicit "unknown" results."""

    OK = "ok"
    BREACH = "breach"
    NOT_ENOUGH_EVIDENCE = "not_enough_evidence"
    UNOBSERVED = "unobserved"


@dataclass(frozen=True, slots=True)
class Objective:
    """The default availability objective and its overrides by resource, as ratios such as 0.9999."""

    default: float
    resources: Mapping[str, float]

    @property
    def strictest(self) -> float:
        """The smallest allowed failure ratio of any objective."""
        return 1.0 - max([self.default, *self.resources.values()])

    def allowed(self, resource: str | None = None) -> float:
        """Return the allowed failure ratio of a resource, or the default one.

        A part of a service, such as ``shop/checkout``, inherits its service's objective.
        """
        if resource is None:
            return 1.0 - self.default
        return 1.0 - self.resources.get(resource, self.resources.get(owner_of(resource), self.default))


def availability(good: int, bad: int) -> float | None:
    """Return good / (good + bad), or None if nothing was observed."""
    return good / (good + bad) if good + bad else None


@lru_cache(maxsize=4096)
def _exact_fraction(allowed: float) -> tuple[int, int]:
    """Return ``allowed`` as an exact (numerator, denominator) pair.

    In floating point 1 − 0.9999 is less than 0.0001, so a service exactly at its objective would appear to miss it.
    """
    # A ratio so small that it rounds to 0 is taken unrounded.
    return (Fraction(str(round(allowed, 15))) or Fraction(allowed)).as_integer_ratio()


def _budget_usage(good: int, bad: int, allowed: float) -> tuple[int, int]:
    """Return the actual and the allowed number of bad attempts, scaled by the same factor to be integers."""
    numerator, denominator = _exact_fraction(allowed)
    return bad * denominator, numerator * (good + bad)


def burn_rate(good: int, bad: int, allowed: float) -> float | None:
    """Return how many times faster than allowed the budget burns, or None if nothing was observed."""
    used, granted = _budget_usage(good, bad, allowed)
    return used / granted if granted else None


def budget_remaining(good: int, bad: int, allowed: float) -> float | None:
    """Return the remaining fraction of the error budget (negative if overspent), or None if nothing was observed."""
    used, granted = _budget_usage(good, bad, allowed)
    return 1.0 - used / granted if granted else None


def log_choose(n: int, k: int) -> float:
    """Return the logarithm of the binomial coefficient C(n, k)."""
    return lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1)


def binomial_tail(failures: int, attempts: int, allowed: float) -> float:
    """Return an upper bound, at most 1, on P(X ≥ failures) for X ~ Binomial(attempts, allowed).

    For failures above the mean, the bound is the geometric series ``P(X=f) / (1 − r)``, where ``r`` is the ratio of the
    first two terms.
    """
    if failures <= attempts * allowed:
        return 1.0
    first = log_choose(attempts, failures) + failures * log(allowed) + (attempts - failures) * log1p(-allowed)
    ratio = (attempts - failures) / (failures + 1) * allowed / (1 - allowed)
    return min(1.0, exp(first) / (1 - ratio)) if ratio < 1 else 1.0


def verdict(good: int, bad: int, allowed: float) -> Verdict:
    """Return the verdict for a window's counts.

    The verdict is ``breach`` if a service that meets its objective would almost never fail this often. It is ``ok`` if
    the failures are within budget and there were at least ln 2 / p0 attempts (about 6,900 at 99.99 %). With fewer
    attempts, a service exactly at its objective would probably not have shown any failure yet.
    """
    valid = good + bad
    if not valid:
        return Verdict.UNOBSERVED
    used, granted = _budget_usage(good, bad, allowed)
    if used > granted:
        return Verdict.BREACH if binomial_tail(bad, valid, allowed) <= VERDICT_ALPHA else Verdict.NOT_ENOUGH_EVIDENCE
    return Verdict.OK if valid >= log(2) / allowed else Verdict.NOT_ENOUGH_EVIDENCE


def cell_verdict(good: int, bad: int, allowed: float) -> Verdict:
    """Return the verdict for the last minute of one status page cell (a zone, check, operation and connection).

    A cell has too few attempts to test the objective itself, so ok means only that all of them succeeded.
    """
    valid = good + bad
    if not valid:
        return Verdict.UNOBSERVED
    if bad:
        return Verdict.BREACH if binomial_tail(bad, valid, allowed) <= VERDICT_ALPHA else Verdict.NOT_ENOUGH_EVIDENCE
    return Verdict.OK if valid >= MIN_CELL_ATTEMPTS else Verdict.NOT_ENOUGH_EVIDENCE


@lru_cache(maxsize=4096)
def jeffreys_interval(failures: int, attempts: int, level: float = 0.95) -> tuple[float, float]:
    """Return the Jeffreys interval of a failure ratio, from Beta(f + ½, n − f + ½); (nan, nan) without attempts."""
    if not attempts:
        return nan, nan
    a, b, edge = failures + 0.5, attempts - failures + 0.5, (1 - level) / 2
    low = 0.0 if failures == 0 else quantile(a, b, edge)
    high = 1.0 if failures == attempts else quantile(a, b, 1 - edge)
    return low, high


def failure_ratio_upper_bound(successes: int) -> float:
    """Return the one-sided 95 % upper bound on the failure ratio after ``successes`` attempts without a failure."""
    return 1 - 0.05 ** (1 / successes) if successes else 1.0
