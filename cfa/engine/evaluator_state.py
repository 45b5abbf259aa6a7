"""Construct the evaluator's state: its statistics, detectors and incident triage (pure).

:mod:`cfa.engine.evaluator` adds the steps that change this state, and :mod:`cfa.engine.snapshots` saves and restores
it. Snapshots use several of the attribute names as stored keys.
"""

from collections.abc import Mapping

import numpy as np

from cfa.config import CfaConfig
from cfa.config.policy import (
    NORMAL_THRESHOLDS,
    REDUCED_REDUNDANCY_THRESHOLDS,
    PageThresholds,
)
from cfa.deployments.gate.history import VersionHistory
from cfa.detectors.checks.detector import CheckDetector
from cfa.detectors.checks.needed import as_needed
from cfa.detectors.counters.request_failures import RequestFailureDetector
from cfa.detectors.counters.slow import SlowResponseDetector
from cfa.detectors.fleet.detector import FleetDetector
from cfa.detectors.jobs.detector import JobDetector
from cfa.detectors.rules.archive import StalledArchiveDetector
from cfa.detectors.rules.expiring_certificates import CertificateExpiryDetector
from cfa.detectors.rules.refused_canaries import RejectedCanariesDetector
from cfa.detectors.rules.stale_replicas import StaleReplicaDetector
from cfa.detectors.servers.request_outcomes import RequestOutcomes
from cfa.detectors.servers.server_view import ServersView
from cfa.detectors.store.detector import CanaryDetector
from cfa.incidents.followers import NeededService
from cfa.incidents.incident import SEVERITY_ORDER, Incident, Severity
from cfa.incidents.open_incidents import OpenIncidents
from cfa.incidents.silence import expand_scope
from cfa.incidents.triage import Evidence, Triage
from cfa.statistics.burn_rate import burn_rate_severities
from cfa.statistics.cube import NO_NODE
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.observers import ObserverTrust
from fivenines_core.model.subject import service_of


class EvaluatorState:
    """The evaluator's statistics, detectors and timestamps: everything that a snapshot saves and restores.

    Statistics:
    * ``statistics``: the counts and evidence from canary probes.
    * ``observers``: the canary hosts, and which of them are trusted.
    * ``servers``: the health and request counts that servers report about themselves.
    * ``request_outcomes``: the outcome that the server recorded for each recently failed probe.
    * ``versions``: request counts by deployed version, for the deployment gate.

    Detectors:
    * ``canaries``: opens incidents from failed probes of DynamoDB tables.
    * ``checks``: opens incidents from the results of checks, for one service at a time.
    * ``fleet``: opens tickets about the canaries' locations.
    * ``jobs``: opens incidents from the pings that jobs send, or fail to send.
    * ``counters`` and ``slow``: open incidents from the failed and the slow requests that servers and customers count.
    * ``triage``: applies silences, maintenance windows and acknowledgements to the incidents of all detectors.

    Progress, with times in UTC seconds on the collector's clock:
    * ``at``: the current time.
    * ``feed_at``: the time of the latest feed entry. Timers and operator actions may have moved ``at`` beyond it.
    * ``evaluated_at``: the last evaluation of probe failures.
    * ``looked_at_sequence``: the sequence number of the newest failure at that evaluation.
    * ``canary_at``: the last report from any canary. ``is_blind`` is true while that is too long ago.
    * ``failed_at``: the last failed probe.
    * ``episode_at``: the start of the current run of failures.
    """

    def __init__(self, config: CfaConfig) -> None:
        self.config = config
        self.statistics = CanaryStatistics(config)
        self.observers = ObserverTrust()
        self.servers = ServersView()
        self.request_outcomes = RequestOutcomes()
        self.versions = VersionHistory()
        self.canaries = CanaryDetector(self._page_thresholds_for)
        self._zones: dict[str, str] = {}
        self._services: dict[str, str | None] = {}
        """The service that each check or address belongs to; None if it belongs to several or to none."""
        self._indexed_path_count = 0
        counter_settings = (config.region, self.statistics.objective, config.false_pages_each, config.table_groups)
        self.triage = Triage(
            Evidence(self._widen_scope, self._causes, self.is_failing, self._is_watched, self._needed), config.inventory
        )
        self.checks = CheckDetector(config, self.triage, self._burn_severity_of)
        self.faults = self.triage.faults
        self.fleet = FleetDetector(config, self._paged_zones)
        self.jobs = JobDetector(config.inventory, self.triage)
        self.counters = RequestFailureDetector(counter_settings, self.triage, config.endpoint_via)
        slow = config.objectives.slow
        self.slow = SlowResponseDetector(config.region, slow, config.false_pages_each, self.triage) if slow else None
        self.counter_detectors: tuple[RequestFailureDetector, ...] = (
            (self.counters, self.slow) if self.slow else (self.counters,)
        )
        self.stalled_archive = StalledArchiveDetector(config.region, config.durability)
        self.refused_canaries = RejectedCanariesDetector(config.region, config.inventory)
        self.expiring_certificates = CertificateExpiryDetector(config.region, config.inventory)
        self.stale_replicas = StaleReplicaDetector(config.region, config.inventory)
        self.detectors = (self.stalled_archive, self.refused_canaries, self.expiring_certificates, self.stale_replicas)
        """The simple detectors, in the order in which they are evaluated."""
        self.rule_incidents = OpenIncidents()
        """The incidents of the simple detectors."""
        self.at = 0.0
        self.feed_at = 0.0
        self.evaluated_at = 0.0
        self.canary_at: float | None = None
        self.failed_at: float | None = None
        self.episode_at: float | None = None
        self.is_blind = False
        self.looked_at_sequence = 0
        self.started_at = 0.0
        """The start of this process run, which no snapshot saves. A gap from before it is a pause, not a clock's jump."""

    def _page_thresholds_for(self, scope: Mapping[str, str]) -> PageThresholds:
        """Return the thresholds for paging, which are stricter while maintenance elsewhere reduces redundancy."""
        return REDUCED_REDUNDANCY_THRESHOLDS if self.triage.is_redundancy_reduced(scope, self.at) else NORMAL_THRESHOLDS

    def _paged_zones(self) -> set[str]:
        """Return the zones that are the scope of an open page."""
        incidents = (triaged.incident for triaged in self.triage.incidents.values() if triaged.told_at is not None)
        return {each.scope["zone"] for each in incidents if "zone" in each.scope and each.state == "open"}

    def _needed(self, service: str) -> NeededService:
        return as_needed(self.checks.monitor(service))

    def _is_watched(self, incident: Incident, service: str, at: float) -> bool:
        return not incident.affected or self.checks.is_watched(incident, service, at)

    def is_failing(self, incident: Incident, service: str, since: float = 0.0) -> bool:
        """Return whether an alert fails now, by a result that is not older than ``since``."""
        if incident.job:
            return self.jobs.is_failing(incident, since)
        if incident.affected:
            return self.checks.is_failing(incident, service, since)
        return not any(detector.incidents.is_quiet(incident) for detector in self.counter_detectors)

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
