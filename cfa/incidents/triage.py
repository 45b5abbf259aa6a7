"""Apply mutes and operator actions to the detectors' incidents, and add each alert's status (pure).

Every event from the detectors passes through triage before delivery. :mod:`cfa.incidents.review` has the rules that
bring one alert's mutes and pages up to date. This module keeps the state, and turns changes into events.

Triage knows nothing of destinations, and only counts pages. An alert has paged once a page was counted for it.
Delivery may still send only an update, for example if the service depends on another one that has already paged.

Triage's state depends only on the order of the results and operator actions, so a replay reproduces it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Literal, NamedTuple, TypedDict

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.incidents.actions import ANNOTATIONS, RESOLVED, OperatorAction, annotation_entry
from cfa.incidents.alert_status import WHOLE_INCIDENT, AlertStatus
from cfa.incidents.evidence import Evidence
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.mute_reasons import mute_reason, note_of_mutes, unmute_reason
from cfa.incidents.needs import Needs
from cfa.incidents.recovery_reasons import SLOWER, STANDING_ERRORS
from cfa.incidents.review import Review
from cfa.incidents.silence import KEPT_AFTER_SECONDS, Mute, active_mutes, ids_covering, ids_covering_affected
from cfa.incidents.source import DetectorKind
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.deployment import RECENT_SECONDS
from fivenines_core.wire.incident import AffectedService, Severity, Span
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.scope import Scope

LATELY_SECONDS = 300.0
"""For this long after a window of a repeating mute has ended, :meth:`Triage.times_muted` still returns it."""
MANY_ALERTS = 100
"""With more alerts than this, :meth:`Triage.review_all` does its work only once a second, not after each result."""


class StoredTriage(TypedDict):
    """The form of :class:`Triage` in a snapshot. The incidents are under ``dossiers``."""

    applied: int
    mutes: list[Mute]
    dossiers: list[TriagedIncident]


class _Change(NamedTuple):
    """An alert before and after a review."""

    before: AlertStatus
    after: AlertStatus

    @property
    def is_page(self) -> bool:
        return self.after.pages > self.before.pages

    @property
    def concerns_delivery(self) -> bool:
        """True if the alert has a new page, other news, different mutes, or a different number of causes."""
        return (
            self.is_page
            or self.after.changes != self.before.changes
            or self.after.muted_by != self.before.muted_by
            or len(self.after.causes) != len(self.before.causes)
        )


class Triage:
    """The mutes, and the triage state of every known incident."""

    stored_type = StoredTriage

    def __init__(self, evidence: Evidence, inventory: Inventory | None = None) -> None:
        self._evidence = evidence
        self._inventory = inventory or Inventory()
        self.expand_scope = evidence.expand_scope
        self.faults = FaultBarrier()
        self.applied = 0
        """The sequence number of the last action applied."""
        self.mutes: dict[str, Mute] = {}
        self.incidents: dict[str, TriagedIncident] = {}
        self.needs = Needs(self.incidents, evidence, self._inventory)
        """Looks up the services that a service depends on. Its index must be forgotten when ``incidents`` changes."""
        self._reviewed_at = NEVER

    # --- Events ---

    def process_events(self, events: Iterable[IncidentEvent]) -> list[IncidentEvent]:
        """Return the detectors' events with their alerts, and the events that triage adds to them.

        If processing an event raises an exception, ``faults`` reports it and the event is left out. The change is not
        lost, because after any exception the evaluator passes all incidents through triage again.
        """
        processed = []
        for event in events:
            processed += self.faults.run(f"incident {event.incident.id}", self._process_event, event)
        return processed

    def _process_event(self, event: IncidentEvent) -> list[IncidentEvent]:
        triaged = self.incidents.get(event.incident.id) or TriagedIncident(incident=event.incident)
        triaged.update(event.incident, event.at)
        self.incidents[event.incident.id] = triaged
        self.needs.forget_index()

        # An update counts as a change of every alert, so that delivery passes it on. There are two exceptions: an
        # update that only refreshes the statistics (``FIGURES``), and an incident about checks, where delivery finds
        # the changes itself by comparing each service's entry with what it last sent.
        # The tickets for standing errors and slow responses also have that source, but their news does not show there.
        is_compared = event.incident.source is DetectorKind.CHECKS and event.reason not in (STANDING_ERRORS, SLOWER)
        has_news = event.event == "updated" and event.reason != FIGURES and not is_compared
        if has_news:
            triaged.alerts = [alert.with_change(event.reason) for alert in triaged.alerts]

        asks_for_page = event.event == "paged"
        reviewed = self._review(triaged, event.at, detector_has_paged=asks_for_page)
        # The detector asked for a page but the review counted none, as under a silence. The timeline shows "muted".
        is_page_held_back = asks_for_page and not any(each.event == "paged" for each in reviewed)
        if is_page_held_back:
            triaged.record_held_back_page(event.entry)
            event = replace(event, event="muted")

        # The detector's event is returned with the reviewed alerts, so it already carries the review's changes. Of the
        # review's own events, only "paged" and "unmuted" are added, unless the detector's event says the same.
        further = [each for each in reviewed if each.event not in (event.event, "updated", "muted")]
        return [replace(event, incident=triaged.view(event.incident)), *further]

    def review_all(self, at: float) -> list[IncidentEvent]:
        """Return the changes that time has brought, such as the end of a silence, and forget what is long over."""
        alert_count = sum(len(triaged.alerts) for triaged in self.incidents.values())
        if alert_count > MANY_ALERTS and int(at) == int(self._reviewed_at):
            return []
        self._reviewed_at = at
        events = []
        for incident_id, triaged in list(self.incidents.items()):
            closed_at = triaged.incident.closed_at
            if closed_at is None:
                events += self.faults.run(f"incident {incident_id}", self._review, triaged, at)
            elif at - closed_at >= KEEP_CLOSED_SECONDS:
                del self.incidents[incident_id]
                self.needs.forget_index()
        for mute_id, mute in list(self.mutes.items()):
            if at - mute.over_at > KEPT_AFTER_SECONDS:
                del self.mutes[mute_id]
        return events

    def _review(self, triaged: TriagedIncident, at: float, *, detector_has_paged: bool = False) -> list[IncidentEvent]:
        """Bring an incident's alerts up to date, and return the one event that says what has changed, if anything."""
        review = Review(
            incident=triaged.incident,
            at=at,
            mutes=self.mutes,
            needs=self.needs,
            evidence=self._evidence,
            inventory=self._inventory,
            faults=self.faults,
        )
        changes = [
            _Change(before=alert, after=review.reviewed(alert, affected))
            for alert, affected in triaged.alerts_with_affected()
        ]
        triaged.alerts = [
            self._with_deployment(change.after, triaged.incident) if change.is_page else change.after
            for change in changes
        ]
        if not any(change.concerns_delivery for change in changes):
            return []

        if page := _page_for_timeline(triaged, changes):
            released = [each.after.service for each in changes if each.is_page and each.before.muted_by]
            reason = page.after.reason
            return [
                triaged.record_page(at, reason, page.before.muted_by, released, has_detector_entry=detector_has_paged)
            ]
        if muted := [each.after for each in changes if each.after.muted_by and not each.before.muted_by]:
            return [self._record_mutes(triaged, "muted", muted, at)]
        if unmuted := [each.before for each in changes if each.before.muted_by and not each.after.muted_by]:
            return [self._record_mutes(triaged, "unmuted", unmuted, at)]
        return [triaged.event("updated", at, "changed")]

    def _record_mutes(
        self, triaged: TriagedIncident, event: Literal["muted", "unmuted"], alerts: list[AlertStatus], at: float
    ) -> IncidentEvent:
        """Add to the timeline that the mutes of these alerts have begun, or have ended."""
        ids = tuple(sorted({mute_id for alert in alerts for mute_id in alert.muted_by}))
        services = [triaged.incident.service_of(alert) for alert in alerts]
        reason = mute_reason(ids, self.mutes) if event == "muted" else unmute_reason(ids, self.mutes, at, services)
        return triaged.record(event, at, reason, note=note_of_mutes(ids), services=triaged.named(services))

    def _with_deployment(self, alert: AlertStatus, incident: Incident) -> AlertStatus:
        """Add its service's latest deployment to an alert that pages now, unless that was long before the failure."""
        service = incident.service_of(alert)
        deployment = self._evidence.latest_deployment(service)
        affected = incident.affected_service(service)
        began_at = affected.since if affected and affected.since else incident.first_failure_at
        if deployment is None or deployment.at < began_at - RECENT_SECONDS:
            return alert
        return replace(alert, deployment=deployment)

    # --- Operator actions and restores ---

    def apply_action(self, action: OperatorAction, at: float) -> list[IncidentEvent]:
        """Apply an operator action and return its events. The evaluator itself closes incidents for ``resolve``.

        The action's ``object_id`` is the id of a mute for ``mute`` and ``expire``, and otherwise the id of an incident.
        """
        if action.kind == "mute" and action.mute is not None:
            self.mutes[action.object_id] = action.mute
            return []
        if action.kind == "expire" and action.object_id in self.mutes:
            self.mutes[action.object_id] = replace(self.mutes[action.object_id], expired_at=at, expired_by=action.by)
            return []

        triaged = self.incidents.get(action.object_id)
        if triaged is None:
            return []
        note = action.text or None
        if action.kind == "note":
            action = msgspec.structs.replace(action, services=triaged.named(action.services))
        if action.kind in ANNOTATIONS:  # an action that only adds to the timeline, such as a note
            return [triaged.add_entry(annotation_entry(action, triaged.incident.severity, at))]
        if action.kind == "acknowledge" and triaged.incident.state == "open":
            # An acknowledgement that is read from a pager does not cover what has got worse since it was given there.
            triaged.take_back_worsenings(action.worse_since)
            return [triaged.acknowledge(at, action.by, note, action.services, action.given_at)]
        return []

    def record_manual_close(self, action: OperatorAction, events: Iterable[IncidentEvent], at: float) -> None:
        """Record who has resolved some alerts. ``events`` are those with which their detector has then ended them."""
        triaged = self.incidents.get(action.object_id)
        if triaged is None:
            return
        note = action.text or None
        closed = next(
            (each for each in events if each.incident.id == action.object_id and each.event == "closed"), None
        )
        if closed:
            triaged.record_manual_close(closed.entry, action.by, note, action.services)
        elif action.services:
            triaged.record("resolved", at, RESOLVED, action.by, note, services=action.services)

    def record_restore(self, at: float) -> None:
        """Mark the firing alerts as restored from a backup.

        The outage in the backup may have ended since then, so a failure that is seen now may be a different outage.
        """
        for triaged in self.incidents.values():
            triaged.alerts = [
                replace(alert, restored_at=at) if alert.phase == "firing" else alert for alert in triaged.alerts
            ]

    # --- Questions from detectors and views ---

    def active_mutes(self, at: float) -> list[Mute]:
        """Return the active mutes, each with the times of its current window."""
        return active_mutes(self.mutes, at)

    def mutes_covering(self, affected: AffectedService, severity: Severity, at: float) -> list[str]:
        """Return the ids of the active mutes that cover one service in an incident about checks."""
        return ids_covering_affected(self.active_mutes(at), affected, severity, self.expand_scope)

    def times_muted(self, service: str, at: float) -> list[Span]:
        """Return the start and end of each past time in which a mute covered a whole service.

        Counts arrive late, so the caller uses these times to ignore the requests that failed under a mute. Of a
        repeating mute, only one window is considered: the one that was current, or next, ``LATELY_SECONDS`` ago.
        """
        windows = [mute.window(at - LATELY_SECONDS) for mute in self.mutes.values()]
        ids = ids_covering(windows, Scope(service=service), "page", ("read",), self.expand_scope)
        spans = [(each.starts_at, min(each.ends_at, each.over_at)) for each in windows if each.id in ids]
        return [(start, end) for start, end in spans if start < end <= at]

    def is_redundancy_reduced(self, scope: Mapping[str, str], at: float) -> bool:
        """Return whether something outside ``scope`` is under maintenance, leaving less to fall back on."""
        windows = [mute for mute in self.active_mutes(at) if mute.reduces_redundancy]
        is_scope_in_maintenance = any(window.covers(self.expand_scope(scope)) for window in windows)
        return bool(windows) and not is_scope_in_maintenance

    def waiting_tables(self) -> list[Incident]:
        """Return the incidents of failing tables that call for a page, and have neither paged nor been muted."""
        waiting = []
        for triaged in self.incidents.values():
            calls_for_page = triaged.incident.is_about_counted_failures and triaged.incident.paged_at is not None
            if calls_for_page and any(alert.is_firing_unmuted and not alert.has_paged for alert in triaged.alerts):
                waiting.append(triaged.incident)
        return waiting

    def is_explained(self, incident: Incident) -> bool:
        """Return whether an incident is muted only by others that have paged for the same failures."""
        muted_by = self.view(incident).muted_by
        return bool(muted_by) and mute_reason(muted_by, self.mutes) == "explained"

    def view(self, incident: Incident) -> Incident:
        """Return an incident with its alerts, acknowledgement, mutes and operator notes merged in."""
        triaged = self.incidents.get(incident.id)
        return incident if triaged is None else triaged.view(incident)

    def alert(self, incident_id: str, service: str = WHOLE_INCIDENT) -> AlertStatus | None:
        """Return one alert of an incident, or None if it is unknown."""
        triaged = self.incidents.get(incident_id)
        if triaged is None:
            return None
        return next((alert for alert in triaged.alerts if alert.service == service), None)

    # --- Snapshots ---

    def state(self) -> StoredTriage:
        """Return the state to store in a snapshot."""
        return StoredTriage(
            applied=self.applied, mutes=list(self.mutes.values()), dossiers=list(self.incidents.values())
        )

    def load(self, state: dict[str, Any]) -> None:
        """Restore a decoded :meth:`state`."""
        self.applied = state["applied"]
        self.mutes = {mute.id: mute for mute in msgspec.convert(state["mutes"], list[Mute])}
        self.incidents.clear()
        for triaged in msgspec.convert(state["dossiers"], list[TriagedIncident]):
            self.incidents[triaged.incident.id] = triaged
        self.needs.forget_index()


def _page_for_timeline(triaged: TriagedIncident, changes: list[_Change]) -> _Change | None:
    """Return the first change that the timeline shows as a page, or None.

    Not every counted page is shown as one. If the shop has paged, and the blog in the same incident is then down long
    enough to page too, the blog's page is shown as an update. A page is shown if no other firing alert has paged
    before, if it has a reason other than the incident's, or if it follows a mute.
    """
    pages = [change for change in changes if change.is_page]
    others = [change.after for change in changes if not change.is_page]
    is_first_page = not any(alert.phase == "firing" and alert.has_paged for alert in others)
    for page in pages:
        has_own_reason = page.after.reason != triaged.incident.reason
        if is_first_page or has_own_reason or page.before.muted_by:
            return page
    return None
