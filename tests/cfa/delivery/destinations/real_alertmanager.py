"""Run a real Alertmanager."""

import asyncio
import contextlib
import os
import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import aiohttp
import pytest

from tests.cfa.shell_world import eventually
from tests.ports import free_port
from tests.processes import end_async


@contextlib.asynccontextmanager
async def alertmanager(folder: Path, receiver_url: str, configuration: str = "") -> AsyncIterator[str]:
    """Debian's Alertmanager, by default with one webhook receiver; yields its URL."""
    binary = shutil.which("prometheus-alertmanager") or shutil.which("alertmanager")
    if binary is None:
        message = "no prometheus-alertmanager on this machine"
        if os.environ.get("FIVENINES_REQUIRE_PEERS") == "1":
            pytest.fail(message)
        pytest.skip(message)
    config = folder / "alertmanager.yml"
    config.write_text(
        configuration
        or "route: {receiver: us, group_by: [incident], group_wait: 0s, group_interval: 1s, repeat_interval: 1h}\n"
        f"receivers: [{{name: us, webhook_configs: [{{url: '{receiver_url}/am', send_resolved: true}}]}}]\n"
    )
    url = f"http://127.0.0.1:{free_port()}"
    arguments = [
        f"--config.file={config}",
        f"--storage.path={folder}",
        f"--web.listen-address={url[7:]}",
        "--cluster.listen-address=",
    ]
    process = await asyncio.create_subprocess_exec(
        binary, *arguments, stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.DEVNULL
    )
    try:
        async with aiohttp.ClientSession() as session:
            await eventually(lambda: _answers(session, f"{url}/-/ready"), 20)
        yield url
    finally:
        await end_async(process)


async def _answers(session: aiohttp.ClientSession, url: str) -> bool:
    try:
        async with session.get(url) as answer:
            return answer.status == 200
    except aiohttp.ClientError:
        return False
