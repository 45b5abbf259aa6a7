"""Hold the evidence that all of a service's alerts share: its locations' votes, and its past outages (pure)."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field

import msgspec

from cfa.config.policy import BACKFILL_SECONDS
from cfa.detectors.checks.alert import Alert, AlertKind, Failure, TargetKey
from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.history import OutageHistory
from cfa.detectors.checks.results import UNLISTED_CHECK, CheckResults, FailureEffect, ServiceResults
from cfa.detectors.checks.target import Target, locations_needed
from cfa.detectors.checks.vote import GRACE_SECONDS
from cfa.incidents.removal import IN_FLIGHT_SECONDS
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.model.subject import Subject
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import CutOff

KEPT_RECENT_FAILURES = 32
MAX_SAMPLE_SECONDS = 300.0
"""One failure of a rare check must not count for hours beside checks that run often."""


@dataclass(slots=True)
class Environment:
    """The settings and the attendance that all monitors share."""

    false_pages_per_year: float
    """One service's allowance for the chronic test."""
    removed: Mapping[str, float] = field(default_factory=dict)
    """The time of removal of each ``endpoint=CHECK`` that has left the configuration."""
    burn_severity: Callable[[str], Severity | None] = lambda _: None
    """Return the severity of the optional burn-rate rules that a service meets."""
    owners: Mapping[str, str] = field(default_factory=dict)
    """The service of each configured check."""
    locations: Collection[str] = ()
    """The configured locations, if they are known."""
    attendance: Attendance = field(default_factory=Attendance)

    def removed_at(self, check: str) -> float | None:
        """Return when a check was removed from the configuration, or None if it was not."""
        return self.removed.get(f"endpoint={check}")

    def is_removed(self, check: str, last_at: float) -> bool:
        """Return whether a check whose latest probe started at ``last_at`` was removed, and is no longer probed."""
        removed_at = self.removed_at(check)
        return removed_at is not None and last_at < removed_at + IN_FLIGHT_SECONDS


class VotesState(msgspec.Struct, array_like=True):
    """The stored form of :class:`ServiceVotes`."""

    checks: dict[str, CheckResults] = {}
    history: OutageHistory = msgspec.field(default_factory=OutageHistory)
    suspects: list[TargetKey] = []
    recent_failures: list[Failure] = []


