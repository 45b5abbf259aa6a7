"""Recognise a service that fails a part of its probes without being down (pure).

:class:`RecentResults` finds high rates within seconds, by a fixed rule. :class:`ChronicTest` finds low rates, by a
sequential test.
"""

from collections import Counter
from math import exp, floor, log1p

import msgspec

from cfa.detectors.checks.target import locations_needed
from cfa.statistics.evidence import CEILING, alternatives

SPANS = 3
MIN_PARTIAL_RATIO = 0.05
MIN_PARTIAL_FAILURES = 4
"""One more than the spans need: at one probe a second, a rate of 0.5 % would fill three spans by chance every few days."""

KEPT_FAILURES = 20
FAILURES_TO_OPEN = 5
"""The number of latest failures from which the rate is estimated when an alert opens."""
PAGE_BURN_RATE = 14.4
"""A chronic fault pages if it spends the error budget this many times too fast: 2 % of it in an hour."""
CLEAN_SECONDS, MAX_CLEAN_SECONDS = 3_600.0, 86_400.0
EXPECTED_FAILURES = 7.0
"""A chronic fault is over once this many failures would have been expected, and none came: a chance of 0.1 %."""


class RecentResults(msgspec.Struct):
    """One location's results for a service since a recent failure: ``[second, successes, failures]`` for each second."""

    seconds: list[tuple[float, int, int]] = []

    def add(self, at: float, successes: int, failures: int) -> None:
        """Count results whose probes started at ``at``."""
        second = float(floor(at))
        if self.seconds and self.seconds[-1][0] == second:
            _, earlier_successes, earlier_failures = self.seconds.pop()
            successes, failures = successes + earlier_successes, failures + earlier_failures
        self.seconds.append((second, successes, failures))

    def forget_before(self, at: float) -> bool:
        """Drop older results, and return whether a failure is left."""
        self.seconds = [counts for counts in self.seconds if counts[0] >= at]
        return any(failures for _, _, failures in self.seconds)

    def attempts_since(self, at: float) -> int:
        """Return the number of probes that started in the second of ``at`` or later."""
        return sum(successes + failures for second, successes, failures in self.seconds if second >= floor(at))

    def partial_failure_since(self, at: float, span_seconds: float) -> float | None:
        """Return the first failure's second if 5 % of the probes failed, some in each of the last three spans."""
        now = floor(at)
        recent = [counts for counts in self.seconds if 0 <= now - counts[0] < SPANS * span_seconds]
        failed = [second for second, _, failures in recent if failures]
        failures = sum(counts[2] for counts in recent)
        attempts = failures + sum(counts[1] for counts in recent)
        is_spread = len({(now - second) // span_seconds for second in failed}) == SPANS
        return (
            min(failed) if is_spread and failures >= max(MIN_PARTIAL_FAILURES, MIN_PARTIAL_RATIO * attempts) else None
        )


class ChronicTest(msgspec.Struct, array_like=True):
    """The mixture Shiryaev–Roberts test of :mod:`cfa.statistics.evidence`, for the planned probes of one service.

    It counts only isolated failures, because the failures of one blip are not independent. ``successes`` were counted
    since the latest failure. ``failures`` holds the latest ones, each with its time, its location and the successes
    before it.
    """

    successes: int = 0
    scores: list[float] = []
    failures: list[tuple[float, str, int]] = []

    def add_failure(self, at: float, location: str, allowed: float) -> float:
        """Count a failure and return the evidence against the failure ratio ``allowed``."""
        allowed = max(allowed, 1e-9)
        suspected = alternatives(allowed)
        scores = []
        for ratio, score in zip(suspected, self.scores or [0.0] * len(suspected), strict=True):
            log_factor = min(-1e-12, log1p(-ratio) - log1p(-allowed))
            factor, shrunk = exp(log_factor), exp(log_factor * self.successes)
            after_successes = score * shrunk + factor * (1 - shrunk) / (1 - factor)
            scores.append(min(CEILING, (1 + after_successes) * ratio / allowed))
        self.failures = [*self.failures[1 - KEPT_FAILURES :], (at, location, self.successes)]
        self.scores, self.successes = scores, 0
        return sum(scores) / len(scores)

    def failure_ratio(self, latest: int = KEPT_FAILURES) -> float:
        """Return the failure ratio between the first and the last of the latest failures; 0 if there is only one."""
        gaps = [successes + 1 for _, _, successes in self.failures[-latest:][1:]]
        return len(gaps) / sum(gaps) if gaps else 0.0

    def deserves_page(self, allowed: float, latest: int, voters: int, quorum: int | None) -> bool:
        """Return whether the latest failures spend the budget fast, and come from enough locations."""
        by_location = Counter(location for _, location, _ in self.failures[-latest:])
        involved = sum(4 * count >= max(by_location.values()) for count in by_location.values())
        return self.failure_ratio(latest) >= PAGE_BURN_RATE * allowed and involved >= locations_needed(voters, quorum)

    def is_clean(self, quiet_seconds: float) -> bool:
        """Return whether an hour without failure had enough successes to show that the failure ratio has fallen."""
        ratio = self.failure_ratio()
        is_shown = not ratio or self.successes * ratio >= EXPECTED_FAILURES or quiet_seconds >= MAX_CLEAN_SECONDS
        return quiet_seconds >= CLEAN_SECONDS and self.successes > 0 and is_shown
