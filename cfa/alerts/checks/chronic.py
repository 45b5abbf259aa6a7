"""Decide when a low rate of failures that lasts gets a ticket or a page, and when that ends (pure).

An example of such a chronic failure is a service that is never down, but fails one probe in 200 all day. Only
*isolated* failures count: failures of a *planned* probe (a scheduled one, not a retry) that no outage follows. The
statistical test is in :mod:`cfa.detectors.checks.rates`.

An overload often begins with such failures, and then *grows* into an outage, which continues the chronic alert.

``votes`` holds the service's recent results. ``failure.example`` holds the details of a failed probe, such as its
start.
"""

import msgspec

from cfa.alerts.checks import from_votes
from cfa.alerts.checks.location import MIN_LOCATION_SECONDS
from cfa.alerts.model.alert import Alert, Signal
from cfa.config.policy import GRACE_SECONDS, SECONDS_PER_YEAR
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.rates import FAILURES_TO_OPEN, KEPT_FAILURES, ChronicTest
from cfa.detectors.checks.target import Target, TargetKey
from cfa.detectors.checks.votes import ServiceVotes
from cfa.incidents.recovery_reasons import RECOVERED
from fivenines_core.wire.incident import LEARNED_LATE, Severity
from fivenines_core.wire.marks import NEVER, Timestamp

MISSING_FAILURES = 10
"""The failure is over once so many probes in a row have succeeded that this many would have failed at its rate."""
GROWTH_SECONDS = 3_600.0
"""A chronic failure that was reported longer than this before an outage has a cause of its own, and outlasts it."""
WORSE_FACTOR = 5
WORSE_SHARE = 0.5
"""After a page, a share of failures counts as worse once it is ``WORSE_FACTOR`` times as high or reaches this."""


class ChronicRule(msgspec.Struct, array_like=True):
    """One service's chronic alert, if it has one, and the test that collects the evidence for it.

    ``isolated`` is a recent failure that has not been counted yet. The service's monitor clears it if an outage
    follows. Otherwise ``evaluate`` counts it.
    """

    alert: Alert | None = None
    test: ChronicTest = msgspec.field(default_factory=ChronicTest)
    isolated: FailedProbe | None = None
    paged_share: float = 0.0
    """The share of failed probes that the alert's page has reported. It is 0 before the page, and after a recovery."""
    opened_at: Timestamp = NEVER
    """The time of the failure that opened the alert. The alert's start may be a stray failure of days before."""

    def known_share(self, key: TargetKey) -> float:
        """Return the share of a target's probes that must fail before the outage rule pages for a partial failure.

        A lower share is no news to whoever has this alert's page. Without such a page, the result is 0.
        """
        if self.alert is None or key not in self.alert.targets:
            return 0.0
        return min(WORSE_FACTOR * self.paged_share, WORSE_SHARE)

    def has_grown_into(self, outage: Alert) -> bool:
        """Return whether an outage is the same fault as the chronic alert, only worse."""
        if self.alert is None or outage.started_at - self.opened_at > GROWTH_SECONDS:
            return False
        chronic_checks = {key.check for key in self.alert.targets}
        return any(key.check in chronic_checks for key in outage.targets)

    def page_during(self, ended: Alert) -> Alert | None:
        """Return the chronic alert if it has paged for the time of an outage that was learned of late.

        In an overload, a few timeouts in a row often arrive after the next success. They need no ticket of their own.
        """
        alert = self.alert
        if alert is None or ended.end_reason != LEARNED_LATE or not alert.incident_id:
            return None
        is_covered = alert.severity == "page" and alert.is_failing and alert.started_at <= ended.started_at
        return alert if is_covered and self.has_grown_into(ended) else None

    def record_planned_successes(self, count: int) -> None:
        """Count successes towards the number between one failure and the next."""
        if self.isolated is None:
            self.test.successes += count
        else:
            # The test would count these as having come before the failure that is being held.
            self.test.successes_while_held += count

    def record_first_failure(self, votes: ServiceVotes, failure: FailedProbe) -> None:
        """Keep a planned probe's failure that follows a success in ``isolated``, unless it is part of a past outage."""
        # The timeouts of an outage still arrive after the successes that ended it.
        last_outage_ended_at = votes.history.recorded_until
        is_of_outage = failure.example.at < last_outage_ended_at or _follows_failure(votes, failure)
        if self.isolated is None and not is_of_outage:
            self.isolated = failure

    def evaluate(self, votes: ServiceVotes, now: float) -> list[Alert]:
        """Count a failure that has proved to be isolated. Return the alert if it ends."""
        ended = []
        alert = self.alert
        if alert and self.test.is_clean(quiet_seconds=now - alert.counts.last_failure_at):
            ended_at = alert.counts.last_failure_at
            alert.end(Signal.RECOVERED, ended_at, RECOVERED)
            ended.append(alert)
            self.reset()
        elif alert:
            _follow_recovery(alert)
            if not alert.is_failing:
                self.paged_share = 0.0

        failure = self.isolated
        if failure and now - failure.example.at > _seconds_to_confirm(votes, failure, now):
            self.isolated = None
            if target := votes.results.get(failure.target):  # its check may have been removed meanwhile
                self._count(votes, failure, target)
        return ended

    def reset(self) -> None:
        """Forget the alert, which has ended, and its evidence."""
        self.alert = None
        self.test = ChronicTest()
        self.paged_share = 0.0

    def apply_burn_rates(self, votes: ServiceVotes, key: TargetKey) -> None:
        """Open the alert, or raise it to a page, if the service meets one of the optional burn-rate rules.

        A burn-rate rule is met when the service spends its error budget a given number of times too fast.
        """
        if severity := votes.environment.burn_severity(votes.service.name):
            self._report(votes, severity, "burn_rate", key)

    def _count(self, votes: ServiceVotes, failure: FailedProbe, target: Target) -> None:
        """Add an isolated failure to the test, and open or raise the alert if the evidence is strong enough."""
        service = votes.service
        allowed_ratio = 1.0 - service.objective
        evidence = self.test.add_failure(failure.example.at, failure.location, allowed_ratio)
        # Without a real problem, the test's evidence reaches a threshold of N at most once in N probes on average. So
        # the threshold is the number of probes for each false alarm that is allowed.
        probes_per_year = (service.probes_per_second or 1.0) * SECONDS_PER_YEAR
        threshold = probes_per_year / votes.environment.false_pages_per_year
        # A ticket opens on a few failures. It becomes a page only once many have given a better estimate of the rate.
        if self.alert is None:
            sample_size = max(FAILURES_TO_OPEN, len(self.test.recent_failures()))
            has_enough_failures = not self.test.is_burst()
        else:
            sample_size = KEPT_FAILURES
            has_enough_failures = len(self.test.failures) == KEPT_FAILURES

        if evidence >= threshold and has_enough_failures:
            deserves_page = self.test.deserves_page(allowed_ratio, sample_size, target.voters, service.quorum)
            self.test.failures = self.test.failures[-sample_size:]
            if self.alert is None:
                self.alert = self._alert_from_test(votes)
            is_first_page = deserves_page and self.alert.severity != "page"
            if is_first_page:
                self.paged_share = self.alert.counts.failures / max(1, self.alert.counts.attempts)
            self._report(votes, "page" if deserves_page else "ticket", "chronic_failures", failure.target)
        self.apply_burn_rates(votes, failure.target)

    def _alert_from_test(self, votes: ServiceVotes) -> Alert:
        """Return an alert that starts at the test's first failure, with the successes since then among its attempts."""
        first, *later = self.test.failures
        alert = from_votes.new_alert(votes, "chronic", first.at)
        alert.counts.attempts += sum(each.successes_before for each in later)
        alert.counts.attempts += sum(each.successes_while_held for each in self.test.failures)
        return alert

    def _report(self, votes: ServiceVotes, severity: Severity, reason: str, key: TargetKey) -> None:
        """Add the target to the alert, and fire it or raise it to a page. Create the alert if there is none."""
        if self.alert is None:
            latest_failure = votes.recent_failures[-1]
            self.alert = from_votes.new_alert(votes, "chronic", latest_failure.example.at)
        alert = self.alert
        from_votes.add_target(votes, alert, key)
        if not alert.has_fired:
            self.opened_at = votes.recent_failures[-1].example.at
            # Count the failures that led to the alert as its downtime.
            from_votes.sample(votes, alert, votes.recent_failures)
        # A ticket may become a page, but never the reverse.
        if not alert.has_fired or severity == "page":
            alert.severity = severity
            from_votes.fire(votes, alert, reason)


