"""Define and validate operator actions on incidents, mutes and notices (pure).

After a crash, the alarm engine replays the collector's feed, and must apply each action at the same point to produce
the same events. Each action is therefore stored with its position in the feed (:class:`RecordedAction`), in the same
transaction as its effects.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Literal

import msgspec

from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.lifecycle import append_event
from cfa.incidents.silence import Mute, validate_mute
from cfa.incidents.timeline import with_entry
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.model.public_updates import numbered_updates
from fivenines_core.wire.incident import EventName, Severity, TimelineEntry
from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.recorded_times import OwnTime

ActionKind = Literal[
    "acknowledge",
    "note",
    "publish",
    "retract",
    "exclude",
    "include",
    "record_downtime",
    "record_idle",
    "vouch",
    "explain",
    "undo_record",
    "resolve",
    "mute",
    "expire",
    "notice",
    "end_notice",
    "deployed",
]
RejectionReason = Literal[
    "unknown_incident",
    "unknown_silence",
    "closed",
    "not_open",
    "exists",
    "too_many",
    "bad_value",
    "catching_up",
    "cannot_store",
]

MAX_AUTHOR_CHARACTERS = 100
MAX_TEXT_CHARACTERS = 2_000
MAX_MUTES = 1_000
"""The limit on active and future mutes; further ones are rejected rather than old ones dropped."""
RESOLVED = "resolved_by_hand"
"""The reason for closing an incident that an operator has resolved."""
MAX_NOTES = 200
"""The limit on notes and public updates per incident."""
ANNOTATIONS: Mapping[ActionKind, tuple[EventName, str]] = {
    "note": ("noted", "note"),
    "publish": ("published", "published"),
    "retract": ("retracted", "retracted"),
    "exclude": ("excluded", "excluded"),
    "include": ("included", "included"),
}
"""The event and reason of each action that only adds to the timeline, and so works on a closed incident too."""
_TIMELINE_ENTRIES: Mapping[ActionKind, tuple[EventName, str]] = {
    **ANNOTATIONS,
    "acknowledge": ("acknowledged", "acknowledged"),
    "resolve": ("closed", RESOLVED),
}
"""The event and reason of every action on an incident."""
ON_RECORDED_TIMES: tuple[ActionKind, ...] = ("record_downtime", "record_idle", "vouch", "explain", "undo_record")
_KINDS_WITH_SERVICES: tuple[ActionKind, ...] = (
    "acknowledge",
    "note",
    "resolve",
    "publish",
    "notice",
    "exclude",
    "include",
    *ON_RECORDED_TIMES,
    "deployed",
)
"""The actions that can be limited to some services."""


class OperatorAction(msgspec.Struct, frozen=True, kw_only=True):
    """An action by the operator ``by`` on ``object_id``, the id of an incident, mute or notice.

    The kind ``mute`` creates the mute in the field ``mute``, and ``expire`` ends a mute early. ``publish`` shows
    ``text`` as a public update of an incident on the status page, and ``retract`` takes an update back. If
    ``services`` is not empty, the action applies only to those services.

    ``exclude`` takes an incident's downtime out of the figures of ``services``, or of all, for the reason in ``text``.
    ``include`` undoes that. The ``object_id`` of both may also be the id of an outage.

    ``record_downtime``, ``record_idle``, ``vouch`` and ``explain`` record a time for ``services``, and ``undo_record``
    takes that back. Their ``object_id`` ends in an outage's id, and so holds the times.

    ``deployed`` records a deployment of the one service in ``services``. Its ``object_id`` is the version.
    """

    kind: ActionKind
    by: str
    object_id: str = msgspec.field(name="subject")
    text: str = ""
    mute: Mute | None = None
    services: tuple[ServiceName, ...] = ()
    pages: tuple[str, ...] | None = None
    """For a public update: the status pages that show it."""
    given_at: Timestamp | None = None
    """For an acknowledgement that is read from a pager: when it was given there."""
    worse_since: tuple[ServiceName, ...] = ()
    """For such an acknowledgement: the services that have got worse since it was given."""
    public_reason: str = ""
    """For an exclusion, recorded downtime or an explanation: the reason that customers read."""
    own_times: tuple[OwnTime, ...] = ()
    """For a recorded time: the services whose times are not those in ``object_id``."""
    update: int | None = None
    """For a retraction: the number of the public update. None means the newest that has not been retracted."""

    def names(self, object_id: str, service: str | None) -> bool:
        """Return whether this action is about ``object_id``, and applies to the service or part ``service``.

        Callers pass the id and the service of an earlier exclusion or recorded time, to learn whether this action
        replaces or undoes it. ``service`` is None for an exclusion that applies to all services.
        """
        return object_id == self.object_id and (not self.services or service in self.services)


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordedAction:
    """An action as it is stored.

    ``number`` gives the order of the actions. ``after`` is the position of the last feed entry before the action, and
    ``at`` is its time on the collector's clock.
    """

    number: int
    after: int
    at: Timestamp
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
            "bad_value",
            f"the name (by) may have at most {MAX_AUTHOR_CHARACTERS} characters, and the text at most {MAX_TEXT_CHARACTERS}",
        )
    names = [action.by, action.object_id]
    if action.mute is not None:
        names += [action.mute.author, *action.mute.scope.values()]
    # Line breaks are the only control characters that are let through.
    if not all(name.replace("\n", " ").isprintable() for name in names):
        return ActionRejection("bad_value", "a name must not contain tabs or other control characters")
    if action.kind in ("note", "publish", "notice") and not action.text.strip():
        return ActionRejection("bad_value", "the text must not be empty")
    if action.kind == "exclude" and not action.text.strip():
        return ActionRejection("bad_value", "give the reason for the exclusion")
    if action.kind in ("record_downtime", "record_idle", "vouch") and not action.text.strip():
        return ActionRejection("bad_value", "give the reason for recording this time")
    if action.kind == "explain" and not action.public_reason:
        return ActionRejection("bad_value", "the public reason must not be empty")
    if len(action.public_reason) > MAX_TEXT_CHARACTERS:
        return ActionRejection("bad_value", f"the public reason has at most {MAX_TEXT_CHARACTERS} characters")
    if action.services and action.kind not in _KINDS_WITH_SERVICES:
        kinds = ", ".join(_KINDS_WITH_SERVICES)
        return ActionRejection(
            "bad_value", f"{action.kind} is for the whole incident; only these take services: {kinds}"
        )
    if action.mute is None:
        return None
    if len(action.mute.public_message) > MAX_TEXT_CHARACTERS:
        return ActionRejection("bad_value", f"public_message has at most {MAX_TEXT_CHARACTERS} characters")
    if problem := validate_mute(action.mute, at):
        return ActionRejection("bad_value", problem)
    return None


def validate_action(
    action: OperatorAction, at: float, incidents: Mapping[str, Incident], mutes: Mapping[str, Mute]
) -> ActionRejection | None:
    """Return a rejection if ``action`` cannot be applied now, or None.

    ``incidents`` and ``mutes`` are those that the alarm engine holds in memory, by id.
    """
    if rejection := validate_fields(action, at):
        return rejection
    if action.kind in ("notice", "end_notice", "deployed", *ON_RECORDED_TIMES):
        return None
    if action.kind in ("exclude", "include") and parse_outage_id(action.object_id):
        return None
    if action.mute is not None and action.mute.revision > 0:
        return _validate_end_of_mute(action.object_id, at, mutes) or _validate_revision(action.mute, mutes)
    if action.kind == "mute":
        return _validate_new_mute(action.object_id, at, mutes)
    if action.kind == "expire":
        return _validate_end_of_mute(action.object_id, at, mutes)
    return validate_incident_action(action, incidents.get(action.object_id))


def _validate_new_mute(mute_id: str, at: float, mutes: Mapping[str, Mute]) -> ActionRejection | None:
    if mute_id in mutes:
        return ActionRejection("exists", f"{mute_id} exists already")
    # Mutes that have yet to begin count too.
    in_force = sum(at < mute.over_at for mute in mutes.values())
    if in_force >= MAX_MUTES:
        return ActionRejection("too_many", f"{in_force} silences and windows are active or planned; end some first")
    return None


def _validate_revision(revised: Mute, mutes: Mapping[str, Mute]) -> ActionRejection | None:
    if revised.revision != mutes[revised.id].revision + 1:
        return ActionRejection("exists", f"{revised.id} has just been changed; try again")
    return None


def _validate_end_of_mute(mute_id: str, at: float, mutes: Mapping[str, Mute]) -> ActionRejection | None:
    if mute_id not in mutes:
        return ActionRejection("unknown_silence", f"there is no silence or window {mute_id}")
    if mutes[mute_id].over_at <= at:
        return ActionRejection("closed", f"{mute_id} is over already")
    return None


def validate_incident_action(action: OperatorAction, incident: Incident | None) -> ActionRejection | None:
    """Return a rejection if the incident cannot be acknowledged, annotated or resolved at present, or None."""
    if incident is None:
        return ActionRejection("unknown_incident", f"no incident {action.object_id} is known; see: fivenines incidents")
    if action.kind == "note":
        return _validate_services(action, incident) or _validate_annotation(action, incident)
    if action.kind in ANNOTATIONS:
        return _validate_annotation(action, incident)
    if incident.state == "closed":
        return ActionRejection("not_open", f"{incident.id} is over already ({incident.closed_reason})")
    return _validate_services(action, incident)


def _validate_annotation(action: OperatorAction, incident: Incident) -> ActionRejection | None:
    if action.kind == "publish" and incident.category in ("monitoring", "fire_drill"):
        return ActionRejection("bad_value", f"{incident.id} is not about a service, so the status page cannot show it")
    if action.kind == "retract":
        # The limit on notes does not apply, so that a wrong public update can always be taken back.
        return _validate_retraction(action.update, incident)
    if action.kind == "include":
        return None  # an exclusion can always be undone too, however many notes there are
    notes = sum(entry.note is not None for entry in incident.timeline)
    if notes >= MAX_NOTES:
        return ActionRejection("too_many", f"{incident.id} has {notes} notes already")
    return None


def _validate_retraction(number: int | None, incident: Incident) -> ActionRejection | None:
    standing = numbered_updates(incident.timeline)
    if not standing:
        return ActionRejection("bad_value", f"{incident.id} has no public update")
    if number is not None and number not in standing:
        known = ", ".join(map(str, standing))
        return ActionRejection("bad_value", f"{incident.id} has no public update {number}; you can retract {known}")
    return None


def _validate_services(action: OperatorAction, incident: Incident) -> ActionRejection | None:
    """Return a rejection unless the action's services are in the incident, and it has an effect on at least one."""
    services = action.services
    if not services:
        return None
    phases = {}
    for alert in alerts_of(incident):
        if service := incident.service_of(alert):
            phases[service] = alert.phase
    for service in services:
        if service not in phases:
            known = ", ".join(phases) or "none"
            return ActionRejection("bad_value", f"{incident.id} has no service {service!r}; it has {known}")
    if action.kind == "resolve" and all(phases[service] == "ended" for service in services):
        return ActionRejection("not_open", f"nothing to resolve for {', '.join(services)}: over already")
    if action.kind == "acknowledge" and all(phases[service] != "firing" for service in services):
        return ActionRejection("not_open", f"nothing to acknowledge for {', '.join(services)}: pending or recovered")
    return None


def apply_to_stored_incident(incident: Incident, recorded: RecordedAction) -> IncidentEvent:
    """Apply an action to an incident that exists only in the database: a past one, or one about the monitoring.

    The event is never dated before the latest timeline entry, because the writers' clocks may differ.
    """
    action = recorded.action
    at = max([recorded.at, *(entry.at for entry in incident.timeline)])
    event, reason = _TIMELINE_ENTRIES[action.kind]
    if action.kind in ANNOTATIONS:
        timeline = with_entry(incident.timeline, annotation_entry(action, incident.severity, at))
        return IncidentEvent(incident=replace(incident, timeline=tuple(timeline)), event=event, at=at, reason=reason)
    return append_event(incident, event, at, reason, by=action.by, note=action.text or None)


def annotation_entry(action: OperatorAction, severity: Severity, at: float) -> TimelineEntry:
    """Return the timeline entry for one of the :data:`ANNOTATIONS`."""
    event, reason = ANNOTATIONS[action.kind]
    return TimelineEntry(
        at=at,
        event=event,
        severity=severity,
        reason=reason,
        by=action.by,
        note=action.text or None,
        services=action.services,
        pages=action.pages,
        retracts=action.update,
    )
