"""The demo's shop keeps its sessions in the store, can be deployed badly, and is monitored as its file says."""

import json
from pathlib import Path

import pytest
from aiohttp.test_utils import TestClient, TestServer

from cluster.config.topology import build
from fivenines.config import load, parse
from fivenines.config.regions import region_configs
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.embedded.used_folder import demo_problem
from fivenines.practice.demo import shop
from fivenines.practice.demo.shop_config import SERVICE, shop_yaml
from fivenines.practice.demo.traffic import _TrafficAdminApi
from fivenines.practice.demo.wiring import resolve
from fivenines_core.io.access import AccessPolicy, Token


def resolved(config):
    return resolve(config, build(config.cluster, single=False), Path("/state"))


async def test_a_login_needs_the_store_and_a_good_version(tmp_path, monkeypatch):
    items, is_up, admin = {}, True, {"Authorization": "Bearer secret"}

    async def call(api, parameters):
        key = (parameters.get("Item") or parameters["Key"])["pk"]["S"]
        if api == "PutItem":
            items[key] = {"Item": parameters["Item"]}
        return json.dumps(items.get(key, {})).encode() if is_up else None

    monkeypatch.setattr(shop, "RETRY_PAUSES_SECONDS", (0, 0))
    (tmp_path / "token").write_text("secret")
    api = _TrafficAdminApi(AccessPolicy(Token("token", tmp_path / "token")), [], None)
    async with TestClient(TestServer(api.application(shop.Shop(call)))) as client:

        async def log_in(data=shop.CUSTOMER):
            return (await client.post("/login", data=data)).status

        assert (await log_in(b"\xff"), await log_in()) == (403, 200)
        assert await (await client.get("/account")).text() == "Hello canary"
        items.clear()
        assert (await client.get("/account")).status == 403
        assert not (await client.put("/shop/deployment")).ok
        assert await log_in() == 200
        await client.put("/shop/deployment", headers=admin)
        assert await log_in() == 500
        await client.delete("/shop/deployment", headers=admin)
        assert await log_in() == 200
        is_up = False
        assert (await log_in(), (await client.get("/account")).status) == (503, 503)


def test_the_demos_processes_load_the_service_that_is_shown(tmp_path):
    given = parse("traffic: {admin_port: 9999}", "x.yaml").with_state_dir(tmp_path)
    save(tmp_path, given, resolved(given))
    config = load(tmp_path / RESOLVED)
    service = config.cfa.inventory.services[SERVICE]
    assert (service.needs, service.job.every_seconds) == (("store",), 30)
    assert [check.locations for check in service.checks.values()] == [("az1", "az2", "az3")]
    assert "http://127.0.0.1:9999/login" in shop_yaml(config)
    assert demo_problem(given) is None


@pytest.mark.parametrize(
    "text",
    [
        "traffic: {requests_per_second: 0}",
        "traffic: {tables: [orders]}",
        "canary: {endpoints: [{name: a, host: a.test}]}",
    ],
)
def test_settings_can_leave_no_room_for_the_shop(text):
    config = resolved(parse(text, "x.yaml"))
    assert (shop_yaml(config), config.canary.checks, config.cfa.jobs) == ("", (), {})


def test_only_the_first_region_has_a_shop():
    regions = region_configs(parse("cluster: {regions: [local, second]}", "x.yaml"))
    assert [bool(shop_yaml(resolved(config))) for config in regions.values()] == [True, False]
