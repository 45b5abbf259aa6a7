"""Run one canary host's probes: the scheduled ones, and the extra ones that follow a failure (shell).

Targets are DynamoDB tables and generic checks. A cell is one combination of endpoint, operation and connection type.
"""

import asyncio
import itertools
import logging
from collections.abc import Callable, Container, Coroutine
from time import monotonic
from typing import Any

from canary.kinds.checks import Checks
from canary.kinds.dynamodb.host_parts import HostParts
from canary.kinds.dynamodb.old_items import remove_old_items
from canary.kinds.dynamodb.store import Store
from canary.kinds.dynamodb.table_probes import StoreProbes
from canary.open_loop import OpenLoop
from canary.reporting.recorder import Seen
from canary.schedule.extra_probes import CloseWatch, Confirmation
from canary.schedule.plan import groups, phases
from canary.schedule.rechecks import Rechecks
from canary.schedule.schedule import Missed, Schedule, Tick
from fivenines_core.wire.confirmation import Ask
from fivenines_core.wire.observation import Level, OperationClass

logger = logging.getLogger("canary")

REFRESH_SECONDS = 10.0
QUARANTINE_LOOK_SECONDS = 0.25
CLOSE_LOOK_SECONDS = 0.1
Spawn = Callable[[Coroutine[Any, Any, None]], object]


