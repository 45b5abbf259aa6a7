"""Pack the steps of an incident's alerts into one notification for one destination (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from cfa.delivery.comparison import Claim, Step
from cfa.delivery.owed import IsFailing, Tracked
from cfa.delivery.record import Record, remaining
from cfa.incidents.alert_status import RESTORED, AlertStatus
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.lifecycle import close_incident
from cfa.incidents.notification import FOLLOWS, JOINED, REMINDER, Notification, NotificationKind, PagerEvent, Reported
from cfa.messages.labels import alert_labels
from cfa.messages.narrowing import narrowed
from cfa.messages.titles import title_of
from fivenines_core.model.formatting import duration
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURNED


@dataclass(frozen=True, slots=True)
class Envelope:
    """A destination, its record and its claims, at the time ``at``. ``now`` is on the clock for waiting."""

    tracked: Tracked
    destination: str
    record: Record
    claims: Mapping[str, Claim]
    at: float
    now: float
    region: str
    inventory: Inventory

    def heading(self, steps: Mapping[str, Step]) -> tuple[NotificationKind, str] | None:
        """Return the kind and reason of the message that is due. A page that proves a false alarm is resolved again."""
        last = self.record.last
        is_corrected = self.tracked.incident.closed_reason == CENTRE_CUT_OFF and last and last.notify == "resolve"
        is_untold = is_corrected and last and last.incident.closed_reason != CENTRE_CUT_OFF
        return self.record.message_for(steps) or (("resolve", "") if is_untold else None)

    def pack(self, steps: Mapping[str, Step], kind: NotificationKind, reason: str, view: Incident) -> Notification:
        """Return the notification for these steps."""
        record, last = self.record, self.record.last
        if kind == "trigger":  # a follower that is announced in another alert's page has had its own
            steps = {
                name: step._replace(told=replace(step.told, stage="page"))
                if step.told and step.reason == FOLLOWS and step.kind
                else step
                for name, step in steps.items()
            }
        events = record.pager_events(kind, reason, steps, self.tracked.alerts)
        announces = tuple(
            service
            for service, step in steps.items()
            if step.kind == "trigger" or (step.kind and step.reason in (RETURNED, JOINED, FOLLOWS))
        )
        opening = announces or (() if record.open else tuple(name for name, step in steps.items() if step.kind))
        claim = next((self.claims[service] for service in opening if service in self.claims), Claim())
        reason, remark = _explained(reason or view.closed_reason or view.reason, claim, self.inventory)
        is_same_kind = last and (last.notify == "ticket") == (kind == "ticket")
        first = last if is_same_kind and last and (record.open or last.incident.services == view.services) else None
        # A pending alert counts, because it may have paged by the time that somebody follows the link.
        current = {name for name, alert in self.tracked.alerts.items() if alert.phase != "ended"}
        own = current & {*remaining(steps), *self.claims}
        return Notification(
            incident=replace(view, alerts=()),
            notify=kind,
            n=max(record.counts[kind] + 1, 2 if kind == "ticket" and view.state == "closed" else 1),
            destination=self.destination,
            at=self.at,
            reason=reason,
            labels=first.labels if first else alert_labels(view, self.region),
            title=first.title if first else title_of(view, self.inventory),
            origin=claim.origin if remark else None if self.destination in self.tracked.routed else "follow",
            remark=remark,
            announces=announces,
            services=tuple(sorted(own)) if own != current and view.state == "open" else (),
            events=events,
            told=tuple(self._once_sent(step.told, reason, events) for step in steps.values() if step.told),
            held=record.held_after(events),
        )

    def _once_sent(self, told: Reported, reason: str, events: tuple[PagerEvent, ...]) -> Reported:
        if PagerEvent("trigger") in events and told.stage in ("page", "returned"):
            return replace(told, woken_for=self.tracked.alerts[told.service].returns)
        return replace(told, reminded_at=self.now) if reason in (REMINDER, RESTORED) else told

    def view(
        self,
        incident: Incident,
        steps: Mapping[str, Step],
        kind: NotificationKind,
        is_failing: IsFailing,
        elsewhere: set[str],
    ) -> Incident:
        """Return the incident as the destination should see it: its own services, and the cause that they share.

        A service that has recovered here earlier is left out if it has failed ``elsewhere`` since.
        """
        alerts, still_open = self.tracked.alerts, remaining(steps)
        steps = {name: step for name, step in steps.items() if step.kind or name in still_open or name not in elsewhere}
        if not still_open:
            return self._closed_view(incident, steps)
        pending = {name for name in self.claims if name in alerts and alerts[name].phase == "pending"}
        shown = {name for name in (*pending, incident.cause) if name in alerts and not alerts[name].muted_by}
        for name in steps.keys() & alerts.keys():
            if kind == "trigger":  # besides its news, a page names only what fails now
                is_shown = name in still_open and alerts[name].is_audible and is_failing(incident, name)
            else:
                is_shown = name in still_open or (steps[name].told is not None and alerts[name].phase == "ended")
            shown |= {name} if is_shown or steps[name].kind else set()
        paged = [name for name in still_open if (told := steps[name].told) and told.stage != "named"]
        is_acknowledged = all((told := steps[name].told) and told.stage == "acknowledged" for name in paged)
        acknowledged = [alerts[name] for name in paged if is_acknowledged and alerts[name].acknowledged_at]
        latest = max(acknowledged, key=lambda alert: alert.acknowledged_at or 0.0, default=AlertStatus())
        return replace(
            narrowed(incident, shown, self.at),
            acknowledged_at=latest.acknowledged_at,
            acknowledged_by=latest.acknowledged_by,
        )

    def _closed_view(self, incident: Incident, steps: Mapping[str, Step]) -> Incident:
        """Return the services that end now, and the earlier ones that ended alike: by recovering, or unconfirmed."""
        alerts, parts, last = self.tracked.alerts, self.tracked.parts, self.record.last
        ended = [name for name in steps if name in alerts and alerts[name].phase == "ended"]
        if last and not any(steps[name].told for name in ended):  # its services were taken out of the incident
            return close_incident(last.incident, self.at, CENTRE_CUT_OFF).incident
        news = [name for name in ended if steps[name].kind] or ended
        ways = {parts[name].has_recovered for name in news if name in parts}
        known = (name for name in ended if name in parts and (steps[name].told or not alerts[name].muted_by))
        return narrowed(incident, {name for name in known if parts[name].has_recovered in ways}, self.at)

    def plain(self) -> Notification | None:
        """Return a page or its end without comparing or narrowing, for when those have failed."""
        incident, record = self.tracked.incident, self.record
        owed = [self.tracked.alerts[name] for name in self.claims if name in self.tracked.alerts]
        paging = {alert.service: alert for alert in owed if alert.is_audible and alert.has_paged}
        is_new = bool(paging.keys() - {told.service for told in record.open if told.stage != "ticket"})
        if not is_new and not (record.open and incident.state == "closed"):
            return None
        kind: NotificationKind = "trigger" if is_new else "resolve"
        events = (*(PagerEvent("resolve", suffix) for suffix in record.held), *[PagerEvent("trigger")] * is_new)
        return Notification(
            incident=incident,
            notify=kind,
            n=record.counts[kind] + 1,
            destination=self.destination,
            at=self.at,
            reason=incident.closed_reason or incident.reason,
            labels=record.last.labels if record.last else alert_labels(incident, self.region),
            announces=tuple(paging),
            events=events,
            told=tuple(Reported(name, "page", self.now, alert.pages, alert.changes) for name, alert in paging.items()),
            held=("",) * is_new,
        )


def _explained(reason: str, claim: Claim, inventory: Inventory) -> tuple[str, str]:
    """Return a message's reason, and the sentence that tells somebody outside the routes why they get it."""
    if claim.origin == "escalation":
        remark = f"Escalated to you: nobody has acknowledged this within {duration(claim.after_seconds)}."
        return f"not acknowledged within {claim.after_seconds:g} s", remark
    if claim.origin == "fallback":
        remark = f"Sent to you because {inventory.destination_title(claim.overdue)} has not accepted it."
        return f"{reason} (second route: {claim.overdue} has not taken it)", remark
    return reason, ""
