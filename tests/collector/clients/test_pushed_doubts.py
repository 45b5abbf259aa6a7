"""Pushed metrics that cannot be believed are named, and those that can are not."""

import pytest

from collector.clients import otlp
from collector.clients.http_servers import STABLE_METRIC
from collector.clients.otlp import CUMULATIVE, DELTA, DataPoint, OtlpMetric
from collector.clients.pushed_doubts import SHARED_IDENTITY, PushedDoubts
from collector.clients.streams import StreamTracker
from fivenines_core.wire.series import PUSHED_DOUBT_SECONDS


def metric_of(point, temporality=CUMULATIVE):
    return OtlpMetric(resource={}, scope="", name=STABLE_METRIC, temporality=temporality, points=(point,))


def warnings(doubts, now):
    return [warning for state in doubts.states(now) for warning in state.warnings]


@pytest.mark.parametrize(
    ("values", "bounds", "is_doubted"),
    [
        ((3, 1, 1, 1), (0.1, 0.25), False),
        ((3, 1, 1, 1), (0.1, 0.2), False),
        ((3, 0, 3, 0), (0.0, 5.0), True),  # the SDK's default bounds, meant for milliseconds
        ((3, 1, 1, 1), (0.05, 0.1), True),
        ((3, 1, 1, 0), (0.1, 0.2), True),
        ((3,), (), True),
        ((0,), (), False),
    ],
)
def test_slow_needs_a_bucket_that_ends_near_its_limit(values, bounds, is_doubted):
    doubts = PushedDoubts({"api": 200})
    point = DataPoint(attributes={}, start_ns=1, at_ns=2, values=values, bounds=bounds)
    for source in ("api/clients", "without-slow/clients"):
        doubts.check_buckets(source, metric_of(point), point, now=0)
    assert [state.target for state in doubts.states(0) if state.warnings] == (["api/clients"] if is_doubted else [])
    assert not doubts.states(PUSHED_DOUBT_SECONDS)


@pytest.mark.parametrize(("bounds", "reported"), [((0.1, 0.2), []), ((0.1, 0.25), [250]), ((0.05, 0.1), [100])])
def test_the_bound_that_stands_in_for_the_limit_is_reported(bounds, reported):
    doubts = PushedDoubts({"api": 200})
    point = DataPoint(attributes={}, start_ns=1, at_ns=2, values=(3, 1, 1, 1), bounds=bounds)
    doubts.check_buckets("api/clients", metric_of(point), point, now=0)
    assert [state.slow_bound_ms for state in doubts.states(0)] == reported


@pytest.mark.parametrize(
    ("temporality", "points", "is_shared"),
    [
        pytest.param(CUMULATIVE, [(1, 10, 90), (1, 11, 40)], True, id="forked workers"),
        pytest.param(CUMULATIVE, [(1, 10, 90), (2, 11, 40), (1, 20, 95)], False, id="workers with their own starts"),
        pytest.param(CUMULATIVE, [(1, 20, 90), (1, 10, 40)], False, id="sent again"),
        pytest.param(CUMULATIVE, [(0, 10, 90), (0, 20, 4), (0, 30, 9)], False, id="a restart without a start time"),
        pytest.param(CUMULATIVE, [(0, at, 4 if at % 2 else 90) for at in range(10, 16)], True, id="no start times"),
        pytest.param(DELTA, [(10, 20, 5), (9, 19, 5)], True, id="deltas out of order"),
        pytest.param(DELTA, [(9, 19, 5), (10, 20, 5)], False, id="deltas in order"),
        pytest.param(DELTA, [(10, 20, 5), (10, 20, 5), (1, 10, 5)], False, id="deltas sent again"),
    ],
)
def test_processes_under_one_identity_are_named_if_they_are_miscounted(temporality, points, is_shared):
    doubts = PushedDoubts({})
    streams = StreamTracker(10, born_ns=0)
    for start, at, count in points:
        point = DataPoint(attributes={}, start_ns=start * 10**9, at_ns=at * 10**9, values=(count,))
        stream_point = otlp.to_stream_point(metric_of(point, temporality), point)
        if last := streams.last_point(stream_point):
            doubts.check_identity("api/servers", last, stream_point, now=at)
        streams.apply(stream_point)
    assert warnings(doubts, now=30) == ([SHARED_IDENTITY] if is_shared else [])
