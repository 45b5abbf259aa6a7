"""Third-party programs that tests start."""

import asyncio
import contextlib
import os
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import NoReturn

import aiohttp
import pytest

from tests.ports import free_port
from tests.processes import end_async


def program(*names: str) -> str:
    """The path of the first of ``names`` that is installed; else the test is skipped, or fails where peers are required."""
    for name in names:
        if path := shutil.which(name):
            return path
    return missing(f"{' or '.join(names)} is not installed")


def missing(reason: str) -> NoReturn:
    """Skip the test, or fail it where peers are required."""
    if os.environ.get("FIVENINES_REQUIRE_PEERS") == "1":
        pytest.fail(reason)
    pytest.skip(reason)


@contextlib.asynccontextmanager
async def prometheus(config: str, directory: Path) -> AsyncIterator[str]:
    """A Prometheus with ``config``; its URL, once it is ready."""
    binary = program("prometheus")
    (directory / "prometheus.yml").write_text(config)
    port = free_port()
    process = await asyncio.create_subprocess_exec(
        binary, f"--config.file={directory / 'prometheus.yml'}", f"--storage.tsdb.path={directory / 'data'}",
        f"--web.listen-address=127.0.0.1:{port}", "--log.level=error",
        stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.DEVNULL,
    )  # fmt: skip
    try:
        url = f"http://127.0.0.1:{port}"
        await _ready(f"{url}/-/ready")
        yield url
    finally:
        await end_async(process)


async def _ready(url: str) -> None:
    """Wait until it answers 200."""
    async with asyncio.timeout(30), aiohttp.ClientSession() as session:
        while True:
            with contextlib.suppress(aiohttp.ClientError):
                async with session.get(url) as response:
                    if response.status == 200:
                        return
            await asyncio.sleep(0.1)
