"""Choose the incident for an alert that has fired: an open one, its earlier one, or a new one (pure).

An alert joins an open incident if that incident's page can *stand for* its own, which means that they have a common
cause, or if both pages wait for the end of the same mute. A return goes back to the incident of its service's previous
outage. :mod:`cfa.alerts.grouping.groups` has the full rule.

A ``Group`` is an open incident with its ended alerts, and the ``registry`` holds all groups. ``members`` has the open
alerts of each incident, by the incident's id. Assigning an alert adds it there.
"""

from collections.abc import Sequence
from functools import partial

from cfa.alerts.grouping.common_cause import CommonCause, HealthyAt
from cfa.alerts.grouping.group import Group, Members
from cfa.alerts.grouping.held_back import HeldBack
from cfa.alerts.grouping.registry import UNGROUPED_KINDS, GroupRegistry
from cfa.alerts.model.alert import Alert
from cfa.alerts.model.signs import is_same_outage
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    reopen_incident,
)
from cfa.incidents.triage import Triage
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURN_SECONDS, RETURNED, STAYS_DOWN
from fivenines_core.wire.incident import EventName


class Assigner:
    """Puts alerts into incidents."""

    def __init__(self, registry: GroupRegistry, inventory: Inventory, triage: Triage, healthy_at: HealthyAt) -> None:
        self._registry = registry
        self._inventory = inventory
        self._triage = triage
        self._healthy_at = healthy_at
        self._held_back = HeldBack(inventory, triage, healthy_at)

    def assign(self, alert: Alert, unassigned: Sequence[Alert], members: Members, at: float) -> list[IncidentEvent]:
        """Put a firing alert into an incident, together with the other new alerts that belong there.

        The others include pending alerts, which have not yet failed for their ``page_after``, so that the page names
        every service that is failing.
        """
        others = self._companions(alert, unassigned, at)

        if earlier_id := self._returns_to(alert, at):
            own_cause = CommonCause([alert], self._inventory, self._healthy_at)
            related = [other for other in others if own_cause.is_related(other)]
            returning = [other for other in related if self._returns_to(other, at) == earlier_id]
            return self._return(earlier_id, [alert, *returning], members, at)
        # A chronic, standing, silent or slow alert gets an incident to itself.
        if alert.kind in UNGROUPED_KINDS:
            return self._registry.open([alert], members, at)
        # All services that one location cannot reach share an incident, because that location is their common cause.
        if alert.kind == "location":
            return self._registry.open([alert, *others], members, at)
        # Returns are left out, because each continues its earlier incident. In this alert's incident a return would
        # count as a first failure, and page at once.
        first_failures = [other for other in others if not self._returns_to(other, at)]
        return self._join_or_open(alert, first_failures, members, at)

    def _companions(self, alert: Alert, unassigned: Sequence[Alert], at: float) -> list[Alert]:
        """Return the other alerts that have no incident yet, and the same kind, location and mutes."""
        if alert.kind in UNGROUPED_KINDS:
            return []
        mutes_of = partial(self._held_back.own_mutes, at=at)
        mutes = mutes_of(alert)
        waiting = (other for other in unassigned if other is not alert and other.incident_id is None)
        return [other for other in waiting if other.key == alert.key and mutes_of(other) == mutes]

    def _join_or_open(self, alert: Alert, others: list[Alert], members: Members, at: float) -> list[IncidentEvent]:
        """Add an outage to the first incident whose page can stand for it, or else open one.

        Those of the ``others`` that belong in the same incident go with it. A new incident lists, as ``related``, the
        services of open incidents that may have the same cause but that the outage could not join.
        """
        is_muted = bool(self._held_back.own_mutes(alert, at))
        related_services: list[str] = []
        for name, triaged in self._triage.incidents.items():
            failing = self._paged_and_failing(triaged, members.get(name, []), at)
            # A muted outage is named in no page, so no page can stand for it.
            if not failing or is_muted:
                continue
            cause = CommonCause(failing, self._inventory, self._healthy_at)
            if self._may_join(alert, cause, triaged):
                joining = [other for other in others if self._may_join(other, cause, triaged)]
                return self._join(self._registry.state.open[name], [alert, *joining], members, at)
            if cause.is_related(alert):
                related_services += [each.service for each in failing]

        for name, group in self._registry.state.open.items():
            # An incident with only short returns asks for no page, but a first failure needs one.
            asks_for_page = group.incident.paged_at is not None
            if asks_for_page and self._waits_with(alert, name, members, at):
                joining = [other for other in others if self._waits_with(other, name, members, at)]
                return self._join(group, [alert, *joining], members, at)

        own_cause = CommonCause([alert], self._inventory, self._healthy_at)
        together = [other for other in others if own_cause.is_related(other)]
        return self._registry.open([alert, *together], members, at, tuple(related_services))

    def _join(self, group: Group, alerts: list[Alert], members: Members, at: float) -> list[IncidentEvent]:
        open_alerts = group.add(alerts, members)
        return [self._registry.update(group, open_alerts, "joined", at)]

    def _may_join(self, alert: Alert, cause: CommonCause, triaged: TriagedIncident) -> bool:
        return cause.may_join(alert, triaged, self._triage.needs)

    def _paged_and_failing(self, triaged: TriagedIncident, alerts: list[Alert], at: float) -> list[Alert]:
        """Return those of an incident's open alerts whose page can stand for another outage.

        These are the outages that have paged, are not muted, and still fail according to recent results.
        """
        if not alerts:
            return []
        needs = self._triage.needs
        services = {status.service for status in triaged.alerts if needs.is_explaining(triaged.incident, status, at)}
        return [alert for alert in alerts if alert.kind == "outage" and alert.service in services]

    def _waits_with(self, alert: Alert, open_id: str, members: Members, at: float) -> bool:
        """Return whether an outage belongs in an incident whose page waits for the end of the same mute."""
        return self._held_back.may_join(alert, open_id, members.get(open_id, []), at)

    # --- Alerts that return ---

    def _returns_to(self, alert: Alert, at: float) -> str | None:
        """Return the incident that an outage continues, if its service was resolved a short while ago."""
        resolution = self._registry.state.resolved.get(alert.service)
        if not alert.can_return or resolution is None:
            return None
        if at - resolution.at > RETURN_SECONDS or not self._registry.state.is_known(resolution.incident_id):
            return None
        # A failure of another tenant, or one that another source sees, is probably another fault.
        if not is_same_outage(alert.signs, resolution.signs):
            return None
        return resolution.incident_id

    def _return(self, earlier_id: str, alerts: list[Alert], members: Members, at: float) -> list[IncidentEvent]:
        """Put alerts that have returned into their earlier incident, or into a new one if that is about others now."""
        for alert in alerts:
            # Start from who saw the earlier outage and what failed in it, so that a different failure is noticed.
            alert.signs = list(self._registry.state.resolved[alert.service].signs)
            alert.become_return()
        event_name: EventName = "reopened"
        if earlier_id not in self._registry.state.open:
            group = self._reopen(earlier_id, alerts, at)
        elif self._may_rejoin(alerts[0], earlier_id, members, at):
            group = self._registry.state.open[earlier_id]
            event_name = "updated"
        else:
            group = self._continue_in(self._new_incident_for_returns(alerts, at), earlier_id)
        open_alerts = group.add(alerts, members)
        returned = self._registry.update(group, open_alerts, RETURNED, at, event_name)
        # With a long page_after, a return may have lasted long enough to page by the time that it fires. Then only the
        # page is emitted, and not the update before it.
        has_lasting_return = any(alert.returns and alert.returns.lasting for alert in alerts)
        if has_lasting_return:
            return [self._registry.update(group, open_alerts, STAYS_DOWN, at, "paged")]
        return [returned]

    def _may_rejoin(self, alert: Alert, open_id: str, members: Members, at: float) -> bool:
        """Return whether a return may join an open incident, which takes the same evidence as a first failure.

        That two services once failed together says nothing about why they fail now.
        """
        if self._waits_with(alert, open_id, members, at):
            return True
        failing = [member for member in members.get(open_id, []) if member.is_failing]
        triaged = self._triage.incidents.get(open_id)
        if not failing or triaged is None or self._held_back.own_mutes(alert, at):
            return False
        return self._may_join(alert, CommonCause(failing, self._inventory, self._healthy_at), triaged)

    def _reopen(self, closed_id: str, alerts: list[Alert], at: float) -> Group:
        """Return an open group for alerts that return to a closed incident."""
        do_all_return = set(self._registry.state.closed[closed_id].services) <= {alert.service for alert in alerts}
        if do_all_return:
            first_failure_at = min(alert.started_at for alert in alerts)
            incident = reopen_incident(self._registry.state.closed.pop(closed_id), at, first_failure_at)
        else:
            # The closed incident stays on record for its other services.
            incident = self._new_incident_for_returns(alerts, at)
        return self._continue_in(incident, closed_id)

    def _new_incident_for_returns(self, alerts: list[Alert], at: float) -> Incident:
        # WATCH opens it without a page, because a return pages only if it lasts.
        detection = Detection(AlarmSignal.WATCH, RETURNED, at, self._registry.details(alerts))
        return self._registry.new_incident(detection, alerts[0])[-1].incident

    def _continue_in(self, incident: Incident, earlier_id: str) -> Group:
        """Open a group for an incident of returns. Later returns from ``earlier_id`` then come to this incident."""
        for service, resolution in self._registry.state.resolved.items():
            if resolution.incident_id == earlier_id:
                self._registry.state.resolved[service] = resolution._replace(incident_id=incident.id)
        self._registry.state.open[incident.id] = Group(incident)
        return self._registry.state.open[incident.id]
