"""Run one canary host's probes: the scheduled ones, and the extra ones that follow a failure (shell).

A canary host is one independent sender of probes. It probes DynamoDB tables and runs generic checks (HTTP, TCP and so
on). A *cell* is one recurring probe: a combination of endpoint, operation and connection type. A *tick* is one planned
run of a cell. A tick that gives no usable result is recorded as *unobserved*, which is neither good nor bad.

After a failure, three schedulers add probes. The *quarantine* repeats a table probe that failed on this host. The
*close watch* repeats a table probe that failed in any zone. *Retries* are the extra requests of a check.

A collector can also ask this host to repeat a probe that failed in another zone. Such a probe is a *confirmation*: it
is evidence for alarms, but does not count towards availability. Close-watch probes and retries are sent as
confirmations too.
"""

import asyncio
import contextlib
import itertools
import logging
import math
from collections.abc import Callable, Container, Coroutine
from time import monotonic
from typing import Any

from canary.kinds.dynamodb.host_parts import HostComponents
from canary.kinds.dynamodb.old_items import remove_old_items
from canary.kinds.dynamodb.store import ProbedTable
from canary.kinds.dynamodb.table_probes import TableProber
from canary.kinds.runner import CheckRunner
from canary.open_loop import OpenLoop
from canary.reporting.recorder import ProbeResult
from canary.schedule.extra_probes import Confirmation
from canary.schedule.plan import groups, phases
from canary.schedule.schedule import Missed, Schedule, Tick
from canary.web.retry_after import pause_seconds
from fivenines_core.wire.confirmation import ConfirmationRequest
from fivenines_core.wire.observation import Level, OperationClass

logger = logging.getLogger("canary")

REFRESH_SECONDS = 10.0
QUARANTINE_POLL_SECONDS = 0.25
WATCH_POLL_SECONDS = 0.1
TIMER_MARGIN_SECONDS = 0.001
"""uvloop rounds timers to milliseconds. Without this margin, it would wake early and spin."""
Spawn = Callable[[Coroutine[Any, Any, None]], object]


