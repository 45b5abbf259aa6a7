"""Construct the evaluator's state: its statistics, detectors and incident triage (pure).

:mod:`cfa.engine.evaluator` adds the steps that change this state, and :mod:`cfa.engine.snapshots` saves and restores
it. Snapshots use several of the attribute names as stored keys.

A scope is what a statistic or an incident is about, such as a zone, a service or a DynamoDB table. ``statistics.cube``
is the index of all scopes, and a ``node`` is a scope's number in it. The detectors for DynamoDB tables and for request
counters are imported and created only when they are first needed.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

import numpy as np

from cfa.alerts.per_service.needed import as_needed
from cfa.alerts.service_alerts import ServiceAlerts
from cfa.config import CfaConfig
from cfa.config.policy import NORMAL_THRESHOLDS, REDUCED_REDUNDANCY_THRESHOLDS, SCAN_WINDOW_SECONDS, PageThresholds
from cfa.detectors.checks.detector import CheckDetector
from cfa.detectors.diagnosis.request_outcomes import RequestOutcomes
from cfa.detectors.diagnosis.server_view import ServersView
from cfa.detectors.fleet.detector import FleetDetector
from cfa.detectors.jobs.detector import JobDetector
from cfa.detectors.leads.recent import RecentTallies
from cfa.detectors.rules.burn_rates import BurnRateDetector
from cfa.detectors.rules.detector import RuleDetector
from cfa.engine.after_fault import ReportAfterFault
from cfa.engine.dynamodb_wiring import table_probe_detector_class
from cfa.engine.enclosing_scopes import EnclosingScopes
from cfa.incidents.evidence import Evidence, Suspect, TotalFailure
from cfa.incidents.followers import NeededService
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.needed_tables import owner_of_resource
from cfa.incidents.source import DetectorKind
from cfa.incidents.triage import Triage
from cfa.statistics.burn_rate import burn_rate_severities
from cfa.statistics.cube import NO_NODE
from cfa.statistics.deployments import DeploymentTracker
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.observers import ObserverTrust
from cfa.statistics.request_windows import RequestWindows
from cfa.statistics.versions import VersionHistory
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.wire.incident import SEVERITY_ORDER, Severity
from fivenines_core.wire.marks import NEVER
lazy from cfa.detectors.slow.detector import SlowDetector
lazy from cfa.detectors.traffic.detector import TrafficDetector
lazy from cfa.engine.dynamodb_wiring import (
    RequestFailureDetector,
    SlowResponseDetector,
    TableProbeDetector,
    newly_failing_tables,
)


class Detector(Protocol):
    """Something that opens and closes incidents. Each takes other inputs, which the evaluator's steps pass to it."""

    @property
    def stored_type(self) -> Any:
        """The type that :meth:`state` returns.

        It shows which stored values are times, to shift when the clock is set back, and which are names of services,
        to replace when a service is renamed.
        """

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
    * ``requests``: the real requests of each service, over the same windows.
    * ``observers``: the canary hosts, and which of them are trusted. A host that proves faulty itself is untrusted.
    * ``servers``: the health and request counts that servers report about themselves.
    * ``request_outcomes``: the outcome that the server recorded for each recently failed probe.
    * ``versions``: request counts by deployed version, from which a deployment is judged.
    * ``deployments``: the versions that each service is known to run, and its latest deployment.
    * ``tallies``: the latest requests by route, upstream and the like. They alone are in no snapshot.
    * ``lead_faults``: catches the exceptions in finding leads. Unlike other faults, they page nobody.
    * ``probed_resources``: the tables and services that canaries probe, whose request counters are therefore ignored.

    ``checks``, ``traffic`` and ``slowness`` judge the services. :mod:`cfa.engine.handover` passes those on to ``alerts``
    and to the ``recorder`` of uptime.

    :attr:`detectors` open incidents, and ``triage`` applies silences, maintenance windows and acknowledgements to them.

    Progress, with times in UTC seconds on the collector's clock:
    * ``at``: the current time.
    * ``feed_at``: the time of the latest feed entry. Timers and operator actions may have moved ``at`` beyond it.
    * ``canary_at``: the last report from any canary. ``is_blind`` is true while that is too long ago.
    * ``gap_ended_at``: when the canaries last began to report again.
    """

    def __init__(self, config: CfaConfig) -> None:
        self.config = config
        self.statistics = CanaryStatistics(config)
        self.requests = RequestWindows()
        self.observers = ObserverTrust()
        self.servers = ServersView()
        self.request_outcomes = RequestOutcomes()
        self.versions = VersionHistory()
        self.deployments = DeploymentTracker(config)
        self.probed_resources: set[str] = set()
        self.scopes = EnclosingScopes(config.region, self.statistics.cube, self.servers)
        # These are the functions with which triage asks the detectors for their latest results.
        evidence = Evidence(
            expand_scope=self.scopes.expand,
            explaining_ids=self._explaining_ids,
            is_failing=self.is_failing,
            fails_only_in_traffic=self._fails_only_in_traffic,
            is_watched=self._is_watched,
            total_failures=self._total_failures,
            widely_failing_since=self._widely_failing_since,
            needed=self._needed,
            latest_deployment=self.deployments.latest,
            suspects=self._suspects,
            probes_may_locate=self._probes_may_locate,
        )
        self.triage = Triage(evidence, config.inventory)
        self.faults = self.triage.faults
        self._report_after_fault = ReportAfterFault(self.faults)
        self.checks = CheckDetector(config, self.faults, self._burn_severity_of)
        self.recorder = UptimeRecorder(config.inventory)
        self.alerts = ServiceAlerts(config, self.checks, self.recorder, self.triage)
        self.fleet = FleetDetector(config, self._paged_zones)
        self.jobs = JobDetector(config.inventory, self.triage)
        self.rules = RuleDetector(config, self.faults)
        self.burn_rates = BurnRateDetector(config, self.triage)
        self.tallies = RecentTallies()
        self.lead_faults = FaultBarrier()
        self.traffic: TrafficDetector | None = None
        self.slowness = SlowDetector(config) if config.slow_services else None
        self.store_probes: TableProbeDetector | None = None
        self.counters: RequestFailureDetector | None = None
        self.slow: SlowResponseDetector | None = None
        if slow := {name: each for name, each in config.objectives.slow.items() if name not in config.slow_services}:
            self.slow = SlowResponseDetector(
                config.region, slow, config.false_pages_each, self.triage, config.inventory
            )
        self.at = NEVER
        self.feed_at = NEVER
        self.canary_at: float | None = None
        self.is_blind = False
        self.gap_ended_at = NEVER
        self.started_at = NEVER
        """When this process started. The engine sets it, and no snapshot saves it.

        The evaluator uses it to tell the time for which the process was stopped from a forward jump of the clock.
        """

    @property
    def detectors(self) -> dict[str, Detector]:
        """The detectors in use, by their key in a snapshot. The last three exist only once they have work."""
        detectors: dict[str, Detector | None] = {
            "checks": self.alerts,  # the alerts of services, by their checks and their traffic
            "jobs": self.jobs,  # the pings that jobs send, or fail to send
            "fleet": self.fleet,  # the canaries' own locations
            "rules": self.rules,  # expiring certificates and the like
            "burn_rates": self.burn_rates,  # the optional burn-rate rules, on the services' accounts
            "scan": self.store_probes,  # failed probes of DynamoDB tables
            "counters": self.counters,  # failed requests to tables, as servers and customers count them
            "slow": self.slow,  # slow responses of tables, whoever timed them
        }
        return {name: detector for name, detector in detectors.items() if detector is not None}

    @property
    def counter_detectors(self) -> list[RequestFailureDetector]:
        """Those of ``counters`` and ``slow`` that exist."""
        return [detector for detector in (self.counters, self.slow) if detector is not None]

    def require_traffic(self) -> TrafficDetector:
        """Return ``traffic``, which is created if need be."""
        if self.traffic is None:
            self.traffic = TrafficDetector(self.config, self.faults)
        return self.traffic

    def require_slowness(self) -> SlowDetector:
        """Return ``slowness``, which is created if need be."""
        if self.slowness is None:
            self.slowness = SlowDetector(self.config)
        return self.slowness

    def services_without_usual_shares(self) -> list[str]:
        """Return the services with traffic whose usual shares of failed requests have yet to be read from the ledger."""
        inventory = self.config.inventory
        followed = self.traffic.state().services if self.traffic else {}
        # ``part_labels`` has an entry for each configured source of traffic. Pushed counts need no such setting.
        names = {name for name, service in inventory.services.items() if service.part_labels} | followed.keys()
        names -= {name for name, traffic in followed.items() if traffic.has_read_ledger}
        return sorted(filter(inventory.has_traffic_alert, names))

    def require_store_probes(self) -> TableProbeDetector:
        """Return ``store_probes``, which is created if need be."""
        if self.store_probes is None:
            self.store_probes = table_probe_detector_class()(
                config=self.config,
                statistics=self.statistics,
                observers=self.observers,
                servers=self.servers,
                request_outcomes=self.request_outcomes,
                retract_host=self._retract_host,
                waiting_tables=self.triage.waiting_tables,
                thresholds_for=self._page_thresholds_for,
            )
        return self.store_probes

    def require_counters(self) -> RequestFailureDetector:
        """Return ``counters``, which is created if need be."""
        if self.counters is None:
            config = self.config
            settings = (config.region, self.statistics.objective, config.false_pages_each, config.table_groups)
            self.counters = RequestFailureDetector(settings, self.triage, config.inventory, self.probed_resources)
        return self.counters

    @property
    def counted_tables(self) -> Sequence[str]:
        """The names of the tables whose requests ``counters``, the tables' detector, follows."""
        return self.counters.counter_set.table_index.tables if self.counters else ()

    def uptime_record(self, since: float, windows: Sequence[Excuse] = ()) -> UptimeRecord:
        """Return a view of the uptime record in memory, with the outages that are still open.

        ``windows`` are the times whose downtime is excluded, such as planned maintenance.
        """
        recorder = self.recorder
        runs = {name: job.state.tally for name, job in self.jobs.jobs.items()}
        record = UptimeRecord(
            since=since,
            watched=recorder.watched,
            outages=recorder.outages,
            failing_times=recorder.failing_times,
            recorded_traffic=recorder.recorded_traffic,
            windows=windows,
            job_runs=runs,
            parts_counted_until=self.traffic.parts_counted_until() if self.traffic else {},
        )
        return record.with_outages(self.alerts.open_outages())

    def _retract_host(self, host: str) -> None:
        """Remove an untrusted host's probes of tables in the last minute from all statistics and open alerts.

        The results of checks stay. A host is judged only by its probes of tables, and the detector for checks outvotes
        a faulty location by itself.
        """
        statistics = self.statistics
        since = self.at - SCAN_WINDOW_SECONDS
        # ``rows`` is a structured array of recent attempts. Its column "received" is their time of arrival, and "place"
        # is the index of the path that they took (canary host, check, server and so on).
        rows = statistics.without_checks(statistics.attempts.rows())
        recent = rows.compress(rows["received"] >= since)
        node = statistics.cube.node_index(("observer", (host,)))
        if node != NO_NODE and len(recent):
            is_from_host = statistics.cube.node_mask(node, recent["place"])
            # ``returned_at`` is when the host last became trusted again. Its results from before then were either
            # retracted already or never counted, and must not be subtracted now.
            was_counted = recent["received"] > self.observers.returned_at.get(host, NEVER)
            statistics.retract(recent.compress(is_from_host & was_counted))
        # Counts can be subtracted. The scores of the statistical test cannot, and are computed again.
        statistics.rebuild_evidence(self.observers.trusted_rows(statistics.cube, recent))
        with_checks = {name for name, service in self.config.inventory.services.items() if service.checks}
        self.versions.retract(host, since, keep=with_checks)
        if self.store_probes:
            self.store_probes.recount(self.at)

    # --- What one detector needs to know of the others ---

    def _page_thresholds_for(self, scope: Mapping[str, str]) -> PageThresholds:
        """Return the thresholds for paging. While maintenance elsewhere reduces redundancy, a failure pages sooner."""
        if self.triage.is_redundancy_reduced(scope, self.at):
            return REDUCED_REDUNDANCY_THRESHOLDS
        return NORMAL_THRESHOLDS

    def _paged_zones(self) -> set[str]:
        """Return the zones that are the scope of an open page about failures."""
        paged = [triaged.incident for triaged in self.triage.incidents.values() if triaged.paged_at is not None]
        failing = [incident for incident in paged if incident.state == "open" and incident.category == "availability"]
        return {incident.scope.zone for incident in failing if incident.scope.zone}

    def _burn_severity_of(self, service: str) -> Severity | None:
        """Return the highest severity among the optional burn-rate rules that a service meets, or None.

        A burn-rate rule is met when the service uses up its error budget too fast.
        """
        statistics = self.statistics
        node = statistics.cube.node_index(("service", (service,)))
        if not self.config.burn_rates or node == NO_NODE:
            return None
        levels = burn_rate_severities(statistics.windows, np.array(statistics.allowed_by_node), self.config.burn_rates)
        # ``levels[node]`` holds this service's severities, as positions in ``SEVERITY_ORDER``.
        severity = SEVERITY_ORDER[int(levels[node].max())]
        return None if severity == "watch" else severity

    # --- The answers to triage's questions (:class:`~cfa.incidents.evidence.Evidence`) ---

    def is_failing(self, incident: Incident, service: str, since: float = NEVER) -> bool:
        """Return whether the alert for ``service`` in an incident is failing now, by results from ``since`` on."""
        if incident.source is DetectorKind.JOB:
            return self.jobs.is_failing(incident, since)
        if incident.source is DetectorKind.CHECKS:
            return self.alerts.current.is_failing(incident, service, since)
        # Any other incident counts as failing while it is open. The exception is an incident about counters, which
        # stays open for long after its last failure, and is called quiet during that time.
        return not any(detector.is_quiet(incident) for detector in self.counter_detectors)

    def _is_watched(self, incident: Incident, service: str, at: float) -> bool:
        """Return whether the results behind the alert for ``service`` are recent enough to say anything at ``at``."""
        if incident.source is DetectorKind.CHECKS:
            return self.alerts.current.is_watched(incident, service, at)
        return True

    def _fails_only_in_traffic(self, incident: Incident, service: str) -> bool:
        return self.alerts.current.fails_only_in_traffic(incident, service)

    def _total_failures(self, incident: Incident, service: str) -> list[TotalFailure]:
        if incident.source is DetectorKind.CHECKS:
            return self.alerts.current.total_failures(incident, service)
        return self.store_probes.worsenings(incident) if self.store_probes else []

    def _widely_failing_since(self, incident: Incident, service: str) -> float | None:
        return self.alerts.current.widely_failing_since(incident, service)

    def _needed(self, service: str) -> NeededService:
        """Return the recent failures and successes of a service that other services depend on."""
        return as_needed(self.alerts.monitors.of(service))

    def _suspects(self, at: float) -> set[Suspect]:
        """Return the services whose DynamoDB tables are failing, but have not caused a page yet."""
        inventory = self.config.inventory
        suspects = set()
        if self.store_probes:
            for resource in self.store_probes.suspected_tables(at):
                suspects.add(Suspect(owner_of_resource(resource, inventory), DetectorKind.TABLE_PROBES))
        if self.counters:
            for resource in newly_failing_tables(self.counters.counter_set, self.counters.alerts.open, at):
                suspects.add(Suspect(owner_of_resource(resource, inventory), DetectorKind.COUNTERS))
        return suspects

    def _probes_may_locate(self, incident: Incident) -> bool:
        return self.store_probes is not None and self.store_probes.may_locate(incident)

    def _explaining_ids(self, incident: Incident, at: float) -> list[str]:
        """Return the ids of other incidents that have already paged for the same failures, and so mute this one."""
        # A job fails by its pings, so failed requests are never the same failure.
        if incident.source is DetectorKind.JOB:
            return []
        return [name for detector in self.counter_detectors for name in detector.explaining_ids(incident, at)]
