"""Hold what the planner knows of one incident, and of one destination while it plans for it (pure)."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from cfa.delivery.planning.comparison import Routing
from cfa.delivery.planning.record import Record
from cfa.delivery.planning.routes import Routes
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.incident import Incident, alerts_of
from cfa.incidents.worsening import CATCHING_UP_SECONDS
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER

type IsFailing = Callable[[Incident, str], bool]
"""A function that says whether the alert of a service in an incident fails at this moment."""
Routings = dict[str, dict[str, Routing]]
"""For each destination, the services whose alerts it is owed, and why: by route, fallback or escalation."""


@dataclass(slots=True)
class TrackedIncident:
    """An incident's latest version, and what each destination is owed and was told of it.

    ``alerts`` and ``affected_services`` are both keyed by service. An alert is the status that decides which messages
    are due, such as firing, muted or acknowledged. An ``AffectedService`` describes how the service fails, such as at
    which checks.
    """

    incident: Incident
    alerts: dict[str, AlertStatus] = field(default_factory=dict)
    affected_services: dict[str, AffectedService] = field(default_factory=dict)
    routed: Routings = field(default_factory=dict)
    """The destinations of its alerts by the routes alone, without fallbacks and escalations."""
    records: dict[str, Record] = field(default_factory=dict)
    """What each destination was told."""

    def update(self, incident: Incident) -> None:
        """Take a new version of the incident."""
        self.alerts = {alert.service: alert for alert in alerts_of(incident)}
        self.affected_services = {each.service: each for each in incident.affected}
        self.incident = incident

    def where_it_fails(self, service: str) -> str:
        """Return where a service fails and who sees that, as a text to compare with an earlier one."""
        affected = self.affected_services.get(service)
        if affected is None:
            return ""
        places = [*affected.checks, affected.scope.zone, affected.scope.address]
        # Traffic that only confirms an outage of the checks is no news. It is news if it began to fail much later.
        late_from = (affected.since or NEVER) + CATCHING_UP_SECONDS
        if affected.traffic and (not affected.checks or affected.traffic.since > late_from):
            places += [*affected.traffic_sources, affected.scope.resource]
            if affected.traffic.has_stopped:  # it is news if requests come back and fail
                places.append("stopped")
        places += affected.further_parts
        return " ".join(places)


type HoldBack = Callable[[TrackedIncident, str, float], bool]
"""A function that says whether a service's escalation or reminder, which was due at the given time, must wait.

It waits for a few seconds at most, while a pager is asked whether somebody has acknowledged the page there.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanningContext:
    """Everything that goes into the next message about one incident to one destination."""

    tracked: TrackedIncident
    destination: str
    record: Record
    """What the destination has been told of the incident so far."""
    routings: Mapping[str, Routing]
    """The services whose alerts the destination is owed now, and why: by route, fallback or escalation."""
    at: float
    """The time of day, for the message."""
    now: float
    """The time for measuring the waits for reminders and escalations. It does not jump when the system clock is set."""

    all_incidents: Mapping[str, TrackedIncident]
    is_failing: IsFailing
    hold_back: HoldBack
    routes: Routes
    inventory: Inventory
    region: str

    @property
    def is_for_alertmanager(self) -> bool:
        """True if the destination is an Alertmanager, which gets one alert for each service and routes them itself."""
        return self.destination in self.routes.alertmanagers
