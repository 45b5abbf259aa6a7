"""Recognise a service that fails some of its probes without being down (pure).

:class:`RecentResults` finds a *partial failure*, a high rate of failures, within seconds by a fixed rule.
:class:`ChronicTest` finds a *chronic* failure, a low rate that lasts, by a statistical test that is updated with each
failure.
"""

from collections import Counter
from math import exp, floor, log1p
from typing import NamedTuple

import msgspec

from cfa.detectors.checks.target import locations_needed
from cfa.statistics.evidence import CEILING, alternatives
from fivenines_core.wire.marks import Timestamp

SPANS = 3
"""A partial failure needs a failed probe in each of this many consecutive periods, which are called *spans*.

With spans of 10 s, each third of the last 30 s must hold a failure. A single short burst therefore does not count.
"""
MIN_PARTIAL_RATIO = 0.05
MIN_PARTIAL_FAILURES = 4
"""The least number of failures in those spans together.

Three would be too few: at one probe a second, a failure rate of 0.5 % would put a failure into each of three spans by
chance every few days.
"""

KEPT_FAILURES = 20
"""The number of latest failures that the chronic test keeps to estimate the failure rate."""
FAILURES_TO_OPEN = 5
"""The number of latest failures from which the rate is estimated when an alert opens."""
BURST_SECONDS = 45.0
BURST_FAILURES = 10
"""Fewer failures than this, within so short a time, are a burst and not yet a rate that lasts."""
BURST_GAP_SECONDS = 600.0
"""A failure that lies further back than this is no part of a burst, and does not show that the burst has lasted."""
PAGE_BURN_RATE = 14.4
"""A chronic fault pages if it spends the error budget this many times too fast: 2 % of it in an hour."""
CLEAN_SECONDS = 3_600.0
"""A chronic fault is over only after at least this long without a failure."""
MAX_CLEAN_SECONDS = 86_400.0
"""After this long without a failure, a single success is enough to end a chronic fault."""
EXPECTED_FAILURES = 7.0
"""A chronic fault is over once this many failures would have been expected, and none came: a chance of 0.1 %."""


class SecondCounts(NamedTuple):
    """The results whose probes started in one second."""

    second: Timestamp
    successes: int
    failures: int


