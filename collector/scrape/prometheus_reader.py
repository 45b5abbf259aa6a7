"""Count a service's requests through the Prometheus server that scrapes it (pure).

Requests are always counted from raw samples. So are the durations of a small service. For a large one they would be
pods x routes x buckets series, so Prometheus sums them, in a query of its own that cannot delay the request counts.

The setting ``total`` names the counter of requests, and ``bad`` selects its failures by their labels. ``errors`` may
name a second counter, of failures only. A *track* holds the recent samples of one counter or histogram, and the
:class:`~collector.scrape.series_tracker.SeriesTracker` turns tracks into increases.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from functools import partial
from math import ceil, inf

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import matchers_in, parse_selector
from collector.scrape import prometheus_query
from collector.scrape.error_counter import ERRORS_LABEL, Unmatched, with_errors_label
from collector.scrape.exposition import NotMetricsError
from collector.scrape.falling_processes import FallingProcesses
from collector.scrape.latency import NATIVE_HINT, histogram_problem, slow_bound_ms
from collector.scrape.lead_fields import VERSION
from collector.scrape.metrics_page import START, bucket_sample_name, counter_names, parse_number
from collector.scrape.observers import Observer, Observers
from collector.scrape.parts import ServiceParts
from collector.scrape.process_doubts import doubt_about_workers, doubts_about_changes
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.prometheus_instances import INSTANCES_MAX, InstanceWatch, instance_names
from collector.scrape.prometheus_response import QueryResponse, QuerySeries, parse_response
from collector.scrape.prometheus_series import (
    counters_and_errors,
    do_errors_lack,
    one_of_each_pair,
    with_renamed_status,
)
from collector.scrape.prometheus_websockets import WebSockets
from collector.scrape.reader import FetchLimits, GrownSeries, Growth, ScrapeResult
from collector.scrape.reading_builder import ReadingBuilder, Sampling
from collector.scrape.replicas import INDISTINCT
from collector.scrape.series_tracker import (
    REPLICA_SKEW_SECONDS,
    Increase,
    Process,
    SeriesTracker,
    Track,
    counter_tracks,
    histogram_tracks,
    process_of,
)
from collector.scrape.service_reader import ServiceReader
from collector.scrape.statuses import labels_with_4xx
from collector.scrape.survey import Survey, survey
from collector.scrape.websockets import failed_resets, websocket_metrics
from fivenines_core.wire.series import PartReadings, durations_target_name, seconds_covered

RAW_DURATIONS_SERIES_MAX = 500
"""If the counter has more series than this, Prometheus sums the histogram."""
SERIES_PER_SECOND = 2000
"""Large responses are requested less often, so that this many series are read per second on average."""
QUERY_INTERVAL_MAX_SECONDS = 30.0
WINDOW_SECONDS = 30
"""The period that one sum of durations covers."""
SETTLE_SECONDS = 20
"""A period is summed once the counter has samples this much later. By then the batches of remote write have arrived."""
BACKLOG_MAX_SECONDS = 300
"""Durations that could not be read for this long are skipped, since they would be recorded as current."""
LATE_SECONDS_MAX = 60
"""Prometheus scrapes at least this often. If even its newest sample is older, its clock is taken to be behind."""
RESUME_SECONDS = 60
"""After a stop up to this long, live counting goes on. A longer gap is imported as history, and pages nobody."""
UNREACHABLE_SECONDS = 900
"""If Prometheus has not responded for longer, that time is imported too. One late count could dilute an outage in it."""

_LIMITS = FetchLimits(bytes_max=32 * 1024 * 1024, timeout_seconds=30.0)
_HEADERS = {"Accept": "application/json", "Accept-Encoding": "gzip"}

type _Labels = tuple[tuple[str, str], ...]
type _Builds = Mapping[Process, list[tuple[float, str]]]
"""The time and version of each process's build-info samples, oldest first."""


