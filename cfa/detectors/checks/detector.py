"""Pass the results of checks to one monitor for each service, and their alerts on to grouping (pure)."""

from collections.abc import Callable
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.detectors.checks.alert import Alert, Failure
from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.describe import IncidentWriter, recorded_outage
from cfa.detectors.checks.groups import GroupsState, IncidentGroups
from cfa.detectors.checks.journey_runs import JourneyRuns
from cfa.detectors.checks.monitor import MonitorState, ServiceMonitor
from cfa.detectors.checks.record import RecordedOutage, UptimeRecorder, WatchedTime
from cfa.detectors.checks.results import StillHealthy
from cfa.detectors.checks.status import ServiceStatus
from cfa.detectors.checks.votes import Environment
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.triage import Triage
from cfa.statistics.objective import Objective
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.placement import IsGone, Placement
from fivenines_core.model.subject import Subject, subject_of
from fivenines_core.wire.attributes import BODY, REDIRECTED_TO, STEPS, response_headers
from fivenines_core.wire.incident import FailureExample, Severity
from fivenines_core.wire.observation import Connection, Level, Observation, Outcome
from fivenines_core.wire.series import CutOff, FeedEntry, Reading
from fivenines_core.wire.steps import decode_steps

SECONDS_PER_MONITOR, MAX_EVALUATION_SECONDS = 0.002, 2.0
"""The pause between two evaluations grows with the number of failing services, which bounds their cost.

An alert that fires or ends does not wait for it.
"""
PRUNE_SECONDS = 600.0


class _StoredState(msgspec.Struct):
    monitors: dict[str, MonitorState] = {}
    groups: GroupsState = msgspec.field(default_factory=GroupsState)
    attendance: Attendance = msgspec.field(default_factory=Attendance)
    evaluated_at: float = 0.0
    pruned_at: float = 0.0
    watched: WatchedTime = msgspec.field(default_factory=WatchedTime)
    open_outages: list[RecordedOutage] = []
    """For programs that read the engine's file."""


