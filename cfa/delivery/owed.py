"""Say which alerts of an incident each destination should know of now (pure)."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from cfa.delivery.comparison import Claim, Level
from cfa.delivery.record import Record
from cfa.delivery.routes import Routes, concerns
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.incident import Incident
from cfa.incidents.notification import LOG, Notification
from fivenines_core.wire.flapping import STAYS_DOWN
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService

IsFailing = Callable[[Incident, str], bool]
Claims = dict[str, dict[str, Claim]]
"""The claims of each destination, by service."""


@dataclass(slots=True)
class Tracked:
    """An incident's latest version, its alerts and parts by service, their routes, and each destination's record."""

    incident: Incident
    alerts: dict[str, AlertStatus] = field(default_factory=dict)
    parts: dict[str, AffectedService] = field(default_factory=dict)
    routed: Claims = field(default_factory=dict)
    records: dict[str, Record] = field(default_factory=dict)

    def extent(self, service: str) -> str:
        """Return the checks, zone and address at which a service fails."""
        part = self.parts.get(service)
        return " ".join((*part.checks, part.scope.get("zone", ""), part.scope.get("router", ""))) if part else ""

    def level(self, alert: AlertStatus, claim: Claim | None) -> Level:
        """Return what an alert calls for at a destination that has this claim to it."""
        incident = self.incident
        if alert.phase == "ended" and not alert.muted_by:
            is_late = incident.reason == LEARNED_LATE and incident.timeline[-1].event in ("closed", "muted")
            return "missed" if is_late or (claim and claim.overdue and not incident.is_retracted) else "nothing"
        if not alert.is_audible:
            return "nothing"
        if incident.severity == "ticket":
            return "reports" if incident.trouble and incident.trouble.notifies_each_report else "ticket"
        return "page" if alert.has_paged else "return" if alert.returns else "nothing"

    def may_ride(self, alert: AlertStatus, paged_at: float) -> bool:
        """Return whether the page of another alert, at this time, can stand for this one's.

        It can if this failure began before it, or if grouping has found that it may have. It cannot after a mute.
        """
        part = self.parts.get(alert.service)
        if part is None or alert.reason not in (self.incident.reason, STAYS_DOWN):
            return False
        began_at = part.returns.since if part.returns else part.since or 0.0
        return began_at <= paged_at or not (part.returns or alert.causes)

    def claims(self, routes: Routes, overdue: Sequence[Notification], is_failing: IsFailing, now: float) -> Claims:
        """Return the claims by route, as the fallback for ``overdue`` messages, and by escalations that are due."""
        claims = {name: dict(routed) for name, routed in self.routed.items()}
        for late in overdue:
            name = routes.aliases[late.destination]
            riders = self.records.get(name, Record()).open if late.notify == "trigger" else ()
            owed = claims.setdefault(routes.aliases[routes.fallbacks[name].fallback or name], {})
            for service in (*late.announces, *(told.service for told in riders)):
                owed.setdefault(service, Claim("fallback", overdue=name))
        for step in routes.escalations if self.incident.category not in ("monitoring", "fire_drill") else ():
            for service in self._unanswered(now - step.after_seconds):
                is_covered = concerns(step.services, self.incident, self.parts.get(service))
                for name in step.to if is_covered and is_failing(self.incident, service) else ():
                    claims.setdefault(routes.aliases[name], {}).setdefault(
                        service, Claim("escalation", step.after_seconds)
                    )
        return claims

    def _unanswered(self, since: float) -> list[str]:
        """Return the services whose latest page went out by ``since``, and is not acknowledged."""
        people = [record for name, record in self.records.items() if name != LOG] or self.records.values()
        pages = (told for record in people for told in record.open if told.stage == "page" and told.at <= since)
        return [
            told.service
            for told in pages
            if (alert := self.alerts.get(told.service)) and alert.pages == told.pages and not alert.acknowledged_at
        ]
