"""A router's Prometheus metrics (shell). Their names are those of docs/dynamodb/metrics.md."""

from collections.abc import Iterable

from prometheus_client import CollectorRegistry, Counter, Gauge, ProcessCollector

from cluster.contract.admission import Throttled
from cluster.contract.counters import Count, Counts, Durations, Times

MAX_TABLES = 500
"""The most values of the ``table`` label, which bounds the memory. Further tables share the label ""."""
_BUCKETS = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0)


class RouterMetrics:
    """The metrics of one router."""

    def __init__(self, registry: CollectorRegistry, *, version: str) -> None:
        self.registry = registry
        self._requests = Counts(
            "store_requests",
            "Requests answered, by outcome",
            ("table", "operation", "endpoint", "outcome"),
        )
        self._duration = Durations(
            "store_request_duration_seconds",
            "Time from receiving the whole request until its response is ready",
            ("table", "operation"),
            _BUCKETS,
        )
        self._throttles = Counts("store_throttles", "Requests throttled wholly or in part", ("table", "reason"))
        registry.register(self._throttles)
        registry.register(self._requests)
        registry.register(self._duration)
        self._refused = Counter(
            "store_refused", "Requests and connections refused before any operation", ("reason",), registry=registry
        )
        self.connections = Gauge("store_connections", "Connections that are open", registry=registry)
        self._build = Gauge("store_build_info", "Always 1", ("version",), registry=registry)
        self.own_version = version
        self._version = ""  # the reported version, which an injected fault can change
        self.runs(version)
        ProcessCollector(registry=registry)  # the process's start time tells scrapers when the counters were reset
        self._tables = {""}  # the values of the ``table`` label so far
        self._series: dict[tuple[str, str, str, str], tuple[Count, Times]] = {}

    def runs(self, version: str) -> None:
        """Set the version that ``store_build_info`` reports."""
        if version != self._version:
            self._version = version
            self._build.clear()
            self._build.labels(version).set(1)

    def answered(self, table: str, operation: str, endpoint: str, outcome: str, seconds: float) -> None:
        """Count a request that took ``seconds``. ``table`` must be an existing table or ""."""
        labels = (table, operation, endpoint, outcome)
        series = self._series.get(labels)
        if series is None:
            series = self._series_of(*labels)
            if table in self._tables:  # caching tables beyond MAX_TABLES would let the cache grow without bound
                self._series[labels] = series
        count, times = series
        count.value += 1
        times.note(seconds)

    def _series_of(self, table: str, operation: str, endpoint: str, outcome: str) -> tuple[Count, Times]:
        known = self._label(table)
        return self._requests.of(known, operation, endpoint, outcome), self._duration.of(known, operation)

    def _label(self, table: str) -> str:
        if len(self._tables) < MAX_TABLES:
            self._tables.add(table)
        return table if table in self._tables else ""

    def throttled(self, throttles: Iterable[Throttled]) -> None:
        """Count a throttled request, once for each table and reason."""
        for table, reason in dict.fromkeys((throttle.table, throttle.reason) for throttle in throttles):
            self._throttles.of(self._label(table), reason).value += 1

    def refused(self, reason: str) -> None:
        """Count a refusal. ``reason`` becomes a label, so it must come from a fixed set."""
        self._refused.labels(reason).inc()
