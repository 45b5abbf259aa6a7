"""One host at work (shell): its open loop, the extra probes of what has just failed, and its checks."""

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
    """See above."""

    def __init__(self, parts: HostParts, runner: Checks) -> None:
        self._parts = parts
        self._runner = runner
        self._checks = {check.name: check for check in parts.config.checks}
        self._ill = asyncio.Event()
        self._suspicious = asyncio.Event()
        self._failing = asyncio.Event()
        self._extra_number = itertools.count()
        self._probes: dict[str, StoreProbes] = {}
        """By endpoint, once there are keys to ask for."""

    async def run(self) -> None:
        """Until cancelled; probes under way end with it. Checks start at once, a store's cells when there are keys."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._ask_checks(group.create_task))
            group.create_task(self._look_again(self._parts.rechecks, self._failing, group.create_task))
            for source in self._parts.confirmations:
                group.create_task(source.run(lambda ask: self._asked(group.create_task, ask)))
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
        """Of the plan, what is about these endpoints or checks."""
        parts, now, schedules = self._parts, monotonic(), []
        for group in groups(parts.config):
            shares = phases(len(group.cells), len(parts.everyone), parts.host.rank)
            ours = [(cell, share) for cell, share in zip(group.cells, shares, strict=True) if cell.endpoint in names]
            if ours:
                schedule = Schedule(
                    *zip(*ours, strict=True),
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
        """Look up the addresses for pooled attempts now and then."""
        parts, seconds = self._parts, self._parts.config.deadline_seconds
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            stores = (parts.asker.refresh(endpoint, seconds) for endpoint in parts.config.endpoints)
            await asyncio.gather(*stores, self._runner.refresh(seconds))

    async def _ask_again(self) -> None:
        """The quarantine's extra probes; asleep while nothing has failed."""
        pool = self._parts.quarantine
        while True:
            if not len(pool):
                self._ill.clear()
                await self._ill.wait()
            pool.keep(frozenset(key for store in self._parts.stores for key in store.keys.keys))
            now = monotonic()
            for place in pool.due(now):
                probes = self._probes[place.cell.endpoint]
                probe = probes.prepare(Tick(place.cell, next(self._extra_number), now), place)
                if probe is not None:
                    probes.start(probe)
            await asyncio.sleep(QUARANTINE_LOOK_SECONDS)

    async def _look_again(self, watch: CloseWatch | Rechecks, failed: asyncio.Event, spawn: Spawn) -> None:
        """What is watched after a failure; asleep while nothing has failed."""
        while True:
            if not len(watch):
                failed.clear()
                await failed.wait()
            now = monotonic()
            for look in watch.due(now):
                self._look(spawn, look, now)
            await asyncio.sleep(CLOSE_LOOK_SECONDS)

    def _asked(self, spawn: Spawn, ask: Ask) -> None:
        """A failure was seen: look there, too, now if it was another zone's; and closely for a while, if it is the store's."""
        now, confirmer = monotonic(), self._parts.confirmer
        probes = self._probes.get(ask.endpoint)
        confirmation = confirmer.take(ask, probes.keys if probes else (), now)
        if confirmation is not None:
            self._look(spawn, confirmation, now)
        cell = confirmer.cell(ask)
        if cell is not None and cell.operation is not OperationClass.CHECK:
            self._parts.close_watch.failed(cell, ask.address, now)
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
        seen = Seen(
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
        if parts.recorder.record(seen):
            parts.rechecks.answered(tick.cell, trace.address, is_bad=verdict.outcome.is_bad, at=monotonic())
            if len(parts.rechecks):
                self._failing.set()
