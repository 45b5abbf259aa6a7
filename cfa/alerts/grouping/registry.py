"""Open, describe, update and close the incidents of groups. The other modules here decide when (pure)."""

from collections.abc import Sequence
from dataclasses import replace

from cfa.alerts.grouping.describe import IncidentWriter, plain_details
from cfa.alerts.grouping.group import Group, GroupsState, Members
from cfa.alerts.model.alert import Alert
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    IncidentDetails,
    append_event,
    close_incident,
    open_incident,
    with_details,
)
from cfa.incidents.triage import Triage
from fivenines_core.wire.incident import EventName

UNGROUPED_KINDS = ("chronic", "standing", "silent", "slow")
"""The kinds of alert that never share an incident with another alert."""


class GroupRegistry:
    """The open groups and the recently closed incidents. A *group* is an open incident with its ended alerts."""

    def __init__(self, triage: Triage, writer: IncidentWriter) -> None:
        self._triage = triage
        self.writer = writer
        self.state = GroupsState()

    def open(
        self, alerts: list[Alert], members: Members, at: float, related: tuple[str, ...] = ()
    ) -> list[IncidentEvent]:
        """Open an incident for ``alerts``. The first is the one that has fired, and gives the severity and reason."""
        first = alerts[0]
        details = self.details(alerts)
        details["related"] = related
        signal = AlarmSignal.PAGE if first.severity == "page" else AlarmSignal.TICKET
        # ``key`` ends the incident's id. A service may have an ungrouped incident beside an outage, and their ids must
        # differ.
        key = first.kind if first.kind in UNGROUPED_KINDS else ""
        events = self.new_incident(Detection(signal, first.reason, at, details, key), first)
        group = Group(events[-1].incident)
        self.state.open[group.incident.id] = group
        group.add(alerts, members)
        return events

    def new_incident(self, detection: Detection, alert: Alert) -> list[IncidentEvent]:
        """Open an incident, and return its events.

        The id is made from the scope and the second. If that id is taken, the alert's service and kind are added.
        """
        events = open_incident(detection)
        incident_id = events[0].incident.id
        if self.state.is_known(incident_id) or incident_id in self._triage.incidents:
            return open_incident(replace(detection, key=f"{alert.service}-{alert.kind}"))
        return events

    def update(
        self, group: Group, alerts: list[Alert], reason: str, at: float, name: EventName = "updated"
    ) -> IncidentEvent:
        """Refresh a group's incident from its open ``alerts``, add a timeline entry, and return that event."""
        event = append_event(self.described(group, alerts), name, at, reason)
        group.incident = event.incident
        return event

    def described(self, group: Group, alerts: list[Alert]) -> Incident:
        """Return a group's incident with the current details of these open alerts, and of its ended ones."""
        if not alerts and not group.ended:
            return group.incident
        details = self.details(alerts, group.ended)
        details["first_failure_at"] = min(details["first_failure_at"], group.incident.first_failure_at)
        if any(alert.severity == "page" for alert in alerts):
            return with_details(group.incident, details, "page")
        return with_details(group.incident, details)

    def details(self, alerts: Sequence[Alert], ended: Sequence[Alert] = ()) -> IncidentDetails:
        """Return what an incident says about these open and ended alerts."""
        everything = [*alerts, *ended]
        try:
            return self.writer.details(alerts, ended)
        except Exception as error:  # noqa: BLE001 -- it is reported, and the page goes out with fewer details
            self._triage.faults.handle(f"service {everything[0].service}", error)
            return plain_details(everything)

    def close(self, group: Group, at: float, reason: str) -> IncidentEvent:
        """Close a group's incident, and return that event."""
        event = close_incident(self.described(group, []), at, reason)
        del self.state.open[event.incident.id]
        self.state.closed[event.incident.id] = event.incident
        return event
