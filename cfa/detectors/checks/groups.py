"""Turn the alerts of single services into incidents, so that a common cause pages once (pure).

An alert joins an open incident only if that incident's page can stand for its own. Otherwise it gets a new one, which
has its own key in a pager. An exception while grouping or describing an alert gives it a plain incident.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.detectors.checks.alert import BLIP, RECOVERED, RECOVERY_REASONS, Alert, AlertState
from cfa.detectors.checks.describe import IncidentWriter, affected_service, plain_details
from cfa.detectors.checks.false_alarm import earlier_outage, without_false_parts
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    IncidentDetails,
    append_event,
    as_false_alarm,
    close_incident,
    open_incident,
    reopen_incident,
    with_details,
)
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURN_RECOVERY_SECONDS, RETURN_SECONDS, RETURNED, STAYS_DOWN, Returns
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService, EventName
from fivenines_core.wire.series import CutOff

SAME_TIME_SECONDS = 10.0
FIRST_PROBE_SECONDS = 120.0
"""An outage may have begun before a page if it was not seen healthy since, and its first probe failed this soon."""


class Group(msgspec.Struct):
    """An open incident, and its alerts that have ``ended``.

    ``follows`` is set after an upgrade, if one service had several incidents: it names the one that has the service's
    alert now, and this one ends with it.
    """

    incident: Incident
    ended: list[Alert] = []
    follows: str = ""


class GroupsState(msgspec.Struct):
    """Open groups and recently closed incidents by id, and each service's latest resolved page with its time."""

    open: dict[str, Group] = {}
    closed: dict[str, Incident] = {}
    resolved: dict[str, tuple[str, float]] = {}


