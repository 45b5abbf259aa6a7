"""The generated alerts for services, on a real Prometheus that scrapes a running fivenines."""

import asyncio
import contextlib
import json
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from tests.dashboards.board_reader import Reader
from tests.dashboards.peers import prometheus
from tests.end_to_end.tenant_api import Replica
from tests.ports import free_port

pytestmark = [pytest.mark.end_to_end, pytest.mark.peer("prometheus")]


async def until(url: str, query: str, wanted: list[float]) -> None:
    """Wait until a query has these values. Prometheus scrapes and evaluates in real time."""
    deadline = time.monotonic() + 240
    while (found := Reader(url, time.time()).values(query)) != wanted and time.monotonic() < deadline:
        await asyncio.sleep(1)
    assert found == wanted, query


@contextlib.asynccontextmanager
async def busy_server(objective: str, failing_share: float) -> AsyncIterator[dict[str, Any]]:
    """Yield the settings of a service that answers 20 real requests a second. Its check always passes."""
    server = Replica(objective)
    server.failing = {"acme": failing_share}
    url = f"http://127.0.0.1:{server.port}"

    async def call() -> None:
        async with aiohttp.ClientSession() as session:
            while True:
                async with session.get(f"{url}/acme"):
                    await asyncio.sleep(0.05)

    await server.start()
    calling = asyncio.create_task(call())
    counters = {"scrape": f"{url}/metrics", "total": "api_seconds_count", "bad": 'code="500"'}
    try:
        yield {"url": f"{url}/health", "every": "1s", "objective": objective, "counters": counters}
    finally:
        calling.cancel()
        await asyncio.wait([calling])
        server.stop()


@pytest.mark.slow
async def test_failing_real_requests_alert_at_their_own_service_only(up: Any, tmp_path: Path) -> None:
    async with busy_server("99.9 %", 0.5) as pay, busy_server("99.99 %", 0.0) as shop:
        config = {
            "services": {"pay": pay, "shop": shop},
            "collector": {"port": free_port()},
            "cfa": {"port": free_port()},
            "console": {"port": free_port(), "private": True},
            "canary": {"admin_ports": {"local": free_port()}},
        }
        (tmp_path / "fivenines.yaml").write_text(json.dumps(config))
        running = await asyncio.to_thread(up, tmp_path)
        for command in ("dashboards", "rules"):
            built = await asyncio.to_thread(running.command, command, "build", "--out", str(tmp_path / command))
            assert built.returncode == 0, built.stderr
        folder = tmp_path / "dashboards/provisioning"
        settings = yaml.safe_load((folder / "prometheus.yml").read_text())
        settings["rule_files"] = [str(tmp_path / "rules/services.yaml")]

        async with prometheus(json.dumps(settings), folder) as url:
            page = 'ALERTS{alertname="FiveninesServiceAvailabilityBurn", long_window="1h", service="pay"}'
            await until(url, page, [1])
            await until(url, 'cfa_service_window_burn_rate{service="shop", window="5m"}', [0])
            assert Reader(url, time.time()).values('count_over_time(ALERTS{service!="pay"}[1h])') == []
            probes = 'cfa_service_source_uptime_ratio{service="pay", source="checks", window="30d"}'
            await until(url, probes, [1])
