"""Time the event loop while the API is served, so that the API can say when the machine cannot keep up (shell)."""

import asyncio
from collections.abc import AsyncIterator

from aiohttp import web

from cfa.engine.overload import OverloadRule
from fivenines_core.io.handover import carry_over

TICK_SECONDS = 0.25


class OverloadWatch:
    """The source of ``is_overloaded`` in the engine's health. It opens no incident and changes no figure."""

    def __init__(self) -> None:
        self.is_overloaded = False
        self._rule: OverloadRule | None = None
        carry_over(self, "is_overloaded", "_rule")

    async def while_serving(self, _: web.Application) -> AsyncIterator[None]:
        """Watch from an application's start until its cleanup."""
        task = asyncio.create_task(self._run(), name="cfa-overload")
        yield
        task.cancel()
        await asyncio.wait([task])

    async def _run(self) -> None:
        loop = asyncio.get_running_loop()
        rule = self._rule = self._rule or OverloadRule(loop.time())
        while True:
            due_at = loop.time() + TICK_SECONDS
            await asyncio.sleep(TICK_SECONDS)
            rule.record(due_at, loop.time())
            self.is_overloaded = rule.is_overloaded
