"""One canary host in virtual time, with the real schedule, retries and counts (pure).

It mirrors :mod:`canary.running.check_worker` and :mod:`canary.reporting.reporter`: a failure is reported at once, and successes go
with the health report of every second.
"""

import math
from collections.abc import Callable
from typing import NamedTuple

from canary.client.classify import OUTCOMES
from canary.config import CanaryConfig
from canary.reporting.absence import missed_probes
from canary.reporting.reporter import MIN_FLUSH_GAP_SECONDS
from canary.schedule.check_retries import CheckRetries
from canary.schedule.confirmations import Confirmer
from canary.schedule.plan import Cell, Host, cells, groups, hosts, phases_of
from canary.schedule.retry_policy import Trigger
from canary.schedule.schedule import Schedule
from fivenines_core.wire.categories import Level, Outcome, Phase, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import ConfirmationRequest
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Health, Reading, Series, Unobserved
from tests.canary.reporting.spool_samples import CountsBySeries
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.faults import FaultKind, Network
from tests.simulated_monitor.scenario import EPOCH, service_name, service_number

FAILURES = {"error": ("unexpected_status", Phase.HTTP, 502), "hang": ("connect_timeout", Phase.TCP, None)}
TIMER_SECONDS = 0.001
"""How late a retry starts, as in the real event loop."""


class Probe(NamedTuple):
    """One request to a service."""

    started: float
    ended: float
    service: int
    location: int
    failure: FaultKind | None
    is_planned: bool

    @property
    def is_bad(self) -> bool:
        """True if it failed."""
        return self.failure is not None


class _Check(NamedTuple):
    cell: Cell
    interval: float
    phase: float
    timeout: float
    address: str
    planned: Series
    extra: Series


def _plan_checks(config: CanaryConfig, host: Host) -> dict[int, _Check]:
    """Return the host's checks by service number."""
    settings, checks = {check.name: check for check in config.checks}, {}
    for group in groups(config):
        for cell, phase in zip(group.cells, phases_of(group, host, len(hosts(config))), strict=True):
            check = settings[cell.check]
            service = service_number(check.service or check.name)
            planned, extra = (
                Series(
                    source=Source.CANARY,
                    host=host.name,
                    zone=host.zone,
                    operation=cell.operation,
                    resource=service_name(service),
                    check=cell.check,
                    connection=cell.connection,
                    level=level,
                )
                for level in (Level.ATTEMPT, Level.CONFIRM)
            )
            timeout = check.deadline_seconds or config.deadline_seconds
            address = f"10.0.{service // 250}.{service % 250 + 1}:80"
            checks[service] = _Check(cell, group.cadence_seconds, phase, timeout, address, planned, extra)
    return checks


