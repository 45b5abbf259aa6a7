"""Hold everything that the canary detector needs for one evaluation, with helpers to query it (pure).

The canary detector opens incidents when probes fail. Each time it runs, the evaluator hands it a read-only
:class:`EvaluationContext` with the recent probe results, the statistics and the servers' own reports.

In the code, ``node`` is a scope's index in the cube, and ``side`` is read or write. A scope's evidence builds up over
time, so it can also reveal a *slow burn*: a failure ratio that exceeds the objective, but is too low to show in a minute.
"""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from math import log
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import KINDS, SCAN_WINDOW_SECONDS
from cfa.detectors.diagnosis.request_outcomes import RequestOutcomes
from cfa.detectors.diagnosis.server_view import ServersView
from cfa.dynamodb.probes.scan import ScopeScan
from cfa.statistics.attempts import FailedAttempt, Rows
from cfa.statistics.cube import SIDES, Cube
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import Severity

REPORT_DELAY_SECONDS = 2.0
"""The time after a first failure by which all live canaries have reported; successes come in one-second batches."""

MIN_MISSED_ATTEMPTS = 5.0
"""A host counts as absent once this many of its expected attempts are missing (probability by chance: e^-5 < 1 %)."""

SLOW_BURN_KINDS = frozenset(name for name, kind in KINDS.items() if kind.pages) - {"path"}
"""The scope kinds checked for slow burns. A network path (kind ``path``) has too few attempts for that."""

BURN_SEVERITIES: tuple[Severity | None, ...] = (None, "ticket", "page")


