"""Define and validate operator actions on incidents, mutes and notices (pure).

A *mute* is a silence or a maintenance window. After a crash, the alarm engine replays the collector's *feed* (its
ordered stream of results), and must apply each action at the same point to produce the same events. Each action is
therefore stored with its position in the feed (:class:`RecordedAction`), in the same transaction as its effects.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.lifecycle import append_event
from cfa.incidents.silence import Mute, validate_mute
from fivenines_core.wire.incident import EventName

ActionKind = Literal["acknowledge", "note", "publish", "retract", "resolve", "mute", "expire", "notice", "end_notice"]
RejectionReason = Literal[
    "unknown_incident", "unknown_silence", "closed", "not_open", "exists", "too_many", "bad_value", "catching_up"
]

MAX_AUTHOR_CHARACTERS = 100
MAX_TEXT_CHARACTERS = 2_000
MAX_MUTES = 1_000
"""The limit on active and future mutes; further ones are rejected rather than old ones dropped."""
RESOLVED = "resolved_by_hand"
MAX_NOTES = 200
"""The limit on notes and public updates per incident."""
ANNOTATIONS: Mapping[ActionKind, tuple[EventName, str]] = {
    "note": ("noted", "note"),
    "publish": ("published", "published"),
    "retract": ("retracted", "retracted"),
}
"""The event and reason of each action that only adds to the timeline, and so works on a closed incident too."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OperatorAction:
    """An action by the operator ``by`` on ``subject``, the id of an incident, mute or notice.

    Only the kind ``mute`` sets ``mute``. ``services`` limits an acknowledgement or a notice to these.
    """

    kind: ActionKind
    by: str
    subject: str
    text: str = ""
    mute: Mute | None = None
    services: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordedAction:
    """A journaled action: its ``number``, the feed entry it came ``after``, and its time (collector's clock)."""

    number: int
    after: int
    at: float
    action: OperatorAction


@dataclass(frozen=True, slots=True)
class ActionRejection:
    """The rejection of an action; ``reason`` is a code for programs, and ``detail`` tells the operator what to do."""

    reason: RejectionReason
    detail: str


def validate_fields(action: OperatorAction, at: float) -> ActionRejection | None:
    """Return a rejection if the action is invalid in itself, regardless of any incident; otherwise None."""
    if not action.by.strip():
        return ActionRejection("bad_value", "by is required: the name of the operator")
    if len(action.by) > MAX_AUTHOR_CHARACTERS or len(action.text) > MAX_TEXT_CHARACTERS:
        return ActionRejection(
            "bad_value", f"by has at most {MAX_AUTHOR_CHARACTERS} characters, a text {MAX_TEXT_CHARACTERS}"
        )
    names = [action.by, action.subject]
    if action.mute is not None:
        names += [action.mute.author, *action.mute.scope.values()]
    if not all(name.replace("\n", " ").isprintable() for name in names):
        return ActionRejection("bad_value", "a name has no tabs or other control characters")
    if action.kind in ("note", "publish", "notice") and not action.text.strip():
        return ActionRejection("bad_value", "the text must not be empty")
    if action.services and action.kind not in ("acknowledge", "notice"):
        return ActionRejection("bad_value", f"only acknowledge takes services; {action.kind} is for the whole incident")
    if action.mute is None:
        return None
    if len(action.mute.public_message) > MAX_TEXT_CHARACTERS:
        return ActionRejection("bad_value", f"public_message has at most {MAX_TEXT_CHARACTERS} characters")
    problem = validate_mute(action.mute, at)
    return None if problem is None else ActionRejection("bad_value", problem)


def validate_action(
    action: OperatorAction, at: float, incidents: Mapping[str, Incident], mutes: Mapping[str, Mute]
) -> ActionRejection | None:
    """Return a rejection if ``action`` cannot be applied now, or None; ``incidents`` are those the evaluator holds."""
    rejection = validate_fields(action, at)
    if rejection is not None or action.kind in ("notice", "end_notice"):
        return rejection
    if action.kind == "mute":
        if action.subject in mutes:
            return ActionRejection("exists", f"{action.subject} exists already")
        active = sum(at < mute.over_at for mute in mutes.values())
        return ActionRejection("too_many", f"{active} are in force; end some first") if active >= MAX_MUTES else None
    if action.kind == "expire":
        existing = mutes.get(action.subject)
        if existing is None:
            return ActionRejection("unknown_silence", f"there is no silence or window {action.subject}")
        return None if at < existing.over_at else ActionRejection("closed", f"{action.subject} is over already")
    return validate_incident_action(action, incidents.get(action.subject))


def validate_incident_action(action: OperatorAction, incident: Incident | None) -> ActionRejection | None:
    """Return a rejection if the incident cannot be acknowledged, annotated or resolved at present, or None."""
    if incident is None:
        return ActionRejection("unknown_incident", f"no incident {action.subject} is known; see: fivenines incidents")
    if action.kind == "publish" and incident.category in ("monitoring", "fire_drill"):
        return ActionRejection("bad_value", f"{incident.id} is about no service, so the status page cannot show it")
    if action.kind == "retract":
        is_published = bool(incident.public_updates)
        return None if is_published else ActionRejection("bad_value", f"{incident.id} has no public update")
    if action.kind in ANNOTATIONS:
        notes = sum(entry.note is not None for entry in incident.timeline)
        return ActionRejection("too_many", f"{incident.id} has {notes} notes already") if notes >= MAX_NOTES else None
    if incident.state == "closed":
        return ActionRejection("not_open", f"{incident.id} is over already ({incident.closed_reason})")
    return _validate_services(action.services, incident) if action.services else None


def _validate_services(services: tuple[str, ...], incident: Incident) -> ActionRejection | None:
    phases = {name: alert.phase for alert in alerts_of(incident) if (name := incident.service_of(alert))}
    if unknown := [name for name in services if name not in phases]:
        known = ", ".join(phases) or "none"
        return ActionRejection("bad_value", f"{incident.id} has no service {unknown[0]!r}; it has {known}")
    if all(phases[name] != "firing" for name in services):
        return ActionRejection("not_open", f"nothing to acknowledge for {', '.join(services)}: pending or recovered")
    return None


def apply_to_stored_incident(incident: Incident, recorded: RecordedAction) -> IncidentEvent:
    """Apply an action to an incident that exists only in the database: a past one, or one about the monitoring.

    The event is never dated before the latest timeline entry, because the writers' clocks may differ.
    """
    action = recorded.action
    at = max([recorded.at, *(entry.at for entry in incident.timeline)])
    names: dict[ActionKind, tuple[EventName, str]] = {**ANNOTATIONS, "resolve": ("closed", RESOLVED)}
    event, reason = names.get(action.kind, ("acknowledged", "acknowledged"))
    return append_event(incident, event, at, reason, by=action.by, note=action.text or None)
