"""Follow each series in Prometheus' responses by its own samples, to compute its increases (pure).

Remote write delivers one scrape in several batches, so a response may hold only part of it. The samples of a single
series do arrive in order. Each series therefore has its own baseline, and late samples count when they arrive.

:meth:`SeriesTracker.advance` works out a response's increases without changing the tracker, and ``commit`` adopts the
new baselines once those increases are stored.

A *pair* is two redundant Prometheus servers that scrape the same processes. Their copies of a series share one
baseline, so a value may seem to fall only because one server is slightly behind the other.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise
from math import inf, isfinite
from typing import NamedTuple

from collector.ingest.growth import growth, is_dip, was_reset
from collector.scrape.prometheus_response import QuerySeries

PROCESS_LABELS = ("cluster", "namespace", "pod", "job", "instance")
"""Samples that agree in these labels and in their timestamp come from the same scrape of one process."""
FORGET_AFTER_SECONDS = 3600.0
"""A series whose last sample is this much older than the newest of all is forgotten."""
SAME_SCRAPE_SECONDS = 1.0
"""A fall between two samples that are closer than this is never taken for a restart."""
REPLICA_SKEW_SECONDS = 10.0
"""The samples of two redundant Prometheus servers can be out of order by up to one scrape timeout."""

Process = tuple[str | None, ...]
"""The values of ``PROCESS_LABELS``."""
type Values = tuple[float, ...]
Sample = tuple[float, ...]
"""A time followed by values. A counter's samples have this form as parsed, so they need not be copied."""
TIME = 0
FIRST_VALUE = 1
VALUES = slice(FIRST_VALUE, None)
"""The positions in a ``Sample``."""
MISSED_SCRAPE_FACTOR = 1.5
"""A series has missed a scrape if two of its samples are this many times further apart than is usual."""

_Scrape = tuple[Process, float]
"""A process and the time of one of its scrapes."""


class Track(NamedTuple):
    """The samples of one counter, with one value each, or of one histogram, with a value for each of ``bounds``."""

    labels: Mapping[str, str]
    samples: Sequence[Sample]
    bounds: tuple[str, ...] = ()

    @property
    def first_at(self) -> float:
        """The time of the oldest sample."""
        return self.samples[0][TIME]

    @property
    def last_at(self) -> float:
        """The time of the newest sample."""
        return self.samples[-1][TIME]


class Increase(NamedTuple):
    """The increase of a track's values between the scrapes of the times ``since`` and ``at``."""

    track: Track
    since: float
    at: float
    counts: Sequence[int]


class _Baseline(NamedTuple):
    """A series' last counted sample.

    ``first_at`` is the time of a first sample that has served only as a baseline. It is cleared if
    :func:`_count_new_series` proves that the series began at zero, and counts that sample too.
    """

    last: Sample
    bounds: tuple[str, ...]
    first_at: float | None = None


@dataclass(slots=True)
class Progress:
    """The increases in one response, and the baselines that apply once they are stored."""

    newest: float
    """The time of the newest sample."""
    is_complete: bool
    resumed: dict[_Scrape, float]
    """For the first scrape after an outage, the time of the last one before it, which no response has any more."""
    fell_at: dict[Process, float]
    """When a counter of each process last fell from one scrape to the next."""
    returns: list[_Scrape] = field(default_factory=list)
    """For each series that has reappeared after scrapes without it, the last scrape that had it before."""
    increases: list[Increase] = field(default_factory=list)
    baselines: dict[str, _Baseline] = field(default_factory=dict)

    @property
    def has_returned_series(self) -> bool:
        """True if a series is back that a process had dropped without restarting."""
        # If a counter of the process has fallen since the series was last seen, a restart explains its absence.
        return self.is_complete and any(self.fell_at.get(process, -inf) <= at for process, at in self.returns)

    def note_fall(self, track: Track, at: float) -> None:
        """Note that a series was lower at this time than in the scrape before."""
        process = process_of(track.labels)
        self.fell_at[process] = max(at, self.fell_at.get(process, at))


class _Response:
    """The scrape times and restarts of each process in one response.

    Finding them means reading every sample of every track, so they are computed only on first use.
    """

    def __init__(self, tracks: Sequence[Track]) -> None:
        self._tracks = tracks
        fullest = max((track.samples for track in tracks), key=len, default=())
        scrape_seconds = min((after[TIME] - before[TIME] for before, after in pairwise(fullest)), default=inf)
        self.gap_seconds = MISSED_SCRAPE_FACTOR * scrape_seconds
        """A series whose samples are closer than this has missed no scrape."""

    @cached_property
    def restarts(self) -> set[_Scrape]:
        """The scrapes in which a counter of the process was reset. Its other counters have then not merely dipped."""
        return {
            (process_of(track.labels), at)
            for track in self._tracks
            for (previous_at, *before), (at, *now) in pairwise(track.samples)
            if was_reset(max(before), max(now)) and not self.was_absent(track, previous_at, at)
        }

    @cached_property
    def previous_scrapes(self) -> dict[_Scrape, float]:
        """For each scrape, the time of the process's previous one."""
        previous: dict[_Scrape, float] = {}
        for track in self._tracks:
            process = process_of(track.labels)
            for before, after in pairwise(track.samples):
                scrape = (process, after[TIME])
                previous[scrape] = max(before[TIME], previous.get(scrape, -inf))
        return previous

    def was_absent(self, track: Track, since: float, at: float) -> bool:
        """Return whether the process was scraped between these two samples of a series."""
        if at - since < self.gap_seconds:
            return False
        return self.previous_scrapes.get((process_of(track.labels), at), -inf) > since + SAME_SCRAPE_SECONDS


