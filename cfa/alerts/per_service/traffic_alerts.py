"""Pass the reports about traffic to the services' monitors (pure).

Failing requests go to the service's joint alert (:mod:`cfa.alerts.traffic.joint`). Standing errors, and requests that
have stopped without paging, each go to a ticket of their own.
"""

from collections import defaultdict
from collections.abc import Callable, Collection
from math import inf

from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service import extent
from cfa.alerts.per_service.late_traffic import past_outages
from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.alerts.per_service.monitors import Monitors
from cfa.alerts.traffic.failure_scopes import muted_parts, routed_parts
from cfa.alerts.traffic.joint import JointRule
from cfa.config import CfaConfig
from cfa.detectors.traffic.model.report import StandingReport, StopReport, TrafficFailure, TrafficReport
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.incidents.triage import Triage
from fivenines_core.wire.marks import NEVER


class TrafficAlerts:
    """Takes the reports of the detector for traffic, and knows what operators have done about them."""

    def __init__(self, config: CfaConfig, monitors: Monitors, triage: Triage) -> None:
        self._monitors = monitors
        self._triage = triage
        self._inventory = config.inventory
        self._region = config.region
        self._routed_parts = routed_parts(config)
        self.callers: dict[str, list[str]] = defaultdict(list)
        """For each service, those that need it, directly or through others."""
        for name in config.inventory.services:
            for needed in config.inventory.dependencies_of(name):
                self.callers[needed].append(name)

    def follow_failures(self, service: str, report: TrafficReport, at: float) -> None:
        """Apply a report of failing requests to a service's alert. Regroup the alerts after a tick's reports."""
        monitor = self._monitors.of(service)
        self._monitors.active[service] = monitor
        monitor.follow_traffic(report, self._is_past(service, at), self._routed_parts[service], at)
        alert = monitor.joint.alert
        if alert and alert.severity == "page":
            checks = self._paging_checks(monitor, at)
            monitor.joint.follow_coverage(alert, report, checks, self._latest_news_at(alert, at), at)

    def follow_late_outage(self, service: str, report: TrafficReport, at: float) -> JointRule | None:
        """Announce an outage that was over before its counts arrived, unless people know of it.

        Return the temporary rule that holds its alert, with which the caller measures the outage's cost.
        """
        monitor = self._monitors.of(service)
        is_past = self._is_past(service, at)
        paging = [
            alert for alert in monitor.alerts if alert.severity == "page" and alert.has_fired and not alert.slowness
        ]
        # A failure that lasted into the time of an open page is a part of that page's outage.
        paging_since = min((alert.started_at for alert in paging), default=inf)
        if all(each.is_muted or is_past(each) or each.until > paging_since for each in report.failures):
            return None
        rule = JointRule()
        monitor.record_late_outage(rule.end_as_learned_late(service, report))
        self._monitors.active[service] = monitor
        return rule

    def _is_past(self, service: str, at: float) -> Callable[[TrafficFailure], bool]:
        """Return a test of whether a failure lies within a past outage or an ended mute, and so needs no alert.

        Counts arrive late, so such a failure may first be reported when all is over.
        """
        needed = [self._monitors.of(name) for name in sorted(self._inventory.dependencies_of(service))]
        past = past_outages(self._monitors.of(service), needed, self._triage.times_muted(service, at))
        return lambda failure: any(outage.explains(failure) for outage in past)

    def _paging_checks(self, monitor: ServiceMonitor, at: float) -> TotalFailure | None:
        """Return the member of a joint alert that would page by itself, if there is one."""
        for member in monitor.members:
            is_paging = member.has_fired and member.severity == "page" and member.recovered_at is None
            if is_paging and not self._triage.mutes_covering(affected_service(member), "page", at):
                since = member.unbroken_since or member.started_at
                return TotalFailure(
                    check=member.kind,  # it stands for all of the member's checks
                    since=since,
                    worked_at=self._monitors.healthy_at(member),
                    has_lasted=True,
                    seconds=member.down_seconds,
                )
        return None

    def _latest_news_at(self, alert: Alert, at: float) -> float:
        """Return the time of an alert's latest page, or of the latest update that said that it is worse."""
        status = self._triage.alert(alert.incident_id or "", alert.service)
        if status is None or not status.is_announced:
            return at  # its page is yet to come, and will say how things are then
        told_at = max(status.changed_at, status.worse_at)
        # A check that went down before the acknowledgement counts as news that people have had. They expect the
        # requests to fail with it.
        down = extent.total_failures(self._monitors.of(alert.service), alert, self._monitors.now())
        acknowledged_starts = [each.since for each in down if each.since <= (status.acknowledged_at or NEVER)]
        return max([told_at, *acknowledged_starts])

    def follow_healthy(self, service: str, at: float) -> None:
        """Apply a tick without failing requests.

        A flapping service's alert ends only once its recovery has lasted. Without canaries, these ticks are what shows
        that time has passed.
        """
        monitor = self._monitors.of(service)
        monitor.joint.take_failures(None)
        monitor.follow_joint(at)

    def follow_standing_errors(self, service: str, report: StandingReport, at: float) -> None:
        """Apply a report of standing errors, which are failed requests that do not page, to a service's ticket."""
        monitor = self._monitors.of(service)
        self._monitors.active[service] = monitor
        monitor.follow_standing_errors(report, self._routed_parts[service], at)

    def follow_silent(self, service: str, stop: StopReport | None, at: float) -> None:
        """Apply a tick to the ticket for requests that have stopped."""
        monitor = self._monitors.of(service)
        if stop:
            self._monitors.active[service] = monitor
            # The ticket is about the service, and also goes to the routes that name one of its parts.
            stop = stop._replace(parts=tuple(part for part in stop.parts if part in self._routed_parts[service]))
        monitor.follow_silent_traffic(stop, at)

    def forget(self, service: str, at: float) -> None:
        """End the alerts about the traffic of a service that has been removed from the configuration."""
        monitor = self._monitors.of(service)
        for alert in (monitor.joint.alert, monitor.standing.alert, monitor.silent.alert):
            if alert:
                monitor.close(alert, NO_LONGER_WATCHED, at)

    def is_acknowledged(self, service: str) -> bool:
        """Return whether somebody has acknowledged the latest page about a service's traffic."""
        status = self._triage.alert(self.incident_of(service) or "", service)
        return status is not None and status.is_announced and status.is_acknowledged

    def muted_parts(self, service: str, at: float, parts: Collection[str]) -> set[str]:
        """Return those of a service's parts that a mute of their own covers."""
        return muted_parts(service, parts, self._triage.active_mutes(at), self._region)

    def incident_of(self, service: str) -> str | None:
        """Return the id of the incident that a service's failing traffic belongs to, if there is one."""
        alert = self._monitors.of(service).joint.alert
        return alert.incident_id if alert else None

    def resolved_at(self, service: str) -> float:
        """Return when an operator last resolved the alert about a service's traffic."""
        return self._monitors.of(service).joint.closed_at
