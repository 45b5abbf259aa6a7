"""Running a collector or an alarm engine inside a test."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Any


@contextlib.asynccontextmanager
async def started(run: Any, config: Any, ports: Any = None) -> AsyncIterator[str]:
    """A collector or an alarm engine; its URL."""
    ready = asyncio.Event()
    task = asyncio.create_task(run(config, ready, ports))
    try:
        await asyncio.wait_for(ready.wait(), 120)
        yield f"http://{config.host}:{config.port}"
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
