"""Hold the evidence that all of a service's alerts share: its locations' votes, and its past outages (pure)."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field

import msgspec

from cfa.config.policy import BACKFILL_SECONDS
from cfa.detectors.checks.alert import Alert, AlertKind, Failure, TargetKey
from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.history import OutageHistory
from cfa.detectors.checks.results import UNLISTED_CHECK, CheckResults, FailureEffect, ServiceResults
from cfa.detectors.checks.target import GRACE_SECONDS, Target, locations_needed
from cfa.incidents.removal import IN_FLIGHT_SECONDS
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.model.subject import Subject
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.series import CutOff

KEPT_RECENT_FAILURES = 32
MAX_SAMPLE_SECONDS = 300.0
"""One failure of a rare check must not count for hours beside checks that run often."""


@dataclass(slots=True)
class Environment:
    """The settings and the attendance that all monitors share.

    ``false_pages_per_year`` is one service's allowance for the chronic test. ``removed`` maps ``endpoint=CHECK`` to the
    time of its removal. ``burn_severity`` returns the severity of the optional burn-rate rules that a service meets.
    ``owners`` maps each configured check to its service, and ``locations`` are the configured ones, if known.
    """

    false_pages_per_year: float
    removed: Mapping[str, float] = field(default_factory=dict)
    burn_severity: Callable[[str], Severity | None] = lambda _: None
    owners: Mapping[str, str] = field(default_factory=dict)
    locations: Collection[str] = ()
    attendance: Attendance = field(default_factory=Attendance)

    def is_removed(self, check: str, last_at: float) -> bool:
        """Return whether a check whose latest probe started at ``last_at`` was removed, and is no longer probed."""
        return last_at < self.removed.get(f"endpoint={check}", float("-inf")) + IN_FLIGHT_SECONDS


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
        self.service, self.environment = service, environment
        self.results = ServiceResults(service, state.checks)
        self.history, self.recent_failures = state.history, state.recent_failures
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
        return page_after(self.service, had_short_outage=self.history.had_short_outage(at))[0]

    def record_failure(self, subject: Subject, failure: Failure) -> FailureEffect:
        """Record a failure, and return what it did to its location's vote."""
        host, at = failure.example.host, failure.example.at
        effect = self.results.record_failure(subject, host, at, self.environment.attendance.is_host_living)
        self.results.record_duration(subject.check, failure.seconds)
        self.suspects |= self.targets([failure.target])
        self.recent_failures = [*self.recent_failures[1 - KEPT_RECENT_FAILURES :], failure]
        return effect

    def count(self, key: TargetKey, now: float) -> Target:
        """Count the votes on a suspect target, and return it."""
        target = self.suspects[key]
        target.evaluate(now, self.results.timing(key[0]), self.service.quorum, self.environment.attendance)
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
        timing, attendance = self.results.timing(check), self.environment.attendance
        failing = {name: vote for name, vote in target.votes.items() if vote.is_down and attendance.is_living(name)}
        latest = max((vote.failed_at for vote in failing.values()), default=0.0)
        if latest - target.down_until > timing.interval_seconds:  # the other locations have not agreed since
            latest = target.down_until
        is_latest = now - latest <= timing.overdue_seconds and all(map(attendance.is_caught_up, failing))
        return is_latest or self.is_current(check, latest, now)

    # --- Alerts ---

    def new_alert(self, kind: AlertKind, started_at: float, location: str = "") -> Alert:
        """Return an alert that has counted the failures since ``started_at``."""
        severity: Severity = "page" if kind == "outage" else "ticket"
        alert = Alert(service=self.service.name, kind=kind, started_at=started_at, location=location, severity=severity)
        for failure in self.recent_failures:
            if failure.example.at >= started_at - 1.0 and location in ("", failure.location):
                alert.counts.add_failure(failure)
        return alert

    def add_target(self, alert: Alert, key: TargetKey) -> None:
        """Add a target to an alert's failing ones."""
        if key not in alert.targets:
            alert.downtime.widen_scope(*key, target.zone if (target := self.results.get(key)) else None)
            self.set_targets(alert, [*alert.targets, key])

    def sample(self, alert: Alert, failures: Iterable[Failure]) -> None:
        """Count planned probes' failures as the downtime of an alert in which only some fail."""
        shortest = min((check.interval_seconds for check in self.service.checks.values()), default=0.0)
        for failure in failures:
            name, at, target = failure.target[0], failure.example.at, self.results.get(failure.target)
            if failure.is_planned and target and at >= alert.started_at:
                check = self.service.checks.get(name, UNLISTED_CHECK)
                seconds = min(check.interval_seconds, max(shortest, MAX_SAMPLE_SECONDS)) / check.address_count
                needed = locations_needed(target.voters, self.service.quorum)
                alert.downtime.sample(name, failure.location, at, seconds, needed)

    def set_targets(self, alert: Alert, keys: list[TargetKey]) -> None:
        """Replace an alert's failing targets, unless none would be left."""
        if keys and keys != alert.targets:
            alert.targets = keys
            if alert.has_fired or not alert.scope:  # it is only needed once the alert fires
                self.update_scope(alert)

    def update_scope(self, alert: Alert) -> None:
        """Name an alert's scope. Targets whose first failure is not yet confirmed count too."""
        unconfirmed = [key for key, target in self.suspects.items() if target.is_undecided]
        failing = {*alert.targets, *(unconfirmed if alert.kind == "outage" else ())}
        alert.scope = {"observer_zone": alert.location} if alert.location else self.results.scope_of(failing)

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
        for check in {check for check, _ in cleared} - {check for check, _ in self.suspects} if cleared else ():
            self.results.record_duration(check, 0.0)

    def forget_old_locations(self, key: TargetKey, target: Target, now: float) -> None:
        """Forget the old votes of locations that are not configured."""
        if locations := self.environment.locations:
            oldest = now - self.results.timing(key[0]).unknown_seconds
            for name in [
                name for name, vote in target.votes.items() if name not in locations and vote.last_at < oldest
            ]:
                del target.votes[name]

    def removed_since(self, check: str, last_at: float, now: float) -> float | None:
        """Return when the results of a check stopped, if it was removed or moved to another service."""
        environment, name = self.environment, self.service.name
        removed_at = environment.removed.get(f"endpoint={check}")
        if removed_at is not None and last_at < removed_at + IN_FLIGHT_SECONDS <= now:
            return removed_at + IN_FLIGHT_SECONDS
        is_elsewhere = removed_at is not None or environment.owners.get(check, name) != name
        overdue_at = last_at + self.results.timing(check).unknown_seconds
        return overdue_at if is_elsewhere and now > overdue_at else None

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
        votes = (item for _, target in self.results.targets() for item in target.votes.items())
        return {location for location, vote in votes if vote.host in cut_off.hosts}


def _is_suspect(target: Target, now: float) -> bool:
    hosts = (host for vote in target.votes.values() for host in vote.members)
    is_recent = any(host.is_down or now - host.failed_at < RECOVERY_SECONDS for host in hosts)
    return target.is_down or (target.voters > 0 and is_recent)
