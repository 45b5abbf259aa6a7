"""Findings about tables as incidents: one for a table, one for a group, one for the service, never one for each of ten thousand (pure).

The narrowest explanation: a few tables have incidents of their own; more than :data:`TABLES_APART` at once are one incident, of a
group if nearly all belong to it; when a large share of all tables fails, or the service's own evidence says so, it is the service.
An incident that is open grows into the wider one and keeps its name; others that are part of it end, folded.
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
"""Kinds of scope, the narrowest first."""


class TableIncidents:
    """Open cases and those closed lately. :meth:`evaluate` after each tick."""

    def __init__(
        self,
        region: str,
        word: Callable[[Case], Word] = counted,
        is_told: Callable[[Case, Incident, float], bool] = lambda *_: False,
    ) -> None:
        """``word``: what else is known of a case. ``is_told``: whether somebody else tells of a new incident already."""
        self._region, self._word, self._is_told = region, word, is_told
        self.open: list[Case] = []
        self.closed: list[Case] = []

    @property
    def told(self) -> list[Incident]:
        """Open incidents and those closed lately."""
        return [case.incident for case in (*self.open, *self.closed) if case.incident is not None]

    def evaluate(self, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        """What changed, in order."""
        events: list[IncidentEvent] = []
        had = {id(case): case.follow(tick) for case in self.open}
        log_e = np.concatenate([tick.tables.log_e, tick.rollups.log_e])
        found = discovered(log_e)
        rows = tick.tables.rows[found[: len(tick.tables.rows)]]
        rolled = tick.rollups.rows[found[len(tick.tables.rows) :]]
        of = fleet.roster.vantage_of(rows)
        for vantage in range(len(VANTAGES)):
            mine = rolled[fleet.rollup_vantage(rolled) == vantage]
            events += self._find(vantage, rows[of == vantage], mine, tick, fleet)
        for case in list(self.open):
            events += self._judge(case, had.get(id(case)), tick, fleet)
        return events

    # --- which explanation ----------------------------------------------------------------------------------------------------------

    def _find(self, vantage: int, rows: Rows, rolled: Rows, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        mine = [case for case in self.open if case.vantage == vantage]
        if not len(rows) and not len(rolled):
            return []
        if any(case.kind == "service" and within(rows, case.rows).all() for case in mine):
            return []  # nothing is wider
        everything: Rows = union(rows, *(case.rows for case in mine))
        if tick.tables.in_turn and len(rolled):
            everything = union(everything, self._failing_lately(vantage, rolled, fleet))
        if not len(everything):
            everything = self._failing_lately(vantage, rolled, fleet)
        kind, scope = self._explanation(vantage, distinct(everything // 2), rolled, fleet)
        if kind == "table":
            return [e for s in distinct(rows // 2) for e in self._one(vantage, int(s), rows, tick, fleet)]
        widest = max(mine, key=lambda case: (WIDTH.index(case.kind), -case.since), default=None)
        if widest is not None:
            return self._grow(widest, (kind, scope), everything, tick, fleet)
        self._begin(Case(vantage=vantage, kind=kind, scope=scope, rows=everything, since=float(tick.at)), tick, fleet)
        return []

    def _explanation(self, vantage: int, subjects: Rows, rolled: Rows, fleet: Fleet) -> tuple[str, dict[str, str]]:
        """The narrowest scope of so many failing tables; a few tables are themselves, however the sums suffer from them."""
        if len(subjects) <= TABLES_APART:
            return "table", {}
        region = {"region": self._region}
        group, members = fleet.most_of(subjects)
        name = fleet.roster.groups[group][1]
        if name != UNGROUPED and members >= GROUP_SHARE * len(subjects):
            is_service = service_of(fleet.roster.tables[int(subjects[0])], "")
            return "group", {"service" if is_service else "group": name}
        is_large = len(subjects) >= max(SERVICE_TABLES_AT_LEAST, SERVICE_SHARE * active_tables(fleet, vantage))
        if is_large or (rolled < SERVICE_ROWS).any():
            return "service", region
        return "tables", {**region, "tables": "many"}

    def _failing_lately(self, vantage: int, rolled: Rows, fleet: Fleet) -> Rows:
        """Rows that burn their budget: no table alone is beyond chance, but the service (else a group) is.

        Where the others would be well without the worst few, it is these: two fail-overs within a minute are no outage of the service.
        """
        burning = np.flatnonzero(fleet.tables.assessment.burn[0, : fleet.tables.rows] > 1)
        is_service = (rolled < SERVICE_ROWS).any()
        inside = (
            fleet.roster.vantage_of(burning) == vantage if is_service else np.isin(fleet.rollup_of(burning), rolled)
        )
        found = burning[inside]
        bad, every = fleet.tables.rings.window(0, found)[BAD], sum(fleet.rollups.rings.window(0, rolled)[:EXCLUDED])
        worst = np.argsort(-bad, kind="stable")[:TABLES_APART]
        rest = int(bad.sum() - bad[worst].sum())
        are_ill = verdict(int(np.max(every)) - rest, rest, fleet.rollups.allowed(rolled)) is Verdict.BREACH
        return found if are_ill else np.sort(found[worst])

    def _one(self, vantage: int, subject: int, rows: Rows, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        own = rows[rows // 2 == subject]
        for case in self.open:
            if case.vantage == vantage and (case.kind != "table" or within(own // 2, case.rows // 2).any()):
                case.widen(own, fleet)
                return []
        name = fleet.roster.tables[subject]
        scope = {"service": name[:-1]} if name.endswith("/") else {"table": name}
        self._begin(Case(vantage=vantage, kind="table", scope=scope, rows=own, since=float(tick.at)), tick, fleet)
        return []

    def _begin(self, case: Case, tick: Tick, fleet: Fleet) -> None:
        before = next(
            (one for one in reversed(self.closed) if one.scope == case.scope and one.vantage == case.vantage), None
        )
        is_return = before is not None and tick.at - before.over_at <= RETURN_SECONDS
        case.returns = before.returns + 1 if before and is_return else 0
        # Short failures, one soon after the other, are one, unless people know of them.
        since = before.since if before and is_return and not before.is_known else None
        case.recount(fleet, after=before.over_at if before else 0.0, since=since)
        case.asked_at = float(tick.at)
        self.open.append(case)

    def _grow(
        self, case: Case, what: tuple[str, dict[str, str]], rows: Rows, tick: Tick, fleet: Fleet
    ) -> list[IncidentEvent]:
        """The case takes all in; what else is open becomes part of it."""
        before, (kind, scope) = case.scope, what
        case.widen(rows, fleet)
        if WIDTH.index(kind) > WIDTH.index(case.kind):
            case.kind, case.scope = kind, scope
        others = [one for one in self.open if one is not case and one.vantage == case.vantage]
        name = case.incident.id if case.incident else ""
        events = [event for one in others for event in self._end(one, "folded", tick.at, fleet, into=name)]
        case.children += [one.incident.id for one in others if one.incident is not None]
        if case.incident is not None and case.scope != before:
            events += self._apply(case, Signal.NEWS, "rescoped", tick.at, fleet)
        return events

    # --- how it goes on -------------------------------------------------------------------------------------------------------------

    def _judge(self, case: Case, had: tuple[int, int] | None, tick: Tick, fleet: Fleet) -> list[IncidentEvent]:
        self._weigh(case, tick)
        over = self._is_over(case, had, tick.at) if had else None
        if over is not None:
            return self._end(case, over, tick.at, fleet)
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
        """The strongest evidence among its rows."""
        for weighed, rows in ((tick.tables, case.rows), (tick.rollups, _service_rows(case))):
            inside = within(weighed.rows, rows)
            if inside.any():
                best = int(np.argmax(np.where(inside, weighed.log_e, -np.inf)))
                log_e = float(weighed.log_e[best])
                if (case.incident is None and not case.log_a) or log_e > case.log_e:
                    case.log_e, case.log_m, case.log_a = log_e, float(weighed.log_m[best]), float(weighed.log_a[best])

    def _severity(self, case: Case, fleet: Fleet) -> tuple[Severity, str]:
        found, ticket = severity_of(case, fleet), self._word(case).ticket
        return ("ticket", ticket) if found[0] == "page" and ticket else found

    def _is_over(self, case: Case, had: tuple[int, int], at: int) -> str | None:
        good, bad = had
        pace = (case.asked_at - case.since) / max(1, case.good + case.bad)
        if at - case.asked_at >= max(VANISHED_SECONDS, PAUSES_VANISHED * pace):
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

    def resolve(self, identity: str, fleet: Fleet, reason: str = RESOLVED) -> list[IncidentEvent]:
        """An operator says that it is over: the evidence is spent, and what fails after the last tick is weighed anew."""
        case = next((one for one in self.open if one.incident is not None and one.incident.id == identity), None)
        return [] if case is None or fleet.at is None else self._end(case, reason, fleet.at, fleet)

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
        """What becomes of a case by a signal."""
        found = Detection(
            signal, reason, float(at), details_of(case, fleet, self._word(case)), key=str(VANTAGES[case.vantage])
        )
        _, events = advanced(case.incident, State.OK if case.incident is None else State.ALARM, found)
        if case.incident is None and self._is_told(case, events[-1].incident, float(at)):
            return []
        case.incident, case.told_at = events[-1].incident, at
        return events

    def _refresh(self, case: Case, old: Incident, at: int, fleet: Fleet) -> list[IncidentEvent]:
        """The figures as of now, for the record."""
        event = noted(described(old, details_of(case, fleet, self._word(case))), "updated", float(at), "figures")
        case.incident, case.told_at = event.incident, at
        return [event]

    def state(self) -> dict[str, Any]:
        """For the checkpoint."""
        return {"open": [kept(case) for case in self.open], "closed": [kept(case) for case in self.closed]}

    def set_back(self, seconds: int) -> None:
        """All that is remembered has happened so much earlier."""
        self.load(earlier(self.state(), seconds))

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.open, self.closed = ([restored(one) for one in state[name]] for name in ("open", "closed"))


def severity_of(case: Case, fleet: Fleet) -> tuple[Severity, str]:
    """Both gates: a page; evidence alone: a ticket."""
    if case.calm_since is not None:
        return "ticket", "evidence_not_sustained"
    few = case.attempts < SHARE_ENOUGH_ATTEMPTS
    share = jeffreys(case.bad, case.attempts)[0] if few and case.attempts else case.share
    if share >= (SERVICE_SHARE_PAGES if case.kind == "service" else SHARE_PAGES):
        return "page", "evidence_and_sustained_failure"
    if case.foreseen(fleet) >= BUDGET_SHARE_PAGES:
        return "page", "evidence_and_budget_at_risk"
    return "ticket", "evidence_without_materiality"


def active_tables(fleet: Fleet, vantage: int) -> int:
    """Tables with traffic in the last hour, as a vantage sees them."""
    burn = fleet.tables.assessment.burn[HOUR, : fleet.tables.rows]
    idle = np.isnan(burn).reshape(-1, 2).all(axis=1)
    return int(np.count_nonzero(~idle & (fleet.roster.vantages == vantage)))


def _service_rows(case: Case) -> Rows:
    return np.arange(2 * case.vantage, 2 * case.vantage + 2) if case.kind == "service" else np.empty(0, np.int64)