class Canary:
    """Probes every service that is not quiet. Stopping it loses its running probes, unsent counts and retries."""

    def __init__(
        self,
        config: CanaryConfig,
        host: Host,
        clock: VirtualClock,
        network: Network,
        *,
        send: Callable[[Batch], None],
        is_quiet: Callable[[int], bool],
    ) -> None:
        self._config, self._host, self._clock, self._network = config, host, clock, network
        self._send, self._is_quiet = send, is_quiet
        self._checks = _plan_checks(config, host)
        self._service_of = {check.cell.check: service for service, check in self._checks.items()}
        self._boot = self._sequence = 0
        self._stopped_at: float | None = 0.0
        self.probes: list[Probe] = []

    def start(self) -> None:
        """Start the process. It reports the probes that it missed, and probes its rare checks at once."""
        config, now = self._config, self._clock.now
        since, self._stopped_at = self._stopped_at or 0.0, None
        self._counts, self._retries = CountsBySeries(), CheckRetries(config)
        self._confirmer = Confirmer(self._host.zone, cells(config), config.confirm_probes_per_minute)
        self._quiet_since: dict[int, float] = {}
        self._retry_at, self._urgent_flush_at = math.inf, -math.inf
        self._report_offset = (now + self._host.rank * 0.37) % 1.0
        self._is_reporting = False
        self._report(
            unobserved=missed_probes(config, self._host, len(hosts(config)), since=EPOCH + since, until=EPOCH + now)
        )
        for service in self._checks:
            self._schedule(service)
        self._retries.request_soon(self._service_of, Trigger.NEW_CHECK, now)
        self._plan_retries()

    def stop(self) -> None:
        """Kill the process."""
        self._boot, self._stopped_at = self._boot + 1, self._clock.now

    def resume(self, service: int) -> None:
        """Probe a quiet service again, and report its skipped probes as successes halfway through the quiet time."""
        if self._stopped_at is not None or (since := self._quiet_since.pop(service, None)) is None:
            return
        check, now = self._checks[service], self._clock.now
        if count := int((now - since) / check.interval):
            at = int(EPOCH + (since + now) / 2)
            self._report(readings=(Reading(series=check.planned, at=at, counts={Outcome.SUCCESS: count}),))
        self._schedule(service)

    def confirm(self, request: ConfirmationRequest) -> None:
        """Handle the collector's request to repeat another location's failed probe."""
        if self._stopped_at is None and (confirmation := self._confirmer.accept(request, (), self._clock.now)):
            self._retries.request_confirmation(request.check, confirmation.address, self._clock.now)
            self._plan_retries()

    def _call_at(self, at: float, callback: Callable[..., None], *arguments: object) -> None:
        self._clock.call_at(at, self._call_unless_killed, self._boot, callback, arguments)

    def _call_unless_killed(self, boot: int, callback: Callable[..., None], arguments: tuple[object, ...]) -> None:
        if boot == self._boot:
            callback(*arguments)

    def _schedule(self, service: int) -> None:
        check, now = self._checks[service], self._clock.now
        schedule = Schedule(
            [check.cell],
            [check.phase],
            cadence_seconds=check.interval,
            max_lateness_seconds=self._config.deadline_seconds,
            origin=-EPOCH,
            start=now,
        )
        self._call_at(schedule.next_at, self._run_planned, service, schedule)
        if not self._is_reporting:
            self._is_reporting = True
            self._call_at(math.floor(now - self._report_offset) + self._report_offset + 1.0, self._report_every_second)

    def _run_planned(self, service: int, schedule: Schedule) -> None:
        if self._is_quiet(service) and self._retries.is_idle(self._checks[service].cell.check):
            self._quiet_since[service] = self._clock.now
            return
        for _ in schedule.step(self._clock.now).ticks:
            self._probe(service, None, is_planned=True)
        self._call_at(schedule.next_at, self._run_planned, service, schedule)

    def _plan_retries(self) -> None:
        if (at := self._retries.next_due()) < self._retry_at:
            self._retry_at = at
            self._call_at(at + TIMER_SECONDS, self._run_retries, at)

    def _run_retries(self, planned_at: float) -> None:
        if planned_at == self._retry_at:
            self._retry_at = math.inf
            for retry in self._retries.due(self._clock.now):
                self._probe(self._service_of[retry.cell.check], retry.address, is_planned=False)
            self._plan_retries()

    def _probe(self, service: int, aimed_at: str | None, *, is_planned: bool) -> None:
        ended, failure = self._network.request(service, self._clock.now, self._checks[service].timeout)
        probe = Probe(self._clock.now, ended, service, self._host.rank, failure, is_planned)
        self.probes.append(probe)
        self._call_at(ended, self._record, probe, aimed_at)

    def _record(self, probe: Probe, aimed_at: str | None) -> None:
        check, total_ms = self._checks[probe.service], (probe.ended - probe.started) * 1000
        series = check.planned if probe.is_planned else check.extra
        if probe.failure is None:
            self._counts.success(series, EPOCH + probe.started, total_ms)
        else:
            reason, phase, status = FAILURES[probe.failure]
            observation = Observation(
                at=EPOCH + probe.started,
                check=check.cell.check,
                connection=check.cell.connection,
                operation=check.cell.operation,
                resource=series.resource,
                outcome=OUTCOMES[reason],
                reason=reason,
                phase=phase,
                peer=check.address,
                status=status,
                total_ms=total_ms,
            )
            self._counts.failure(series, observation)
            if self._urgent_flush_at <= probe.ended:
                self._urgent_flush_at = max(probe.ended, self._urgent_flush_at + MIN_FLUSH_GAP_SECONDS)
                self._call_at(self._urgent_flush_at, self._report)
        self._retries.record_result(
            check.cell.check,
            check.address,
            is_bad=probe.is_bad,
            started=probe.started,
            ended=probe.ended,
            is_planned=probe.is_planned,
            aimed_at=aimed_at,
        )
        self._plan_retries()

    def _report_every_second(self) -> None:
        self._report()
        self._is_reporting = len(self._quiet_since) < len(self._checks)
        if self._is_reporting:
            self._call_at(self._clock.now + 1.0, self._report_every_second)

    def _report(self, *, readings: tuple[Reading, ...] = (), unobserved: tuple[Unobserved, ...] = ()) -> None:
        host, at = self._host, EPOCH + self._clock.now
        self._sequence += 1
        batch = Batch(
            host=host.name,
            zone=host.zone,
            boot=str(self._boot),
            sequence=self._sequence,
            sent_at=at,
            readings=(*readings, *self._counts.flush().readings),
            unobserved=unobserved,
            health=Health(host=host.name, zone=host.zone, at=at, untrusted=False),
        )
        self._send(batch)
