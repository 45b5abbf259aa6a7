"""Run one canary host's checks (HTTP, TCP and so on), and change them while they run (shell).

A *tick* is one planned probe. A tick that gives no usable result is recorded as *unobserved*: neither good nor bad.
*Retries* are the extra requests of a check, after a failure here or at another location. They are sent as
*confirmations*, which are evidence for alarms but do not count towards availability.
"""

import asyncio
import contextlib
import itertools
import math
from collections.abc import Iterable
from time import monotonic
from typing import NamedTuple, cast

from canary.client.clock import Clock
from canary.client.network import Network
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.config.checks import Check
from canary.kinds.journey import MAX_CLEANUP_SECONDS
from canary.kinds.kind import Kind
from canary.kinds.runner import CheckRunner
from canary.open_loop import OpenLoop
from canary.reporting.probe_errors import log_probe_error
from canary.reporting.recorder import ProbeResult, Recorder
from canary.schedule.burst_limit import BurstLimit
from canary.schedule.check_retries import CheckRetries
from canary.schedule.known_checks import KnownChecks
from canary.schedule.plan import Host
from canary.schedule.probe_slots import ProbeSlots, Slot, probe_capacity
from canary.schedule.schedule import Tick, schedules_of
from canary.web.retry_after import pause_seconds
from fivenines_core.io.file_shortage import FileShortages
from fivenines_core.io.open_files import file_limit
from fivenines_core.io.restarts import is_stopping, keep_running
from fivenines_core.wire.observation import Level
from fivenines_core.wire.own_faults import CANARY_FAULT, OUT_OF_FILES

REFRESH_SECONDS = 10.0
TIMER_MARGIN_SECONDS = 0.001
"""uvloop rounds timers to milliseconds. Without this margin, it would wake early and spin."""


class _RunningCheck(NamedTuple):
    """A check, and the runner that holds its connections and sessions for as long as it is unchanged."""

    check: Check
    runner: CheckRunner


