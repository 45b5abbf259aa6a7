"""Group failing tables into incidents (pure).

Ten thousand failing tables must not open ten thousand incidents. Up to :data:`MAX_SEPARATE_TABLES` tables get an
incident each, and more than that share one. The shared incident names a group of tables if nearly all belong to that
group. It is service-wide if a large fraction of all tables fails, or if the service's total counts show the failure.
When a failure spreads, one open incident widens its scope and keeps its id, and the others are merged ("folded") into
it.

Each vantage has its own alerts. A *subject* is a table as one vantage counts it, with a *row* for reads and one for
writes. A *roll-up* is a row that sums a group of tables or the whole service.
"""

from collections.abc import Callable

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.alert import CounterAlert
from cfa.dynamodb.tables.counter_set import CounterSet, TickResult
from cfa.dynamodb.tables.describe import AlertContext, default_context
from cfa.dynamodb.tables.layout import ROWS_PER_PAIR, is_service_wide, subject_of
from cfa.dynamodb.tables.policy import (
    FIVE_MINUTES,
    GROUP_TABLE_FRACTION,
    HOUR,
    MAX_SEPARATE_TABLES,
    MIN_SERVICE_TABLES,
    SERVICE_TABLE_FRACTION,
)
from cfa.dynamodb.tables.rowsets import distinct, union, within
from cfa.dynamodb.tables.table_index import UNGROUPED, VANTAGES
from cfa.dynamodb.tables.tracker import AlertTracker
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal
from cfa.statistics.objective import Verdict, verdict
from cfa.statistics.windows import BAD
from fivenines_core.model.resources import service_of
from fivenines_core.wire.part import SUM_OF_PARTS, parse_part

SCOPE_KINDS = ("table", "group", "tables", "service")
"""The kinds of scope, from narrowest to widest. ``tables`` means many tables that have no group in common."""


