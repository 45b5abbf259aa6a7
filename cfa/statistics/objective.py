"""Objective, error budget, burn rate and verdict: ratios computed from integer counts at the end (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from functools import lru_cache
from math import exp, lgamma, log, log1p, nan

from cfa.config.policy import CELL_ATTEMPTS_AT_LEAST, VERDICT_ALPHA
from cfa.statistics.beta import quantile


class Verdict(StrEnum):
    """What the counts say of the objective. Unknown is a value."""

    OK = "ok"
    BREACH = "breach"
    NOT_ENOUGH_EVIDENCE = "not_enough_evidence"
    UNOBSERVED = "unobserved"


@dataclass(frozen=True, slots=True)
class Objective:
    """An availability objective as a ratio; ``allowed`` (p0 = 1 − objective) is the failure ratio that it grants."""

    default: float
    tables: Mapping[str, float]

    @property
    def strictest(self) -> float:
        """The smallest p0 of all."""
        return 1.0 - max([self.default, *self.tables.values()])

    def allowed(self, table: str | None = None) -> float:
        """p0 of a table or service, or of everything that is not one's; a part of a service keeps the service's."""
        if table is None:
            return 1.0 - self.default
        return 1.0 - self.tables.get(table, self.tables.get(table.partition("/")[0], self.default))


def availability(good: int, bad: int) -> float | None:
    """Good of valid; None when nothing was observed."""
    return good / (good + bad) if good + bad else None


@lru_cache(maxsize=4096)
def _as_written(allowed: float) -> tuple[int, int]:
    """``allowed`` as a fraction of integers: in binary 1 − 0.9999 is less than 0.0001, and who is just at the objective would have missed it."""
    return (Fraction(str(round(allowed, 15))) or Fraction(allowed)).as_integer_ratio()


def _used(good: int, bad: int, allowed: float) -> tuple[int, int]:
    """Bad attempts and those that were allowed, both times the same number, so that they are integers."""
    part, whole = _as_written(allowed)
    return bad * whole, part * (good + bad)


def burn_rate(good: int, bad: int, allowed: float) -> float | None:
    """How many times faster than allowed the budget burns; None when nothing was observed."""
    used, granted = _used(good, bad, allowed)
    return used / granted if granted else None


def budget_remaining(good: int, bad: int, allowed: float) -> float | None:
    """1 − bad / (p0 · valid): 1 is untouched, 0 is spent, below 0 overspent; None when nothing was observed."""
    used, granted = _used(good, bad, allowed)
    return 1.0 - used / granted if granted else None


def log_choose(n: int, k: int) -> float:
    """The logarithm of n over k."""
    return lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1)


def tail(failures: int, attempts: int, allowed: float) -> float:
    """P(X ≥ failures) for X ~ Binomial(attempts, allowed), as an upper bound by a geometric series; ≤ 1.

    Meant for failures above the mean: ``P(X=f) / (1 − r)`` with ``r`` the ratio of the first two terms.
    """
    if failures <= attempts * allowed:
        return 1.0
    first = log_choose(attempts, failures) + failures * log(allowed) + (attempts - failures) * log1p(-allowed)
    ratio = (attempts - failures) / (failures + 1) * allowed / (1 - allowed)
    return min(1.0, exp(first) / (1 - ratio)) if ratio < 1 else 1.0


def verdict(good: int, bad: int, allowed: float) -> Verdict:
    """Of a window: breach if a service at its objective would hardly ever look so bad; ok if within budget on enough attempts.

    Enough is ln 2 / p0: a service exactly at its objective would more likely than not have shown a failure.
    """
    valid = good + bad
    if not valid:
        return Verdict.UNOBSERVED
    used, granted = _used(good, bad, allowed)
    if used > granted:
        return Verdict.BREACH if tail(bad, valid, allowed) <= VERDICT_ALPHA else Verdict.NOT_ENOUGH_EVIDENCE
    return Verdict.OK if valid >= log(2) / allowed else Verdict.NOT_ENOUGH_EVIDENCE


def cell_verdict(good: int, bad: int, allowed: float) -> Verdict:
    """Of one minute of one cell: too few attempts for the objective itself, so ok means "all answered well"."""
    valid = good + bad
    if not valid:
        return Verdict.UNOBSERVED
    if bad:
        return Verdict.BREACH if tail(bad, valid, allowed) <= VERDICT_ALPHA else Verdict.NOT_ENOUGH_EVIDENCE
    return Verdict.OK if valid >= CELL_ATTEMPTS_AT_LEAST else Verdict.NOT_ENOUGH_EVIDENCE


@lru_cache(maxsize=4096)
def jeffreys(failures: int, attempts: int, level: float = 0.95) -> tuple[float, float]:
    """The Jeffreys interval of a failure ratio: quantiles of Beta(f + ½, n − f + ½); (nan, nan) without attempts."""
    if not attempts:
        return nan, nan
    a, b, edge = failures + 0.5, attempts - failures + 0.5, (1 - level) / 2
    low = 0.0 if failures == 0 else quantile(a, b, edge)
    high = 1.0 if failures == attempts else quantile(a, b, 1 - edge)
    return low, high
