"""Pass the reports about slow responses to the services' monitors (pure)."""

from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.alerts.per_service.monitors import Monitors
from cfa.alerts.traffic.failure_scopes import routed_parts
from cfa.config import CfaConfig
from cfa.detectors.slow.report import SlowReport
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_RECENT_RESULTS
from cfa.incidents.triage import Triage

NEEDED_WAIT_SECONDS = 30.0
"""A page waits so long for that of a needed service which has a limit too, so that one page can stand for both."""


class SlowAlerts:
    """Takes the reports of the detector for slow responses, and joins them with the services' outages."""

    def __init__(self, config: CfaConfig, monitors: Monitors, triage: Triage) -> None:
        self._monitors = monitors
        self._triage = triage
        self._inventory = config.inventory
        self._routed_parts = routed_parts(config)
        self._timed = config.slow_services.keys()

    def follow(self, service: str, report: SlowReport | None, end_reason: str, at: float) -> None:
        """Apply a tick. ``end_reason`` is set if a finding has just ended. Regroup the alerts afterwards."""
        monitor = self._monitors.of(service)
        rule = monitor.slow
        for outage in monitor.outages:
            status = self._triage.alert(outage.incident_id or "", service)
            if outage.is_failing and status and status.has_paged and status.is_firing_unmuted:
                rule.last_paged_outage = (outage.started_at, at)

        # A page does not wait for what deserves only a ticket.
        is_page = rule.alert is not None and rule.alert.severity == "page"
        if report is None or (is_page and not report.finding.pages):
            monitor.end_slowness(end_reason or (RECOVERED if rule.is_watched_return else NO_RECENT_RESULTS), at)
        elif is_page or not self._awaits_needed(service, report, at):
            rule.follow(service, report, self._routed_parts[service], at)
            if rule.alert:
                self._monitors.active[service] = monitor

    def _awaits_needed(self, service: str, report: SlowReport, at: float) -> bool:
        """Return whether a new page should wait, because a service that this one needs may be about to page as slow."""
        if not report.finding.pages or at - report.finding.found_at >= NEEDED_WAIT_SECONDS:
            return False
        needed = self._inventory.dependencies_of(service) & self._timed
        return any(not self._monitors.of(name).slow.is_paging for name in needed)

    def share_incident(self, monitor: ServiceMonitor, at: float) -> None:
        """Pass the incident of a page for slow responses to an outage that has just fired, or back after its end."""
        slow = monitor.slow.alert
        if slow is None or not monitor.slow.is_paging:
            return
        triaged = self._triage.incidents.get(slow.incident_id or "")
        monitor.take_back_incident(is_shared=triaged is not None and len(triaged.incident.services) > 1)
        if monitor.slow.alert is None or monitor.has_slow_page_failed:
            return
        for outage in monitor.outages:
            # A muted outage would mute the page with it.
            if outage.incident_id is None and not self._is_muted(outage, at):
                outage.incident_id = slow.incident_id
                outage.was_slow = True
                outage.note = outage.note or "it began with slow responses, which are no downtime"
                slow.returns = None  # or it would page once more when it gets the incident back
                if earlier := monitor.slow.outage:
                    outage.earlier_cost = {name: earlier.cost_in_incident(name) for name in earlier.cost}
                return

    def _is_muted(self, outage: Alert, at: float) -> bool:
        return bool(self._triage.mutes_covering(affected_service(outage), "page", at))

    def current(self, service: str) -> SlowReport | None:
        """Return the latest report about a service that has a ticket or page, and is still slow."""
        monitor = self._monitors.active.get(service)
        alert = monitor.slow.alert if monitor else None
        return alert.slowness if alert and alert.is_failing else None
