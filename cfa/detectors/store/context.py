"""What one evaluation looks at, gathered once: believed rows, evidence, servers and rates at one moment (pure)."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from math import log

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import KINDS, SCAN_WINDOW_SECONDS
from cfa.detectors.store.joins import Joins
from cfa.detectors.store.scan import Scan
from cfa.detectors.store.server_view import ServersView
from cfa.incidents.incident import Severity
from cfa.statistics.attempts import Failure, Rows
from cfa.statistics.cube import SIDES, Cube

HEARD_SECONDS = 2.0
"""Successes come in one-second batches: so long after the first failure the others have been heard, if they are there."""

MISSED_AT_LEAST = 5.0
"""A witness of whom so many attempts should have been heard meanwhile, and none was, is gone (by chance: e^-5, under 1 %)."""

SLOWLY = frozenset(name for name, kind in KINDS.items() if kind.pages) - {"path"}
"""What may burn so slowly that no single minute shows it; of a path, too few attempts would say so."""

BURN_SEVERITIES: tuple[Severity | None, ...] = (None, "ticket", "page")


@dataclass(frozen=True, slots=True, kw_only=True)
class Scene:
    """The moment ``at``; ``since`` is where the scan begins; ``change`` dates the change of a node and side.

    ``log_threshold`` is what a node needs now, with what others lend it (:func:`cfa.statistics.evidence.lent`); ``alone_log_threshold``
    without. ``burning``: :func:`cfa.statistics.burn_rate.severities`, where those rules are wanted.
    """

    at: float
    since: float
    region: str
    cube: Cube
    rows: Rows
    failures: list[Failure]
    log_evidence: NDArray[np.float64]
    change: Callable[[int, int], tuple[float, int, int]]
    failing_since: Callable[[int, float, NDArray[np.float64]], float]
    log_threshold: float
    alone_log_threshold: float
    burning: NDArray[np.int8] | None = None
    updates_per_year: float
    allowed: Callable[[int], float]
    allowed_by_default: float
    servers: ServersView
    joins: Joins
    recused: tuple[str, ...]
    silent: tuple[str, ...]
    blamed: tuple[int, ...]
    """The nodes of the incidents whose failures are so recent that they are among the servers' counts."""

    def received_since(self, at: float) -> Rows:
        """Rows that arrived at or after ``at``: they are in the order of arrival."""
        return self.rows[int(np.searchsorted(self.rows["received"], at)) :]

    @property
    def lately(self) -> Rows:
        """Rows of the last minute by arrival."""
        return self.received_since(self.at - SCAN_WINDOW_SECONDS)

    @property
    def region_rate(self) -> float:
        """Attempts a second over the last minute, all believed canaries together."""
        rows = self.lately
        rows = rows.compress(~rows["confirm"])
        if not len(rows):
            return 0.0
        seconds = min(SCAN_WINDOW_SECONDS, max(5.0, self.at - float(rows["received"][0])))
        return float(rows["good"].sum() + rows["bad"].sum()) / seconds

    def evidence_of(self, node: int, side: str | None) -> float:
        """The logarithm of M of a node, the stronger of its sides unless one is named."""
        both = self.log_evidence[node]
        return float(both.max() if side is None else both[SIDES.index(side)])

    def burn_rule(self, node: int, side: str | None) -> Severity | None:
        """The severity of the burn-rate rules that a node meets, of either side unless one is named."""
        if self.burning is None or node >= len(self.burning):
            return None
        both = self.burning[node]
        return BURN_SEVERITIES[int(both.max() if side is None else both[SIDES.index(side)])]

    def burn_rate(self) -> tuple[int, str] | None:
        """The node and side that meets the gravest burn-rate rule, with the most evidence less the cost of its name; or None."""
        if self.burning is None or not self.burning.any():
            return None
        families = [family for family, _ in self.cube.nodes]
        met = [
            (
                int(self.burning[node, side]),
                float(self.log_evidence[node, side]) - log(families.count(families[node])),
                -node,
                side,
            )
            for node, side in np.argwhere(self.burning > 0).tolist()
            if families[node] in SLOWLY
        ]
        _, _, node, side = max(met, default=(0, 0.0, 1, 0))
        return None if node > 0 else (-node, SIDES[side])

    def slow_burn(self) -> tuple[int, str] | None:
        """The node and side with the most evidence above the threshold, less what it costs to name it; or None.

        For burns so slow that a minute shows nothing. Only what may page is asked: witnesses and operations are not.
        """
        best: tuple[float, int, int] | None = None
        for node, side in np.argwhere(self.log_evidence >= self.log_threshold).tolist():
            kind = self.cube.nodes[node][0]
            if kind not in SLOWLY:
                continue
            peers = sum(family == kind for family, _ in self.cube.nodes)
            worth = float(self.log_evidence[node, side]) - log(peers)
            if best is None or worth > best[0]:
                best = (worth, node, side)
        return None if best is None else (best[1], SIDES[best[2]])

    def scan(self, explained: NDArray[np.bool_], favoured: Collection[int] = ()) -> Scan | None:
        """A scan of what was asked after ``since``, without the ``explained`` rows; None when nothing failed.

        What was asked because of a failure shows where a hard fault is before the plan comes round. Of a partial one it would
        show where was looked: many attempts there and few beside it, so that nothing beside it could speak for a narrower scope.
        """
        rows = self.rows.compress(~explained & (self.rows["at"] >= self.since))
        looks = rows[rows["confirm"]]
        if looks["bad"].sum() < looks["good"].sum():
            rows = rows.compress(~rows["confirm"])
        if not len(rows) or not rows["bad"].any():
            return None
        alone = self._heard_alone(rows)
        if alone:  # what the others saw before is no sign that they would see it well now
            rows = rows.compress(rows["at"] >= rows["at"][rows["bad"] > 0].min())
        places, inverse = np.unique(rows["place"], return_inverse=True)
        bad = np.bincount(inverse, rows["bad"]).astype(np.int64)
        good = np.bincount(inverse, rows["good"]).astype(np.int64)
        failed_at = rows["at"][rows["bad"] > 0]
        meanwhile = (rows["at"] >= failed_at.min()) & (rows["at"] <= failed_at.max())
        return Scan(
            self.cube,
            places,
            bad,
            bad + good,
            allowed=self.allowed_by_default,
            meanwhile=np.bincount(inverse, (rows["good"] + rows["bad"]) * meanwhile).astype(np.int64),
            favoured=favoured,
            unasked=alone,
        )

    def _heard_alone(self, rows: Rows) -> tuple[str, ...]:
        """Kinds of witnesses of which only one was heard since the failures began: its trouble may as well be the service's.

        When two zones of three lose their power, only the third one's canaries are left, and most of what they ask fails.
        """
        began = float(rows["at"][rows["bad"] > 0].min())
        if self.at - began < HEARD_SECONDS:
            return ()
        zones: list[str] = []
        for zone in self._still_heard(rows, began):
            if zones and zone != zones[0]:
                return ()
            zones.append(zone)
        return ("observer_zone",) if len(zones) > 1 else ("observer_zone", "observer")

    def _still_heard(self, rows: Rows, began: float) -> Iterator[str]:
        """The zone of each host that told of the time since ``began`` and was there for most of what failed.

        The power of two zones does not go in the same instant, nor come back in one: canaries that told of the first moment
        or of the last have not seen what lies between.
        """
        hosts, known = self.cube.witness.take(rows["place"]), list(self.cube.witnesses)
        failed = rows["at"][rows["bad"] > 0]
        # Successes are dated by their second, and told when it is over: whoever tells of that second was there at its end.
        told = np.flatnonzero(np.bincount(hosts[rows["at"] >= int(began)])).tolist()
        return (known[n][1] for n in told if not self._missed_most(rows.compress(hosts == n), failed))

    def _missed_most(self, told: Rows, failed: NDArray[np.float64]) -> bool:
        """Whether most of what ``failed`` lies where chance would hardly make a host so quiet that has ``told`` so much."""
        words = np.append(np.sort(told["received"]), self.at)
        gaps = np.diff(words)
        rate = float(told["good"].sum() + told["bad"].sum()) / max(1.0, float(gaps[gaps < HEARD_SECONDS].sum()))
        silent = (gaps >= HEARD_SECONDS) & (rate * gaps >= MISSED_AT_LEAST)
        within = np.searchsorted(words, failed, side="right") - 1
        missed = (within >= 0) & (within < len(gaps)) & silent[np.clip(within, 0, len(gaps) - 1)]
        return bool(missed.sum() > len(failed) / 2)