class PrometheusReader:
    """The reader of a Prometheus server, which turns the samples of a service's counters into ledger readings."""

    headers = _HEADERS

    def __init__(
        self,
        counters: ServiceCounters,
        target: ScrapeTarget,
        parts: ServiceParts,
        replica_labels: Collection[str] = (),
    ) -> None:
        self.target, self.limits = target, _LIMITS
        self._config = counters
        self._builder = ReadingBuilder(counters, parts)
        self._tracker = SeriesTracker(replica_labels)
        self._replica_labels = replica_labels
        self._observers = Observers(counters.counted_by, target)
        self._labels = [*_meaningful_labels(counters), ERRORS_LABEL]
        """The labels that decide a request's part and outcome."""
        self._meaning_of = parts.meaning_of
        self._rules = parts.rules
        self._unmatched: Unmatched = {}
        """The failures from the counter ``errors`` that have yet to be subtracted from ``total``."""
        self._instances = InstanceWatch()
        self._falling = FallingProcesses()
        self._series_returned_at = -inf
        """When a series last reappeared that its process had dropped without restarting."""
        self._found_name: str | None = None
        """The counter's name in the last response, with or without ``_total``."""
        self._reads_buckets = False  # until the first response shows that the service is small
        self.counted_before: float | None = None
        """The newest sample that an earlier run of the collector has counted."""
        self._responded_at = inf
        self.durations = SummedDurations(counters, target, self._builder, self._tracker, replica_labels)

    @property
    def urls(self) -> list[str]:
        """The queries for raw samples. The build info comes last, so that it is at least as new as the counts."""
        name, _ = parse_selector(self._config.total)
        metrics = [self._found_name] if self._found_name else list(counter_names(name))
        if not self._found_name and name.endswith("_count"):
            metrics.append(name.removesuffix("_count"))  # a native histogram has only this name
        if self._config.duration and self._reads_buckets:
            metrics.append(bucket_sample_name(self._config.duration))
        queries = [prometheus_query.samples_query(self._config.total, metric) for metric in metrics]
        if errors := self._config.errors:
            name, _ = parse_selector(errors)
            queries += [prometheus_query.samples_query(errors, metric) for metric in counter_names(name)]
            queries += [prometheus_query.samples_query(errors, metric) for metric in websocket_metrics(self._config)]
        # Prometheus' metric ``up`` shows whether a process without new samples is down, or is no longer a target.
        if not self._instances.has_begun:
            queries.append(prometheus_query.lost_instances_query(self._config.total))
        else:
            queries += prometheus_query.up_queries(self._instances.to_ask_about)
        suspects = [instance for instance in instance_names(self._falling.suspects) if instance]
        queries += prometheus_query.start_queries(suspects[:INSTANCES_MAX])
        if self._config.build_info:
            queries.append(prometheus_query.samples_query(self._config.total, self._config.build_info))
        return [prometheus_query.query_url(self.target.url, query) for query in queries]

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return each part's increase since the last response, or a problem if it cannot be complete."""
        response = parse_response(text)
        if at - self._responded_at > UNREACHABLE_SECONDS:
            self._tracker.start_over()
            self.counted_before = None
        self._responded_at = at
        counters, errors = counters_and_errors(response, self._config)
        self._found_name = counters[0].name if counters else None
        # If total counts only responses, it is absent for as long as every request ends in an error.
        has_only_errors = not counters and self._config.bad and any(series.last_value for series in errors)
        if not counters and not has_only_errors:
            return self._without_counter(response, at)
        buckets = response.named(bucket_sample_name(self._config.duration))
        builds = _builds(response.named(self._config.build_info or ""), self._config.version_label or "version")
        errors = [QuerySeries({**series.metric, ERRORS_LABEL: series.name}, series.values) for series in errors]
        websockets = WebSockets(response, self._replica_labels)
        errors = list(websockets.complete_samples(errors))
        tracks = _with_known_build([*counter_tracks(counters + errors), *histogram_tracks(buckets)], builds)
        self._resume(tracks)
        progress = self._tracker.advance(tracks, is_complete=not response.warning)
        if tracks and (behind := self._tracker.newest - progress.newest) > prometheus_query.LOOKBACK_SECONDS:
            return ScrapeResult(problem="stale_page", detail=f"the samples' clock was set back by {behind:.0f} s")

        # The caller runs this once the readings are stored. Until then, each response counts the same requests again.
        def commit(unmatched: Unmatched) -> None:
            self._tracker.commit(progress)
            self._adapt_to_size(len(counters), len(response.data.result))
            self._unmatched = unmatched

        label_names = set[str]().union(*(series.metric for series in counters))
        if counters and (missing := self._rules.missing_labels(has_label=label_names.__contains__)):
            detail = ", ".join(missing)
            return ScrapeResult(problem="no_such_label", detail=detail, commit=partial(commit, self._unmatched))
        increases = list(websockets.taken_off(progress.increases))
        bounds = _bounds_of(buckets)
        warning = histogram_problem(self._config, bounds) if self._reads_buckets else ""
        self._falling.update(tracks, counter_tracks(response.named(START)), progress)
        if progress.has_returned_series:
            self._series_returned_at = at
        # Where several workers respond in turn at one address, the increases mean nothing and are withheld.
        withheld = self._falling.withheld
        # A deployment may have renamed the status label in some processes, whose requests then cannot be judged.
        renamed = with_renamed_status(self._rules, counters)
        uncounted = withheld | {process_of(each.metric) for each in renamed}
        instances = self._instances.update(counters, response.named("up"), uncounted, at)
        countable = counters
        if renamed:
            countable, increases = _leave_out(renamed, counters, increases)
            missing = [label for label in self._rules.tested_labels if label not in renamed[0].metric]
            warning = f"processes without the label {', '.join(missing)} are not counted"
        problem = "partial_response" if response.warning else ""
        detail = response.warning
        if withheld:
            increases = [each for each in increases if process_of(each.track.labels) not in withheld]
            detail = warning = doubt_about_workers(instance_names(withheld))
            if all(process_of(series.metric) in withheld for series in counters):
                problem = INDISTINCT
        correction = _clock_correction(progress.newest, at)
        by_part = self._readings(increases, builds, correction, by_instance=instances.total <= INSTANCES_MAX)
        is_undivided = do_errors_lack(self._config.part, counters, errors)
        by_part, unmatched = self._builder.merge_error_counter(
            by_part, self._unmatched, errors_lack_the_part=is_undivided
        )
        return ScrapeResult(
            by_part=by_part,
            problem=problem,
            detail=detail,
            warning=warning,
            slow_bound_ms=slow_bound_ms(self._config, bounds),
            commit=partial(commit, unmatched),
            survey=partial(self._survey, countable, errors, websockets, at),
            growth=partial(self._growth, increases, builds, countable, is_undivided=is_undivided),
            instances=instances,
            withheld=instance_names(withheld),
            counted=(min(self._tracker.began_at, progress.newest), progress.newest) if tracks else None,
        )

    def _without_counter(self, response: QueryResponse, at: float) -> ScrapeResult:
        """Return why a response has no samples of the counter."""
        instances = self._instances.update([], response.named("up"), (), at)
        if instances.down:
            return ScrapeResult(problem="all_instances_down", instances=instances)
        if native := _native_histogram_problem(response):
            return ScrapeResult(problem="no_such_counter", detail=native, warning=native)
        name, _ = parse_selector(self._config.total)
        hint = f"; {NATIVE_HINT}" if name.endswith("_count") else ""
        return ScrapeResult(problem="no_such_counter", detail=self._config.total + hint)

    def _growth(
        self, increases: Iterable[Increase], builds: _Builds, counters: Iterable[QuerySeries], *, is_undivided: bool
    ) -> Growth:
        """Return the new requests of each series with all its labels, in which leads are sought."""
        series = []
        for track, _, sampled_at, counts in increases:
            requests = counts[0]  # a counter has only this one count
            if requests and not track.bounds:
                meaning = self._meaning_of(_format_labels({each: track.labels.get(each, "") for each in self._labels}))
                version = _version_at(builds.get(process_of(track.labels), []), sampled_at)
                series.append(GrownSeries(_format_labels(track.labels), ((VERSION, version),), meaning, requests))
        return Growth(series, (_format_labels(each.metric) for each in counters), is_undivided)

    def _resume(self, tracks: Iterable[Track]) -> None:
        """Go on from the collector's last run, if the first response reaches back that far."""
        if self.counted_before is None or self._tracker.has_begun:
            return
        newest = max((track.last_at for track in tracks), default=inf)
        if abs(newest - self.counted_before) <= RESUME_SECONDS:
            self._tracker.began_at = self.counted_before

    def _survey(
        self, counters: list[QuerySeries], errors: list[QuerySeries], websockets: WebSockets, now: float
    ) -> Survey:
        """Check the settings against the latest value of each series."""
        samples = [(series.metric, series.last_value) for series in one_of_each_pair(counters, self._replica_labels)]
        for series in one_of_each_pair(errors, self._replica_labels):
            at, value = series.values[-1]
            ended = websockets.ended(series.metric, at)
            samples.append((series.metric, failed_resets(value, ended_before=0.0, ended=ended)))
        changes = doubts_about_changes(self._series_returned_at, now, instance_names(self._falling.restarting))
        return survey(self._config, samples).with_doubts(changes)

    def _readings(
        self, increases: Iterable[Increase], builds: _Builds, correction: float, *, by_instance: bool
    ) -> tuple[PartReadings, ...]:
        """Convert the increases to readings, oldest first. Each has the time of its sample plus ``correction``."""
        by_sampling: dict[Sampling, list[Increase]] = {}
        for increase in increases:
            observer = self._observers.of(increase.track.labels)
            instance = increase.track.labels.get("instance", "") if by_instance else ""
            covered_seconds = seconds_covered(increase.since, increase.at)
            sampling = Sampling(observer, int(increase.at + correction), covered_seconds, instance)
            by_sampling.setdefault(sampling, []).append(increase)
        readings: list[PartReadings] = []
        for sampling in sorted(by_sampling, key=lambda each: each.at):
            readings += self._builder.readings(self._sums_by_version(by_sampling[sampling], builds), sampling)
        return tuple(readings)

    def _sums_by_version(self, increases: Iterable[Increase], builds: _Builds) -> dict[str, dict[str, int]]:
        """Sum the increases by software version, and by the labels that matter.

        The labels are written as on a metrics page, so a result is like ``{"1.4": {'{code="500"}': 3}}``.
        """
        sums: Counter[tuple[str, str | None, tuple[str, ...], _Labels]] = Counter()
        for track, _, sampled_at, counts in increases:
            kept = {label: track.labels.get(label, "") for label in self._labels}
            if not track.bounds:  # a 4xx may be in a label that no setting tests
                kept |= labels_with_4xx(track.labels)
            kept_labels = tuple(kept.items())
            if self._config.build_info:
                version = _version_at(builds.get(process_of(track.labels), []), sampled_at)
            else:
                version = track.labels.get(self._config.version_label or "", "")
            # A histogram has a count for each bound. A counter has a single count, whose bound is None here.
            for bound, count in zip(track.bounds or (None,), counts, strict=True):
                if count or bound:  # a histogram needs all its buckets, even those that did not grow
                    sums[version, bound, track.bounds, kept_labels] += count
        by_version: dict[str, dict[str, int]] = {}
        for (version, bound, bounds, kept_labels), count in sums.items():
            labels = dict(kept_labels)
            if bound:  # the label __bounds__ keeps apart histograms with different bounds, which cannot be added
                labels |= {"le": bound, "__bounds__": " ".join(bounds)}
            by_version.setdefault(version, {})[_format_labels(labels)] = count
        return by_version

    def _adapt_to_size(self, counters: int, series: int) -> None:
        """Choose how to read durations and how often to ask, by how many series the counter and the response have."""
        if self._config.duration and counters > RAW_DURATIONS_SERIES_MAX:
            self.durations.begin()
        self._reads_buckets = not self.durations.has_begun
        interval = min(series / SERIES_PER_SECOND, QUERY_INTERVAL_MAX_SECONDS)
        self.limits = replace(_LIMITS, interval_seconds=interval if counters > RAW_DURATIONS_SERIES_MAX else 0.0)


