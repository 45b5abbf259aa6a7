"""Start and stop one zone's process, as built by ``cluster.process``, inside the simulation (shell)."""

import asyncio
from collections.abc import Callable
from typing import Any

from cluster.process import ZoneProcess


class SimulatedZone:
    """One run of a zone's process, from start to stop. A restart creates a new instance."""

    def __init__(self, process: ZoneProcess) -> None:
        self.process, self.zone, self.components = process, process.zone, process.components
        self._tasks: list[asyncio.Task[Any]] = []
        self.calls: dict[asyncio.Task[Any], None] = {}
        """Tasks that others run as part of this zone, and that end with it. A dict has the same order in every run."""

    async def start(self, on_failure: Callable[[BaseException], None]) -> None:
        """Start everything but the storage nodes. ``on_failure`` is called if a component exits, which none may do."""
        process = self.process
        gateway = [process.gateway.run()] if process.gateway else []
        for work in (process.hub.run(), process.memds.run(), self.components.watch(), process.keep_tables(), *gateway):
            task = asyncio.create_task(work)
            task.add_done_callback(lambda done: None if done.cancelled() else on_failure(_exit_reason(done)))
            self._tasks.append(task)
        for router in self.zone.routers:
            await self.components.start(router.name)

    async def end(self, *, crash: bool) -> None:
        """Stop the zone, either gracefully or, with ``crash``, as a power-off would."""
        for task in [*self.calls, *self._tasks]:
            task.cancel()
        for name in self.zone.nodes_and_routers:
            await self.components.stop(name, crash=crash)
        await asyncio.gather(*self.calls, *self._tasks, return_exceptions=True)


def _exit_reason(task: asyncio.Task[Any]) -> BaseException:
    return task.exception() or RuntimeError("a component has ended by itself")
