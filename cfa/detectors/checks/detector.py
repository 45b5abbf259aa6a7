"""Turn the readings in each canary's batch into findings about services (pure)."""

from collections.abc import Callable, Sequence

import msgspec

from cfa.config import CfaConfig
from cfa.detectors.checks.failures import FailedProbe, failures_in
from cfa.detectors.checks.journey_runs import JourneyRuns
from cfa.detectors.checks.votes import Environment, ServiceVotes, VotesState
from cfa.statistics.objective import Objective
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.placement import Placement
from fivenines_core.model.resources import ProbedTarget, probed_target_of
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.series import FeedEntry, Reading


class CheckFinding(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The results of the probes of one check that one canary host started in one whole ``second``."""

    probed: ProbedTarget
    host: str
    second: float
    is_planned: bool
    """True for probes on the check's regular schedule, as opposed to retries after a failure."""
    successes: int
    failures: Sequence[FailedProbe]


class CheckDetector:
    """The detector for checks. ``environment`` is what the votes of all services share."""

    def __init__(
        self, config: CfaConfig, faults: FaultBarrier, burn_severity: Callable[[str], Severity | None]
    ) -> None:
        inventory = config.inventory
        self._inventory = inventory
        self._placement = Placement(inventory)
        self._objective = Objective(config.objectives.default, config.objectives.tables)
        self._faults = faults
        service_by_check = {check: name for name, service in inventory.services.items() for check in service.checks}
        # The services share this detector's yearly allowance of false pages equally.
        false_pages_per_service = config.false_pages_each / max(1, len(inventory.services))
        self.environment = Environment(
            false_pages_per_year=false_pages_per_service,
            removed=config.removed,
            burn_severity=burn_severity,
            owners=service_by_check,
            locations=frozenset(inventory.locations),
        )
        self.journey_runs = JourneyRuns(service_by_check)

    def create_votes(self, name: str, state: VotesState) -> ServiceVotes:
        """Return the votes on a service's checks, continuing from ``state``."""
        service = self._inventory.services.get(name)
        if service is None:  # a canary may run checks that the engine's configuration does not list
            allowed_failure_share = self._objective.allowed(name)
            service = MonitoredService(name=name, objective=1.0 - allowed_failure_share)
        return ServiceVotes(service, self.environment, state)

    def ingest(self, entry: FeedEntry, at: float) -> list[CheckFinding]:
        """Note that a canary host has reported, and return its findings."""
        self.environment.attendance.record_report(entry.host, entry.zone, at)
        readings: Sequence[Reading] = entry.readings
        # Failures and successes must be applied in order of time. An entry without failures needs no sorting.
        if any(reading.failures for reading in readings):
            readings = sorted(readings, key=lambda reading: reading.at)
        findings = []
        for reading in readings:
            probed = probed_target_of(reading.series)
            # Skip what is not the result of a check, or comes from a location that should not run this check.
            if probed is None or self._placement.excludes(probed.check, entry.zone):
                continue
            try:
                findings.append(self._ingest_reading(reading, probed, entry.host, at))
            except Exception as error:  # noqa: BLE001 -- the barrier reports it
                self._faults.handle(f"service {probed.service}", error)
        return findings

    def _ingest_reading(self, reading: Reading, probed: ProbedTarget, host: str, at: float) -> CheckFinding:
        # A journey is a check with several steps. Its step times arrive in reading.failures, even for a success.
        if reading.failures:
            self.journey_runs.record(probed.check, probed.location, reading.failures, at)
        successes = reading.counts.get(Outcome.SUCCESS, 0)
        has_only_successes = successes > 0 and len(reading.counts) == 1
        return CheckFinding(
            probed=probed,
            host=host,
            # The canary's clock may be ahead, so a reading from the future counts for the current second.
            second=float(min(reading.at, int(at))),
            is_planned=reading.series.level is Level.ATTEMPT,
            successes=successes,
            failures=() if has_only_successes else failures_in(reading, probed, host, at),
        )
