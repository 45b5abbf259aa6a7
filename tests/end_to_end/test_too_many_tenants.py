"""A service with more tenants than ``parts_max`` says so, and the engine's metrics name only the ten worst."""

import asyncio
import itertools
import json
import re
import signal

import aiohttp
import pytest
from aiohttp import web

from tests.cfa.shell_world import eventually, serving
from tests.dashboards.console.page_support import text_of
from tests.end_to_end.conftest import start
from tests.ports import free_port

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="traffic")]

REMEDY = "Raise services.api.counters.parts_max."


def with_300_tenants() -> web.Application:
    counts = itertools.count(1)

    async def metrics(_: web.Request) -> web.Response:
        count = next(counts)
        lines = [f'requests_total{{code="200",tenant="tenant-{number}"}} {count}\n' for number in range(300)]
        return web.Response(text="".join(lines))

    app = web.Application()
    app.router.add_get("/metrics", metrics)
    return app


async def test_the_console_and_status_name_the_setting_to_raise(tmp_path):
    ports = {component: free_port() for component in ("collector", "cfa", "console")}

    async def get(component: str, path: str) -> str:
        async with aiohttp.request("GET", f"http://127.0.0.1:{ports[component]}{path}") as response:
            return await response.text()

    async def is_on_the_page() -> bool:
        page = text_of(await get("console", "/services/api"))
        return REMEDY in page and "of 250 tenants" in page

    async with serving(with_300_tenants()) as url:
        counters = {
            "scrape": f"{url}/metrics",
            "total": "requests_total",
            "bad": 'code=~"5.."',
            "part": "tenant",
            "parts_max": 250,
        }
        config = {"services": {"api": {"counters": counters}}} | {name: {"port": port} for name, port in ports.items()}
        (tmp_path / "fivenines.yaml").write_text(json.dumps(config), encoding="utf-8")
        fivenines = await asyncio.to_thread(start, tmp_path)
        try:
            await eventually(is_on_the_page, 120)
            status = await asyncio.to_thread(fivenines.command, "status", "api")
            metrics = await get("cfa", "/metrics")
        finally:
            await asyncio.to_thread(fivenines.stop, signal.SIGTERM)
    assert REMEDY in " ".join(status.stdout.split())
    assert "of 250 tenants" in status.stdout
    of_tenants = [line for line in metrics.splitlines() if "tenant-" in line]
    assert all(line.startswith("cfa_worst_part_") for line in of_tenants)
    assert 0 < len(set(re.findall(r"tenant-\d+", metrics))) <= 10