class TableIncidents(AlertTracker):
    """The alerts of tables. The rows of services' parts, such as tenants, are ignored."""

    def __init__(
        self,
        region: str,
        context_of: Callable[[CounterAlert], AlertContext] = default_context,
        is_already_reported: Callable[[CounterAlert, Incident, float], bool] = lambda *_: False,
        has_ended_with_cause: Callable[[CounterAlert, int], bool] = lambda *_: False,
    ) -> None:
        super().__init__(context_of, is_already_reported, has_ended_with_cause)
        self._region = region

    def _cover_failing_rows(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:
        rows, rollups = tick.significant()
        events: list[IncidentEvent] = []
        row_vantages = counter_set.table_index.vantage_of(rows)
        for vantage in range(len(VANTAGES)):
            vantage_rollups = rollups[counter_set.rollup_vantage(rollups) == vantage]
            events += self._assign_to_alerts(vantage, rows[row_vantages == vantage], vantage_rollups, tick, counter_set)
        return events

    def _assign_to_alerts(
        self, vantage: int, rows: Rows, rollups: Rows, tick: TickResult, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Start or widen alerts so that they cover one vantage's significant rows and roll-ups."""
        alerts = [alert for alert in self.open if alert.vantage == vantage]
        if not len(rows) and not len(rollups):
            return []
        if any(alert.kind == "service" and within(rows, alert.rows).all() for alert in alerts):
            return []  # no scope is wider than the service
        # The scope is chosen for all that fails: this tick's rows, and those of the open alerts.
        failing_rows: Rows = union(rows, *(alert.rows for alert in alerts))
        # If there were too many rows to test them all in this tick, ``rows`` may lack some.
        if tick.tables.is_incomplete and len(rollups):
            failing_rows = union(failing_rows, self._rows_behind_rollups(vantage, rollups, counter_set))
        if not len(failing_rows):  # only a roll-up shows the failure so far
            failing_rows = self._rows_behind_rollups(vantage, rollups, counter_set)
        kind, scope = self._choose_scope(vantage, distinct(subject_of(failing_rows)), rollups, counter_set)
        if kind == "table":
            for subject in distinct(subject_of(rows)).tolist():
                self._assign_table(vantage, subject, rows, tick, counter_set)
            return []
        if alerts:
            return self._widen_alert(max(alerts, key=_precedence), (kind, scope), failing_rows, tick, counter_set)
        self._start_alert(
            CounterAlert(vantage=vantage, kind=kind, scope=scope, rows=failing_rows, since=float(tick.at)),
            tick,
            counter_set,
        )
        return []

    def _choose_scope(
        self, vantage: int, subjects: Rows, rollups: Rows, counter_set: CounterSet
    ) -> tuple[str, dict[str, str]]:
        """Return the kind and scope for these failing tables; a few stay separate even if their roll-ups fail too."""
        if len(subjects) <= MAX_SEPARATE_TABLES:
            return "table", {}
        region = {"region": self._region}
        group, members = counter_set.largest_group(subjects)
        name = counter_set.table_index.groups[group].name
        if name != UNGROUPED and members >= GROUP_TABLE_FRACTION * len(subjects):
            is_service = service_of(counter_set.table_index.tables[int(subjects[0])])
            return "group", {"service" if is_service else "group": name}
        is_large = len(subjects) >= max(
            MIN_SERVICE_TABLES, SERVICE_TABLE_FRACTION * count_active_tables(counter_set, vantage)
        )
        if is_large or is_service_wide(rollups).any():
            return "service", region
        return "tables", {**region, "tables": "many"}

    def _rows_behind_rollups(self, vantage: int, rollups: Rows, counter_set: CounterSet) -> Rows:
        """Return the table rows to blame when a roll-up shows significant failures that single tables do not show yet.

        These are the rows in the roll-up that exceed their allowed failure ratio. If the roll-up would be healthy
        without the worst few of those rows, return only those few. For example, two tables that each have a leader
        fail-over within a minute are not a service outage.
        """
        burning = counter_set.tables.burning_rows()
        if is_service_wide(rollups).any():
            inside = counter_set.table_index.vantage_of(burning) == vantage
        else:
            inside = np.isin(counter_set.rollup_of(burning), rollups)
        candidates = burning[inside]

        bad = counter_set.tables.rings.window(FIVE_MINUTES, candidates)[BAD]
        worst = np.argsort(-bad, kind="stable")[:MAX_SEPARATE_TABLES]
        bad_of_rest = int(bad.sum() - bad[worst].sum())
        requests = int(counter_set.rollups.rings.requests(FIVE_MINUTES, rollups).max())
        verdict_of_rest = verdict(requests - bad_of_rest, bad_of_rest, counter_set.rollups.allowed(rollups))
        return candidates if verdict_of_rest is Verdict.BREACH else np.sort(candidates[worst])

    def _assign_table(self, vantage: int, subject: int, rows: Rows, tick: TickResult, counter_set: CounterSet) -> None:
        """Add one table's failing rows to the open alert that covers the table, or start an alert for it."""
        table_rows = rows[subject_of(rows) == subject]
        for alert in self.open:
            if alert.vantage != vantage:
                continue
            # An alert about several tables takes in any further one. An alert about one table takes only its rows.
            if alert.kind != "table" or within(subject_of(table_rows), subject_of(alert.rows)).any():
                alert.widen(table_rows, counter_set)
                return
        name = counter_set.table_index.tables[subject]
        # A whole service is counted under its name with a slash, such as ``shop/``.
        part = parse_part(name)
        scope = {"service": part.service} if part and part.name == SUM_OF_PARTS else {"table": name}
        self._start_alert(
            CounterAlert(vantage=vantage, kind="table", scope=scope, rows=table_rows, since=float(tick.at)),
            tick,
            counter_set,
        )

    def _widen_alert(
        self,
        alert: CounterAlert,
        kind_and_scope: tuple[str, dict[str, str]],
        rows: Rows,
        tick: TickResult,
        counter_set: CounterSet,
    ) -> list[IncidentEvent]:
        """Widen an alert to cover ``rows``, and fold the vantage's other open alerts into it."""
        scope_before = alert.scope
        kind, scope = kind_and_scope
        alert.widen(rows, counter_set)
        if SCOPE_KINDS.index(kind) > SCOPE_KINDS.index(alert.kind):
            alert.kind, alert.scope = kind, scope
        others = [other for other in self.open if other is not alert and other.vantage == alert.vantage]
        incident_id = alert.incident.id if alert.incident else ""
        events = []
        for other in others:
            events += self._close_alert(other, "folded", tick.at, counter_set, into=incident_id)
        alert.children += [other.incident.id for other in others if other.incident is not None]
        if alert.incident is not None and alert.scope != scope_before:
            events += self._apply(alert, AlarmSignal.NEWS, "rescoped", tick.at, counter_set)
        return events


def _precedence(alert: CounterAlert) -> tuple[bool, bool, int, float]:
    """Return the key by which one alert is chosen to take in the others.

    What people have been told of comes first, or a page would be resolved while its table still fails. Then the widest
    scope wins, and then the earliest start.
    """
    has_paged = alert.incident is not None and alert.incident.paged_at is not None
    return has_paged, alert.incident is not None, SCOPE_KINDS.index(alert.kind), -alert.since


def count_active_tables(counter_set: CounterSet, vantage: int) -> int:
    """Return the number of tables for which a vantage counted requests in the last hour."""
    burn = counter_set.tables.assessment.burn[HOUR, : counter_set.tables.rows]
    # A row without requests has a burn rate of NaN. A table is idle if both of its rows, which are adjacent, have none.
    idle = np.isnan(burn).reshape(-1, ROWS_PER_PAIR).all(axis=1)
    return int(np.count_nonzero(~idle & (counter_set.table_index.vantages == vantage)))
