"""What the console shows under a name that is not its own."""

import aiohttp

from tests.dashboards import samples
from tests.dashboards.conftest import console


async def status_of(running, host, path, **headers):
    async with aiohttp.request("GET", running.url + path, headers={"Host": host, **headers}) as response:
        return response.status


async def test_only_status_pages_and_health_are_served_under_another_name():
    async with console(samples.state("well"), own_names=("mon.example",)) as running:
        for path in ("/", "/api/status", "/metrics"):
            assert await status_of(running, "other.example", path) == 421
            assert await status_of(running, "mon.example", path) == 200
        for path in ("/status", "/healthz", "/api/health"):
            assert await status_of(running, "other.example", path) == 200


async def test_a_private_console_believes_a_proxys_header_only_under_its_own_names():
    login = {"user_header": "X-User", "trusted_proxies": ["127.0.0.1"]}
    async with console(samples.state("well"), private=True, login=login, own_names=("mon.example",)) as running:
        assert await status_of(running, "other.example", "/api/status") == 401
        assert await status_of(running, "other.example", "/api/status", **{"X-User": "ann"}) == 421
        assert await status_of(running, "mon.example", "/api/status", **{"X-User": "ann"}) == 200
