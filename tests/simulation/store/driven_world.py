"""A simulated region with the controls that only workloads and scenarios need."""

import asyncio
from collections.abc import Coroutine
from typing import Any

from cluster.routing.router import RouterBack
from fivenines.practice.simulated_store.world import World


class DrivenWorld(World):
    """A region whose routers can be called directly, and whose zones can be restarted."""

    async def restart(self, name: str) -> None:
        """Stop a zone gracefully and start it again."""
        zone = self.zones[name]
        await zone.components.close()
        await self.zones.pop(name).end(crash=False)
        for node in zone.zone.nodes:
            self.checkers.closed(node.name)
        await self._start_zone(name)

    def router(self, zone: str) -> RouterBack | None:
        """Return a router of the zone, or None if the zone is down."""
        running = self.zones.get(zone)
        return next(iter(running.process.stores.values()), None) if running else None

    async def run_in_zone(self, zone: str, work: Coroutine[Any, Any, Any]) -> Any:
        """Await ``work`` as part of the zone's process; raise ConnectionError if the zone goes down meanwhile."""
        running = self.zones[zone]
        task = asyncio.create_task(work)
        running.calls[task] = None
        try:
            return await task
        except asyncio.CancelledError:
            caller = asyncio.current_task()
            if caller is not None and caller.cancelling():
                raise
            raise ConnectionError(f"{zone} has fallen") from None
        finally:
            running.calls.pop(task, None)
