"""Define the state of grouping: the incidents about checks, and the alerts that belong to each (pure)."""

from collections.abc import Iterable
from typing import NamedTuple

import msgspec

from cfa.detectors.checks.alert import Alert
from cfa.incidents.incident import Incident
from fivenines_core.wire.marks import ServiceName, Timestamp

Members = dict[str, list[Alert]]
"""The open alerts of each incident, by its id. They belong to their services' monitors, and name their incident."""


class Group(msgspec.Struct):
    """An open incident, and its alerts that have ``ended``."""

    incident: Incident
    ended: list[Alert] = []
    follows: str = ""
    """Set if a service had several incidents before an upgrade: the one that has its alert now. This ends with it."""

    def add(self, alerts: list[Alert], members: Members) -> list[Alert]:
        """Assign alerts to the incident, and return all of its open alerts."""
        ended = {alert.service: alert for alert in self.ended}
        for alert in alerts:
            alert.incident_id = self.incident.id
            if previous := ended.pop(alert.service, None):
                alert.continue_from(previous)
        self.ended = list(ended.values())
        open_alerts = members.setdefault(self.incident.id, [])
        open_alerts += alerts
        return open_alerts


class Resolution(NamedTuple):
    """The incident in which a service's page was resolved, and when."""

    incident_id: str
    at: Timestamp


class GroupsState(msgspec.Struct):
    """The open groups and the recently closed incidents, by id."""

    open: dict[str, Group] = {}
    closed: dict[str, Incident] = {}
    resolved: dict[ServiceName, Resolution] = {}
    """Each service's latest resolved page. If the service fails again soon, that is a return."""

    def is_known(self, incident_id: str) -> bool:
        """Return whether an incident is open, or has closed recently."""
        return incident_id in self.open or incident_id in self.closed


def by_incident(alerts: Iterable[Alert]) -> Members:
    """Return the alerts that have an incident, by its id."""
    members: Members = {}
    for alert in alerts:
        if alert.incident_id is not None:
            members.setdefault(alert.incident_id, []).append(alert)
    return members
