"""The jobs of a world, which report their runs to the engine."""

import asyncio
import itertools
from collections.abc import Callable
from contextlib import nullcontext

from fivenines_core.wire.ping import Ping
from tests.worlds.playing.engine import EngineProcess
from tests.worlds.record import Hit, Record, RunEnd
from tests.worlds.world import OUTAGES, Event, Service


class Job:
    """Runs on schedule, and also when a failure begins or ends. Without run ids, it has one run at a time."""

    def __init__(self, service: Service, record: Record, engine: EngineProcess, now: Callable[[], float]) -> None:
        self._service, self._record, self._engine, self._now = service, record, engine, now
        self._outages = record.world.happenings(OUTAGES, service.name)
        self._turn = nullcontext() if service.has_run_ids else asyncio.Lock()
        self._run_ids = map(str, itertools.count()) if service.has_run_ids else itertools.repeat(None)

    async def run(self) -> None:
        """Start runs until cancelled."""
        changes = [at for outage in self._outages for at in (outage.at, outage.end)]
        due_at = 1.0
        async with asyncio.TaskGroup() as runs:
            for event in self._record.world.happenings(("stuck",), self._service.name):
                runs.create_task(self._get_stuck(event))
            while True:
                await asyncio.sleep(due_at - self._now() + 1e-6)
                if self._trouble() != "hang":
                    runs.create_task(self._run_once(0 if due_at in changes else self._service.run_seconds))
                due_at = min([due_at + self._service.every, *(change for change in changes if change > due_at)])

    def _trouble(self) -> str | None:
        return next((outage.kind for outage in self._outages if outage.at <= self._now() < outage.end), None)

    async def _run_once(self, seconds: float) -> None:
        async with self._turn:
            run_id = next(self._run_ids)
            if seconds:
                await self._send("start", run_id)
                await asyncio.sleep(seconds)
            await self._send("end", run_id)

    async def _get_stuck(self, event: Event) -> None:
        await asyncio.sleep(event.at - self._now())
        async with self._turn:
            await self._send("start", run_id := next(self._run_ids))
            self._record.hits.append(Hit(self._now(), self._service.name, "", "stuck"))
            await asyncio.sleep(event.end - self._now())
            await self._send("end", run_id)

    async def _send(self, step: str, run_id: str | None) -> None:
        """Repeat a ping until the engine takes it, unless this job gives up."""
        while True:
            await self._engine.is_reachable()
            kind = "start" if step == "start" else "fail" if self._trouble() == "error" else "success"
            if await self._engine.ping(self._service.name, Ping(kind=kind, run_id=run_id)):
                if step == "end":
                    self._record.run_ends.append(RunEnd(self._now(), self._service.name, kind == "success"))
                return
            if self._service.gives_up:
                return
            await asyncio.sleep(1.0)
