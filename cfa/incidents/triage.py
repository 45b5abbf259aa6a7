"""Apply mutes and operator actions to each alert, and count the times that it calls for a page (pure).

Every event from the detectors passes through triage before delivery. A *mute* is a silence or a maintenance window.
Triage knows nothing of destinations. Its state depends only on the order of the results and operator actions, so a
replay reproduces it.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from math import inf
from typing import Any

import msgspec

from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.incidents.actions import ANNOTATIONS, OperatorAction
from cfa.incidents.alert_status import OUTLASTED, RESTORED, AlertStatus, Cause
from cfa.incidents.followers import Follower, NeededService, needs_under
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.needed_tables import MAX_WAIT_SECONDS, can_explain, failing_since, services_of
from cfa.incidents.silence import KEPT_AFTER_SECONDS, Mute
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.page_after import page_after
from fivenines_core.wire.flapping import STAYS_DOWN
from fivenines_core.wire.incident import AffectedService, Severity

BROADER = "broader_than_silence"
MANY_ALERTS = 100
"""More alerts than this are reviewed once a second instead of after each result."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """The detectors' functions that triage calls. An alert is given by its incident and its ``service``.

    * ``expand_scope``: adds the enclosing scopes to a scope, such as a router's zone.
    * ``explaining_ids``: the other incidents that have paged for the same failures by a time. They act as mutes.
    * ``is_failing``: whether an alert fails now, by a result that is not older than a time.
    * ``is_watched``: whether an alert has results that still say something at a time.
    * ``needed``: what the checks of a service say about it.
    * ``suspects``: the services whose tables fail probes at a time, in a scope that has not paged yet.
    """

    expand_scope: Callable[[Mapping[str, str]], Mapping[str, str]]
    explaining_ids: Callable[[Incident, float], Iterable[str]] = lambda *_: ()
    is_failing: Callable[[Incident, str, float], bool] = lambda *_: True
    is_watched: Callable[[Incident, str, float], bool] = lambda *_: True
    needed: Callable[[str], NeededService] = lambda _: NeededService()
    suspects: Callable[[float], set[str]] = lambda _: set()


class Triage:
    """The mutes, and the triage state of every known incident."""

    def __init__(self, evidence: Evidence, inventory: Inventory | None = None) -> None:
        self._evidence, self._inventory = evidence, inventory or Inventory()
        self.expand_scope = evidence.expand_scope
        self.faults = FaultBarrier()
        self.applied = 0
        """The sequence number of the last action applied."""
        self.mutes: dict[str, Mute] = {}
        self.incidents: dict[str, TriagedIncident] = {}
        self._by_service: dict[str, list[tuple[TriagedIncident, int]]] | None = None
        """Where each service's alerts are, until the next event."""
        self._reviewed_at = 0.0

    def process_events(self, events: Iterable[IncidentEvent], at: float) -> list[IncidentEvent]:
        """Return the detectors' events with their alerts, followed by the changes that time has brought."""
        processed = [each for event in events for each in self.process_event(event)]
        is_many = sum(len(triaged.alerts) for triaged in self.incidents.values()) > MANY_ALERTS
        if is_many and int(at) == int(self._reviewed_at):
            return processed
        self._reviewed_at = at
        for name, triaged in list(self.incidents.items()):
            if triaged.incident.closed_at is None:
                processed += self._review(triaged, at)
            elif at - triaged.incident.closed_at >= KEEP_CLOSED_SECONDS:
                del self.incidents[name]
        for name in [name for name, mute in self.mutes.items() if at - mute.over_at > KEPT_AFTER_SECONDS]:
            del self.mutes[name]
        return processed

    def process_event(self, event: IncidentEvent) -> list[IncidentEvent]:
        """Return a detector's event with its alerts, and what follows from it. A page that is held back is ``muted``."""
        triaged = self.incidents.setdefault(event.incident.id, TriagedIncident(incident=event.incident))
        triaged.update(event.incident, event.at)
        self._by_service = None
        if event.event == "updated" and event.reason != FIGURES and not event.incident.affected:
            triaged.alerts = [replace(each, changes=each.changes + 1, reason=event.reason) for each in triaged.alerts]
        later = self._review(triaged, event.at)
        if event.event == "paged" and not any(each.event == "paged" for each in later):
            triaged.hushed.append(event.at)
            event = replace(event, event="muted")
        later = [each for each in later if each.event not in (event.event, "updated", "muted")]
        return [replace(event, incident=triaged.view(event.incident)), *later]

    def _review(self, triaged: TriagedIncident, at: float) -> list[IncidentEvent]:
        """Bring an incident's alerts up to date, and return the event that says what has changed, if anything."""
        before, muted_by = triaged.alerts, triaged.muted_by
        triaged.alerts = [self._reviewed(triaged, alert, part, at) for alert, part in triaged.alerts_with_parts()]
        changed = [(old, new) for old, new in zip(before, triaged.alerts, strict=True) if _news(old) != _news(new)]
        if not changed:
            return []
        paging = [(old, new) for old, new in changed if new.pages > old.pages]
        for old, new in paging:
            if new.reason != triaged.incident.reason or old.muted_by or triaged.is_first_page(paging):
                return [triaged.record_page(at, new.reason, old.muted_by)]
        if triaged.muted_by and not muted_by:
            return [triaged.record("muted", at, self._mute_reason(triaged.muted_by), note=", ".join(triaged.muted_by))]
        if muted_by and not triaged.muted_by:
            return [triaged.record("unmuted", at, self._unmute_reason(muted_by, at), note=", ".join(muted_by))]
        return [triaged.event("updated", at, "changed")]

    def _reviewed(
        self, triaged: TriagedIncident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Return an alert as it is at ``at``. If that fails, it counts as not muted, so that its page is not lost."""
        incident = triaged.incident
        if alert.phase == "ended" and alert.changed_at != at:
            return alert
        try:
            alert = self._with_mutes(triaged, alert, part, at)
            if alert.is_audible and (alert.causes or alert.restored_at is not None):
                alert = self._after_restore(incident, self._after_causes(incident, alert, part, at), at)
            call = triaged.call_for_page(part)
            if alert.is_audible and alert.paged_for != call and call is not None:
                if self._awaits_cause(incident, alert, part, at):
                    return alert
                alert = _paged(alert, STAYS_DOWN if call else incident.reason, at, call)
            if alert.is_audible and (alert.changed_at == at if alert.has_paged else alert.returns):
                alert = self._with_causes(incident, alert, part, at)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {incident.id}", error)
            alert = replace(alert, muted_by=(), causes=())
            return _paged(alert, incident.reason, at) if alert.is_audible and not alert.has_paged else alert
        return alert

    # --- Mutes ---

    def _with_mutes(
        self, triaged: TriagedIncident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Return an alert with its mutes. After them it stays muted until a probe has failed, and then pages."""
        incident = triaged.incident
        if part:
            muting = self.mutes_covering(part, incident.severity, at)
        else:
            muting = self._covering(incident.scope, incident.severity, incident.operations, at)
            muting += () if alert.has_paged else self._evidence.explaining_ids(incident, at)
        windows = self._windows_on_needs(incident, alert, at)
        if windows:
            follower = self._follower(incident, alert, part, at)
            muting += {each.id for each, name in windows if follower.is_covered(each, self._needed(name), at)}
        if muting:
            return replace(alert, muted_by=tuple(sorted(set(muting))), unmuted_at=None)
        if not alert.muted_by or alert.phase == "ended":
            return alert
        reason, since = self._unmute_reason(alert.muted_by, at), alert.unmuted_at or at
        if reason != BROADER and not self._evidence.is_failing(incident, alert.service, since):
            return replace(alert, unmuted_at=since)
        if any(window.id in alert.muted_by for window, _ in windows):
            reason = "not_explained"
        alert, call = replace(alert, muted_by=(), unmuted_at=None), triaged.call_for_page(part)
        is_handled = alert.acknowledged_at is not None and alert.paged_for == call and reason != BROADER
        return alert if call is None or is_handled else _paged(alert, reason, at, call)

    def active_mutes(self, at: float) -> list[Mute]:
        """Return the active mutes, each with the times of its current window."""
        return [mute.window(at) for mute in self.mutes.values() if mute.is_active(at)]

    def mutes_covering(self, part: AffectedService, severity: Severity, at: float) -> list[str]:
        """Return the ids of the active mutes that cover one service's part in an incident about checks."""
        return self._covering({"service": part.service, **part.scope}, severity, ("read",), at) if self.mutes else []

    def _covering(
        self, scope: Mapping[str, str], severity: Severity, operations: tuple[str, ...], at: float
    ) -> list[str]:
        mutes = self.active_mutes(at)
        full_scope = self.expand_scope(scope) if mutes else {}
        return [mute.id for mute in mutes if mute.applies_to(severity, operations, full_scope)]

    def _mute_reason(self, names: tuple[str, ...]) -> str:
        mutes = [self.mutes[name] for name in names if name in self.mutes]
        if not mutes:
            return "explained"
        return "maintenance" if all(mute.kind == "maintenance" for mute in mutes) else "silenced"

    def _unmute_reason(self, names: tuple[str, ...], at: float) -> str:
        if any(self.mutes[name].is_active(at) for name in names if name in self.mutes):
            return BROADER
        endings = {"explained": "not_explained", "maintenance": "maintenance_ended", "silenced": "silence_ended"}
        return endings[self._mute_reason(names)]

    def is_redundancy_reduced(self, scope: Mapping[str, str], at: float) -> bool:
        """Return whether something outside ``scope`` is under maintenance, leaving less to fall back on."""
        windows = [m for m in self.mutes.values() if m.reduces_redundancy and m.is_active(at)]
        return bool(windows) and not any(window.covers(self.expand_scope(scope)) for window in windows)

    # --- Services that need others ---

    def _windows_on_needs(self, incident: Incident, alert: AlertStatus, at: float) -> list[tuple[Mute, str]]:
        """Return the active windows on services that a page's service needs, each with that service."""
        mutes = self.active_mutes(at) if incident.severity == "page" else []
        service, region = incident.service_of(alert), self.expand_scope({}).get("region", "") if mutes else ""
        return [(mute, name) for mute in mutes for name in needs_under(mute, service, self._inventory, region)]

    def _follower(self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float) -> Follower:
        since = failing_since(incident, part)

        def outlasts(recovered_at: float) -> bool:
            due_at = recovered_at + self._page_after(alert)
            return due_at < since or (due_at <= at and self._evidence.is_failing(incident, alert.service, due_at))

        return Follower(alert, since, outlasts)

    def _needed(self, name: str) -> NeededService:
        """Return what a service's checks say, or else the pages of its job or its counters."""
        if name in self._inventory.services and self._inventory.services[name].checks:
            return self._evidence.needed(name)
        pages = (incident for _, incident, _ in self._alerts_of([name]) if incident.severity == "page")
        known = (page for page in pages if page.closed_at or self._evidence.is_failing(page, "", 0.0))
        return NeededService([(page.first_failure_at, page.closed_at or inf) for page in known])

    def _page_after(self, alert: AlertStatus) -> float:
        service = self._inventory.services.get(alert.service)
        return page_after(service, had_short_outage=False)[0] if service else 0.0

    def is_explaining(self, incident: Incident, alert: AlertStatus, at: float) -> bool:
        """Return whether an alert's page can stand for another's: it is not muted, and is seen to fail."""
        asked = (incident, alert.service)
        is_paged = alert.is_audible and alert.has_paged and incident.category == "availability"
        return is_paged and self._evidence.is_failing(*asked, 0.0) and self._evidence.is_watched(*asked, at)

    def _alerts_of(self, services: Iterable[str]) -> Iterator[tuple[str, Incident, AlertStatus]]:
        """Yield each alert of these services, with its service and its incident."""
        if self._by_service is None:
            self._by_service = {}
            for triaged in self.incidents.values():
                for index, alert in enumerate(triaged.alerts):
                    for service in services_of(triaged.incident, alert, self._inventory):
                        self._by_service.setdefault(service, []).append((triaged, index))
        for service in services:
            for triaged, index in self._by_service.get(service, ()):
                yield service, triaged.incident, triaged.alerts[index]

    def _awaits_cause(self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float) -> bool:
        """Return whether a page waits, because tables that its service needs have begun to fail and may page soon."""
        needed = self._inventory.needed_by(alert.service)
        return (
            at < failing_since(incident, part) + MAX_WAIT_SECONDS
            and bool(needed and needed & self._evidence.suspects(at))
            and self._evidence.is_failing(incident, alert.service, 0.0)  # it must not end without its page
            and not self._with_causes(incident, alert, part, at).causes
        )

    def _with_causes(
        self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Add the needed services that have paged, unless the alert had begun in time to be named in their page."""
        needed = self._inventory.needed_by(incident.service_of(alert)) - {cause.service for cause in alert.causes}
        names = {
            service
            for service, other, cause in (self._alerts_of(needed) if needed else ())
            if self.is_explaining(other, cause, at) and can_explain(other, incident, part, self._inventory)
            if other.id != incident.id or cause.changed_at < ((part and part.since) or 0.0)
        }
        return replace(alert, causes=(*alert.causes, *map(Cause, sorted(names)))) if names else alert

    def _after_causes(
        self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Follow the recovery of an alert's causes. It pages by itself if it outlasts one by its ``page_after``."""
        failing = {
            service
            for service, other, cause in self._alerts_of(each.service for each in alert.causes)
            if cause.phase == "firing" and cause.has_paged and can_explain(other, incident, part, self._inventory)
            if not cause.returns or self._evidence.is_failing(other, cause.service, 0.0)  # a return stays open for long
        }
        wait = self._page_after(alert)
        causes = tuple(
            Cause(cause.service, None if cause.service in failing else cause.recovered_at or at)
            for cause in alert.causes
            if cause.recovered_at is None
            or at < cause.recovered_at + wait
            or not self._evidence.is_failing(incident, alert.service, cause.recovered_at + wait)
        )
        is_outlasted, alert = len(causes) < len(alert.causes), replace(alert, causes=causes)
        return _paged(alert, OUTLASTED, at) if is_outlasted else alert

    # --- Restores and operator actions ---

    def record_restore(self, at: float) -> None:
        """Record that the state came from a backup, so that an open alert may be about another outage by now."""
        for triaged in self.incidents.values():
            triaged.alerts = [
                replace(alert, restored_at=at) if alert.phase == "firing" else alert for alert in triaged.alerts
            ]

    def _after_restore(self, incident: Incident, alert: AlertStatus, at: float) -> AlertStatus:
        if alert.restored_at is None or not self._evidence.is_failing(incident, alert.service, alert.restored_at):
            return alert
        alert = replace(alert, restored_at=None)
        if alert.acknowledged_at is not None and incident.severity == "page":
            return _paged(alert, RESTORED, at)
        return replace(alert, changes=alert.changes + 1, reason=RESTORED)

    def apply_action(self, action: OperatorAction, at: float) -> list[IncidentEvent]:
        """Apply an operator action and return its events. The evaluator itself closes incidents for ``resolve``."""
        triaged, note = self.incidents.get(action.subject), action.text or None
        if action.kind == "mute" and action.mute is not None:
            self.mutes[action.subject] = action.mute
        elif action.kind == "expire" and action.subject in self.mutes:
            self.mutes[action.subject] = replace(self.mutes[action.subject], expired_at=at, expired_by=action.by)
        elif triaged and action.kind in ANNOTATIONS:
            event, reason = ANNOTATIONS[action.kind]
            return [triaged.record(event, at, reason, action.by, note)]
        elif triaged and action.kind == "resolve":
            triaged.sign(at, action.by, note)
        elif triaged and action.kind == "acknowledge" and triaged.incident.state == "open":
            return [triaged.acknowledge(at, action.by, note, action.services)]
        return []

    # --- Views and snapshots ---

    def view(self, incident: Incident) -> Incident:
        """Return an incident with its alerts, acknowledgement, mutes and operator notes merged in."""
        triaged = self.incidents.get(incident.id)
        return incident if triaged is None else triaged.view(incident)

    def alert(self, incident_id: str, service: str = "") -> AlertStatus | None:
        """Return one alert of an incident, or None if it is unknown."""
        alerts = self.incidents[incident_id].alerts if incident_id in self.incidents else ()
        return next((alert for alert in alerts if alert.service == service), None)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {"applied": self.applied, "mutes": list(self.mutes.values()), "dossiers": list(self.incidents.values())}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`, or by an earlier release."""
        self.applied, self._by_service = state["applied"], None
        self.mutes = {mute.id: mute for mute in msgspec.convert(state["mutes"], list[Mute])}
        self.incidents = {each.incident.id: each for each in map(TriagedIncident.load, state["dossiers"])}


def _paged(alert: AlertStatus, reason: str, at: float, call: int | None = None) -> AlertStatus:
    """Return an alert that calls for another page. An acknowledgement covered only what was known at the time."""
    return replace(
        alert,
        pages=alert.pages + 1,
        paged_for=(alert.paged_for or 0) if call is None else call,
        reason=reason,
        changed_at=at,
        acknowledged_at=None,
        acknowledged_by=None,
    )


def _news(alert: AlertStatus) -> tuple[object, ...]:
    """Return the part of an alert's status whose change delivery must learn of."""
    return alert.pages, alert.changes, alert.muted_by, len(alert.causes)
