"""Count the requests of a user's own service, by comparing each metrics page of a server with the one before (pure).

A *sample* is identified here by its labels as text, such as ``{code="500"}``. A snapshot's ``counters`` hold the samples
of the setting ``total``, and those of the optional second counter ``errors``. :mod:`collector.scrape.replicas` keeps the
baselines with which they are compared, and :mod:`collector.scrape.reading_builder` turns their increases into readings.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import parse_selector
from collector.scrape import deltas
from collector.scrape.checkpoint import Checkpoint, without_stored
from collector.scrape.error_counter import Unmatched, has_errors_label
from collector.scrape.exposition import NotMetricsError, ScrapedPage, labels_of
from collector.scrape.latency import histogram_problem, slow_bound_ms
from collector.scrape.lead_fields import CLIENT, SERVER, VERSION, ZONE
from collector.scrape.metrics_page import PageReader, bound_of, declared_type, without_bound
from collector.scrape.observers import Observer
from collector.scrape.parts import ServiceParts
from collector.scrape.process_doubts import doubts_about_changes
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.reader import PAGE_LIMITS, FetchLimits, GrownSeries, Growth, ScrapeResult
from collector.scrape.reading_builder import ReadingBuilder, Sampling
from collector.scrape.replicas import INDISTINCT
from collector.scrape.roster import Server, server_name, shown_name
from collector.scrape.sample_times import Period, periods_by_sample
from collector.scrape.survey import Survey, survey
from collector.scrape.websockets import doubts_about_websockets, values_without_websockets
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import COVERED_SECONDS_MAX, PartReadings, seconds_covered

PARTS_PER_SECOND = 1000
"""For every so many parts, a page may be one MiB larger, and is expected to take one second to write."""
TIMEOUT_SECONDS = 10.0
"""An overloaded server is slow to write its page too, and that is when its counts matter most."""


class Scrape(NamedTuple):
    """A server's response at the time ``at``: its ``text``, and the selected samples of it in ``snapshot``."""

    snapshot: ProcessSnapshot
    text: str
    at: float


class _Carryover(NamedTuple):
    """What is in the ledger already, and must be subtracted from the coming counts so that no request counts twice."""

    unmatched_errors: Unmatched
    """The failures from the counter ``errors`` whose requests have yet to appear in ``total``."""
    stored_since_checkpoint: PartReadings | None
    """The counts that the last run stored after its checkpoint."""