class RecentResults(msgspec.Struct):
    """One location's results for a service since a recent failure."""

    seconds: list[SecondCounts] = []

    @property
    def has_failures(self) -> bool:
        """True if one of the results is a failure."""
        return any(counts.failures for counts in self.seconds)

    def add(self, at: float, *, successes: int = 0, failures: int = 0) -> None:
        """Count results whose probes started at ``at``."""
        second = float(floor(at))
        if self.seconds and self.seconds[-1].second == second:
            earlier = self.seconds.pop()
            successes += earlier.successes
            failures += earlier.failures
        self.seconds.append(SecondCounts(second, successes, failures))

    def forget_before(self, at: float) -> None:
        """Drop older results."""
        self.seconds = [counts for counts in self.seconds if counts.second >= at]

    def attempts_since(self, at: float) -> int:
        """Return the number of probes that started in the second of ``at`` or later."""
        return sum(counts.successes + counts.failures for counts in self.seconds if counts.second >= floor(at))

    def failures_since(self, at: float) -> int:
        """Return the number of failed probes that started in the second of ``at`` or later."""
        return sum(counts.failures for counts in self.seconds if counts.second >= floor(at))

    def partial_failure_since(self, at: float, span_seconds: float) -> float | None:
        """Return the second in which a partial failure began, or None if there is none at ``at``.

        In the last three spans of ``span_seconds``, at least four probes and 5 % of all probes must have failed, and
        each span must hold a failure.
        """
        this_second = floor(at)
        recent = [counts for counts in self.seconds if 0 <= this_second - counts.second < SPANS * span_seconds]
        failures = sum(counts.failures for counts in recent)
        attempts = failures + sum(counts.successes for counts in recent)
        if failures < max(MIN_PARTIAL_FAILURES, MIN_PARTIAL_RATIO * attempts):
            return None
        failed_seconds = [counts.second for counts in recent if counts.failures]
        spans_with_failures = {(this_second - second) // span_seconds for second in failed_seconds}
        if len(spans_with_failures) < SPANS:
            return None
        return min(failed_seconds)


class IsolatedFailure(NamedTuple):
    """A failure that no outage followed, with the number of successes since the previous isolated failure."""

    at: Timestamp
    location: str
    successes_before: int
    successes_while_held: int = 0
    """The successes that the test leaves out, because they came while a failure was *held*.

    The caller holds each failure for a while before it counts it as isolated, to see whether an outage follows.
    """


class ChronicTest(msgspec.Struct, array_like=True):
    """A sequential test of whether a service's probes fail more often than its objective allows.

    It is the mixture Shiryaev–Roberts test of :mod:`cfa.statistics.evidence`. It keeps a score for each of several
    suspected failure ratios. Each probe adds 1 to a score, and then multiplies the score by how much likelier the
    probe's result is under the suspected ratio than under the allowed ratio. The mean score is the evidence.

    The test needs independent results. It therefore counts only probes on the regular schedule, not retries, and only
    isolated failures, not those of a short outage.
    """

    successes: int = 0
    """The successes since the latest failure. The caller counts them here, and ``add_failure`` applies them."""
    scores: list[float] = []
    """One score for each suspected failure ratio. The list is empty until the first failure."""
    failures: list[IsolatedFailure] = []
    """The latest ``KEPT_FAILURES``."""
    successes_while_held: int = 0
    """The successes since the latest counted failure that the test leaves out (see ``IsolatedFailure``)."""

    def add_failure(self, at: float, location: str, allowed: float) -> float:
        """Count a failure and return the evidence against the failure ratio ``allowed``."""
        allowed = max(allowed, 1e-9)  # an objective of 100 % allows 0, by which the scores cannot be divided
        suspected_ratios = alternatives(allowed)
        old_scores = self.scores or [0.0] * len(suspected_ratios)
        self.scores = [
            _score_after_failure(score, self.successes, suspected, allowed)
            for suspected, score in zip(suspected_ratios, old_scores, strict=True)
        ]
        failure = IsolatedFailure(at, location, self.successes, self.successes_while_held)
        self.failures = [*self.failures, failure][-KEPT_FAILURES:]
        self.successes_while_held = 0
        self.successes = 0
        return sum(self.scores) / len(self.scores)

    def recent_failures(self) -> list[IsolatedFailure]:
        """Return the latest failure, and those shortly before it."""
        latest = self.failures[-1]
        return [failure for failure in self.failures if latest.at - failure.at <= BURST_GAP_SECONDS]

    def is_burst(self) -> bool:
        """Return whether the latest failures came close together, and are too few to show more than a bad moment."""
        recent = self.recent_failures()
        are_close_together = recent[-1].at - recent[0].at < BURST_SECONDS
        return are_close_together and 1 < len(recent) < BURST_FAILURES

    def failure_ratio(self, latest: int = KEPT_FAILURES) -> float:
        """Return the failure ratio over the most recent failures, or 0 if there are fewer than two.

        ``latest`` is how many failures to use. The first of them only marks the start of the period, and is not
        counted.
        """
        after_first = self.failures[-latest:][1:]
        if not after_first:
            return 0.0
        successes = sum(failure.successes_before for failure in after_first)
        return len(after_first) / (len(after_first) + successes)

    def deserves_page(self, allowed: float, latest: int, voters: int, quorum: int | None) -> bool:
        """Return whether the most recent failures spend the budget fast, and come from enough locations.

        ``allowed`` is the failure ratio that the objective allows, and ``latest`` is how many failures to use.
        ``voters`` is the number of locations with a current result, and ``quorum`` how many of them must see failures;
        None means a majority.
        """
        by_location = Counter(failure.location for failure in self.failures[-latest:])
        # A location counts if it has at least a quarter of the worst one's failures. A stray failure is not enough.
        worst_count = max(by_location.values(), default=0)
        involved = sum(count >= worst_count / 4 for count in by_location.values())
        burns_fast = self.failure_ratio(latest) >= PAGE_BURN_RATE * allowed
        return burns_fast and involved >= locations_needed(voters, quorum)

    def is_clean(self, quiet_seconds: float) -> bool:
        """Return whether a chronic fault is over, after ``quiet_seconds`` without a failure.

        That takes an hour, and enough successes to show that the failure ratio has fallen: 700 after a ratio of 1 %.
        """
        if quiet_seconds < CLEAN_SECONDS or self.successes == 0:
            return False
        ratio = self.failure_ratio()
        # Two cases need no more successes: there is no ratio to compare with, or a day has passed. A check that runs
        # rarely might otherwise never collect enough of them.
        if ratio == 0 or quiet_seconds >= MAX_CLEAN_SECONDS:
            return True
        return self.successes * ratio >= EXPECTED_FAILURES


def _score_after_failure(score: float, successes: int, suspected: float, allowed: float) -> float:
    """Return the score for the ratio ``suspected`` after so many successes, and then one failure."""
    # Each success turns a score s into (s + 1) * factor. The whole run of them sums as a geometric series.
    # The factor is (1 - suspected) / (1 - allowed). It is kept just below 1, because the sum divides by 1 - factor.
    log_factor = min(-1e-12, log1p(-suspected) - log1p(-allowed))
    factor = exp(log_factor)
    factor_of_run = exp(log_factor * successes)
    after_successes = score * factor_of_run + factor * (1 - factor_of_run) / (1 - factor)
    after_failure = (1 + after_successes) * suspected / allowed
    return min(CEILING, after_failure)