def process_of(labels: Mapping[str, str]) -> Process:
    """Return the labels that name the scraped process."""
    return tuple(map(labels.get, PROCESS_LABELS))


def counter_tracks(counters: Iterable[QuerySeries]) -> Iterator[Track]:
    """Yield a track for each counter that has a valid sample."""
    for series in counters:
        if samples := [sample for sample in series.values if 0 <= sample[FIRST_VALUE] < inf]:
            yield Track(series.metric, samples)


def histogram_tracks(buckets: Iterable[QuerySeries]) -> Iterator[Track]:
    """Yield a track for each histogram, with the scrapes of which all buckets have arrived.

    Counted apart, a late bucket would make fast requests look slow. Which buckets a histogram has is known only once a
    second scrape has arrived.
    """
    histograms: dict[frozenset[tuple[str, str]], dict[str, dict[float, float]]] = {}
    for series in buckets:
        if "le" in series.metric:
            labels = frozenset((name, value) for name, value in series.metric.items() if name != "le")
            samples = {at: value for at, value in series.values if isfinite(value)}
            histograms.setdefault(labels, {})[series.metric["le"]] = samples
    for labels, by_bound in histograms.items():
        bounds = tuple(sorted(by_bound))
        times = sorted(set.intersection(*map(set, by_bound.values())))
        if len(times) > 1:
            yield Track(dict(labels), [(at, *(by_bound[bound][at] for bound in bounds)) for at in times], bounds)


class SeriesTracker:
    """The baselines of all series of one query. All times are those of Prometheus' samples."""

    def __init__(self, replica_labels: Collection[str] = ()) -> None:
        """``replica_labels`` only distinguish the servers of a high-availability pair, whose series count once."""
        self._ignored_labels = frozenset(("__name__", *replica_labels))
        self._baselines: dict[str, _Baseline] = {}
        self.began_at = inf
        """Requests up to this time are history. Unless it is set before, it is the first response's newest sample."""
        self._was_complete = False
        self._resumed: dict[_Scrape, float] = {}
        self._fell_at: dict[Process, float] = {}
        self.newest = 0.0

    @property
    def has_begun(self) -> bool:
        """True once it is settled from which time requests count."""
        return self.began_at < inf

    def start_over(self) -> None:
        """Leave all requests up to the next response to the history."""
        self.began_at = inf
        self._baselines = {}

    def advance(self, tracks: Sequence[Track], *, is_complete: bool = True) -> Progress:
        """Return the increases since the last commit. An incomplete response cannot prove that a series is new."""
        newest = max((track.last_at for track in tracks), default=0.0)
        progress = Progress(newest, is_complete, dict(self._resumed), dict(self._fell_at))
        began_at = self.began_at if self.has_begun else newest
        unproven: dict[str, Track] = {}  # the new series, whose first samples count only if they began at zero
        response = _Response(tracks)
        for track in tracks:
            key = self._identity(track)
            baseline = progress.baselines.get(key) or self._baselines.get(key)
            if baseline is None:
                baseline = _first_baseline(track, began_at)
                _note_earlier_falls(track, baseline, progress)
            elif baseline.bounds != track.bounds:
                # Histograms with different buckets cannot be compared, so counting begins anew.
                baseline = _Baseline(track.samples[-1], track.bounds)
            elif self._was_complete and _resumes(track, baseline):
                progress.resumed[process_of(track.labels), track.first_at] = baseline.last[TIME]
            progress.baselines[key] = _follow(track, baseline, began_at, response, progress)
            is_first_sample_uncounted = baseline.first_at == track.first_at
            if is_first_sample_uncounted:
                unproven[key] = track
        if unproven and is_complete:
            _count_new_series(unproven, tracks, progress)
        return progress

    def commit(self, progress: Progress) -> None:
        """Adopt the baselines of a response whose increases are stored."""
        if not progress.baselines:
            return
        if not self.has_begun:
            self.began_at = progress.newest
        self.newest = progress.newest
        self._was_complete = progress.is_complete
        cutoff = progress.newest - FORGET_AFTER_SECONDS
        self._resumed = {(process, at): since for (process, at), since in progress.resumed.items() if at > cutoff}
        self._fell_at = {process: at for process, at in progress.fell_at.items() if at > cutoff}
        self._baselines = {key: baseline for key, baseline in self._baselines.items() if baseline.last[TIME] > cutoff}
        self._baselines.update(progress.baselines)

    def _identity(self, track: Track) -> str:
        labels = [f"{name}\0{value}" for name, value in track.labels.items() if name not in self._ignored_labels]
        return "\0".join(["histogram" if track.bounds else "counter", *sorted(labels)])


