"""Keep what triage adds to one incident, and merge it into the view that people and delivery get (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Self

import msgspec

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.timeline import with_entry
from fivenines_core.wire.incident import AffectedService, EventName, TimelineEntry


@dataclass(slots=True, kw_only=True)
class ManualClose:
    """The time, operator and note of a manual close."""

    at: float
    by: str
    note: str | None


@dataclass(slots=True, kw_only=True)
class TriagedIncident:
    """The triage state of one incident.

    * ``incident``: the detector's latest version, without anything that operators added.
    * ``alerts``: one for each of its parts, in their order, or one for the whole.
    * ``told_at``: the time of its latest page.
    * ``hushed``: the times of the detector's pages that a mute held back.
    * ``entries``: the timeline entries added by triage.
    * ``signatures``: the records of operators closing the incident by hand.
    """

    incident: Incident
    alerts: list[AlertStatus] = field(default_factory=list)
    told_at: float | None = None
    hushed: list[float] = field(default_factory=list)
    entries: list[TimelineEntry] = field(default_factory=list)
    signatures: list[ManualClose] = field(default_factory=list)

    @classmethod
    def load(cls, stored: dict[str, Any]) -> Self:
        """Restore a stored one. Up to snapshot 12, acknowledgement and mutes were kept for the incident as a whole."""
        triaged = msgspec.convert(stored, cls)
        if not triaged.alerts:
            fields: dict[str, Any] = {name: stored.get(name) for name in ("acknowledged_at", "acknowledged_by")}
            paged_at = triaged.told_at if triaged.incident.paged_at else None
            whole = replace(triaged.incident, paged_at=paged_at, muted_by=tuple(stored.get("muted_by", ())), **fields)
            triaged.alerts = list(alerts_of(whole))
        return triaged

    def update(self, incident: Incident, at: float) -> None:
        """Take the detector's new version. A service's next outage keeps only the count of its pages and changes."""
        if len(incident.earlier) != len(self.incident.earlier):
            self.told_at = None
        known, self.incident, self.alerts = {alert.service: alert for alert in self.alerts}, incident, []
        for new in alerts_of(incident):
            old = known.get(new.service) or AlertStatus(service=new.service, outage=new.outage)
            if old.outage != new.outage:
                old = AlertStatus(service=new.service, outage=new.outage, pages=old.pages, changes=old.changes)
            is_changed = new.phase != old.phase or not old.changed_at
            changed_at = at if is_changed else old.changed_at
            self.alerts.append(replace(old, phase=new.phase, returns=new.returns, changed_at=changed_at))

    def alerts_with_parts(self) -> Iterator[tuple[AlertStatus, AffectedService | None]]:
        """Yield each alert with its service's part, or with None if it is the whole incident."""
        return zip(self.alerts, self.incident.affected or (None,), strict=True)

    def call_for_page(self, part: AffectedService | None) -> int | None:
        """Return what the detector pages for: 0 for an outage, the number of a return that has lasted, or None."""
        if self.incident.paged_at is None or (part and not part.was_due):
            return None
        returns = self.incident.returns_of(part)
        return 0 if returns is None else returns.lasting or None

    def is_first_page(self, paging: Sequence[tuple[AlertStatus, AlertStatus]]) -> bool:
        """Return whether no open alert had paged before the ``paging`` ones."""
        return sum(alert.phase == "firing" and alert.has_paged for alert in self.alerts) == len(paging)

    @property
    def muted_by(self) -> tuple[str, ...]:
        """The mutes of the alerts, if each of them has one."""
        alerts = [alert for alert in self.alerts if alert.phase != "ended"] or self.alerts
        is_muted = all(alert.muted_by for alert in alerts)
        return tuple(sorted({name for alert in alerts for name in alert.muted_by})) if is_muted else ()

    def acknowledge(self, at: float, by: str, note: str | None, services: Sequence[str]) -> IncidentEvent:
        """Acknowledge the alerts that fire now, of ``services`` or of all. One that is pending is not covered."""
        firing = [alert.service for alert in self.alerts if alert.phase == "firing"]
        covered = [name for name in firing if not name or not services or name in services]  # "" is the whole incident
        self.alerts = [
            replace(alert, acknowledged_at=at, acknowledged_by=by) if alert.service in covered else alert
            for alert in self.alerts
        ]
        return self.record("acknowledged", at, "acknowledged", by, note, services=covered if covered != firing else ())

    def sign(self, at: float, by: str, note: str | None) -> None:
        """Record who resolves the incident by hand, to show in the timeline's closing entry."""
        self.signatures.append(ManualClose(at=at, by=by, note=note))

    def record_page(self, at: float, reason: str, muted_by: tuple[str, ...]) -> IncidentEvent:
        """Record a page and return its event. The timeline gets an entry unless the detector has just made one."""
        self.told_at = at
        if any(entry.event == "paged" and entry.at == at for entry in self.incident.timeline[-1:]):
            return self.event("paged", at, reason)
        return self.record("paged", at, reason, note=f"was muted by {', '.join(muted_by)}" if muted_by else None)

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
        entry = TimelineEntry(at=at, event=event, severity=self.incident.severity, reason=reason, by=by, note=note)
        self.entries = with_entry(self.entries, replace(entry, services=tuple(services)))
        return self.event(event, at, reason)

    def event(self, event: EventName, at: float, reason: str) -> IncidentEvent:
        """Return an event that carries the current view."""
        return IncidentEvent(incident=self.view(self.incident), event=event, at=at, reason=reason)

    def view(self, incident: Incident) -> Incident:
        """Return the incident with everything from triage. It is acknowledged while all of its alerts that fire are."""
        firing = [alert for alert in self.alerts if alert.is_audible] or [
            alert for alert in self.alerts if alert.acknowledged_at
        ]
        is_acknowledged = firing and all(alert.acknowledged_at for alert in firing)
        latest = max(firing, key=lambda alert: alert.acknowledged_at or 0.0) if is_acknowledged else AlertStatus()
        timeline = [self._annotate_entry(entry) for entry in incident.timeline]
        operators = {alert.service: alert.acknowledged_by for alert in self.alerts}
        causes = (cause.service for alert in self.alerts for cause in alert.causes if cause.recovered_at is None)
        elsewhere = (name for name in causes if name not in (*incident.services, incident.cause))
        return replace(
            incident,
            related=tuple(dict.fromkeys((*incident.related, *elsewhere))),
            affected=tuple(
                replace(part, acknowledged_by=by) if (by := operators.get(part.service)) else part
                for part in incident.affected
            ),
            alerts=tuple(self.alerts),
            paged_at=self.told_at,
            acknowledged_at=latest.acknowledged_at,
            acknowledged_by=latest.acknowledged_by,
            muted_by=self.muted_by,
            timeline=tuple(sorted([*timeline, *self.entries], key=lambda entry: entry.at)),
        )

    def _annotate_entry(self, entry: TimelineEntry) -> TimelineEntry:
        if entry.event == "paged" and entry.at in self.hushed:
            return replace(entry, event="muted", note="a page was held back")
        manual_close = next((s for s in self.signatures if s.at == entry.at and entry.event == "closed"), None)
        return entry if manual_close is None else replace(entry, by=manual_close.by, note=manual_close.note)
