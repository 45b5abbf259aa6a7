"""Run the incident state machine, which assigns an incident's id, state, times and timeline (pure).

Detectors report what they see as a :class:`Detection`, and a transition table turns that into events.
:mod:`cfa.incidents.triage` then applies silences, maintenance windows and operator actions.

A closed incident can reopen, which begins a new episode.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, NamedTuple, NotRequired, TypedDict

from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.source import DetectorKind
from cfa.incidents.timeline import next_id, with_entry
from fivenines_core.model.formatting import duration, time_of_day
from fivenines_core.wire.incident import (
    SEVERITY_ORDER,
    AffectedService,
    BlastRadius,
    Category,
    Episode,
    EventName,
    FailureExample,
    Fault,
    Finding,
    IncidentEvidence,
    IncidentObservers,
    JobRuns,
    RecoveryEvidence,
    ServerAssessment,
    Severity,
    Side,
    TimelineEntry,
)
from fivenines_core.wire.incident_id import incident_id
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import CutOff


class AlarmState(StrEnum):
    """The state of an alarm. INSUFFICIENT_DATA is an open alarm without data; it neither closes by itself nor pages."""

    OK = "OK"
    ALARM = "ALARM"
    INSUFFICIENT_DATA = "INSUFFICIENT_DATA"


class AlarmSignal(StrEnum):
    """A detector's input to the state machine.

    * PAGE, TICKET and WATCH report a problem of that severity.
    * PAGE_AGAIN and TICKET_AGAIN report that the problem is back soon after its incident closed.
    * FOLD means that a broader incident has absorbed this one.
    * NEWS means that the details have changed, and CLEAR that the problem is over.
    * BLIND means that data has stopped arriving, and SIGHTED that it has resumed.
    """

    PAGE = "page"
    TICKET = "ticket"
    WATCH = "watch"
    PAGE_AGAIN = "page_again"
    TICKET_AGAIN = "ticket_again"
    FOLD = "fold"
    NEWS = "news"
    CLEAR = "clear"
    BLIND = "blind"
    SIGHTED = "sighted"


class Transition(NamedTuple):
    """The next state and the events to emit, in order."""

    state: AlarmState
    events: tuple[EventName, ...] = ()


TRANSITIONS: frozendict[tuple[AlarmState, AlarmSignal], Transition] = frozendict(
    {
        (AlarmState.OK, AlarmSignal.PAGE): Transition(AlarmState.ALARM, ("opened", "paged")),
        (AlarmState.OK, AlarmSignal.TICKET): Transition(AlarmState.ALARM, ("opened",)),
        (AlarmState.OK, AlarmSignal.WATCH): Transition(AlarmState.ALARM, ("opened",)),
        (AlarmState.OK, AlarmSignal.PAGE_AGAIN): Transition(AlarmState.ALARM, ("reopened", "paged")),
        (AlarmState.OK, AlarmSignal.TICKET_AGAIN): Transition(AlarmState.ALARM, ("reopened",)),
        (AlarmState.ALARM, AlarmSignal.PAGE): Transition(AlarmState.ALARM, ("paged",)),
        (AlarmState.ALARM, AlarmSignal.NEWS): Transition(AlarmState.ALARM, ("updated",)),
        (AlarmState.ALARM, AlarmSignal.CLEAR): Transition(AlarmState.OK, ("closed",)),
        (AlarmState.ALARM, AlarmSignal.FOLD): Transition(AlarmState.OK, ("folded",)),
        (AlarmState.ALARM, AlarmSignal.BLIND): Transition(AlarmState.INSUFFICIENT_DATA, ("updated",)),
        (AlarmState.INSUFFICIENT_DATA, AlarmSignal.SIGHTED): Transition(AlarmState.ALARM, ("updated",)),
        (AlarmState.INSUFFICIENT_DATA, AlarmSignal.CLEAR): Transition(AlarmState.OK, ("closed",)),
    }
)
"""The transition table; pairs that are not listed change nothing and emit no event."""

SEVERITIES: frozendict[AlarmSignal, Severity] = frozendict(
    {
        AlarmSignal.PAGE: "page",
        AlarmSignal.PAGE_AGAIN: "page",
        AlarmSignal.TICKET: "ticket",
        AlarmSignal.TICKET_AGAIN: "ticket",
    }
)
"""The severity to which each signal raises an incident. Any other signal stands for ``watch``, the lowest severity."""


def transition(state: AlarmState, signal: AlarmSignal, *, paged: bool) -> Transition:
    """Look up a transition. An incident that has ``paged`` does not page again."""
    if paged and signal is AlarmSignal.PAGE and state is AlarmState.ALARM:
        return Transition(state)
    return TRANSITIONS.get((state, signal), Transition(state))


class IncidentDetails(TypedDict):
    """The descriptive fields of an :class:`Incident`, as supplied by its detector.

    This module only copies them into the incident. They are described in :mod:`fivenines_core.wire.incident`.
    """

    source: DetectorKind
    scope: Scope
    operations: tuple[str, ...]
    side: Side
    first_failure_at: float
    summary: str
    category: NotRequired[Category]
    finding: NotRequired[Finding]
    fates: NotRequired[dict[str, int]]
    connection: NotRequired[str | None]
    evidence: NotRequired[IncidentEvidence]
    witnesses: NotRequired[IncidentObservers]
    servers: NotRequired[ServerAssessment]
    reasons: NotRequired[dict[str, int]]
    examples: NotRequired[tuple[FailureExample, ...]]
    blast_radius: NotRequired[BlastRadius]
    recovery: NotRequired[RecoveryEvidence]
    children: NotRequired[tuple[str, ...]]
    services: NotRequired[tuple[str, ...]]
    checks: NotRequired[tuple[str, ...]]
    cause: NotRequired[str | None]
    slow_ms: NotRequired[float | None]
    affected: NotRequired[tuple[AffectedService, ...]]
    faults: NotRequired[tuple[Fault, ...]]
    job: NotRequired[JobRuns]
    related: NotRequired[tuple[str, ...]]


@dataclass(frozen=True, slots=True)
class Detection:
    """A detector's report: a signal, its reason, its time and the incident's details (None keeps the old ones).

    ``key`` is appended to a new incident's id. It keeps the ids apart if several detectors report the same scope in the
    same second.
    """

    signal: AlarmSignal
    reason: str
    at: float
    details: IncidentDetails | None = None
    key: str = ""


def with_details(old: Incident, details: IncidentDetails, severity: Severity = "watch") -> Incident:
    """Return the incident with updated details, raised to ``severity`` if that is higher than its own."""
    return replace(old, severity=max(old.severity, severity, key=SEVERITY_ORDER.index), **details)


def _new_incident(detection: Detection, details: IncidentDetails) -> Incident:
    is_fire_drill = details.get("category") == "fire_drill"
    name = incident_id(detection.at, details["scope"], detection.key, is_fire_drill=is_fire_drill)
    severity = SEVERITIES.get(detection.signal, "watch")
    return Incident(id=name, severity=severity, opened_at=detection.at, reason=detection.reason, **details)


def append_event(
    incident: Incident, event: EventName, at: float, reason: str, *, by: str | None = None, note: str | None = None
) -> IncidentEvent:
    """Add a timeline entry, update the fields that it implies, and return the event with the changed incident."""
    entry = TimelineEntry(
        id=next_id(incident.timeline), at=at, event=event, severity=incident.severity, reason=reason, by=by, note=note
    )
    changes: dict[str, Any] = {}
    if event == "paged":
        changes = {"paged_at": incident.paged_at or at}
    elif event in ("closed", "folded"):
        changes = {"state": "closed", "closed_at": at, "closed_reason": reason}
    elif event == "acknowledged":
        changes = {"acknowledged_at": at, "acknowledged_by": by}
    changed = replace(incident, timeline=tuple(with_entry(incident.timeline, entry)), **changes)
    return IncidentEvent(incident=changed, event=event, at=at, reason=reason)


def apply_detection(
    old: Incident | None, state: AlarmState, detection: Detection, *, by: str | None = None
) -> tuple[AlarmState, list[IncidentEvent]]:
    """Return the next state and the events for a detection; the last event holds the resulting incident.

    ``old`` is the incident so far, or None if the detection opens a new one. ``by`` names who caused the events, if a
    person did.
    """
    has_paged = old is not None and old.paged_at is not None
    after = transition(state, detection.signal, paged=has_paged)
    if not after.events:
        return after.state, []
    if old is None:
        assert detection.details is not None
        incident = _new_incident(detection, detection.details)
    elif detection.details:
        incident = with_details(old, detection.details, SEVERITIES.get(detection.signal, "watch"))
    else:
        incident = old
    # An incident that pages gives the reason for that page, rather than the reason for which it opened.
    if "paged" in after.events:
        incident = replace(incident, reason=detection.reason)
    events: list[IncidentEvent] = []
    for name in after.events:
        event = append_event(incident, name, detection.at, detection.reason, by=by)
        events.append(event)
        incident = event.incident
    return after.state, events


def open_incident(detection: Detection, *, by: str | None = None) -> list[IncidentEvent]:
    """Open a new incident and return its events."""
    _, events = apply_detection(None, AlarmState.OK, detection, by=by)
    return events


def warning_example(at: float, reason: str, name: str, detail: str | None = None) -> FailureExample:
    """Return the example for a problem that is not one failed request, such as a certificate that expires soon."""
    return FailureExample(at=at, host="", reason=reason, check=name, operation="", detail=detail)


def internal_problem_details(scope: Scope, since: float, summary: str, error: str | None = None) -> IncidentDetails:
    """Return the details for an incident about a problem in the alarm engine itself. Its example holds the ``error``."""
    # The scope's first value names what has the problem.
    name = next(iter(scope.values()))
    examples = (warning_example(since, "internal_error", name, error),) if error else ()
    return IncidentDetails(
        source=DetectorKind.ENGINE,
        scope=scope,
        category="monitoring",
        operations=(),
        side="server",
        first_failure_at=since,
        summary=summary,
        examples=examples,
    )


def close_incident(incident: Incident, at: float, reason: str) -> IncidentEvent:
    """Close an incident and return the event."""
    _, (closed,) = apply_detection(incident, AlarmState.ALARM, Detection(AlarmSignal.CLEAR, reason, at))
    return closed


def as_false_alarm(incident: Incident, cut_off: CutOff) -> Incident:
    """Return the incident rewritten as a false alarm.

    During ``cut_off``, the centre (fivenines' own machine) had lost its network, so its probes failed although the
    services may have been healthy. The summary now says so, every affected service is marked as recovered, and none of
    the error budget (the allowed downtime) counts as spent.
    """
    lasted = duration(cut_off.until - cut_off.since)
    # An affected service's failure ends with the cut-off, but never before its own start.
    recovered_services = tuple(
        replace(each, state="recovered", until=max(cut_off.until, each.since or 0.0), budget_burned=0.0, note="")
        for each in incident.affected
    )
    return replace(
        incident,
        summary=f"false alarm: the centre had lost its network for {lasted} from {time_of_day(cut_off.since)}",
        evidence=replace(incident.evidence, budget_burned=0.0),
        affected=recovered_services,
        faults=(),
    )


def with_leads_of(incident: Incident, own_services: Collection[str]) -> Incident:
    """Return the incident with leads only for ``own_services``, those of the destination that a message is for.

    A message may also show another team's service, as the cause or in an earlier episode. Its leads are left out.
    """
    earlier = [replace(each, affected=tuple(_keeping_leads(each.affected, own_services))) for each in incident.earlier]
    return replace(incident, affected=tuple(_keeping_leads(incident.affected, own_services)), earlier=tuple(earlier))


def _keeping_leads(affected: Sequence[AffectedService], services: Collection[str]) -> Iterator[AffectedService]:
    for each in affected:
        if each.traffic and each.service not in services:
            yield replace(each, traffic=replace(each.traffic, leads=None))
        else:
            yield each


def reopen_incident(old: Incident, at: float, first_failure_at: float) -> Incident:
    """Return a closed incident reset for a new episode, keeping its id and history; the caller emits the events."""
    episode = Episode(
        opened_at=old.opened_at,
        first_failure_at=old.first_failure_at,
        paged_at=old.paged_at,
        closed_at=old.closed_at or at,
        closed_reason=old.closed_reason or "",
        ended_at=old.ended_at,
        affected=old.affected,
        faults=old.faults,
        budget_burned=old.evidence.budget_burned,
    )
    return replace(
        old,
        state="open",
        opened_at=at,
        first_failure_at=first_failure_at,
        paged_at=None,
        closed_at=None,
        closed_reason=None,
        recovery=None,
        faults=(),
        folded_into=None,
        severity="watch",  # the lowest, from which the new episode's signal raises it
        earlier=(*old.earlier, episode),
    )
