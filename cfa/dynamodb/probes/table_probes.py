"""The detector for probes of DynamoDB tables: it decides when to scan their failures, and whom to trust (pure).

A ``node`` is a scope's number in the cube. An *episode* here is a run of failed probes without a long pause.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import InitVar, dataclass
from typing import Any, ClassVar, TypedDict

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.config import CfaConfig
from cfa.config.policy import (
    BLIND_SECONDS,
    EPISODE_GAP_SECONDS,
    EVALUATION_SECONDS,
    SCAN_LEAD_SECONDS,
    SCAN_WINDOW_SECONDS,
    STABLE_PAGE_SECONDS,
    PageThresholds,
)
from cfa.detectors.diagnosis.request_outcomes import RequestOutcomes
from cfa.detectors.diagnosis.server_view import REMEMBERED_SECONDS, ServersView
from cfa.dynamodb.probes.affected_tables import may_be_located
from cfa.dynamodb.probes.alert import ProbeAlert
from cfa.dynamodb.probes.candidates import CandidateScope
from cfa.dynamodb.probes.context import EvaluationContext
from cfa.dynamodb.probes.detector import CanaryDetector
from cfa.dynamodb.probes.scan import Explanation, ScopeScan, affected_mask
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.statistics.attempts import Rows
from cfa.statistics.burn_rate import burn_rate_severities
from cfa.statistics.evidence import shared_threshold
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.observers import ObserverTrust
from fivenines_core.model.resources import is_check
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.series import FeedEntry

SUSPECT_SECONDS = 5.0
"""A scope without a failure for this long is unlikely to page soon."""
_PROGRESS = ("evaluated_at", "looked_at_sequence", "failed_at", "episode_at")


class _StoredTableProbes(TypedDict):
    """The parts of the state that hold times or names."""

    open: list[ProbeAlert]
    closed: list[ProbeAlert]
    candidates: list[tuple[int, CandidateScope]]
    evaluated_at: Timestamp
    failed_at: Timestamp | None
    episode_at: Timestamp | None


@dataclass(kw_only=True)
class TableProbeDetector:
    """Opens incidents from the evaluator's statistics. ``retract_host`` takes a host's recent probes out of them."""

    stored_type: ClassVar[Any] = _StoredTableProbes

    config: CfaConfig
    statistics: CanaryStatistics
    observers: ObserverTrust
    servers: ServersView
    request_outcomes: RequestOutcomes
    retract_host: Callable[[str], None]
    waiting_tables: Callable[[], list[Incident]]
    """Returns the incidents from tables' request counts whose page waits for the probes to locate the fault."""
    thresholds_for: InitVar[Callable[[Mapping[str, str]], PageThresholds]]
    evaluated_at: float = 0.0
    looked_at_sequence: int = 0
    """The sequence number of the newest failure at the last evaluation."""
    failed_at: float | None = None
    """The time of the latest failed probe."""
    episode_at: float | None = None
    """The start of the current episode. The scan looks back only a little further than this."""

    def __post_init__(self, thresholds_for: Callable[[Mapping[str, str]], PageThresholds]) -> None:
        """Start without alerts."""
        self.alerts = CanaryDetector(thresholds_for)

    def follow_episode(self, entry: FeedEntry) -> None:
        """Start or extend the episode. Call this after the statistics have ingested the canary's entry."""
        last_bad_at = self.statistics.last_bad_at
        if last_bad_at is None or last_bad_at == self.failed_at:
            return
        is_after_pause = self.failed_at is None or last_bad_at - self.failed_at > EPISODE_GAP_SECONDS
        if is_after_pause or self.episode_at is None:
            failures = (failure for reading in entry.readings for failure in reading.failures)
            self.episode_at = min((each.at for each in failures if not is_check(each.operation)), default=last_bad_at)
        self.failed_at = last_bad_at

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Find the scopes that explain recent probe failures, and open, update or close their incidents."""
        if not self._needs_evaluation(at):
            return []
        self.evaluated_at, self.looked_at_sequence = at, self.statistics.attempts.failed_sequence
        self.observers.readmit(self.statistics.cube, self.statistics.attempts.rows(), at)
        context = self._build_context(at)
        scan, explanations = self._explain(context)
        self.alerts.track_candidates(explanations, context)
        if self._distrust_lone_observers(explanations, context):
            context = self._build_context(at)
            scan, explanations = self._explain(context)
            self.alerts.track_candidates(explanations, context)
        events = self.alerts.evaluate(explanations, scan, context)
        events += self.alerts.page_for_tables(self.waiting_tables(), context)
        if any(event.event == "closed" for event in events):
            self._reset_after_close(at)
        return events

    def suspected_tables(self, at: float) -> set[str]:
        """Return the tables whose probes are failing in a blamed scope that has not paged."""
        blamed = {node: each.alert for node, each in self.alerts.candidates.items()}
        blamed |= {alert.node: alert for alert in self.alerts.open}
        return {
            self.statistics.cube.paths[place].resource
            for alert in blamed.values()
            if not alert.paged and at - alert.tally.last_failure_received < SUSPECT_SECONDS
            for place in alert.tally.failed_places
        }

    def may_locate(self, tables: Incident) -> bool:
        """Return whether failing probes that have not paged may yet explain an incident from tables' request counts."""
        cube = self.statistics.cube
        rows = self._trusted_rows()
        for alert in self.alerts.open:
            if alert.paged:
                rows = rows.compress(~affected_mask(cube, rows["place"], alert.node, alert.connection, alert.side))
        return may_be_located(tables, cube, rows)

    def worsenings(self, incident: Incident) -> list[TotalFailure]:
        """Return one item if an incident has got much worse since it paged for ``waiting_tables``, and otherwise none.

        Triage knows a worsening as a further check that is down, so this one takes that form, under the name "probes".
        """
        for alert in self.alerts.open:
            if alert.worse_at is not None and alert.incident is not None and alert.incident.id == incident.id:
                return [TotalFailure("probes", since=alert.worse_at, worked_at=alert.worse_at, has_lasted=True)]
        return []

    def _trusted_rows(self) -> Rows:
        statistics = self.statistics
        return self.observers.trusted_rows(statistics.cube, statistics.without_checks(statistics.attempts.rows()))

    def _needs_evaluation(self, at: float) -> bool:
        """Return whether an evaluation is due and could change something: it is costly, so healthy periods skip it."""
        if at - self.evaluated_at < EVALUATION_SECONDS:
            return False
        # A host that its peers contradicted, rather than its own self-check (``itself``), regains trust only in an
        # evaluation.
        if self.alerts.open or any(not r.itself for r in self.observers.untrusted.values()):
            return True
        if self.failed_at is None or at - self.failed_at > SCAN_WINDOW_SECONDS:
            return False
        log_evidence = self.statistics.evidence.log_evidence()
        has_enough_evidence = bool((log_evidence >= shared_threshold(log_evidence, self._threshold())).any())
        return has_enough_evidence or self.statistics.attempts.failed_sequence > self.looked_at_sequence

    def _build_context(self, at: float) -> EvaluationContext:
        """Collect the read-only inputs that the canary detector needs for one evaluation."""
        statistics = self.statistics
        episode_start = self.episode_at if self.episode_at is not None else at
        silent = self._silent_zones(at)
        return EvaluationContext(
            at=at,
            since=max(at - SCAN_WINDOW_SECONDS, episode_start - SCAN_LEAD_SECONDS),
            cube=statistics.cube,
            rows=self._trusted_rows(),
            failures=[f for f in statistics.attempts.failures if self.observers.is_trusted(f.host, f.received)],
            log_evidence=statistics.evidence.log_evidence(),
            change_point=statistics.evidence.change_point,
            failing_since=statistics.windows.failing_since,
            log_threshold=shared_threshold(self.statistics.evidence.log_evidence(), self._threshold()),
            alone_log_threshold=self._threshold(),
            burn_levels=self._burn_severities(),
            updates_per_year=statistics.evidence.updates_per_year(),
            allowed=statistics.allowed,
            allowed_by_default=statistics.objective.allowed(),
            servers=self.servers,
            request_outcomes=self.request_outcomes,
            untrusted_hosts=tuple(sorted(self.observers.untrusted)),
            silent_zones=silent,
            lone_endpoints=self.config.inventory.lone_endpoints({*self.observers.zones.values()} - {*silent}),
            inventory=self.config.inventory,
            blamed=tuple(
                alert.node
                for alert in (*self.alerts.open, *self.alerts.closed)
                if alert.tally.last_failure_at > at - REMEMBERED_SECONDS
            ),
        )

    def _burn_severities(self) -> NDArray[np.int8] | None:
        """Return, for each scope, the severity of the burn-rate rules that it meets; None without rules or scopes."""
        rules, allowed = self.config.burn_rates, np.array(self.statistics.allowed_by_node)
        return burn_rate_severities(self.statistics.windows, allowed, rules) if rules and len(allowed) else None

    def _threshold(self) -> float:
        """Return the evidence (a log likelihood ratio) that a scope needs, given the tolerated rate of false pages."""
        return self.statistics.evidence.log_threshold(self.config.false_pages_each)

    def _silent_zones(self, at: float) -> tuple[str, ...]:
        """Return the zones in which all canaries have stopped reporting."""
        last_report_at: dict[str, float] = {}
        for host, zone in self.observers.zones.items():
            last_report_at[zone] = max(last_report_at.get(zone, 0.0), self.observers.last_seen_at[host])
        return tuple(sorted(zone for zone, last_at in last_report_at.items() if last_at < at - BLIND_SECONDS / 3))

    def _explain(self, context: EvaluationContext) -> tuple[ScopeScan | None, tuple[Explanation, ...]]:
        """Run the scan, and return it with the scopes that it chose as explanations of the failures."""
        scan = context.build_scan(self.alerts.closed_alert_mask(context), self.alerts.favoured)
        return scan, () if scan is None else scan.explain()

    def _distrust_lone_observers(self, explanations: tuple[Explanation, ...], context: EvaluationContext) -> bool:
        """Distrust each host that alone sees failures while a peer finds the same targets healthy.

        Return whether any host was distrusted.
        """
        distrusted = False
        for explanation in explanations:
            stable = explanation.kind == "observer" and self.alerts.is_stable(
                explanation.node, context.at, STABLE_PAGE_SECONDS
            )
            recent_rows = context.rows.compress(context.rows["at"] >= context.since)
            if stable and self.observers.is_contradicted(
                self.statistics.cube, recent_rows, explanation.node, explanation.failures, explanation.attempts
            ):
                _kind, (host,) = self.statistics.cube.nodes[explanation.node]
                self.observers.mark_untrusted(host, context.at)
                self.retract_host(host)
                distrusted = True
        return distrusted

    def _reset_after_close(self, at: float) -> None:
        """Reset the evidence after an incident has closed, and end the failure episode if none is left open."""
        keep = np.zeros(self.statistics.evidence.size, np.bool_)
        keep[[alert.node for alert in self.alerts.open]] = True
        self.statistics.evidence.reset(keep)
        if not self.alerts.open:
            rows = self._build_context(at).rows
            reported_until = max((alert.covers_until for alert in self.alerts.closed), default=0.0)
            later = rows["at"][(rows["bad"] > 0) & (rows["at"] > reported_until)]
            self.episode_at = float(later.min()) if len(later) else None  # earlier failures are already reported
            self.failed_at = self.statistics.last_bad_at
            self.alerts.forget_candidates()

    def recount(self, at: float) -> None:
        """Count the open alerts again, after a host's probes were retracted."""
        self.alerts.forget_candidates()
        self.alerts.recount(self._build_context(at))

    def set_blind(self, at: float, *, is_blind: bool) -> list[IncidentEvent]:
        """Update the open incidents when all canaries go silent, or return."""
        return self.alerts.set_blind(self._build_context(at), is_blind=is_blind) if self.alerts.open else []

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident on request."""
        events = self.alerts.resolve(incident_id, self._build_context(at), reason)
        if events:
            self._reset_after_close(at)
        return events

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed incidents."""
        return [alert.incident for alert in (*self.alerts.open, *self.alerts.closed) if alert.incident is not None]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        alerts, progress = self.alerts, {name: getattr(self, name) for name in _PROGRESS}
        return {"open": alerts.open, "closed": alerts.closed, "candidates": list(alerts.candidates.items()), **progress}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        for name in _PROGRESS:
            setattr(self, name, state[name])
        self.alerts.open = msgspec.convert(state["open"], list[ProbeAlert], dec_hook=_decode_counter)
        self.alerts.closed = msgspec.convert(state["closed"], list[ProbeAlert], dec_hook=_decode_counter)
        candidates = msgspec.convert(state["candidates"], list[tuple[int, CandidateScope]], dec_hook=_decode_counter)
        self.alerts.candidates = dict(candidates)


def _decode_counter(kind: type, value: Any) -> Any:
    """Decode a ``Counter``, which msgpack stores as a plain dict."""
    if getattr(kind, "__origin__", kind) is Counter:
        return Counter(value)
    raise NotImplementedError(f"{kind} in a snapshot")
