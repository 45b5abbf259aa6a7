"""Decide when a low rate of failures that lasts gets a ticket or a page, and when that ends (pure).

Only *isolated* failures count: those of a planned probe that no outage follows. The test is in
:mod:`cfa.detectors.checks.rates`.
"""

import msgspec

from cfa.config.policy import SECONDS_PER_YEAR
from cfa.detectors.checks.alert import RECOVERED, Alert, Failure, Signal, TargetKey
from cfa.detectors.checks.location import MIN_LOCATION_SECONDS
from cfa.detectors.checks.rates import FAILURES_TO_OPEN, KEPT_FAILURES, ChronicTest
from cfa.detectors.checks.target import GRACE_SECONDS
from cfa.detectors.checks.votes import ServiceVotes
from fivenines_core.wire.incident import Severity


class ChronicRule(msgspec.Struct, array_like=True):
    """One service's chronic alert, if it has one. ``isolated`` is a failure that counts unless an outage follows it."""

    alert: Alert | None = None
    test: ChronicTest = msgspec.field(default_factory=ChronicTest)
    isolated: Failure | None = None

    def record_first_failure(self, votes: ServiceVotes, failure: Failure) -> None:
        """Take a planned probe's failure that follows a success, unless it belongs to an outage that is over."""
        # The timeouts of an outage still arrive after the successes that ended it.
        is_of_outage = failure.example.at < votes.history.recorded_until or _follows_failure(votes, failure)
        if self.isolated is None and not is_of_outage:
            self.isolated = failure

    def evaluate(self, votes: ServiceVotes, now: float) -> list[Alert]:
        """Count a failure that has proved to be isolated. Return the alert if it ends."""
        ended = []
        if (alert := self.alert) and self.test.is_clean(now - alert.counts.last_failure_at):
            alert.end(Signal.RECOVERED, alert.counts.last_failure_at, RECOVERED)
            ended.append(alert)
            self.reset()
        if (failure := self.isolated) and now - failure.example.at > _seconds_to_confirm(votes, failure, now):
            self.isolated = None
            if votes.results.get(failure.target):
                self._count(votes, failure)
        return ended

    def reset(self) -> None:
        """Forget the alert, which has ended, and its evidence."""
        self.alert, self.test = None, ChronicTest()

    def apply_burn_rates(self, votes: ServiceVotes, key: TargetKey) -> None:
        """Open or escalate the alert if the service meets one of the optional burn-rate rules."""
        if severity := votes.environment.burn_severity(votes.service.name):
            self._report(votes, severity, "burn_rate", key)

    def _count(self, votes: ServiceVotes, failure: Failure) -> None:
        test, service, allowed = self.test, votes.service, 1.0 - votes.service.objective
        evidence = test.add_failure(failure.example.at, failure.location, allowed)
        threshold = (service.probes_per_second or 1.0) * SECONDS_PER_YEAR / votes.environment.false_pages_per_year
        if evidence >= threshold and (self.alert is None or len(test.failures) == KEPT_FAILURES):
            latest, target = KEPT_FAILURES if self.alert else FAILURES_TO_OPEN, votes.results.get(failure.target)
            pages = test.deserves_page(allowed, latest, target.voters if target else 1, service.quorum)
            test.failures = test.failures[-latest:]
            if self.alert is None:
                self.alert = votes.new_alert("chronic", test.failures[0][0])
                self.alert.counts.attempts += sum(successes for _, _, successes in test.failures[1:])
            self._report(votes, "page" if pages else "ticket", "chronic_failures", failure.target)
        self.apply_burn_rates(votes, failure.target)

    def _report(self, votes: ServiceVotes, severity: Severity, reason: str, key: TargetKey) -> None:
        alert = self.alert = self.alert or votes.new_alert("chronic", votes.recent_failures[-1].example.at)
        votes.add_target(alert, key)
        if not alert.has_fired:
            votes.sample(alert, votes.recent_failures)
        if not alert.has_fired or severity == "page":
            alert.severity = severity
            votes.fire(alert, reason)


def _follows_failure(votes: ServiceVotes, failure: Failure) -> bool:
    """Return whether the planned probe before this one failed too, although later successes overtook both."""
    timing, at = votes.results.timing(failure.target[0]), failure.example.at
    since = at - min(1.5 * timing.interval_seconds, timing.timeout_seconds)
    return any(
        other.is_planned and other.target == failure.target and since <= other.example.at < at
        for other in votes.recent_failures
    )


def _seconds_to_confirm(votes: ServiceVotes, failure: Failure, now: float) -> float:
    """Return the time after which a failure would have become an outage, if it were one."""
    timing, target = votes.results.timing(failure.target[0]), votes.results.get(failure.target)
    if target and (vote := target.votes.get(failure.location)) and vote.is_down:
        return timing.unknown_seconds  # its next probe or the other locations may yet agree
    retried = 2 * timing.timeout_seconds + GRACE_SECONDS
    is_timeout = any(target.up_since is None for target in votes.suspects.values())
    return max(retried if is_timeout else 0.0, min(votes.page_after(now), MIN_LOCATION_SECONDS))
