"""Every source of requests tells those within a service's ``slow`` from the others, whatever that limit is."""

import time
from math import ceil, log2

import pytest

from collector.clients.http_servers import STABLE_METRIC
from fivenines.config import parse
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.latency_limit import buckets_within
from tests.collector.clients.test_http_servers import as_attributes
from tests.collector.logs.stored_log import Pushed, lines
from tests.collector.samples import running
from tests.collector.scrape.test_service_reader import Ledger, page, readings_of

SCALE = 5


def fast_and_slow(latency, limit_ms=250):
    within = buckets_within(limit_ms)
    return sum(latency[:within]), sum(latency[within:])


@pytest.mark.parametrize(("limit_ms", "expected"), [(250, (3, 4)), (400, (6, 1)), (10_000, (6, 1))])
def test_a_scraped_histogram(limit_ms, expected):
    def histogram(factor):
        counts = {"0.1": 1, "0.25": 3, "0.4": 6, "10": 6, "+Inf": 7}
        buckets = (f'd_seconds_bucket{{code="200",route="/a",le="{le}"}} {n * factor}\n' for le, n in counts.items())
        return page({("/a", 200): 7 * factor}) + "".join(buckets)

    ledger = Ledger(duration="d_seconds", slow_ms=limit_ms)
    ledger.read(histogram(1))
    (reading,) = readings_of(ledger.read(histogram(2)))
    assert fast_and_slow(reading.latency, limit_ms) == expected


def test_a_log():
    (reading,) = Pushed(slow_ms=250).push(lines("a a", ms=250) + lines("a", ms=251)).submission.by_part
    assert fast_and_slow(reading.latency["a"]) == (2, 1)


def exponential_buckets(*seconds):
    numbers = [ceil(log2(each) * 2**SCALE) - 1 for each in seconds]
    counts = [numbers.count(number) for number in range(min(numbers), max(numbers) + 1)]
    return {"scale": SCALE, "positive": {"offset": min(numbers), "bucketCounts": counts}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "buckets"),
    [
        ("histogram", {"explicitBounds": [0.1, 0.25, 0.5], "bucketCounts": [0, 2, 1, 0]}),
        ("exponentialHistogram", exponential_buckets(0.24, 0.24, 0.27)),
    ],
)
async def test_a_pushed_histogram(config_of, kind, buckets):
    file = "services: {api: {slow: 250 ms, counters: {service_name: api}}}"
    async with running(config_of(customers=parse(file, "fivenines.yaml").collector.customers)) as client:
        now = time.time_ns()
        point = {
            "attributes": as_attributes({"http.response.status_code": 200}),
            "startTimeUnixNano": str(now - 10**9),
            "timeUnixNano": str(now),
            "count": "3",
        }
        metric = {"name": STABLE_METRIC, kind: {"aggregationTemporality": 1, "dataPoints": [point | buckets]}}
        report = {
            "resource": {"attributes": as_attributes({"service.name": "api"})},
            "scopeMetrics": [{"metrics": [metric]}],
        }
        url = f"{client.base}/v1/otlp/v1/metrics"
        async with client.session.post(url, json={"resourceMetrics": [report]}) as response:
            assert await response.json() == {}
        async with client.session.get(f"{client.base}/v1/feed?after=0") as response:
            entries = decode_feed(await response.read())
    (reading,) = [reading for entry in entries for reading in entry.readings]
    assert fast_and_slow(reading.latency) == (2, 1)
