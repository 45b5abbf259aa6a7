"""Compute the increases of counters over a long history, as they would have been computed live (pure).

Nearly every sample is *steady*: no counter of its process has fallen or appeared, so its increase is the difference to
the sample before. All others are *judged* by the :class:`~collector.scrape.series_tracker.SeriesTracker`, which has the
rules for restarts, dips, new series and pairs. It is shown only those samples, and the one before each. A
*dip* is a fall too small for a restart.

A *pair* is two Prometheus servers that scrape the same processes, and whose series differ only in the
``replica_labels``.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from math import ceil, inf
from typing import NamedTuple

import numpy as np

from collector.ingest.growth import was_reset
from collector.scrape.alternation import times_of_workers
from collector.scrape.history_samples import SeriesSamples, scrape_times
from collector.scrape.prometheus_websockets import WebSockets
from collector.scrape.series_tracker import SAME_SCRAPE_SECONDS, Process, SeriesTracker, Track, process_of
from fivenines_core.wire.arrays import Floats, Mask
from fivenines_core.wire.interval import interval_of

_COLUMN_COUNT = 3
SINCE, AT, REQUESTS = range(_COLUMN_COUNT)
"""The columns of a table of increases: the times of two samples, and the requests between them."""


class Scrapes:
    """The ``times`` of the samples of one process, and what has happened to the process at some of them."""

    def __init__(self, counters: Sequence[SeriesSamples]) -> None:
        self.times = scrape_times(counters)
        # A sample counts the requests before it, so one exactly on a boundary belongs to the earlier interval.
        self.first_interval = interval_of(ceil(self.times[0]) - 1)
        falls = [fall for counter in counters for fall in _falls(counter)]
        # A reset dates a restart only if the series was in the previous scrape. Otherwise it may have been earlier.
        restarts = {
            fall.at
            for fall in falls
            if was_reset(fall.before, fall.after) and fall.since >= self.before(fall.at) - SAME_SCRAPE_SECONDS
        }
        self.restarts = estimated_starts(counters, self.times, restarts) if restarts else {}
        """For the first scrape after each restart, about when the process began."""
        # Without a fall there are no workers, and the samples need not be copied.
        self._of_workers = times_of_workers([counter.pairs() for counter in counters]) if falls else []

    def before(self, at: float) -> float:
        """Return the time of the previous scrape."""
        index = self.times.searchsorted(at)
        return float(self.times[index - 1]) if index else -inf

    def are_withheld(self, times: Floats) -> Mask:
        """Return for each time whether several workers responded in turn, so that no increase means anything."""
        is_withheld = np.zeros(len(times), bool)
        for since, until in self._of_workers:
            is_withheld |= (since <= times) & (times <= until)
        return is_withheld

    def with_zeros(self, counter: SeriesSamples) -> SeriesSamples:
        """Give a series that has vanished in a restart the value zero then, so that it counts whole if it comes back."""
        own = counter.times
        missed = sorted(at for at in self.restarts if own[0] < at < own[-1] and at not in own)
        if not missed:
            return counter
        places = own.searchsorted(missed)
        return SeriesSamples(counter.labels, np.insert(own, places, missed), np.insert(counter.values, places, 0.0))


def estimated_starts(counters: Sequence[SeriesSamples], times: Floats, scrapes: Iterable[float]) -> dict[float, float]:
    """Return when a process must have begun, to reach the counts of each of these scrapes at its usual rate.

    Without a usual rate, it is taken to have only just begun.
    """
    totals = np.zeros(len(times))
    for counter in counters:
        totals[times.searchsorted(counter.times)] += counter.values
    rates = np.diff(totals) / np.diff(times)
    # Idle scrapes are left out, or a few requests of a quiet process would seem to have taken hours.
    usual_rate = np.median(rates[rates > 0]) if rates.max() > 0 else inf
    return {at: float(at - totals[times.searchsorted(at)] / usual_rate) for at in scrapes}


class _Fall(NamedTuple):
    """A counter has fallen from the value ``before`` at the time ``since`` to the value ``after`` at the time ``at``."""

    since: float
    at: float
    before: float
    after: float


def _falls(counter: SeriesSamples) -> Iterator[_Fall]:
    times, values = counter.times, counter.values
    for index in np.flatnonzero(values[1:] < values[:-1]):
        yield _Fall(times[index], times[index + 1], values[index], values[index + 1])


def increases_of(
    counters: Sequence[SeriesSamples], since: float, replica_labels: Collection[str], websockets: WebSockets
) -> list[Floats]:
    """Return a table of each counter's increases after ``since``. Earlier samples serve as baselines."""
    all_judged = _judged_samples(counters, replica_labels, websockets)
    tracks = []
    for counter, is_judged in zip(counters, all_judged, strict=True):
        is_shown = is_judged.copy()
        is_shown[:-1] |= is_judged[1:]  # and the sample before each judged one
        tracks.append(counter.where(is_shown).as_track())

    tracker = SeriesTracker(replica_labels)
    tracker.began_at = since
    # A first pass over the samples up to ``since`` only sets the baselines, from both servers of a pair. The requests
    # of those samples are counted with the earlier time.
    tracker.commit(tracker.advance(list(_up_to(tracks, since))))
    by_track: defaultdict[int, list[tuple[float, ...]]] = defaultdict(list)
    for increase in websockets.taken_off(tracker.advance(tracks).increases):
        by_track[id(increase.track)].append((increase.since, increase.at, *increase.counts))

    tables = []
    for counter, is_judged, track in zip(counters, all_judged, tracks, strict=True):
        tracked = np.array(by_track[id(track)], np.float64).reshape(-1, _COLUMN_COUNT)
        # Only the increases that end at a judged sample are used. The others may reach across steady samples that the
        # tracker was not shown, and those are counted below.
        ending_samples = counter.times.searchsorted(tracked[:, AT])
        judged = tracked[is_judged[ending_samples]]
        steady = _differences(counter, ~is_judged & (counter.times > since))
        tables.append(np.concatenate([judged, steady]))
    return tables


