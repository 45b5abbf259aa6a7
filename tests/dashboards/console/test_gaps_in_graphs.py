"""Each graph is grey where its own values are missing."""

from dashboards.console import graphs
from fivenines_core.wire.api_history import Series


def test_latencies_that_a_restart_has_lost_are_a_gap():
    series = Series(start=0, step=10, source="canaries", good=[5, 5], bad=[0, 0], p50_ms=[None, 4], p99_ms=[None, 9])
    assert graphs.latency(series, None).bands == [graphs.Band("unknown", 0, 50)]
    assert graphs.availability(series, None).bands == []