class Worker:
    """Runs all probe loops of one canary host."""

    def __init__(self, components: HostComponents, runner: CheckRunner) -> None:
        self._components = components
        self._check_runner = runner
        self._checks = {check.name: check for check in components.config.checks}
        self._quarantine_wakeup = asyncio.Event()
        self._close_watch_wakeup = asyncio.Event()
        self._retry_wakeup = asyncio.Event()
        self._retry_wakeup_at = math.inf
        self._extra_number = itertools.count()
        self._prober_by_endpoint: dict[str, TableProber] = {}
        """The prober of each endpoint's table, added once the table has partition keys to probe."""

    async def run(self) -> None:
        """Run until cancelled. Checks start at once, and table probes once their partition keys are chosen."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._run_checks(group.create_task))
            group.create_task(self._run_retries(group.create_task))
            for source in self._components.confirmation_sources:
                group.create_task(source.run(lambda request: self._on_confirmation_request(group.create_task, request)))
            group.create_task(self._run_close_watch(group.create_task))
            group.create_task(self._run_quarantine())
            group.create_task(self._refresh())
            for probed_table in self._components.tables:
                group.create_task(self._run_table_probes(probed_table, group.create_task))
                group.create_task(remove_old_items(self._components, probed_table))

    async def _run_checks(self, spawn: Spawn) -> None:
        def start(tick: Tick) -> None:
            spawn(self._run_check_safely(tick, Level.ATTEMPT))

        schedules = self._schedules(self._checks)
        await OpenLoop(schedules, prepare=lambda tick: tick, start=start, missed=self._record_missed).run()

    async def _run_table_probes(self, probed_table: ProbedTable, spawn: Spawn) -> None:
        await probed_table.keys.planned.wait()
        prober, names = (
            TableProber(self._components, probed_table, spawn, self._quarantine_wakeup.set),
            {e.name for e in probed_table.table.endpoints},
        )
        self._prober_by_endpoint |= dict.fromkeys(names, prober)
        try:
            await OpenLoop(
                self._schedules(names), prepare=prober.prepare, start=prober.start, missed=self._record_missed
            ).run()
        finally:
            prober.evaluate_finished()

    def _schedules(self, names: Container[str]) -> list[Schedule]:
        """Return the schedules of the cells that belong to these endpoints or checks."""
        components, now, schedules = self._components, monotonic(), []
        for group in groups(components.config):
            group_phases = phases(len(group.cells), len(components.all_hosts), components.host.rank)
            selected = [
                (cell, phase) for cell, phase in zip(group.cells, group_phases, strict=True) if cell.endpoint in names
            ]
            if selected:
                schedule = Schedule(
                    *zip(*selected, strict=True),
                    cadence_seconds=group.cadence_seconds,
                    max_lateness_seconds=components.config.deadline_seconds,
                    origin=now - components.clock.wall(now),
                    start=now,
                )
                schedules.append(schedule)
        return schedules

    def _record_missed(self, missed: Missed) -> None:
        self._components.recorder.unobserved(missed.cell, missed.intended, "late", missed.count)

    async def _refresh(self) -> None:
        """Periodically re-resolve the addresses used for pooled attempts."""
        components, seconds = self._components, self._components.config.deadline_seconds
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            table_refreshes = (components.client.refresh(endpoint, seconds) for endpoint in components.config.endpoints)
            await asyncio.gather(*table_refreshes, self._check_runner.refresh(seconds))

    async def _run_quarantine(self) -> None:
        """Start the quarantine's extra probes, sleeping while it is empty."""
        quarantine = self._components.quarantine
        while True:
            if not len(quarantine):
                self._quarantine_wakeup.clear()
                await self._quarantine_wakeup.wait()
            quarantine.retain_keys(
                frozenset(key for probed_table in self._components.tables for key in probed_table.keys.keys)
            )
            now = monotonic()
            for target in quarantine.due(now):
                prober = self._prober_by_endpoint[target.cell.endpoint]
                probe = prober.prepare(Tick(target.cell, next(self._extra_number), now), target)
                if probe is not None:
                    prober.start(probe)
            await asyncio.sleep(QUARANTINE_POLL_SECONDS)

    async def _run_close_watch(self, spawn: Spawn) -> None:
        """Start the close watch's extra probes, sleeping while it is empty."""
        close_watch = self._components.close_watch
        while True:
            if not len(close_watch):
                self._close_watch_wakeup.clear()
                await self._close_watch_wakeup.wait()
            now = monotonic()
            for confirmation in close_watch.due(now):
                self._start_confirmation(spawn, confirmation, now)
            await asyncio.sleep(WATCH_POLL_SECONDS)

    async def _run_retries(self, spawn: Spawn) -> None:
        """Start the extra requests of checks when they are due, beginning with the first probes of new checks."""
        retries, known_checks, clock = self._components.retries, self._components.known_checks, self._components.clock
        retries.request_first_probes(known_checks.record_start(clock.wall()), monotonic())
        try:
            while True:
                now = monotonic()
                for confirmation in retries.due(now):
                    self._start_confirmation(spawn, confirmation, now)
                await self._sleep_until_retry(retries.next_due())
        finally:
            known_checks.record_stop(retries.idle_checks(), clock.wall())

    async def _sleep_until_retry(self, at: float) -> None:
        """Sleep until monotonic time ``at``, or until an earlier retry is scheduled."""
        self._retry_wakeup_at = at
        self._retry_wakeup.clear()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if at == math.inf else at - monotonic() + TIMER_MARGIN_SECONDS):
                await self._retry_wakeup.wait()

    def _wake_for_earlier_retry(self) -> None:
        if self._components.retries.next_due() < self._retry_wakeup_at:
            self._retry_wakeup.set()

    def _on_confirmation_request(self, spawn: Spawn, request: ConfirmationRequest) -> None:
        """Handle a collector's report that a probe has failed.

        If the probe failed in another zone, repeat it from this host at once; a check is repeated only if its own rate
        limit allows. If the probe was of a table, also add its cell to the close watch, whichever zone it failed in.
        """
        now, confirmer = monotonic(), self._components.confirmer
        prober = self._prober_by_endpoint.get(request.endpoint)
        confirmation = confirmer.accept(request, prober.keys if prober else (), now)
        if confirmation is not None and confirmation.cell.operation is OperationClass.CHECK:
            self._components.retries.request_confirmation(request.endpoint, confirmation.address, now)
            self._wake_for_earlier_retry()
        elif confirmation is not None:
            self._start_confirmation(spawn, confirmation, now)
        cell = confirmer.cell(request)
        if cell is not None and cell.operation is not OperationClass.CHECK:
            self._components.close_watch.failed(cell, request.address, now)
            self._close_watch_wakeup.set()

    def _start_confirmation(self, spawn: Spawn, confirmation: Confirmation, now: float) -> None:
        tick = Tick(confirmation.cell, next(self._extra_number), now)
        if confirmation.cell.operation is OperationClass.CHECK:
            spawn(self._run_check_safely(tick, Level.CONFIRM, confirmation.address))
        elif prober := self._prober_by_endpoint.get(confirmation.cell.endpoint):
            probe = prober.prepare(tick, confirmation=confirmation)
            if probe is not None:
                prober.start(probe)

    async def _run_check_safely(self, tick: Tick, level: Level, address: str | None = None) -> None:
        try:
            await self._run_check(tick, level, address)
        except Exception:
            logger.exception("check %s failed by our own fault", tick.cell)
            if level is Level.ATTEMPT:
                self._components.recorder.unobserved(tick.cell, tick.intended, "canary_fault")
        self._wake_for_earlier_retry()

    async def _run_check(self, tick: Tick, level: Level, address: str | None) -> None:
        components, check = self._components, self._checks[tick.cell.endpoint]
        started = components.recorder.started(tick.intended)
        deadline = tick.intended + (check.deadline_seconds or components.config.deadline_seconds)
        trace, verdict = await self._check_runner.run(check, tick.number + components.host.rank, deadline, address)
        result = ProbeResult(
            cell=tick.cell,
            table=check.service or check.name,
            intended=tick.intended,
            started=started,
            at=components.clock.wall(tick.intended),
            trace=trace,
            verdict=verdict,
            level=level,
            request_summary=trace.failed_step or check.request_summary,
        )
        self._update_retries(result, address, is_counted=components.recorder.record(result))

    def _update_retries(self, result: ProbeResult, aimed_at: str | None, *, is_counted: bool) -> None:
        retries, name, trace, now = self._components.retries, result.cell.endpoint, result.trace, monotonic()
        if pause := pause_seconds(trace.status, trace.headers, self._components.clock.wall(now)):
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