class SummedDurations:
    """The scrape target for a large service's histogram, which Prometheus sums over consecutive periods."""

    headers = _HEADERS
    limits = replace(_LIMITS, interval_seconds=WINDOW_SECONDS / 3)

    def __init__(
        self,
        counters: ServiceCounters,
        target: ScrapeTarget,
        builder: ReadingBuilder,
        tracker: SeriesTracker,
        replica_labels: Collection[str],
    ) -> None:
        self.target = target.model_copy(update={"name": durations_target_name(target.name)})
        self._observer = Observer(target.name, target.zone)
        self._config, self._builder, self._tracker, self._replica_labels = counters, builder, tracker, replica_labels
        self._version_label = counters.version_label or ("version" if counters.build_info else "")
        self._period_end = 0
        """The end of the next period to sum, by Prometheus' clock. It is 0 until summing begins."""

    @property
    def has_begun(self) -> bool:
        """True once the histogram is being summed."""
        return self._period_end > 0

    def begin(self) -> None:
        """Sum the histogram from the newest counted sample on, unless that has begun already."""
        self._period_end = self._period_end or ceil(self._tracker.newest) + WINDOW_SECONDS

    @property
    def urls(self) -> list[str]:
        """The URL of the query for the next period, or none while there is no settled period."""
        if not self.has_begun or self._tracker.newest < self._period_end + SETTLE_SECONDS:
            return []
        labels = list(filter(None, (*_meaningful_labels(self._config), self._version_label)))
        query = prometheus_query.summed_buckets_query(self._config, WINDOW_SECONDS, labels, self._replica_labels)
        return [prometheus_query.query_url(self.target.url, query, self._period_end)]

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return the period's durations. A partial sum is not used: the period is requested again."""
        response = parse_response(text)
        if response.warning:
            return ScrapeResult(problem="partial_response", detail=response.warning)
        by_version: dict[str, dict[str, int]] = {}
        for series in response.data.result:
            if "le" in series.metric and series.value and 0 <= series.last_value < inf:
                counts = by_version.setdefault(series.metric.get(self._version_label, ""), {})
                counts[_format_labels(series.metric)] = round(series.last_value)
        oldest_end = int(self._tracker.newest) - BACKLOG_MAX_SECONDS
        sampling = Sampling(self._observer, int(at), WINDOW_SECONDS)
        readings = self._builder.readings(by_version, sampling) if self._period_end >= oldest_end else ()

        def commit() -> None:
            self._period_end = max(self._period_end, oldest_end) + WINDOW_SECONDS

        bounds = _bounds_of(response.data.result)
        warning = histogram_problem(self._config, bounds)
        bound_ms = slow_bound_ms(self._config, bounds)
        return ScrapeResult(by_part=readings, warning=warning, slow_bound_ms=bound_ms, commit=commit)


