"""Turn the problems of locations into tickets (pure).

A problem gets a ticket once it has lasted, counting only time in which some canary reported: while the centre is away,
or all locations are silent, none of them is to blame. Problems of one kind that begin together have one cause, and
share a ticket. A ticket closes only when reports show that all its problems are over, or concern something removed.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.config.policy import BLIND_SECONDS, KEEP_CLOSED_SECONDS
from cfa.detectors.fleet.assessment import FleetAssessment, Problem
from cfa.detectors.fleet.location import Location
from cfa.detectors.fleet.ticket import ticket_details
from cfa.incidents.fleet_reasons import LOCATION_RECOVERED, FleetReason
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    AlarmState,
    Detection,
    IncidentDetails,
    apply_detection,
    close_incident,
    open_incident,
)
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.series import FeedEntry

EVALUATION_SECONDS = 1.0
GRACE_SECONDS = 60.0
FIRST_REPORT_SECONDS = 600.0
"""The time for setting up the canary of a new location."""
SAME_CAUSE_SECONDS = 20.0
"""Problems of one kind share a ticket if their grace periods begin within this time of the first one's."""
RECOVERY_SECONDS = 10.0
"""A location must report without a problem for this long. A single batch may hold only old, delayed results."""


class TrackedProblem(msgspec.Struct):
    """A problem whose grace period runs from ``counted_from``, or that belongs to the incident ``ticket``.

    ``named`` holds the ticket's unwatched services. If an operator resolves the ticket, the problem is ignored until it
    is over. ``absent_since`` is the start of its recovery, and ``end_reason`` is set once it has ended.
    """

    problem: Problem
    counted_from: Timestamp
    ticket: str | None = None
    named: tuple[str, ...] = ()
    absent_since: Timestamp | None = None
    end_reason: str | None = None


class Ticket(msgspec.Struct):
    """An open incident, and those of its problems that have ended."""

    incident: Incident
    ended: list[TrackedProblem] = []


class FleetState(msgspec.Struct):
    """Everything that a snapshot stores. ``watched_since`` is the end of the latest time without any canary."""

    locations: dict[str, Location] = {}
    problems: dict[str, TrackedProblem] = {}
    open: dict[str, Ticket] = {}
    closed: list[Incident] = []
    reported_at: Timestamp = NEVER
    evaluated_at: Timestamp = NEVER
    watched_since: Timestamp = NEVER


