"""The demo's buttons, with a real console and alarm engine."""

import asyncio
import contextlib
from functools import partial
from types import SimpleNamespace
from unittest.mock import AsyncMock, patch
from urllib.parse import urlsplit

import pytest
from aiohttp import web
from aiohttp.test_utils import make_mocked_request

from cluster.faults.fault import Fault
from dashboards.config import ConsoleConfig
from dashboards.console import app
from fivenines.config import Config
from fivenines.practice.demo import console
from fivenines.practice.demo.control import NotRunning, serve_control_socket
from fivenines.practice.demo.fault_control import FaultControl
from fivenines.practice.demo.sent_messages import sent_since
from fivenines.practice.demo.shop.faults import ShopFault
from fivenines_core.io.process_metrics import VERSION
from tests.cfa.api.people.company import TOKEN, TOKENS, company_in, cookie
from tests.cfa.shell_world import serving

SERVICES = {"db": {"team": "ops", "title": "<i>db"}, "blog": {"team": "web"}}
ZONE, SHOP = "/demo/drills/zone", "/demo/drills/shop"
END = "/demo/end"
OWN = {"Host": "localhost:8080", "Origin": "http://localhost:8080"}


@contextlib.asynccontextmanager
async def demo_in(folder):
    config = Config(cfa={"data_dir": folder, "operator_token_file": folder / "operator"})
    control, clock = AsyncMock(**{"faults.return_value": []}), SimpleNamespace(time=lambda: 0, monotonic=lambda: 0)
    with (
        patch.object(app, "run", partial(app.run, extension=partial(console.DrillPanel, config))),
        patch.multiple(console, ControlClient=lambda _: control, time=clock, shop_yaml=lambda _: "services:"),
        patch("dashboards.console.engine_client.FRESH_SECONDS", 0),
        patch("dashboards.console.rendering.CACHE_SECONDS", 0),
    ):
        async with company_in(folder, SERVICES) as company:
            yield company, control, clock


@pytest.mark.slow
async def test_a_browser_starts_a_drill_reads_its_page_and_acknowledges_it(tmp_path):
    async with demo_in(tmp_path) as (demo, _, clock):
        await demo.console("POST", ZONE, OWN)
        await demo.page("db")
        home = await demo.console("GET", "/")
        (page,) = sent_since(tmp_path / "pages.log", 0)
        assert all(home.has_status_and_text(200, text) for text in ("az1 has no power", "PAGE <i>db", *page.lines[:-1]))
        assert "<i>db" not in home.text
        assert TOKENS["operator"] not in home.text
        assert not sent_since(tmp_path / "pages.log", page.at.timestamp() + 1)

        (incident,) = (await demo.engine("GET", "/v1/incidents?state=open")).json()["incidents"]
        await demo.console("POST", f"/api/incidents/{incident['id']}/acknowledge", OWN, {})
        assert demo.acknowledged() == {"db": "demo"}
        clock.monotonic = lambda: 45
        assert (await demo.console("POST", ZONE, OWN)).has_status_and_text(409, "until it has resolved")


@pytest.mark.slow
async def test_no_drill_starts_while_the_open_incidents_are_unknown(tmp_path):
    async with demo_in(tmp_path) as (demo, control, _):
        with patch.object(console.AlarmEngineClient, "read_optional", AsyncMock(return_value=None)):
            assert (await demo.console("POST", ZONE, OWN)).status == 409
        control.add.assert_not_awaited()


@pytest.mark.slow
async def test_one_drill_runs_at_a_time(tmp_path):
    async with demo_in(tmp_path) as (demo, control, clock):
        control.faults.side_effect = [NotRunning("no stack"), [{"id": "f1"}], [], []]
        assert (await demo.console("POST", ZONE, OWN)).has_status_and_text(503, "no stack")
        assert (await demo.console("POST", ZONE, OWN)).has_status_and_text(409, "another fault")
        replies = await asyncio.gather(*(demo.console("POST", ZONE, OWN) for _ in range(2)))
        assert sorted(reply.status for reply in replies) == [200, 409]
        assert (await demo.console("POST", SHOP, OWN)).status == 409
        control.add.assert_awaited_once_with(Fault(kind="power_off", zone="az1"), 45)
        clock.monotonic = lambda: 45
        assert (await demo.console("POST", SHOP, OWN)).status == 200
        control.break_shop.assert_awaited_once_with(ShopFault.DEPLOYMENT, 45)


