"""Decide whether a failing service needs no page of its own, because a service that it needs has paged (pure).

If the shop ``needs`` the database, and the database has paged, the database becomes a cause of the shop's alert.
Delivery then sends an update in place of a second page, to the destinations that have the database's page. If the shop
still fails once the database has been back for the shop's ``page_after``, it has *outlasted* its cause. That pages the
destinations that have had only the update.

A failure of the database's checks explains the shop's only while it is *wide*: one check is down at all addresses, or
half of all requests fail. The shop's failure must also have begun soon after that.

``alert.has_paged`` means that a page was counted for the alert. It is true for the shop too, even if delivery sends
only the update.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from math import inf
from typing import NamedTuple

from cfa.incidents.alert_status import OUTLASTED, WHOLE_INCIDENT, AlertStatus, Cause
from cfa.incidents.evidence import Evidence
from cfa.incidents.followers import MAX_LAG_SECONDS, Follower, NeededService, needs_under
from cfa.incidents.incident import Incident
from cfa.incidents.needed_tables import MAX_WAIT_SECONDS, can_explain, services_of
from cfa.incidents.silence import Mute, active_mutes
from cfa.incidents.source import DetectorKind
from cfa.incidents.triaged import TriagedIncident
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER

TRAFFIC_RECONNECT_SECONDS = 30.0
"""Failed requests outlast a needed service only if they are from more than this after its recovery."""
FOLLOW_SECONDS = 300.0
"""A failure that begins later than this after a needed service's, plus its own interval, has another cause."""


class ServiceAlert(NamedTuple):
    """An alert in which a service fails, with its incident."""

    service: str
    incident: Incident
    alert: AlertStatus