class _BurningScope(NamedTuple):
    node: int
    side: int
    score: float
    """The log evidence minus ln(number of scopes of its kind), since one of many scopes may look bad by chance."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EvaluationContext:
    """The inputs of one evaluation of the canary detector.

    * ``at``: the time of the evaluation.
    * ``since``: the start of the period that the scan covers.
    * ``cube``: the index of all scopes.
    * ``rows``: the recent attempts of trusted canary hosts.
    * ``failures``: the details of individual failed attempts.
    * ``log_evidence``: the logarithm of the evidence, by scope and side.
    * ``change_point``: returns when a scope and side began to fail, and the failures and successes since.
    * ``failing_since``: returns an earlier start for a failure if results that arrived late show one.
    * ``log_threshold``: the log evidence needed for an alarm; it is lowered when several scopes fail together.
    * ``alone_log_threshold``: the same threshold before it is lowered.
    * ``burn_levels``: indices into ``BURN_SEVERITIES`` by scope and side, or None if burn-rate rules are off.
    * ``updates_per_year``: the rate at which the evidence is updated, summed over all scopes.
    * ``allowed``: returns the failure ratio that a scope's objective allows.
    * ``allowed_by_default``: the allowed failure ratio that the scan uses.
    * ``servers``: the servers' own metrics.
    * ``request_outcomes``: the routers' reports on what became of failed requests.
    * ``untrusted_hosts``: the canary hosts whose results are ignored.
    * ``silent_zones``: the zones whose canaries have stopped reporting.
    * ``lone_endpoints``: the endpoints that only one of the reporting zones is configured to probe.
    * ``inventory``: the services, with the rates of their planned probes.
    """

    at: float
    since: float
    cube: Cube
    rows: Rows
    failures: list[FailedAttempt]
    log_evidence: NDArray[np.float64]
    change_point: Callable[[int, int], tuple[float, int, int]]
    failing_since: Callable[[int, float, NDArray[np.float64]], float]
    log_threshold: float
    alone_log_threshold: float
    burn_levels: NDArray[np.int8] | None = None
    updates_per_year: float
    allowed: Callable[[int], float]
    allowed_by_default: float
    servers: ServersView
    request_outcomes: RequestOutcomes
    untrusted_hosts: tuple[str, ...]
    silent_zones: tuple[str, ...]
    lone_endpoints: tuple[str, ...] = ()
    inventory: Inventory
    blamed: tuple[int, ...]
    """The scopes of the open or closed incidents that had a failure in the last minute.

    The servers' own request counts (``servers``) are kept for a minute, so they may still include errors from these
    scopes. This list allows those errors to be left out when the servers are assessed for an unrelated incident.
    """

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
        """Return a scope's log evidence for ``side``, or the higher of reads and writes if ``side`` is None."""
        by_side = self.log_evidence[node]
        return float(by_side.max() if side is None else by_side[SIDES.index(side)])

    def burn_rule(self, node: int, side: str | None) -> Severity | None:
        """Return the severity of the burn-rate rules that a scope meets on ``side``, or on either side if None."""
        if self.burn_levels is None or node >= len(self.burn_levels):
            return None
        by_side = self.burn_levels[node]
        return BURN_SEVERITIES[int(by_side.max() if side is None else by_side[SIDES.index(side)])]

    def worst_burn_rule_match(self) -> tuple[int, str] | None:
        """Return the scope and side that meet the most severe burn-rate rule, or None. The score breaks ties."""
        if self.burn_levels is None or not self.burn_levels.any():
            return None
        levels = self.burn_levels
        # Of equals, the first scope wins, and its writes before its reads.
        matches = sorted(self._slow_burn_candidates(levels > 0), key=lambda match: (match.node, -match.side))
        worst = max(matches, key=lambda match: (levels[match.node, match.side], match.score), default=None)
        return None if worst is None else (worst.node, SIDES[worst.side])

    def strongest_slow_burn(self) -> tuple[int, str] | None:
        """Return the scope and side with the strongest evidence above the threshold, or None."""
        matches = self._slow_burn_candidates(self.log_evidence >= self.log_threshold)
        best = max(matches, key=lambda match: match.score, default=None)
        return None if best is None else (best.node, SIDES[best.side])

    def _slow_burn_candidates(self, is_selected: NDArray[np.bool_]) -> Iterator[_BurningScope]:
        """Yield the scopes and sides of a ``[node, side]`` mask whose kind is checked for slow burns."""
        for node, side in np.argwhere(is_selected).tolist():
            kind, _ = self.cube.nodes[node]
            if kind in SLOW_BURN_KINDS:
                scopes_of_kind = sum(other_kind == kind for other_kind, _ in self.cube.nodes)
                yield _BurningScope(node, side, float(self.log_evidence[node, side]) - log(scopes_of_kind))

    def build_scan(self, explained: NDArray[np.bool_], favoured: Collection[int] = ()) -> ScopeScan | None:
        """Return a scan of the attempts since ``since`` without the ``explained`` rows, or None if none failed.

        Confirmation probes are extra probes sent after a failure. If at least half of them fail, the outage is taken to
        be complete, and they are included because they locate it sooner than scheduled probes would. Otherwise they are
        left out. In a partial outage they would bias the scan, because they pile up where the failure was first seen
        and leave too few attempts elsewhere.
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
        path_indices, inverse = np.unique(rows["place"], return_inverse=True)
        bad = np.bincount(inverse, rows["bad"]).astype(np.int64)
        good = np.bincount(inverse, rows["good"]).astype(np.int64)
        failed_at = rows["at"][rows["bad"] > 0]
        while_failing = (rows["at"] >= failed_at.min()) & (rows["at"] <= failed_at.max())
        return ScopeScan(
            self.cube,
            path_indices,
            bad,
            bad + good,
            allowed=self.allowed_by_default,
            attempts_while_failing=np.bincount(inverse, (rows["good"] + rows["bad"]) * while_failing).astype(np.int64),
            favoured=favoured,
            excluded_kinds=excluded_kinds,
            lone_endpoints=self.lone_endpoints,
        )

    def _sole_observer_kinds(self, rows: Rows) -> tuple[str, ...]:
        """Return the scope kinds that the scan must not blame because there are no other canaries to compare with.

        The scan can blame the canaries themselves: one host (``observer``) or one zone's hosts (``observer_zone``).
        Blaming them is unjustified if no other host or zone has reported since the failures began. For example, when
        two of three zones lose power, only the third zone's canaries remain. Most of their probes fail, but the fault
        is the service's.
        """
        began = float(rows["at"][rows["bad"] > 0].min())
        if self.at - began < REPORT_DELAY_SECONDS:
            return ()
        zones: list[str] = []
        for zone in self._reporting_zones(rows, began):
            if zones and zone != zones[0]:
                return ()
            zones.append(zone)
        # ``zones`` has an entry for each host. Several hosts of one zone can still be compared with each other.
        return ("observer_zone",) if len(zones) > 1 else ("observer_zone", "observer")

    def _reporting_zones(self, rows: Rows, began: float) -> Iterator[str]:
        """Yield the zone of each host that has reported since ``began`` and was running during most of the failures.

        A single report is not enough. Zones do not lose or regain power at the same instant, so a host may report the
        first or last moment of an outage without having seen the rest.
        """
        hosts = self.cube.observer.take(rows["place"])
        zone_of_host = [zone for _name, zone in self.cube.observer_indices]
        failed = rows["at"][rows["bad"] > 0]
        # Successes carry the start of their second as their time, and are sent when that second ends. A host that
        # reported the second in which the failures began was therefore still running after they began.
        reporting = np.flatnonzero(np.bincount(hosts[rows["at"] >= int(began)])).tolist()
        return (zone_of_host[n] for n in reporting if not self._missed_most(rows.compress(hosts == n), failed))

    def _missed_most(self, host_rows: Rows, failed: NDArray[np.float64]) -> bool:
        """Return whether the host was absent at most of the ``failed`` times.

        A host is absent during a gap in its reports that is too long to be chance, given how often it probes.
        """
        report_times = np.append(np.sort(host_rows["received"]), self.at)
        gaps = np.diff(report_times)
        # The host's attempts per second while it was reporting, which leaves out the long gaps.
        reporting_seconds = max(1.0, float(gaps[gaps < REPORT_DELAY_SECONDS].sum()))
        rate = float(host_rows["good"].sum() + host_rows["bad"].sum()) / reporting_seconds
        silent = (gaps >= REPORT_DELAY_SECONDS) & (rate * gaps >= MIN_MISSED_ATTEMPTS)
        # For each failure, the index of the gap in which it lies.
        within = np.searchsorted(report_times, failed, side="right") - 1
        missed = (within >= 0) & (within < len(gaps)) & silent[np.clip(within, 0, len(gaps) - 1)]
        return bool(missed.sum() > len(failed) / 2)