def _judged_samples(
    counters: Sequence[SeriesSamples], replica_labels: Collection[str], websockets: WebSockets
) -> list[Mask]:
    """Return for each counter which of its samples are not steady."""
    if _has_two_servers(counters, replica_labels):
        return [np.ones(len(counter.times), bool) for counter in counters]
    # An *event* is a scrape in which a counter of the process has fallen or appeared. The tracker judges it by the
    # other counters of that scrape, so their samples are judged too.
    events: defaultdict[Process, set[float]] = defaultdict(set)
    for counter in counters:
        events[process_of(counter.labels)] |= {counter.times[0], *(fall.at for fall in _falls(counter))}
    # With infinity at the end, every sample has a next event.
    event_times = {process: np.array([*sorted(times), inf]) for process, times in events.items()}
    # The tracker takes the time between two scrapes from the counter with the most samples, so it gets all of those.
    fullest = max(counters, key=lambda counter: len(counter.times), default=None)

    all_judged = []
    for counter in counters:
        own_events = event_times[process_of(counter.labels)]
        next_events = own_events[own_events.searchsorted(counter.times)]
        is_judged = counter.times == next_events
        # The sample after a fall shows whether that was a dip.
        has_fallen = np.zeros(len(counter.values), bool)
        has_fallen[1:] = counter.values[1:] < counter.values[:-1]
        is_judged[1:] |= has_fallen[:-1]
        # Envoy's resets are always judged, because only the tracker's increases have the ended WebSockets taken off.
        if counter is fullest or websockets.are_among(counter.labels):
            is_judged[:] = True
        all_judged.append(is_judged)
    return all_judged


def _has_two_servers(counters: Sequence[SeriesSamples], replica_labels: Collection[str]) -> bool:
    """Return whether a pair has scraped a process. One server may then be behind the other for any number of samples."""
    replicas: defaultdict[Process, set[tuple[str | None, ...]]] = defaultdict(set)
    for counter in counters:
        shared = {name: value for name, value in counter.labels.items() if name not in replica_labels}
        replicas[process_of(shared)].add(tuple(map(counter.labels.get, replica_labels)))
    if any(len(servers) > 1 for servers in replicas.values()):
        return True
    # A store that has dropped the replica labels has the samples of both servers in one series.
    return any(fall.at - fall.since < SAME_SCRAPE_SECONDS for counter in counters for fall in _falls(counter))


def _differences(counter: SeriesSamples, is_wanted: Mask) -> Floats:
    """Return the increases of some steady samples. Fractions of a request add up over later samples."""
    times, values = counter.times, counter.values
    table = np.column_stack([times[:-1], times[1:], np.diff(np.floor(values))])
    return table[is_wanted[1:] & (values[1:] > values[:-1])]


def _up_to(tracks: Iterable[Track], until: float) -> Iterator[Track]:
    for track in tracks:
        if samples := [sample for sample in track.samples if sample[0] <= until]:
            yield track._replace(samples=samples)