class Needs:
    """The rules for ``needs``.

    They read the other services' alerts in ``incidents``, which :mod:`cfa.incidents.triage` keeps current, and ask
    ``evidence`` for the latest probe results.

    An alert is passed with its incident and ``affected``: the service's own entry among the services that fail in that
    incident. ``affected`` is None if the incident has no such entries, as for a scheduled job.
    """

    def __init__(self, incidents: Mapping[str, TriagedIncident], evidence: Evidence, inventory: Inventory) -> None:
        self._incidents = incidents
        self._evidence = evidence
        self._inventory = inventory
        self._index: dict[str, list[tuple[TriagedIncident, int]]] | None = None
        """Each service's alerts, as their incident and their position in it. It is built when it is needed."""

    def forget_index(self) -> None:
        """Discard the index of alerts by service. Call this whenever an incident is added, changed or removed."""
        self._index = None

    def is_explaining(self, incident: Incident, alert: AlertStatus, at: float) -> bool:
        """Return whether an alert can be a cause: it has paged, is not muted, and recent results show that it fails."""
        return (
            (incident.category == "availability" or incident.is_about_slow_service)
            and alert.is_firing_unmuted
            and alert.has_paged
            and self._is_failing(incident, alert)
            and self._evidence.is_watched(incident, alert.service, at)
        )

    def _is_failing(self, incident: Incident, alert: AlertStatus) -> bool:
        """Return whether an alert fails by its latest results, however old they are."""
        results_since = NEVER
        return self._evidence.is_failing(incident, alert.service, results_since)

    def is_in_reach(self, cause: Incident, needed: str, follower: str, failing_since: float) -> bool:
        """Return whether the alert for ``needed`` is wide and recent enough to explain a follower's failure.

        Only failing checks are judged here. :func:`~cfa.incidents.needed_tables.can_explain` judges the other causes.
        """
        if cause.source is not DetectorKind.CHECKS:
            return True
        wide_since = self._evidence.widely_failing_since(cause, needed)
        if wide_since is None:
            return False
        settings = self._inventory.services.get(follower)
        # A job shows a failure only at its next run, however late that is.
        if settings is None or settings.job:
            return True
        interval = max((check.interval_seconds for check in settings.checks.values()), default=0.0)
        return failing_since <= wide_since + FOLLOW_SECONDS + interval

    def with_causes(
        self, incident: Incident, alert: AlertStatus, affected: AffectedService | None, at: float
    ) -> AlertStatus:
        """Return the alert with a cause added for each needed service that has paged and can explain the failure."""
        follower = incident.service_of(alert)
        needed = self._inventory.dependencies_of(follower)
        known = {cause.service for cause in alert.causes}
        began_at = (affected.since if affected else None) or NEVER
        found = set()
        for other in self._alerts_of(needed - known):
            # If the shop was already failing when the database paged in the same incident, that page names both
            # services. The page is then the shop's own too, so the database is not added as a cause. But if that
            # page is already acknowledged, its reader did not know of a failure that shows only now, such as a timeout.
            other_paged_at = other.alert.changed_at
            began_before_page = other.incident.id == incident.id and began_at <= other_paged_at
            shares_the_page = began_before_page and not other.alert.is_acknowledged
            if shares_the_page or not self.is_explaining(other.incident, other.alert, at):
                continue
            if not self.is_in_reach(other.incident, other.service, follower, incident.failing_since(affected)):
                continue
            if can_explain(other.incident, incident, affected, self._inventory):
                found.add(other.service)
        if not found:
            return alert
        return replace(alert, causes=(*alert.causes, *(Cause(service) for service in sorted(found))))

    def awaits_cause(self, incident: Incident, alert: AlertStatus, affected: AffectedService | None, at: float) -> bool:
        """Return whether an alert's page should wait, because database tables that its service needs may page soon.

        A failing check pages within seconds, but the statistical test for failing tables may need longer. Without the
        wait, the service would page first, and the tables would page again for the same outage.
        """
        needed = self._inventory.dependencies_of(alert.service)
        if not needed:
            return False
        waited = at - incident.failing_since(affected)
        suspects = [suspect for suspect in self._evidence.suspects(at) if suspect.service in needed]
        if all(waited >= MAX_WAIT_SECONDS[suspect.source] for suspect in suspects):
            return False
        # If the service has just recovered, waiting any longer would let its alert end without a page.
        if not self._is_failing(incident, alert):
            return False
        has_cause_already = bool(self.with_causes(incident, alert, affected, at).causes)
        return not has_cause_already

    def awaits_unmuted_cause(self, incident: Incident, alert: AlertStatus, unmuted_at: float, at: float) -> bool:
        """Return whether an alert whose mute has ended should wait for the next result of a service that it needs.

        That service was muted too, and pages as soon as a further probe has failed.
        """
        if at >= unmuted_at + MAX_LAG_SECONDS:
            return False
        for other in self._alerts_of(self._inventory.dependencies_of(incident.service_of(alert))):
            awaits_probe = other.alert.phase == "firing" and other.alert.unmuted_at is not None
            if (
                awaits_probe
                and other.incident.source is DetectorKind.CHECKS
                and self._is_failing(other.incident, other.alert)
            ):
                return True
        return False

    def follow_causes(
        self, incident: Incident, alert: AlertStatus, affected: AffectedService | None, at: float
    ) -> AlertStatus:
        """Return the alert with each of its causes marked as failing or recovered.

        A cause that the alert has outlasted is dropped, and the alert then counts a new page.
        """
        still_failing = self._failing_causes(incident, alert, affected)
        causes = []
        has_outlasted_one = False
        for cause in alert.causes:
            if cause.recovered_at is not None and self._has_outlasted(incident, alert, cause.recovered_at, at):
                has_outlasted_one = True
                continue
            if cause.service in still_failing:
                causes.append(Cause(cause.service))
            else:
                causes.append(Cause(cause.service, recovered_at=cause.recovered_at or at))
        alert = replace(alert, causes=tuple(causes))
        if not has_outlasted_one:
            return alert
        return replace(alert.with_page(OUTLASTED, at), has_outlasted_causes=not causes)

    def follow_shared_page(self, incident: Incident, alert: AlertStatus, at: float) -> AlertStatus:
        """Return an alert with a page or an update once it has outlasted the needed services that share its page.

        The page said to start with the database. That is no longer right once the database has recovered, or is down in
        only one zone. That moment is kept in ``unexplained_since``. If the shop still fails ``page_after`` later, it
        has outlasted the database.
        """
        needed = self._alerts_of(self._inventory.dependencies_of(alert.service))
        sharing = [other for other in needed if other.incident.id == incident.id and other.alert.is_announced]
        if not sharing:
            return alert
        still_open = [other for other in sharing if other.alert.phase != "ended"]
        if not all(self._has_stopped_explaining(other) for other in still_open):
            return replace(alert, unexplained_since=None, has_outlasted_causes=False)
        since = alert.unexplained_since
        if since is None:
            return replace(alert, unexplained_since=at)
        # An alert ends some seconds after its recovery. A follower gets the same time if its cause's alert stays open.
        grace_seconds = RECOVERY_SECONDS if still_open else 0.0
        if not self._has_outlasted(incident, alert, since + grace_seconds, at):
            return alert

        is_news = not alert.has_outlasted_causes
        alert = replace(alert, has_outlasted_causes=True)
        # Whoever acknowledged the shop while somebody else repaired the database had nothing to do, and may be asleep
        # again. So they get a new page.
        was_acknowledged_while_explained = alert.acknowledged_at is not None and alert.acknowledged_at < since
        if was_acknowledged_while_explained and any(self._is_somebody_elses(other, alert) for other in sharing):
            return alert.with_page(OUTLASTED, at)
        # If the database's alert has ended, the message about that end is enough. While it stays open, the shop needs
        # one update: nothing else turns anybody's attention to it, and Alertmanager goes on inhibiting it.
        return alert.with_change(OUTLASTED) if is_news and still_open else alert

    def _is_somebody_elses(self, cause: ServiceAlert, follower: AlertStatus) -> bool:
        """Return whether the person who has dealt with a cause may not be looking at its follower."""
        if cause.alert.acknowledged_by != follower.acknowledged_by:
            return True
        # The database's team may have acknowledged the whole incident. They get their all-clear, and hear no more.
        services = self._inventory.services
        if cause.service not in services:
            return False
        return not services[cause.service].recipients <= services[follower.service].recipients

    def _failing_causes(self, incident: Incident, alert: AlertStatus, affected: AffectedService | None) -> set[str]:
        failing = set()
        for other in self._alerts_of(cause.service for cause in alert.causes):
            if other.alert.phase != "firing" or not other.alert.has_paged:
                continue
            if not can_explain(other.incident, incident, affected, self._inventory):
                continue
            if self._has_stopped_explaining(other):
                continue
            failing.add(other.service)
        return failing

    def _has_stopped_explaining(self, cause: ServiceAlert) -> bool:
        """Return whether a cause no longer breaks the services that need it, although its alert stays open."""
        if not self._is_failing(cause.incident, cause.alert):
            # A return keeps its alert firing for ten healthy minutes. Its followers must not wait that long to page.
            return cause.alert.returns > 0
        if cause.incident.source is not DetectorKind.CHECKS:
            return False
        return self._evidence.widely_failing_since(cause.incident, cause.service) is None

    def _has_outlasted(self, incident: Incident, alert: AlertStatus, recovered_at: float, at: float) -> bool:
        """Return whether the alert still fails, in a probe that began ``page_after`` or more after ``recovered_at``."""
        due_at = recovered_at + self._page_after(alert)
        if self._evidence.fails_only_in_traffic(incident, alert.service):
            due_at = max(due_at, recovered_at + TRAFFIC_RECONNECT_SECONDS)
        return due_at <= at and self._evidence.is_failing(incident, alert.service, due_at)

    def _page_after(self, alert: AlertStatus) -> float:
        service = self._inventory.services.get(alert.service)
        if service is None:
            return 0.0
        # A recent short outage may lengthen the wait for a first page. It does not lengthen this one.
        seconds, _ = page_after(service, had_short_outage=False)
        return seconds

    # --- Maintenance of a needed service ---

    def windows_of_needed(self, service: str, mutes: Mapping[str, Mute], at: float) -> list[tuple[Mute, str]]:
        """Return a pair of window and service name for each needed service that is under maintenance at ``at``."""
        windows = []
        for mute in active_mutes(mutes, at):
            region = self._evidence.expand_scope({}).get("region", "")  # even the empty scope lies in the region
            windows += [(mute, needed) for needed in needs_under(mute, service, self._inventory, region)]
        return windows

    def as_follower(
        self, incident: Incident, alert: AlertStatus, affected: AffectedService | None, at: float
    ) -> Follower:
        """Return the alert as a :class:`Follower`, which decides whether a needed service's maintenance mutes it."""
        failing_since = incident.failing_since(affected)

        def outlasts(recovered_at: float) -> bool:
            # The database came back at 12:00, and the shop began to fail only at 12:10. That is the shop's own failure.
            began_later = recovered_at + self._page_after(alert) < failing_since
            return began_later or self._has_outlasted(incident, alert, recovered_at, at)

        return Follower(alert, failing_since, outlasts)

    def results_of(self, service: str) -> NeededService:
        """Return the recent failures of a needed service.

        They come from the service's checks and traffic. Any other service is a scheduled job or has database tables,
        and its incidents of severity ``page`` count as its failures.
        """
        settings = self._inventory.services.get(service)
        # ``part_labels`` has an entry for each configured source of traffic.
        if settings and (settings.checks or (settings.part_labels and not settings.has_tables)):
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
