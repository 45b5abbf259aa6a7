"""A collector in a process that can be killed."""

import asyncio
import contextlib
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp

from collector.config import CollectorConfig

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = """
import asyncio, sys
from collector.config import CollectorConfig
from collector.process import run
asyncio.run(run(CollectorConfig.model_validate_json(sys.argv[1])))
"""


@contextlib.asynccontextmanager
async def process(config: CollectorConfig) -> AsyncIterator[asyncio.subprocess.Process]:
    """A collector of its own process, killed on leaving."""
    child = await asyncio.create_subprocess_exec(sys.executable, "-c", PROGRAM, config.model_dump_json(), cwd=ROOT)
    try:
        await until_ready(config)
        yield child
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
        await child.wait()


async def until_ready(config: CollectorConfig) -> None:
    async with asyncio.timeout(20), aiohttp.ClientSession() as session:
        while True:
            with contextlib.suppress(aiohttp.ClientError):
                async with session.get(f"http://{config.host}:{config.port}/ready") as answer:
                    if answer.status == 200:
                        return
            await asyncio.sleep(0.02)
