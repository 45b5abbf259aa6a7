"""Apply :mod:`collector.scrape.websockets` to the samples in a response of Prometheus (pure).

Envoy's counter of *resets*, which the setting ``errors`` may name, also counts each WebSocket that closes cleanly.
Those are no failures. Two further metrics say how many were opened and how many are still open, and so how many have
ended.
"""

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from math import inf

from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.prometheus_response import QueryResponse, QuerySeries
from collector.scrape.series_tracker import Increase, Sample, counter_tracks
from collector.scrape.websockets import OPENED, STILL_OPEN, failed_resets

type _Listener = frozenset[tuple[str, str]]
"""The labels that the three metrics of one listener of one Envoy share."""


class WebSockets:
    """The WebSockets in one response. If it has none, nothing is changed."""

    def __init__(self, response: QueryResponse, replica_labels: Collection[str] = ()) -> None:
        self._ignored_labels = {"__name__", ERRORS_LABEL, *replica_labels}
        self._opened = self._by_listener(response.named(OPENED))
        self._still_open = self._by_listener(response.named(STILL_OPEN))

    def are_known(self, resets: QuerySeries) -> bool:
        """Return whether the response has the WebSockets of this listener."""
        return self._listener(resets.metric) in self._opened

    def are_among(self, labels: Mapping[str, str]) -> bool:
        """Return whether the counter with these labels counts resets, of which some may be WebSockets."""
        return bool(self._opened) and ERRORS_LABEL in labels

    def ended(self, labels: Mapping[str, str], at: float = inf) -> float:
        """Return how many WebSockets of a listener had ended at a time, or by the last sample."""
        listener = self._listener(labels)
        opened = _value_at(self._opened.get(listener, ()), at)
        still_open = _value_at(self._still_open.get(listener, ()), at)
        return max(0.0, opened - still_open)

    def complete_samples(self, errors: Iterable[QuerySeries]) -> Iterator[QuerySeries]:
        """Hold back the resets whose WebSockets have not arrived yet. Remote write sends one scrape in batches."""
        for series in errors:
            listener = self._listener(series.metric)
            newest = [metric[listener][-1] for metric in (self._opened, self._still_open) if listener in metric]
            until = min((at for at, _ in newest), default=inf)
            if samples := [(at, value) for at, value in series.values if at <= until]:
                yield QuerySeries(series.metric, samples)

    def taken_off(self, increases: Iterable[Increase]) -> Iterator[Increase]:
        """Yield the increases, without the resets that were the end of a WebSocket."""
        for increase in increases:
            labels = increase.track.labels
            if not self.are_among(labels):
                yield increase
                continue
            (resets,) = increase.counts
            if failed := failed_resets(resets, self.ended(labels, increase.since), self.ended(labels, increase.at)):
                yield increase._replace(counts=(int(failed),))

    def _listener(self, labels: Mapping[str, str]) -> _Listener:
        return frozenset((name, value) for name, value in labels.items() if name not in self._ignored_labels)

    def _by_listener(self, all_series: Iterable[QuerySeries]) -> dict[_Listener, list[Sample]]:
        by_listener: dict[_Listener, list[Sample]] = {}
        for track in counter_tracks(all_series):
            by_listener.setdefault(self._listener(track.labels), []).extend(track.samples)
        return {listener: sorted(samples) for listener, samples in by_listener.items()}


def _value_at(samples: Sequence[Sample], at: float) -> float:
    """Return the last value up to a time, or zero before the first sample."""
    earlier = bisect_right(samples, (at, inf))
    if not earlier:
        return 0.0
    _, value = samples[earlier - 1]
    return value