class PrometheusSurvey(ServiceReader):
    """Reads the latest values from Prometheus once, to check the settings."""

    limits = _LIMITS

    def __init__(
        self, counters: ServiceCounters, target: ScrapeTarget, parts: ServiceParts, replica_labels: Collection[str] = ()
    ) -> None:
        super().__init__(counters, target, parts)
        self._replica_labels = replica_labels

    @property
    def urls(self) -> list[str]:
        """The URLs of the queries for the latest values."""
        queries = [prometheus_query.survey_query(self._config)]
        if self._config.errors:
            queries.append(prometheus_query.latest_query(self._config.errors))
        queries += prometheus_query.websocket_selectors(self._config)
        return [prometheus_query.query_url(self.target.url, query) for query in queries]

    def parse(self, text: str) -> ProcessSnapshot:
        """Return the latest values of all processes as if they were one page."""
        response = parse_response(text)
        counters, errors = counters_and_errors(response, self._config)
        buckets = response.named(bucket_sample_name(self._config.duration))
        is_incomplete = not counters or (self._config.duration and not buckets)
        if is_incomplete and (native := _native_histogram_problem(response)):
            raise NotMetricsError(native)
        counters = one_of_each_pair(counters, self._replica_labels)
        errors = one_of_each_pair(errors, self._replica_labels)
        values = _latest_values(counters)
        values |= {with_errors_label(sample, errors[0].name): value for sample, value in _latest_values(errors).items()}
        websockets = WebSockets(response)
        ended = {
            with_errors_label(_format_labels(series.metric), series.name): websockets.ended(series.metric)
            for series in filter(websockets.are_known, errors)
        }
        return ProcessSnapshot(
            start_labels="", counters=values, buckets=_latest_values(buckets), timestamps={}, ended_websockets=ended
        )


