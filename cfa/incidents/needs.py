"""Decide when the page of a needed service stands for the failure of one that needs it (pure).

If the shop ``needs`` the database, and the database has paged, the database becomes a *cause* of the shop's alert.
Delivery then sends an update in place of a second page, to the destinations that have the database's page. If the
shop still fails once the database has been back for the shop's ``page_after``, it has *outlasted* its cause, and pages.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from math import inf
from typing import NamedTuple

from cfa.incidents.alert_status import OUTLASTED, WHOLE_INCIDENT, AlertStatus, Cause
from cfa.incidents.evidence import Evidence
from cfa.incidents.followers import Follower, NeededService
from cfa.incidents.incident import Incident
from cfa.incidents.needed_tables import MAX_WAIT_SECONDS, can_explain, services_of
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.page_after import page_after
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER


class ServiceAlert(NamedTuple):
    """An alert in which a service fails, with its incident."""

    service: str
    incident: Incident
    alert: AlertStatus


class Needs:
    """The rules for ``needs``. They read the other services' alerts in ``incidents``, which triage keeps current.

    An alert is passed with its incident and its service's ``part``, which is None if the alert is the whole incident.
    """

    def __init__(self, incidents: Mapping[str, TriagedIncident], evidence: Evidence, inventory: Inventory) -> None:
        self._incidents = incidents
        self._evidence = evidence
        self._inventory = inventory
        self._index: dict[str, list[tuple[TriagedIncident, int]]] | None = None
        """Each service's alerts, as their incident and their position in it. It is built when it is needed."""

    def forget_index(self) -> None:
        """Note that the incidents or their parts have changed."""
        self._index = None

    def is_explaining(self, incident: Incident, alert: AlertStatus, at: float) -> bool:
        """Return whether an alert's page can stand for another's: it is not muted, and is seen to fail."""
        return (
            incident.category == "availability"
            and alert.is_firing_unmuted
            and alert.has_paged
            and self._evidence.is_failing(incident, alert.service, NEVER)
            and self._evidence.is_watched(incident, alert.service, at)
        )

    def with_causes(
        self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Return an alert with the needed services added that have paged, and can explain it."""
        needed = self._inventory.dependencies_of(incident.service_of(alert))
        known = {cause.service for cause in alert.causes}
        began_at = (part.since if part else None) or NEVER
        found = set()
        for other in self._alerts_of(needed - known):
            # An alert that had begun when its own incident paged is named in that page. It shares it as an equal.
            shares_the_page = other.incident.id == incident.id and began_at <= other.alert.changed_at
            if shares_the_page or not self.is_explaining(other.incident, other.alert, at):
                continue
            if can_explain(other.incident, incident, part, self._inventory):
                found.add(other.service)
        if not found:
            return alert
        return replace(alert, causes=(*alert.causes, *(Cause(service) for service in sorted(found))))

    def awaits_cause(self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float) -> bool:
        """Return whether a page waits, because tables that its service needs have begun to fail and may page soon.

        A check pages within seconds, and the test for tables may need longer. Without the wait, both would page.
        """
        needed = self._inventory.dependencies_of(alert.service)
        if not needed:
            return False
        if at >= incident.failing_since(part) + MAX_WAIT_SECONDS:
            return False
        if needed.isdisjoint(self._evidence.suspects(at)):
            return False
        # If the service has just recovered, waiting any longer would let its alert end without a page.
        if not self._evidence.is_failing(incident, alert.service, NEVER):
            return False
        has_cause_already = bool(self.with_causes(incident, alert, part, at).causes)
        return not has_cause_already

    def follow_causes(
        self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float
    ) -> AlertStatus:
        """Note which of an alert's causes have recovered. If it has outlasted one, drop that cause and page."""
        still_failing = self._failing_causes(incident, alert, part)
        causes = []
        for cause in alert.causes:
            if cause.recovered_at is not None and self._has_outlasted(incident, alert, cause.recovered_at, at):
                continue
            if cause.service in still_failing:
                causes.append(Cause(cause.service))
            else:
                causes.append(Cause(cause.service, recovered_at=cause.recovered_at or at))
        has_outlasted_one = len(causes) < len(alert.causes)
        alert = replace(alert, causes=tuple(causes))
        return alert.with_page(OUTLASTED, at) if has_outlasted_one else alert

    def _failing_causes(self, incident: Incident, alert: AlertStatus, part: AffectedService | None) -> set[str]:
        failing = set()
        for other in self._alerts_of(cause.service for cause in alert.causes):
            if other.alert.phase != "firing" or not other.alert.has_paged:
                continue
            if not can_explain(other.incident, incident, part, self._inventory):
                continue
            # An alert that has returned stays open for ten healthy minutes. Its followers must not wait that long.
            if other.alert.returns and not self._evidence.is_failing(other.incident, other.alert.service, NEVER):
                continue
            failing.add(other.service)
        return failing

    def _has_outlasted(self, incident: Incident, alert: AlertStatus, recovered_at: float, at: float) -> bool:
        """Return whether a probe of the alert has failed that began ``page_after`` or more after a recovery."""
        due_at = recovered_at + self._page_after(alert)
        return due_at <= at and self._evidence.is_failing(incident, alert.service, due_at)

    def _page_after(self, alert: AlertStatus) -> float:
        service = self._inventory.services.get(alert.service)
        if service is None:
            return 0.0
        seconds, _ = page_after(service, had_short_outage=False)
        return seconds

    # --- Maintenance of a needed service ---

    def as_follower(self, incident: Incident, alert: AlertStatus, part: AffectedService | None, at: float) -> Follower:
        """Return an alert in the form in which it is compared with a maintenance window."""
        failing_since = incident.failing_since(part)

        def outlasts(recovered_at: float) -> bool:
            began_later = recovered_at + self._page_after(alert) < failing_since
            return began_later or self._has_outlasted(incident, alert, recovered_at, at)

        return Follower(alert, failing_since, outlasts)

    def results_of(self, service: str) -> NeededService:
        """Return what a needed service's checks say, or else the pages of its job or its counters."""
        settings = self._inventory.services.get(service)
        if settings and settings.checks:
            return self._evidence.needed(service)
        failures = []
        for _, incident, _ in self._alerts_of([service]):
            if incident.severity != "page":
                continue
            if incident.closed_at:
                failures.append((incident.first_failure_at, incident.closed_at))
            elif self._evidence.is_failing(incident, WHOLE_INCIDENT, NEVER):
                failures.append((incident.first_failure_at, inf))
        return NeededService(failures)

    # --- Finding a service's alerts ---

    def _alerts_of(self, services: Iterable[str]) -> Iterator[ServiceAlert]:
        for service in services:
            if self._index is None:
                self._index = self._build_index()
            for triaged, position in self._index.get(service, ()):
                yield ServiceAlert(service, triaged.incident, triaged.alerts[position])

    def _build_index(self) -> dict[str, list[tuple[TriagedIncident, int]]]:
        index: dict[str, list[tuple[TriagedIncident, int]]] = {}
        for triaged in self._incidents.values():
            for position, alert in enumerate(triaged.alerts):
                for service in services_of(triaged.incident, alert, self._inventory):
                    index.setdefault(service, []).append((triaged, position))
        return index
