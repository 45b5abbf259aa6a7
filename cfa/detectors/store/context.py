"""Bundle the inputs for one evaluation of the canary detector, and set up its scan (pure).

The evaluator builds a context from the trusted hosts' recent attempts, the accumulated evidence and the server reports.
A node is a scope such as a zone or an endpoint (see :mod:`cfa.statistics.cube`), and a side is read or write.
"""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from math import log

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import KINDS, SCAN_WINDOW_SECONDS
from cfa.detectors.store.request_outcomes import RequestOutcomes
from cfa.detectors.store.scan import ScopeScan
from cfa.detectors.store.server_view import ServersView
from cfa.incidents.incident import Severity
from cfa.statistics.attempts import FailedAttempt, Rows
from cfa.statistics.cube import SIDES, Cube

REPORT_DELAY_SECONDS = 2.0
"""The time after a first failure by which all live canaries have reported; successes come in one-second batches."""

MIN_MISSED_ATTEMPTS = 5.0
"""A host counts as absent once this many of its expected attempts are missing (probability by chance: e^-5 < 1 %)."""

SLOW_BURN_KINDS = frozenset(name for name, kind in KINDS.items() if kind.pages) - {"path"}
"""The scope kinds checked for burns too slow to show in one minute; a network path has too few attempts for that."""

BURN_SEVERITIES: tuple[Severity | None, ...] = (None, "ticket", "page")


