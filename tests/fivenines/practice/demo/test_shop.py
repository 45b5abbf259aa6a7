"""The demo's shop keeps its sessions in the store, can be deployed badly, and is monitored as its file says."""

import json
from collections import Counter
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer
from prometheus_client.parser import text_string_to_metric_families

from cluster.config.topology import build
from fivenines.config import load, parse
from fivenines.config.regions import region_configs
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.embedded.used_folder import demo_problem
from fivenines.practice.demo.shop import server as shop
from fivenines.practice.demo.shop.config import shop_yaml
from fivenines.practice.demo.shop.customers import Customers
from fivenines.practice.demo.shop.faults import ShopFault
from fivenines.practice.demo.shop.names import SERVICE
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
    async with TestClient(TestServer(api.application(shop.Shop(call).routes()))) as client:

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


def client_of(routes):
    application = web.Application()
    application.add_routes(routes)
    return TestClient(TestServer(application))


async def counted(client, path, label):
    """Return the requests on a metrics page by the value of a label."""
    counts = Counter()
    for family in text_string_to_metric_families(await (await client.get(path)).text()):
        for sample in family.samples:
            if sample.name.endswith("_total"):
                counts[sample.labels[label]] += sample.value
    return counts


@pytest.mark.parametrize(
    ("fault", "at_server", "at_clients", "login_status"),
    [
        (ShopFault.TENANT, {"200": 54, "500": 6}, {"ok": 54, "failed": 6}, 200),
        (ShopFault.BALANCER, {"200": 40}, {"ok": 40, "failed": 20}, 200),
        (ShopFault.DEPLOYMENT, {"200": 60}, {"ok": 60}, 500),
    ],
)
async def test_each_fault_shows_in_its_own_sources(fault, at_server, at_clients, login_status):
    async with client_of(shop.Shop(AsyncMock(return_value=b"{}")).routes()) as server:
        customers = Customers(server.session, str(server.make_url("")))
        await server.put(fault.path)
        for _ in range(3):
            await customers.browse()
        assert (await server.post("/login", data=shop.CUSTOMER)).status == login_status
        assert (await server.get("/find")).status == 200
        assert (await server.get("/products?tenant=stranger")).status == 404
        assert await counted(server, "/metrics", "code") == at_server
    async with client_of(customers.routes()) as app:
        assert await counted(app, "/app/metrics", "outcome") == at_clients
        assert await counted(app, "/app/metrics", "balancer") == {"lb-1": 20, "lb-2": 20, "lb-3": 20}


async def samples_of(client, name):
    families = text_string_to_metric_families(await (await client.get("/metrics")).text())
    return [sample for family in families for sample in family.samples if sample.name == name]


async def test_a_slow_shop_serves_every_request_above_its_limit():
    limit_seconds = resolved(parse("{}", "x.yaml")).cfa.objectives.slow[SERVICE].limit_ms / 1000
    async with client_of(shop.Shop(AsyncMock()).routes()) as server:
        await server.put(ShopFault.SLOW.path)
        await Customers(server.session, str(server.make_url(""))).browse()
        assert await counted(server, "/metrics", "code") == {"200": 20}
        within = Counter()
        for bucket in await samples_of(server, "shop_request_seconds_bucket"):
            within[bucket.labels["le"]] += bucket.value
        assert (within[str(limit_seconds)], within["+Inf"]) == (0, 20)


async def test_each_bad_deployment_is_a_new_version_that_is_rolled_back():
    versions = []
    async with client_of(shop.Shop(AsyncMock()).routes()) as server:
        for method in ("GET", "PUT", "GET", "DELETE", "PUT"):
            await server.request(method, ShopFault.DEPLOYMENT.path)
            versions += [sample.labels["version"] for sample in await samples_of(server, "shop_build_info")]
    assert versions == ["2.13", "2.15", "2.15", "2.13", "2.16"]


@pytest.mark.parametrize(
    ("text", "objectives"),
    [
        ("{}", {"orders": 0.99999}),
        ("cfa: {objectives: {tables: {orders: 0.99}}}", {"orders": 0.99}),
        ("cfa: {objectives: {default: 0.999}}", {}),
    ],
)
def test_one_table_has_five_nines_unless_the_user_chose_otherwise(text, objectives):
    assert resolved(parse(text, "x.yaml")).cfa.objectives.tables == objectives


def test_the_demos_processes_load_the_service_that_is_shown(tmp_path):
    given = parse("traffic: {admin_port: 9999}", "x.yaml").with_state_dir(tmp_path)
    save(tmp_path, given, resolved(given))
    config = load(tmp_path / RESOLVED)
    service = config.cfa.inventory.services[SERVICE]
    assert (service.needs, service.job.every_seconds) == (("store",), 30)
    assert [check.locations for check in service.checks.values()] == [("az1", "az2", "az3")]
    assert "http://127.0.0.1:9999/login" in shop_yaml(config)
    assert service.part_labels == {"servers": "tenant", "clients": "tenant"}
    scraped = [target.url for counters in config.collector.service_counters for target in counters.targets]
    assert scraped == ["http://127.0.0.1:9999/metrics", "http://127.0.0.1:9999/app/metrics"]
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
