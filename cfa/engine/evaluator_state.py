"""Construct the evaluator's state: its statistics, detectors and incident triage (pure).

:mod:`cfa.engine.evaluator` adds the steps that change this state, and :mod:`cfa.engine.snapshots` saves and restores
it. Snapshots use several of the attribute names as stored keys.
"""

from collections.abc import Mapping

from cfa.config import CfaConfig
from cfa.config.policy import (
    CALM,
    SPENT,
    Gates,
)
from cfa.deployments.gate.history import VersionHistory
from cfa.detectors.counters.counters import Counters
from cfa.detectors.counters.slow import SlowAnswers
from cfa.detectors.rules.archive import StalledArchive
from cfa.detectors.rules.expiring_certificates import ExpiringCertificates
from cfa.detectors.rules.refused_canaries import RefusedCanaries
from cfa.detectors.rules.stale_replicas import StaleReplicas
from cfa.detectors.store.detector import CanaryDetector
from cfa.detectors.store.joins import Joins
from cfa.detectors.store.observers import Witnesses
from cfa.detectors.store.server_view import ServersView
from cfa.incidents.incident import Incident
from cfa.incidents.open_incidents import OpenIncidents
from cfa.incidents.silence import widened
from cfa.incidents.triage import Triage
from cfa.statistics.intake import Intake
from fivenines_core.wire.series import service_of


class EvaluatorState:
    """Everything that a snapshot saves and restores. The evaluator adds the steps that change it."""

    def __init__(self, config: CfaConfig) -> None:
        self.config = config
        self.intake = Intake(config)
        self.witnesses = Witnesses()
        self.servers = ServersView()
        self.joins = Joins()
        self.versions = VersionHistory()
        self.canaries = CanaryDetector(self._gates)
        self._zones: dict[str, str] = {}
        self._services: dict[str, str | None] = {}
        """The service that each check or address belongs to; None if it belongs to several or to none."""
        self._paths_known = 0
        settings = (config.region, self.intake.objective, config.false_pages_each, config.table_groups)
        self.triage = Triage(self._place, self._explained)
        self.counters = Counters(settings, self.triage, config.endpoint_via)
        slow = config.objectives.slow
        self.slow = SlowAnswers(config.region, slow, config.false_pages_each, self.triage) if slow else None
        self.counted: tuple[Counters, ...] = (self.counters, self.slow) if self.slow else (self.counters,)
        self.stalled_archive = StalledArchive(config.region, config.durability)
        self.refused_canaries = RefusedCanaries(config.region)
        self.expiring_certificates = ExpiringCertificates(config.region)
        self.stale_replicas = StaleReplicas(config.region)
        self.detectors = (self.stalled_archive, self.refused_canaries, self.expiring_certificates, self.stale_replicas)
        """The simple detectors, in the order in which they are evaluated."""
        self.others = OpenIncidents()
        """The incidents of the simple detectors."""
        self.at = 0.0
        self.evaluated_at = 0.0
        self.canary_at: float | None = None
        self.failed_at: float | None = None
        self.episode_at: float | None = None
        self.is_blind = False
        self.looked_at_sequence = 0

    def _gates(self, scope: Mapping[str, str]) -> Gates:
        return SPENT if self.triage.redundancy_spent(scope, self.at) else CALM

    def _explained(self, incident: Incident, at: float) -> list[str]:
        return [cause for detector in self.counted for cause in detector.explained(incident, at)]

    def _place(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        """Add to a scope the zone of its component and the service of its check or address, where they are known."""
        for path in self.intake.cube.paths[self._paths_known :]:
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
        self._paths_known = len(self.intake.cube.paths)
        zones = {name: state.zone for name, state in self.servers.targets.items()} | self._zones
        return widened(
            scope, self.config.region, zones, {name: owner for name, owner in self._services.items() if owner}
        )
