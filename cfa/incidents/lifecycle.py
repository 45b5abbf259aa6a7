"""Run the incident state machine, the only place that assigns an incident's id, state, times and timeline (pure).

Detectors report what they see as a :class:`Detection`, and a transition table turns that into events.
:mod:`cfa.incidents.triage` then decides which events notify people.
"""

import datetime as dt
import hashlib
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from types import MappingProxyType
from typing import Any, NotRequired, TypedDict

from cfa.incidents.incident import (
    SEVERITY_ORDER,
    BlastRadius,
    Category,
    Episode,
    EventName,
    Evidence,
    Example,
    Finding,
    Incident,
    IncidentEvent,
    Notify,
    Recovery,
    Servers,
    Severity,
    Side,
    TimelineEntry,
    Witnesses,
)


class State(StrEnum):
    """The state of an alarm. INSUFFICIENT_DATA is an open alarm without data; it neither closes by itself nor pages."""

    OK = "OK"
    ALARM = "ALARM"
    INSUFFICIENT_DATA = "INSUFFICIENT_DATA"


class Signal(StrEnum):
    """A detector's input to the state machine.

    PAGE and TICKET report a problem of that severity, and the _AGAIN forms report its return soon after closing. FOLD
    means that a broader incident has absorbed it, NEWS that its details changed, and CLEAR that it is over. BLIND means
    that data stopped arriving, and SIGHTED that it resumed.
    """

    PAGE = "page"
    TICKET = "ticket"
    PAGE_AGAIN = "page_again"
    TICKET_AGAIN = "ticket_again"
    FOLD = "fold"
    NEWS = "news"
    CLEAR = "clear"
    BLIND = "blind"
    SIGHTED = "sighted"


@dataclass(frozen=True, slots=True)
class Transition:
    """The next state and the events to emit, in order. ``resolve`` and ``update`` are sent only after a page."""

    state: State
    events: tuple[tuple[EventName, Notify | None], ...] = ()


_OPEN: tuple[EventName, None] = ("opened", None)
_REOPEN: tuple[EventName, None] = ("reopened", None)
_PAGE: tuple[EventName, Notify] = ("paged", "trigger")
_CLOSE: tuple[EventName, Notify] = ("closed", "resolve")
_FOLD: tuple[EventName, Notify] = ("folded", "resolve")
_UPDATE: tuple[EventName, Notify] = ("updated", "update")

TABLE: MappingProxyType[tuple[State, Signal], Transition] = MappingProxyType(
    {
        (State.OK, Signal.PAGE): Transition(State.ALARM, (_OPEN, _PAGE)),
        (State.OK, Signal.TICKET): Transition(State.ALARM, (_OPEN,)),
        (State.OK, Signal.PAGE_AGAIN): Transition(State.ALARM, (_REOPEN, _PAGE)),
        (State.OK, Signal.TICKET_AGAIN): Transition(State.ALARM, (_REOPEN,)),
        (State.ALARM, Signal.PAGE): Transition(State.ALARM, (_PAGE,)),
        (State.ALARM, Signal.NEWS): Transition(State.ALARM, (_UPDATE,)),
        (State.ALARM, Signal.CLEAR): Transition(State.OK, (_CLOSE,)),
        (State.ALARM, Signal.FOLD): Transition(State.OK, (_FOLD,)),
        (State.ALARM, Signal.BLIND): Transition(State.INSUFFICIENT_DATA, (_UPDATE,)),
        (State.INSUFFICIENT_DATA, Signal.SIGHTED): Transition(State.ALARM, (_UPDATE,)),
        (State.INSUFFICIENT_DATA, Signal.CLEAR): Transition(State.OK, (_CLOSE,)),
    }
)
"""The transition table; pairs that are not listed change nothing and emit no event."""

SEVERITIES: MappingProxyType[Signal, Severity] = MappingProxyType(
    {Signal.PAGE: "page", Signal.PAGE_AGAIN: "page", Signal.TICKET: "ticket", Signal.TICKET_AGAIN: "ticket"}
)
"""The severity that each signal raises an incident to; severity never decreases."""


def transition(state: State, signal: Signal, *, paged: bool) -> Transition:
    """Look up a transition. An incident that has already ``paged`` does not page again; others send no updates."""
    result = TABLE.get((state, signal), Transition(state))
    if paged and signal is Signal.PAGE and state is State.ALARM:
        return Transition(state)
    if paged:
        return result
    silent = tuple((event, notify if notify == "trigger" else None) for event, notify in result.events)
    return Transition(result.state, silent)


class Details(TypedDict):
    """The descriptive fields of an :class:`Incident`, as supplied by its detector."""

    scope: dict[str, str]
    operations: tuple[str, ...]
    side: Side
    first_failure_at: float
    summary: str
    category: NotRequired[Category]
    finding: NotRequired[Finding]
    fates: NotRequired[dict[str, int]]
    connection: NotRequired[str | None]
    evidence: NotRequired[Evidence]
    witnesses: NotRequired[Witnesses]
    servers: NotRequired[Servers]
    reasons: NotRequired[dict[str, int]]
    examples: NotRequired[tuple[Example, ...]]
    blast_radius: NotRequired[BlastRadius]
    recovery: NotRequired[Recovery]
    children: NotRequired[tuple[str, ...]]