class ServiceVotes:
    """The evidence about one service. ``suspects`` are the targets with recent failures; only they need counting.

    ``late_downtime`` holds outages from late results that need no message, until the detector has recorded them.
    """

    __slots__ = ("environment", "history", "late_downtime", "recent_failures", "results", "service", "suspects")

    def __init__(self, service: MonitoredService, environment: Environment, state: VotesState) -> None:
        self.service = service
        self.environment = environment
        self.results = ServiceResults(service, state.checks)
        self.history = state.history
        self.recent_failures = state.recent_failures
        self.suspects = self.targets(state.suspects)
        self.late_downtime: list[Alert] = []

    def stored(self) -> VotesState:
        """Return the state to store in a snapshot."""
        return VotesState(self.results.checks, self.history, list(self.suspects), self.recent_failures)

    def targets(self, keys: Collection[TargetKey]) -> dict[TargetKey, Target]:
        """Return those of these targets that have results."""
        return {key: target for key in keys if (target := self.results.get(key))}

    def page_after(self, at: float) -> float:
        """Return the downtime in seconds after which the service pages now."""
        seconds, _ = page_after(self.service, had_short_outage=self.history.had_short_outage(at))
        return seconds

    def record_failure(self, subject: Subject, failure: Failure) -> FailureEffect:
        """Record a failure, and return what it did to its location's vote."""
        example = failure.example
        effect = self.results.record_failure(
            subject, example.host, example.at, self.environment.attendance.is_host_living
        )
        self.results.record_duration(subject.check, failure.seconds)
        self.suspects |= self.targets([failure.target])
        self.recent_failures = [*self.recent_failures, failure][-KEPT_RECENT_FAILURES:]
        return effect

    def count(self, key: TargetKey, now: float) -> Target:
        """Count the votes on a suspect target, and return it."""
        target = self.suspects[key]
        target.evaluate(now, self.results.timing(key.check), self.service.quorum, self.environment.attendance)
        return target

    # --- Is a result news? ---

    def is_current(self, check: str, started_at: float, now: float) -> bool:
        """Return whether a probe has just ended."""
        return now - started_at <= self.results.timing(check).timeout_seconds + BACKFILL_SECONDS

    def was_spooled(self, check: str, started_at: float, now: float) -> bool:
        """Return whether a result was held up, so that other locations' later results may have overtaken it."""
        is_delayed = now - started_at > self.results.timing(check).timeout_seconds + GRACE_SECONDS
        return is_delayed or started_at < self.environment.attendance.watched_since

    def is_down_now(self, check: str, target: Target, now: float) -> bool:
        """Return whether a down target's failures are the present. Nobody is paged for the past.

        They are if one has just ended, or if no later result is due yet and none can be waiting in a spool.
        """
        if self.environment.is_removed(check, target.last_at):
            return False
        timing = self.results.timing(check)
        attendance = self.environment.attendance
        failing = {name: vote for name, vote in target.votes.items() if vote.is_down and attendance.is_living(name)}
        failed_at = max((vote.failed_at for vote in failing.values()), default=NEVER)
        # One location's later failure does not count if the others have not agreed with it within an interval.
        if failed_at - target.down_until > timing.interval_seconds:
            failed_at = target.down_until
        if self.is_current(check, failed_at, now):
            return True
        is_next_result_due = now - failed_at > timing.overdue_seconds
        return not is_next_result_due and all(attendance.is_caught_up(location) for location in failing)

    # --- Alerts ---

    def new_alert(self, kind: AlertKind, started_at: float, location: str = "") -> Alert:
        """Return an alert that has counted the failures since ``started_at``, of one ``location`` or else of all."""
        severity: Severity = "page" if kind == "outage" else "ticket"
        alert = Alert(service=self.service.name, kind=kind, started_at=started_at, location=location, severity=severity)
        # An outage starts when the last location of the quorum fails. The others' failures come a moment earlier.
        counted_from = started_at - 1.0
        for failure in self.recent_failures:
            is_own = not location or failure.location == location
            if is_own and failure.example.at >= counted_from:
                alert.counts.add_failure(failure)
        return alert

    def add_target(self, alert: Alert, key: TargetKey) -> None:
        """Add a target to an alert's failing ones."""
        if key in alert.targets:
            return
        target = self.results.get(key)
        alert.downtime.widen_scope(key.check, key.address, target.zone if target else None)
        self.set_targets(alert, [*alert.targets, key])

    def sample(self, alert: Alert, failures: Iterable[Failure]) -> None:
        """Count planned probes' failures as the downtime of an alert in which only some fail."""
        shortest_interval = min((check.interval_seconds for check in self.service.checks.values()), default=0.0)
        max_seconds = max(shortest_interval, MAX_SAMPLE_SECONDS)
        for failure in failures:
            target = self.results.get(failure.target)
            if not failure.is_planned or target is None or failure.example.at < alert.started_at:
                continue
            check = self.service.checks.get(failure.target.check, UNLISTED_CHECK)
            seconds = min(check.interval_seconds, max_seconds) / check.address_count
            quorum = locations_needed(target.voters, self.service.quorum)
            alert.downtime.sample(failure.target.check, failure.location, failure.example.at, seconds, quorum)

    def set_targets(self, alert: Alert, keys: list[TargetKey]) -> None:
        """Replace an alert's failing targets, unless none would be left."""
        if not keys or keys == alert.targets:
            return
        alert.targets = keys
        # Naming the scope takes time. A pending alert keeps its first one until it fires.
        if alert.has_fired or not alert.scope:
            self.update_scope(alert)

    def update_scope(self, alert: Alert) -> None:
        """Name an alert's scope."""
        if alert.kind == "location":
            alert.scope = {"observer_zone": alert.location}
            return
        failing = set(alert.targets)
        # Targets whose first failure is not yet confirmed count too, or a total outage would first page for one address.
        if alert.kind == "outage":
            failing |= {key for key, target in self.suspects.items() if target.is_undecided}
        alert.scope = self.results.scope_of(failing)

    def fire(self, alert: Alert, reason: str) -> None:
        """Make an alert notify."""
        alert.fire(reason)
        self.update_scope(alert)

    # --- Forgetting ---

    def clear_suspects(self, keep: Collection[TargetKey], now: float) -> None:
        """Stop counting the votes on targets that are healthy again, or have no recent results."""
        cleared = [key for key, target in self.suspects.items() if key not in keep and not _is_suspect(target, now)]
        for key in cleared:
            del self.suspects[key]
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
        """Return when the results of a check stopped, if it was removed or moved to another service."""
        removed_at = self.environment.removed_at(check)
        if removed_at is not None and last_at < removed_at + IN_FLIGHT_SECONDS <= now:
            return removed_at + IN_FLIGHT_SECONDS
        # A canary with an older configuration may go on probing it. Then it ends when those results stop.
        owner = self.environment.owners.get(check, self.service.name)
        has_left = removed_at is not None or owner != self.service.name
        unknown_from = last_at + self.results.timing(check).unknown_seconds
        if has_left and now > unknown_from:
            return unknown_from
        return None

    def drop(self, key: TargetKey) -> None:
        """Forget a target."""
        self.results.drop(key)
        self.suspects.pop(key, None)

    def forget_failures(self, cut_off: CutOff) -> set[str]:
        """Forget the failures and outages of a centre that was cut off, and return its locations."""
        self.history.forget(cut_off.since, cut_off.until)
        self.recent_failures = [
            each for each in self.recent_failures if not cut_off.covers(each.example.host, each.example.at)
        ]
        locations = set()
        for _, target in self.results.targets():
            locations |= {location for location, vote in target.votes.items() if vote.host in cut_off.hosts}
        return locations


def _is_suspect(target: Target, now: float) -> bool:
    if target.is_down:
        return True
    if target.voters == 0:
        return False
    hosts = (host for vote in target.votes.values() for host in vote.host_votes)
    return any(host.is_down or now - host.failed_at < RECOVERY_SECONDS for host in hosts)
