"""Follow to their end the incidents about services' parts that release 0.2.0 or an earlier one left open (pure).

Those releases treated a service's parts like tables, so one incident could take in the parts of several services. Such
an *inherited* incident keeps its id, under which pagers know it. It neither widens nor escalates, and it closes when its
parts have recovered.

Until then it *stands for* the services whose people know of it, and they get no second alert for the same failure. A
service that joined it unnoticed, after an acknowledgement or under another service's mute, gets an alert of its own.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import msgspec
import numpy as np
from msgspec import structs

from cfa.config.policy import PAGE_FAILURE_RATIO
from cfa.detectors.tables_and_latency.alert import CounterAlert, first_failing_slot, recent_ratio_low
from cfa.detectors.tables_and_latency.counter_set import CounterSet, TickResult
from cfa.detectors.tables_and_latency.describe import AlertContext
from cfa.detectors.tables_and_latency.layout import rows_of
from cfa.detectors.tables_and_latency.policy import THIRTY_DAYS
from cfa.detectors.tables_and_latency.tracker import AlertTracker, StoredAlerts
from cfa.incidents.counter_inputs import MAX_RATIO_FACTOR
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.triage import Triage
from cfa.statistics.count_evidence import Rows
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.resources import STORE, service_of
from fivenines_core.wire.incident import SEVERITY_ORDER, Severity
from fivenines_core.wire.marks import NEVER, ServiceName


class Standing(msgspec.Struct, frozen=True):
    """The services for which an inherited incident stands, and the incidents that held it back at the upgrade."""

    services: list[ServiceName]
    explained_by: list[str]


class StoredInheritance(StoredAlerts):
    """The state of :class:`InheritedIncidents`."""

    standings: dict[str, Standing]


class InheritedIncidents(AlertTracker):
    """The alerts about services' parts that had an open incident at the upgrade."""

    stored_type = StoredInheritance

    def __init__(self, context_of: Callable[[CounterAlert], AlertContext]) -> None:
        super().__init__(context_of)
        self._standings: dict[str, Standing] = {}

    def take_over(self, tables: AlertTracker, counter_set: CounterSet, triage: Triage) -> None:
        """Take the alerts about parts out of ``tables``. One without an incident is dropped, as nobody knows of it."""
        about_parts = [alert for alert in tables.open if counter_set.is_part[alert.rows].any()]
        tables.open = [alert for alert in tables.open if not counter_set.is_part[alert.rows].any()]
        if about_parts:
            # The roll-ups of tables have gathered evidence from these failures.
            counter_set.rollups.reset_evidence(np.flatnonzero(~counter_set.sums_parts))
        for alert in about_parts:
            if alert.incident is None:
                continue
            incident = triage.view(alert.incident)
            _narrow(alert, _services_reached(incident), counter_set)
            # ``muted_by`` holds the ids of mutes, and those of the incidents that explain this one.
            explained_by = [name for name in incident.muted_by if name not in triage.mutes]
            services = [] if explained_by else _services_known_to_reader(alert, incident, counter_set)
            self._standings[incident.id] = Standing(services, explained_by)
            self.open.append(alert)

    def standing_for(self, table: str, counter_set: CounterSet) -> Incident | None:
        """Return the most severe open incident that stands for a part or table, or None."""
        incidents = [
            alert.incident
            for alert in self.open
            if alert.incident
            and _owner(table) in self._standings[alert.incident.id].services
            and _covers(alert, table, counter_set)
        ]
        return max(incidents, key=lambda incident: SEVERITY_ORDER.index(incident.severity), default=None)

    def has_ticket_for(self, service: str) -> bool:
        """Return whether an open ticket stands for a service."""
        tickets = [alert.incident for alert in self.open if alert.incident and alert.incident.severity == "ticket"]
        return any(service in self._standings[ticket.id].services for ticket in tickets)

    def has_reported(self, alert: CounterAlert, severity: Severity, counter_set: CounterSet) -> bool:
        """Return whether inherited incidents of at least this severity already stand for a new alert's rows.

        Each of its tables needs such an incident. If the alert is only about parts, one of them is enough.
        """
        incidents = (self.standing_for(table, counter_set) for table in counter_set.names_of(alert.rows))
        are_reported = [incident is not None and incident.severity in (severity, "page") for incident in incidents]
        # Only slowness still opens alerts about parts, and a slow service has one incident for all its parts.
        is_of_one_service = counter_set.is_part[alert.rows].all()
        return any(are_reported) if is_of_one_service else all(are_reported)

    def explaining_ids(self, incident: Incident) -> list[str]:
        """Return the ids of the incidents that explained this one at the upgrade, and so kept it from paging.

        They go on doing so after they have closed, because its services now get alerts of their own.
        """
        return self._standings[incident.id].explained_by

    def _cover_failing_rows(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:  # noqa: ARG002
        """Do nothing: an inherited incident takes in no further rows."""
        return []

    def _severity(self, alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:  # noqa: ARG002
        assert alert.incident is not None
        return alert.incident.severity, alert.incident.reason

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return super().state() | {"standings": self._standings}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        super().load(state)
        self._standings = msgspec.convert(state["standings"], dict[str, Standing])


def _owner(table: str) -> str:
    """Return the service of a part, or ``STORE`` for a database table."""
    return service_of(table) or STORE


def _covers(alert: CounterAlert, table: str, counter_set: CounterSet) -> bool:
    """Return whether an inherited alert accounts for the failures of ``table``, a part of one of its services.

    It does if the part is one of its rows. An alert about several parts also covers any other that fails only mildly.
    """
    if table in counter_set.names_of(alert.rows):
        return True
    if alert.kind == "table":
        return False
    # When a few percent of all requests fail, it takes long to show in a small tenant. That is no new failure.
    # The part has a subject for each vantage that counts it.
    subjects = [numbers[table] for numbers in counter_set.table_index.number_of if table in numbers]
    ratios = [recent_ratio_low(counter_set, rows_of(subject)) for subject in subjects]
    return max(ratios, default=0.0) < min(PAGE_FAILURE_RATIO, MAX_RATIO_FACTOR * alert.failure_ratio)


def _services_named(incident: Incident) -> set[str]:
    """Return the services that an incident's messages are about. Mutes are matched against these alone."""
    if "service" in incident.scope:
        return {incident.scope["service"]}
    if "table" in incident.scope:
        return {_owner(incident.scope["table"])}
    if "group" in incident.scope:
        return {STORE}
    return {_owner(table) for table in incident.blast_radius.resources}


def _services_reached(incident: Incident) -> set[str]:
    """Return the services whose destinations may have been told of an incident.

    Routes match every table in its blast radius, so it may have reached more services than it names, unless it was held
    back.
    """
    is_held_back = bool(incident.muted_by) and incident.paged_at is None
    if is_held_back:
        return _services_named(incident)
    return _services_named(incident) | {_owner(table) for table in incident.blast_radius.resources}


def _rows_of_services(alert: CounterAlert, services: set[str], counter_set: CounterSet) -> Rows:
    return alert.rows[[_owner(table) in services for table in counter_set.names_of(alert.rows)]]


def _narrow(alert: CounterAlert, services: set[str], counter_set: CounterSet) -> None:
    """Remove all services but these from an alert.

    The teams of the removed services are then not told of it, and its all-clear does not wait for their recovery.
    """
    rows = _rows_of_services(alert, services, counter_set)
    if alert.incident is None or len(rows) in (0, len(alert.rows)):
        return
    alert.rows = rows
    radius = alert.incident.blast_radius
    tables = tuple(table for table in radius.resources if _owner(table) in services)
    alert.incident = replace(alert.incident, blast_radius=structs.replace(radius, resources=tables))
    alert.last_event_at = NEVER  # the next tick passes the change on


def _services_known_to_reader(alert: CounterAlert, incident: Incident, counter_set: CounterSet) -> list[str]:
    """Return the services that an incident names, less those that joined it after it was acknowledged."""
    services = sorted(_services_named(incident))
    if incident.acknowledged_at is None or len(services) <= 1:
        return services
    # The time at which a service joined was not stored, so it is estimated. A service was named in the first event
    # after it had begun to fail. It is therefore known if it began to fail before the last event up to the
    # acknowledgement.
    assert alert.incident is not None
    event_times = [entry.at for entry in alert.incident.timeline if entry.at <= incident.acknowledged_at]
    last_event_at = max(event_times, default=incident.opened_at)
    starts = {
        service: _failing_since(_rows_of_services(alert, {service}, counter_set), alert.since, counter_set)
        for service in services
    }
    # The starts are estimates, so half a tick is taken off as a margin. The first service to fail is known in any case.
    known_until = max(last_event_at - TICK_SECONDS / 2, min(starts.values()))
    return [service for service in services if starts[service] <= known_until]


def _failing_since(rows: Rows, not_before: float, counter_set: CounterSet) -> float:
    """Estimate from their counts when ``rows`` began to fail."""
    slots = list(counter_set.tables.rings.recent_slots(THIRTY_DAYS, rows))
    # Drop the slots before the one in which ``not_before`` lies.
    begun_earlier = sum(at <= not_before for at, _, _ in slots)
    slots = slots[max(begun_earlier - 1, 0) :]
    if not any(bad for _, _, bad in slots):
        return float(counter_set.at or not_before)
    first = first_failing_slot(counter_set, rows, slots)
    start, _, failures = slots[first]
    # The estimate below needs the next slot's width, and so the start of the slot after that.
    if first + 2 >= len(slots):
        return start
    # Old slots are minutes or hours wide. Assume that the first slot's failures came at the next slot's rate, and
    # count back from the first slot's end.
    end, _, next_failures = slots[first + 1]
    failures_per_second = max(next_failures, 1) / max(slots[first + 2].at - end, TICK_SECONDS)
    return max(start, end - failures / failures_per_second)