@pytest.mark.slow
async def test_a_button_ends_the_running_outage_and_no_other_fault(tmp_path):
    async with demo_in(tmp_path) as (demo, control, _):
        assert "demo/end" not in (await demo.console("GET", "/")).text
        await demo.console("POST", ZONE, OWN)
        assert "demo/end" in (await demo.console("GET", "/")).text
        faults = [{"id": zone, "fault": {"kind": "power_off", "zone": zone}} for zone in ("az1", "az2")]
        control.faults.side_effect = [faults, []]
        for _ in range(2):
            assert (await demo.console("POST", END, OWN)).status == 200
        control.remove.assert_awaited_once_with("az1")

        assert (await demo.console("POST", SHOP, OWN)).status == 200
        await demo.console("POST", END, OWN)
        control.repair_shop.assert_awaited_once_with(ShopFault.DEPLOYMENT)


@pytest.mark.parametrize("fault", ShopFault)
async def test_the_stack_repairs_the_shop_by_itself(tmp_path, fault):
    calls, shop = asyncio.Queue(), web.Application()

    async def record(request):
        calls.put_nowait((request.method, request.headers["Authorization"]))
        return web.Response()

    shop.router.add_route("*", fault.path, record)
    async with serving(shop) as url:
        faults = FaultControl(
            Config(traffic={"admin_host": urlsplit(url).hostname, "admin_port": urlsplit(url).port}),
            None,
            None,
            {"Authorization": "Bearer admin"},
        )
        async with serve_control_socket(tmp_path, faults, None, dict), asyncio.timeout(30):
            await console.ControlClient(tmp_path).break_shop(fault, 0.05)
            assert {await calls.get(), await calls.get()} == {("PUT", "Bearer admin"), ("DELETE", "Bearer admin")}
            await console.ControlClient(tmp_path).repair_shop(fault)
            assert calls.get_nowait() == ("DELETE", "Bearer admin")
        await faults.close()


@pytest.mark.slow
async def test_other_sites_proxies_and_viewers_can_neither_press_nor_act(tmp_path):
    async with demo_in(tmp_path) as (demo, control, _):
        for headers in (
            {},
            OWN | {"Origin": "http://other.example"},
            OWN | {"Origin": "http://localhost:3000"},
            OWN | {"Origin": "null"},
            OWN | {"Sec-Fetch-Site": "cross-site"},
            OWN | {"X-Forwarded-For": "192.0.2.1"},
            OWN | cookie(await demo.sign_in("vera", "viewer")),
            {"Host": "other.example:8080", "Origin": "http://other.example:8080", "Sec-Fetch-Site": "same-origin"},
        ):
            for path in (ZONE, SHOP, END, "/api/notices"):
                assert (await demo.console("POST", path, headers, {"text": "x"})).status in (401, 403), headers
        assert (await demo.console("GET", ZONE, OWN)).status == 405
        control.add.assert_not_called()


@pytest.mark.parametrize(
    ("remote", "host", "settings", "is_guest"),
    [
        ("127.0.0.1", "127.0.0.1", {}, True),
        ("::1", "[::1]:8080", {}, True),
        ("192.0.2.1", "localhost:8080", {}, False),
        ("127.0.0.1", "localhost", {"private": True}, False),
        ("127.0.0.1", "localhost", {"read_token_file": "token"}, False),
        ("127.0.0.1", "localhost", {"login": {"user_header": "User", "trusted_proxies": "::1"}}, False),
    ],
)
def test_the_guest_is_on_this_machine_and_bypasses_no_login(remote, host, settings, is_guest):
    request = make_mocked_request("POST", ZONE, {"Host": host, "Origin": f"http://{host}"}).clone(remote=remote)
    assert bool(console.DrillPanel(Config(console=ConsoleConfig(**settings)), None).guest(request)) == is_guest


@pytest.mark.slow
async def test_outside_the_demo_there_is_no_button_route_or_guest(tmp_path):
    async with company_in(tmp_path, SERVICES, show_drills=True) as company:
        assert not [each for each in company.console_app.router.resources() if "demo" in each.canonical]
        assert (await company.console("POST", ZONE, OWN | TOKEN)).status == 404
        assert (await company.console("POST", "/api/notices", OWN, {"text": "x"})).status == 401
        home = await company.console("GET", "/")
        assert home.has_status_and_text(200, f"fivenines {VERSION}")
        assert "demo/" not in home.text
        assert f"fivenines {VERSION}" not in (await company.console("GET", "/status")).text


@pytest.mark.slow
async def test_a_repeated_outage_is_explained_and_does_not_lock_the_buttons(tmp_path):
    async with demo_in(tmp_path) as (demo, _, _):
        for _ in range(2):
            await demo.run(15, "db")
            await demo.run(40)
        assert (await demo.console("GET", "/")).has_status_and_text(200, "counts as flapping")
        assert (await demo.console("POST", ZONE, OWN)).status == 200
