"""``/healthz`` is 200 without a token on a component that has none of its peers."""

import asyncio
import contextlib

import aiohttp
import pytest

from cfa import process as engine
from cfa.config import CfaConfig
from dashboards.config import ConsoleConfig
from dashboards.console import app as console
from tests.ports import free_port


@pytest.mark.slow
@pytest.mark.parametrize("component", ["engine", "console"])
async def test_a_component_without_its_peers_serves_but_is_not_ready(component, tmp_path):
    port, nobody, token = free_port("127.0.0.1"), f"http://127.0.0.1:{free_port('127.0.0.1')}", tmp_path / "token"
    token.write_text("a-token-for-reading")
    started = asyncio.Event()
    if component == "engine":
        config = CfaConfig(port=port, collector=nobody, data_dir=tmp_path, read_token_file=token)
        task, ready = asyncio.create_task(engine.run(config, started)), "/ready"
    else:
        config = ConsoleConfig(port=port, cfa=nobody, read_token_file=token)
        task, ready = asyncio.create_task(console.run(config, started)), "/api/health"
    await started.wait()
    try:
        async with aiohttp.ClientSession(f"http://127.0.0.1:{port}") as session:
            statuses = [(await session.get(path)).status for path in ("/healthz", ready, "/metrics")]
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
    assert statuses == [200, 503, 401]