SCOPE_MOST = 160
"""The length limit for the scope in an id; PagerDuty accepts 255 characters, and a table name alone can be as long."""


def incident_id(opened_at: float, scope: Mapping[str, str], key: str = "") -> str:
    """Return an id such as ``i-20261123-090000-zone-az1``, from the opening time (UTC), the scope and ``key``.

    The id is deterministic, so a replay produces the same one. A digest is appended if the scope is truncated or could
    be confused with another (``shop.orders``, ``shop-orders``).
    """
    stamp = dt.datetime.fromtimestamp(opened_at, tz=dt.UTC).strftime("%Y%m%d-%H%M%S")
    parts = [*(part for item in scope.items() for part in item), *([key] if key else [])]
    slug = re.sub(r"[^A-Za-z0-9_-]+", "-", "-".join(parts))
    if len(slug) > SCOPE_MOST or not all(re.fullmatch(r"[A-Za-z0-9_]+", part) for part in parts):
        slug = f"{slug[:SCOPE_MOST]}-{hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:12]}"
    return f"i-{stamp}-{slug}"


@dataclass(frozen=True, slots=True)
class Detection:
    """A detector's report: a signal, its reason, its time and the incident's details (None keeps the old ones).

    ``key`` identifies the detector and ends a new incident's id, because several detectors may report the same scope at
    the same time.
    """

    signal: Signal
    reason: str
    at: float
    details: Details | None = None
    key: str = ""


def described(old: Incident, details: Details, severity: Severity = "watch") -> Incident:
    """Return the incident with updated details, raised to ``severity`` if that is higher than its own."""
    return replace(old, severity=max(old.severity, severity, key=SEVERITY_ORDER.index), **details)


def _new(found: Detection, details: Details) -> Incident:
    name = incident_id(found.at, details["scope"], found.key)
    if details.get("category") == "fire_drill":
        name = f"t{name[1:]}"
    severity = SEVERITIES.get(found.signal, "watch")
    return Incident(id=name, severity=severity, opened_at=found.at, reason=found.reason, **details)


def noted(
    incident: Incident,
    event: EventName,
    at: float,
    reason: str,
    notify: Notify | None = None,
    *,
    by: str | None = None,
    note: str | None = None,
) -> IncidentEvent:
    """Add a timeline entry, update the fields that it implies, and return the event with the changed incident."""
    entry = TimelineEntry(at=at, event=event, severity=incident.severity, reason=reason, by=by, note=note)
    changes: dict[str, Any] = {}
    if event == "paged":
        changes = {"paged_at": incident.paged_at or at}
    elif event in ("closed", "folded"):
        changes = {"state": "closed", "closed_at": at, "closed_reason": reason}
    elif event == "acknowledged":
        changes = {"acknowledged_at": at, "acknowledged_by": by}
    changed = replace(incident, timeline=(*incident.timeline, entry), **changes)
    return IncidentEvent(incident=changed, event=event, at=at, reason=reason, notify=notify)


def advanced(
    old: Incident | None, state: State, found: Detection, *, by: str | None = None
) -> tuple[State, list[IncidentEvent]]:
    """Return the next state and the events for a detection; the last event holds the resulting incident."""
    after = transition(state, found.signal, paged=old is not None and old.paged_at is not None)
    if not after.events:
        return after.state, []
    if old is None:
        assert found.details is not None
        incident = _new(found, found.details)
    else:
        incident = described(old, found.details, SEVERITIES.get(found.signal, "watch")) if found.details else old
        if _PAGE in after.events:
            incident = replace(incident, reason=found.reason)
    events: list[IncidentEvent] = []
    for event, notify in after.events:
        events.append(noted(incident, event, found.at, found.reason, notify, by=by))
        incident = events[-1].incident
    return after.state, events


def begun(found: Detection, *, by: str | None = None) -> list[IncidentEvent]:
    """Open a new incident and return its events."""
    return advanced(None, State.OK, found, by=by)[1]


def machinery(scope: dict[str, str], since: float, summary: str) -> Details:
    """Return the details for an incident about a problem in the alarm engine itself."""
    return Details(
        scope=scope, category="monitoring", operations=(), side="server", first_failure_at=since, summary=summary
    )


def ended(incident: Incident, at: float, reason: str) -> IncidentEvent:
    """Close an incident and return the event, which notifies anyone who was paged."""
    return advanced(incident, State.ALARM, Detection(Signal.CLEAR, reason, at))[1][0]


def opened_again(old: Incident, at: float, first_failure_at: float) -> Incident:
    """Return a closed incident reset for a new episode, keeping its id and history; the caller emits the events."""
    episode = Episode(
        opened_at=old.opened_at,
        first_failure_at=old.first_failure_at,
        paged_at=old.paged_at,
        closed_at=old.closed_at or at,
        closed_reason=old.closed_reason or "",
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
        folded_into=None,
        severity="watch",
        earlier=(*old.earlier, episode),
    )
