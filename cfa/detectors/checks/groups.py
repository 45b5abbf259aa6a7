"""Turn the alerts of single services into incidents, so that a common cause pages once (pure).

Grouping only ever merges messages. An alert that fires is announced in the same step: in a new page, in an update of an
open incident, or not at all if it is silenced or an incident named it a moment ago. Silences apply before grouping, so
a silenced alert always has an incident of its own.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.detectors.checks.alert import RECOVERY_SECONDS, Alert, AlertState
from cfa.detectors.checks.describe import IncidentWriter, affected_service
from cfa.detectors.checks.false_alarm import earlier_outage, without_false_parts
from cfa.detectors.checks.monitor import BLIP, LEARNED_LATE, RECOVERED, RECOVERY_REASONS
from cfa.detectors.checks.results import UNLISTED_CHECK
from cfa.detectors.checks.target import Timing
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    append_event,
    as_false_alarm,
    close_incident,
    open_incident,
    reopen_incident,
    with_details,
)
from cfa.incidents.notification import ALREADY_NAMED
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.series import CutOff

SAME_TIME_SECONDS = 10.0
UPDATE_SECONDS = 60.0
MAX_TIMELINE_ENTRIES = 200
"""Routine updates beyond this many are still sent, but no longer recorded in the timeline."""
RETURN_SECONDS = 1_800.0
"""An outage that fires again within this time of its end continues the same incident."""
RETURN_PAGE_SECONDS, RETURN_RECOVERY_SECONDS = 120.0, 600.0


class Group(msgspec.Struct):
    """An open incident and what its recipients know.

    ``ended`` holds its alerts that are over. ``announced`` holds the service, check and address of each failing
    target as of the latest message, which was sent at ``notified_at``. ``follows`` is set after an upgrade, if one
    service had several incidents: it names the one that has the service's alert now, and this one ends with it.
    """

    incident: Incident
    notified_at: float
    announced: list[tuple[str, str, str]] = []
    ended: list[Alert] = []
    follows: str = ""


class GroupsState(msgspec.Struct):
    """Open groups and recently closed incidents by id, and each service's latest resolved page with its time."""

    open: dict[str, Group] = {}
    closed: dict[str, Incident] = {}
    resolved: dict[str, tuple[str, float]] = {}


