"""Two replicas behind a real HAProxy, watched by the whole stack."""

import asyncio
import json

import aiohttp
import pytest

from tests.collector.scrape.replica_servers import START, Replica, application, haproxy, serving, until
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments"), pytest.mark.peer("haproxy")]


class TwoRoutes(Replica):
    """A replica that also has a healthy route. A service's only route would fail as the whole service."""

    def page(self):
        """Return the metrics page."""
        return super().page() + f'shop_requests_total{{route="/home",code="200"}} {self.counts.total()}\n'


async def send_requests(url):
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True)) as customer:
        while True:
            async with customer.get(url):
                await asyncio.sleep(0.02)


@pytest.mark.parametrize(
    ("mode", "second_start"),
    [("tcp", 901), ("http", 901), ("tcp", 900)],
)
async def test_a_failing_replica_pages_and_twins_get_a_ticket(up, tmp_path, monkeypatch, mode, second_start):
    monkeypatch.setenv("SHOP_TOKEN", "s3cret-of-the-shop")
    async with (
        serving(application(TwoRoutes(5000, 30, f"{START} 900"), 200)) as healthy,
        serving(application(TwoRoutes(7000, 0, f"{START} {second_start}"), 500)) as failing,
        haproxy(tmp_path, mode, healthy, failing) as port,
    ):
        with site() as hook:
            counters = {"total": "shop_requests_total", "bad": 'code=~"5.."', "part": "route", "token": "${SHOP_TOKEN}"}
            config = {
                "services": {"shop": {"counters": {"scrape": f"127.0.0.1:{port}", **counters}}},
                "notify": {"webhook": hook.url()},
                "canary": {"admin_ports": {"local": free_port()}},
                **{component: {"port": free_port()} for component in ("collector", "cfa", "console")},
            }
            (tmp_path / "fivenines.yaml").write_text(json.dumps(config), encoding="utf-8")
            running = await asyncio.to_thread(up, tmp_path)
            traffic = asyncio.create_task(send_requests(f"http://127.0.0.1:{port}/cart"))
            try:
                await until(lambda: hook.posts, seconds=180)
            finally:
                traffic.cancel()
            notification = json.dumps(hook.posts[0][1])
            status = " ".join((await asyncio.to_thread(running.command, "status")).stdout.split())
    are_twins = second_start == 900
    assert ("replica scraped at its own address" if are_twins else "shop/cart") in notification
    assert f'"severity": "{"ticket" if are_twins else "page"}"' in notification
    assert ("cannot be told apart" in status) == are_twins
