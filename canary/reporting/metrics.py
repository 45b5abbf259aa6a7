"""The Prometheus metrics of a canary process (shell)."""

import collections
from collections.abc import Callable, Container, Iterator, Mapping, Sequence

from prometheus_client import CollectorRegistry, Counter, Gauge, generate_latest
from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from canary.reporting.probe_stats import DurationHistogram, ProbeStats
from canary.reporting.spool import Spool
from canary.schedule.plan import Cell
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Level

_CELL_LABELS = ("endpoint", "operation", "connection")
_NAMING_LABELS = frozenset({"endpoint", "table"})
"""The labels whose values say what is monitored."""
_LATENCY_BOUNDS_SECONDS = tuple(bound / 1000 for bound in LATENCY_BOUNDS_MS)
_LATENESS_SECONDS = (0.001, 0.002, 0.005, 0.01, 0.05, 0.25, 1.0)


class _ProbeCollector(Collector):
    """Exports the per-probe counters to Prometheus."""

    def __init__(self) -> None:
        self.attempts: dict[Cell, ProbeStats] = {}
        self.calls: dict[Cell, ProbeStats] = {}
        self.confirmations: dict[Cell, ProbeStats] = {}
        self.request_counts: Sequence[Mapping[str, int]] = ()
        """For each host, the number of confirmation requests that it has received, by result."""
        self.lateness = DurationHistogram(_LATENESS_SECONDS)

    def collect(self) -> Iterator[Metric]:
        """Yield the current metrics to prometheus_client."""
        attempts = CounterMetricFamily(
            "canary_probe_attempts", "Attempts by outcome", labels=(*_CELL_LABELS, "outcome")
        )
        duration = HistogramMetricFamily(
            "canary_probe_duration_seconds",
            "Duration of successful attempts, from the scheduled start to the last byte",
            labels=_CELL_LABELS,
        )
        for cell, stats in list(self.attempts.items()):
            labels = (cell.check, cell.operation, cell.connection)
            for outcome, count in stats.outcomes.items():
                attempts.add_metric((*labels, outcome), count)
            _add_histogram(duration, labels, stats.good)
        calls = CounterMetricFamily(
            "canary_sdk_calls",
            "SDK-style calls by final outcome, after retries",
            labels=("endpoint", "operation", "outcome"),
        )
        for cell, stats in list(self.calls.items()):
            for outcome, count in stats.outcomes.items():
                calls.add_metric((cell.check, cell.operation, outcome), count)
        lateness = HistogramMetricFamily(
            "canary_probe_lateness_seconds", "Delay between a probe's scheduled and actual start", labels=()
        )
        _add_histogram(lateness, (), self.lateness)
        yield from (attempts, duration, calls, lateness, *self._confirmation_metrics())

    def _confirmation_metrics(self) -> Iterator[Metric]:
        probes = CounterMetricFamily(
            "canary_confirm_probes",
            "Extra attempts made to confirm a failure, by outcome",
            labels=(*_CELL_LABELS, "outcome"),
        )
        for cell, stats in list(self.confirmations.items()):
            for outcome, count in stats.outcomes.items():
                probes.add_metric((cell.check, cell.operation, cell.connection, outcome), count)
        requests = CounterMetricFamily(
            "canary_confirm_asks", "Requests received to confirm a failure, by result", labels=("result",)
        )
        total = collections.Counter[str]()
        for counts in self.request_counts:
            total.update(counts)
        for result, count in total.items():
            requests.add_metric((result,), count)
        yield from (probes, requests)


def _add_histogram(family: HistogramMetricFamily, labels: tuple[str, ...], histogram: DurationHistogram) -> None:
    bounds = [*map(str, histogram.bounds), "+Inf"]
    family.add_metric(labels, list(zip(bounds, histogram.cumulative(), strict=True)), histogram.seconds)


class _WithoutNames(Collector):
    """The metrics of a registry that are only about the canary itself."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self._registry = registry

    def collect(self) -> Iterator[Metric]:
        """Yield the current metrics to prometheus_client."""
        for metric in self._registry.collect():
            if all(_NAMING_LABELS.isdisjoint(sample.labels) for sample in metric.samples):
                yield metric


class Metrics:
    """All metrics of one process. Metric names are defined only in this module."""

    def __init__(self, registry: CollectorRegistry) -> None:
        registry.register(PROCESS)
        self.registry = registry
        self._probes = _ProbeCollector()
        registry.register(self._probes)
        self._unobserved = Counter(
            "canary_unobserved_probes", "Planned probes that gave no usable result", ("reason",), registry=registry
        )
        self.partitions = Gauge(
            "canary_partitions_covered", "Partitions for which a key to probe is known", registry=registry
        )
        self.quarantined = Gauge(
            "canary_quarantined_places", "Recently failed targets that get extra probes", ("host",), registry=registry
        )
        self.queue = Gauge("canary_queue_length", "Batches not yet acknowledged", ("host",), registry=registry)
        self.in_doubt = Gauge(
            "canary_batches_in_doubt",
            "Unacknowledged batches that a collector may have stored",
            ("host",),
            registry=registry,
        )
        self.untrusted = Gauge(
            "canary_recused", "1 while the host's results are untrusted", ("host",), registry=registry
        )
        self.loop_lag = Gauge(
            "canary_loop_lag_seconds", "Longest event loop stall in the last second", registry=registry
        )
        self.freshness = Gauge(
            "canary_freshness_seconds",
            "Age of another region's heartbeat in a global table",
            ("table", "source"),
            registry=registry,
        )
        self.refused = Counter("canary_admin_refused", "Refused admin requests", ("reason",), registry=registry)

    def page(self, *, with_names: bool) -> bytes:
        """Return the body of ``/metrics``, with or without the series that name a check or a table."""
        return generate_latest(self.registry if with_names else _WithoutNames(self.registry))

    def stats_for(self, cell: Cell, level: Level = Level.ATTEMPT) -> ProbeStats:
        """Return the counters of a cell at a level: scheduled attempts, complete SDK calls or confirmations."""
        probes = self._probes
        by_cell = {Level.ATTEMPT: probes.attempts, Level.CALL: probes.calls, Level.CONFIRM: probes.confirmations}[level]
        cell = Cell(0, cell.check, cell.operation, cell.connection)  # its index changes with the other checks
        stats = by_cell.get(cell)
        if stats is None:
            stats = by_cell[cell] = ProbeStats(_LATENCY_BOUNDS_SECONDS)
        return stats

    def retain(self, names: Container[str]) -> None:
        """Drop the counters of all checks and endpoints but these."""
        for by_cell in (self._probes.attempts, self._probes.calls, self._probes.confirmations):
            for cell in [cell for cell in by_cell if cell.check not in names]:
                del by_cell[cell]

    def export_host(self, name: str, spool: Spool, is_untrusted: Callable[[], bool]) -> None:
        """Export a host's gauges, which are read at each scrape."""
        self.queue.labels(name).set_function(lambda: len(spool))
        self.in_doubt.labels(name).set_function(lambda: spool.in_doubt)
        self.untrusted.labels(name).set_function(is_untrusted)
        self.quarantined.labels(name).set(0)

    def export_confirmation_counts(self, counts: Sequence[Mapping[str, int]]) -> None:
        """Export each host's counts of confirmation requests by result."""
        self._probes.request_counts = counts

    def started(self, lateness_seconds: float) -> None:
        """Record how late an attempt started."""
        self._probes.lateness.observe(lateness_seconds)

    def unobserved(self, reason: str, count: int) -> None:
        """Count planned probes that gave no information about the target."""
        self._unobserved.labels(reason).inc(count)
