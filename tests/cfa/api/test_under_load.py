"""Old figures show their age, and an overload is named, from a real collector and alarm engine."""

import asyncio
import time

import pytest

from cfa.api.service_routes import BOARD_CACHE_SECONDS
from cfa.engine import overload as overload_rule
from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from dashboards.console import overload
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from tests.cfa.api.running_engine import collector, engine, post
from tests.cfa.api.screens import console_pages, printed
from tests.cfa.process_support import config_for, get
from tests.cfa.shell_world import eventually

pytestmark = pytest.mark.slow


@pytest.fixture
async def config(tmp_path, monkeypatch):
    """The shop has checks and real traffic."""
    monkeypatch.setattr("dashboards.console.engine_client.AlarmEngineClient.get.__defaults__", (60.0,))
    monkeypatch.setattr("dashboards.console.engine_client.AlarmEngineClient.read.__defaults__", (60.0,))
    checks = {"shop": MonitoredCheck(id="shop", interval_seconds=60, timeout_seconds=5)}
    shop = MonitoredService(name="shop", objective=0.999, checks=checks, part_labels={"servers": "tenant"})
    async with collector(tmp_path / "ledger") as client:
        await post(client, 1, time.time() - 600, 100, 0)
        config = config_for(tmp_path, client.base, services={"shop": 60})
        yield config.model_copy(update={"inventory": Inventory({"shop": shop}, locations=("az1", "az2"))})


async def test_figures_show_their_age_while_the_ledger_hangs(config, monkeypatch):
    async def has_counts():
        _, services = await get(config, "/v1/services")
        locations = [(await get(config, f"/v1/by-location?service={name}"))[1] for name in ("", "shop")]
        return services["counted_at"] and all(each["locations"] for each in locations)

    async def hang(*_arguments, **_options):
        await asyncio.Event().wait()

    async with engine(config):
        await eventually(has_counts, 60)
        monkeypatch.setattr(CollectorClient, "fetch", hang)
        now = Engine.now
        monkeypatch.setattr(Engine, "now", lambda self: now(self) + 7500)
        await asyncio.sleep(BOARD_CACHE_SECONDS)
        screens = [await asyncio.to_thread(printed, config, name) for name in (None, "shop")]
        screens += await console_pages(config, "/", "/services/shop")
        locations, status_page = await console_pages(config, "/locations", "/status")
    for screen in screens:
        assert "As of 2 h" in screen
        assert "scattered failed requests as of 2 h" in screen
    assert "As of 2 h" in locations
    assert "Some figures are as of" in status_page


async def test_an_overload_is_named_everywhere_but_on_the_status_page(config, monkeypatch):
    async def is_overloaded():
        return (await get(config, "/v1/status"))[1]["is_overloaded"]

    async with engine(config):
        assert not await is_overloaded()
        monkeypatch.setattr(overload_rule, "BEGIN_SHARE", 0.0)
        await eventually(is_overloaded, 60)
        status_page, *screens = await console_pages(config, "/status", "/", "/services/shop", "/incidents")
        screens.append(await asyncio.to_thread(printed, config))
    for screen in screens:
        assert f"{overload.TITLE}. {overload.MEANING} {overload.REMEDY}" in screen
    assert overload.TITLE not in status_page
