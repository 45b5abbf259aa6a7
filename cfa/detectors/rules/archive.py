"""Detect storage nodes whose log is not reaching the archive, which puts stored data at risk (pure).

The archive is a copy of the nodes' write-ahead logs in an object store. If archiving stalls, a node's log grows until
its space budget is used up and writes fail. Canaries notice nothing until then, which can take hours. So each node
reports two gauges: the age of its oldest unarchived entry, and the fraction of the budget used. Too high an age opens a
ticket, and too high a fraction pages.
"""

from dataclasses import dataclass
from typing import Any

import msgspec

from cfa.config import DurabilityConfig
from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails
from cfa.incidents.removal import NO_RECENT_RESULTS
from cfa.incidents.source import DetectorKind
from fivenines_core.model.formatting import plural, time_of_day
from fivenines_core.wire.incident import ServerAssessment, Severity
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import DURABILITY_GAUGES, FeedEntry

AGE, BUDGET = DURABILITY_GAUGES
KEY, REASON, BUDGET_REASON = "durability", "archive_stalled", "wal_budget_half_spent"

SETTLE_SECONDS = 12.0
"""The delay before opening, so that the incident includes all affected nodes.

Nodes report every 10 s, and do not all cross a threshold at the same time.
"""
CLEAR_FRACTION = 0.5
"""The incident closes once no node exceeds this fraction of either threshold, so a flapping stall is one incident."""
CLEAR_SECONDS = 15.0
FORGET_SECONDS = 300.0
"""The time after which a node that has stopped reporting no longer keeps the incident open."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ArchiveReport:
    """A node's latest archive gauges: the ``age`` of its oldest unarchived entry and the log budget ``spent``.

    ``since`` is when the node exceeded a threshold, or None while it is healthy.
    """

    node: str
    zone: str
    at: Timestamp
    age: float
    spent: float
    since: Timestamp | None


class StalledArchiveDetector:
    """Opens, widens and closes the durability incident, based on each node's latest report."""

    key = KEY

    def __init__(self, region: str, config: DurabilityConfig) -> None:
        self._region, self._config = region, config
        self.reports: dict[str, ArchiveReport] = {}
        self.healthy_since: float | None = None
        self.dismissed: dict[str, Severity] = {}
        """The nodes whose incident an operator resolved, each with its severity at that time.

        Such a node is ignored until it recovers or worsens from a ticket to a page.
        """

    def ingest(self, entry: FeedEntry) -> None:
        """Record the archive gauges of every node in a feed entry."""
        for target in entry.targets:
            if not target.up or not target.gauges:
                continue
            age, spent = target.gauges.get(AGE, 0.0), target.gauges.get(BUDGET, 0.0)
            before = self.reports.get(target.target)
            since = (before.since if before else None) or entry.received_at
            unhealthy = age > self._config.unarchived_seconds or spent > self._config.wal_budget_ratio
            self.reports[target.target] = ArchiveReport(
                node=target.target,
                zone=target.zone,
                at=entry.received_at,
                age=age,
                spent=spent,
                since=since if unhealthy else None,
            )

    def evaluate(self, at: float, old: Incident | None) -> Detection | None:
        """Return a detection if the stall has begun, widened, worsened or ended; ``old`` is the open incident."""
        recent = [report for report in self.reports.values() if at - report.at < FORGET_SECONDS]
        unhealthy = self._drop_dismissed([report for report in recent if report.since is not None])
        if old is None:
            # Silent nodes are forgotten only between incidents. An open one needs their zones and their last state.
            self.reports = {report.node: report for report in recent}
            return self._detect_stall(unhealthy, at)
        if all(self._has_caught_up(report) for report in recent):
            return self._detect_end(at)
        self.healthy_since = None
        return self._detect_escalation(old, unhealthy, at) if unhealthy else None

    def _detect_stall(self, unhealthy: list[ArchiveReport], at: float) -> Detection | None:
        began_at = min((report.since for report in unhealthy if report.since is not None), default=at)
        if not unhealthy or at - began_at < SETTLE_SECONDS:
            return None
        self.healthy_since = None
        severity, reason = self._severity(unhealthy)
        return Detection(AlarmSignal(severity), reason, at, self._details(unhealthy, self._scope(unhealthy)), KEY)

    def _detect_end(self, at: float) -> Detection | None:
        """Close the incident once the reporting nodes have been healthy for long enough.

        It is a recovery only if no node has fallen silent while it was behind.
        """
        if self.healthy_since is None:
            self.healthy_since = at
        if at - self.healthy_since < CLEAR_SECONDS:
            return None
        is_confirmed = all(self._has_caught_up(report) for report in self.reports.values())
        return Detection(AlarmSignal.CLEAR, "recovered" if is_confirmed else NO_RECENT_RESULTS, at, key=KEY)

    def _has_caught_up(self, report: ArchiveReport) -> bool:
        is_age_low = report.age <= CLEAR_FRACTION * self._config.unarchived_seconds
        is_log_small = report.spent <= CLEAR_FRACTION * self._config.wal_budget_ratio
        return is_age_low and is_log_small

    def _drop_dismissed(self, unhealthy: list[ArchiveReport]) -> list[ArchiveReport]:
        """Forget the dismissals of nodes that have recovered, and return the reports that no dismissal covers."""
        self.dismissed = {
            report.node: self.dismissed[report.node] for report in unhealthy if report.node in self.dismissed
        }
        return [report for report in unhealthy if not self._is_dismissed(report)]

    def _is_dismissed(self, report: ArchiveReport) -> bool:
        """Return whether a dismissal covers the report. That of a page covers a ticket too, but not the reverse."""
        severity, _ = self._severity([report])
        return self.dismissed.get(report.node) in ("page", severity)

    def mark_resolved(self, _incident: Incident) -> None:
        """Dismiss the currently unhealthy nodes after a manual close, until one crosses a threshold again."""
        self.dismissed = {
            report.node: self._severity([report])[0] for report in self.reports.values() if report.since is not None
        }

    def _detect_escalation(self, old: Incident, unhealthy: list[ArchiveReport], at: float) -> Detection | None:
        """Return a detection if a ticket has become a page (never the reverse) or the scope has widened."""
        zone_of = {report.node: report.zone for report in self.reports.values()}
        scope = _enclosing_scope(old.scope, self._scope(unhealthy), zone_of, self._region)
        severity, reason = self._severity(unhealthy)
        escalated = severity == "page" and old.severity != "page"
        if scope == old.scope and not escalated:
            return None
        signal, signal_reason = (AlarmSignal.PAGE, reason) if escalated else (AlarmSignal.NEWS, "scope_wider")
        return Detection(signal, signal_reason, at, self._details(unhealthy, scope, old), KEY)

    def _details(self, unhealthy: list[ArchiveReport], scope: Scope, old: Incident | None = None) -> IncidentDetails:
        began = [report.at - report.age for report in unhealthy]
        spent = max(report.spent for report in unhealthy)
        return IncidentDetails(
            source=DetectorKind.RULE,
            scope=scope,
            category="durability",
            finding="durability",
            operations=("write",),
            side="server",
            first_failure_at=min(began if old is None else [old.first_failure_at, *began]),
            summary=self._summary(unhealthy, scope),
            servers=ServerAssessment(detail=f"{100 * spent:.0f} % used; at 95 % writes are rejected"),
        )

    def _severity(self, unhealthy: list[ArchiveReport]) -> tuple[Severity, str]:
        if any(report.spent > self._config.wal_budget_ratio for report in unhealthy):
            return "page", BUDGET_REASON
        return "ticket", REASON

    def _scope(self, unhealthy: list[ArchiveReport]) -> Scope:
        """Return the narrowest scope that contains all unhealthy nodes: a node, a zone or the region."""
        zones = {report.zone for report in unhealthy}
        if len(zones) > 1:
            return Scope(region=self._region)
        if len(unhealthy) > 1:
            return Scope(zone=zones.pop())
        return Scope({"node": unhealthy[0].node})

    def _summary(self, unhealthy: list[ArchiveReport], scope: Scope) -> str:
        worst = max(unhealthy, key=lambda report: report.age)
        since = time_of_day(worst.at - worst.age)
        name = " ".join(f"{kind} {value}" for kind, value in scope.items())
        spent = max(report.spent for report in unhealthy)
        return (
            f"{name}: the log of {plural(len(unhealthy), 'storage node')} has not reached the archive since "
            f"{since} UTC ({worst.age:.0f} s); {100 * spent:.0f} % of the log's budget is spent, at 95 % writes are refused"
        )

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "said": list(self.reports.values()),
            "well_since": self.healthy_since,
            "answered": self.dismissed,
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.reports = {report.node: report for report in msgspec.convert(state["said"], list[ArchiveReport])}
        self.healthy_since = state["well_since"]
        self.dismissed = state["answered"]


def _enclosing_scope(old: Scope, new: Scope, zone_of: dict[str, str], region: str) -> Scope:
    """Return the narrowest scope that contains both, since an open incident's scope never narrows."""
    if old == new or old.region:
        return old
    # The zone of a node's scope is looked up, and a zone's scope names it. Any other scope gives "".
    zones = {zone_of.get(scope.get("node", ""), scope.zone) for scope in (old, new)}
    if new.region or len(zones) > 1:
        return Scope(region=region)
    return Scope(zone=zones.pop())
