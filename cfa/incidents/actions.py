"""Define and validate operator actions: acknowledge, note, resolve, mute and end a mute (pure).

A mute is a silence or a maintenance window. An action takes effect after a specific entry of the collector's feed. It
is stored with that position (:class:`Recorded`) in the same transaction as its effects, so a replay after kill -9
applies it at the same point and produces the same events.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from cfa.incidents.incident import EventName, Incident, IncidentEvent, Notify
from cfa.incidents.lifecycle import noted
from cfa.incidents.silence import Mute, problem_of

ActionKind = Literal["acknowledge", "note", "resolve", "mute", "expire"]
Reason = Literal[
    "unknown_incident", "unknown_silence", "closed", "not_open", "exists", "too_many", "bad_value", "catching_up"
]

BY_CHARACTERS_MOST = 100
TEXT_CHARACTERS_MOST = 2_000
MUTES_MOST = 1_000
"""The limit on active and future mutes; further ones are rejected rather than old ones dropped."""
RESOLVED = "resolved_by_hand"
NOTES_MOST = 200
"""The limit on notes per incident."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Action:
    """An action by the operator ``by`` on ``subject``, an incident or mute id. Only the kind ``mute`` sets ``mute``."""

    kind: ActionKind
    by: str
    subject: str
    text: str = ""
    mute: Mute | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Recorded:
    """A journaled action: its ``number``, the feed entry it came ``after``, and its time (collector's clock)."""

    number: int
    after: int
    at: float
    action: Action


@dataclass(frozen=True, slots=True)
class Refusal:
    """The rejection of an action; ``reason`` is a code for programs, and ``detail`` tells the operator what to do."""

    reason: Reason
    detail: str


def malformed(action: Action, at: float) -> Refusal | None:
    """Return a rejection if the action is invalid in itself, regardless of any incident; otherwise None."""
    if not action.by.strip():
        return Refusal("bad_value", "say who does it: by")
    if len(action.by) > BY_CHARACTERS_MOST or len(action.text) > TEXT_CHARACTERS_MOST:
        return Refusal("bad_value", f"by has at most {BY_CHARACTERS_MOST} characters, a text {TEXT_CHARACTERS_MOST}")
    names = [action.by, action.subject]
    if action.mute is not None:
        names += [action.mute.author, *action.mute.scope.values()]
    if not all(name.replace("\n", " ").isprintable() for name in names):
        return Refusal("bad_value", "a name has no tabs or other control characters")
    if action.kind == "note" and not action.text.strip():
        return Refusal("bad_value", "a note has a text")
    if action.mute is None:
        return None
    problem = problem_of(action.mute, at)
    return None if problem is None else Refusal("bad_value", problem)


def refusal(action: Action, at: float, incidents: Mapping[str, Incident], mutes: Mapping[str, Mute]) -> Refusal | None:
    """Return a rejection if ``action`` cannot be applied now, or None; ``incidents`` are those the evaluator holds."""
    rejection = malformed(action, at)
    if rejection is not None:
        return rejection
    if action.kind == "mute":
        if action.subject in mutes:
            return Refusal("exists", f"{action.subject} exists already")
        active = sum(at < mute.over_at for mute in mutes.values())
        return Refusal("too_many", f"{active} are in force; end some first") if active >= MUTES_MOST else None
    if action.kind == "expire":
        known = mutes.get(action.subject)
        if known is None:
            return Refusal("unknown_silence", f"there is no silence or window {action.subject}")
        return None if at < known.over_at else Refusal("closed", f"{action.subject} is over already")
    return about_incident(action, incidents.get(action.subject))


def about_incident(action: Action, incident: Incident | None) -> Refusal | None:
    """Return a rejection if the incident cannot be acknowledged, annotated or resolved at present, or None."""
    if incident is None:
        return Refusal("unknown_incident", f"no incident {action.subject} is known; see: fivenines incidents")
    if action.kind == "note":
        notes = sum(entry.note is not None for entry in incident.timeline)
        return Refusal("too_many", f"{incident.id} has {notes} notes already") if notes >= NOTES_MOST else None
    if incident.state == "closed":
        return Refusal("not_open", f"{incident.id} is over already ({incident.closed_reason})")
    return None


def on_record(incident: Incident, recorded: Recorded) -> IncidentEvent:
    """Apply an action to an incident that exists only in the database: a past one, or one about the monitoring.

    The event is never dated before the latest timeline entry, because the writers' clocks may differ.
    """
    action = recorded.action
    at = max([recorded.at, *(entry.at for entry in incident.timeline)])
    names: dict[str, tuple[EventName, str]] = {"note": ("noted", "note"), "resolve": ("closed", RESOLVED)}
    event, reason = names.get(action.kind, ("acknowledged", "acknowledged"))
    notify: Notify | None = "resolve" if event == "closed" else None
    return noted(incident, event, at, reason, notify, by=action.by, note=action.text or None)
