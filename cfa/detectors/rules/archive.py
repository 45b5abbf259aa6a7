"""Detect storage nodes whose log is not reaching the archive, which puts stored data at risk (pure).

Canaries cannot see a stalled archive for hours, until the log's space budget is used up and writes fail. Nodes report
the age of their oldest unarchived entry and the fraction of that budget used. Too high an age opens a ticket, and too
high a fraction pages.
"""

from dataclasses import dataclass
from typing import Any

import msgspec

from cfa.config import DurabilityConfig
from cfa.incidents.incident import Incident, Severity
from cfa.incidents.lifecycle import Details, Detection, Signal
from cfa.incidents.share import time_of_day
from fivenines_core.wire.series import DURABILITY_GAUGES, FeedEntry

AGE, BUDGET = DURABILITY_GAUGES
KEY, REASON, BUDGET_REASON = "durability", "archive_stalled", "wal_budget_half_spent"

SETTLE_SECONDS = 12.0
"""The delay before opening, so that all nodes have reported; they do so every 10 s and cross a threshold unevenly."""
OVER_SHARE = 0.5
"""The incident closes once no node exceeds this fraction of either threshold, so a flapping stall is one incident."""
OVER_SECONDS = 15.0
FORGET_SECONDS = 300.0
"""The time after which a node that has stopped reporting is ignored."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Said:
    """A node's latest archive gauges: the ``age`` of its oldest unarchived entry and the log budget ``spent``.

    ``since`` is when the node exceeded a threshold, or None while it is healthy.
    """

    node: str
    zone: str
    at: float
    age: float
    spent: float
    since: float | None


class StalledArchive:
    """Opens, widens and closes the durability incident, based on each node's latest report."""

    key = KEY

    def __init__(self, region: str, config: DurabilityConfig) -> None:
        self._region, self._config = region, config
        self.said: dict[str, Said] = {}
        self.well_since: float | None = None
        self.answered: dict[str, Severity] = {}
        """The nodes that an operator resolved, with their severity then; ignored until they recover or it changes."""

    def take(self, entry: FeedEntry) -> None:
        """Record the archive gauges of every node in a feed entry."""
        for target in entry.targets:
            if not target.up or not target.gauges:
                continue
            age, spent = target.gauges.get(AGE, 0.0), target.gauges.get(BUDGET, 0.0)
            before = self.said.get(target.target)
            since = (before.since if before else None) or entry.received_at
            unhealthy = age > self._config.unarchived_seconds or spent > self._config.wal_budget_ratio
            self.said[target.target] = Said(
                node=target.target,
                zone=target.zone,
                at=entry.received_at,
                age=age,
                spent=spent,
                since=since if unhealthy else None,
            )

    def evaluate(self, at: float, old: Incident | None) -> Detection | None:
        """Return a detection if the stall has begun, widened, worsened or ended; ``old`` is the open incident."""
        self.said = {name: report for name, report in self.said.items() if at - report.at < FORGET_SECONDS}
        unhealthy = [report for report in self.said.values() if report.since is not None]
        if self.answered:
            unhealthy = self._unanswered(unhealthy)
        if old is not None:
            self.well_since = (self.well_since or at) if self._is_well() else None
            if self.well_since is None:
                return self._worse(old, unhealthy, at) if unhealthy else None
            is_over = at - self.well_since >= OVER_SECONDS
            return Detection(Signal.CLEAR, "recovered", at, key=KEY) if is_over else None
        began_at = min((report.since for report in unhealthy if report.since is not None), default=at)
        if not unhealthy or at - began_at < SETTLE_SECONDS:
            return None
        self.well_since = None
        severity, reason = self._severity(unhealthy)
        return Detection(Signal(severity), reason, at, self._details(unhealthy, self._scope(unhealthy)), KEY)

    def _is_well(self) -> bool:
        limits = self._config
        return all(
            report.age <= OVER_SHARE * limits.unarchived_seconds
            and report.spent <= OVER_SHARE * limits.wal_budget_ratio
            for report in self.said.values()
        )

    def _unanswered(self, ill: list[Said]) -> list[Said]:
        self.answered = {report.node: self.answered[report.node] for report in ill if report.node in self.answered}
        return [report for report in ill if self.answered.get(report.node) not in ("page", self._severity([report])[0])]

    def resolved(self) -> None:
        """Dismiss the currently unhealthy nodes after a manual close, until one crosses a threshold again."""
        self.answered = {
            report.node: self._severity([report])[0] for report in self.said.values() if report.since is not None
        }

    def _worse(self, old: Incident, ill: list[Said], at: float) -> Detection | None:
        """Return a detection if a ticket has become a page (never the reverse) or the scope has widened."""
        zone_of = {report.node: report.zone for report in self.said.values()}
        scope = _wider(old.scope, self._scope(ill), zone_of, self._region)
        severity, reason = self._severity(ill)
        escalated = severity == "page" and old.severity != "page"
        if scope == old.scope and not escalated:
            return None
        signal, signal_reason = (Signal.PAGE, reason) if escalated else (Signal.NEWS, "scope_wider")
        return Detection(signal, signal_reason, at, self._details(ill, scope, old), KEY)

    def _details(self, ill: list[Said], scope: dict[str, str], old: Incident | None = None) -> Details:
        began = [report.at - report.age for report in ill]
        return Details(
            scope=scope,
            category="durability",
            finding="durability",
            operations=("write",),
            side="server",
            first_failure_at=min(began if old is None else [old.first_failure_at, *began]),
            summary=self._summary(ill, scope),
        )

    def _severity(self, ill: list[Said]) -> tuple[Severity, str]:
        if any(report.spent > self._config.wal_budget_ratio for report in ill):
            return "page", BUDGET_REASON
        return "ticket", REASON

    def _scope(self, ill: list[Said]) -> dict[str, str]:
        """Return the narrowest scope that contains all unhealthy nodes: a node, a zone or the region."""
        zones = {report.zone for report in ill}
        if len(zones) > 1:
            return {"region": self._region}
        if len(ill) > 1:
            return {"zone": zones.pop()}
        return {"node": ill[0].node}

    def _summary(self, ill: list[Said], scope: dict[str, str]) -> str:
        worst = max(ill, key=lambda report: report.age)
        since = time_of_day(worst.at - worst.age)
        name = " ".join(f"{kind} {value}" for kind, value in scope.items())
        spent = max(report.spent for report in ill)
        return (
            f"{name}: the log of {len(ill)} storage node{'s' if len(ill) > 1 else ''} has not reached the archive since "
            f"{since} UTC ({worst.age:.0f} s); {100 * spent:.0f} % of the log's budget is spent, at 95 % writes are refused"
        )

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "said": list(self.said.values()),
            "well_since": self.well_since,
            "answered": self.answered,
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.said = {report.node: report for report in msgspec.convert(state["said"], list[Said])}
        self.well_since = state["well_since"]
        self.answered = state.get("answered", {})


def _wider(old: dict[str, str], new: dict[str, str], zone_of: dict[str, str], region: str) -> dict[str, str]:
    """Return the narrowest scope that contains both, since an open incident's scope never narrows."""
    if old == new or "region" in old:
        return old
    zones = {zone_of.get(scope.get("node", ""), scope.get("zone", "")) for scope in (old, new)}
    if "region" in new or len(zones) > 1:
        return {"region": region}
    return {"zone": zones.pop()}
