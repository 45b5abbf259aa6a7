"""What is stored is in danger though no customer notices: storage nodes whose log does not reach the archive (pure).

An archive that stalls is invisible to every canary for hours, until the log's budget is spent and writes fail. The nodes say
how old their oldest unarchived entry is, and how much of the budget is spent: the first is a ticket, the second a page.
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
"""Nodes tell their gauges every ten seconds and do not cross a threshold together: the scope waits until all have spoken."""
OVER_SHARE = 0.5
"""It is over when no node is above this share of either threshold: a stall that comes and goes is one incident."""
OVER_SECONDS = 15.0
FORGET_SECONDS = 300.0
"""A node that has not been heard of for so long says nothing any more."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Said:
    """The last word of a node. ``since``: its entries wait longer than the threshold since then; None: they do not."""

    node: str
    zone: str
    at: float
    age: float
    spent: float
    since: float | None


class StalledArchive:
    """The detector over what the nodes said last."""

    key = KEY

    def __init__(self, region: str, config: DurabilityConfig) -> None:
        self._region, self._config = region, config
        self.said: dict[str, Said] = {}
        self.well_since: float | None = None
        self.answered: dict[str, Severity] = {}
        """Nodes whose trouble an operator has declared over, and how grave it was; until they are well, or graver."""

    def take(self, entry: FeedEntry) -> None:
        """Takes the gauges of every node in an entry."""
        for target in entry.targets:
            if not target.up or not target.gauges:
                continue
            age, spent = target.gauges.get(AGE, 0.0), target.gauges.get(BUDGET, 0.0)
            before = self.said.get(target.target)
            since = (before.since if before else None) or entry.received_at
            ill = age > self._config.unarchived_seconds or spent > self._config.wal_budget_ratio
            self.said[target.target] = Said(
                node=target.target,
                zone=target.zone,
                at=entry.received_at,
                age=age,
                spent=spent,
                since=since if ill else None,
            )

    def evaluate(self, at: float, old: Incident | None) -> Detection | None:
        """Whether it has begun, become wider or graver, or is over. ``old``: its open incident."""
        self.said = {name: said for name, said in self.said.items() if at - said.at < FORGET_SECONDS}
        ill = [said for said in self.said.values() if said.since is not None]
        if self.answered:
            ill = self._unanswered(ill)
        if old is not None:
            self.well_since = (self.well_since or at) if self._is_well() else None
            if self.well_since is None:
                return self._worse(old, ill, at) if ill else None
            is_over = at - self.well_since >= OVER_SECONDS
            return Detection(Signal.CLEAR, "recovered", at, key=KEY) if is_over else None
        begun = min((said.since for said in ill if said.since is not None), default=at)
        if not ill or at - begun < SETTLE_SECONDS:
            return None
        self.well_since = None
        severity, reason = self._severity(ill)
        return Detection(Signal(severity), reason, at, self._details(ill, self._scope(ill)), KEY)

    def _is_well(self) -> bool:
        limits = self._config
        return all(
            said.age <= OVER_SHARE * limits.unarchived_seconds and said.spent <= OVER_SHARE * limits.wal_budget_ratio
            for said in self.said.values()
        )

    def _unanswered(self, ill: list[Said]) -> list[Said]:
        self.answered = {said.node: self.answered[said.node] for said in ill if said.node in self.answered}
        return [said for said in ill if self.answered.get(said.node) not in ("page", self._severity([said])[0])]

    def resolved(self) -> None:
        """Over, until a node crosses a threshold anew."""
        self.answered = {s.node: self._severity([s])[0] for s in self.said.values() if s.since is not None}

    def _worse(self, old: Incident, ill: list[Said], at: float) -> Detection | None:
        """A ticket becomes a page when the budget is half spent, never the other way round; a wider scope is told."""
        zone_of = {said.node: said.zone for said in self.said.values()}
        scope = _wider(old.scope, self._scope(ill), zone_of, self._region)
        severity, reason = self._severity(ill)
        is_graver = severity == "page" and old.severity != "page"
        if scope == old.scope and not is_graver:
            return None
        signal, why = (Signal.PAGE, reason) if is_graver else (Signal.NEWS, "scope_wider")
        return Detection(signal, why, at, self._details(ill, scope, old), KEY)

    def _details(self, ill: list[Said], scope: dict[str, str], old: Incident | None = None) -> Details:
        began = [said.at - said.age for said in ill]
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
        if any(said.spent > self._config.wal_budget_ratio for said in ill):
            return "page", BUDGET_REASON
        return "ticket", REASON

    def _scope(self, ill: list[Said]) -> dict[str, str]:
        """One node, one zone, or all of the region: the narrowest that holds them all."""
        zones = {said.zone for said in ill}
        if len(zones) > 1:
            return {"region": self._region}
        if len(ill) > 1:
            return {"zone": zones.pop()}
        return {"node": ill[0].node}

    def _summary(self, ill: list[Said], scope: dict[str, str]) -> str:
        worst = max(ill, key=lambda said: said.age)
        since = time_of_day(worst.at - worst.age)
        name = " ".join(f"{kind} {value}" for kind, value in scope.items())
        spent = max(said.spent for said in ill)
        return (
            f"{name}: the log of {len(ill)} storage node{'s' if len(ill) > 1 else ''} has not reached the archive since "
            f"{since} UTC ({worst.age:.0f} s); {100 * spent:.0f} % of the log's budget is spent, at 95 % writes are refused"
        )

    def state(self) -> dict[str, Any]:
        """For the snapshot."""
        return {
            "said": list(self.said.values()),
            "well_since": self.well_since,
            "answered": self.answered,
        }

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.said = {said.node: said for said in msgspec.convert(state["said"], list[Said])}
        self.well_since = state["well_since"]
        self.answered = state.get("answered", {})


def _wider(old: dict[str, str], new: dict[str, str], zone_of: dict[str, str], region: str) -> dict[str, str]:
    """The narrowest scope that holds both; a scope never becomes narrower while the incident lasts."""
    if old == new or "region" in old:
        return old
    zones = {zone_of.get(scope.get("node", ""), scope.get("zone", "")) for scope in (old, new)}
    if "region" in new or len(zones) > 1:
        return {"region": region}
    return {"zone": zones.pop()}
