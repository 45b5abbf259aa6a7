"""Pass the findings about checks and traffic to one monitor for each service, and its alerts on to grouping (pure).

A service's monitor decides when the service has an alert. Grouping (:mod:`cfa.alerts.grouping.groups`) then turns the
alerts into incidents. When an alert of checks ends, its downtime goes into the uptime record.

The code for each service runs behind a fault barrier, ``faults``, which reports an exception and lets the other
services go on.
"""

from collections.abc import Collection, Sequence
from typing import Any

import msgspec

from cfa.alerts.grouping.describe import IncidentWriter, recorded_outage
from cfa.alerts.grouping.group import GroupsState
from cfa.alerts.grouping.groups import IncidentGroups
from cfa.alerts.grouping.retracting import retract_closed, retract_open
from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.alert_figures import AlertFigures, figures_of
from cfa.alerts.per_service.current import CurrentAlerts
from cfa.alerts.per_service.monitor import MonitorState, ServiceMonitor
from cfa.alerts.per_service.monitors import Monitors
from cfa.alerts.per_service.slow_alerts import SlowAlerts
from cfa.alerts.per_service.traffic_alerts import TrafficAlerts
from cfa.config import CfaConfig
from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.detector import CheckDetector, CheckFinding
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.triage import Triage
from cfa.statistics.objective import Objective
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.recorder import OpenTime, UptimeRecorder
from fivenines_core.model.placement import IsGone
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.series import CutOff

SECONDS_PER_MONITOR = 0.002
"""The pause between two evaluations grows by this with each failing service, which bounds their cost.

An alert that fires or ends does not wait for it.
"""
MAX_PAUSE_SECONDS = 2.0
PRUNE_SECONDS = 600.0


class _StoredAlerts(msgspec.Struct):
    """The section ``checks`` of a snapshot: the alerts, and the votes and watched time that must match them."""

    monitors: dict[ServiceName, MonitorState] = {}
    groups: GroupsState = msgspec.field(default_factory=GroupsState)
    attendance: Attendance = msgspec.field(default_factory=Attendance)
    evaluated_at: Timestamp = NEVER
    pruned_at: Timestamp = NEVER
    watched: WatchedTime = msgspec.field(default_factory=WatchedTime)
    open_times: dict[ServiceName, list[OpenTime]] = {}
    parts_over_budget: dict[ServiceName, set[str]] = {}
    open_outages: list[RecordedOutage] = []
    """The downtime of the open alerts. ``load`` ignores it; :mod:`cfa.services.reading` reads it from the snapshot."""


