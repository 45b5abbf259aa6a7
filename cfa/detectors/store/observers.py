"""Track which canary hosts (observers) are trusted (pure).

A host becomes untrusted ("recused" in stored fields) when its self-check fails, or when it reports failures that
another host in its zone does not see. Its results are still stored, but not used.
"""

from dataclasses import dataclass

import numpy as np

from cfa.detectors.store.scan import Explanation
from cfa.statistics.attempts import Rows
from cfa.statistics.cube import Cube
from fivenines_core.wire.series import Health

LONE_WITNESS = "lone_witness"
LONE_FAILURES_AT_LEAST = 5
CONFIRMED_SHARE = 0.2
"""Another host in the zone contradicts a failing host if its failure ratio is below this fraction of that host's."""

BELIEVED_AGAIN_SECONDS = 20.0
BELIEVED_AGAIN_SUCCESSES = 46
"""A contradicted host is trusted again after this long with this many successes and no failure: ln(1/1 %) / 10 %."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Recused:
    """A canary host whose results are not used, since when and why; ``itself`` is true if its self-check failed."""

    host: str
    zone: str
    since: float
    reasons: tuple[str, ...]
    itself: bool


class Witnesses:
    """The zone, last report time and trust status of each canary host."""

    def __init__(self) -> None:
        self.recused: dict[str, Recused] = {}
        self.zones: dict[str, str] = {}
        self.heard_at: dict[str, float] = {}
        self.returned_at: dict[str, float] = {}

    def hear(self, host: str, zone: str, at: float) -> None:
        """Record that a canary host has reported."""
        self.zones[host], self.heard_at[host] = zone, at

    def health(self, health: Health, at: float) -> bool:
        """Apply a host's self-check result; return True if the host has just become untrusted."""
        known = self.recused.get(health.host)
        if health.recused:
            since = known.since if known is not None else at
            self.recused[health.host] = Recused(
                host=health.host, zone=health.zone, since=since, reasons=health.reasons, itself=True
            )
            return known is None
        if known is not None and known.itself:
            self._return(health.host, at)
        return False

    def contradicted(self, cube: Cube, rows: Rows, explanation: Explanation) -> bool:
        """Return whether another trusted host in the same zone succeeded while the explanation's host failed."""
        host = cube.nodes[explanation.node][1][0]
        zone = self.zones.get(host)
        if explanation.failures < LONE_FAILURES_AT_LEAST:
            return False
        others = [h for h, z in self.zones.items() if z == zone and h != host and h not in self.recused]
        failure_ratio = explanation.failures / explanation.attempts
        for other in others:
            host_rows = rows.compress(cube.covered(cube.node(("observer", (other,))), rows["place"]))
            bad, good = int(host_rows["bad"].sum()), int(host_rows["good"].sum())
            if good >= LONE_FAILURES_AT_LEAST and bad / (bad + good) < CONFIRMED_SHARE * failure_ratio:
                return True
        return False

    def recuse(self, host: str, at: float) -> None:
        """Mark a host as untrusted because no other host confirms its failures."""
        self.recused[host] = Recused(
            host=host, zone=self.zones.get(host, ""), since=at, reasons=(LONE_WITNESS,), itself=False
        )

    def readmit(self, cube: Cube, rows: Rows, at: float) -> list[str]:
        """Trust contradicted hosts again once they have gone long enough without a failure, and return their names."""
        readmitted = []
        for host in [h for h, r in self.recused.items() if not r.itself]:
            host_rows = rows.compress(cube.covered(cube.node(("observer", (host,))), rows["place"]))
            recent = host_rows.compress(host_rows["received"] >= at - BELIEVED_AGAIN_SECONDS)
            if not recent["bad"].any() and int(recent["good"].sum()) >= BELIEVED_AGAIN_SUCCESSES:
                self._return(host, at)
                readmitted.append(host)
        return readmitted

    def _return(self, host: str, at: float) -> None:
        del self.recused[host]
        self.returned_at[host] = at

    def believes(self, host: str, received: float) -> bool:
        """Return whether a result counts: its host must be trusted, and must have been so when it was ``received``."""
        return host not in self.recused and received > self.returned_at.get(host, 0.0)

    def believed(self, cube: Cube, rows: Rows) -> Rows:
        """Return only the rows that count, as defined by :meth:`believes`."""
        for host in sorted({*self.recused, *self.returned_at}):
            node, until = cube.node(("observer", (host,))), self.returned_at.get(host, 0.0)
            if node >= 0 and len(rows):
                doubted = rows["received"] <= (np.inf if host in self.recused else until)
                rows = rows.compress(~(doubted & cube.covered(node, rows["place"]))) if doubted.any() else rows
        return rows

    def view(self) -> list[dict[str, object]]:
        """Return the untrusted hosts, for the status API's ``recused`` field."""
        return [
            {"host": r.host, "zone": r.zone, "since": r.since, "reasons": list(r.reasons)}
            for _, r in sorted(self.recused.items())
        ]
