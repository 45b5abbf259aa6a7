"""Group failing tables into incidents, and open, escalate and close those incidents (pure).

Ten thousand failing tables must not open ten thousand incidents. Up to :data:`MAX_SEPARATE_TABLES` tables get an
incident each, and more than that share one. The shared incident names a group of tables if nearly all belong to that
group. It is service-wide if a large fraction of all tables fails, or if the service's total counts show the failure.
When a failure spreads, one open incident widens its scope and keeps its id, and the others are merged ("folded") into
it.

A failure is first tracked as an *alert*, and gets an incident once it has lasted long enough. The counts are evaluated
every ten seconds, and one evaluation is a *tick*.

Customers' counts and servers' counts are evaluated separately. The source of a count is its *vantage*, and a table has
a separate *subject* number for each vantage.

Each subject has two *rows* in the count arrays. For example, subject 3 has its reads in row 6 and its writes in row 7,
so ``row // 2`` is the subject. A *roll-up* is a row that sums a group of tables or the whole service.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypedDict

import numpy as np

from cfa.config.policy import MIN_ATTEMPTS_FOR_RATIO, PAGE_BUDGET_FRACTION, PAGE_FAILURE_RATIO
from cfa.detectors.counters.alert import CounterAlert, deserialize_alert, serialize_alert
from cfa.detectors.counters.columns import Rows
from cfa.detectors.counters.counter_set import SERVICE_ROWS, CounterSet, TickResult
from cfa.detectors.counters.describe import AlertContext, default_context, details_of
from cfa.detectors.counters.evidence import significant_mask
from cfa.detectors.counters.policy import (
    GROUP_TABLE_FRACTION,
    HOUR,
    MAX_CLOSED_KEPT,
    MAX_SEPARATE_TABLES,
    MIN_SERVICE_TABLES,
    PAUSES_VANISHED,
    REFRESH_SECONDS,
    RETURN_SECONDS,
    SERVICE_PAGE_RATIO,
    SERVICE_TABLE_FRACTION,
    SUSTAINED_SECONDS,
    TICKET_SECONDS,
    VANISHED_SECONDS,
)
from cfa.detectors.counters.recovery import close_reason, is_quiet_tick
from cfa.detectors.counters.rings import BAD, EXCLUDED
from cfa.detectors.counters.rowsets import distinct, union, within
from cfa.detectors.counters.table_index import UNGROUPED, VANTAGES
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, AlarmState, Detection, append_event, apply_detection, with_details
from cfa.statistics.objective import Verdict, jeffreys_interval, verdict
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.model.subject import service_of
from fivenines_core.wire.incident import Severity

SCOPE_KINDS = ("table", "group", "tables", "service")
"""The kinds of scope, from narrowest to widest. ``tables`` means many tables that have no group in common."""


class StoredAlerts(TypedDict):
    """The state of :class:`TableIncidents`."""

    open: list[CounterAlert]
    closed: list[CounterAlert]


class TableIncidents:
    """The open and recently closed alerts of tables. Call :meth:`evaluate` after each tick."""

    stored_type = StoredAlerts

    def __init__(
        self,
        region: str,
        context_of: Callable[[CounterAlert], AlertContext] = default_context,
        is_already_reported: Callable[[CounterAlert, Incident, float], bool] = lambda *_: False,
    ) -> None:
        """Start with no alerts.

        ``context_of`` supplies details about an alert beyond its counts. ``is_already_reported`` returns whether
        another incident already covers a new one, which is then not opened.
        """
        self._region, self._context_of, self._is_already_reported = region, context_of, is_already_reported
        self.open: list[CounterAlert] = []
        self.closed: list[CounterAlert] = []

    @property
    def all_incidents(self) -> list[Incident]:
        """The open and recently closed incidents."""
        return [alert.incident for alert in (*self.open, *self.closed) if alert.incident is not None]

    def alert_of(self, incident: Incident) -> CounterAlert | None:
        """Return the open alert of an incident, or None if it is closed or belongs to another detector."""
        return next((alert for alert in self.open if alert.incident and alert.incident.id == incident.id), None)

    def ids_of(self, vantage: int) -> set[str]:
        """Return the ids of the open and recently closed incidents that one vantage's counts opened."""
        return {
            alert.incident.id for alert in (*self.open, *self.closed) if alert.incident and alert.vantage == vantage
        }

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an open incident's latest tick looked like a recovery, which may take long to confirm."""
        alert = self.alert_of(incident)
        return alert is not None and alert.calm_since is not None

    def evaluate(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:
        """Update the alerts from a tick's result, and return the incident events in order."""
        events: list[IncidentEvent] = []
        tick_counts = {id(alert): alert.count_tick(tick) for alert in self.open}
        log_e = np.concatenate([tick.tables.log_e, tick.rollups.log_e])
        significant = significant_mask(log_e)
        rows = tick.tables.rows[significant[: len(tick.tables.rows)]]
        rollups = tick.rollups.rows[significant[len(tick.tables.rows) :]]
        row_vantages = counter_set.table_index.vantage_of(rows)
        for vantage in range(len(VANTAGES)):
            vantage_rollups = rollups[counter_set.rollup_vantage(rollups) == vantage]
            events += self._assign_to_alerts(vantage, rows[row_vantages == vantage], vantage_rollups, tick, counter_set)
        for alert in list(self.open):
            events += self._evaluate_alert(alert, tick_counts.get(id(alert)), tick, counter_set)
        return events

    # --- Choosing the scope ---

    def _assign_to_alerts(
        self, vantage: int, rows: Rows, rollups: Rows, tick: TickResult, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Start or widen alerts so that they cover one vantage's significant rows and roll-ups."""
        alerts = [alert for alert in self.open if alert.vantage == vantage]
        if not len(rows) and not len(rollups):
            return []
        if any(alert.kind == "service" and within(rows, alert.rows).all() for alert in alerts):
            return []  # no scope is wider than the service
        failing_rows: Rows = union(rows, *(alert.rows for alert in alerts))
        if tick.tables.in_turn and len(rollups):
            failing_rows = union(failing_rows, self._rows_behind_rollups(vantage, rollups, counter_set))
        if not len(failing_rows):
            failing_rows = self._rows_behind_rollups(vantage, rollups, counter_set)
        kind, scope = self._choose_scope(vantage, distinct(failing_rows // 2), rollups, counter_set)
        if kind == "table":
            return [
                e for s in distinct(rows // 2) for e in self._assign_table(vantage, int(s), rows, tick, counter_set)
            ]
        widest = max(alerts, key=lambda alert: (SCOPE_KINDS.index(alert.kind), -alert.since), default=None)
        if widest is not None:
            return self._widen_alert(widest, (kind, scope), failing_rows, tick, counter_set)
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
        name = counter_set.table_index.groups[group][1]
        if name != UNGROUPED and members >= GROUP_TABLE_FRACTION * len(subjects):
            is_service = service_of(counter_set.table_index.tables[int(subjects[0])])
            return "group", {"service" if is_service else "group": name}
        is_large = len(subjects) >= max(
            MIN_SERVICE_TABLES, SERVICE_TABLE_FRACTION * count_active_tables(counter_set, vantage)
        )
        if is_large or (rollups < SERVICE_ROWS).any():
            return "service", region
        return "tables", {**region, "tables": "many"}

    def _rows_behind_rollups(self, vantage: int, rollups: Rows, counter_set: CounterSet) -> Rows:
        """Return the table rows to blame when a roll-up shows significant failures but no single table does.

        These are the rows in the roll-up that exceed their allowed failure ratio. If the roll-up would be healthy
        without the worst few of those rows, return only those few. For example, two tables that each have a leader
        fail-over within a minute are not a service outage.
        """
        burning = np.flatnonzero(counter_set.tables.assessment.burn[0, : counter_set.tables.rows] > 1)
        is_service = (rollups < SERVICE_ROWS).any()
        inside = (
            counter_set.table_index.vantage_of(burning) == vantage
            if is_service
            else np.isin(counter_set.rollup_of(burning), rollups)
        )
        candidates = burning[inside]
        bad, requests = (
            counter_set.tables.rings.window(0, candidates)[BAD],
            sum(counter_set.rollups.rings.window(0, rollups)[:EXCLUDED]),
        )
        worst = np.argsort(-bad, kind="stable")[:MAX_SEPARATE_TABLES]
        rest = int(bad.sum() - bad[worst].sum())
        rest_unhealthy = (
            verdict(int(np.max(requests)) - rest, rest, counter_set.rollups.allowed(rollups)) is Verdict.BREACH
        )
        return candidates if rest_unhealthy else np.sort(candidates[worst])

    def _assign_table(
        self, vantage: int, subject: int, rows: Rows, tick: TickResult, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Add one table's failing rows to the open alert that covers the table, or start an alert for it."""
        table_rows = rows[rows // 2 == subject]
        for alert in self.open:
            if alert.vantage == vantage and (alert.kind != "table" or within(table_rows // 2, alert.rows // 2).any()):
                alert.widen(table_rows, counter_set)
                return []
        name = counter_set.table_index.tables[subject]
        scope = {"service": name[:-1]} if name.endswith("/") else {"table": name}
        self._start_alert(
            CounterAlert(vantage=vantage, kind="table", scope=scope, rows=table_rows, since=float(tick.at)),
            tick,
            counter_set,
        )
        return []

    def _start_alert(self, alert: CounterAlert, tick: TickResult, counter_set: CounterSet) -> None:
        """Start tracking an alert, and note whether the same scope was failing shortly before."""
        previous = next(
            (
                closed_alert
                for closed_alert in reversed(self.closed)
                if closed_alert.scope == alert.scope and closed_alert.vantage == alert.vantage
            ),
            None,
        )
        is_return = previous is not None and tick.at - previous.over_at <= RETURN_SECONDS
        alert.returns = previous.returns + 1 if previous and is_return else 0
        # Short failures in quick succession count as one, unless the earlier one was already reported.
        since = previous.since if previous and is_return and not previous.is_known else None
        alert.recount(counter_set, after=previous.over_at if previous else 0.0, since=since)
        alert.asked_at = float(tick.at)
        self.open.append(alert)

    def _widen_alert(
        self,
        alert: CounterAlert,
        kind_and_scope: tuple[str, dict[str, str]],
        rows: Rows,
        tick: TickResult,
        counter_set: CounterSet,
    ) -> list[IncidentEvent]:
        """Widen an alert to cover ``rows``, and fold the vantage's other open alerts into it."""
        before, (kind, scope) = alert.scope, kind_and_scope
        alert.widen(rows, counter_set)
        if SCOPE_KINDS.index(kind) > SCOPE_KINDS.index(alert.kind):
            alert.kind, alert.scope = kind, scope
        others = [other for other in self.open if other is not alert and other.vantage == alert.vantage]
        name = alert.incident.id if alert.incident else ""
        events = [
            event for other in others for event in self._close_alert(other, "folded", tick.at, counter_set, into=name)
        ]
        alert.children += [other.incident.id for other in others if other.incident is not None]
        if alert.incident is not None and alert.scope != before:
            events += self._apply(alert, AlarmSignal.NEWS, "rescoped", tick.at, counter_set)
        return events

    # --- Escalating and closing ---

    def _evaluate_alert(
        self, alert: CounterAlert, tick_counts: tuple[int, int] | None, tick: TickResult, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Close the alert, or open, escalate or refresh its incident, as this tick's counts require."""
        self._update_evidence(alert, tick)
        end_reason = self._check_recovery(alert, tick_counts, tick.at, counter_set) if tick_counts else None
        if end_reason is not None:
            return self._close_alert(alert, end_reason, tick.at, counter_set)
        if alert.failing_seconds < SUSTAINED_SECONDS or (alert.incident is None and alert.calm_since is not None):
            return []
        severity, reason = self._severity(alert, counter_set)
        if alert.incident is None:
            is_due = severity == "page" or alert.failing_seconds >= TICKET_SECONDS
            return self._apply(alert, AlarmSignal(severity), reason, tick.at, counter_set) if is_due else []
        if severity == "page" and alert.incident.paged_at is None:
            return self._apply(alert, AlarmSignal.PAGE, reason, tick.at, counter_set)
        return (
            self._refresh(alert, alert.incident, tick.at, counter_set)
            if tick.at - alert.told_at >= REFRESH_SECONDS
            else []
        )

    def _update_evidence(self, alert: CounterAlert, tick: TickResult) -> None:
        """Record on the alert the strongest evidence among its rows."""
        for evidence, rows in ((tick.tables, alert.rows), (tick.rollups, _service_rows(alert))):
            inside = within(evidence.rows, rows)
            if inside.any():
                best = int(np.argmax(np.where(inside, evidence.log_e, -np.inf)))
                log_e = float(evidence.log_e[best])
                if (alert.incident is None and not alert.log_a) or log_e > alert.log_e:
                    alert.log_e, alert.log_m, alert.log_a = (
                        log_e,
                        float(evidence.log_m[best]),
                        float(evidence.log_a[best]),
                    )

    def _severity(self, alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:
        decision, ticket = severity_of(alert, counter_set), self._context_of(alert).ticket
        return ("ticket", ticket) if decision[0] == "page" and ticket else decision

    def _check_recovery(
        self, alert: CounterAlert, tick_counts: tuple[int, int], at: int, counter_set: CounterSet
    ) -> str | None:
        """Update the alert's quiet period with a tick's counts, and return the reason to close it or None."""
        good, bad = tick_counts
        request_gap = (alert.asked_at - alert.since) / max(1, alert.good + alert.bad)
        if at - alert.asked_at >= max(VANISHED_SECONDS, PAUSES_VANISHED * request_gap):
            return "attempts_vanished"
        if not is_quiet_tick(bad, good + bad, alert.failure_ratio):
            alert.calm_good = alert.calm_bad = 0
            alert.calm_since = None
            return None
        if alert.calm_since is None:
            alert.calm_since = at - 10.0
        alert.calm_good, alert.calm_bad = alert.calm_good + good, alert.calm_bad + bad
        needed = alert.quiet_seconds_needed(counter_set)
        return close_reason(
            at - alert.calm_since, needed, alert.calm_bad, alert.calm_good + alert.calm_bad, alert.failure_ratio
        )

    def resolve(self, incident_id: str, counter_set: CounterSet, reason: str = RESOLVED) -> list[IncidentEvent]:
        """Close an incident on request and clear its evidence, so that only later failures can open another."""
        alert = next(
            (
                candidate
                for candidate in self.open
                if candidate.incident is not None and candidate.incident.id == incident_id
            ),
            None,
        )
        return (
            []
            if alert is None or counter_set.at is None
            else self._close_alert(alert, reason, counter_set.at, counter_set)
        )

    def _close_alert(
        self, alert: CounterAlert, reason: str, at: int, counter_set: CounterSet, into: str = ""
    ) -> list[IncidentEvent]:
        """Close an alert and its incident. ``into`` is the id of the incident that it is merged into, if any."""
        self.open.remove(alert)
        if not into:
            counter_set.tables.reset_evidence(alert.rows)
            counter_set.rollups.reset_evidence(np.arange(counter_set.rollups.rows))
        alert.over_at = float(at)
        alert.is_known = alert.incident is not None or not self._apply(
            replace(alert), AlarmSignal.TICKET, reason, at, counter_set
        )
        self.closed = [*self.closed[1 - MAX_CLOSED_KEPT :], alert]
        if alert.incident is None:
            return []
        if into:
            alert.incident = replace(alert.incident, folded_into=into)
        return self._apply(alert, AlarmSignal.FOLD if into else AlarmSignal.CLEAR, reason, at, counter_set)

    def _apply(
        self, alert: CounterAlert, signal: AlarmSignal, reason: str, at: int, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Open, update or close the alert's incident according to ``signal``, and return the events.

        No incident is opened if another one already reports the same failure.
        """
        detection = Detection(
            signal,
            reason,
            float(at),
            details_of(alert, counter_set, self._context_of(alert)),
            key=str(VANTAGES[alert.vantage]),
        )
        _, events = apply_detection(
            alert.incident, AlarmState.OK if alert.incident is None else AlarmState.ALARM, detection
        )
        if alert.incident is None and self._is_already_reported(alert, events[-1].incident, float(at)):
            return []
        alert.incident, alert.told_at = events[-1].incident, at
        return events

    def _refresh(self, alert: CounterAlert, old: Incident, at: int, counter_set: CounterSet) -> list[IncidentEvent]:
        """Record the incident's current statistics in an event that notifies nobody."""
        event = append_event(
            with_details(old, details_of(alert, counter_set, self._context_of(alert))), "updated", float(at), FIGURES
        )
        alert.incident, alert.told_at = event.incident, at
        return [event]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a checkpoint."""
        return {
            "open": [serialize_alert(alert) for alert in self.open],
            "closed": [serialize_alert(alert) for alert in self.closed],
        }

    def set_back(self, seconds: int) -> None:
        """Shift all stored times ``seconds`` earlier after the clock was set back."""
        self.load(shift_timestamps(self.state(), self.stored_type, seconds))

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.open, self.closed = ([deserialize_alert(saved) for saved in state[name]] for name in ("open", "closed"))


def severity_of(alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:
    """Return the severity and its reason: a page if the failure is severe or endangers the budget, else a ticket."""
    if alert.calm_since is not None:
        return "ticket", "evidence_not_sustained"
    few = alert.attempts < MIN_ATTEMPTS_FOR_RATIO
    failure_ratio = jeffreys_interval(alert.bad, alert.attempts)[0] if few and alert.attempts else alert.failure_ratio
    if failure_ratio >= (SERVICE_PAGE_RATIO if alert.kind == "service" else PAGE_FAILURE_RATIO):
        return "page", "evidence_and_sustained_failure"
    if alert.projected_burn(counter_set) >= PAGE_BUDGET_FRACTION:
        return "page", "evidence_and_budget_at_risk"
    return "ticket", "evidence_without_materiality"


def count_active_tables(counter_set: CounterSet, vantage: int) -> int:
    """Return the number of tables for which a vantage counted requests in the last hour."""
    burn = counter_set.tables.assessment.burn[HOUR, : counter_set.tables.rows]
    idle = np.isnan(burn).reshape(-1, 2).all(axis=1)
    return int(np.count_nonzero(~idle & (counter_set.table_index.vantages == vantage)))


def _service_rows(alert: CounterAlert) -> Rows:
    """Return the two service-wide roll-up rows of a service-wide alert, and no rows for any other alert."""
    return np.arange(2 * alert.vantage, 2 * alert.vantage + 2) if alert.kind == "service" else np.empty(0, np.int64)
