"""The life of a zone's process in the simulation: what ``cluster.process`` builds, switched on and off (shell)."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from cluster.process import ZoneProcess


class SimulatedZone:
    """A zone from its start to its end; another start makes another one."""

    def __init__(self, process: ZoneProcess) -> None:
        self.process, self.zone, self.components = process, process.zone, process.components
        self._tasks: list[asyncio.Task[Any]] = []
        self._calls: dict[asyncio.Task[Any], None] = {}

    async def start(self, failed: Callable[[BaseException], None]) -> None:
        """Switch on all but the nodes; ``failed`` hears of a component that ends by itself, which must never happen."""
        process = self.process
        gateway = [process.gateway.run()] if process.gateway else []
        for work in (process.hub.run(), process.memds.run(), self.components.watch(), process.keep_tables(), *gateway):
            task = asyncio.create_task(work)
            task.add_done_callback(lambda done: None if done.cancelled() else failed(_why(done)))
            self._tasks.append(task)
        for router in self.zone.routers:
            await self.components.start(router.name)

    async def end(self, *, crash: bool) -> None:
        """Switch it off; a ``crash`` is what a power-off does to it."""
        for task in [*self._calls, *self._tasks]:
            task.cancel()
        for name in self.zone.nodes_and_routers:
            await self.components.stop(name, crash=crash)
        await asyncio.gather(*self._calls, *self._tasks, return_exceptions=True)

    async def call(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Do something on a router; raises ConnectionError when the zone falls meanwhile."""
        task = asyncio.create_task(work)
        self._calls[task] = None
        try:
            return await task
        except asyncio.CancelledError:
            caller = asyncio.current_task()
            if caller is not None and caller.cancelling():
                raise
            raise ConnectionError(f"{self.zone.name} has fallen") from None
        finally:
            self._calls.pop(task, None)


def _why(task: asyncio.Task[Any]) -> BaseException:
    return task.exception() or RuntimeError("a component has ended by itself")