def _leave_out(
    unwanted: Iterable[QuerySeries], counters: Iterable[QuerySeries], increases: Iterable[Increase]
) -> tuple[list[QuerySeries], list[Increase]]:
    """Return the counters and the increases of all other series."""
    left_out = {frozenset(series.metric.items()) for series in unwanted}
    return (
        [series for series in counters if frozenset(series.metric.items()) not in left_out],
        [increase for increase in increases if frozenset(increase.track.labels.items()) not in left_out],
    )


def _clock_correction(newest_sample_at: float, now: float) -> float:
    """Return the seconds to add to Prometheus' times, so that a wrong clock cannot make failures too old to page."""
    age = now - newest_sample_at
    return 0.0 if 0 <= age <= LATE_SECONDS_MAX else age


def _bounds_of(buckets: Iterable[QuerySeries]) -> set[float]:
    return {parse_number(series.metric.get("le", "inf")) for series in buckets}


def _native_histogram_problem(response: QueryResponse) -> str:
    for series in response.data.result:
        if series.is_native_histogram:
            return (
                f"{series.name} is a native histogram, which cannot be read; "
                "set always_scrape_classic_histograms: true in Prometheus' scrape configuration"
            )
    return ""


def _latest_values(all_series: Iterable[QuerySeries]) -> dict[str, float]:
    return {_format_labels(series.metric): series.last_value for series in all_series}