class CheckDetector:
    """The detector for checks. A healthy service costs only the recording of its results."""

    def __init__(
        self, config: CfaConfig, triage: Triage, burn_severity: Callable[[str], Severity | None] = lambda _: None
    ) -> None:
        self._inventory, self._placement = config.inventory, Placement(config.inventory)
        self._objective = Objective(config.objectives.default, config.objectives.tables)
        false_pages = config.false_pages_each / max(1, len(config.inventory.services))
        owners = {check: name for name, service in config.inventory.services.items() for check in service.checks}
        self._environment = Environment(
            false_pages, config.removed, burn_severity, owners, frozenset(config.inventory.locations)
        )
        self.groups = IncidentGroups(
            config.inventory,
            triage,
            IncidentWriter(config.region, config.inventory, self._objective, self._still_healthy, self._now),
            self._healthy_at,
        )
        self.faults = triage.faults
        self.recorder = UptimeRecorder(config.inventory)
        self.journey_runs = JourneyRuns(owners)
        self._monitors: dict[str, ServiceMonitor] = {}
        self._active: dict[str, ServiceMonitor] = {}
        """The monitors that are not quiet."""
        self._evaluated_at = self._pruned_at = 0.0

    def monitor(self, name: str) -> ServiceMonitor:
        """Return a service's monitor, creating it if it is new."""
        return self._monitors.get(name) or self._add_monitor(name, MonitorState())

    def _add_monitor(self, name: str, state: MonitorState) -> ServiceMonitor:
        service = self._inventory.services.get(name) or MonitoredService(
            name=name, objective=1.0 - self._objective.allowed(name)
        )
        monitor = self._monitors[name] = ServiceMonitor(service, self._environment, state)
        if not monitor.is_quiet:
            self._active[name] = monitor
        return monitor

    def step(self, entry: FeedEntry, at: float) -> list[IncidentEvent]:
        """Apply the entry of a canary host, and return the resulting incident events."""
        self._environment.attendance.record_report(entry.host, entry.zone, at)
        self.recorder.record_report(at)
        readings, has_failures = entry.readings, any(reading.failures for reading in entry.readings)
        has_news = False
        for reading in sorted(readings, key=lambda reading: reading.at) if has_failures else readings:
            if (subject := subject_of(reading.series)) and not self._placement.excludes(subject.check, entry.zone):
                monitor = self.monitor(subject.service)
                try:
                    self._ingest(monitor, subject, reading, entry.host, at)
                except Exception as error:  # noqa: BLE001 -- the barrier reports it
                    self.faults.handle(f"service {subject.service}", error)
                has_news = has_news or (subject.service in self._active and monitor.has_news)
        if at - self._pruned_at >= PRUNE_SECONDS:
            self._prune(at)
            has_news = True
        is_due = at - self._evaluated_at >= min(MAX_EVALUATION_SECONDS, SECONDS_PER_MONITOR * len(self._active))
        if is_due:
            self._evaluated_at = at
            for name, monitor in self._active.items():
                self.faults.run(f"service {name}", monitor.evaluate, at)
        return self._group(at) if self._active and (is_due or has_news) else []

    def _ingest(self, monitor: ServiceMonitor, subject: Subject, reading: Reading, host: str, at: float) -> None:
        is_planned = reading.series.level is Level.ATTEMPT
        if reading.failures:
            self.journey_runs.record(subject.check, subject.location, reading.failures, at)
        second = float(min(reading.at, int(at)))
        if successes := reading.counts.get(Outcome.SUCCESS):
            self.recorder.record_result(subject.service, subject.check, second, at)
            monitor.record_successes(subject, host, second, successes, is_planned=is_planned, now=at)
            if len(reading.counts) == 1:
                return
        for observation in _failures_of(reading):
            self._active[subject.service] = monitor
            self.recorder.record_result(subject.service, subject.check, second, at)
            monitor.record_failure(subject, _to_failure(subject, observation, host, at, is_planned=is_planned), at)

    def _group(self, at: float) -> list[IncidentEvent]:
        ended, late = [], []
        for name in sorted(self._active):
            monitor = self._active[name]
            ended += monitor.ended
            late += monitor.votes.late_downtime
            monitor.ended, monitor.votes.late_downtime = [], []
            if monitor.is_quiet:
                del self._active[name]
        events = self.groups.evaluate(self._alerts(), ended, at)
        for outage in self._outages(ended):
            self.recorder.record_outage(outage)
        for outage in self._outages(late):
            self.recorder.record_late(outage, self._outages(self.monitor(outage.service).alerts))
        return events

    def _outages(self, alerts: list[Alert]) -> list[RecordedOutage]:
        def record(alert: Alert) -> list[RecordedOutage]:
            return [] if alert.location else [recorded_outage(alert, self._now())]

        return [outage for alert in alerts for outage in self.faults.run(f"service {alert.service}", record, alert)]

    def open_outages(self) -> list[RecordedOutage]:
        """Return the downtime of the open alerts, up to the latest report of a canary."""
        return self._outages(self._alerts())

    def _now(self) -> float:
        return self._environment.attendance.reported_at

    def _prune(self, at: float) -> None:
        self._pruned_at = at
        self.groups.prune(at)
        self.recorder.prune()
        self._environment.attendance.forget_silent()
        for monitor in self._monitors.values():
            monitor.prune(at)
        self._monitors = {
            name: monitor for name, monitor in self._monitors.items() if monitor.results.checks or name in self._active
        }

    def _still_healthy(self, alert: Alert) -> StillHealthy:
        monitor = self._monitors.get(alert.service)
        if monitor is None:
            return StillHealthy()
        return monitor.results.still_healthy(alert.targets, alert.started_at, self._now())

    def _healthy_at(self, alert: Alert) -> float:
        """Return the latest good result of a failing target from before the alert began, or 0 if there is none."""
        results = self.monitor(alert.service).results
        votes = (vote for key in alert.targets if (target := results.get(key)) for vote in target.votes.values())
        return min(alert.started_at, max((vote.good_at for vote in votes), default=0.0))

    def _alerts(self) -> list[Alert]:
        return [alert for name in sorted(self._active) for alert in self._active[name].alerts]

    def retract(self, cut_off: CutOff, at: float) -> list[IncidentEvent]:
        """Undo what a centre without a network caused, and announce at once what the other locations saw instead."""
        self.recorder.retract(cut_off)
        events = self.groups.retract_closed(cut_off, at)
        false_alerts = [alert for monitor in self._monitors.values() for alert in monitor.retract(cut_off)]
        events += self.groups.retract_open(cut_off, false_alerts, self._alerts(), at)
        for monitor in self._active.values():
            monitor.evaluate(at)
        return events + self._group(at)

    def forget_locations(self, is_gone: IsGone) -> None:
        """Take away the votes of the locations that no longer run a check."""
        for monitor in self._monitors.values():
            monitor.results.forget_votes(is_gone)

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident for an operator. There are no events if it is not one of this detector's."""
        alerts = [alert for alert in self._alerts() if alert.incident_id == incident_id]
        for alert in alerts:
            self._monitors[alert.service].close(alert, reason, at)
        return self._group(at) if alerts else self.groups.resolve(incident_id, reason, at)

    def adopt(self, incident: Incident, alerts: list[Alert]) -> Incident:
        """Take over an open incident and its alerts from an older snapshot, and return the incident."""
        self._active |= {alert.service: self.monitor(alert.service) for alert in alerts}
        return self.groups.adopt(incident, [self._active[alert.service].adopt(alert) for alert in alerts])

    def status(self, service: str, at: float) -> ServiceStatus | None:
        """Return a service's state by its checks, or None if none of them has a result."""
        monitor = self._monitors.get(service)
        return monitor.status(at) if monitor else None

    def is_failing(self, incident: Incident, service: str, since: float) -> bool:
        """Return whether a service's alert in an incident fails now, as shown by a probe that started ``since`` then."""
        alerts = self._active[service].alerts if service in self._active else ()
        return any(
            alert.incident_id == incident.id and alert.is_failing and alert.counts.last_failure_at >= since
            for alert in alerts
        )

    def is_watched(self, incident: Incident, service: str, at: float) -> bool:
        """Return whether recent probes show a service's outage. One whose locations are silent explains no other."""
        monitor = self.monitor(service)
        checks = [check for alert in monitor.alerts for check, _ in alert.targets]
        oldest = at - max((monitor.results.timing(check).unknown_seconds for check in checks), default=0.0)
        return self.is_failing(incident, service, oldest)

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed incidents."""
        return self.groups.incidents(self._alerts())

    def state(self) -> _StoredState:
        """Return the state to store in a snapshot."""
        monitors = {name: monitor.stored() for name, monitor in self._monitors.items()}
        return _StoredState(
            monitors,
            self.groups.state,
            self._environment.attendance,
            self._evaluated_at,
            self._pruned_at,
            self.recorder.watched,
            self.open_outages(),
        )

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        stored = msgspec.convert(state, _StoredState)
        self._monitors, self._active, self.groups.state = {}, {}, stored.groups
        self._evaluated_at, self._pruned_at = stored.evaluated_at, stored.pruned_at
        self._environment.attendance, self.recorder.watched = stored.attendance, stored.watched
        for name, monitor_state in stored.monitors.items():
            self._add_monitor(name, monitor_state).results.record_moves(stored.attendance.reported_at)


def _failures_of(reading: Reading) -> list[Observation]:
    """Return a reading's failures in order. If a canary had to drop their details, one stands for each outcome."""
    series, failures = reading.series, [failure for failure in reading.failures if failure.outcome.is_bad]
    return sorted(failures, key=lambda failure: failure.at) or [
        Observation(
            at=float(reading.at),
            endpoint=series.endpoint or "",
            connection=series.connection or Connection.FRESH,
            operation=series.operation,
            table=series.table,
            outcome=outcome,
            reason=outcome.value,
        )
        for outcome, count in reading.counts.items()
        if count and outcome.is_bad
    ]


def _to_failure(subject: Subject, observation: Observation, host: str, now: float, *, is_planned: bool) -> Failure:
    attributes = observation.attributes or {}
    example = FailureExample(
        at=min(float(observation.at), now),
        host=host,
        reason=observation.reason,
        endpoint=subject.check,
        operation=str(observation.operation),
        request_id=observation.request_id,
        address=observation.address,
        status=observation.status,
        detail=observation.detail,
        asked=observation.asked,
        body=attributes.get(BODY),
        headers=response_headers(attributes) or None,
        redirected_to=attributes.get(REDIRECTED_TO),
        steps=decode_steps(attributes.get(STEPS, "")) or None,
    )
    is_wrong, phase = observation.outcome is Outcome.WRONG_ANSWER, observation.phase and str(observation.phase)
    target, seconds = (subject.check, subject.address or ""), min(observation.total_ms / 1000, now - example.at)
    return Failure(target, subject.location, is_planned, is_wrong, phase, example, seconds)
