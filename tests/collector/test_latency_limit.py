"""Logs and pushed metrics tell the requests within a service's ``slow`` from the others, whatever that limit is."""

import time
from math import ceil, log2

import pytest

from collector.clients.http_servers import STABLE_METRIC
from fivenines.config import parse
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.latency_limit import buckets_within
from tests.collector.logs.stored_log import Pushed, lines
from tests.collector.samples import running

SCALE = 5


def fast_and_slow(latency):
    within = buckets_within(250)
    return sum(latency[:within]), sum(latency[within:])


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
            "attributes": [{"key": "http.response.status_code", "value": {"stringValue": "200"}}],
            "startTimeUnixNano": str(now - 10**9),
            "timeUnixNano": str(now),
            "count": "3",
        }
        metric = {"name": STABLE_METRIC, kind: {"aggregationTemporality": 1, "dataPoints": [point | buckets]}}
        report = {
            "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "api"}}]},
            "scopeMetrics": [{"metrics": [metric]}],
        }
        url = f"{client.base}/v1/otlp/v1/metrics"
        async with client.session.post(url, json={"resourceMetrics": [report]}) as response:
            assert await response.json() == {}
        async with client.session.get(f"{client.base}/v1/feed?after=0") as response:
            entries = decode_feed(await response.read())
    (reading,) = [reading for entry in entries for reading in entry.readings]
    assert fast_and_slow(reading.latency) == (2, 1)
