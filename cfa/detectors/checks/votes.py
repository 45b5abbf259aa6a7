"""Hold the evidence that all of a service's alerts share: its locations' votes, and its past outages (pure).

The rules of :mod:`cfa.alerts.per_service.monitor` read :class:`ServiceVotes` to open and end the service's alerts.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

import msgspec

from cfa.config.policy import BACKFILL_SECONDS, GRACE_SECONDS
from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.history import OutageHistory
from cfa.detectors.checks.rates import SPANS
from cfa.detectors.checks.results import CheckResults, FailureEffect, ServiceResults
from cfa.detectors.checks.target import Target, TargetKey
from cfa.incidents.removal import IN_FLIGHT_SECONDS
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.model.resources import ProbedTarget
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import CutOff

KEPT_RECENT_FAILURES = 32
"""So many of a service's latest failures are always kept."""
MAX_RECENT_FAILURES = 512
"""The most failures that are kept, including older ones that may yet count as the downtime of a partial failure."""


@dataclass(slots=True)
class Environment:
    """The settings and the record of reporting canaries, shared by the monitors of all services."""

    false_pages_per_year: float
    """How often in a year the statistical test for chronic failures may raise a false alarm about one service."""
    removed: Mapping[str, float] = field(default_factory=dict)
    """When each check was removed from the configuration. The key is ``endpoint=`` followed by the check's name."""
    burn_severity: Callable[[str], Severity | None] = lambda _: None
    """Return a severity if the named service spends its error budget too fast, by the optional burn-rate rules."""
    owners: Mapping[str, str] = field(default_factory=dict)
    """The service of each configured check."""
    locations: Collection[str] = ()
    """The configured locations, if they are known."""
    attendance: Attendance = field(default_factory=Attendance)
    """When each canary host and location last reported. Those that have reported recently are called living."""

    def removed_at(self, check: str) -> float | None:
        """Return when a check was removed from the configuration, or None if it was not."""
        return self.removed.get(f"endpoint={check}")

    def is_removed(self, check: str, last_at: float) -> bool:
        """Return whether a check whose latest probe started at ``last_at`` was removed, and is no longer probed."""
        removed_at = self.removed_at(check) if self.removed else None  # mostly empty, which saves making the key
        return removed_at is not None and last_at < removed_at + IN_FLIGHT_SECONDS


class VotesState(msgspec.Struct, array_like=True):
    """The stored form of :class:`ServiceVotes`."""

    checks: dict[str, CheckResults] = {}
    history: OutageHistory = msgspec.field(default_factory=OutageHistory)
    suspects: list[TargetKey] = []
    recent_failures: list[FailedProbe] = []


