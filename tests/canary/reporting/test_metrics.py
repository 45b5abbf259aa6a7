"""Probe metrics match the output of the Prometheus client library."""

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.parser import text_string_to_metric_families

from canary.reporting.metrics import Metrics
from canary.schedule.plan import Cell
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, bucket_of

CELL = Cell(0, "standard", OperationClass.WRITE, Connection.POOLED)


def test_attempts_calls_and_times_have_their_names_labels_and_cumulative_buckets() -> None:
    """Attempts are counted by outcome, calls separately, and the histogram holds only successes."""
    metrics = Metrics(CollectorRegistry())
    figures = metrics.stats_for(CELL)
    for milliseconds in (0.5, 3.0, 9999.0):
        figures.success(bucket_of(milliseconds), milliseconds / 1000)
    figures.failure(Outcome.TIMEOUT)
    metrics.stats_for(CELL, Level.CALL).failure(Outcome.TIMEOUT)
    metrics.started(0.0015)
    page = generate_latest(metrics.registry).decode()
    found = {
        (sample.name, *sorted(sample.labels.values())): sample.value
        for family in text_string_to_metric_families(page)
        for sample in family.samples
    }
    cell = ("pooled", "standard", "write")
    assert found["canary_probe_attempts_total", *sorted((*cell, "success"))] == 3
    assert found["canary_probe_attempts_total", *sorted((*cell, "timeout"))] == 1
    assert found["canary_probe_duration_seconds_bucket", *sorted((*cell, "0.001"))] == 1
    assert found["canary_probe_duration_seconds_bucket", *sorted((*cell, "0.005"))] == 2
    assert found["canary_probe_duration_seconds_bucket", *sorted((*cell, "+Inf"))] == 3
    assert found["canary_probe_duration_seconds_count", *cell] == 3
    assert found["canary_sdk_calls_total", "standard", "timeout", "write"] == 1
    assert found["canary_probe_lateness_seconds_bucket", "0.001"] == 0
    assert found["canary_probe_lateness_seconds_bucket", "0.002"] == 1
