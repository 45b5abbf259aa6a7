"""Keep what triage adds to one incident, and merge it into the view that people and delivery get (pure).

The detector owns the incident, and knows nothing of acknowledgements and mutes. Triage never changes the detector's
version. It keeps its alerts and its own timeline entries beside it.
"""

from collections.abc import Sequence
from dataclasses import replace

import msgspec

from cfa.incidents.alert_status import WHOLE_INCIDENT, AlertStatus, last_acknowledged
from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.timeline import as_held_back, with_entry
from cfa.incidents.worsening import without_worsening
from fivenines_core.wire.incident import AffectedService, EventName, TimelineEntry
from fivenines_core.wire.marks import NEVER, Timestamp


class TriagedIncident(msgspec.Struct, kw_only=True):
    """The triage state of one incident."""

    incident: Incident
    """The detector's latest version, without anything that operators added."""
    alerts: list[AlertStatus] = []
    """One alert for each entry of the incident, in the same order, or a single alert if the incident has no entries."""
    paged_at: Timestamp | None = msgspec.field(default=None, name="told_at")
    """The time of the latest page. The detector's own ``paged_at`` only says when the detector asked for a page."""
    entries: list[TimelineEntry] = []
    """The timeline entries added by triage."""
    amended: list[TimelineEntry] = []
    """Entries that are shown in place of the detector's entries with the same ``id``."""

    # --- Alerts ---

    def update(self, incident: Incident, at: float) -> None:
        """Take the detector's new version of the incident."""
        known = {alert.service: alert for alert in self.alerts}
        # For a detector's incident, ``alerts_of`` derives the alerts from the incident's own fields.
        alerts = [_updated_alert(known.get(detected.service), detected, at) for detected in alerts_of(incident)]
        was_reopened = incident.episode_number != self.incident.episode_number
        if was_reopened:
            self.paged_at = None
        self.incident = incident
        self.alerts = alerts

    def alerts_with_affected(self) -> list[tuple[AlertStatus, AffectedService | None]]:
        """Return each alert with its service's entry, or with None if the alert stands for the whole incident."""
        if self.incident.affected:
            return list(zip(self.alerts, self.incident.affected, strict=True))
        return [(alert, None) for alert in self.alerts]

    @property
    def muted_by(self) -> tuple[str, ...]:
        """The ids of the mutes on the incident as a whole.

        The incident is muted only if every open alert is muted. Once all alerts have ended, all of them must be muted.
        """
        open_alerts = [alert for alert in self.alerts if alert.phase != "ended"]
        alerts = open_alerts or self.alerts
        if not all(alert.muted_by for alert in alerts):
            return ()
        return tuple(sorted({mute_id for alert in alerts for mute_id in alert.muted_by}))

    # --- The timeline ---

    def acknowledge(
        self, at: float, by: str, note: str | None, services: Sequence[str], given_at: float | None = None
    ) -> IncidentEvent:
        """Acknowledge the firing alerts of ``services``, or all firing alerts if no service is given.

        A pending alert, whose service has not been down for long enough to page, is not acknowledged. An
        acknowledgement that was ``given_at`` an earlier time, in a pager, counts from then.
        """
        taken_at = min(given_at or at, at)
        firing = [alert.service for alert in self.alerts if alert.phase == "firing"]
        covered = firing
        if services:
            covered = [service for service in firing if service in services or service == WHOLE_INCIDENT]
        self.alerts = [
            replace(alert, acknowledged_at=taken_at, acknowledged_by=by) if alert.service in covered else alert
            for alert in self.alerts
        ]
        # The timeline names the services only if others were left out.
        named = () if covered == firing else covered
        return self.record("acknowledged", at, "acknowledged", by, note, services=named)

    def take_back_worsenings(self, services: Sequence[str]) -> None:
        """Make it news again that these services have got worse, because whoever acknowledged them did not know."""
        self.alerts = [without_worsening(alert) if alert.service in services else alert for alert in self.alerts]

    def record_manual_close(self, closed: TimelineEntry, by: str, note: str | None, services: Sequence[str]) -> None:
        """Show in the detector's closing entry who has resolved the incident by hand."""
        self.amended.append(replace(closed, by=by, note=note, services=self.named(services)))

    def named(self, services: Sequence[str]) -> tuple[str, ...]:
        """Return the services that a timeline entry names, which are none unless it leaves out others."""
        return tuple(services) if set(self.incident.services) - set(services) else ()

    def record_held_back_page(self, paged: TimelineEntry) -> None:
        """Show in the detector's entry for a page that nobody was paged."""
        self.amended.append(as_held_back(paged))

    def record_page(
        self,
        at: float,
        reason: str,
        was_muted_by: tuple[str, ...],
        released: Sequence[str],
        *,
        has_detector_entry: bool,
    ) -> IncidentEvent:
        """Record a page and return its event. The timeline gets an entry unless the detector has made one for it.

        ``released`` are the services that page because their mutes have ended.
        """
        self.paged_at = at
        if has_detector_entry:
            return self.event("paged", at, reason)
        note = f"was muted by {', '.join(was_muted_by)}" if was_muted_by else None
        return self.record("paged", at, reason, note=note, services=self.named(released))

    def record(
        self,
        event: EventName,
        at: float,
        reason: str,
        by: str | None = None,
        note: str | None = None,
        *,
        services: Sequence[str] = (),
    ) -> IncidentEvent:
        """Add a timeline entry, and return its event."""
        entry = TimelineEntry(
            at=at,
            event=event,
            severity=self.incident.severity,
            reason=reason,
            by=by,
            note=note,
            services=tuple(services),
        )
        return self.add_entry(entry)

    def add_entry(self, entry: TimelineEntry) -> IncidentEvent:
        """Add a finished timeline entry, and return its event."""
        self.entries = with_entry(self.entries, entry)
        return self.event(entry.event, entry.at, entry.reason)

    def event(self, event: EventName, at: float, reason: str) -> IncidentEvent:
        """Return an event that carries the current view."""
        return IncidentEvent(incident=self.view(self.incident), event=event, at=at, reason=reason)

    # --- The view ---

    def view(self, incident: Incident) -> Incident:
        """Return ``incident`` with everything that triage adds to it.

        ``incident`` is the detector's version. It is passed in because it may be more recent than ``self.incident``.
        """
        acknowledged = self._last_acknowledged_alert()
        amended = {entry.id: entry for entry in self.amended}
        timeline = [amended.get(entry.id, entry) for entry in incident.timeline] + self.entries
        return replace(
            incident,
            cause=self._current_cause(incident),
            related=self._related_services(incident),
            affected=self._affected_with_states(incident),
            alerts=tuple(self.alerts),
            deployments=tuple(alert.deployment for alert in self.alerts if alert.deployment),
            paged_at=self.paged_at,
            acknowledged_at=acknowledged.acknowledged_at if acknowledged else None,
            acknowledged_by=acknowledged.acknowledged_by if acknowledged else None,
            muted_by=self.muted_by,
            timeline=tuple(sorted(timeline, key=lambda entry: entry.at)),
        )

    def _last_acknowledged_alert(self) -> AlertStatus | None:
        """Return the alert that was acknowledged last, or None while any firing, unmuted alert is unacknowledged."""
        firing = [alert for alert in self.alerts if alert.is_firing_unmuted]
        if not all(alert.is_acknowledged for alert in firing):
            return None
        # An incident that has ended or is muted still shows who had acknowledged it.
        return last_acknowledged(firing or self.alerts)

    def _current_cause(self, incident: Incident) -> str | None:
        """Return the incident's cause, unless it no longer explains any of the services that still fail with it."""
        followers = [alert for alert in self.alerts if alert.phase != "ended" and alert.service != incident.cause]
        if incident.affected and followers and all(alert.has_outlasted_causes for alert in followers):
            return None
        return incident.cause

    def _related_services(self, incident: Incident) -> tuple[str, ...]:
        """Return the incident's related services, and add the causes that are still failing in other incidents."""
        related = list(incident.related)
        for alert in self.alerts:
            for cause in alert.causes:
                is_in_this_incident = cause.service in incident.services or cause.service == incident.cause
                if cause.recovered_at is None and not is_in_this_incident:
                    related.append(cause.service)
        return tuple(dict.fromkeys(related))

    def _affected_with_states(self, incident: Incident) -> tuple[AffectedService, ...]:
        alerts = {alert.service: alert for alert in self.alerts if alert.acknowledged_by or alert.muted_by}
        return tuple(
            _with_state(each, alerts[each.service]) if each.service in alerts else each for each in incident.affected
        )


def _with_state(affected: AffectedService, alert: AlertStatus) -> AffectedService:
    # An alert keeps the ids of mutes that have ended, until a probe has shown that it still fails.
    muted_by = () if alert.is_being_released else alert.muted_by
    return replace(affected, acknowledged_by=alert.acknowledged_by, muted_by=muted_by)


def _updated_alert(known: AlertStatus | None, detected: AlertStatus, at: float) -> AlertStatus:
    """Return triage's ``known`` alert, updated from the alert that the detector reports now.

    The detector supplies the phase and ``returns``, which is how often the service failed again soon after recovering.
    """
    if known is None:
        known = AlertStatus(service=detected.service, outage=detected.outage)
    elif known.outage != detected.outage:
        # A new outage starts without an acknowledgement, mute or cause. ``pages`` and ``changes`` keep counting,
        # because delivery finds out what is new by comparing them with the counts that it last sent.
        known = AlertStatus(service=known.service, outage=detected.outage, pages=known.pages, changes=known.changes)
    is_new_alert = known.changed_at == NEVER
    enters_phase = detected.phase != known.phase or is_new_alert
    changed_at = at if enters_phase else known.changed_at
    return replace(known, phase=detected.phase, returns=detected.returns, changed_at=changed_at)
