"""OpenTelemetry's HTTP client metrics: which service they count for, with which outcome, and for what time."""

import json
import time

import pytest

from collector.clients.http_clients import OLDER_METRIC, STABLE_METRIC, called_service
from collector.clients.otlp import CUMULATIVE, DELTA, DataPoint, OtlpMetric, dimensions_of
from collector.config.customers import CustomersConfig
from tests.collector.samples import running
from tests.collector.scrape.fake_server import entries_of

CONFIG = CustomersConfig(
    service_hosts={"api": ("api:8080", "api:8443", "shared:81", "mixed:81", "[fd00::1]:81"), "admin": ("shared:82",)},
    endpoints={"db:8000": "store", "mixed:8000": "store"},
)


def dimensions(name, attributes):
    point = DataPoint(attributes=attributes, start_ns=0, at_ns=1, values=(1,))
    metric = OtlpMetric(resource={}, scope="", name=name, temporality=DELTA, points=(point,))
    return dimensions_of(metric, point, CONFIG)


@pytest.mark.parametrize(
    ("attributes", "service"),
    [
        ({"server.address": "API.example", "server.port": 8000}, "api"),
        ({"server.address": "api.example", "server.port": 8443}, "admin"),
        ({"net.peer.name": "api.example", "net.peer.port": "8443"}, "admin"),
        ({"http.host": "api.example:8443"}, "admin"),
        ({"server.address": "fd00::1"}, "search"),
        ({"server.address": "fd00::1", "url.scheme": "http"}, None),
        ({"server.address": "www.api.example"}, None),
        ({}, None),
    ],
)
def test_the_host_and_port_name_the_service(attributes, service):
    services = {"api.example": "api", "api.example:8443": "admin", "[fd00::1]:443": "search"}
    assert called_service(attributes, services) == service


@pytest.mark.parametrize(
    ("metric", "attributes", "outcome"),
    [
        (STABLE_METRIC, {"http.response.status_code": 302}, "success"),
        (STABLE_METRIC, {"http.response.status_code": 408, "error.type": "408"}, "customer_fault"),
        (STABLE_METRIC, {"http.response.status_code": 200, "error.type": "ReadTimeout"}, "timeout"),
        (STABLE_METRIC, {"error.type": "502"}, "server_fault"),
        (STABLE_METRIC, {"error.type": "ClientError"}, "unreachable"),
        (STABLE_METRIC, {}, "unreachable"),
        (STABLE_METRIC, {"http.response.status_code": 0}, "unreachable"),
        (STABLE_METRIC, {"error.type": "ClientResponseError"}, "customer_fault"),
        (STABLE_METRIC, {"error.type": "aiohttp.client_exceptions.ClientResponseError"}, "customer_fault"),
        (STABLE_METRIC, {"error.type": "ClientResponseError", "http.response.status_code": 503}, "server_fault"),
        (OLDER_METRIC, {"http.status_code": "429"}, "throttled"),
        (OLDER_METRIC, {}, "unreachable"),
    ],
)
def test_only_a_5xx_or_a_lost_response_is_the_services_failure(metric, attributes, outcome):
    assert dimensions(metric, {"http.host": "api:8080", **attributes}).outcome == outcome


@pytest.mark.parametrize("host", ["api", "fd00::1"])
def test_a_failure_without_a_port_counts_for_the_only_service_at_its_host(host):
    found = dimensions(OLDER_METRIC, {"net.peer.name": host})
    assert (found.resource, found.outcome) == ("api/requests", "unreachable")


@pytest.mark.parametrize(
    "attributes",
    [
        {"net.peer.name": "shared"},
        {"net.peer.name": "mixed"},
        {"net.peer.name": "api", "net.peer.port": 9000},
        {"net.peer.name": "api", "http.scheme": "https"},
        {"net.peer.name": "api", "http.status_code": 500},
    ],
)
def test_a_failure_that_may_be_of_another_service_is_not_counted(attributes):
    assert dimensions(OLDER_METRIC, attributes) == "other_service"


@pytest.mark.parametrize(
    ("metric", "attributes", "outcome"),
    [
        (OLDER_METRIC, {}, "unreachable"),
        (STABLE_METRIC, {"server.port": 8000}, "unreachable"),
        (STABLE_METRIC, {"server.port": 8000, "error.type": "ClientResponseError"}, None),
        ("db.client.operation.duration", {"server.port": 8000}, "success"),
    ],
)
def test_a_request_to_dynamodb_needs_a_status_to_be_good_but_an_sdk_call_does_not(metric, attributes, outcome):
    found = dimensions(metric, {"server.address": "db", **attributes})
    assert (found.check, found.outcome) == ("store", outcome)


def as_attributes(values):
    return [{"key": key, "value": {"stringValue": str(value)}} for key, value in values.items()]


async def export(client, at, by_status, temporality=DELTA, name="web"):
    """Send a report. ``by_status`` has the start time and the count of each stream."""
    points = [
        {
            "attributes": as_attributes({"server.address": "api.example", "http.response.status_code": status}),
            "startTimeUnixNano": str(start * 10**9),
            "timeUnixNano": str(at * 10**9),
            "count": str(count),
        }
        for status, (start, count) in by_status.items()
    ]
    metric = {"name": STABLE_METRIC, "histogram": {"aggregationTemporality": temporality, "dataPoints": points}}
    report = {
        "resource": {"attributes": as_attributes({"service.name": name})},
        "scopeMetrics": [{"metrics": [metric]}],
    }
    async with client.session.post(f"{client.base}/v1/otlp/v1/metrics", json={"resourceMetrics": [report]}) as response:
        assert json.loads(await response.text()) == {}


async def readings_of(client):
    return [reading for entry in await entries_of(client) for reading in entry.readings]


@pytest.mark.parametrize("failures_start", [0, 75], ids=["with the program", "at the first failure"])
async def test_first_failures_cover_the_time_since_the_previous_report(config_of, failures_start):
    async with running(config_of(customers=CustomersConfig(service_hosts={"api": ("api.example",)}))) as client:
        start = int(time.time()) + 1
        await export(client, start + 50, {200: (start, 9)}, CUMULATIVE)
        await export(client, start + 80, {200: (start, 9), 500: (start + failures_start, 4)}, CUMULATIVE)
        found = [(each.at - start, each.covered_seconds, each.counts) for each in await readings_of(client)]
    assert found == [(50, 50, {"success": 9}), (80, 30, {"server_fault": 4})]


async def test_first_failures_after_a_restart_cover_the_time_since_the_report_before_it(config_of):
    config = config_of(customers=CustomersConfig(service_hosts={"api": ("api.example",)}))
    async with running(config) as client:
        start = int(time.time()) + 1
        await export(client, start + 50, {200: (start, 9)}, CUMULATIVE)
    async with running(config) as client:
        await export(client, start + 80, {200: (start, 12), 500: (start, 4)}, CUMULATIVE)
        latest = (await readings_of(client))[-1]
    assert (latest.covered_seconds, latest.counts) == (30, {"success": 3, "server_fault": 4})


async def test_clients_beyond_the_limit_still_count_for_the_service(config_of):
    customers = CustomersConfig(service_hosts={"api": ("api.example",)}, customers_max=1)
    async with running(config_of(customers=customers)) as client:
        now = int(time.time())
        for name in ("web", "batch"):
            await export(client, now, {500: (now - 120, 4)}, name=name)
        found = [(each.series.host, each.series.resource, each.covered_seconds) for each in await readings_of(client)]
    assert found == [("web", "api/requests", 120), ("other", "api/requests", 120)]