class IncidentGroups:
    """Assigns alerts to incidents, and emits the incidents' events."""

    def __init__(self, inventory: Inventory, triage: Triage, writer: IncidentWriter) -> None:
        self._inventory, self._triage, self._writer = inventory, triage, writer
        self.state = GroupsState()

    def incidents(self, alerts: Iterable[Alert]) -> list[Incident]:
        """Return the open incidents with their current counts, and those that closed recently."""
        members = _by_incident(alerts)
        current = [self._described(group, members.get(name, [])) for name, group in self.state.open.items()]
        return [*current, *self.state.closed.values()]

    def evaluate(self, alerts: Sequence[Alert], ended: Iterable[Alert], at: float) -> list[IncidentEvent]:
        """Return the events that follow from the open ``alerts`` and from those that have just ``ended``."""
        events = [event for alert in ended for event in self._record_end(alert, at)]
        members = _by_incident(alerts)
        for name, group in list(self.state.open.items()):
            events += self._follow(group, members.get(name, []), at)
        unassigned = sorted(
            (alert for alert in alerts if alert.incident_id is None),
            key=lambda alert: (alert.started_at, alert.service),
        )
        for alert in unassigned:
            if alert.state is AlertState.FIRING and alert.incident_id is None:
                events += self._assign(alert, unassigned, members, at)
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

        earlier = self._returns_to(alert, at)
        if earlier and not (earlier in self.state.open and self._is_muted(alert, at)):
            joining = (
                [alert]
                if self._is_muted(alert, at)
                else together_with(lambda other: self._returns_to(other, at) == earlier)
            )
            event = self._return(earlier, joining, members, at)
            page = self._follow(self.state.open[event.incident.id], members[event.incident.id], at)
            is_due = any(later.notify == "trigger" for later in page)  # with a long page_after, it has lasted already
            return [replace(event, notify=None) if is_due else event, *page]
        if alert.kind == "chronic" or self._is_muted(alert, at):
            return self._open([alert], members, at)
        if alert.kind == "location":  # the location is the common cause of everything that it cannot reach
            return self._open(together_with(lambda _: True), members, at)
        for name, group in self.state.open.items():
            failing = [member for member in members.get(name, ()) if self._is_seen_failing(member, at)]
            if failing and self._is_announced(name) and group.incident.paged_at is not None:
                is_related = self._related_to(failing)
                if is_related(alert):
                    return [self._update(group, _add_members(group, together_with(is_related), members), "joined", at)]
        return self._open(together_with(self._related_to([alert])), members, at)

    def _is_seen_failing(self, alert: Alert, at: float) -> bool:
        """Return whether recent probes show an outage. One whose locations are silent or gone explains no other."""
        service = self._inventory.services.get(alert.service)
        checks = [(service.checks if service else {}).get(name, UNLISTED_CHECK) for name, _ in alert.targets]
        return (alert.kind == "outage" and alert.is_failing) and any(
            at - alert.counts.last_failure_at <= Timing(check.interval_seconds, check.timeout_seconds).unknown_seconds
            for check in checks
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

    def _is_announced(self, incident_id: str) -> bool:
        """Return whether people follow the incident, so that an update reaches them."""
        triaged = self._triage.incidents.get(incident_id)
        return triaged is not None and triaged.told and not triaged.muted_by

    def _returns_to(self, alert: Alert, at: float) -> str | None:
        """Return the incident that an outage continues, if its service was resolved a short while ago."""
        name, resolved_at = self.state.resolved.get(alert.service, ("", 0.0))
        is_known = self._is_announced(name) if name in self.state.open else name in self.state.closed
        return name if alert.kind == "outage" and is_known and at - resolved_at <= RETURN_SECONDS else None

    def _open(self, alerts: list[Alert], members: dict[str, list[Alert]], at: float) -> list[IncidentEvent]:
        first = alerts[0]
        signal = AlarmSignal.PAGE if first.severity == "page" else AlarmSignal.TICKET
        key = "chronic" if first.kind == "chronic" else ""
        events = self._new_incident(Detection(signal, first.reason, at, self._writer.details(alerts), key), first)
        group = self.state.open[events[-1].incident.id] = Group(events[-1].incident, at)
        _add_members(group, alerts, members)
        group.announced = _failing_targets(alerts)
        return events

    def _new_incident(self, detection: Detection, alert: Alert) -> list[IncidentEvent]:
        """Open an incident. Its id names the alert if another with this scope has opened in the same second."""
        events = open_incident(detection)
        if any(
            events[0].incident.id in known for known in (self.state.open, self.state.closed, self._triage.incidents)
        ):
            return open_incident(replace(detection, key=f"{alert.service}-{alert.kind}"))
        return events

    def _return(self, name: str, alerts: list[Alert], members: dict[str, list[Alert]], at: float) -> IncidentEvent:
        """Continue an incident with an update instead of a page."""
        for alert in alerts:
            alert.is_return, alert.recovery_seconds = True, max(alert.recovery_seconds, RETURN_RECOVERY_SECONDS)
        if name in self.state.open:
            group = self.state.open[name]
            return self._update(group, _add_members(group, alerts, members), "returned", at)
        details = self._writer.details(alerts)
        if set(self.state.closed[name].services) <= set(details["services"]):
            incident = reopen_incident(self.state.closed.pop(name), at, details["first_failure_at"])
        else:  # the closed incident stays on record for its other services
            incident = self._new_incident(Detection(AlarmSignal.WATCH, "returned", at, details), alerts[0])[-1].incident
        event = append_event(with_details(incident, details, "page"), "reopened", at, "returned", "update")
        group = self.state.open[incident.id] = Group(event.incident, at, _failing_targets(alerts))
        _add_members(group, alerts, members)
        return event

    # --- Open incidents ---

    def _follow(self, group: Group, alerts: list[Alert], at: float) -> list[IncidentEvent]:
        """Return the event that an open incident's alerts call for, if any."""
        if not alerts:
            return [] if group.follows in self.state.open else [self._close(group, at, self._end_reason(group))]
        known = {part.service: part for part in group.incident.affected}
        current = [affected_service(alert) for alert in alerts]
        if reason := _reason_to_page(group.incident, alerts):
            for alert in alerts:
                alert.is_return = False
            return [self._update(group, alerts, reason, at, pages=True)]
        if any(part.state == "failing" and known[part.service].state == "pending" for part in current):
            return [
                self._update(
                    group, alerts, ALREADY_NAMED if at - group.notified_at <= SAME_TIME_SECONDS else "joined", at
                )
            ]
        was_open = {name for name, part in known.items() if part.state != "recovered"}
        if _has_news(group, alerts, at):
            return [self._update(group, alerts, "changed", at)]
        if was_open != {part.service for part in current} or any(
            part.scope != known[part.service].scope for part in current
        ):
            group.incident = self._described(group, alerts)  # silences and routes must see the new scopes
            return [IncidentEvent(incident=group.incident, event="updated", at=at, reason="changed")]
        return []

    def _described(self, group: Group, alerts: list[Alert]) -> Incident:
        if not alerts and not group.ended:
            return group.incident
        details = self._writer.details(alerts, group.ended)
        details["first_failure_at"] = min(details["first_failure_at"], group.incident.first_failure_at)
        return with_details(
            group.incident, details, "page" if any(alert.severity == "page" for alert in alerts) else "watch"
        )

    def _update(
        self, group: Group, alerts: list[Alert], reason: str, at: float, *, pages: bool = False
    ) -> IncidentEvent:
        incident = self._described(group, alerts)
        event = append_event(incident, "paged" if pages else "updated", at, reason, "trigger" if pages else "update")
        if reason == "changed" and len(incident.timeline) >= MAX_TIMELINE_ENTRIES:
            event = replace(event, incident=incident)
        group.incident = event.incident
        if reason != ALREADY_NAMED:
            group.notified_at, group.announced = at, _failing_targets(alerts)
        return event

    # --- Alerts that end ---

    def _record_end(self, alert: Alert, at: float) -> list[IncidentEvent]:
        """Move an alert to its incident's ended ones. One that had no incident is recorded if it was an outage."""
        if group := self.state.open.get(alert.incident_id or ""):
            group.ended = [*(old for old in group.ended if old.service != alert.service), alert]
            triaged = self._triage.incidents.get(group.incident.id)
            if (
                alert.kind == "outage"
                and alert.has_fired
                and alert.end_reason == RECOVERED
                and triaged
                and triaged.told
            ):
                self.state.resolved[alert.service] = (group.incident.id, at)
            else:
                self.state.resolved.pop(alert.service, None)
            return []
        if alert.kind != "outage" or (alert.end_reason not in (BLIP, LEARNED_LATE) and not alert.has_fired):
            return []
        reason = BLIP if alert.end_reason == BLIP else LEARNED_LATE
        signal = AlarmSignal.WATCH if reason == BLIP else AlarmSignal.TICKET
        key = reason if "service" in alert.scope else f"{alert.service}-{reason}"
        opened = open_incident(Detection(signal, reason, alert.started_at, self._writer.details([], [alert]), key=key))
        event = close_incident(opened[-1].incident, alert.ended_at or at, reason)
        self.state.closed[event.incident.id] = event.incident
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

    def adopt(self, incident: Incident, alerts: list[Alert], at: float) -> Incident:
        """Take over an open incident from an older snapshot without announcing anything, and return it."""
        adopted = replace(
            incident,
            services=tuple(alert.service for alert in alerts),
            affected=tuple(map(self._writer.part_of, alerts)),
        )
        own = [alert for alert in alerts if alert.incident_id is None]
        group = self.state.open[incident.id] = Group(adopted, at, _failing_targets(own))
        for alert in alerts:
            if other := self.state.open.get(alert.incident_id or ""):
                group.follows, other.announced = (
                    other.incident.id,
                    sorted({*other.announced, *_failing_targets([alert])}),
                )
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
            alert.counts.planned_failures += previous.counts.planned_failures  # the incident's cost includes both
    group.ended = list(ended.values())
    members.setdefault(group.incident.id, []).extend(alerts)
    return members[group.incident.id]


def _failing_targets(alerts: Iterable[Alert]) -> list[tuple[str, str, str]]:
    return sorted((alert.service, check, address) for alert in alerts for check, address in alert.targets)


def _has_news(group: Group, alerts: Sequence[Alert], at: float) -> bool:
    """Return whether to send an update: at once if a service has recovered, and once a minute for a single target.

    There is none if all remaining services are about to be resolved.
    """
    if not any(alert.is_failing or alert.recovery_seconds > RECOVERY_SECONDS for alert in alerts):
        return False
    recovered = {alert.service for alert in group.ended if alert.has_fired}
    if any(service in recovered for service, _, _ in group.announced):
        return True
    return at - group.notified_at >= UPDATE_SECONDS and group.announced != _failing_targets(alerts)


def _reason_to_page(incident: Incident, alerts: Sequence[Alert]) -> str | None:
    """Return why an open incident must page now: a return has lasted, or a ticket has become worse."""
    if any(alert.is_return and alert.has_fired and alert.down_seconds >= RETURN_PAGE_SECONDS for alert in alerts):
        return "stays_down"
    return next((alert.reason for alert in alerts if alert.severity == "page" and incident.severity != "page"), None)