def _follow_recovery(alert: Alert) -> None:
    """Mark the service as working after enough successes in a row. Its alert stays open for much longer.

    If one probe in 200 had failed, that takes 2,000 successes, among which ``MISSING_FAILURES`` would be expected.
    """
    counts = alert.counts
    failure_share = counts.failures / max(1, counts.attempts - counts.successes_since)
    has_recovered = counts.successes_since * failure_share >= MISSING_FAILURES
    alert.is_failing = not has_recovered
    alert.recovered_at = counts.last_failure_at if has_recovered else None


def _follows_failure(votes: ServiceVotes, failure: FailedProbe) -> bool:
    """Return whether the target's previous planned probe failed too, so that this failure is not isolated.

    A failure can seem to follow a success because results arrive out of order. If the probes of 12:00:00 and 12:00:01
    both time out after 5 s, the success of 12:00:02 arrives before either failure.
    """
    timing = votes.results.timing(failure.target.check)
    at = failure.example.at
    # One and a half intervals reach back to the previous planned probe, but not to the one before it. A probe that
    # began more than a timeout earlier had ended before this one began, so its result was not out of order.
    since = at - min(1.5 * timing.interval_seconds, timing.timeout_seconds)
    return any(
        other.is_planned and other.target == failure.target and since <= other.example.at < at
        for other in votes.recent_failures
    )


def _seconds_to_confirm(votes: ServiceVotes, failure: FailedProbe, now: float) -> float:
    """Return how long to wait for an outage to follow a failure, before the failure counts as isolated."""
    timing = votes.results.timing(failure.target.check)
    target = votes.results.get(failure.target)
    vote = target.votes.get(failure.location) if target else None
    # If the location has had no success since the failure, its next probe or the other locations may still confirm an
    # outage. Then wait for as long as its vote stays valid, which is ``unknown_seconds``.
    if vote and vote.is_down:
        return timing.unknown_seconds
    # Otherwise wait until an outage or a location alert could have fired, whichever takes less time.
    seconds = min(votes.page_after(now), MIN_LOCATION_SECONDS)
    # The suspects are the targets that failed recently. If one is not up again, its retry may take until its timeout
    # to show an outage.
    if any(suspect.up_since is None for suspect in votes.suspects.values()):
        return max(seconds, 2 * timing.timeout_seconds + GRACE_SECONDS)
    return seconds
