"""Exponential histograms give durations, also when the real OpenTelemetry SDK changes their scale."""

import json
import time
from bisect import bisect_left
from collections import Counter

import pytest
from google.protobuf.json_format import MessageToJson
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.sdk.metrics import Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation

from collector.clients import otlp, payloads
from collector.clients.payloads import JSON, PROTOBUF
from collector.clients.streams import StreamTracker
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.latency_limit import buckets_within

SERVER = "http.server.request.duration"


class Program:
    """An SDK with exponential histograms, and the streams in which its exports are counted."""

    def __init__(self, name, temporality=AggregationTemporality.CUMULATIVE, content_type=PROTOBUF):
        aggregation = {Histogram: ExponentialBucketHistogramAggregation()}
        self._reader = InMemoryMetricReader({Histogram: temporality}, aggregation)
        self._provider = MeterProvider([self._reader], shutdown_on_exit=False)
        self._histogram = self._provider.get_meter("web").create_histogram(name)
        _, self._unit_ms = otlp.DURATIONS[name]
        self._content_type = content_type
        self._streams = StreamTracker(10, born_ns=time.time_ns() - 10**9)
        self.scales = []

    def export(self, durations_ms):
        """Record and export durations. Return the requests that were counted, and their latency buckets."""
        for duration_ms in durations_ms:
            self._histogram.record(duration_ms / self._unit_ms)
        request = encode_metrics(self._reader.get_metrics_data())
        (sent,) = request.resource_metrics[0].scope_metrics[0].metrics[0].exponential_histogram.data_points
        self.scales.append(sent.scale)
        body = MessageToJson(request).encode() if self._content_type == JSON else request.SerializeToString()
        (metric,) = payloads.read_otlp(body, self._content_type, "identity")
        (point,) = metric.points
        increase = self._streams.apply(otlp.to_stream_point(metric, point))
        return increase[0], otlp.latency_buckets(metric, point, increase)


def exact_buckets(durations_ms):
    return Counter(bisect_left(LATENCY_BOUNDS_MS, duration_ms) for duration_ms in durations_ms)


def slower_than(limit_ms, buckets):
    return sum(count for index, count in buckets.items() if index >= buckets_within(limit_ms))


@pytest.mark.parametrize("content_type", [PROTOBUF, JSON])
@pytest.mark.parametrize("temporality", [AggregationTemporality.CUMULATIVE, AggregationTemporality.DELTA])
@pytest.mark.parametrize("name", [SERVER, "http.client.duration", "db.client.operation.duration"])
def test_durations_are_counted_across_a_change_of_scale(name, temporality, content_type):
    program = Program(name, temporality, content_type)
    for durations_ms in ([600] * 300, [30, 30, 700], [0, 0.01, 3, 150, 90_000], [600, 7]):
        assert program.export(durations_ms) == (len(durations_ms), exact_buckets(durations_ms))
    assert len(set(program.scales)) > 2


def test_a_lower_scale_that_moves_earlier_requests_is_no_reset():
    program = Program(SERVER)
    assert program.export([101] * 50) == (50, exact_buckets([101] * 50))
    assert program.export([0.001, 60_000]) == (2, {})  # 101 ms now shares a bucket with 99 ms
    assert program.export([600]) == (1, exact_buckets([600]))


@pytest.mark.slow
@given(st.lists(st.lists(st.floats(0.001, 100_000), min_size=1, max_size=6), min_size=1, max_size=4))
def test_every_request_counts_once_and_is_slow_only_if_it_was(exports):
    program = Program(SERVER)
    for durations_ms in exports:
        requests, buckets = program.export(durations_ms)
        assert requests == len(durations_ms)
        for limit_ms in LATENCY_BOUNDS_MS:
            assert slower_than(limit_ms, buckets) <= sum(duration_ms > limit_ms for duration_ms in durations_ms)


@pytest.mark.parametrize(
    ("fields", "slow"),
    [
        ({"scale": 2**31 - 1, "positive": {"bucketCounts": [5]}}, None),
        ({"scale": -(2**31), "positive": {"bucketCounts": [5]}}, None),
        ({"positive": {"offset": 2**31 - 1, "bucketCounts": [5]}}, 5),
        ({"positive": {"offset": -(2**31), "bucketCounts": [5]}}, 0),
        ({"positive": {"bucketCounts": [0] * 100_000 + [5]}}, None),
        ({"positive": {"bucketCounts": [6, -1]}}, None),
        ({"positive": {"bucketCounts": [4]}}, None),
        ({"positive": None}, None),
    ],
)
def test_the_requests_of_an_odd_histogram_count(fields, slow):
    histogram = {"aggregationTemporality": 1, "dataPoints": [{"count": 5, **fields}]}
    metrics = [{"name": SERVER, "exponentialHistogram": histogram}]
    body = json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}).encode()
    (metric,) = payloads.read_otlp(body, JSON, "identity")
    (point,) = metric.points
    buckets = otlp.latency_buckets(metric, point, point.values)
    assert point.values[0] == 5
    assert (slower_than(100, buckets) if buckets else None) == slow
