"""Answer questions about the services' present alerts, for triage and the views (pure)."""

from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service import extent
from cfa.alerts.per_service.monitors import Monitors
from cfa.alerts.per_service.status import ServiceStatus, is_present_known
from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.incidents.evidence import GROWN_OUTAGE, TotalFailure
from cfa.incidents.incident import Incident
from cfa.incidents.silence import ids_covering
from cfa.incidents.triage import Triage
from fivenines_core.model.spans import Span
from fivenines_core.wire.scope import Scope

TRAFFIC_UNKNOWN_SECONDS = 180.0
"""The age at which a count says nothing about the present: two samples a minute apart, and a minute of delay."""


class CurrentAlerts:
    """Reads the monitors, and changes no alert."""

    def __init__(self, monitors: Monitors, triage: Triage) -> None:
        self._monitors = monitors
        self._triage = triage

    def status(self, service: str, at: float) -> ServiceStatus | None:
        """Return a service's state by its checks, or None if none of them has a result."""
        monitor = self._monitors.known.get(service)
        return monitor.status(at) if monitor and monitor.results.checks else None

    def is_passing(self, service: str, at: float) -> bool:
        """Return whether a service's checks have passed recently, and no check or request of it is suspected to fail."""
        monitor = self._monitors.known.get(service)
        if monitor is None or service in self._monitors.active or monitor.joint.failures:
            return False
        return is_present_known(monitor.votes, None, at)

    def failing_alerts(self, service: str) -> list[Alert]:
        """Return the alerts of a service's checks that fail now. A problem of a single location is left out."""
        monitor = self._monitors.known.get(service)
        alerts = monitor.check_alerts if monitor else []
        return [alert for alert in alerts if alert.kind != "location" and alert.is_failing]

    def pending_traffic_seconds(self, service: str) -> float:
        """Return for how long a service's requests have been failing without a page or a ticket being due."""
        monitor = self._monitors.known.get(service)
        if monitor is None:
            return 0.0
        pending = [failure for failure in monitor.joint.failures if failure.is_failing and not failure.is_due]
        return max((failure.until - failure.since for failure in pending), default=0.0)

    def pending_sources(self, service: str) -> dict[str, float]:
        """Return since when each source has seen requests fail without a page or a ticket being due."""
        monitor = self._monitors.known.get(service)
        failures = monitor.joint.failures if monitor else []
        pending = [each for each in failures if each.is_failing and not each.is_due and not each.is_stale]
        return {failure.source: failure.traced_to for failure in pending}

    def wide_outages(self, service: str, at: float) -> list[Alert]:
        """Return a service's *wide* outages, in which a check is down at all addresses or half of the requests fail.

        To leave out blips, an outage counts only once it has been wide for ``TRAFFIC_WAIT_SECONDS``.
        """
        monitor = self._monitors.active.get(service)
        if monitor is None:
            return []
        wide = []
        for alert in monitor.alerts:
            if alert.kind == "outage" and alert.is_failing:
                since = extent.widely_failing_since(monitor, alert, self._monitors.now())
                if since is not None and at - since >= TRAFFIC_WAIT_SECONDS:
                    wide.append(alert)
        return wide

    def totally_down(self, service: str) -> list[Span]:
        """Return the latest time in which all of a service's checks were down everywhere, if there was one."""
        return extent.totally_down(self._monitors.of(service), self._monitors.now())

    def outages_of_checks(self, service: str, at: float) -> list[Span]:
        """Return the time so far of each open outage of a service's checks that pages."""
        return [
            (alert.unbroken_since or alert.started_at, alert.recovered_at or at)
            for alert in self._monitors.of(service).check_alerts
            if alert.kind == "outage" and alert.severity == "page" and alert.has_fired
        ]

    def is_muted(self, service: str, at: float) -> bool:
        """Return whether a silence or a maintenance window covers the whole of a service."""
        mutes = self._triage.active_mutes(at)
        return bool(ids_covering(mutes, Scope(service=service), "page", ("read",), self._triage.expand_scope))

    def is_failing(self, incident: Incident, service: str, since: float) -> bool:
        """Return whether a service's alert in an incident is failing, with a failed probe at ``since`` or later."""
        alert = self._alert_in(incident, service)
        if alert is None or not alert.is_failing:
            return False
        # A request counts at the time when it was made, not when it was delivered. Otherwise log lines that arrive late
        # could make a failure during a mute look like one after the mute's end.
        request_failed_at = alert.traffic_failed_at - alert.traffic_late_seconds
        return max(alert.counts.last_failure_at, request_failed_at) >= since

    def fails_only_in_traffic(self, incident: Incident, service: str) -> bool:
        """Return whether real requests are part of a service's alert in an incident, and no check fails now."""
        alert = self._alert_in(incident, service)
        if alert is None or not (alert.traffic or alert.slowness):
            return False
        return not any(member.is_failing for member in self._monitors.of(service).members)

    def is_watched(self, incident: Incident, service: str, at: float) -> bool:
        """Return whether recent probes still show a service's outage.

        If its locations have stopped reporting, the outage may be over, and must not explain another service's failure.
        """
        monitor = self._monitors.of(service)
        checks = [target.check for alert in monitor.alerts for target in alert.targets]
        # ``unknown_seconds`` is the age at which a check's result says nothing about the present.
        max_age = max((monitor.results.timing(check).unknown_seconds for check in checks), default=0.0)
        if monitor.joint.failures or monitor.slow.alert:
            max_age = max(max_age, TRAFFIC_UNKNOWN_SECONDS)
        alert = self._alert_in(incident, service)
        return alert is not None and alert.is_failing and alert.last_failure_at >= at - max_age

    def total_failures(self, incident: Incident, service: str) -> list[TotalFailure]:
        """Return the failures by which a service's alert in an incident may have become worse.

        These are its unmuted checks that are down everywhere, the failures of traffic that its page did not cover, and
        the outage into which a chronic failure, or slow responses, have grown.
        """
        alert = self._alert_in(incident, service)
        if alert is None:
            return []
        monitor = self._monitors.of(service)
        down = extent.total_failures(monitor, alert, self._monitors.now())
        failures = [failure for failure in down if not self._is_check_muted(service, failure.check)]
        if alert is monitor.joint.alert:
            failures += monitor.joint.coverage.as_failures()
        if alert.has_outgrown_page and alert.is_failing:
            failures.append(TotalFailure(GROWN_OUTAGE, alert.grown_at, worked_at=alert.grown_at, has_lasted=True))
        if alert.was_slow and alert.is_failing:
            since = alert.unbroken_since or alert.started_at
            failures.append(TotalFailure(GROWN_OUTAGE, since, since, has_lasted=True, seconds=alert.down_seconds))
        return failures

    def _is_check_muted(self, service: str, check: str) -> bool:
        scope = Scope(service=service, check=check)
        mutes = [mute for mute in self._triage.active_mutes(self._monitors.now()) if "endpoint" in mute.scope]
        return bool(ids_covering(mutes, scope, "page", ("read",), self._triage.expand_scope))

    def widely_failing_since(self, incident: Incident, service: str) -> float | None:
        """Return since when a service's alert in an incident has been wide enough to break other services, or None."""
        alert = self._alert_in(incident, service)
        return extent.widely_failing_since(self._monitors.of(service), alert, self._monitors.now()) if alert else None

    def _alert_in(self, incident: Incident, service: str) -> Alert | None:
        alerts = self._monitors.active[service].alerts if service in self._monitors.active else []
        return next((alert for alert in alerts if alert.incident_id == incident.id), None)
