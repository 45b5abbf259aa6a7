"""Construct the evaluator's state: its statistics, detectors and incident triage (pure).

:mod:`cfa.engine.evaluator` adds the steps that change this state, and :mod:`cfa.engine.snapshots` saves and restores
it. Snapshots use several of the attribute names as stored keys.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Protocol

import numpy as np

from cfa.config import CfaConfig
from cfa.config.policy import (
    NORMAL_THRESHOLDS,
    REDUCED_REDUNDANCY_THRESHOLDS,
    SCAN_WINDOW_SECONDS,
    PageThresholds,
)
from cfa.detectors.checks.detector import CheckDetector
from cfa.detectors.checks.needed import as_needed
from cfa.detectors.fleet.detector import FleetDetector
from cfa.detectors.jobs.detector import JobDetector
from cfa.detectors.rules.detector import RuleDetector
from cfa.detectors.servers.request_outcomes import RequestOutcomes
from cfa.detectors.servers.server_view import ServersView
from cfa.incidents.followers import NeededService
from cfa.incidents.incident import SEVERITY_ORDER, Incident, IncidentEvent
from cfa.incidents.needed_tables import owner_of_table
from cfa.incidents.silence import expand_scope
from cfa.incidents.triage import Evidence, Triage
from cfa.statistics.burn_rate import burn_rate_severities
from cfa.statistics.cube import NO_NODE
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.observers import ObserverTrust
from cfa.statistics.versions import VersionHistory
from fivenines_core.model.subject import service_of
from fivenines_core.wire.incident import Severity

if TYPE_CHECKING:
    from cfa.detectors.counters.request_failures import RequestFailureDetector
    from cfa.detectors.store.table_probes import TableProbeDetector


class Detector(Protocol):
    """Something that opens and closes incidents. Each takes other inputs, which the evaluator's steps pass to it."""

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed incidents."""

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident on request. There are no events if it is another detector's."""

    def state(self) -> Any:
        """Return the state to store in a snapshot."""

    def load(self, state: Any) -> None:
        """Restore the state returned by :meth:`state`."""


