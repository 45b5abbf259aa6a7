"""Interpret the request counters of a user's own service, from its metrics page (pure).

The configured label matchers sort requests into successes, failures and excluded requests. One label may also split
them by part, such as a route.

A *sample* is identified here by its labels as text, such as ``{code="500"}``. A parsed page is called ``process``,
since it shows one process at one moment. Its ``counters`` hold the samples of the setting ``total``, and those of the
optional second counter ``errors``. :mod:`collector.scrape.replicas` keeps the baselines with which it is compared.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import parse_selector
from collector.ingest.refusals import with_few_statuses
from collector.ingest.shape import COUNT_MAX
from collector.scrape import deltas
from collector.scrape.checkpoint import Checkpoint, without_stored
from collector.scrape.error_counter import Unmatched, has_errors_label, undivided, without_errors
from collector.scrape.exposition import NotMetricsError, ScrapedPage, labels_of
from collector.scrape.latency import histogram_problem, is_countable, to_ledger_buckets, unit_ms
from collector.scrape.lead_fields import CLIENT, SERVER, VERSION, ZONE
from collector.scrape.metrics_page import PageReader, bound_of, declared_type, without_bound
from collector.scrape.observers import Observer
from collector.scrape.parts import ServiceParts
from collector.scrape.process_doubts import doubts_about_changes
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.reader import PAGE_LIMITS, FetchLimits, GrownSeries, Growth, ScrapeResult
from collector.scrape.replicas import INDISTINCT
from collector.scrape.roster import Server, server_name, shown_name
from collector.scrape.sample_times import Period, periods_by_sample
from collector.scrape.statuses import commonest
from collector.scrape.survey import Survey, survey
from collector.scrape.websockets import doubts_about_websockets, values_without_websockets
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.series import COVERED_SECONDS_MAX, PartReadings, Series, seconds_covered
from fivenines_core.wire.traffic import SOURCE_BY_NAME
from fivenines_core.wire.versions import VersionLimiter

PARTS_PER_SECOND = 1000
"""For every so many parts, a page may be one MiB larger, and is expected to take one second to write."""
TIMEOUT_SECONDS = 10.0
"""An overloaded server is slow to write its page too, and that is when its counts matter most."""


class Sampling(NamedTuple):
    """The observer of a count, and the time that it covers: the ``covered_seconds`` up to the second ``at``."""

    observer: Observer
    at: int
    covered_seconds: int
    instance: str = ""
    """The process that has counted, if it is read through a Prometheus."""


class ServiceReader:
    """The reader of one server of a user's service, which turns its counters into ledger readings."""

    def __init__(
        self, counters: ServiceCounters, target: ScrapeTarget, parts: ServiceParts, server: Server | None = None
    ) -> None:
        """``server`` is the one to read of those behind the target's host name."""
        self.target = target
        self.server = server or Server()
        self.observer = Observer(server_name(target.name, self.server.number), target.zone)
        self.last_process: ProcessSnapshot | None = None
        self._config, self._parts = counters, parts
        self._page_reader = PageReader(counters)
        self._replicas = self.server.replicas
        self._unmatched: Unmatched = {}
        """The failures from the counter ``errors`` that have yet to be subtracted from ``total``."""
        self._versions = VersionLimiter()
        self._stored_since_checkpoint: PartReadings | None = None
        """The counts that the last run stored after its checkpoint. They are subtracted, so that none counts twice."""

    @property
    def identity(self) -> str:
        """The settings that decide what its counters mean."""
        config = self._config
        meaning = (config.total, config.bad, config.excluded, config.part, config.parts_max, config.duration)
        return repr((self.target.url, config.counted_by, *meaning, config.errors, config.part_pattern))

    def checkpoint(self, cursor: int) -> Checkpoint:
        """Return the baselines to save. ``cursor`` is the feed's latest position, up to which it has their counts."""
        return Checkpoint(cursor, self._replicas.saved())

    def resume(self, checkpoint: Checkpoint, stored_since: PartReadings | None, now: float) -> None:
        """Go on from a checkpoint, unless it is older than a count can cover, or the clock was set back.

        ``stored_since`` is the sum of the counts that the collector's last run stored after the checkpoint.
        """
        if stored_since and stored_since.has_overflowed:
            return  # a part that was stored as ``other`` may now have its own name, and would be counted twice
        self._stored_since_checkpoint = stored_since
        for replica in checkpoint.replicas:
            if 0 < now - replica.seen_at < COVERED_SECONDS_MAX:
                self._replicas.resume(replica)

    @property
    def limits(self) -> FetchLimits:
        """The usual limits, but wider ones for a page with thousands of parts, which takes its server seconds to write."""
        scale = self._config.parts_max / PARTS_PER_SECOND
        further_bytes = round(scale * 1024 * 1024) if scale >= 1 else 0
        return FetchLimits(bytes_max=PAGE_LIMITS.bytes_max + further_bytes, timeout_seconds=max(TIMEOUT_SECONDS, scale))

    @property
    def urls(self) -> list[str]:
        """The URL of the metrics page."""
        return [self.target.url]

    @property
    def headers(self) -> Mapping[str, str]:
        """Headers that request the older text format, since OpenMetrics is longer and adds nothing that is counted.

        Each page gets a new connection, because many load balancers choose a replica only once per connection.
        """
        return {"Accept": "text/plain;version=0.0.4,*/*;q=0.1", "Accept-Encoding": "gzip", "Connection": "close"}

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return each part's increase since the last scrape, or a problem if the counter or a label is missing."""
        process = self.parse(text)
        self.last_process = process
        result = self._count(process, text, at)
        if self._replicas.is_in_doubt(process):
            return replace(result, confirm=partial(self._confirm, process, text, at))
        return result

    def _confirm(self, process: ProcessSnapshot, text: str, at: float, later_texts: Sequence[str]) -> ScrapeResult:
        """Count a page, after learning from those fetched right after it whether several replicas share the address."""
        burst = [process]
        for later in later_texts:
            with suppress(NotMetricsError):
                burst.append(self.parse(later))
        self._replicas.learn(burst, at)
        return self._count(process, text, at)

    def _count(self, process: ProcessSnapshot, text: str, at: float) -> ScrapeResult:
        commit = partial(self._replicas.commit, process, at)
        if self._replicas.is_indistinct(process):
            detail = (
                "several processes respond, with the same process_start_time_seconds, none, or one that keeps changing"
            )
            return ScrapeResult(problem=INDISTINCT, detail=detail, commit=commit)
        of_total = self._samples_of_total(process)
        # If total counts only responses, it is absent for as long as every request ends in an error.
        has_only_errors = not of_total and self._config.bad and any(process.counters.values())
        if not (of_total or has_only_errors or self._page_reader.is_idle(text)):
            return ScrapeResult(problem="no_such_counter", detail=self._config.total, commit=commit)
        if of_total and (missing := self.missing_labels(of_total)):
            return ScrapeResult(problem="no_such_label", detail=", ".join(missing), commit=commit)
        since = self._replicas.counted_since(process, at)
        # After a restart, the first increase reaches back to the checkpoint, and some of it is in the ledger already.
        stored = self._stored_since_checkpoint if self._replicas.is_resumed(process) else None
        if stored:
            scraped = Period(max(since, stored.at), at)
            periods = {}  # the checkpoint's timestamps are older than what was stored after it
        else:
            scraped = Period(since, at)
            periods = periods_by_sample(self._replicas.last_timestamps(process), process.timestamps, scraped)
        increases = self._increases(process, at)
        by_part = self._dated_readings(process, increases, scraped, periods)
        # Errors without a part would make every part look flawless, so all requests then count as ``other``.
        if self._do_errors_lack_the_part(process):
            by_part = tuple(map(undivided, by_part))
        unmatched = self._unmatched
        if not self._config.bad:  # the errors are among the requests of total, which have all counted as good so far
            by_part, unmatched = without_errors(by_part, unmatched)
        stored_left = self._stored_since_checkpoint
        if stored:
            by_part, stored_left = without_stored(by_part, stored)
        return ScrapeResult(
            by_part=by_part,
            counted=(since, at),
            warning=histogram_problem(self._config, set(map(bound_of, process.buckets))) if of_total else "",
            commit=partial(self._commit_counted, process, at, stored_left, unmatched),
            survey=partial(self._survey_at, process, text, at),
            growth=None if stored else partial(self._growth, process, increases),
        )

    def _growth(self, process: ProcessSnapshot, increases: Mapping[str, int]) -> Growth:
        """Return the new requests of each series with all its labels and its writer, in which leads are sought."""
        role = SERVER if self._config.counted_by == "servers" else CLIENT
        target = self.target.name.removeprefix(f"{self._config.service}/").removeprefix("clients/")
        version = self._built_version(process) if self._config.build_info else ""
        writer = ((role, shown_name(target, self.server)), (ZONE, self.target.zone), (VERSION, version))
        series = [
            GrownSeries(sample, writer, self._parts.meaning_of(sample), requests)
            for sample, requests in increases.items()
            if sample in process.counters
        ]
        return Growth(series, self._samples_of_total(process), self._do_errors_lack_the_part(process))

    def _built_version(self, process: ProcessSnapshot) -> str:
        return labels_of(process.build).get(self._config.version_label or "version", "")

    def _samples_of_total(self, process: ProcessSnapshot) -> Collection[str]:
        if not self._config.errors:
            return process.counters
        return [sample for sample in process.counters if not has_errors_label(sample)]

    def _do_errors_lack_the_part(self, process: ProcessSnapshot) -> bool:
        if not self._config.errors or not self._config.part:
            return False
        errors = list(filter(has_errors_label, process.counters))
        return bool(errors) and not _has_label(errors, self._config.part)

    def _dated_readings(
        self, process: ProcessSnapshot, increases: Mapping[str, int], scraped: Period, periods: Mapping[str, Period]
    ) -> tuple[PartReadings, ...]:
        """Return a page's readings, oldest first.

        ``periods`` says when the samples grew that carry their own timestamps. All others grew in ``scraped``, the time
        between the scrapes.
        """
        undated = dict(increases)
        by_sampling: defaultdict[Sampling, dict[str, int]] = defaultdict(dict)
        for sample, period in periods.items():
            if sample in undated:
                by_sampling[self._sampling(period)][sample] = undated.pop(sample)
        by_sampling[self._sampling(scraped)].update(undated)
        readings: list[PartReadings] = []
        for sampling in sorted(by_sampling):
            readings += self.readings(self._by_version(process, by_sampling[sampling]), sampling)
        return tuple(readings)

    def _sampling(self, period: Period) -> Sampling:
        return Sampling(self.observer, int(period.until), seconds_covered(*period))

    def _commit_counted(
        self, process: ProcessSnapshot, at: float, stored_left: PartReadings | None, unmatched: Unmatched
    ) -> None:
        self._replicas.commit(process, at)
        self._stored_since_checkpoint = stored_left
        self._unmatched = unmatched

    def readings(
        self, increases_by_version: Mapping[str, Mapping[str, int]], sampling: Sampling
    ) -> tuple[PartReadings, ...]:
        """Convert the increases of counters and buckets, by software version and label set, to ledger readings."""
        has_versions = self._config.build_info or self._config.version_label
        admitted: dict[str | None, Counter[str]] = {}
        for reported, increases in increases_by_version.items():
            # The number of versions is limited, and those beyond the limit are counted together under None.
            version = self._versions.admit(reported, sampling.at) if has_versions else None
            admitted.setdefault(version, Counter()).update(increases)
        readings = [self._by_part(increases, sampling, version) for version, increases in admitted.items()]
        return tuple(parts for parts in readings if parts.counts or parts.latency)

    def _increases(self, process: ProcessSnapshot, at: float) -> dict[str, int]:
        """Return the samples' increases. A histogram that grew has all its buckets."""
        increases = self._replicas.increases(process, at)
        grown = {without_bound(bucket) for bucket in process.buckets if bucket in increases}
        return {bucket: 0 for bucket in process.buckets if without_bound(bucket) in grown} | increases

    def _by_version(self, process: ProcessSnapshot, increases: Mapping[str, int]) -> Mapping[str, Mapping[str, int]]:
        """Group increases by software version."""
        if not increases:
            return {}
        if self._config.build_info:
            return {self._built_version(process): increases}
        if not self._config.version_label:
            return {"": increases}
        by_version: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for sample, increase in increases.items():
            by_version[self._parts.meaning_of(sample).version][sample] = increase
        return by_version

    def total(self, process: ProcessSnapshot) -> dict[str, dict[Outcome, int]]:
        """Return each part's counts since the process started."""
        # Compared with an empty page, each counter's whole value is its increase.
        counted = deltas.increases(ScrapedPage(), ScrapedPage(counters=values_without_websockets(process)))
        any_time = Sampling(self.observer, at=0, covered_seconds=1)
        by_part: tuple[PartReadings, ...] = (self._by_part(counted, any_time, version=None),)
        if self._do_errors_lack_the_part(process):
            by_part = tuple(map(undivided, by_part))
        if not self._config.bad:
            by_part, _ = without_errors(by_part, {})
        return {reading.series.resource: reading.counts for parts in by_part for reading in parts.readings()}

    def survey(self, process: ProcessSnapshot, text: str) -> Survey:
        """Judge the settings by a parsed page."""
        samples = ((labels_of(sample), value) for sample, value in values_without_websockets(process).items())
        name, _ = parse_selector(self._config.total)
        found = survey(self._config, samples, declared_type(name, text))
        return found.with_doubts(doubts_about_websockets(self._config, process))

    def _survey_at(self, process: ProcessSnapshot, text: str, at: float) -> Survey:
        return self.survey(process, text).with_doubts(doubts_about_changes(self._replicas.series_returned_at, at))

    def labels(self, process: ProcessSnapshot) -> list[str]:
        """Return the names of the counter's labels."""
        return sorted({label for sample in self._samples_of_total(process) for label in labels_of(sample)})

    def parse(self, text: str) -> ProcessSnapshot:
        """Parse the response, with only the samples that the settings select."""
        return self._page_reader.read(text)

    def missing_labels(self, samples: Collection[str]) -> list[str]:
        """Return the labels that are needed to identify parts or failures but that no sample has."""
        return self._parts.rules.missing_labels(partial(_has_label, samples))

    def _by_part(self, increases: Mapping[str, int], sampling: Sampling, version: str | None) -> PartReadings:
        """Sum the increases of one software version by part and outcome.

        A *refusal* is a 4xx that does not count as failed. ``refused_successes`` are those that count as good.
        """
        counts: defaultdict[Outcome, dict[str, int]] = defaultdict(dict)
        statuses: defaultdict[str, dict[str, int]] = defaultdict(dict)
        refusals = Counter[str]()
        refused_successes: dict[str, int] = {}
        histograms: defaultdict[tuple[str, str], Counter[float]] = defaultdict(Counter)
        meaning_of = self._parts.meaning_of
        for sample, increase in increases.items():
            meaning = meaning_of(sample)
            if meaning.is_beyond_limit:
                self._parts.overflowed += 1
            if meaning.bound is None:  # a counter, and not a histogram's bucket
                by_part = counts[meaning.outcome]
                count = by_part.get(meaning.part, 0) + increase
                by_part[meaning.part] = min(COUNT_MAX, count)
                if meaning.status:
                    failed = statuses[meaning.status]
                    failed[meaning.part] = min(failed.get(meaning.part, 0) + increase, COUNT_MAX)
                if meaning.refusal:
                    refusals[meaning.refusal] += min(increase, COUNT_MAX)
                    if meaning.outcome is Outcome.SUCCESS:
                        refused = refused_successes.get(meaning.part, 0) + increase
                        refused_successes[meaning.part] = min(refused, COUNT_MAX)
            elif meaning.outcome is Outcome.SUCCESS:
                histograms[meaning.part, without_bound(sample)][meaning.bound] += increase
        return PartReadings(
            series=self._series(sampling.observer, version),
            at=sampling.at,
            counts=dict(counts),
            latency=self._latencies(histograms),
            statuses=commonest(statuses),
            refusals=with_few_statuses(refusals),
            refused_successes=refused_successes,
            has_overflowed=self._parts.overflowed > 0,
            instance=sampling.instance,
            covered_seconds=sampling.covered_seconds,
        )

    def _latencies(self, histograms: Mapping[tuple[str, str], Mapping[float, int]]) -> dict[str, tuple[int, ...]]:
        """Sum histograms, which are given by part and labels, into the ledger's buckets of each part."""
        by_part: defaultdict[str, list[tuple[int, ...]]] = defaultdict(list)
        for (part, _), by_bound in histograms.items():
            if any(by_bound.values()) and is_countable(by_bound) and (unit := unit_ms(self._config, by_bound)):
                by_part[part].append(to_ledger_buckets({bound * unit: count for bound, count in by_bound.items()}))
        return {part: tuple(map(sum, zip(*rows, strict=True))) for part, rows in by_part.items()}

    def _series(self, observer: Observer, version: str | None) -> Series:
        return Series(
            source=SOURCE_BY_NAME[self._config.counted_by],
            host=observer.host,
            zone=observer.zone,
            operation=OperationClass.CHECK,
            resource=self._config.service,
            software_version=version,
        )


def _has_label(samples: Collection[str], label: str) -> bool:
    return any(f'{{{label}="' in sample or f',{label}="' in sample for sample in samples)
