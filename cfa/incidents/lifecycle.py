"""An incident's one life: its id, states, times and timeline are given here alone, by one table (pure).

Whoever finds something says what is so (:class:`Detection`). Who is told of it is decided elsewhere
(:mod:`cfa.incidents.triage`).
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
    """INSUFFICIENT_DATA: an alarm that nobody can see any more; it neither closes nor pages."""

    OK = "OK"
    ALARM = "ALARM"
    INSUFFICIENT_DATA = "INSUFFICIENT_DATA"


class Signal(StrEnum):
    """What an evaluation says: page- or ticket-worthy, the same soon after its end, more is known, over, no data, data again.

    FOLD: a broader explanation has taken it over.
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
    """The next state and the events to tell, in order. ``resolve`` and ``update`` go out only if a page went before."""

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
"""Pairs that are not here change nothing and tell nobody."""

SEVERITIES: MappingProxyType[Signal, Severity] = MappingProxyType(
    {Signal.PAGE: "page", Signal.PAGE_AGAIN: "page", Signal.TICKET: "ticket", Signal.TICKET_AGAIN: "ticket"}
)
"""What a signal makes of an incident, which keeps the highest severity that it has reached."""


def transition(state: State, signal: Signal, *, paged: bool) -> Transition:
    """The table's answer; ``paged`` says that people were told and not yet released: they are not paged again."""
    found = TABLE.get((state, signal), Transition(state))
    if paged and signal is Signal.PAGE and state is State.ALARM:
        return Transition(state)
    if paged:
        return found
    silent = tuple((event, notify if notify == "trigger" else None) for event, notify in found.events)
    return Transition(found.state, silent)


class Details(TypedDict):
    """What is known of an incident, by whoever found it: the fields of :class:`Incident` that say what is so."""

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
"""Characters of an id that tell the scope: PagerDuty takes 255 in all, and a table's name alone may have as many."""


def incident_id(opened_at: float, scope: Mapping[str, str], key: str = "") -> str:
    """``i-20261123-090000-zone-az1``: from the opening's UTC second, the scope and the detection's ``key``, so that a replay gives the same.

    Other names may read the same (``shop.orders``, ``shop-orders``): after those comes a digest of what they really are.
    """
    stamp = dt.datetime.fromtimestamp(opened_at, tz=dt.UTC).strftime("%Y%m%d-%H%M%S")
    parts = [*(part for item in scope.items() for part in item), *([key] if key else [])]
    words = re.sub(r"[^A-Za-z0-9_-]+", "-", "-".join(parts))
    if len(words) > SCOPE_MOST or not all(re.fullmatch(r"[A-Za-z0-9_]+", part) for part in parts):
        words = f"{words[:SCOPE_MOST]}-{hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:12]}"
    return f"i-{stamp}-{words}"


@dataclass(frozen=True, slots=True)
class Detection:
    """What is so: a signal, why, since when, and what is known (None: what was known before).

    ``key`` says whose detection it is, and ends a new incident's id: several may find something in one scope at one time.
    """

    signal: Signal
    reason: str
    at: float
    details: Details | None = None
    key: str = ""


def described(old: Incident, details: Details, severity: Severity = "watch") -> Incident:
    """The incident with what is known now; it keeps the highest severity that it has reached."""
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
    """One more line of the timeline, and all that it changes."""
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
    """What the table makes of a detection: the next state, and the events; the last has the incident as it is then."""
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
    """The events of a new incident."""
    return advanced(None, State.OK, found, by=by)[1]


def machinery(scope: dict[str, str], since: float, summary: str) -> Details:
    """Something of the judgement's own machinery is not as it should be."""
    return Details(
        scope=scope, category="monitoring", operations=(), side="server", first_failure_at=since, summary=summary
    )


def ended(incident: Incident, at: float, reason: str) -> IncidentEvent:
    """The incident is over, and its timeline says so; whoever was paged is told."""
    return advanced(incident, State.ALARM, Detection(Signal.CLEAR, reason, at))[1][0]


def opened_again(old: Incident, at: float, first_failure_at: float) -> Incident:
    """The incident that was over, before its new episode is told: its name and history, the times of now."""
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
