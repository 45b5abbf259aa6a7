"""The store's metrics pages are those that the library would write."""

from prometheus_client import CollectorRegistry, Counter, Gauge, generate_latest

from cluster.contract.counters import Counts, Durations
from cluster.contract.metrics_text import metrics_text


def test_the_page_equals_the_librarys_while_values_change_and_series_are_added():
    registry = CollectorRegistry()
    counts = Counts("requests", "With a \\ and\na second line", ("table", "outcome"))
    durations = Durations("duration_seconds", "Time", ("table",), (0.001, 1.0))
    registry.register(counts)
    registry.register(durations)
    Counter("refused", "It may have a time of creation", registry=registry).inc()
    gauge = Gauge("connections", "Open", registry=registry)
    for table, value in (("orders", 0.5), ('a "b" \\ c\nä', float("inf")), ("orders", 1e12)):
        counts.of(table, "ok").value += 1
        durations.of(table).note(0.02)
        gauge.set(value)
        assert metrics_text(registry) == generate_latest(registry)
