"""Run one canary host's probes of DynamoDB tables: the scheduled ones, and the extra ones after a failure (shell).

After a failure, two schedulers add probes (:mod:`canary.dynamodb.extra_probes`). The quarantine repeats a probe that
failed on this host. The close watch repeats a probe that failed in any zone.

A collector can also request that this host repeat a probe that failed in another zone. Such a confirmation is evidence
for alarms, but does not count towards availability. Close-watch probes are sent as confirmations too.
"""

import asyncio
import itertools
from collections.abc import Callable, Coroutine
from time import monotonic
from typing import Any

from canary.dynamodb.host_context import HostContext
from canary.dynamodb.store import ProbedTable
from canary.dynamodb.table_probes import TableProber
from canary.schedule.confirmations import Confirmation, Confirmer
from canary.schedule.open_loop import OpenLoop
from canary.schedule.schedule import Tick, schedules_of
from fivenines_core.wire.confirmation import ConfirmationRequest

REFRESH_SECONDS = 10.0
QUARANTINE_POLL_SECONDS = 0.25
WATCH_POLL_SECONDS = 0.1
type Spawn = Callable[[Coroutine[Any, Any, None]], object]


class TableWorker:
    """Runs the table probes of one canary host."""

    def __init__(self, context: HostContext) -> None:
        self.context = context
        self._quarantine_wakeup = asyncio.Event()
        self._close_watch_wakeup = asyncio.Event()
        self._extra_number = itertools.count()
        self._prober_by_endpoint: dict[str, TableProber] = {}
        """The prober of each endpoint's table, added once the table has partition keys to probe."""

    async def run(self) -> None:
        """Run until cancelled. The probes of a table start once its partition keys are chosen."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._run_close_watch())
            group.create_task(self._run_quarantine())
            group.create_task(self._refresh())
            for probed_table in self.context.tables:
                group.create_task(self._run_table_probes(probed_table, group.create_task))

    def on_failure(self, request: ConfirmationRequest, confirmer: Confirmer) -> None:
        """Add a cell that has failed to the close watch, and repeat its probe at once if ``confirmer`` accepts."""
        now, prober = monotonic(), self._prober_by_endpoint.get(request.check)
        if (confirmation := confirmer.accept(request, prober.keys if prober else (), now)) is not None:
            self._confirm(confirmation, now)
        if (cell := confirmer.cell(request)) is not None:
            self.context.close_watch.failed(cell, request.address, now)
            self._close_watch_wakeup.set()

    def _confirm(self, confirmation: Confirmation, now: float) -> None:
        """Repeat a probe at once."""
        if prober := self._prober_by_endpoint.get(confirmation.cell.check):
            probe = prober.prepare(Tick(confirmation.cell, next(self._extra_number), now), confirmation=confirmation)
            if probe is not None:
                prober.start(probe)

    def close(self) -> None:
        """Close the sockets that no task owns."""
        self.context.pool.close()
        self.context.resolver.close()

    async def _run_table_probes(self, probed_table: ProbedTable, spawn: Spawn) -> None:
        await probed_table.keys.planned.wait()
        context, now = self.context, monotonic()
        prober = TableProber(context, probed_table, spawn, self._quarantine_wakeup.set)
        names = {endpoint.name for endpoint in probed_table.table.endpoints}
        self._prober_by_endpoint |= dict.fromkeys(names, prober)
        # Ticks are counted from the Unix epoch, here as a monotonic time, so that all hosts agree on them.
        origin = now - context.clock.wall(now)
        schedules = schedules_of(context.config, context.host, len(context.all_hosts), names, origin=origin, start=now)
        try:
            await OpenLoop(schedules, prepare=prober.prepare, start=prober.start, missed=context.recorder.missed).run()
        finally:
            prober.evaluate_finished()

    async def _refresh(self) -> None:
        """Periodically re-resolve the addresses used for pooled attempts."""
        client, config = self.context.client, self.context.config
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            await asyncio.gather(*(client.refresh(endpoint, config.deadline_seconds) for endpoint in config.endpoints))

    async def _run_quarantine(self) -> None:
        """Start the quarantine's extra probes, sleeping while it is empty."""
        quarantine = self.context.quarantine
        while True:
            if not len(quarantine):
                self._quarantine_wakeup.clear()
                await self._quarantine_wakeup.wait()
            quarantine.retain_keys(
                frozenset(key for probed_table in self.context.tables for key in probed_table.keys.keys)
            )
            now = monotonic()
            for target in quarantine.due(now):
                prober = self._prober_by_endpoint[target.cell.check]
                probe = prober.prepare(Tick(target.cell, next(self._extra_number), now), target)
                if probe is not None:
                    prober.start(probe)
            await asyncio.sleep(QUARANTINE_POLL_SECONDS)

    async def _run_close_watch(self) -> None:
        """Start the close watch's extra probes, sleeping while it is empty."""
        close_watch = self.context.close_watch
        while True:
            if not len(close_watch):
                self._close_watch_wakeup.clear()
                await self._close_watch_wakeup.wait()
            now = monotonic()
            for confirmation in close_watch.due(now):
                self._confirm(confirmation, now)
            await asyncio.sleep(WATCH_POLL_SECONDS)