def _meaningful_labels(config: ServiceCounters) -> list[str]:
    """Return the labels that decide a request's part and outcome."""
    matchers = matchers_in(config.bad, config.excluded)
    return sorted({matcher.label for matcher in matchers} | ({config.part} if config.part else set()))


def _builds(build_infos: Iterable[QuerySeries], label: str) -> _Builds:
    builds: dict[Process, list[tuple[float, str]]] = {}
    for series in build_infos:
        samples = [(at, series.metric.get(label, "")) for at, value in series.values if value > 0]
        builds.setdefault(process_of(series.metric), []).extend(samples)
    return {process: sorted(samples) for process, samples in builds.items() if samples}


def _version_at(builds: list[tuple[float, str]], at: float) -> str:
    return next((version for built_at, version in reversed(builds) if built_at <= at), "")


def _with_known_build(tracks: list[Track], builds: _Builds) -> list[Track]:
    """Leave out the recent samples whose build info has not arrived yet. They may be a new version's first failures."""
    if not builds:
        return tracks
    overdue = max((track.last_at for track in tracks), default=0.0) - REPLICA_SKEW_SECONDS
    known = []
    for track in tracks:
        until = inf
        if process_builds := builds.get(process_of(track.labels)):
            last_build_at, _ = process_builds[-1]
            until = max(last_build_at, overdue)  # older samples do not wait any longer
        if track.last_at <= until:
            known.append(track)
        elif samples := [sample for sample in track.samples if sample[0] <= until]:
            known.append(track._replace(samples=samples))
    return known


def _format_labels(labels: Mapping[str, str]) -> str:
    """Format labels as on a metrics page, without the metric's name."""
    return "{" + ",".join([f'{name}="{_escape(labels[name])}"' for name in sorted(labels) if name != "__name__"]) + "}"


def _escape(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