class ServiceAlerts:
    """The alerts of all services. A healthy service costs only the recording of its results."""

    stored_type = _StoredAlerts

    def __init__(self, config: CfaConfig, checks: CheckDetector, recorder: UptimeRecorder, triage: Triage) -> None:
        self._inventory = config.inventory
        self._environment = checks.environment
        self._recorder = recorder
        self.monitors = Monitors(checks)
        self.traffic = TrafficAlerts(config, self.monitors, triage)
        self.slow = SlowAlerts(config, self.monitors, triage)
        self.current = CurrentAlerts(self.monitors, triage)
        self._faults = triage.faults
        objective = Objective(config.objectives.default, config.objectives.tables)
        writer = IncidentWriter(config.region, config.inventory, objective, self._figures_of)
        self.groups = IncidentGroups(config.inventory, triage, writer, self.monitors.healthy_at)
        self._ended: list[Alert] = []
        """The ended alerts that have yet to be grouped and recorded. If that raises, they stay for the next step."""
        self._evaluated_at = NEVER
        self._pruned_at = NEVER

    # --- Checks ---

    def follow_checks(self, findings: Sequence[CheckFinding], at: float) -> list[IncidentEvent]:
        """Apply the findings of one report of a canary host, and return the resulting incident events."""
        has_news = self._apply_findings(findings, at)
        if at - self._pruned_at >= PRUNE_SECONDS:
            self._prune(at)
            has_news = True  # pruning may end the alerts of removed checks

        pause = min(MAX_PAUSE_SECONDS, SECONDS_PER_MONITOR * len(self.monitors.active))
        is_evaluation_due = at - self._evaluated_at >= pause
        if is_evaluation_due:
            self._evaluated_at = at
            for name, monitor in self.monitors.active.items():
                self._faults.run(f"service {name}", monitor.evaluate, at)
        # Group after each evaluation, and at once if an alert has fired or ended.
        if self._ended or (self.monitors.active and (is_evaluation_due or has_news)):
            return self.regroup(at)
        return []

    def _apply_findings(self, findings: Sequence[CheckFinding], at: float) -> bool:
        """Pass each finding to its service's monitor, and return whether an alert has fired or ended."""
        has_news = False
        for finding in findings:
            service = finding.probed.service
            monitor = self.monitors.of(service)
            try:
                self._apply_finding(monitor, finding, at)
            except Exception as error:  # noqa: BLE001 -- the barrier reports it
                self._faults.handle(f"service {service}", error)
            if service in self.monitors.active and monitor.has_news:
                has_news = True
        return has_news

    def _apply_finding(self, monitor: ServiceMonitor, finding: CheckFinding, at: float) -> None:
        probed = finding.probed
        if finding.successes:
            monitor.record_successes(
                probed, finding.host, finding.second, finding.successes, is_planned=finding.is_planned, now=at
            )
        for failure in finding.failures:
            self.monitors.active[probed.service] = monitor
            monitor.record_failure(probed, failure, at)

    # --- Incidents and downtime ---

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed incidents."""
        return self.groups.incidents(self.monitors.alerts())

    def regroup(self, at: float) -> list[IncidentEvent]:
        """Turn the monitors' alerts into incident events, and record the downtime of those that have ended."""
        late = []  # alerts of known outages, for which delayed results have shown more downtime
        for name in sorted(self.monitors.active):
            monitor = self.monitors.active[name]
            if monitor.slow.alert:
                self._faults.run(f"service {name}", self.slow.share_incident, monitor, at)
            self._ended += monitor.take_ended()
            for outage in self._outages(monitor.take_ended_members()):
                self._recorder.record_outage(outage)
            late += monitor.take_late_downtime()
            if monitor.is_quiet:
                del self.monitors.active[name]
        events = self.groups.evaluate(self.monitors.alerts(), self._ended, at)
        for outage in self._outages(self._ended):
            self._recorder.record_outage(outage)
        self._ended = []
        # The recorder adds only the late downtime that it lacks, and that no open outage covers either.
        for outage in self._outages(late):
            still_open = self.open_outages_of(outage.service)
            self._recorder.record_late(outage, still_open)
        return events

    def _outages(self, alerts: list[Alert]) -> list[RecordedOutage]:
        """Return the downtime of these alerts."""
        outages = []
        for alert in alerts:
            # A service that is slow, or that only one location cannot reach, is not down. The downtime of traffic
            # comes from the ledger. A joint alert's checks have alerts of their own, its members, which are recorded.
            if alert.kind in ("location", "slow") or alert.traffic:
                continue
            try:
                outages.append(recorded_outage(alert, self.monitors.now()))
            except Exception as error:  # noqa: BLE001 -- the barrier reports it
                self._faults.handle(f"service {alert.service}", error)
        return outages

    def open_outages(self) -> list[RecordedOutage]:
        """Return the downtime of the open alerts, up to the latest report of a canary."""
        return [outage for name in sorted(self.monitors.active) for outage in self.open_outages_of(name)]

    def open_outages_of(self, service: str) -> list[RecordedOutage]:
        """Return the downtime of one service's open alerts."""
        monitor = self.monitors.of(service)
        outages = self._outages(monitor.alerts)
        if joint := monitor.joint.alert:
            for outage in self._outages(monitor.members):
                outages.append(msgspec.structs.replace(outage, incident=joint.incident_id))
        return outages

    def _prune(self, at: float) -> None:
        self._pruned_at = at
        self.groups.prune(at)
        self._recorder.prune()
        self._environment.attendance.forget_silent()
        for name, monitor in list(self.monitors.known.items()):
            monitor.prune(at)
            if not monitor.results.checks and name not in self.monitors.active and name not in self._inventory.services:
                del self.monitors.known[name]

    def _figures_of(self, alert: Alert) -> AlertFigures:
        return figures_of(alert, self.monitors.known.get(alert.service), self._recorder, self.monitors.now())

    # --- Corrections and operators ---

    def retract(self, cut_off: CutOff, at: float) -> list[IncidentEvent]:
        """Undo the false alerts of a cut-off, and announce at once what the other locations saw instead."""
        self._recorder.retract(cut_off)
        events = retract_closed(self.groups.registry, cut_off, at)
        false_alerts = []
        for monitor in self.monitors.known.values():
            false_alerts += monitor.retract(cut_off)
        real_alerts = self.monitors.alerts()
        events += retract_open(self.groups.registry, cut_off, false_alerts, real_alerts, at)
        for monitor in self.monitors.active.values():
            monitor.evaluate(at)
        return events + self.regroup(at)

    def forget_locations(self, is_gone: IsGone) -> None:
        """Forget the latest results of the locations that no longer run a check, so that they no longer count."""
        for monitor in self.monitors.known.values():
            monitor.results.forget_votes(is_gone)

    def resolve(self, incident_id: str, reason: str, at: float, services: Collection[str] = ()) -> list[IncidentEvent]:
        """End an incident's alerts for an operator: those of ``services``, or else all. It closes with the last one."""
        alerts = [alert for alert in self.monitors.alerts() if alert.incident_id == incident_id]
        if not alerts:  # no monitor has an alert to close, so only grouping can still hold the incident
            return self.groups.resolve(incident_id, reason, at)
        if services:
            alerts = [alert for alert in alerts if alert.service in services]
        for alert in alerts:
            monitor = self.monitors.known[alert.service]
            if alert.was_slow and monitor.slow.alert and monitor.has_slow_page_failed:
                monitor.close(monitor.slow.alert, reason, at)
            monitor.close(alert, reason, at)
        return self.regroup(at)

    # --- Snapshots ---

    def state(self) -> _StoredAlerts:
        """Return the state to store in a snapshot."""
        return _StoredAlerts(
            monitors={name: monitor.stored() for name, monitor in self.monitors.known.items()},
            groups=self.groups.registry.state,
            attendance=self._environment.attendance,
            evaluated_at=self._evaluated_at,
            pruned_at=self._pruned_at,
            watched=self._recorder.watched,
            open_times=self._recorder.open_times,
            parts_over_budget=self._recorder.parts_over_budget,
            open_outages=self.open_outages(),
        )

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        stored = msgspec.convert(state, _StoredAlerts)
        self.groups.registry.state = stored.groups
        self._environment.attendance = stored.attendance
        self._evaluated_at = stored.evaluated_at
        self._pruned_at = stored.pruned_at
        self._recorder.watched = stored.watched
        self._recorder.open_times = stored.open_times
        self._recorder.parts_over_budget = stored.parts_over_budget
        self.monitors.known = {}
        self.monitors.active = {}
        for name, monitor_state in stored.monitors.items():
            monitor = self.monitors.add(name, monitor_state)
            # Note the checks whose configured addresses have changed since the snapshot.
            monitor.results.record_moves(stored.attendance.reported_at)