@dataclass(frozen=True, slots=True, kw_only=True)
class EvaluationContext:
    """The data that the canary detector sees at time ``at``; the scan covers attempts from ``since`` on.

    ``change`` returns the estimated change point of a node and side. ``log_threshold`` is the evidence threshold,
    lowered when nodes fail together (:func:`cfa.statistics.evidence.shared_threshold`); ``alone_log_threshold`` is not lowered.
    ``burning`` is the result of :func:`cfa.statistics.burn_rate.burn_rate_severities` if burn-rate rules are enabled. ``joins``
    holds the routers' reports on failed requests, ``recused`` the untrusted hosts, and ``silent`` the zones whose
    canaries have stopped reporting.
    """

    at: float
    since: float
    region: str
    cube: Cube
    rows: Rows
    failures: list[FailedAttempt]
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
    joins: RequestOutcomes
    recused: tuple[str, ...]
    silent: tuple[str, ...]
    blamed: tuple[int, ...]
    """The nodes of incidents whose failures are recent enough to be included in the servers' counts."""

    def received_since(self, at: float) -> Rows:
        """Return the rows that arrived at or after ``at``; rows are stored in order of arrival."""
        return self.rows[int(np.searchsorted(self.rows["received"], at)) :]

    @property
    def recent_rows(self) -> Rows:
        """The rows that arrived in the last minute."""
        return self.received_since(self.at - SCAN_WINDOW_SECONDS)

    @property
    def region_rate(self) -> float:
        """The scheduled attempts per second of all trusted canaries over the last minute."""
        rows = self.recent_rows
        rows = rows.compress(~rows["confirm"])
        if not len(rows):
            return 0.0
        seconds = min(SCAN_WINDOW_SECONDS, max(5.0, self.at - float(rows["received"][0])))
        return float(rows["good"].sum() + rows["bad"].sum()) / seconds

    def evidence_of(self, node: int, side: str | None) -> float:
        """Return a node's log evidence (ln M) for ``side``, or the higher of both sides if that is None."""
        both = self.log_evidence[node]
        return float(both.max() if side is None else both[SIDES.index(side)])

    def burn_rule(self, node: int, side: str | None) -> Severity | None:
        """Return the severity of the burn-rate rules that a node meets on ``side``, or on either side if None."""
        if self.burning is None or node >= len(self.burning):
            return None
        both = self.burning[node]
        return BURN_SEVERITIES[int(both.max() if side is None else both[SIDES.index(side)])]

    def worst_burn_rule_match(self) -> tuple[int, str] | None:
        """Return the node and side that meets the most severe burn-rate rule, or None.

        Ties go to the highest evidence minus the penalty for naming the node.
        """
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
            if families[node] in SLOW_BURN_KINDS
        ]
        _, _, node, side = max(met, default=(0, 0.0, 1, 0))
        return None if node > 0 else (-node, SIDES[side])

    def strongest_slow_burn(self) -> tuple[int, str] | None:
        """Return the node and side above the threshold with the most evidence minus naming penalty, or None.

        This finds burns too slow to show in one minute. Only scope kinds that may page are considered.
        """
        best: tuple[float, int, int] | None = None
        for node, side in np.argwhere(self.log_evidence >= self.log_threshold).tolist():
            kind = self.cube.nodes[node][0]
            if kind not in SLOW_BURN_KINDS:
                continue
            peers = sum(family == kind for family, _ in self.cube.nodes)
            score = float(self.log_evidence[node, side]) - log(peers)
            if best is None or score > best[0]:
                best = (score, node, side)
        return None if best is None else (best[1], SIDES[best[2]])

    def build_scan(self, explained: NDArray[np.bool_], favoured: Collection[int] = ()) -> ScopeScan | None:
        """Return a scan of the attempts since ``since`` without the ``explained`` rows, or None if none failed.

        Confirmation probes are included only if at least half of them fail. They locate a hard fault sooner than the
        schedule would. For a partial fault they would bias the scan, by piling up attempts where the failure was first
        seen and leaving too few elsewhere to support a narrower scope.
        """
        rows = self.rows.compress(~explained & (self.rows["at"] >= self.since))
        confirmations = rows[rows["confirm"]]
        if confirmations["bad"].sum() < confirmations["good"].sum():
            rows = rows.compress(~rows["confirm"])
        if not len(rows) or not rows["bad"].any():
            return None
        excluded_kinds = self._sole_observer_kinds(rows)
        if excluded_kinds:  # other hosts' earlier successes say nothing about what they would see now
            rows = rows.compress(rows["at"] >= rows["at"][rows["bad"] > 0].min())
        places, inverse = np.unique(rows["place"], return_inverse=True)
        bad = np.bincount(inverse, rows["bad"]).astype(np.int64)
        good = np.bincount(inverse, rows["good"]).astype(np.int64)
        failed_at = rows["at"][rows["bad"] > 0]
        meanwhile = (rows["at"] >= failed_at.min()) & (rows["at"] <= failed_at.max())
        return ScopeScan(
            self.cube,
            places,
            bad,
            bad + good,
            allowed=self.allowed_by_default,
            meanwhile=np.bincount(inverse, (rows["good"] + rows["bad"]) * meanwhile).astype(np.int64),
            favoured=favoured,
            excluded_kinds=excluded_kinds,
        )

    def _sole_observer_kinds(self, rows: Rows) -> tuple[str, ...]:
        """Return the observer kinds (zone, host) of which only one has reported since the failures began.

        The scan must not blame such an observer, because its failures may just as well be the service's. When two zones
        of three lose power, only the third zone's canaries remain, and most of their probes fail.
        """
        began = float(rows["at"][rows["bad"] > 0].min())
        if self.at - began < REPORT_DELAY_SECONDS:
            return ()
        zones: list[str] = []
        for zone in self._reporting_zones(rows, began):
            if zones and zone != zones[0]:
                return ()
            zones.append(zone)
        return ("observer_zone",) if len(zones) > 1 else ("observer_zone", "observer")

    def _reporting_zones(self, rows: Rows, began: float) -> Iterator[str]:
        """Yield the zone of each host that has reported since ``began`` and was present for most of the failures.

        Two zones do not lose or regain power in the same instant, so a canary may report the first or last moment of an
        outage without having seen the rest.
        """
        hosts, known = self.cube.observer.take(rows["place"]), list(self.cube.observer_indices)
        failed = rows["at"][rows["bad"] > 0]
        # Successes are dated by their second and sent when it ends, so a host that reported that second was alive at
        # its end.
        reporting = np.flatnonzero(np.bincount(hosts[rows["at"] >= int(began)])).tolist()
        return (known[n][1] for n in reporting if not self._missed_most(rows.compress(hosts == n), failed))

    def _missed_most(self, host_rows: Rows, failed: NDArray[np.float64]) -> bool:
        """Return whether most ``failed`` times fall into gaps in a host's reports too long to be chance at its rate."""
        report_times = np.append(np.sort(host_rows["received"]), self.at)
        gaps = np.diff(report_times)
        rate = float(host_rows["good"].sum() + host_rows["bad"].sum()) / max(
            1.0, float(gaps[gaps < REPORT_DELAY_SECONDS].sum())
        )
        silent = (gaps >= REPORT_DELAY_SECONDS) & (rate * gaps >= MIN_MISSED_ATTEMPTS)
        within = np.searchsorted(report_times, failed, side="right") - 1
        missed = (within >= 0) & (within < len(gaps)) & silent[np.clip(within, 0, len(gaps) - 1)]
        return bool(missed.sum() > len(failed) / 2)