class ServiceReader:
    """The reader of one server of a user's service, which turns its counters into ledger readings."""

    def __init__(
        self, counters: ServiceCounters, target: ScrapeTarget, parts: ServiceParts, server: Server | None = None
    ) -> None:
        """``server`` is the one to read of those behind the target's host name."""
        self.target = target
        self.server = server or Server()
        self.observer = Observer(server_name(target.name, self.server.number), target.zone)
        self.last_snapshot: ProcessSnapshot | None = None
        self._config, self._parts = counters, parts
        self._page_reader = PageReader(counters)
        self._replicas = self.server.replicas
        self._builder = ReadingBuilder(counters, parts)
        self._carryover = _Carryover(unmatched_errors={}, stored_since_checkpoint=None)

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
        self._carryover = self._carryover._replace(stored_since_checkpoint=stored_since)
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
        scrape = Scrape(self.parse(text), text, at)
        self.last_snapshot = scrape.snapshot
        result = self._count(scrape)
        if self._replicas.is_in_doubt(scrape.snapshot):
            return replace(result, confirm=partial(self._confirm, scrape))
        return result

    def _confirm(self, scrape: Scrape, later_texts: Sequence[str]) -> ScrapeResult:
        """Count a page, after learning from those fetched right after it whether several replicas share the address."""
        burst = [scrape.snapshot]
        for later in later_texts:
            with suppress(NotMetricsError):
                burst.append(self.parse(later))
        self._replicas.learn(burst, scrape.at)
        return self._count(scrape)

    def _count(self, scrape: Scrape) -> ScrapeResult:
        """Return a page's new requests. The baseline and the carryover change only when the result is committed."""
        checked = self._check(scrape)
        if checked.problem:
            return replace(checked, commit=partial(self._replicas.commit, scrape.snapshot, scrape.at))
        counted = Period(self._replicas.counted_since(scrape.snapshot, scrape.at), scrape.at)
        increases = self._increases(scrape.snapshot, scrape.at)
        stored = self._carryover.stored_since_checkpoint if self._replicas.is_resumed(scrape.snapshot) else None
        if stored:
            by_part, carryover = self._since_checkpoint(scrape.snapshot, increases, counted, stored)
        else:
            by_part, carryover = self._since_last_page(scrape.snapshot, increases, counted)
        return ScrapeResult(
            by_part=by_part,
            counted=(counted.since, counted.until),
            warning=checked.warning,
            slow_bound_ms=checked.slow_bound_ms,
            commit=partial(self._commit, scrape, carryover),
            survey=partial(self.survey, scrape),
            growth=None if stored else partial(self._growth, scrape.snapshot, increases),
        )

    def _check(self, scrape: Scrape) -> ScrapeResult:
        """Return a result without counts: the problem that keeps the page from being counted, or else any warning."""
        if self._replicas.is_indistinct(scrape.snapshot):
            return ScrapeResult(
                problem=INDISTINCT,
                detail="several processes respond, with the same process_start_time_seconds, "
                "none, or one that keeps changing",
            )
        if of_total := self._samples_of_total(scrape.snapshot):
            if missing := self.missing_labels(of_total):
                return ScrapeResult(problem="no_such_label", detail=", ".join(missing))
            bounds = set(map(bound_of, scrape.snapshot.buckets))
            return ScrapeResult(
                warning=histogram_problem(self._config, bounds), slow_bound_ms=slow_bound_ms(self._config, bounds)
            )
        # If total counts only responses, it is absent for as long as every request ends in an error.
        has_only_errors = self._config.bad and any(scrape.snapshot.counters.values())
        if has_only_errors or self._page_reader.is_idle(scrape.text):
            return ScrapeResult()
        return ScrapeResult(problem="no_such_counter", detail=self._config.total)

    def _since_last_page(
        self, snapshot: ProcessSnapshot, increases: Mapping[str, int], counted: Period
    ) -> tuple[tuple[PartReadings, ...], _Carryover]:
        """Return the readings of an ordinary page, and what is left to subtract after them."""
        periods = periods_by_sample(self._replicas.last_timestamps(snapshot), snapshot.timestamps, counted)
        by_part, unmatched = self._dated_readings(snapshot, increases, counted, periods)
        return by_part, _Carryover(unmatched, self._carryover.stored_since_checkpoint)

    def _since_checkpoint(
        self, snapshot: ProcessSnapshot, increases: Mapping[str, int], counted: Period, stored: PartReadings
    ) -> tuple[tuple[PartReadings, ...], _Carryover]:
        """Return the same for the first page after the collector's restart, of whose increases some are ``stored``."""
        unstored = Period(max(counted.since, stored.at), counted.until)
        # The samples' own timestamps are not used, since the checkpoint's are older than what was stored after it.
        by_part, unmatched = self._dated_readings(snapshot, increases, unstored, periods={})
        by_part, stored_left = without_stored(by_part, stored)
        return by_part, _Carryover(unmatched, stored_left)

    def _commit(self, scrape: Scrape, carryover: _Carryover) -> None:
        self._replicas.commit(scrape.snapshot, scrape.at)
        self._carryover = carryover

    def _growth(self, snapshot: ProcessSnapshot, increases: Mapping[str, int]) -> Growth:
        """Return the new requests of each series with all its labels and its writer, in which leads are sought."""
        role = SERVER if self._config.counted_by == "servers" else CLIENT
        target = self.target.name.removeprefix(f"{self._config.service}/").removeprefix("clients/")
        writer = (
            (role, shown_name(target, self.server)),
            (ZONE, self.target.zone),
            (VERSION, self._built_version(snapshot)),
        )
        series = [
            GrownSeries(sample, writer, self._parts.meaning_of(sample), requests)
            for sample, requests in increases.items()
            if sample in snapshot.counters
        ]
        return Growth(series, self._samples_of_total(snapshot), self._do_errors_lack_the_part(snapshot))

    def _built_version(self, snapshot: ProcessSnapshot) -> str:
        """Return the version in the metric ``build_info``, which is empty without that setting."""
        label = self._config.version_label or "version"
        return labels_of(snapshot.build).get(label, "") if self._config.build_info else ""

    def _samples_of_total(self, snapshot: ProcessSnapshot) -> Collection[str]:
        if not self._config.errors:
            return snapshot.counters
        return [sample for sample in snapshot.counters if not has_errors_label(sample)]

    def _do_errors_lack_the_part(self, snapshot: ProcessSnapshot) -> bool:
        if not self._config.errors or not self._config.part:
            return False
        errors = list(filter(has_errors_label, snapshot.counters))
        return bool(errors) and not _has_label(errors, self._config.part)

    def _dated_readings(
        self, snapshot: ProcessSnapshot, increases: Mapping[str, int], scraped: Period, periods: Mapping[str, Period]
    ) -> tuple[tuple[PartReadings, ...], Unmatched]:
        """Return a page's readings, oldest first, and the errors that are unmatched after them.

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
            readings += self._builder.readings(self._by_version(snapshot, by_sampling[sampling]), sampling)
        return self._builder.merge_error_counter(
            tuple(readings),
            self._carryover.unmatched_errors,
            errors_lack_the_part=self._do_errors_lack_the_part(snapshot),
        )

    def _sampling(self, period: Period) -> Sampling:
        return Sampling(self.observer, int(period.until), seconds_covered(*period))

    def _increases(self, snapshot: ProcessSnapshot, at: float) -> dict[str, int]:
        """Return the samples' increases. A histogram that grew has all its buckets."""
        increases = self._replicas.increases(snapshot, at)
        grown = {without_bound(bucket) for bucket in snapshot.buckets if bucket in increases}
        return {bucket: 0 for bucket in snapshot.buckets if without_bound(bucket) in grown} | increases

    def _by_version(self, snapshot: ProcessSnapshot, increases: Mapping[str, int]) -> Mapping[str, Mapping[str, int]]:
        """Group increases by software version."""
        if not increases:
            return {}
        if self._config.build_info or not self._config.version_label:  # the whole page has one version
            return {self._built_version(snapshot): increases}
        by_version: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for sample, increase in increases.items():
            by_version[self._parts.meaning_of(sample).version][sample] = increase
        return by_version

    def total(self, snapshot: ProcessSnapshot) -> dict[str, dict[Outcome, int]]:
        """Return each part's counts since the process started."""
        # Compared with an empty page, each counter's whole value is its increase.
        counted = deltas.increases(ScrapedPage(), ScrapedPage(counters=values_without_websockets(snapshot)))
        any_time = Sampling(self.observer, at=0, covered_seconds=1)
        by_part, _ = self._builder.merge_error_counter(
            self._builder.readings({"": counted}, any_time),
            unmatched={},
            errors_lack_the_part=self._do_errors_lack_the_part(snapshot),
        )
        return {reading.series.resource: reading.counts for parts in by_part for reading in parts.readings()}

    def survey(self, scrape: Scrape) -> Survey:
        """Judge the settings by a page."""
        samples = ((labels_of(sample), value) for sample, value in values_without_websockets(scrape.snapshot).items())
        name, _ = parse_selector(self._config.total)
        found = survey(self._config, samples, declared_type(name, scrape.text))
        changes = doubts_about_changes(self._replicas.series_returned_at, scrape.at)
        return found.with_doubts(doubts_about_websockets(self._config, scrape.snapshot)).with_doubts(changes)

    def labels(self, snapshot: ProcessSnapshot) -> list[str]:
        """Return the names of the counter's labels."""
        return sorted({label for sample in self._samples_of_total(snapshot) for label in labels_of(sample)})

    def parse(self, text: str) -> ProcessSnapshot:
        """Parse the response, with only the samples that the settings select."""
        return self._page_reader.read(text)

    def missing_labels(self, samples: Collection[str]) -> list[str]:
        """Return the labels that are needed to identify parts or failures but that no sample has."""
        return self._parts.rules.missing_labels(partial(_has_label, samples))


def _has_label(samples: Collection[str], label: str) -> bool:
    return any(f'{{{label}="' in sample or f',{label}="' in sample for sample in samples)