def _first_baseline(track: Track, began_at: float) -> _Baseline:
    """Return the baseline of an unknown series: its last sample before counting began, or else its first."""
    history = [sample for sample in track.samples if sample[TIME] <= began_at]
    if history:
        return _Baseline(history[-1], track.bounds)
    return _Baseline(track.samples[0], track.bounds, first_at=track.first_at)


def _resumes(track: Track, baseline: _Baseline) -> bool:
    """Return True if all of a known series' samples are newer than its baseline, as after an outage.

    A series with only one earlier sample does not qualify, because other series of that scrape may have been late.
    """
    return baseline.last[TIME] < track.first_at and baseline.last[TIME] != baseline.first_at


def _note_earlier_falls(track: Track, baseline: _Baseline, progress: Progress) -> None:
    """Note the falls up to a first baseline, so that workers are recognised before anything of theirs is counted."""
    for before, after in pairwise(track.samples):
        if after[FIRST_VALUE] < before[FIRST_VALUE] and after[TIME] <= baseline.last[TIME]:
            progress.note_fall(track, after[TIME])


def _follow(track: Track, baseline: _Baseline, began_at: float, response: _Response, progress: Progress) -> _Baseline:
    """Add the increases of the samples after the baseline to ``progress``, and return the new baseline.

    ``counted`` has the values up to which requests have been counted. A sample below them has one of four causes:

    * The series was absent, and has begun again at zero. All of its value is new requests.
    * One server of a pair is behind the other. The sample is skipped.
    * It is a *dip*, a fall too small for a reset, as in 100, 98, 103. It is skipped too, unless the next sample is also
      low. Then counting goes on from the lower value.
    * The process has restarted, as in 100, 3. All of the value is new requests.
    """
    if track.last_at <= baseline.last[TIME]:
        return baseline
    counted_at = baseline.last[TIME]
    counted = baseline.last[VALUES]
    for index, sample in enumerate(track.samples):
        if sample[TIME] <= counted_at:
            continue
        at = sample[TIME]
        values = sample[VALUES]
        # The previous sample is newer than the counted one if it was skipped below.
        seen_at = max(counted_at, track.samples[index - 1][TIME]) if index else counted_at
        if response.was_absent(track, seen_at, at):
            if any(counted):
                progress.returns.append((process_of(track.labels), seen_at))
            if _has_dropped(counted, values):  # its exporter had forgotten it, and has begun at zero
                counted = (0.0,) * len(values)
        elif _has_dropped(counted, values):
            # If this track has not fallen from its own previous sample, the higher values were the other server's.
            kept_rising = index > 0 and not _has_dropped(track.samples[index - 1][VALUES], values)
            is_over_half = 2 * sum(values) > sum(counted)
            is_close = at - counted_at < REPLICA_SKEW_SECONDS or is_over_half
            if at - counted_at < SAME_SCRAPE_SECONDS or (kept_rising and is_close):
                continue  # no restart: the other server of a pair is slightly behind, or its clock is ahead
            progress.note_fall(track, at)
            if is_dip(max(counted), max(values)) and (process_of(track.labels), at) not in response.restarts:
                following = track.samples[index + 1 :]
                if not following or not _has_dropped(counted, following[0][VALUES]):
                    continue  # it may come back, or has done so
                counted = values
            else:
                counted = (0.0,) * len(values)
        if values != counted and at > began_at:
            counts = tuple(map(growth, counted, values, strict=True))
            progress.increases.append(Increase(track, counted_at, at, counts))
        counted_at, counted = at, values
    return _Baseline((counted_at, *counted), baseline.bounds, baseline.first_at)


def _has_dropped(before: Values, after: Values) -> bool:
    return any(map(float.__lt__, after, before, strict=True))


def _count_new_series(candidates: Mapping[str, Track], tracks: Iterable[Track], progress: Progress) -> None:
    """Count the first sample of each series that provably began at zero, such as a route's first failures.

    The proof is another series of the same scrape that also had an earlier sample: the process was scraped before, and
    did not have this series then. A process that is newly discovered or relabelled has no such series.
    """
    processes = {process_of(track.labels) for track in candidates.values()}
    previous_scrapes = {
        (process, sample[TIME]): previous[TIME]
        for track in tracks
        if (process := process_of(track.labels)) in processes
        for previous, sample in pairwise(track.samples)
    }
    for key, track in candidates.items():
        at, *values = track.samples[0]
        scrape = (process_of(track.labels), at)
        since = previous_scrapes.get(scrape)
        # Before an outage the histogram may not have been queried yet, so its absence then proves nothing.
        if since is None and not track.bounds:
            since = progress.resumed.get(scrape)
        if since is not None:
            progress.increases.append(Increase(track, since, at, [int(value) for value in values]))
            progress.baselines[key] = progress.baselines[key]._replace(first_at=None)
