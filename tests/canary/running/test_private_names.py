"""A private console's canary that has no read token names nothing to strangers."""

import asyncio

import aiohttp
import pytest
from prometheus_client import CollectorRegistry

from canary.config import CanaryConfig
from canary.reporting.metrics import Metrics
from canary.running.admin import AdminListener
from tests.cfa.shell_world import running
from tests.ports import free_port


@pytest.mark.parametrize("path", ["/metrics", "/ready"])
@pytest.mark.parametrize(("is_private", "token", "is_named"), [(False, "", True), (True, "", False), (True, "t", True)])
async def test_names_need_a_token_if_the_console_is_private(tmp_path, path, is_private, token, is_named):
    (tmp_path / "token").write_text("t" * 32)
    metrics = Metrics(CollectorRegistry())
    metrics.freshness.labels("payroll", "east").set(1)
    config = CanaryConfig(admin_token_file=tmp_path / "token")
    server = AdminListener({}, frozenset(), metrics, config, lambda: "payroll: no keys", is_private=lambda: is_private)
    port, started = free_port(), asyncio.Event()
    async with running(server.run("127.0.0.1", port, started.set)):
        await asyncio.wait_for(started.wait(), 60)
        headers = {"Authorization": f"Bearer {token * 32}"}
        async with aiohttp.request("GET", f"http://127.0.0.1:{port}{path}", headers=headers) as response:
            assert ("payroll" in await response.text()) is is_named
