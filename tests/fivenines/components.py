"""Components that run inside the test's own process."""

import asyncio
import contextlib

from fivenines.embedded.programs import component_coroutine


@contextlib.asynccontextmanager
async def running(kind, config):
    ready = asyncio.Event()
    task = asyncio.ensure_future(component_coroutine(kind, config, None, ready))
    try:
        await asyncio.wait_for(ready.wait(), 120)
        yield
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