class EvaluatorState:
    """The evaluator's statistics, detectors and timestamps: everything that a snapshot saves and restores.

    Statistics:
    * ``statistics``: the counts and evidence from canary probes.
    * ``observers``: the canary hosts, and which of them are trusted.
    * ``servers``: the health and request counts that servers report about themselves.
    * ``request_outcomes``: the outcome that the server recorded for each recently failed probe.
    * ``versions``: request counts by deployed version, for the deployment gate.
    * ``probed_tables``: the tables and services that canaries probe, whose request counters are therefore ignored.

    :attr:`detectors` open incidents, and ``triage`` applies silences, maintenance windows and acknowledgements to them.

    Progress, with times in UTC seconds on the collector's clock:
    * ``at``: the current time.
    * ``feed_at``: the time of the latest feed entry. Timers and operator actions may have moved ``at`` beyond it.
    * ``canary_at``: the last report from any canary. ``is_blind`` is true while that is too long ago.
    """

    def __init__(self, config: CfaConfig) -> None:
        self.config = config
        self.statistics = CanaryStatistics(config)
        self.observers = ObserverTrust()
        self.servers = ServersView()
        self.request_outcomes = RequestOutcomes()
        self.versions = VersionHistory()
        self.probed_tables: set[str] = set()
        self._zones: dict[str, str] = {}
        self._services: dict[str, str | None] = {}
        """The service that each check or address belongs to; None if it belongs to several or to none."""
        self._indexed_path_count = 0
        self.triage = Triage(
            Evidence(self._widen_scope, self._causes, self.is_failing, self._is_watched, self._needed, self._suspects),
            config.inventory,
        )
        self.checks = CheckDetector(config, self.triage, self._burn_severity_of)
        self.faults = self.triage.faults
        self.fleet = FleetDetector(config, self._paged_zones)
        self.jobs = JobDetector(config.inventory, self.triage)
        self.rules = RuleDetector(config, self.faults)
        self.tables: TableProbeDetector | None = None
        self.counters: RequestFailureDetector | None = None
        self.slow: RequestFailureDetector | None = None
        if slow := config.objectives.slow:
            from cfa.detectors.counters.slow import SlowResponseDetector  # noqa: PLC0415

            self.slow = SlowResponseDetector(config.region, slow, config.false_pages_each, self.triage)
        self.at = 0.0
        self.feed_at = 0.0
        self.canary_at: float | None = None
        self.is_blind = False
        self.started_at = 0.0
        """The start of this process run, which no snapshot saves. A gap from before it is a pause, not a clock's jump."""

    @property
    def detectors(self) -> dict[str, Detector]:
        """The detectors in use, by their key in a snapshot. The last three exist only once they have work."""
        detectors: dict[str, Detector | None] = {
            "checks": self.checks,  # the results of checks, one service at a time
            "jobs": self.jobs,  # the pings that jobs send, or fail to send
            "fleet": self.fleet,  # the canaries' own locations
            "rules": self.rules,  # expiring certificates and the like
            "scan": self.tables,  # failed probes of DynamoDB tables
            "counters": self.counters,  # failed requests that servers and customers count
            "slow": self.slow,  # slow responses, whoever timed them
        }
        return {name: detector for name, detector in detectors.items() if detector is not None}

    @property
    def counter_detectors(self) -> list["RequestFailureDetector"]:
        """Those of ``counters`` and ``slow`` that exist."""
        return [detector for detector in (self.counters, self.slow) if detector is not None]

    def require_tables(self) -> "TableProbeDetector":
        """Return ``tables``, which is created if need be."""
        if self.tables is None:
            from cfa.detectors.store.table_probes import TableProbeDetector  # noqa: PLC0415

            self.tables = TableProbeDetector(
                config=self.config,
                statistics=self.statistics,
                observers=self.observers,
                servers=self.servers,
                request_outcomes=self.request_outcomes,
                retract_host=self._retract_host,
                thresholds_for=self._page_thresholds_for,
            )
        return self.tables

    def require_counters(self) -> "RequestFailureDetector":
        """Return ``counters``, which is created if need be."""
        if self.counters is None:
            from cfa.detectors.counters.request_failures import RequestFailureDetector  # noqa: PLC0415

            config = self.config
            settings = (config.region, self.statistics.objective, config.false_pages_each, config.table_groups)
            self.counters = RequestFailureDetector(settings, self.triage, self.probed_tables)
        return self.counters

    @property
    def counted_tables(self) -> Sequence[str]:
        """The table or route of each subject of ``counters``."""
        return self.counters.counter_set.table_index.tables if self.counters else ()

    def _retract_host(self, host: str) -> None:
        """Remove an untrusted host's probes of tables in the last minute from all statistics and open alerts."""
        rows = self.statistics.without_checks(self.statistics.attempts.rows())
        recent = rows.compress(rows["received"] >= self.at - SCAN_WINDOW_SECONDS)
        node = self.statistics.cube.node_index(("observer", (host,)))
        if node >= 0 and len(recent):
            # Results from before the host was last readmitted were either retracted then or never counted.
            counted = recent["received"] > self.observers.returned_at.get(host, 0.0)
            self.statistics.retract(recent.compress(counted & self.statistics.cube.node_mask(node, recent["place"])))
        self.statistics.rebuild_evidence(self.observers.trusted_rows(self.statistics.cube, recent))
        checked = {name for name, service in self.config.inventory.services.items() if service.checks}
        self.versions.retract(host, self.at - SCAN_WINDOW_SECONDS, keep=checked)
        if self.tables:
            self.tables.recount(self.at)

    def _page_thresholds_for(self, scope: Mapping[str, str]) -> PageThresholds:
        """Return the thresholds for paging, which are stricter while maintenance elsewhere reduces redundancy."""
        return REDUCED_REDUNDANCY_THRESHOLDS if self.triage.is_redundancy_reduced(scope, self.at) else NORMAL_THRESHOLDS

    def _paged_zones(self) -> set[str]:
        """Return the zones that are the scope of an open page."""
        incidents = (triaged.incident for triaged in self.triage.incidents.values() if triaged.told_at is not None)
        return {each.scope["zone"] for each in incidents if "zone" in each.scope and each.state == "open"}

    def _needed(self, service: str) -> NeededService:
        return as_needed(self.checks.monitor(service))

    def _suspects(self, at: float) -> set[str]:
        tables = self.tables.suspected_tables(at) if self.tables else ()
        return {owner_of_table(table, self.config.inventory) for table in tables}

    def _is_watched(self, incident: Incident, service: str, at: float) -> bool:
        return not incident.affected or self.checks.is_watched(incident, service, at)

    def is_failing(self, incident: Incident, service: str, since: float = 0.0) -> bool:
        """Return whether an alert fails now, by a result that is not older than ``since``."""
        if incident.job:
            return self.jobs.is_failing(incident, since)
        if incident.affected:
            return self.checks.is_failing(incident, service, since)
        return not any(detector.alerts.is_quiet(incident) for detector in self.counter_detectors)

    def _burn_severity_of(self, service: str) -> Severity | None:
        """Return the severity of the optional burn-rate rules that a service meets, or None."""
        statistics, node = self.statistics, self.statistics.cube.node_index(("service", (service,)))
        if not self.config.burn_rates or node == NO_NODE:
            return None
        levels = burn_rate_severities(statistics.windows, np.array(statistics.allowed_by_node), self.config.burn_rates)
        return SEVERITY_ORDER[level] if (level := int(levels[node].max())) else None

    def _causes(self, incident: Incident, at: float) -> list[str]:
        """Return the ids of the incidents that already explain ``incident``."""
        if incident.job:
            return []
        return [cause for detector in self.counter_detectors for cause in detector.explaining_ids(incident, at)]

    def _widen_scope(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        """Add the enclosing zone and service to a scope, where they are known.

        For example, a router's scope gains the router's zone, so that a silence for that zone covers it. The mapping is
        learned from the paths (host, endpoint, router, storage node) that probes have taken.
        """
        for path in self.statistics.cube.paths[self._indexed_path_count :]:
            for name, zone in (
                (path.host, path.observer_zone),
                (path.router, path.router_zone),
                (path.node, path.node_zone),
            ):
                if name and zone:
                    self._zones[name] = zone
            service = service_of(path.table, path.operation)
            for name in filter(None, (path.endpoint, path.router)):
                if self._services.setdefault(name, service) != service:
                    self._services[name] = None
        self._indexed_path_count = len(self.statistics.cube.paths)
        zones = {name: state.zone for name, state in self.servers.targets.items()} | self._zones
        return expand_scope(
            scope, self.config.region, zones, {name: owner for name, owner in self._services.items() if owner}
        )
