"""Keep one incident for each service whose responses are slow, whichever parts and sources show it (pure).

Each service is judged by its own counts alone. Its incident is a ticket, unless its checks alone are slow enough to page.

The scope is as narrow as the slowness: it may name one part, a zone and a version. Once the incident is open, its scope
only widens, so that a mute of one part or zone hides no other.
"""

from collections.abc import Callable

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.statistics.quiet_time import QUIET_SECONDS
from cfa.dynamodb.tables.alert import CounterAlert
from cfa.dynamodb.tables.counter_set import CounterSet, TickResult
from cfa.dynamodb.tables.describe import AlertContext
from cfa.dynamodb.tables.layout import BOTH_SIDES, SERVICE_ROWS
from cfa.dynamodb.tables.policy import SUSTAINED_SECONDS
from cfa.dynamodb.tables.slow_places import SlowPlaces
from cfa.dynamodb.tables.tracker import AlertTracker, severity_of
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal
from fivenines_core.model.resources import owner_of, without_owner
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.part import SUM_OF_PARTS


class SlowServices(AlertTracker):
    """The alerts about slow services. An alert's rows may be of both vantages."""

    def __init__(
        self,
        places: SlowPlaces,
        context_of: Callable[[CounterAlert], AlertContext],
        is_already_reported: Callable[[CounterAlert, Incident, float], bool],
    ) -> None:
        super().__init__(context_of, is_already_reported)
        self._places = places

    def _cover_failing_rows(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:
        alerts = {_service_of(alert): alert for alert in self.open}
        for service, rows in _slow_rows_by_service(tick, counter_set).items():
            if service in alerts:
                alerts[service].widen(rows, counter_set)
                continue
            vantage = int(counter_set.table_index.vantage_of(rows)[0])
            alert = CounterAlert(
                vantage=vantage, kind="table", scope={"service": service}, rows=rows, since=float(tick.at)
            )
            self._start_alert(alert, tick, counter_set)

        events = []
        for alert in self.open:
            scope_before = alert.scope
            alert.scope = self._scope_of(alert, counter_set)
            if alert.incident is not None and alert.scope != scope_before:
                events += self._apply(alert, AlarmSignal.NEWS, "rescoped", tick.at, counter_set)
        return events

    def _scope_of(self, alert: CounterAlert, counter_set: CounterSet) -> dict[str, str]:
        """Return the alert's scope. An open incident may lose its zone or version, but never gains one.

        ``places`` names the zone and the version in which the slow responses are concentrated now, if they are.
        """
        service = _service_of(alert)
        first, *others = set(counter_set.names_of(alert.rows))
        is_one_part = not others and not _is_of_checks(first)
        scope = {"table": first} if is_one_part else {"service": service}
        places = self._places.scope_of(service, counter_set.tables.allowed(alert.rows))
        if alert.incident is None:
            return scope | places
        # While responses are fast again, the counts no longer show where they were slow.
        is_recovering = alert.quiet_since is not None
        for key in ("zone", "version"):
            if key in alert.scope and (is_recovering or places.get(key) == alert.scope[key]):
                scope[key] = alert.scope[key]
        return scope

    def _previous_alert(self, alert: CounterAlert) -> CounterAlert | None:
        same = [closed for closed in self.closed if _service_of(closed) == _service_of(alert)]
        return same[-1] if same else None

    def _severity(self, alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:
        """Return the severity and its reason. Only the checks can page; slow real requests give a ticket."""
        severity, reason = super()._severity(alert, counter_set)
        check_rows = alert.rows[[_is_of_checks(name) for name in counter_set.names_of(alert.rows)]]
        if len(check_rows) == len(alert.rows):
            return severity, reason
        if len(check_rows) and alert.quiet_since is None:
            # Judge the checks alone, in a temporary alert. Thousands of real requests must neither dilute the few
            # probes nor cause a page themselves.
            now = float(counter_set.at or alert.since)
            checks = CounterAlert(vantage=alert.vantage, kind=alert.kind, scope=alert.scope, rows=check_rows, since=now)
            checks.recount(counter_set, after=alert.since)
            were_just_slow = now - checks.failed_at <= QUIET_SECONDS[0]
            if were_just_slow and checks.failing_seconds >= SUSTAINED_SECONDS:
                return severity_of(checks, counter_set)
        return "ticket", reason


def _is_of_checks(name: str) -> bool:
    """Return whether a name is one such as ``api/``, under which a service's checks are counted."""
    return without_owner(name) == SUM_OF_PARTS


def _service_of(alert: CounterAlert) -> str:
    return alert.scope.get("service") or owner_of(alert.scope["table"])


def _slow_rows_by_service(tick: TickResult, counter_set: CounterSet) -> dict[str, Rows]:
    """Return the rows of each service that the tick shows to be slow."""
    # A service's parts form a group with the service's name, and each group has a roll-up for reads and one for writes.
    # The roll-ups of all database tables (``SERVICE_ROWS``) come first, and belong to no group.
    names = [group.name for group in counter_set.table_index.groups for _ in BOTH_SIDES]
    group_of_rollup = np.array([""] * SERVICE_ROWS + names)
    # The tick lists only the rows and roll-ups that have some evidence, so only their services need to be judged.
    rollups_of_rows = counter_set.rollup_of(tick.tables.rows)
    rollups_with_evidence = np.union1d(rollups_of_rows, tick.rollups.rows)
    rollups_of_services = rollups_with_evidence[counter_set.sums_parts[rollups_with_evidence]]
    slow_rows = {}
    for service in np.unique(group_of_rollup[rollups_of_services]).tolist():
        rows, rollups = tick.significant_among(
            row_mask=group_of_rollup[rollups_of_rows] == service,
            rollup_mask=group_of_rollup[tick.rollups.rows] == service,
        )
        if not len(rows):
            # Many small tenants may show together what none of them shows alone. So take the rows of the slow roll-ups
            # that have more slow responses than allowed.
            burning = counter_set.tables.burning_rows()
            rows = burning[np.isin(counter_set.rollup_of(burning), rollups)]
        if len(rows):
            slow_rows[service] = rows
    return slow_rows