class IncidentGroups:
    """Assigns alerts to incidents, and emits the incidents' events."""

    def __init__(
        self, inventory: Inventory, triage: Triage, writer: IncidentWriter, healthy_at: Callable[[Alert], float]
    ) -> None:
        self._inventory, self._triage, self._writer, self._healthy_at = inventory, triage, writer, healthy_at
        self.state = GroupsState()

    def incidents(self, alerts: Iterable[Alert]) -> list[Incident]:
        """Return the open incidents with their current counts, and those that closed recently."""
        members = _by_incident(alerts)
        current = [self._described(group, members.get(name, [])) for name, group in self.state.open.items()]
        return [*current, *self.state.closed.values()]

    def evaluate(self, alerts: Sequence[Alert], ended: Iterable[Alert], at: float) -> list[IncidentEvent]:
        """Return the events that follow from the open ``alerts`` and from those that have just ``ended``."""
        run = self._triage.faults.run
        events = [event for alert in ended for event in run(f"service {alert.service}", self._record_end, alert, at)]
        members, down = _by_incident(alerts), {alert.service for alert in alerts if alert.kind == "outage"}
        for name, group in list(self.state.open.items()):
            if name not in members:  # its end must not call a service back that it only named, and that fails again
                group.ended = [old for old in group.ended if old.has_fired or old.service not in down]
            events += run(f"incident {name}", self._follow, group, members.get(name, []), at)
        unassigned = sorted(
            (alert for alert in alerts if alert.incident_id is None),
            key=lambda alert: (alert.started_at, alert.service),
        )
        for alert in unassigned:
            if alert.state is AlertState.FIRING and alert.incident_id is None:
                events += run(f"service {alert.service}", self._assign, alert, unassigned, members, at)
                events += self._open([alert], members, at) if alert.incident_id is None else ()
        return events

    def prune(self, at: float) -> None:
        """Forget what closed long ago."""
        state = self.state
        state.resolved = {name: end for name, end in state.resolved.items() if at - end[1] <= RETURN_SECONDS}
        state.closed = {
            name: old for name, old in state.closed.items() if at - (old.closed_at or 0.0) < KEEP_CLOSED_SECONDS
        }

    # --- Alerts that begin ---

    def _assign(
        self, alert: Alert, unassigned: Sequence[Alert], members: dict[str, list[Alert]], at: float
    ) -> list[IncidentEvent]:
        """Put a firing alert into an incident, together with the other new alerts that belong there."""

        def together_with(belongs: Callable[[Alert], bool]) -> list[Alert]:
            others = (
                other
                for other in unassigned
                if other is not alert and other.incident_id is None and other.key == alert.key
            )
            return [alert, *(other for other in others if belongs(other) and not self._is_muted(other, at))]

        if earlier := self._returns_to(alert, at):
            is_muted = self._is_muted(alert, at)
            joining = together_with(lambda other: not is_muted and self._returns_to(other, at) == earlier)
            return self._return(earlier, joining, members, at)
        if alert.kind == "chronic" or self._is_muted(alert, at):
            return self._open([alert], members, at)
        if alert.kind == "location":  # the location is the common cause of everything that it cannot reach
            return self._open(together_with(lambda _: True), members, at)
        related: list[str] = []
        for name, triaged in self._triage.incidents.items():
            explaining = {
                each.service for each in triaged.alerts if self._triage.is_explaining(triaged.incident, each, at)
            }
            failing = [each for each in members.get(name, ()) if each.kind == "outage" and each.service in explaining]
            if failing and self._related_to(failing)(alert):
                if (may_join := self._may_join(name, failing))(alert):
                    group = self.state.open[name]
                    return [self._update(group, _add_members(group, together_with(may_join), members), "joined", at)]
                related += [each.service for each in failing]
        return self._open(together_with(self._related_to([alert])), members, at, tuple(related))

    def _may_join(self, name: str, failing: Sequence[Alert]) -> Callable[[Alert], bool]:
        """Return a test for alerts that need a ``failing`` service, or may have begun before their page.

        Somebody may have acknowledged that page in a pager, so it cannot stand for an outage that began later. Only
        the incident's first message surely woke somebody there.
        """
        triaged, is_related = self._triage.incidents[name], self._related_to(failing)
        services, paged_at = {alert.service for alert in failing}, triaged.incident.opened_at
        acknowledged = (status.acknowledged_at for status in triaged.alerts if status.acknowledged_at)
        latest = min((paged_at + FIRST_PROBE_SECONDS, *acknowledged))
        return lambda other: (
            not services.isdisjoint(self._inventory.needed_by(other.service))
            or (is_related(other) and other.started_at <= latest and self._healthy_at(other) <= paged_at)
        )

    def _related_to(self, alerts: Sequence[Alert]) -> Callable[[Alert], bool]:
        """Return a test for a common cause with these alerts: a dependency, an address and port, or the same start."""
        services, started_at = {alert.service for alert in alerts}, min(alert.started_at for alert in alerts)
        needed = {name for service in services for name in self._inventory.needed_by(service)}
        endpoints = {endpoint for alert in alerts for endpoint in alert.counts.endpoints}
        return lambda other: (
            abs(other.started_at - started_at) <= SAME_TIME_SECONDS
            or not endpoints.isdisjoint(other.counts.endpoints)
            or other.service in needed
            or not services.isdisjoint(self._inventory.needed_by(other.service))
        )

    def _is_muted(self, alert: Alert, at: float) -> bool:
        return bool(self._triage.mutes_covering(affected_service(alert), alert.severity, at))

    def _returns_to(self, alert: Alert, at: float) -> str | None:
        """Return the incident that an outage continues, if its service was resolved a short while ago."""
        name, resolved_at = self.state.resolved.get(alert.service, ("", 0.0))
        is_known = name in self.state.open or name in self.state.closed
        return name if alert.kind == "outage" and is_known and at - resolved_at <= RETURN_SECONDS else None

    def _details(self, alerts: Sequence[Alert], ended: Sequence[Alert] = ()) -> IncidentDetails:
        name = f"service {(alerts or ended)[0].service}"
        described = self._triage.faults.run(name, lambda: [self._writer.details(alerts, ended)])
        return described[0] if described else plain_details([*alerts, *ended])

    def _open(
        self, alerts: list[Alert], members: dict[str, list[Alert]], at: float, related: tuple[str, ...] = ()
    ) -> list[IncidentEvent]:
        first, details = alerts[0], self._details(alerts)
        details["related"] = related
        signal = AlarmSignal.PAGE if first.severity == "page" else AlarmSignal.TICKET
        key = "chronic" if first.kind == "chronic" else ""
        events = self._new_incident(Detection(signal, first.reason, at, details, key), first)
        group = self.state.open[events[-1].incident.id] = Group(events[-1].incident)
        _add_members(group, alerts, members)
        return events

    def _new_incident(self, detection: Detection, alert: Alert) -> list[IncidentEvent]:
        """Open an incident. Its id names the alert if another with this scope has opened in the same second."""
        events = open_incident(detection)
        if any(
            events[0].incident.id in known for known in (self.state.open, self.state.closed, self._triage.incidents)
        ):
            return open_incident(replace(detection, key=f"{alert.service}-{alert.kind}"))
        return events

    def _return(
        self, name: str, alerts: list[Alert], members: dict[str, list[Alert]], at: float
    ) -> list[IncidentEvent]:
        """Continue an incident under the flapping rule. With a long ``page_after``, the return has lasted already."""
        for alert in alerts:
            alert.recovery_seconds = max(alert.recovery_seconds, RETURN_RECOVERY_SECONDS)
            alert.returns = Returns(alert.unbroken_since or alert.started_at)
            alert.count_return()
        event: EventName = "updated" if name in self.state.open else "reopened"
        if name not in self.state.open:
            details = self._details(alerts)
            if set(self.state.closed[name].services) <= set(details["services"]):
                incident = reopen_incident(self.state.closed.pop(name), at, details["first_failure_at"])
            else:  # the closed incident stays on record for its other services
                incident = self._new_incident(Detection(AlarmSignal.WATCH, RETURNED, at, details), alerts[0])[
                    -1
                ].incident
            resolved = self.state.resolved  # the services that recovered together also return together
            resolved |= {
                service: (incident.id, ended_at) for service, (old, ended_at) in resolved.items() if old == name
            }
            name, self.state.open[incident.id] = incident.id, Group(incident)
        group = self.state.open[name]
        returned = self._update(group, _add_members(group, alerts, members), RETURNED, at, event)
        if any(alert.returns and alert.returns.lasting for alert in alerts):
            return [self._update(group, members[name], STAYS_DOWN, at, "paged")]
        return [returned]

    # --- Open incidents ---

    def _follow(self, group: Group, alerts: list[Alert], at: float) -> list[IncidentEvent]:
        """Return an event if an open incident's alerts differ from its parts."""
        if not alerts:
            return [] if group.follows in self.state.open else [self._close(group, at, self._end_reason(group))]
        known = {part.service: part for part in group.incident.affected if part.state != "recovered"}
        current = {alert.service: affected_service(alert) for alert in alerts}
        if any(_lasting(part) > _lasting(known[service]) for service, part in current.items()):
            return [self._update(group, alerts, STAYS_DOWN, at, "paged")]
        if alerts[0].severity == "page" and group.incident.severity != "page":
            return [self._update(group, alerts, alerts[0].reason, at, "paged")]
        due = {service: (part.scope, part.checks) for service, part in known.items() if part.was_due}
        if any(name not in current or (current[name].scope, current[name].checks) != due[name] for name in due):
            return [self._update(group, alerts, "changed", at)]
        if _outline(known.values()) == _outline(current.values()):
            return []
        group.incident = self._described(group, alerts)
        return [IncidentEvent(incident=group.incident, event="updated", at=at, reason="changed")]

    def _described(self, group: Group, alerts: list[Alert]) -> Incident:
        if not alerts and not group.ended:
            return group.incident
        details = self._details(alerts, group.ended)
        details["first_failure_at"] = min(details["first_failure_at"], group.incident.first_failure_at)
        return with_details(
            group.incident, details, "page" if any(alert.severity == "page" for alert in alerts) else "watch"
        )

    def _update(
        self, group: Group, alerts: list[Alert], reason: str, at: float, name: EventName = "updated"
    ) -> IncidentEvent:
        event = append_event(self._described(group, alerts), name, at, reason)
        group.incident = event.incident
        return event

    # --- Alerts that end ---

    def _record_end(self, alert: Alert, at: float) -> list[IncidentEvent]:
        """Move an alert to its incident's ended ones. One that had no incident is recorded if it was an outage."""
        if group := self.state.open.get(alert.incident_id or ""):
            group.ended = [*(old for old in group.ended if old.service != alert.service), alert]
            status = self._triage.alert(group.incident.id, alert.service)
            was_announced = status and (status.has_paged or (status.returns and status.is_audible))
            was_due = alert.kind == "outage" and alert.has_fired
            if was_due and alert.end_reason == RECOVERED and was_announced:
                self.state.resolved[alert.service] = (group.incident.id, at)
            elif was_due:  # a ticket, or a blip that another's page has named, leaves the flapping rule in force
                self.state.resolved.pop(alert.service, None)
            return []
        if alert.kind != "outage" or (alert.end_reason not in (BLIP, LEARNED_LATE) and not alert.has_fired):
            return []
        reason = BLIP if alert.end_reason == BLIP else LEARNED_LATE
        signal = AlarmSignal.WATCH if reason == BLIP else AlarmSignal.TICKET
        key = reason if "service" in alert.scope else f"{alert.service}-{reason}"
        opened = open_incident(Detection(signal, reason, alert.started_at, self._details([], [alert]), key=key))
        event = close_incident(opened[-1].incident, alert.ended_at or at, reason)
        self.state.closed[event.incident.id], alert.incident_id = event.incident, event.incident.id
        return [event]

    def _end_reason(self, group: Group) -> str:
        reasons = [alert.end_reason for alert in group.ended if alert.end_reason not in RECOVERY_REASONS]
        followed = self.state.closed.get(group.follows)
        return reasons[-1] if reasons else (followed and followed.closed_reason) or RECOVERED

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident that has no alert of its own, for an operator."""
        return [self._close(self.state.open[incident_id], at, reason)] if incident_id in self.state.open else []

    def _close(self, group: Group, at: float, reason: str) -> IncidentEvent:
        event = close_incident(self._described(group, []), at, reason)
        del self.state.open[event.incident.id]
        self.state.closed[event.incident.id] = event.incident
        return event

    def retract_open(
        self, cut_off: CutOff, false_alerts: Iterable[Alert], alerts: Iterable[Alert], at: float
    ) -> list[IncidentEvent]:
        """Take the alerts of a cut-off out of the open incidents. One that has no other ``alerts`` is a false alarm."""
        events, removed, members = [], _by_incident(false_alerts), _by_incident(alerts)
        for name, group in list(self.state.open.items()):
            false = [*removed.get(name, ()), *(alert for alert in group.ended if alert.began_in(cut_off))]
            for alert in false:
                self.state.resolved.pop(alert.service, None)
            group.ended = [alert for alert in group.ended if not alert.began_in(cut_off)]
            group.ended += [earlier_outage(alert) for alert in false if alert.earlier]
            if false and name in members:
                events.append(self._update(group, members[name], "changed", at))
            elif false and not group.ended:
                group.incident = as_false_alarm(group.incident, cut_off)
                events.append(self._close(group, at, CENTRE_CUT_OFF))
        return events

    def retract_closed(self, cut_off: CutOff, at: float) -> list[IncidentEvent]:
        """Correct the incidents that closed before a cut-off was known."""
        events = [event for old in self.state.closed.values() if (event := without_false_parts(old, cut_off, at))]
        self.state.closed |= {event.incident.id: event.incident for event in events}
        corrected = {event.incident.id for event in events}
        self.state.resolved = {name: end for name, end in self.state.resolved.items() if end[0] not in corrected}
        return events

    def adopt(self, incident: Incident, alerts: list[Alert]) -> Incident:
        """Take over an open incident from an older snapshot without announcing anything, and return it."""
        adopted = replace(
            incident,
            services=tuple(alert.service for alert in alerts),
            affected=tuple(map(self._writer.part_of, alerts)),
        )
        own = [alert for alert in alerts if alert.incident_id is None]
        group = self.state.open[incident.id] = Group(adopted)
        for alert in alerts:
            if other := self.state.open.get(alert.incident_id or ""):
                group.follows = other.incident.id
        _add_members(group, own, {})
        return adopted


def _by_incident(alerts: Iterable[Alert]) -> dict[str, list[Alert]]:
    members: dict[str, list[Alert]] = {}
    for alert in alerts:
        if alert.incident_id is not None:
            members.setdefault(alert.incident_id, []).append(alert)
    return members


def _add_members(group: Group, alerts: list[Alert], members: dict[str, list[Alert]]) -> list[Alert]:
    """Assign alerts to a group, and return all of its open alerts."""
    ended = {alert.service: alert for alert in group.ended}
    for alert in alerts:
        alert.incident_id = group.incident.id
        if previous := ended.pop(alert.service, None):
            alert.earlier = [*previous.earlier, (previous.started_at, previous.ended_at or alert.started_at)]
            alert.earlier_downtime = previous.downtime_seconds(alert.started_at)
            alert.counts.planned_failures += previous.counts.planned_failures  # the incident's cost includes both
    group.ended = list(ended.values())
    members.setdefault(group.incident.id, []).extend(alerts)
    return members[group.incident.id]


def _lasting(part: AffectedService) -> int:
    return part.returns.lasting if part.returns else 0


def _outline(parts: Iterable[AffectedService]) -> dict[str, object]:
    """Return what triage and delivery must know of each part as soon as it changes."""
    return {part.service: (part.state, part.scope, part.returns) for part in parts}