class Worker:
    """Runs all probe loops of one canary host."""

    def __init__(self, parts: HostParts, runner: Checks) -> None:
        self._parts = parts
        self._runner = runner
        self._checks = {check.name: check for check in parts.config.checks}
        self._ill = asyncio.Event()
        self._suspicious = asyncio.Event()
        self._failing = asyncio.Event()
        self._extra_number = itertools.count()
        self._probes: dict[str, StoreProbes] = {}
        """Table probes by endpoint name, added once the table has partition keys to probe."""

    async def run(self) -> None:
        """Run until cancelled, which also ends probes in flight. Checks start at once, table probes once keys exist."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._ask_checks(group.create_task))
            group.create_task(self._look_again(self._parts.rechecks, self._failing, group.create_task))
            for source in self._parts.confirmations:
                group.create_task(source.run(lambda request: self._asked(group.create_task, request)))
            group.create_task(self._look_again(self._parts.close_watch, self._suspicious, group.create_task))
            group.create_task(self._ask_again())
            group.create_task(self._refresh())
            for store in self._parts.stores:
                group.create_task(self._ask_store(store, group.create_task))
                group.create_task(remove_old_items(self._parts, store))

    async def _ask_checks(self, spawn: Spawn) -> None:
        def start(tick: Tick) -> None:
            spawn(self._check(tick, Level.ATTEMPT))

        schedules = self._schedules(self._checks)
        await OpenLoop(schedules, prepare=lambda tick: tick, start=start, missed=self._missed).run()

    async def _ask_store(self, store: Store, spawn: Spawn) -> None:
        await store.keys.planned.wait()
        probes, names = StoreProbes(self._parts, store, spawn, self._ill.set), {e.name for e in store.table.endpoints}
        self._probes |= dict.fromkeys(names, probes)
        try:
            await OpenLoop(
                self._schedules(names), prepare=probes.prepare, start=probes.start, missed=self._missed
            ).run()
        finally:
            probes.judge()

    def _schedules(self, names: Container[str]) -> list[Schedule]:
        """Return the schedules of the cells that belong to these endpoints or checks."""
        parts, now, schedules = self._parts, monotonic(), []
        for group in groups(parts.config):
            group_phases = phases(len(group.cells), len(parts.everyone), parts.host.rank)
            selected = [
                (cell, phase) for cell, phase in zip(group.cells, group_phases, strict=True) if cell.endpoint in names
            ]
            if selected:
                schedule = Schedule(
                    *zip(*selected, strict=True),
                    cadence_seconds=group.cadence_seconds,
                    patience_seconds=parts.config.deadline_seconds,
                    origin=now - parts.clock.wall(now),
                    start=now,
                )
                schedules.append(schedule)
        return schedules

    def _missed(self, missed: Missed) -> None:
        self._parts.recorder.unobserved(missed.cell, missed.intended, "late", missed.count)

    async def _refresh(self) -> None:
        """Periodically re-resolve the addresses used for pooled attempts."""
        parts, seconds = self._parts, self._parts.config.deadline_seconds
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            stores = (parts.asker.refresh(endpoint, seconds) for endpoint in parts.config.endpoints)
            await asyncio.gather(*stores, self._runner.refresh(seconds))

    async def _ask_again(self) -> None:
        """Start the quarantine's extra probes, sleeping while it is empty."""
        quarantine = self._parts.quarantine
        while True:
            if not len(quarantine):
                self._ill.clear()
                await self._ill.wait()
            quarantine.keep(frozenset(key for store in self._parts.stores for key in store.keys.keys))
            now = monotonic()
            for target in quarantine.due(now):
                probes = self._probes[target.cell.endpoint]
                probe = probes.prepare(Tick(target.cell, next(self._extra_number), now), target)
                if probe is not None:
                    probes.start(probe)
            await asyncio.sleep(QUARANTINE_LOOK_SECONDS)

    async def _look_again(self, watch: CloseWatch | Rechecks, failed: asyncio.Event, spawn: Spawn) -> None:
        """Start the extra probes that ``watch`` schedules after a failure, sleeping while it is empty."""
        while True:
            if not len(watch):
                failed.clear()
                await failed.wait()
            now = monotonic()
            for confirmation in watch.due(now):
                self._look(spawn, confirmation, now)
            await asyncio.sleep(CLOSE_LOOK_SECONDS)

    def _asked(self, spawn: Spawn, request: Ask) -> None:
        """Handle a collector's report of a failure.

        If another zone saw it, probe the same cell at once. If it concerns a table, also watch the cell closely for a
        while.
        """
        now, confirmer = monotonic(), self._parts.confirmer
        probes = self._probes.get(request.endpoint)
        confirmation = confirmer.take(request, probes.keys if probes else (), now)
        if confirmation is not None:
            self._look(spawn, confirmation, now)
        cell = confirmer.cell(request)
        if cell is not None and cell.operation is not OperationClass.CHECK:
            self._parts.close_watch.failed(cell, request.address, now)
            self._suspicious.set()

    def _look(self, spawn: Spawn, what: Confirmation, now: float) -> None:
        tick = Tick(what.cell, next(self._extra_number), now)
        if what.cell.operation is OperationClass.CHECK:
            spawn(self._check(tick, Level.CONFIRM, what.address))
        elif probes := self._probes.get(what.cell.endpoint):
            probe = probes.prepare(tick, extra=what)
            if probe is not None:
                probes.start(probe)

    async def _check(self, tick: Tick, level: Level, address: str | None = None) -> None:
        try:
            await self._ask_check(tick, level, address)
        except Exception:
            logger.exception("check %s failed by our own fault", tick.cell)
            if level is Level.ATTEMPT:
                self._parts.recorder.unobserved(tick.cell, tick.intended, "canary_fault")

    async def _ask_check(self, tick: Tick, level: Level, address: str | None) -> None:
        parts, check = self._parts, self._checks[tick.cell.endpoint]
        started = parts.recorder.started(tick.intended)
        deadline = tick.intended + (check.deadline_seconds or parts.config.deadline_seconds)
        trace, verdict = await self._runner.run(check, tick.number + parts.host.rank, deadline, address)
        result = Seen(
            cell=tick.cell,
            table=check.service or check.name,
            intended=tick.intended,
            started=started,
            at=parts.clock.wall(tick.intended),
            trace=trace,
            verdict=verdict,
            level=level,
            asked=check.asked,
        )
        if parts.recorder.record(result):
            parts.rechecks.answered(tick.cell, trace.address, is_bad=verdict.outcome.is_bad, at=monotonic())
            if len(parts.rechecks):
                self._failing.set()
