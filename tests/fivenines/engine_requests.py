"""A running alarm engine, and requests to it."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp

from cfa import process as cfa
from cfa.config import CfaConfig
from tests.cfa.shell_world import FakeCollector, running, serving
from tests.ports import free_port


@contextlib.asynccontextmanager
async def alarm_engine(folder: Path, login: str = "", **settings: Any) -> AsyncIterator[CfaConfig]:
    """One that listens inside the block; ``login`` stands in the address of its collector."""
    async with serving(FakeCollector().application()) as url:
        config = CfaConfig(port=free_port(), collector=url.replace("//", f"//{login}"), data_dir=folder, **settings)
        ready = asyncio.Event()
        async with running(cfa.run(config, ready)):
            await ready.wait()
            yield config


async def ask(port: int, path: str, method: str = "GET", **more: Any) -> tuple[int, Any, str]:
    """Status, headers and text of the answer."""
    async with aiohttp.request(method, f"http://127.0.0.1:{port}{path}", **more) as answer:
        return answer.status, answer.headers, await answer.text(errors="replace")
