"""Run one canary host's checks (HTTP, TCP and so on), and change them while they run (shell).

A planned probe that gives no usable result is recorded as unobserved. Retries, after a failure here or at another
location, are recorded at the level ``confirm``: they are evidence for alarms, but do not count towards availability.

An ``OpenLoop`` starts the planned probes, and a ``RetrySender`` the retries. Both go through ``_start``, which makes a
task for the probe. Its result goes to the recorder, and then to the ``RetrySender``, which plans the next retries. A
probe's ``tick`` holds its intended start, and names its check as ``tick.cell.check``.
"""

import asyncio
import itertools
from collections.abc import Callable, Iterable
from time import monotonic
from typing import NamedTuple, cast

from canary.client.clock import Clock
from canary.client.network import Network
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.config.checks import Check
from canary.kinds.kind import Kind
from canary.kinds.runner import CheckRunner
from canary.reporting.probe_errors import log_probe_error
from canary.reporting.recorder import ProbeResult, Recorder
from canary.running.retry_sender import RetrySender
from canary.schedule.burst_limit import BurstLimit
from canary.schedule.confirmations import Confirmation
from canary.schedule.open_loop import OpenLoop
from canary.schedule.plan import Host
from canary.schedule.probe_slots import ProbeSlot, ProbeSlots, probe_capacity
from canary.schedule.schedule import Missed, Schedule, Tick, schedules_of
from fivenines_core.io.file_shortage import FileShortages
from fivenines_core.io.open_files import file_limit
from fivenines_core.io.restarts import is_stopping, keep_running
from fivenines_core.wire.categories import Level
from fivenines_core.wire.own_faults import CANARY_FAULT, LATE, OUT_OF_FILES

REFRESH_SECONDS = 10.0


class _RunningCheck(NamedTuple):
    """A check, and the runner that holds its connections and sessions for as long as it is unchanged.

    ``in_flight`` has the start of each unfinished probe that began while the check was failing or recovering.
    """

    check: Check
    runner: CheckRunner
    in_flight: dict[asyncio.Task[None], float]


