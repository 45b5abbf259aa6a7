"""Who is told of an incident now, and what operators have added to it (pure).

The judgement says what is so; all of it passes through triage on its way to people. That holds silences and maintenance windows,
and of every incident by whom it was acknowledged, notes, whether people were told, whether they are owed a page that a
silence held back. Everything follows from the feed's entries and the journaled actions in their order.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.incidents.actions import Action
from cfa.incidents.incident import EventName, Incident, IncidentEvent, Notify, TimelineEntry
from cfa.incidents.silence import KEPT_AFTER_SECONDS, Mute

Place = Callable[[Mapping[str, str]], Mapping[str, str]]
"""A scope with all that it lies in (:func:`cfa.incidents.silence.widened`)."""
Explained = Callable[[Incident, float], Iterable[str]]


@dataclass(slots=True, kw_only=True)
class Signature:
    """Who closed an incident by hand, when, and what they said."""

    at: float
    by: str
    note: str | None


@dataclass(slots=True, kw_only=True)
class Triaged:
    """One incident in triage; ``incident`` is as it was judged last, without what operators added.

    ``wants``: it deserves a page. ``told``: people were paged and have not been released. ``hushed``: times of pages
    that a mute held back.
    """

    incident: Incident
    wants: bool = False
    told: bool = False
    told_at: float | None = None
    acknowledged_at: float | None = None
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    hushed: list[float] = field(default_factory=list)
    entries: list[TimelineEntry] = field(default_factory=list)
    signatures: list[Signature] = field(default_factory=list)

    def view(self, incident: Incident) -> Incident:
        """The incident as people see it."""
        timeline = [self._line(entry) for entry in incident.timeline]
        return replace(
            incident,
            paged_at=self.told_at if incident.paged_at is not None else None,
            acknowledged_at=self.acknowledged_at,
            acknowledged_by=self.acknowledged_by,
            muted_by=self.muted_by,
            timeline=tuple(sorted([*timeline, *self.entries], key=lambda entry: entry.at)),
        )

    def _line(self, entry: TimelineEntry) -> TimelineEntry:
        if entry.event == "paged" and entry.at in self.hushed:
            return replace(entry, event="muted", note="a page was held back")
        signed = next((s for s in self.signatures if s.at == entry.at and entry.event == "closed"), None)
        return entry if signed is None else replace(entry, by=signed.by, note=signed.note)

    def note(self, event: EventName, at: float, reason: str, by: str | None = None, note: str | None = None) -> None:
        """One more line of the timeline."""
        severity = self.incident.severity
        self.entries.append(TimelineEntry(at=at, event=event, severity=severity, reason=reason, by=by, note=note))


class Triage:
    """Mutes, and the incidents that were judged; ``place`` tells what a scope lies in.

    ``explained``: ids of other incidents that people were paged for and that account for this one at that time: they mute it, too.
    """

    def __init__(self, place: Place, explained: Explained = lambda _, __: ()) -> None:
        self._place, self._explained = place, explained
        self.applied = 0
        """The number of the last action that was taken."""
        self.mutes: dict[str, Mute] = {}
        self.incidents: dict[str, Triaged] = {}

    # --- what is judged passes through triage ----------------------------------------------------------------------------

    def tell(self, events: Iterable[IncidentEvent], at: float) -> list[IncidentEvent]:
        """The events as people are told of them, and those that follow from mutes that began, ended or were outgrown."""
        told = [self._pass(event) for event in events]
        return [*told, *self.look(at)]

    def _pass(self, event: IncidentEvent) -> IncidentEvent:
        incident = event.incident
        one = self.incidents.get(incident.id)
        if one is None:
            one = self.incidents[incident.id] = Triaged(incident=incident)
            one.muted_by = self._muting(one, event.at)
            if one.muted_by:
                one.note("muted", event.at, self._kinds(one.muted_by), note=", ".join(one.muted_by))
        one.incident = incident
        if event.event == "reopened":
            one.told_at = None
        if event.notify == "trigger":
            # What outgrew its mute with this very event is told with it.
            one.muted_by = self._muting(one, event.at)
        name, notify = self._decide(one, event)
        return replace(event, incident=one.view(incident), event=name, notify=notify)

    def _decide(self, one: Triaged, event: IncidentEvent) -> tuple[EventName, Notify | None]:
        """What people are told: a page unless muted, an update if they were paged, the end always if they were."""
        muted = bool(one.muted_by)
        if event.notify == "trigger":
            one.wants = True
            if muted:
                one.hushed.append(event.at)
                return "muted", None
            self._page(one, event.at)
            return event.event, "trigger"
        if event.event in ("closed", "folded"):
            told, one.told, one.wants = one.told, False, False
            return event.event, "resolve" if told else None
        return event.event, event.notify if one.told and not muted else None

    def _page(self, one: Triaged, at: float) -> None:
        one.told, one.told_at = True, at
        one.acknowledged_at = one.acknowledged_by = None  # whoever took it took what was known then

    # --- mutes ----------------------------------------------------------------------------------------------------------

    def in_force(self, at: float) -> list[Mute]:
        """The mutes in force, each with the times of its present window."""
        return [mute.window(at) for mute in self.mutes.values() if mute.in_force(at)]

    def look(self, at: float) -> list[IncidentEvent]:
        """Open incidents whose mutes have begun, ended, or do not explain them any more: an owed page goes out at once."""
        if not (self.mutes or self.incidents):
            return []
        events = []
        for one in self.incidents.values():
            if one.incident.state != "open":
                continue
            muting = self._muting(one, at)
            if muting != one.muted_by:
                events += self._turn(one, muting, at)
        self._forget(at)
        return events

    def _turn(self, one: Triaged, muting: tuple[str, ...], at: float) -> list[IncidentEvent]:
        before, one.muted_by = one.muted_by, muting
        if muting and before:
            return []
        name: EventName = "muted" if muting else "unmuted"
        reason = self._kinds(muting) if muting else self._why_ended(before, at)
        if muting or not one.wants:
            one.note(name, at, reason, note=", ".join(muting or before))
            return [self._event(one, name, at, reason)]
        self._page(one, at)
        one.note("paged", at, reason, note=f"was muted by {', '.join(before)}")
        return [self._event(one, "paged", at, reason, "trigger")]

    def _kinds(self, names: tuple[str, ...]) -> str:
        mutes = [self.mutes[name] for name in names if name in self.mutes]
        if not mutes:
            return "explained"
        return "maintenance" if all(mute.kind == "maintenance" for mute in mutes) else "silenced"

    def _why_ended(self, names: tuple[str, ...], at: float) -> str:
        left = [self.mutes[name] for name in names if name in self.mutes]
        if not left:
            return "not_explained"
        if any(mute.in_force(at) for mute in left):
            return "broader_than_silence"
        return "maintenance_ended" if all(m.kind == "maintenance" for m in left) else "silence_ended"

    def _muting(self, one: Triaged, at: float) -> tuple[str, ...]:
        """The mutes in force that explain all of an incident; also the incidents that do, unless people were told of this one before."""
        incident = one.incident
        others = () if one.told else self._explained(incident, at)
        mutes = self.in_force(at)
        place = self._place(incident.scope) if mutes else {}
        return tuple(sorted([*others, *(mute.id for mute in mutes if mute.explains(incident, place))]))

    def redundancy_spent(self, scope: Mapping[str, str], at: float) -> bool:
        """Whether something else than ``scope`` is under maintenance: a failure here finds less to fall back on."""
        windows = [m for m in self.mutes.values() if m.spends_redundancy and m.in_force(at)]
        if not windows:
            return False
        place = self._place(scope)
        return not any(window.covers(place) for window in windows)

    def _forget(self, at: float) -> None:
        ended = [name for name, mute in self.mutes.items() if at - mute.over_at > KEPT_AFTER_SECONDS]
        for name in ended:
            del self.mutes[name]
        gone = [
            name
            for name, one in self.incidents.items()
            if one.incident.closed_at is not None and at - one.incident.closed_at >= KEEP_CLOSED_SECONDS
        ]
        for name in gone:
            del self.incidents[name]

    # --- what operators do ----------------------------------------------------------------------------------------------

    def take(self, action: Action, at: float) -> list[IncidentEvent]:
        """An action's effect in triage; what it closes, the judgement closes before."""
        if action.kind == "mute" and action.mute is not None:
            self.mutes[action.subject] = action.mute
        elif action.kind == "expire" and action.subject in self.mutes:
            mute = self.mutes[action.subject]
            self.mutes[action.subject] = replace(mute, expired_at=at, expired_by=action.by)
        elif action.subject in self.incidents:
            return self._write(self.incidents[action.subject], action, at)
        return []

    def _write(self, one: Triaged, action: Action, at: float) -> list[IncidentEvent]:
        note = action.text or None
        if action.kind == "note":
            one.note("noted", at, "note", action.by, note)
            return [self._event(one, "noted", at, "note")]
        if action.kind != "acknowledge" or one.incident.state != "open":
            return []
        one.acknowledged_at, one.acknowledged_by = at, action.by
        one.note("acknowledged", at, "acknowledged", action.by, note)
        told = one.told and not one.muted_by
        return [self._event(one, "acknowledged", at, "acknowledged", "update" if told else None)]

    def sign(self, action: Action, at: float) -> None:
        """Whoever resolves by hand stands in the line of the timeline that says so."""
        if action.subject in self.incidents:
            signature = Signature(at=at, by=action.by, note=action.text or None)
            self.incidents[action.subject].signatures.append(signature)

    def _event(
        self, one: Triaged, event: EventName, at: float, reason: str, notify: Notify | None = None
    ) -> IncidentEvent:
        incident = one.view(one.incident)
        return IncidentEvent(incident=incident, event=event, at=at, reason=reason, notify=notify)

    # --- what is seen and kept ------------------------------------------------------------------------------------------

    def view(self, incident: Incident) -> Incident:
        """An incident as people see it, with what operators added."""
        one = self.incidents.get(incident.id)
        return incident if one is None else one.view(incident)

    def state(self) -> dict[str, Any]:
        """For the snapshot."""
        return {
            "applied": self.applied,
            "mutes": list(self.mutes.values()),
            "dossiers": list(self.incidents.values()),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.applied = state["applied"]
        self.mutes = {mute.id: mute for mute in msgspec.convert(state["mutes"], list[Mute])}
        incidents = msgspec.convert(state["dossiers"], list[Triaged])
        self.incidents = {one.incident.id: one for one in incidents}
