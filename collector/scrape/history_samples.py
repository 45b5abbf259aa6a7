"""Hold the raw samples of a stretch of Prometheus' history in arrays, while it is read backwards (pure).

The history is counted one *range* of time after another, from the newest to the oldest.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from math import ceil, inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.scrape.prometheus_response import QuerySeries
from collector.scrape.series_tracker import FORGET_AFTER_SECONDS, Process, Track, process_of
from fivenines_core.model.spans import Span
from fivenines_core.wire.arrays import Floats, Mask
from fivenines_core.wire.interval import INTERVAL_SECONDS

BASELINE_SECONDS = int(FORGET_AFTER_SECONDS) + INTERVAL_SECONDS
"""Counting a range needs the samples of so much time before it, because a series may pause for that long."""


class SeriesSamples(NamedTuple):
    """The samples of one series, oldest first."""

    labels: Mapping[str, str]
    times: Floats
    values: Floats

    def where(self, chosen: Mask | NDArray[np.int64]) -> SeriesSamples:
        """Return the samples that a mask or some indexes select."""
        return SeriesSamples(self.labels, self.times[chosen], self.values[chosen])

    def pairs(self) -> list[tuple[float, float]]:
        """Return each sample's time and value."""
        return list(zip(self.times.tolist(), self.values.tolist(), strict=True))

    def as_track(self) -> Track:
        """Return the samples in the form in which they are counted live."""
        return Track(self.labels, self.pairs())


def by_process(all_series: Iterable[SeriesSamples]) -> dict[Process, list[SeriesSamples]]:
    """Return the series of each process."""
    grouped: defaultdict[Process, list[SeriesSamples]] = defaultdict(list)
    for series in all_series:
        grouped[process_of(series.labels)].append(series)
    return grouped


def scrape_times(counters: Iterable[SeriesSamples]) -> Floats:
    """Return the times at which any of the counters has a sample, in order."""
    return np.unique(np.concatenate([counter.times for counter in counters]))


class SampleWindow:
    """The samples after ``start`` and up to ``end``. Queries move its start back, and counting moves its end back."""

    def __init__(self, end: float) -> None:
        self.start = ceil(end)
        self.end = end
        self._by_labels: dict[tuple[tuple[str, str], ...], SeriesSamples] = {}

    @property
    def countable_since(self) -> int:
        """The time from which the samples have their baselines."""
        return self.start + BASELINE_SECONDS

    @property
    def sample_count(self) -> int:
        """The number of samples of all series."""
        return sum(len(series.times) for series in self._by_labels.values())

    def all_series(self) -> list[SeriesSamples]:
        """Return the series in the order of their labels, whichever order the server has."""
        return [self._by_labels[labels] for labels in sorted(self._by_labels)]

    def extend_back(self, start: int, all_series: Iterable[QuerySeries]) -> None:
        """Add the samples from ``start`` up to the window's present start."""
        self.add_earlier(start, all_series)
        self.start = start

    def add_earlier(self, start: int, all_series: Iterable[QuerySeries]) -> None:
        """Like :meth:`extend_back`, for only some processes. The window's start stays where it is."""
        for series in all_series:
            numbers = np.fromiter(chain.from_iterable(series.values), np.float64, 2 * len(series.values))
            times, values = numbers.reshape(-1, 2).T
            labels = tuple(sorted(series.metric.items()))
            later = self._by_labels.get(labels) or SeriesSamples(series.metric, np.empty(0), np.empty(0))
            # Some servers include a sample at the start of a range, which belongs to the next query.
            is_new = (start < times) & (times <= min(self.start, self.end))
            # The selectors of ``total`` and ``errors`` may both match a series, which then comes twice.
            is_new &= times < later.times.min(initial=inf)
            if is_new.any():
                times = np.concatenate([times[is_new], later.times])
                values = np.concatenate([values[is_new], later.values])
                self._by_labels[labels] = SeriesSamples(later.labels, times, values)

    def without_baseline(self, since: float) -> list[Process]:
        """Return the processes whose first sample is in a range that begins at ``since``."""
        since = max(since, self.countable_since)
        all_series = self.all_series()
        earlier = {process_of(series.labels) for series in all_series if series.times[0] <= since}
        processes = dict.fromkeys(process_of(series.labels) for series in all_series)
        return [process for process in processes if process not in earlier]

    def first_cut(self, since: float) -> float | None:
        """Return the first time from ``since`` on at which a range can begin, or None if there is none before the end.

        The requests of a *hole*, a time without samples of a process, are spread over all of it. So no range may begin
        in one.
        """
        cut = max(since, self.countable_since)
        for start, end in sorted(self._holes()):
            if start < cut < end:
                cut = ceil(end / INTERVAL_SECONDS) * INTERVAL_SECONDS
        return cut if cut < self.end else None

    def _holes(self) -> Iterator[Span]:
        first_at = inf
        for counters in by_process(self._by_labels.values()).values():
            times = scrape_times(counters)
            first_at = min(first_at, times[0])
            for index in np.flatnonzero(np.diff(times) > INTERVAL_SECONDS):
                yield times[index], times[index + 1]
        if self._by_labels:  # the time before all samples may be a hole whose start has not been read yet
            yield self.start, first_at

    def take_range(self, since: float) -> list[SeriesSamples]:
        """Return all samples, for counting those after ``since``. The window then ends there."""
        all_series = self.all_series()
        self._by_labels = {
            labels: series.where(series.times <= since)
            for labels, series in self._by_labels.items()
            if series.times[0] <= since
        }
        self.end = since
        return all_series