class CheckWorker:
    """Runs the checks of one host. Raises ``ValueError`` if this machine lacks something that one of them needs.

    ``stood_still`` returns the time of all the host's stalls so far, which extend the deadlines.
    """

    def __init__(
        self,
        config: CanaryConfig,
        host: Host,
        host_count: int,
        *,
        network: Network,
        clock: Clock,
        recorder: Recorder,
        stood_still: Callable[[], float] = float,  # float() is 0.0: no stalls
    ) -> None:
        self._config = config
        self._host, self._host_count = host, host_count
        self._network, self._clock, self._recorder, self._stood_still = network, clock, recorder, stood_still
        now = monotonic()
        self._origin = now - clock.wall(now)
        """The Unix epoch as a monotonic time, from which ticks are counted.

        It is fixed for the whole run, so that a check's ticks stay the same when other checks change.
        """
        self._runners: set[CheckRunner] = set()
        self._checks = self._prepare(config, config.checks)
        self._retries = RetrySender(config, host.name, clock, self._send_retry)
        self._slots: ProbeSlots[asyncio.Task[None]] = ProbeSlots(self._capacity())
        self._shortage = FileShortages()
        self._extra_number = itertools.count()
        """Numbers the ticks of retries. A tick's number selects the address in rotation, unless the retry names one."""
        self._group = asyncio.TaskGroup()
        self._open_loop: OpenLoop[tuple[Tick, _RunningCheck]] | None = None

    async def run(self) -> None:
        """Probe until cancelled, beginning with the first probes of new checks."""
        async with self._group:
            schedules = self._start_schedules(monotonic())
            last_ticks = {name: at for schedule in schedules for name, at in schedule.last_ticks().items()}
            self._retries.start(last_ticks)
            self._group.create_task(keep_running(f"retries of {self._host.name}", self._retries.run))
            self._group.create_task(keep_running(f"connections of {self._host.name}", self._refresh))

    def apply(self, config: CanaryConfig) -> None:
        """Run the checks of ``config`` from now on, and probe the new and changed ones at once.

        An unchanged check keeps its ticks, connections and retries. Probes in flight finish and are recorded.
        Raises ``ValueError`` or ``OSError``, and changes nothing, if a new check cannot be prepared.
        """
        old = self._config
        same_resolver = (old.resolver, old.domain_resolvers) == (config.resolver, config.domain_resolvers)
        kept = {
            check.name: self._checks[check.name]
            for check in config.checks
            if same_resolver and self._is_unchanged(check)
        }
        added = self._prepare(config, (check for check in config.checks if check.name not in kept))
        for name in self._checks.keys() - kept.keys():
            self._checks[name].runner.forget(name)
            self._slots.forget(name)
        self._config, self._checks = config, kept | added
        self._slots.capacity = self._capacity()
        if self._open_loop is None:  # ``run`` has not begun
            self._retries = RetrySender(config, self._host.name, self._clock, self._send_retry)
        else:
            self._start_schedules(self._open_loop.hand_over())
            self._retries.apply(config, kept)

    def confirm(self, name: str, address: str | None) -> None:
        """Repeat a check that failed at another location, if the check's own rate limit allows."""
        self._retries.confirm(name, address)

    def close(self) -> None:
        """Close the sockets that no task owns."""
        for runner in self._runners:
            runner.close()

    def _is_unchanged(self, check: Check) -> bool:
        """Return True if the check runs already, with the same settings and files. Its locations do not matter."""
        running = self._checks.get(check.name)
        return (
            running is not None
            and running.check.model_dump(exclude={"locations"}) == check.model_dump(exclude={"locations"})
            and running.runner.is_current(check)
        )

    def _prepare(self, config: CanaryConfig, checks: Iterable[Check]) -> dict[str, _RunningCheck]:
        new_checks = list(checks)
        resolver = Resolver(config.resolver, config.domain_resolvers)
        runner = CheckRunner(new_checks, self._host, self._network, resolver, self._stood_still)
        self._runners.add(runner)
        return {check.name: _RunningCheck(check, runner, {}) for check in new_checks}

    def _capacity(self) -> int:
        pooled = sum(check.address_count for check in self._config.checks if check.connection == "pooled")
        return probe_capacity(file_limit(), pooled_connections=pooled, host_count=self._host_count)

    def _start_schedules(self, start: float) -> list[Schedule]:
        checks = self._checks
        schedules = schedules_of(self._config, self._host, self._host_count, checks, origin=self._origin, start=start)
        self._open_loop = OpenLoop(
            schedules,
            prepare=lambda tick: (tick, checks[tick.cell.check]),
            start=lambda probe: self._start(*probe, Level.ATTEMPT),
            missed=self._record_missed,
            burst_limit=BurstLimit(),
        )
        self._group.create_task(keep_running(f"schedule of {self._host.name}", self._open_loop.run))
        return schedules

    async def _refresh(self) -> None:
        """Periodically renew what pooled checks keep, and close the runners that no check uses any more."""
        while True:
            # These are listed before the sleep, because a runner that was just replaced may have probes yet to start.
            replaced = self._runners - {running.runner for running in self._checks.values()}
            await asyncio.sleep(REFRESH_SECONDS)
            self._shortage.poll(self._host.name, monotonic())
            used = {running.runner for running in self._checks.values()}
            for runner in [runner for runner in replaced if not runner.probes_in_flight]:
                runner.close()
                self._runners.remove(runner)
            await asyncio.gather(*(runner.refresh(self._config.deadline_seconds) for runner in used))

    def _start(self, tick: Tick, running: _RunningCheck, level: Level, address: str | None = None) -> None:
        task = self._group.create_task(self._probe_safely(tick, running, level, address))
        if not self._retries.policies.is_idle(running.check.name):
            running.in_flight[task] = tick.intended
            task.add_done_callback(running.in_flight.pop)

    def _send_retry(self, retry: Confirmation) -> None:
        tick = Tick(retry.cell, next(self._extra_number), monotonic())
        self._start(tick, self._checks[retry.cell.check], Level.CONFIRM, retry.address)

    async def _probe_safely(self, tick: Tick, running: _RunningCheck, level: Level, address: str | None) -> None:
        """Probe if the limit of open files allows it. Whatever the probe raises affects only this check.

        A *slot* reserves the probe's file descriptors. When they are scarce, a slow check's probe may be evicted.
        """
        check = running.check
        timeout = check.deadline_seconds or self._config.deadline_seconds
        slot, evicted = self._slots.acquire(check.name, cast("Kind", check).open_files, timeout, monotonic())
        for other in evicted:
            _cut_short(other)
        if slot is None:
            self._record_no_result(tick, running, level, address, OUT_OF_FILES, was_sent=False)
            return
        slot.holder = asyncio.current_task()
        try:
            await self._probe(tick, running, level, address, timeout)
        except BaseException as error:
            if slot.holder is None:  # evicted: see _cut_short
                self._record_no_result(tick, running, level, address, OUT_OF_FILES)
            elif is_stopping(error):
                raise
            else:
                log_probe_error(check.name, error)
                self._record_no_result(tick, running, level, address, CANARY_FAULT)
        finally:
            slot.holder = None
            self._slots.release(slot, monotonic())

    def _record_missed(self, missed: Missed) -> None:
        self._recorder.missed(missed)
        self._retries.record_no_result(missed.cell.check, Level.ATTEMPT, None, LATE)

    def _record_no_result(
        self,
        tick: Tick,
        running: _RunningCheck,
        level: Level,
        address: str | None,
        reason: str,
        *,
        was_sent: bool = True,
    ) -> None:
        name = running.check.name
        if reason == OUT_OF_FILES:
            self._shortage.record_skip(self._host.name, monotonic(), file_limit())
        try:
            if level is Level.ATTEMPT:
                self._recorder.unobserved(tick.cell, tick.intended, reason)
            if self._checks.get(name) is running:
                self._retries.record_no_result(name, level, address, reason, was_sent=was_sent)
        except Exception as error:  # noqa: BLE001 -- the recorder may be what failed in the first place
            log_probe_error(name, error)

    async def _probe(
        self, tick: Tick, running: _RunningCheck, level: Level, address: str | None, timeout_seconds: float
    ) -> None:
        check, runner = running.check, running.runner
        started = self._recorder.started(tick.intended)
        trace, verdict = await runner.run(check, tick.number + self._host.rank, started + timeout_seconds, address)
        if verdict.reason == OUT_OF_FILES:
            self._shortage.record_skip(self._host.name, trace.ended, file_limit())
        is_reported = trace.verdict or trace.warning or trace.steps  # a plain success is only counted
        result = ProbeResult(
            cell=tick.cell,
            resource=check.service or check.name,
            intended=tick.intended,
            started=started,
            at=self._clock.wall(tick.intended),
            trace=trace,
            verdict=verdict,
            level=level,
            request_summary=(trace.failed_step or check.request_summary) if is_reported else None,
            timeout_seconds=timeout_seconds,
        )
        is_success = trace.verdict is None
        if running.in_flight and is_success and self._checks.get(check.name) is running:
            await self._wait_for_probes_between(running, result)
        discard_reason = self._recorder.record(result)  # set if this host may have caused the failure itself
        # If a reload has changed or removed the check meanwhile, this result must not steer its retries.
        if self._checks.get(check.name) is not running:
            return
        if discard_reason:
            self._retries.record_no_result(check.name, level, address, discard_reason)
        else:
            self._retries.record_result(result, address)

    async def _wait_for_probes_between(self, running: _RunningCheck, success: ProbeResult) -> None:
        """Hold back a success that would confirm a recovery, until the probes since the first success have ended.

        One of them may still time out, which would show that the service had not recovered.
        """
        policies = self._retries.policies
        since = policies.confirms_recovery_since(running.check.name, success.trace.address, success.intended)
        if since is None:
            return
        between = [task for task, began in running.in_flight.items() if since < began < success.intended]
        if between:
            await asyncio.wait(between)


def _cut_short(slot: ProbeSlot[asyncio.Task[None]]) -> None:
    """Cancel an evicted probe. It finds its slot without a holder, and so knows why."""
    task, slot.holder = slot.holder, None
    if task is not None:
        task.cancel()
