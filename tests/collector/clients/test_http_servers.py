"""Servers that push OpenTelemetry's HTTP metrics count as their service's servers, by tenant."""

import time

import pytest

from collector.clients.http_servers import OLDER_METRIC, STABLE_METRIC, request_outcome
from collector.clients.pushed_doubts import SHARED_IDENTITY
from fivenines.commands.checking.check_pushed import check_pushed
from fivenines.config import ConfigError, parse
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.series import PUSHED_ROLE
from tests.collector.samples import running
from tests.collector.scrape.counter_support import sums
from tests.ports import free_port

FILE = """
services:
  api:
    counters: {service_name: shop-api, part: tenant.id, parts_max: 2, excluded: 'http.route="/health"'}
collector: {customers: {others: false}}
"""


def as_attributes(values):
    return [{"key": key, "value": {"stringValue": str(value)}} for key, value in values.items()]


async def export(client, started_at, at, counts, service_name="shop-api"):
    """Push each count under both names, as OTEL_SEMCONV_STABILITY_OPT_IN=http/dup does."""
    points = [
        {
            "attributes": as_attributes({"tenant.id": tenant, "http.route": route, "http.response.status_code": code}),
            "startTimeUnixNano": str(started_at * 10**9),
            "timeUnixNano": str(at * 10**9),
            "count": str(count),
        }
        for (tenant, route, code), count in counts.items()
    ]
    histogram = {"aggregationTemporality": 2, "dataPoints": points}
    report = {
        "resource": {"attributes": as_attributes({"service.name": service_name})},
        "scopeMetrics": [
            {"metrics": [{"name": name, "histogram": histogram} for name in (OLDER_METRIC, STABLE_METRIC)]}
        ],
    }
    async with client.session.post(f"{client.base}/v1/otlp/v1/metrics", json={"resourceMetrics": [report]}) as response:
        assert await response.json() == {}


async def test_a_tenant_that_appears_with_its_first_failures_is_counted(config_of):
    async with running(config_of(customers=parse(FILE, "fivenines.yaml").collector.customers)) as client:
        now = int(time.time())
        await export(client, now - 9000, now - 10, {("acme", "/cart", 200): 1000})
        later = {
            ("acme", "/cart", 200): 1007,
            ("birch", "/cart", 503): 4,
            ("cedar", "/cart", 200): 2,
            ("", "/health", 503): 9,
        }
        await export(client, now - 9000, now, later)
        await export(client, now - 5, now, later, service_name="billing")
        assert await sums(client) == {
            "api/acme": {"success": 7},
            "api/birch": {"server_fault": 4},
            "api/other": {"success": 2, "customer_fault": 9},
        }


async def test_refusals_reach_the_feed_without_the_excluded_health_checks(config_of):
    async with running(config_of(customers=parse(FILE, "fivenines.yaml").collector.customers)) as client:
        now = int(time.time())
        await export(client, now - 9000, now - 10, {("acme", "/cart", 200): 1000})
        statuses = {
            ("/cart", 200): 1001,
            ("/cart", 401): 5,
            ("/cart", 499): 3,
            ("/health", 401): 9,
            ("/health", 200): 2,
        }
        await export(client, now - 9000, now, {("acme", *key): count for key, count in statuses.items()})
        async with client.session.get(f"{client.base}/v1/feed?after=0") as response:
            entries = decode_feed(await response.read())
    assert [reading.refusals for entry in entries for reading in entry.readings] == [{"HTTP 401": 5}]


async def test_the_routes_say_how_many_requests_may_be_our_probes(config_of):
    file = "services: {api: {url: 'https://api.example/status', counters: {service_name: shop-api}}}"
    collector = parse(file, "fivenines.yaml").collector
    async with running(config_of(customers=collector.customers, probed_paths=collector.probed_paths)) as client:
        now = int(time.time())
        await export(client, now - 9000, now - 10, {("", "/cart", 200): 1000})
        await export(client, now - 9000, now - 5, {("", "/cart", 200): 1007})
        await export(client, now - 9000, now, {("", "/cart", 200): 1014, ("", "/status", 200): 3})
        async with client.session.get(f"{client.base}/v1/feed?after=0") as response:
            entries = decode_feed(await response.read())
    assert [reading.probes_max for entry in entries for reading in entry.readings] == [0, 3]


@pytest.mark.parametrize(
    ("attributes", "outcome"),
    [
        ({"http.status_code": 302}, "success"),
        ({"http.response.status_code": 404}, "customer_fault"),
        ({"http.response.status_code": 499}, "server_fault"),
        ({"http.response.status_code": 200, "error.type": "IOException"}, "server_fault"),
        ({}, "server_fault"),
    ],
)
def test_only_an_answered_request_is_good(attributes, outcome):
    assert request_outcome(attributes) == outcome


def test_two_services_cannot_have_one_service_name():
    with pytest.raises(ConfigError, match="shop is also the service_name of one"):
        parse("services: {one: {counters: {service_name: shop}}, two: {counters: {service_name: shop}}}", "x.yaml")


async def test_a_doubt_reaches_the_feed_and_the_check(config_of, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    port = free_port()
    services = "services: {api: {counters: {service_name: shop-api}, slow: 100ms}}"
    config = parse(f"{services}\ncollector: {{port: {port}}}", "fivenines.yaml")
    async with running(config_of(port=port, customers=config.collector.customers)) as client:
        now = int(time.time())
        await export(client, now - 9000, now - 10, {("acme", "/cart", 200): 1000})
        await export(client, now - 9000, now, {("acme", "/cart", 200): 400})
        (result,) = await check_pushed(config)
        async with client.session.get(f"{client.base}/v1/feed?after=0") as response:
            entries = decode_feed(await response.read())
    without_buckets, shared = result.doubts
    assert without_buckets.endswith("add a bound at 0.1, or use exponential histograms")
    assert shared == SHARED_IDENTITY
    state = next(state for entry in entries for state in entry.targets)
    assert (state.target, state.role, state.warnings) == ("api/servers", PUSHED_ROLE, (without_buckets,))
