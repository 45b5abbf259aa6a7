"""Define the state of grouping: the incidents about checks, and the alerts that belong to each (pure).

:mod:`cfa.alerts.grouping.groups` puts alerts with a common cause into one incident, and keeps its state in these types.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import NamedTuple

import msgspec

from cfa.alerts.model.alert import Alert
from cfa.incidents.incident import Incident
from fivenines_core.wire.marks import ServiceName, Timestamp

type Members = dict[str, list[Alert]]
"""The open alerts of each incident, by the incident's id.

This is not stored. Each service's monitor stores its own open alerts, and :func:`by_incident` collects them by their
``incident_id``.
"""


class Group(msgspec.Struct):
    """An open incident, and those of its alerts that have ``ended``. Its open alerts are in ``Members``."""

    incident: Incident
    ended: list[Alert] = []
    follows: str = ""
    """The id of another incident that holds the alert of this one's service. Only a migration sets it."""

    def add(self, alerts: list[Alert], members: Members) -> list[Alert]:
        """Assign alerts to the incident, add them to ``members``, and return all open alerts of the incident.

        If a service has failed in this incident before, its new alert takes the place of its ended alert.
        """
        ended = {alert.service: alert for alert in self.ended}
        for alert in alerts:
            alert.incident_id = self.incident.id
            if previous := ended.pop(alert.service, None):
                alert.continue_from(previous)  # carries over the earlier outages
        self.ended = list(ended.values())
        open_alerts = members.setdefault(self.incident.id, [])
        open_alerts.extend(alerts)
        return open_alerts

    def leave_out_blips_of(self, services: Collection[str]) -> None:
        """Take these services' ended alerts out of the incident unless they have fired, and date it by the others."""
        kept = [alert for alert in self.ended if alert.has_fired or alert.service not in services]
        if kept and len(kept) < len(self.ended):
            self.incident = replace(self.incident, first_failure_at=min(alert.first_began_at for alert in kept))
        self.ended = kept


class Resolution(NamedTuple):
    """The incident in which a service's page was resolved, when, and the ``signs`` of its alert."""

    incident_id: str
    at: Timestamp
    signs: tuple[str, ...] = ("checks",)


class GroupsState(msgspec.Struct):
    """The open groups and the recently closed incidents, by id."""

    open: dict[str, Group] = {}
    closed: dict[str, Incident] = {}
    resolved: dict[ServiceName, Resolution] = {}
    """Each service's latest resolved page.

    If the service fails again soon, it continues that incident instead of paging at once
    (:mod:`fivenines_core.wire.flapping`).
    """

    def is_known(self, incident_id: str) -> bool:
        """Return whether an incident is open, or has closed recently."""
        return incident_id in self.open or incident_id in self.closed


def by_incident(alerts: Iterable[Alert]) -> Members:
    """Return the alerts that belong to an incident, by the incident's id."""
    members: Members = {}
    for alert in alerts:
        if alert.incident_id is not None:
            members.setdefault(alert.incident_id, []).append(alert)
    return members
