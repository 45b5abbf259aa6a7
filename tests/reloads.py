"""Run a component as frequent reloads do."""

import asyncio
import contextlib

from fivenines_core.io.handover import Handover


async def run_for(seconds, handover, component):
    """Run ``component`` until it returns, or until a reload stops it after ``seconds``."""
    with contextlib.suppress(TimeoutError):
        await asyncio.wait_for(asyncio.create_task(handover.run(component)), seconds)


async def reloading(component, *, times):
    """Start ``component`` so many times, for half a minute each."""
    handover = Handover()
    for _ in range(times):
        await run_for(30, handover, component)
    await handover.close()
