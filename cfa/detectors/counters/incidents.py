"""Group failing tables into incidents, and open, escalate and close those incidents (pure).

Each failure gets the narrowest scope that fits, so ten thousand failing tables never open ten thousand incidents. Up to
:data:`TABLES_APART` tables get an incident each. More share one, which names a group if nearly all belong to it. It is
service-wide if a large fraction of all tables fails or the service's total counts show it. When a failure spreads, an
open incident widens and keeps its id, and the others are folded into it.

A row is a table's reads or writes as counted by one vantage (customers or servers), and a roll-up is the sum of a group
or of the service.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from cfa.config.policy import BUDGET_SHARE_PAGES, SHARE_ENOUGH_ATTEMPTS, SHARE_PAGES
from cfa.detectors.counters.alert import Case, kept, restored
from cfa.detectors.counters.columns import Rows
from cfa.detectors.counters.describe import Word, counted, details_of
from cfa.detectors.counters.detector import discovered
from cfa.detectors.counters.fleet import SERVICE_ROWS, Fleet, Tick
from cfa.detectors.counters.policy import (
    CLOSED_KEPT,
    GROUP_SHARE,
    HOUR,
    PAUSES_VANISHED,
    QUIET_SECONDS,
    RETURN_SECONDS,
    SERVICE_SHARE,
    SERVICE_SHARE_PAGES,
    SERVICE_TABLES_AT_LEAST,
    SUSTAINED_SECONDS,
    TABLES_APART,
    TICKET_SECONDS,
    TOLD_SECONDS,
    VANISHED_SECONDS,
)
from cfa.detectors.counters.recovery import is_calm, is_over
from cfa.detectors.counters.rings import BAD, EXCLUDED
from cfa.detectors.counters.roster import UNGROUPED, VANTAGES
from cfa.detectors.counters.rowsets import distinct, union, within
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent, Severity
from cfa.incidents.lifecycle import Detection, Signal, State, advanced, described, noted
from cfa.statistics.objective import Verdict, jeffreys, verdict
from cfa.statistics.set_back import earlier
from fivenines_core.wire.series import service_of

WIDTH = ("table", "group", "tables", "service")
"""The kinds of scope, from narrowest to widest."""


class TableIncidents:
    """The open and recently closed alerts of tables. Call :meth:`evaluate` after each tick."""

    def __init__(
        self,
        region: str,
        context_of: Callable[[Case], Word] = counted,
        is_told: Callable[[Case, Incident, float], bool] = lambda *_: False,
    ) -> None:
        """Start with no alerts.

        ``context_of`` supplies details about an alert beyond its counts. ``is_already_reported`` returns whether
        another incident already covers a new one, which is then not opened.
        """
        self._region, self._word, self._is_told = region, context_of, is_told
        self.open: list[Case] = []
        self.closed: list[Case] = []

    @property
    def told(self) -> list[Incident]:
        """The open and recently closed incidents."""
        return [alert.incident for alert in (*self.open, *self.closed) if alert.incident is not None]

    def evaluate(self, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        """Update the alerts from a tick's result, and return the incident events in order."""
        events: list[IncidentEvent] = []
        tick_counts = {id(alert): alert.follow(tick) for alert in self.open}
        log_e = np.concatenate([tick.tables.log_e, tick.rollups.log_e])
        significant = discovered(log_e)
        rows = tick.tables.rows[significant[: len(tick.tables.rows)]]
        rollups = tick.rollups.rows[significant[len(tick.tables.rows) :]]
        row_vantages = fleet.roster.vantage_of(rows)
        for vantage in range(len(VANTAGES)):
            vantage_rollups = rollups[fleet.rollup_vantage(rollups) == vantage]
            events += self._find(vantage, rows[row_vantages == vantage], vantage_rollups, tick, fleet)
        for alert in list(self.open):
            events += self._judge(alert, tick_counts.get(id(alert)), tick, fleet)
        return events

    # --- Choosing the scope ---

    def _find(self, vantage: int, rows: Rows, rollups: Rows, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        """Start or widen alerts so that they cover one vantage's significant rows and roll-ups."""
        alerts = [alert for alert in self.open if alert.vantage == vantage]
        if not len(rows) and not len(rollups):
            return []
        if any(alert.kind == "service" and within(rows, alert.rows).all() for alert in alerts):
            return []  # no scope is wider than the service
        failing_rows: Rows = union(rows, *(alert.rows for alert in alerts))
        if tick.tables.in_turn and len(rollups):
            failing_rows = union(failing_rows, self._failing_lately(vantage, rollups, fleet))
        if not len(failing_rows):
            failing_rows = self._failing_lately(vantage, rollups, fleet)
        kind, scope = self._explanation(vantage, distinct(failing_rows // 2), rollups, fleet)
        if kind == "table":
            return [e for s in distinct(rows // 2) for e in self._one(vantage, int(s), rows, tick, fleet)]
        widest = max(alerts, key=lambda alert: (WIDTH.index(alert.kind), -alert.since), default=None)
        if widest is not None:
            return self._grow(widest, (kind, scope), failing_rows, tick, fleet)
        self._begin(Case(vantage=vantage, kind=kind, scope=scope, rows=failing_rows, since=float(tick.at)), tick, fleet)
        return []

    def _explanation(self, vantage: int, subjects: Rows, rollups: Rows, fleet: Fleet) -> tuple[str, dict[str, str]]:
        """Return the kind and scope for these failing tables; a few stay separate even if their roll-ups fail too."""
        if len(subjects) <= TABLES_APART:
            return "table", {}
        region = {"region": self._region}
        group, members = fleet.most_of(subjects)
        name = fleet.roster.groups[group][1]
        if name != UNGROUPED and members >= GROUP_SHARE * len(subjects):
            is_service = service_of(fleet.roster.tables[int(subjects[0])], "")
            return "group", {"service" if is_service else "group": name}
        is_large = len(subjects) >= max(SERVICE_TABLES_AT_LEAST, SERVICE_SHARE * active_tables(fleet, vantage))
        if is_large or (rollups < SERVICE_ROWS).any():
            return "service", region
        return "tables", {**region, "tables": "many"}

    def _failing_lately(self, vantage: int, rollups: Rows, fleet: Fleet) -> Rows:
        """Return the rows that burn their budget when the service or a group is significant but no single table is.

        If the rest would be healthy without the worst few rows, return only those: two fail-overs within a minute are
        not a service outage.
        """
        burning = np.flatnonzero(fleet.tables.assessment.burn[0, : fleet.tables.rows] > 1)
        is_service = (rollups < SERVICE_ROWS).any()
        inside = (
            fleet.roster.vantage_of(burning) == vantage if is_service else np.isin(fleet.rollup_of(burning), rollups)
        )
        candidates = burning[inside]
        bad, requests = (
            fleet.tables.rings.window(0, candidates)[BAD],
            sum(fleet.rollups.rings.window(0, rollups)[:EXCLUDED]),
        )
        worst = np.argsort(-bad, kind="stable")[:TABLES_APART]
        rest = int(bad.sum() - bad[worst].sum())
        rest_unhealthy = verdict(int(np.max(requests)) - rest, rest, fleet.rollups.allowed(rollups)) is Verdict.BREACH
        return candidates if rest_unhealthy else np.sort(candidates[worst])

    def _one(self, vantage: int, subject: int, rows: Rows, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        table_rows = rows[rows // 2 == subject]
        for alert in self.open:
            if alert.vantage == vantage and (alert.kind != "table" or within(table_rows // 2, alert.rows // 2).any()):
                alert.widen(table_rows, fleet)
                return []
        name = fleet.roster.tables[subject]
        scope = {"service": name[:-1]} if name.endswith("/") else {"table": name}
        self._begin(
            Case(vantage=vantage, kind="table", scope=scope, rows=table_rows, since=float(tick.at)), tick, fleet
        )
        return []

    def _begin(self, case: Case, tick: Tick, fleet: Fleet) -> None:
        before = next(
            (
                closed_alert
                for closed_alert in reversed(self.closed)
                if closed_alert.scope == case.scope and closed_alert.vantage == case.vantage
            ),
            None,
        )
        is_return = before is not None and tick.at - before.over_at <= RETURN_SECONDS
        case.returns = before.returns + 1 if before and is_return else 0
        # Short failures in quick succession count as one, unless the earlier one was already reported.
        since = before.since if before and is_return and not before.is_known else None
        case.recount(fleet, after=before.over_at if before else 0.0, since=since)
        case.asked_at = float(tick.at)
        self.open.append(case)

    def _grow(
        self, case: Case, what: tuple[str, dict[str, str]], rows: Rows, tick: Tick, fleet: Fleet
    ) -> list[IncidentEvent]:
        """Widen an alert to cover ``rows``, and fold the vantage's other open alerts into it."""
        before, (kind, scope) = case.scope, what
        case.widen(rows, fleet)
        if WIDTH.index(kind) > WIDTH.index(case.kind):
            case.kind, case.scope = kind, scope
        others = [other for other in self.open if other is not case and other.vantage == case.vantage]
        name = case.incident.id if case.incident else ""
        events = [event for other in others for event in self._end(other, "folded", tick.at, fleet, into=name)]
        case.children += [other.incident.id for other in others if other.incident is not None]
        if case.incident is not None and case.scope != before:
            events += self._apply(case, Signal.NEWS, "rescoped", tick.at, fleet)
        return events

    # --- Escalating and closing ---

    def _judge(self, case: Case, tick_counts: tuple[int, int] | None, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        self._weigh(case, tick)
        end_reason = self._is_over(case, tick_counts, tick.at) if tick_counts else None
        if end_reason is not None:
            return self._end(case, end_reason, tick.at, fleet)
        if case.failing_seconds < SUSTAINED_SECONDS or (case.incident is None and case.calm_since is not None):
            return []
        severity, reason = self._severity(case, fleet)
        if case.incident is None:
            is_due = severity == "page" or case.failing_seconds >= TICKET_SECONDS
            return self._apply(case, Signal(severity), reason, tick.at, fleet) if is_due else []
        if severity == "page" and case.incident.paged_at is None:
            return self._apply(case, Signal.PAGE, reason, tick.at, fleet)
        return self._refresh(case, case.incident, tick.at, fleet) if tick.at - case.told_at >= TOLD_SECONDS else []

    def _weigh(self, case: Case, tick: Tick) -> None:
        """Record on the alert the strongest evidence among its rows."""
        for evidence, rows in ((tick.tables, case.rows), (tick.rollups, _service_rows(case))):
            inside = within(evidence.rows, rows)
            if inside.any():
                best = int(np.argmax(np.where(inside, evidence.log_e, -np.inf)))
                log_e = float(evidence.log_e[best])
                if (case.incident is None and not case.log_a) or log_e > case.log_e:
                    case.log_e, case.log_m, case.log_a = log_e, float(evidence.log_m[best]), float(evidence.log_a[best])

    def _severity(self, case: Case, fleet: Fleet) -> tuple[Severity, str]:
        decision, ticket = severity_of(case, fleet), self._word(case).ticket
        return ("ticket", ticket) if decision[0] == "page" and ticket else decision

    def _is_over(self, case: Case, tick_counts: tuple[int, int], at: int) -> str | None:
        """Update the alert's quiet period with a tick's counts, and return the reason to close it or None."""
        good, bad = tick_counts
        request_gap = (case.asked_at - case.since) / max(1, case.good + case.bad)
        if at - case.asked_at >= max(VANISHED_SECONDS, PAUSES_VANISHED * request_gap):
            return "attempts_vanished"
        if not is_calm(bad, good + bad, case.share):
            case.calm_good = case.calm_bad = 0
            case.calm_since = None
            return None
        if case.calm_since is None:
            case.calm_since = at - 10.0
        case.calm_good, case.calm_bad = case.calm_good + good, case.calm_bad + bad
        needed = QUIET_SECONDS[min(case.returns, len(QUIET_SECONDS) - 1)]
        return is_over(at - case.calm_since, needed, case.calm_bad, case.calm_good + case.calm_bad, case.share)

    def resolve(self, incident_id: str, fleet: Fleet, reason: str = RESOLVED) -> list[IncidentEvent]:
        """Close an incident on request and clear its evidence, so that only later failures can open another."""
        alert = next(
            (
                candidate
                for candidate in self.open
                if candidate.incident is not None and candidate.incident.id == incident_id
            ),
            None,
        )
        return [] if alert is None or fleet.at is None else self._end(alert, reason, fleet.at, fleet)

    def _end(self, case: Case, reason: str, at: int, fleet: Fleet, into: str = "") -> list[IncidentEvent]:
        self.open.remove(case)
        if not into:
            fleet.tables.forget(case.rows)
            fleet.rollups.forget(np.arange(fleet.rollups.rows))
        case.over_at = float(at)
        case.is_known = case.incident is not None or not self._apply(replace(case), Signal.TICKET, reason, at, fleet)
        self.closed = [*self.closed[1 - CLOSED_KEPT :], case]
        if case.incident is None:
            return []
        if into:
            case.incident = replace(case.incident, folded_into=into)
        return self._apply(case, Signal.FOLD if into else Signal.CLEAR, reason, at, fleet)

    def _apply(self, case: Case, signal: Signal, reason: str, at: int, fleet: Fleet) -> list[IncidentEvent]:
        """Apply a lifecycle signal to an alert and return the events; none if a new incident is already reported."""
        detection = Detection(
            signal, reason, float(at), details_of(case, fleet, self._word(case)), key=str(VANTAGES[case.vantage])
        )
        _, events = advanced(case.incident, State.OK if case.incident is None else State.ALARM, detection)
        if case.incident is None and self._is_told(case, events[-1].incident, float(at)):
            return []
        case.incident, case.told_at = events[-1].incident, at
        return events

    def _refresh(self, case: Case, old: Incident, at: int, fleet: Fleet) -> list[IncidentEvent]:
        """Record the incident's current statistics in an event that notifies nobody."""
        event = noted(described(old, details_of(case, fleet, self._word(case))), "updated", float(at), "figures")
        case.incident, case.told_at = event.incident, at
        return [event]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a checkpoint."""
        return {"open": [kept(alert) for alert in self.open], "closed": [kept(alert) for alert in self.closed]}

    def set_back(self, seconds: int) -> None:
        """Shift all stored times ``seconds`` earlier after the clock was set back."""
        self.load(earlier(self.state(), seconds))

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.open, self.closed = ([restored(saved) for saved in state[name]] for name in ("open", "closed"))


def severity_of(case: Case, fleet: Fleet) -> tuple[Severity, str]:
    """Return the severity and its reason: a page if the failure is severe or endangers the budget, else a ticket."""
    if case.calm_since is not None:
        return "ticket", "evidence_not_sustained"
    few = case.attempts < SHARE_ENOUGH_ATTEMPTS
    failure_ratio = jeffreys(case.bad, case.attempts)[0] if few and case.attempts else case.share
    if failure_ratio >= (SERVICE_SHARE_PAGES if case.kind == "service" else SHARE_PAGES):
        return "page", "evidence_and_sustained_failure"
    if case.foreseen(fleet) >= BUDGET_SHARE_PAGES:
        return "page", "evidence_and_budget_at_risk"
    return "ticket", "evidence_without_materiality"


def active_tables(fleet: Fleet, vantage: int) -> int:
    """Return the number of tables for which a vantage counted requests in the last hour."""
    burn = fleet.tables.assessment.burn[HOUR, : fleet.tables.rows]
    idle = np.isnan(burn).reshape(-1, 2).all(axis=1)
    return int(np.count_nonzero(~idle & (fleet.roster.vantages == vantage)))


def _service_rows(case: Case) -> Rows:
    return np.arange(2 * case.vantage, 2 * case.vantage + 2) if case.kind == "service" else np.empty(0, np.int64)