class CheckWorker:
    """Runs the checks of one host. Raises ``ValueError`` if this machine lacks something that one of them needs."""

    def __init__(
        self, config: CanaryConfig, host: Host, host_count: int, *, network: Network, clock: Clock, recorder: Recorder
    ) -> None:
        self._config = config
        self._host, self._host_count = host, host_count
        self._network, self._clock, self._recorder = network, clock, recorder
        self._origin = (now := monotonic()) - clock.wall(now)
        """Fixed for the whole run, so that a check's ticks stay the same when other checks change."""
        self._unused_from: dict[CheckRunner, float] = {}
        """Each open runner, with the time at which the last probe of a replaced check ends at the latest."""
        self._checks = self._prepare(config, config.checks)
        self._retries = CheckRetries(config)
        self._slots: ProbeSlots[asyncio.Task[None]] = ProbeSlots(self._capacity())
        self._shortage = FileShortages()
        self._retry_wakeup = asyncio.Event()
        self._retry_wakeup_at = math.inf
        self._extra_number = itertools.count()
        self._group = asyncio.TaskGroup()
        self._open_loop: OpenLoop[tuple[Tick, _RunningCheck]] | None = None

    async def run(self) -> None:
        """Probe until cancelled, beginning with the first probes of new checks."""
        try:
            async with self._group:
                self._start_schedules(monotonic())
                self._retries.request_first_probes(self._known_checks().record_start(self._clock.wall()), monotonic())
                self._group.create_task(keep_running(f"retries of {self._host.name}", self._run_retries))
                self._group.create_task(keep_running(f"connections of {self._host.name}", self._refresh))
        finally:
            self._known_checks().record_stop(self._retries.idle_checks(), self._clock.wall())

    def apply(self, config: CanaryConfig) -> None:
        """Run the checks of ``config`` from now on, and probe the new and changed ones at once.

        An unchanged check keeps its ticks, connections and retries. Probes in flight finish and are recorded.
        Raises ``ValueError`` or ``OSError``, and changes nothing, if a new check cannot be prepared.
        """
        old = self._config
        same_resolver = (old.resolver, old.domain_resolvers) == (config.resolver, config.domain_resolvers)
        kept = {
            check.name: running
            for check in config.checks
            if same_resolver and (running := self._checks.get(check.name))
            if running.check.model_dump(exclude={"locations"}) == check.model_dump(exclude={"locations"})
            if running.runner.is_current(check)
        }
        added = self._prepare(config, (check for check in config.checks if check.name not in kept))
        for name, (check, runner) in self._checks.items():
            if name not in kept:
                runner.forget(name)
                self._slots.forget(name)
                ends_at = monotonic() + (check.deadline_seconds or old.deadline_seconds) + MAX_CLEANUP_SECONDS + 1.0
                self._unused_from[runner] = max(self._unused_from[runner], ends_at)
        self._config, self._checks = config, kept | added
        self._slots.capacity = self._capacity()
        previous, self._retries = self._retries, CheckRetries(config)
        if self._open_loop is None:
            return
        self._retries.continue_from(previous, kept)
        self._start_schedules(self._open_loop.hand_over())
        may_probe = self._known_checks().record_start(self._clock.wall())  # not a writer that only has a new runner
        self._retries.request_first_probes([name for name in may_probe if name in added], monotonic())
        self._retry_wakeup.set()

    def confirm(self, name: str, address: str | None) -> None:
        """Repeat a check that failed at another location, if the check's own rate limit allows."""
        self._retries.request_confirmation(name, address, monotonic())
        self._wake_for_earlier_retry()

    def close(self) -> None:
        """Close the sockets that no task owns."""
        for runner in self._unused_from:
            runner.close()

    def _prepare(self, config: CanaryConfig, checks: Iterable[Check]) -> dict[str, _RunningCheck]:
        new_checks = list(checks)
        runner = CheckRunner(new_checks, self._host, self._network, Resolver(config.resolver, config.domain_resolvers))
        self._unused_from[runner] = 0.0
        return {check.name: _RunningCheck(check, runner) for check in new_checks}

    def _capacity(self) -> int:
        pooled = sum(check.address_count for check in self._config.checks if check.connection == "pooled")
        return probe_capacity(file_limit(), pooled_connections=pooled, host_count=self._host_count)

    def _known_checks(self) -> KnownChecks:
        folder = self._config.spool.dir
        return KnownChecks(self._config.checks, folder / f"{self._host.name}.checks.json" if folder else None)

    def _start_schedules(self, start: float) -> None:
        checks = self._checks
        self._open_loop = OpenLoop(
            schedules_of(self._config, self._host, self._host_count, checks, origin=self._origin, start=start),
            prepare=lambda tick: (tick, checks[tick.cell.endpoint]),
            start=lambda probe: self._start(*probe, Level.ATTEMPT),
            missed=self._recorder.missed,
            burst_limit=BurstLimit(),
        )
        self._group.create_task(keep_running(f"schedule of {self._host.name}", self._open_loop.run))

    async def _refresh(self) -> None:
        """Periodically renew what pooled checks keep, and close the runners that no check uses any more."""
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            self._shortage.poll(self._host.name, monotonic())
            used = {running.runner for running in self._checks.values()}
            for runner, unused_from in list(self._unused_from.items()):
                if runner not in used and unused_from < monotonic():
                    runner.close()
                    del self._unused_from[runner]
            await asyncio.gather(*(runner.refresh(self._config.deadline_seconds) for runner in used))

    async def _run_retries(self) -> None:
        while True:
            now = monotonic()
            for confirmation in self._retries.due(now):
                tick = Tick(confirmation.cell, next(self._extra_number), now)
                self._start(tick, self._checks[tick.cell.endpoint], Level.CONFIRM, confirmation.address)
            await self._sleep_until_retry(self._retries.next_due())

    async def _sleep_until_retry(self, at: float) -> None:
        """Sleep until monotonic time ``at``, or until an earlier retry is scheduled."""
        self._retry_wakeup_at = at
        self._retry_wakeup.clear()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if at == math.inf else at - monotonic() + TIMER_MARGIN_SECONDS):
                await self._retry_wakeup.wait()

    def _wake_for_earlier_retry(self) -> None:
        if self._retries.next_due() < self._retry_wakeup_at:
            self._retry_wakeup.set()

    def _start(self, tick: Tick, running: _RunningCheck, level: Level, address: str | None = None) -> None:
        self._group.create_task(self._probe_safely(tick, running, level, address))

    async def _probe_safely(self, tick: Tick, running: _RunningCheck, level: Level, address: str | None) -> None:
        """Probe if there are files for it. Whatever the probe raises affects only this check."""
        check = running.check
        timeout = check.deadline_seconds or self._config.deadline_seconds
        slot, evicted = self._slots.acquire(check.name, cast("Kind", check).open_files, timeout, monotonic())
        for other in evicted:
            _cut_short(other)
        if slot is None:
            self._record_no_result(tick, running, level, address, OUT_OF_FILES)
            return
        slot.holder = asyncio.current_task()
        try:
            await self._probe(tick, running, level, address, tick.intended + timeout)
        except BaseException as error:
            if slot.holder is None:
                self._record_no_result(tick, running, level, address, OUT_OF_FILES)
            elif is_stopping(error):
                raise
            else:
                log_probe_error(check.name, error)
                self._record_no_result(tick, running, level, address, CANARY_FAULT)
        finally:
            slot.holder = None
            self._slots.release(slot, monotonic())
        self._wake_for_earlier_retry()

    def _record_no_result(
        self, tick: Tick, running: _RunningCheck, level: Level, address: str | None, reason: str
    ) -> None:
        name, now = running.check.name, monotonic()
        if reason == OUT_OF_FILES:
            self._shortage.record_skip(self._host.name, now, file_limit())
        try:
            if level is Level.ATTEMPT:
                self._recorder.unobserved(tick.cell, tick.intended, reason)
            elif self._checks.get(name) is running:
                self._retries.record_no_result(name, address, now)
                self._wake_for_earlier_retry()
        except Exception as error:  # noqa: BLE001 -- the recorder may be what failed in the first place
            log_probe_error(name, error)

    async def _probe(
        self, tick: Tick, running: _RunningCheck, level: Level, address: str | None, deadline: float
    ) -> None:
        check, runner = running
        started = self._recorder.started(tick.intended)
        trace, verdict = await runner.run(check, tick.number + self._host.rank, deadline, address)
        if verdict.reason == OUT_OF_FILES:
            self._shortage.record_skip(self._host.name, trace.ended, file_limit())
        is_reported = trace.verdict or trace.warning or trace.steps  # a plain success is only counted
        result = ProbeResult(
            cell=tick.cell,
            table=check.service or check.name,
            intended=tick.intended,
            started=started,
            at=self._clock.wall(tick.intended),
            trace=trace,
            verdict=verdict,
            level=level,
            request_summary=trace.failed_step or check.request_summary if is_reported else None,
        )
        is_counted = self._recorder.record(result)
        if self._checks.get(check.name) is running:
            self._update_retries(result, address, is_counted=is_counted)

    def _update_retries(self, result: ProbeResult, aimed_at: str | None, *, is_counted: bool) -> None:
        retries, name, trace, now = self._retries, result.cell.endpoint, result.trace, monotonic()
        if pause := pause_seconds(trace.status, trace.headers, self._clock.wall(now)):
            retries.pause(name, now + pause)
        if is_counted:
            retries.record_result(
                name,
                trace.address,
                is_bad=result.verdict.outcome.is_bad,
                started=result.intended,
                ended=now,
                is_planned=result.level is Level.ATTEMPT,
                aimed_at=aimed_at,
            )
        elif result.level is Level.CONFIRM:
            retries.record_no_result(name, aimed_at, now)


def _cut_short(slot: "Slot[asyncio.Task[None]]") -> None:
    """Cancel an evicted probe. It finds its slot without a holder, and so knows why."""
    task, slot.holder = slot.holder, None
    if task is not None:
        task.cancel()
