"""The metrics of the scrubs of the groups that a storage node leads (shell)."""

from collections.abc import Callable, Iterator

from prometheus_client import CollectorRegistry, Counter, Histogram
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

_SECONDS = (0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60, 120)


class ScrubMetrics(Collector):
    """The scrub's metrics in a node's registry.

    ``age`` returns the most seconds that a group led here has gone without a complete scrub, or None if none is led
    here.
    """

    def __init__(self, registry: CollectorRegistry, age: Callable[[], float | None]) -> None:
        self._age = age
        self.mismatches = Counter(
            "store_scrub_mismatch",
            "rows that were damaged, or not the same on all replicas and in the archive, and archived objects that are damaged",
            registry=registry,
        )
        self.repaired = Counter("store_scrub_repaired", "rows rewritten through the log", registry=registry)
        self.index_repaired = Counter(
            "store_scrub_index_repaired", "index rows rewritten from this node's items", registry=registry
        )
        self.undecided = Counter(
            "store_scrub_undecided", "times that there was no majority for a row", registry=registry
        )
        self.seconds = Histogram("store_scrub_seconds", "time of one scrub", buckets=_SECONDS, registry=registry)
        registry.register(self)

    def collect(self) -> Iterator[Metric]:
        """Compute the gauge for a scrape."""
        age = GaugeMetricFamily(
            "store_scrub_coverage_age_seconds", "of the groups led here, the longest time without a complete scrub"
        )
        if (seconds := self._age()) is not None:
            age.add_metric([], round(seconds, 3))
        yield age
