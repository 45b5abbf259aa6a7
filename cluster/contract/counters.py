"""Cheap Prometheus counters and histograms for the request path: plain numbers that are read at each scrape (shell).

Those of prometheus_client take a lock and search the buckets linearly, which costs as much as checking a signature.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import accumulate

from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

type Labels = tuple[str, ...]


class Count:
    """One series of a counter: add to ``value``."""

    __slots__ = ("value",)

    def __init__(self) -> None:
        self.value = 0


class Counts(Collector):
    """A counter with labels. ``name`` is given without the suffix ``_total``, and ``about`` is the help text."""

    def __init__(self, name: str, about: str, labels: Sequence[str]) -> None:
        self._name, self._about, self._labels = name, about, labels
        self._series: dict[Labels, Count] = {}

    def of(self, *labels: str) -> Count:
        """Return the series with these labels, creating it if necessary. Callers keep it, to save the lookup."""
        return self._series.setdefault(labels, Count())

    def forget(self, *first: str) -> None:
        """Drop the series whose labels begin with these."""
        for labels in [labels for labels in self._series if labels[: len(first)] == first]:
            del self._series[labels]

    def describe(self) -> Iterator[Metric]:
        """Yield the metric's name, so that a scrape can select metrics by name."""
        yield CounterMetricFamily(self._name, self._about)

    def collect(self) -> Iterator[Metric]:
        """Yield the current values for a scrape."""
        family = CounterMetricFamily(self._name, self._about, labels=self._labels)
        for labels, count in self._series.items():
            family.add_metric(labels, count.value)
        yield family


class Times:
    """One series of a histogram.

    ``bounds`` are the buckets' upper ends in seconds, and an extra bucket counts longer durations. ``seconds`` is the
    sum of all durations.
    """

    __slots__ = ("bounds", "buckets", "seconds")

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds, self.buckets, self.seconds = bounds, [0] * (len(bounds) + 1), 0.0

    def note(self, seconds: float) -> None:
        """Record one duration."""
        self.buckets[bisect_left(self.bounds, seconds)] += 1
        self.seconds += seconds


class Durations(Collector):
    """A histogram with labels."""

    def __init__(self, name: str, about: str, labels: Sequence[str], bounds: Sequence[float]) -> None:
        self._name, self._about, self._labels, self._bounds = name, about, labels, bounds
        self._series: dict[Labels, Times] = {}

    def of(self, *labels: str) -> Times:
        """Return the series with these labels, creating it if necessary. Callers keep it, to save the lookup."""
        return self._series.setdefault(labels, Times(self._bounds))

    def describe(self) -> Iterator[Metric]:
        """Yield the metric's name, so that a scrape can select metrics by name."""
        yield HistogramMetricFamily(self._name, self._about)

    def collect(self) -> Iterator[Metric]:
        """Yield the current values for a scrape."""
        family = HistogramMetricFamily(self._name, self._about, labels=self._labels)
        ends = [*map(str, self._bounds), "+Inf"]
        for labels, times in self._series.items():
            family.add_metric(labels, list(zip(ends, accumulate(times.buckets), strict=True)), times.seconds)
        yield family
