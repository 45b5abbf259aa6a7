"""Decide which incident events notify people, applying mutes and operator actions (pure).

Every event from the detectors passes through triage before delivery. A *mute* is a silence or a maintenance window; it
holds back the pages of the incidents that it covers. For each incident, triage tracks acknowledgements, notes, whether
people were paged, and whether a page is being held back. Its state depends only on the order of the results and
operator actions, so a replay reproduces it.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from math import inf
from typing import Any

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.incidents.actions import ANNOTATIONS, OperatorAction
from cfa.incidents.incident import (
    CENTRE_CUT_OFF,
    AffectedService,
    EventName,
    Incident,
    IncidentEvent,
    Notify,
    Severity,
    TimelineEntry,
)
from cfa.incidents.notification import REMINDER
from cfa.incidents.silence import KEPT_AFTER_SECONDS, Mute
from cfa.incidents.timeline import with_entry
from fivenines_core.model.inventory import Inventory

ScopeExpander = Callable[[Mapping[str, str]], Mapping[str, str]]
"""A function that adds the enclosing scopes to a scope (:func:`cfa.incidents.silence.expand_scope`)."""
ExplainingIncidents = Callable[[Incident, float], Iterable[str]]


@dataclass(slots=True, kw_only=True)
class ManualClose:
    """The time, operator and note of a manual close."""

    at: float
    by: str
    note: str | None


@dataclass(slots=True, kw_only=True)
class TriagedIncident:
    """The triage state of one incident.

    * ``incident``: the detector's latest version, without anything that operators added.
    * ``wants``: true if the incident deserves a page, even if a mute holds that page back.
    * ``told``: true if people were paged and the incident is not resolved yet.
    * ``told_at``: when people were paged.
    * ``reminded_at``: when an unacknowledged page was last repeated.
    * ``uncovered_at``: since when no mute covers the incident.
    * ``holds_update``: true if a mute held back an update about checks, which may be news for other destinations.
    * ``hushed``: the times of pages that a mute held back.
    * ``entries``: the timeline entries added by triage.
    * ``signatures``: the records of operators closing the incident by hand.
    """

    incident: Incident
    wants: bool = False
    told: bool = False
    told_at: float | None = None
    reminded_at: float = 0.0
    uncovered_at: float | None = None
    holds_update: bool = False
    acknowledged_at: float | None = None
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    hushed: list[float] = field(default_factory=list)
    entries: list[TimelineEntry] = field(default_factory=list)
    signatures: list[ManualClose] = field(default_factory=list)

    def view(self, incident: Incident) -> Incident:
        """Return the incident with the acknowledgement, mutes and timeline entries from triage merged in."""
        timeline = [self._annotate_entry(entry) for entry in incident.timeline]
        return replace(
            incident,
            paged_at=self.told_at if incident.paged_at is not None else None,
            acknowledged_at=self.acknowledged_at,
            acknowledged_by=self.acknowledged_by,
            muted_by=self.muted_by,
            timeline=tuple(sorted([*timeline, *self.entries], key=lambda entry: entry.at)),
        )

    def _annotate_entry(self, entry: TimelineEntry) -> TimelineEntry:
        if entry.event == "paged" and entry.at in self.hushed:
            return replace(entry, event="muted", note="a page was held back")
        manual_close = next((s for s in self.signatures if s.at == entry.at and entry.event == "closed"), None)
        return entry if manual_close is None else replace(entry, by=manual_close.by, note=manual_close.note)

    def add_entry(
        self, event: EventName, at: float, reason: str, by: str | None = None, note: str | None = None
    ) -> None:
        """Add a timeline entry."""
        severity = self.incident.severity
        entry = TimelineEntry(at=at, event=event, severity=severity, reason=reason, by=by, note=note)
        self.entries = with_entry(self.entries, entry)


class Triage:
    """The mutes and the triage state of every known incident.

    ``expand_scope`` adds the enclosing scopes to a scope, such as a router's zone. ``explaining_incidents`` takes an
    incident and a time, and returns the ids of other incidents that have already paged for the same failures. Such
    incidents hold back its page just as a mute does. ``is_failing`` takes an open incident and a time, and returns
    whether it fails now, by a result that is not older than that time. ``inventory`` has the services' reminder intervals.
    """

    def __init__(
        self,
        expand_scope: ScopeExpander,
        explaining_incidents: ExplainingIncidents = lambda _, __: (),
        is_failing: Callable[[Incident, float], bool] = lambda _, __: True,
        inventory: Inventory | None = None,
    ) -> None:
        self._is_failing, self._inventory = is_failing, inventory or Inventory()
        self.expand_scope, self._explaining_incidents = expand_scope, explaining_incidents
        self.applied = 0
        """The sequence number of the last action applied."""
        self.mutes: dict[str, Mute] = {}
        self.incidents: dict[str, TriagedIncident] = {}

    # --- Events from the detectors ---

    def process_events(self, events: Iterable[IncidentEvent], at: float) -> list[IncidentEvent]:
        """Return the events with mutes applied, followed by reminders and changes of muting."""
        processed = [self.process_event(event) for event in events]
        return [*processed, *self.recheck_mutes(at)]

    def process_event(self, event: IncidentEvent) -> IncidentEvent:
        """Return one event with mutes applied."""
        incident = event.incident
        triaged = self.incidents.get(incident.id)
        if triaged is None:
            triaged = self.incidents[incident.id] = TriagedIncident(incident=incident)
            triaged.muted_by = self._find_muting_ids(triaged, event.at)
            if triaged.muted_by:
                triaged.add_entry(
                    "muted", event.at, self._mute_reason(triaged.muted_by), note=", ".join(triaged.muted_by)
                )
        triaged.incident = incident
        if event.event == "reopened":
            triaged.told_at = None
        if event.notify == "trigger" or (event.event == "reopened" and event.notify):
            triaged.acknowledged_at = triaged.acknowledged_by = None  # it covered only what was known at the time
        if event.notify == "trigger" or event.event == "reopened":
            # If this event widens the incident beyond its mute, it must page.
            triaged.muted_by = self._find_muting_ids(triaged, event.at)
        name, notify = self._choose_notification(triaged, event)
        return replace(event, incident=triaged.view(incident), event=name, notify=notify)

    def _choose_notification(self, triaged: TriagedIncident, event: IncidentEvent) -> tuple[EventName, Notify | None]:
        """Return the event's name and the notification to send.

        A page is sent unless the incident is muted. An update is sent only if people were paged and the incident is not
        muted. A resolve is sent whenever people were paged, and again if a resolved page proves to be a false alarm.
        """
        muted = bool(triaged.muted_by)
        if event.notify == "trigger":
            triaged.wants = True
            if muted:
                triaged.hushed.append(event.at)
                return "muted", None
            self._mark_paged(triaged, event.at)
            return event.event, "trigger"
        if event.event in ("closed", "folded"):
            was_paged, triaged.told, triaged.wants, triaged.holds_update = triaged.told, False, False, False
            is_correction = event.reason == CENTRE_CUT_OFF and event.notify == "resolve" and triaged.told_at is not None
            return event.event, "resolve" if was_paged or is_correction else None
        triaged.holds_update |= muted and event.notify == "update" and bool(event.incident.affected)
        if event.event == "reopened" and event.notify == "update" and not muted:  # a return, announced without a page
            triaged.told = True
        return event.event, event.notify if triaged.told and not muted else None

    def _mark_paged(self, triaged: TriagedIncident, at: float) -> None:
        triaged.told, triaged.told_at, triaged.holds_update = True, at, False
        triaged.acknowledged_at = triaged.acknowledged_by = None

    # --- Mutes ---

    def active_mutes(self, at: float) -> list[Mute]:
        """Return the active mutes, each with the times of its current window."""
        return [mute.window(at) for mute in self.mutes.values() if mute.is_active(at)]

    def recheck_mutes(self, at: float) -> list[IncidentEvent]:
        """Return reminders, and events for incidents that became muted or unmuted. A held-back page is then sent."""
        if not (self.mutes or self.incidents):
            return []
        events = []
        for triaged in self.incidents.values():
            if triaged.incident.state != "open":
                continue
            muting = self._find_muting_ids(triaged, at)
            triaged.uncovered_at = None if muting else triaged.uncovered_at or at
            # A page stays held back until a probe has failed after the end of the mute.
            if muting != triaged.muted_by and (
                muting or self._is_failing(triaged.incident, triaged.uncovered_at or at)
            ):
                events += self._change_muting(triaged, muting, at)
            events += self._remind(triaged, at)
        self._prune(at)
        return events

    def _change_muting(self, triaged: TriagedIncident, muting: tuple[str, ...], at: float) -> list[IncidentEvent]:
        before, triaged.muted_by = triaged.muted_by, muting
        if muting and before:
            return []
        name: EventName = "muted" if muting else "unmuted"
        reason = self._mute_reason(muting) if muting else self._unmute_reason(before, at)
        is_handled = triaged.acknowledged_at is not None and reason != "broader_than_silence"
        if muting or is_handled or not triaged.wants:
            triaged.add_entry(name, at, reason, note=", ".join(muting or before))
            if muting or not triaged.holds_update:
                return [self._build_event(triaged, name, at, reason)]
            triaged.told, triaged.holds_update = True, False
            return [self._build_event(triaged, name, at, reason, "update")]
        self._mark_paged(triaged, at)
        triaged.add_entry("paged", at, reason, note=f"was muted by {', '.join(before)}")
        return [self._build_event(triaged, "paged", at, reason, "trigger")]

    def _remind(self, triaged: TriagedIncident, at: float) -> list[IncidentEvent]:
        """Repeat a page that nobody has acknowledged, at the shortest interval that one of its services asks for."""
        incident = triaged.incident
        if not triaged.told or triaged.muted_by or triaged.acknowledged_at is not None:
            return []
        names = [part.service for part in incident.affected if part.state == "failing"] or [
            incident.scope.get("service", "")
        ]
        intervals = map(self._inventory.remind_seconds_of, names)
        since = max(triaged.reminded_at, triaged.told_at or incident.opened_at)
        if at - since < min(filter(None, intervals), default=inf) or not self._is_failing(incident, 0.0):
            return []
        triaged.reminded_at = at
        return [self._build_event(triaged, "updated", at, REMINDER, "update")]

    def _mute_reason(self, names: tuple[str, ...]) -> str:
        mutes = [self.mutes[name] for name in names if name in self.mutes]
        if not mutes:
            return "explained"
        return "maintenance" if all(mute.kind == "maintenance" for mute in mutes) else "silenced"

    def _unmute_reason(self, names: tuple[str, ...], at: float) -> str:
        mutes = [self.mutes[name] for name in names if name in self.mutes]
        if not mutes:
            return "not_explained"
        if any(mute.is_active(at) for mute in mutes):
            return "broader_than_silence"
        return "maintenance_ended" if all(m.kind == "maintenance" for m in mutes) else "silence_ended"

    def _find_muting_ids(self, triaged: TriagedIncident, at: float) -> tuple[str, ...]:
        """Return the ids of everything that mutes an incident.

        These are the active mutes that cover it and, if it has not paged yet, the other incidents that explain it.
        """
        incident = triaged.incident
        others = () if triaged.told else self._explaining_incidents(incident, at)
        if not self.mutes:
            return tuple(sorted(others))
        if not incident.affected:
            return tuple(sorted([*others, *self._covering(incident.scope, incident.severity, incident.operations, at)]))
        parts = [part for part in incident.affected if part.state != "recovered"] or incident.affected
        by_service = [self.mutes_covering(part, incident.severity, at) for part in parts]
        return tuple(sorted({name for names in by_service for name in names})) if all(by_service) else ()

    def mutes_covering(self, part: AffectedService, severity: Severity, at: float) -> list[str]:
        """Return the ids of the active mutes that cover one service's part in an incident about checks."""
        return self._covering({"service": part.service, **part.scope}, severity, ("read",), at)

    def _covering(
        self, scope: Mapping[str, str], severity: Severity, operations: tuple[str, ...], at: float
    ) -> list[str]:
        mutes = self.active_mutes(at)
        full_scope = self.expand_scope(scope) if mutes else {}
        return [mute.id for mute in mutes if mute.applies_to(severity, operations, full_scope)]

    def is_redundancy_reduced(self, scope: Mapping[str, str], at: float) -> bool:
        """Return whether something outside ``scope`` is under maintenance, leaving less to fall back on."""
        windows = [m for m in self.mutes.values() if m.reduces_redundancy and m.is_active(at)]
        if not windows:
            return False
        full_scope = self.expand_scope(scope)
        return not any(window.covers(full_scope) for window in windows)

    def _prune(self, at: float) -> None:
        ended = [name for name, mute in self.mutes.items() if at - mute.over_at > KEPT_AFTER_SECONDS]
        for name in ended:
            del self.mutes[name]
        expired = [
            name
            for name, triaged in self.incidents.items()
            if triaged.incident.closed_at is not None and at - triaged.incident.closed_at >= KEEP_CLOSED_SECONDS
        ]
        for name in expired:
            del self.incidents[name]

    # --- Operator actions ---

    def apply_action(self, action: OperatorAction, at: float) -> list[IncidentEvent]:
        """Apply an operator action and return its events. The evaluator itself closes incidents for ``resolve``."""
        if action.kind == "mute" and action.mute is not None:
            self.mutes[action.subject] = action.mute
        elif action.kind == "expire" and action.subject in self.mutes:
            mute = self.mutes[action.subject]
            self.mutes[action.subject] = replace(mute, expired_at=at, expired_by=action.by)
        elif action.subject in self.incidents:
            return self._apply_to_incident(self.incidents[action.subject], action, at)
        return []

    def _apply_to_incident(self, triaged: TriagedIncident, action: OperatorAction, at: float) -> list[IncidentEvent]:
        note = action.text or None
        if action.kind in ANNOTATIONS:
            event, reason = ANNOTATIONS[action.kind]
            triaged.add_entry(event, at, reason, action.by, note)
            return [self._build_event(triaged, event, at, reason)]
        if action.kind != "acknowledge" or triaged.incident.state != "open":
            return []
        triaged.acknowledged_at, triaged.acknowledged_by = at, action.by
        triaged.add_entry("acknowledged", at, "acknowledged", action.by, note)
        should_notify = triaged.told and not triaged.muted_by
        return [self._build_event(triaged, "acknowledged", at, "acknowledged", "update" if should_notify else None)]

    def record_manual_close(self, action: OperatorAction, at: float) -> None:
        """Record who resolved an incident by hand, to show in the timeline's closing entry."""
        if action.subject in self.incidents:
            manual_close = ManualClose(at=at, by=action.by, note=action.text or None)
            self.incidents[action.subject].signatures.append(manual_close)

    def _build_event(
        self, triaged: TriagedIncident, event: EventName, at: float, reason: str, notify: Notify | None = None
    ) -> IncidentEvent:
        incident = triaged.view(triaged.incident)
        return IncidentEvent(incident=incident, event=event, at=at, reason=reason, notify=notify)

    # --- Views and snapshots ---

    def view(self, incident: Incident) -> Incident:
        """Return an incident with its acknowledgement, mutes and operator notes merged in."""
        triaged = self.incidents.get(incident.id)
        return incident if triaged is None else triaged.view(incident)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "applied": self.applied,
            "mutes": list(self.mutes.values()),
            "dossiers": list(self.incidents.values()),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.applied = state["applied"]
        self.mutes = {mute.id: mute for mute in msgspec.convert(state["mutes"], list[Mute])}
        incidents = msgspec.convert(state["dossiers"], list[TriagedIncident])
        self.incidents = {triaged.incident.id: triaged for triaged in incidents}
