"""Interpret the request counters of a user's own service, from its metrics page (pure).

The configured label matchers sort requests into successes, failures and excluded requests. One label may also split
them by component, such as a route. The results are readings (counts per label set and second) for the ledger, the
collector's database.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import match_all, parse_matchers, parse_selector
from collector.ingest.shape import COUNT_MAX
from collector.scrape import deltas, metrics_page
from collector.scrape.exposition import NotMetricsError, ScrapedPage, labels_of
from collector.scrape.latency import histogram_problem, is_countable, to_ledger_buckets, unit_ms
from collector.scrape.metrics_page import bound_of, without_bound
from collector.scrape.observers import Observer
from collector.scrape.parts import ServiceComponents
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.replicas import INDISTINCT, Replicas
from collector.scrape.server import PAGE_LIMITS, ScrapeResult
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Reading, Series, seconds_covered
from fivenines_core.wire.versions import VersionLimiter

_VANTAGES = {"servers": Vantage.SERVER, "clients": Vantage.CUSTOMER}


class Sampling(NamedTuple):
    """The observer of a count, and the time that it covers: the ``covered_seconds`` up to the second ``at``."""

    observer: Observer
    at: int
    covered_seconds: int


class ServiceServer:
    """A scrape target of a user's service, which turns its counters into ledger readings."""

    limits = PAGE_LIMITS

    def __init__(self, counters: ServiceCounters, target: ScrapeTarget, components: ServiceComponents) -> None:
        self.target = target
        self.observer = Observer(target.name, target.zone)
        self._config, self._components = counters, components
        self._counter_name, self._total_matchers = parse_selector(counters.total)
        self._bad_matchers, self._excluded_matchers = (
            parse_matchers(counters.bad),
            parse_matchers(counters.excluded or ""),
        )
        self._replicas = Replicas()
        self._versions = VersionLimiter()

    @property
    def url(self) -> str:
        """The URL of the metrics page."""
        return self.target.url

    @property
    def headers(self) -> Mapping[str, str]:
        """Headers that request the older text format, since OpenMetrics is longer and adds nothing that is counted.

        Each page gets a new connection, because many load balancers choose a replica only once per connection.
        """
        return {"Accept": "text/plain;version=0.0.4,*/*;q=0.1", "Accept-Encoding": "gzip", "Connection": "close"}

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return each component's increase since the last scrape, or a problem if the counter or a label is missing."""
        (process,) = self._parse_processes(text)
        result = self._count(process, text, at)
        if self._replicas.is_in_doubt(process):
            return replace(result, confirm=partial(self._confirm, process, text, at))
        return result

    def _confirm(self, process: ProcessSnapshot, text: str, at: float, later_texts: Sequence[str]) -> ScrapeResult:
        """Count a page in the light of those that were fetched right after it."""
        burst = [process]
        for later in later_texts:
            with suppress(NotMetricsError):
                burst += self._parse_processes(later)
        self._replicas.learn(burst, at)
        return self._count(process, text, at)

    def _count(self, process: ProcessSnapshot, text: str, at: float) -> ScrapeResult:
        commit = partial(self._replicas.commit, process, at)
        if self._replicas.is_indistinct(process):
            detail = (
                "several processes respond, with the same process_start_time_seconds, none, or one that keeps changing"
            )
            return ScrapeResult(problem=INDISTINCT, detail=detail, commit=commit)
        if not process.counters and not metrics_page.is_idle(text, self._counter_name):
            return ScrapeResult(problem="no_such_counter", detail=self._config.total, commit=commit)
        if process.counters and (missing := self.missing_labels(list(process.counters))):
            return ScrapeResult(problem="no_such_label", detail=", ".join(missing), commit=commit)
        since = self._replicas.counted_since(process, at)
        sampling = Sampling(self.observer, int(at), seconds_covered(since, at))
        return ScrapeResult(
            readings=self.readings(self._increases_by_version(process, at), sampling),
            warning=histogram_problem(self._config, set(map(bound_of, process.buckets))) if process.counters else "",
            commit=commit,
        )

    def readings(
        self, increases_by_version: Mapping[str, Mapping[str, int]], sampling: Sampling
    ) -> tuple[Reading, ...]:
        """Convert the increases of counters and buckets, by software version and label set, to ledger readings."""
        has_versions = self._config.build_info or self._config.version_label
        admitted: dict[str | None, Counter[str]] = {}
        for reported, increases in increases_by_version.items():
            version = self._versions.admit(reported, sampling.at) if has_versions else None
            admitted.setdefault(version, Counter()).update(increases)
        readings: list[Reading] = []
        for version, increases in admitted.items():
            latencies = self._latencies(increases)
            counts = self._counts_by_table(increases)
            timed_tables = [table for table, buckets in latencies.items() if any(buckets)]
            readings += (
                Reading(
                    series=self._series(sampling.observer, table, version),
                    at=sampling.at,
                    counts=counts.get(table, {}),
                    latency=latencies.get(table, ()),
                    covered_seconds=sampling.covered_seconds,
                )
                for table in dict.fromkeys([*timed_tables, *counts])
            )
        return tuple(readings)

    def _increases_by_version(self, process: ProcessSnapshot, at: float) -> Mapping[str, Mapping[str, int]]:
        """Return the counters' increases, grouped by software version. A histogram that grew has all its buckets."""
        increases = self._replicas.increases(process, at)
        grown = {without_bound(sample) for sample in increases if sample in process.buckets}
        increases = {bucket: 0 for bucket in process.buckets if without_bound(bucket) in grown} | increases
        build_info, label = self._config.build_info, self._config.version_label
        if not build_info and not label:
            return {"": increases}
        by_version: dict[str, dict[str, int]] = {}
        for sample, increase in increases.items():
            version = labels_of(process.build if build_info else sample).get(label or "version", "")
            by_version.setdefault(version, {})[sample] = increase
        return by_version

    def total(self, text: str) -> dict[str, dict[Outcome, int]]:
        """Return each component's counts since its processes started."""
        counted: Counter[str] = Counter()
        for process in self._parse_processes(text):
            counted.update(deltas.increases(ScrapedPage(), ScrapedPage(counters=process.counters)))
        return self._counts_by_table(counted)

    def labels(self, text: str) -> list[str]:
        """Return the names of the counter's labels."""
        return sorted(
            {
                label
                for process in self._parse_processes(text)
                for sample in process.counters
                for label in labels_of(sample)
            }
        )

    def buckets(self, text: str) -> list[str]:
        """Return the label sets of the duration histogram's buckets."""
        return [bucket for process in self._parse_processes(text) for bucket in process.buckets]

    def _parse_processes(self, text: str) -> list[ProcessSnapshot]:
        """Parse the response into processes, with only the samples that the ``total`` selector matches."""
        process = metrics_page.read(text, self._counter_name, self._config.duration, self._config.build_info)
        return [
            process._replace(
                counters=self._filter_samples(process.counters), buckets=self._filter_samples(process.buckets)
            )
        ]

    def _filter_samples(self, samples: dict[str, float]) -> dict[str, float]:
        if not self._total_matchers:
            return samples
        return {
            sample: value for sample, value in samples.items() if match_all(self._total_matchers, labels_of(sample))
        }

    def missing_labels(self, samples: list[str]) -> list[str]:
        """Return the labels that are needed to identify components or failures but that no sample has.

        Labels in negative matchers are not required: with ``error!=""``, only failures may have the label.
        """
        needed = {
            matcher.label
            for matcher in (*self._bad_matchers, *self._excluded_matchers)
            if not matcher.operator.startswith("!")
        }
        needed |= {self._config.part} if self._config.part else set()
        return sorted(
            label
            for label in needed
            if not any(f'{{{label}="' in sample or f',{label}="' in sample for sample in samples)
        )

    def _counts_by_table(self, increases: Mapping[str, int]) -> dict[str, dict[Outcome, int]]:
        """Group increases by component and outcome."""
        by_table: dict[str, dict[Outcome, int]] = {}
        for sample, increase in increases.items():
            labels = labels_of(sample)
            if "le" not in labels:
                counts = by_table.setdefault(self._components.table(labels), {})
                outcome = self._outcome(labels)
                counts[outcome] = min(counts.get(outcome, 0) + increase, COUNT_MAX)
        return by_table

    def _latencies(self, increases: Mapping[str, int]) -> dict[str, tuple[int, ...]]:
        """Return the latency histogram of each component's successful requests."""
        histograms: dict[tuple[str, str], Counter[float]] = {}
        for sample, increase in increases.items():
            labels = labels_of(sample)
            if "le" in labels and self._outcome(labels) is Outcome.SUCCESS:
                table = self._components.table(labels)
                histograms.setdefault((table, without_bound(sample)), Counter())[bound_of(sample)] += increase
        by_table: dict[str, list[tuple[int, ...]]] = {}
        for (table, _), by_bound in histograms.items():
            if is_countable(by_bound) and (unit := unit_ms(self._config, by_bound)):
                buckets = to_ledger_buckets({bound * unit: count for bound, count in by_bound.items()})
                by_table.setdefault(table, []).append(buckets)
        return {table: tuple(map(sum, zip(*rows, strict=True))) for table, rows in by_table.items()}

    def _outcome(self, labels: Mapping[str, str]) -> Outcome:
        if self._excluded_matchers and match_all(self._excluded_matchers, labels):
            return Outcome.CUSTOMER_FAULT
        return Outcome.SERVER_FAULT if match_all(self._bad_matchers, labels) else Outcome.SUCCESS

    def _series(self, observer: Observer, table: str, version: str | None) -> Series:
        return Series(
            vantage=_VANTAGES[self._config.counted_by],
            host=observer.host,
            zone=observer.zone,
            operation=OperationClass.CHECK,
            table=table,
            software_version=version,
        )