class FleetDetector:
    """The detector for the locations in the inventory. ``paged_zones`` returns the zones that have an open page."""

    stored_type = FleetState

    def __init__(self, config: CfaConfig, paged_zones: Callable[[], Collection[str]]) -> None:
        self._config, self._paged_zones = config, paged_zones
        self.load({})

    def step(self, entry: FeedEntry, at: float) -> list[IncidentEvent]:
        """Apply the entry of a canary host, trusted or not, and return the resulting incident events."""
        state, names = self._state, self._config.inventory.locations
        if at - state.reported_at > BLIND_SECONDS:
            state.watched_since = at
        state.reported_at = at
        if len(self.locations) != len(names):
            self.locations |= {name: Location(at) for name in names if name not in self.locations}
        if entry.zone in self.locations:
            self.locations[entry.zone].ingest(entry, at)
        if at - state.evaluated_at < EVALUATION_SECONDS:
            return []
        state.evaluated_at = at
        state.closed = [old for old in state.closed if at - (old.closed_at or 0.0) < KEEP_CLOSED_SECONDS]
        found = self._find_problems(at)
        events = self._end_problems(found, at)
        for key, problem in found.items():
            tracked = state.problems.setdefault(key, TrackedProblem(problem, counted_from=problem.since))
            # A known problem takes the latest detail, but keeps its start.
            tracked.problem = msgspec.structs.replace(problem, since=tracked.problem.since)
            tracked.absent_since = None
        return events + self._open_tickets(at)

    def _find_problems(self, at: float) -> dict[str, Problem]:
        """Return the problems of the locations, and those of the checks that nobody probes, by their key.

        Such a check is no problem of its own if a location's ticket names its service, or may soon do so.
        """
        found = {problem.key: problem for problem in self.assessment.problems(at)}
        ticketed = {key: each for key, each in self._state.problems.items() if each.ticket and each.problem.location}
        named_services = {service for tracked in ticketed.values() for service in tracked.named}
        locations_awaiting_ticket = {problem.location for key, problem in found.items() if key not in ticketed}
        unwatched = self.assessment.unwatched_problems(at, named_services, locations_awaiting_ticket)
        return found | {problem.key: problem for problem in unwatched}

    def _open_tickets(self, at: float) -> list[IncidentEvent]:
        pending = [tracked for tracked in self._state.problems.values() if tracked.ticket is None]
        for tracked in pending:
            # The grace period starts again after a time without any canary, and while a zone's page explains the
            # problem.
            restart = at if self._is_explained(tracked.problem, at) else self._state.watched_since
            tracked.counted_from = max(tracked.counted_from, restart)
        events: list[IncidentEvent] = []
        for first in sorted(pending, key=lambda tracked: tracked.counted_from):
            reason = first.problem.reason
            grace = FIRST_REPORT_SECONDS if reason is FleetReason.NEVER_REPORTED else GRACE_SECONDS
            if first.ticket is None and at - first.counted_from >= grace:
                until = first.counted_from + SAME_CAUSE_SECONDS
                members = [each for each in pending if each.problem.reason is reason and each.counted_from <= until]
                events += self._open(reason, [member for member in members if member.ticket is None], at)
        return events

    def _is_explained(self, problem: Problem, at: float) -> bool:
        """Return whether a location is silent because its zone is down, and other locations cover its checks."""
        is_dark = problem.reason is FleetReason.SILENT and problem.location in self._paged_zones()
        return is_dark and not self.assessment.unwatched(at, problem.location)

    def _open(self, reason: FleetReason, members: list[TrackedProblem], at: float) -> list[IncidentEvent]:
        events = open_incident(
            Detection(AlarmSignal.TICKET, reason.value, at, self._details(members, at), reason.value)
        )
        incident = events[-1].incident
        self._state.open[incident.id] = Ticket(incident)
        for member in members:
            member.ticket, member.named = incident.id, incident.blast_radius.resources
        return events

    def _details(self, members: list[TrackedProblem], at: float) -> IncidentDetails:
        return ticket_details([member.problem for member in members], self._config.region, self.assessment, at)

    def _end_problems(self, found: Mapping[str, Problem], at: float) -> list[IncidentEvent]:
        """Stop tracking the problems that are over, and update or close their tickets."""
        state, changed = self._state, {}
        for key, tracked in list(state.problems.items()):
            if key not in found and (tracked.ticket is None or self._has_ended(tracked, at)):
                del state.problems[key]
                if ticket := state.open.get(tracked.ticket or ""):
                    ticket.ended.append(tracked)
                    changed[ticket.incident.id] = ticket
        return [event for ticket in changed.values() for event in self._update(ticket, at)]

    def _has_ended(self, tracked: TrackedProblem, at: float) -> bool:
        """Follow the recovery of a problem that is no longer found, and return whether it has ended.

        This sets its ``absent_since`` and ``end_reason``. A location must first report for ``RECOVERY_SECONDS``.
        """
        reason = self.assessment.end_reason(tracked.problem, at)
        tracked.absent_since = (tracked.absent_since or at) if reason else None
        if reason == LOCATION_RECOVERED and (location := self.locations.get(tracked.problem.location)):
            steady_since = max(tracked.absent_since or at, location.resumed_at)
            if (location.seen_at or 0.0) - steady_since < RECOVERY_SECONDS:
                reason = None
        tracked.end_reason = reason
        return reason is not None

    def _update(self, ticket: Ticket, at: float) -> list[IncidentEvent]:
        """Narrow a ticket to its remaining problems, or close it. It is an all-clear only if all have recovered."""
        incident = ticket.incident
        if remaining := [each for each in self._state.problems.values() if each.ticket == incident.id]:
            detection = Detection(AlarmSignal.NEWS, "scope_changed", at, self._details(remaining, at))
        else:
            # A problem that ended because its location or check was removed gives the ticket its reason for closing.
            reasons = (each.end_reason for each in reversed(ticket.ended))
            reason = next((each for each in reasons if each != LOCATION_RECOVERED), None) or LOCATION_RECOVERED
            headlined = [each for each in ticket.ended if each.end_reason == reason]
            detection = Detection(AlarmSignal.CLEAR, reason, at, self._details(headlined, at))
        _, events = apply_detection(incident, AlarmState.ALARM, detection)
        return self._record(events[-1])

    def _record(self, event: IncidentEvent) -> list[IncidentEvent]:
        incident = event.incident
        self._state.open[incident.id].incident = incident
        if incident.state == "closed":
            self._state.closed.append(self._state.open.pop(incident.id).incident)
        return [event]

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close a ticket for an operator. There are no events if it is not one of this detector's."""
        ticket = self._state.open.get(incident_id)
        return self._record(close_incident(ticket.incident, at, reason)) if ticket else []

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed tickets."""
        return [*(ticket.incident for ticket in self._state.open.values()), *self._state.closed]

    def lasted(self, problem: Problem, at: float) -> float:
        """Return for how long a problem has been found at every evaluation."""
        tracked = self._state.problems.get(problem.key)
        return at - tracked.problem.since if tracked else 0.0

    def state(self) -> FleetState:
        """Return the state to store in a snapshot."""
        return self._state

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`, without the locations that are no longer configured."""
        self._state, inventory = msgspec.convert(state, FleetState), self._config.inventory
        self.removed_locations = self._state.locations.keys() - inventory.locations
        self.locations = self._state.locations = {
            name: location for name, location in self._state.locations.items() if name in inventory.locations
        }
        self.assessment = FleetAssessment(inventory, self.locations)