class ServiceVotes:
    """The evidence about one service. ``suspects`` are the targets with recent failures; only they need counting."""

    __slots__ = ("environment", "history", "recent_failures", "results", "service", "suspects")

    def __init__(self, service: MonitoredService, environment: Environment, state: VotesState) -> None:
        self.service = service
        self.environment = environment
        self.results = ServiceResults(service, state.checks)
        self.history = state.history
        self.recent_failures = state.recent_failures
        self.suspects = self.targets(state.suspects)

    def stored(self) -> VotesState:
        """Return the state to store in a snapshot."""
        return VotesState(self.results.checks, self.history, list(self.suspects), self.recent_failures)

    def targets(self, keys: Collection[TargetKey]) -> dict[TargetKey, Target]:
        """Return those of these targets that have results."""
        return {key: target for key in keys if (target := self.results.get(key))}

    def page_after(self, at: float) -> float:
        """Return the downtime in seconds after which the service pages now."""
        seconds, _reason = page_after(self.service, had_short_outage=self.history.had_short_outage(at))
        return seconds

    def span_seconds(self, at: float) -> float:
        """Return the length of one span of the rule for partial failures: ``page_after``, but at least one interval.

        In a partial failure only some probes fail. It is recognised by a failure in each of three consecutive spans.
        """
        interval = min((check.interval_seconds for check in self.service.checks.values()), default=1.0)
        return max(1.0, self.page_after(at), interval)

    def record_failure(self, probed: ProbedTarget, failure: FailedProbe) -> FailureEffect:
        """Record a failure, and return what it did to its location's vote."""
        probe = failure.example
        effect = self.results.record_failure(probed, probe.host, probe.at, self.environment.attendance.is_host_living)
        self.results.record_duration(probed.check, failure.seconds)
        self.suspects |= self.targets([failure.target])
        self._remember(failure)
        return effect

    def _remember(self, failure: FailedProbe) -> None:
        """Add a failure to ``recent_failures``, and drop those that no alert will need."""
        failures = [*self.recent_failures, failure]
        earlier = failures[:-KEPT_RECENT_FAILURES]
        latest = failures[-KEPT_RECENT_FAILURES:]
        # A partial failure is recognised only after three spans. The scheduled probes that have failed by then count
        # as its downtime, but retries do not.
        at = failure.example.at
        partial_since = at - SPANS * self.span_seconds(at)
        still_needed = [each for each in earlier if each.is_planned and each.example.at >= partial_since]
        self.recent_failures = [*still_needed, *latest][-MAX_RECENT_FAILURES:]

    def count(self, key: TargetKey, now: float) -> Target:
        """Count the votes on a suspect target, and return it."""
        target = self.suspects[key]
        target.evaluate(now, self.results.timing(key.check), self.service.quorum, self.environment.attendance)
        return target

    # --- Telling current results from late ones ---

    def is_current(self, check: str, started_at: float, now: float) -> bool:
        """Return whether a probe that began at ``started_at`` can have ended within the last ``BACKFILL_SECONDS``."""
        return now - started_at <= self.results.timing(check).timeout_seconds + BACKFILL_SECONDS

    def was_spooled(self, check: str, started_at: float, now: float) -> bool:
        """Return whether a result was held up in a spool, a canary's queue of unsent results.

        Later results from other locations may have overtaken such a result.
        """
        is_delayed = now - started_at > self.results.timing(check).timeout_seconds + GRACE_SECONDS
        # The end of the latest time in which no canary's reports arrived at all.
        reports_resumed_at = self.environment.attendance.watched_since
        return is_delayed or started_at < reports_resumed_at

    def is_down_now(self, check: str, target: Target, now: float) -> bool:
        """Return whether a target that was counted as down is still down now. Nobody is paged for a past outage.

        The target is still down if a failed probe has just ended. It is also still down if the next result is not due
        yet, and no failing location can have a newer result that it has yet to send.
        """
        if self.environment.is_removed(check, target.last_at):
            return False
        timing = self.results.timing(check)
        attendance = self.environment.attendance
        failing = {name: vote for name, vote in target.votes.items() if vote.is_down and attendance.is_living(name)}
        failed_at = max((vote.failed_at for vote in failing.values()), default=NEVER)
        # A failure that comes more than an interval after enough locations (a quorum) last failed together lacks their
        # agreement, so it does not show that the outage goes on.
        quorum_failed_at = target.down_until
        if failed_at - quorum_failed_at > timing.interval_seconds:
            failed_at = quorum_failed_at
        if self.is_current(check, failed_at, now):
            return True
        is_next_result_due = now - failed_at > timing.overdue_seconds
        return not is_next_result_due and all(attendance.is_caught_up(location) for location in failing)

    # --- Forgetting ---

    def clear_suspects(self, keep: Collection[TargetKey], now: float) -> None:
        """Remove the suspects that are healthy again or have no recent results, except for those in ``keep``."""
        cleared = [key for key, target in self.suspects.items() if key not in keep and not _is_suspect(target, now)]
        for key in cleared:
            del self.suspects[key]
        # A slow failure lengthens the timeout assumed for its check. Once the check has no suspect left, a duration of
        # zero restores the configured timeout.
        for check in {key.check for key in cleared}:
            if all(key.check != check for key in self.suspects):
                self.results.record_duration(check, 0.0)

    def forget_old_locations(self, key: TargetKey, target: Target, now: float) -> None:
        """Forget the old votes of locations that are not configured."""
        configured = self.environment.locations
        if not configured:
            return
        oldest = now - self.results.timing(key.check).unknown_seconds
        for location, vote in list(target.votes.items()):
            if location not in configured and vote.last_at < oldest:
                del target.votes[location]

    def removed_since(self, check: str, last_at: float, now: float) -> float | None:
        """Return when the results of a check stopped, if it was removed or moved to another service; otherwise None.

        ``last_at`` is the start of its latest probe.
        """
        # Usually the probes stop with the removal, and only the results that were on their way still arrive. The check
        # is gone once the time for those has passed, if no probe has started later.
        removed_at = self.environment.removed_at(check)
        if removed_at is not None:
            last_arrival_at = removed_at + IN_FLIGHT_SECONDS
            if last_at < last_arrival_at <= now:
                return last_arrival_at
        # A canary with an older configuration may go on probing the check. The check then counts as gone only once its
        # latest result is too old to say anything.
        owner = self.environment.owners.get(check, self.service.name)
        has_left = removed_at is not None or owner != self.service.name
        too_old_from = last_at + self.results.timing(check).unknown_seconds
        if has_left and now > too_old_from:
            return too_old_from
        return None

    def drop(self, key: TargetKey) -> None:
        """Forget a target."""
        self.results.drop(key)
        self.suspects.pop(key, None)

    def forget_failures(self, cut_off: CutOff) -> set[str]:
        """Forget the failures and outages of a cut-off, and return the locations of the canary hosts that it concerns.

        A cut-off is a time in which the central fivenines machine had lost its own network, so that the failures seen
        by the canary hosts on that machine say nothing about the service.
        """
        self.history.forget(cut_off.since, cut_off.until)
        self.recent_failures = [
            each for each in self.recent_failures if not cut_off.covers(each.example.host, each.example.at)
        ]
        locations = set()
        for _, target in self.results.targets():
            locations |= {location for location, vote in target.votes.items() if vote.host in cut_off.hosts}
        return locations


def _is_suspect(target: Target, now: float) -> bool:
    """Return whether a target is down, or one of the canary hosts that probe it fails or has only just failed.

    A target that is not down is no suspect once no location has a recent result for it.
    """
    if target.is_down:
        return True
    if target.voters == 0:
        return False
    host_votes = (host_vote for vote in target.votes.values() for host_vote in vote.host_votes)
    return any(vote.is_down or now - vote.failed_at < RECOVERY_SECONDS for vote in host_votes)
