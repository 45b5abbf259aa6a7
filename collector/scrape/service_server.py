"""Interpret the request counters of a user's own service, from its metrics page (pure).

The configured label matchers sort requests into successes, failures and excluded requests. One label may also split
them by component, such as a route. The results are readings (counts per label set and second) for the ledger, the
collector's database.
"""

from collections import Counter
from collections.abc import Mapping
from functools import partial

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import match_all, parse_matchers, parse_selector
from collector.ingest.shape import COUNT_MAX
from collector.scrape import deltas, metrics_page
from collector.scrape.exposition import ScrapedPage, labels_of
from collector.scrape.latency import to_ledger_buckets
from collector.scrape.metrics_page import parse_number
from collector.scrape.parts import ServiceComponents
from collector.scrape.processes import ProcessSnapshot, ProcessTracker
from collector.scrape.server import PAGE_LIMITS, ScrapeResult
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Reading, Series
from fivenines_core.wire.versions import VersionLimiter


class ServiceServer:
    """A scrape target of a user's service, which turns its counters into ledger readings."""

    limits = PAGE_LIMITS

    def __init__(self, counters: ServiceCounters, target: ScrapeTarget, components: ServiceComponents) -> None:
        self.target = target
        self._config, self._components = counters, components
        self._counter_name, self._total_matchers = parse_selector(counters.total)
        self._bad_matchers, self._excluded_matchers = (
            parse_matchers(counters.bad),
            parse_matchers(counters.excluded or ""),
        )
        self._unit_ms = 1.0 if (counters.duration or "").endswith(("_milliseconds", "_ms")) else 1000.0
        self._processes = ProcessTracker()
        self._versions = VersionLimiter()

    @property
    def url(self) -> str:
        """The URL of the metrics page."""
        return self.target.url

    @property
    def headers(self) -> Mapping[str, str]:
        """Headers that request the older text format. OpenMetrics is longer and adds nothing that is counted."""
        return {"Accept": "text/plain;version=0.0.4,*/*;q=0.1", "Accept-Encoding": "gzip"}

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return each component's increase since the last scrape, or a problem if the counter or a label is missing."""
        processes = self._parse_processes(text)
        commit = partial(self._processes.commit, processes, at)
        samples = [sample for process in processes for sample in process.counters]
        if not samples and not metrics_page.is_idle(text, self._counter_name):
            return ScrapeResult(problem="no_such_counter", detail=self._config.total, commit=commit)
        if samples and (missing := self.missing_labels(samples)):
            return ScrapeResult(problem="no_such_label", detail=", ".join(missing), commit=commit)
        return ScrapeResult(readings=self.readings(self._increases_by_version(processes), at), commit=commit)

    def readings(self, increases_by_version: Mapping[str, Mapping[str, int]], at: float) -> tuple[Reading, ...]:
        """Convert the increases of counters and buckets, by software version and label set, to ledger readings."""
        has_versions = self._config.build_info or self._config.version_label
        admitted: dict[str | None, Counter[str]] = {}
        for reported, increases in increases_by_version.items():
            admitted.setdefault(self._versions.admit(reported, at) if has_versions else None, Counter()).update(
                increases
            )
        readings: list[Reading] = []
        for version, increases in admitted.items():
            latencies = self._latencies(increases, version)
            counts: dict[Series, dict[Outcome, int]] = {series: {} for series in latencies if any(latencies[series])}
            readings += deltas.to_readings(counts | self._counts_by_series(increases, version), at, latencies)
        return tuple(readings)

    def _increases_by_version(self, processes: list[ProcessSnapshot]) -> Mapping[str, Counter[str]]:
        """Return the counters' increases, grouped by software version."""
        build_info, label = self._config.build_info, self._config.version_label
        if not build_info and not label:
            return {"": self._processes.increases(processes)}
        by_version: dict[str, Counter[str]] = {}
        for process in processes:
            for sample, increase in self._processes.increases([process]).items():
                version = labels_of(process.build if build_info else sample).get(label or "version", "")
                by_version.setdefault(version, Counter())[sample] += increase
        return by_version

    def total(self, text: str) -> dict[Series, dict[Outcome, int]]:
        """Return each component's counts since its processes started."""
        counted: Counter[str] = Counter()
        for process in self._parse_processes(text):
            counted.update(deltas.increases(ScrapedPage(), ScrapedPage(counters=process.counters)))
        return self._counts_by_series(counted)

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

    def has_histogram(self, text: str) -> bool:
        """Return True if the response contains the duration histogram."""
        return any(process.buckets for process in self._parse_processes(text))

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

    def _counts_by_series(
        self, increases: Mapping[str, int], version: str | None = None
    ) -> dict[Series, dict[Outcome, int]]:
        """Group increases by component and outcome."""
        by_series: dict[Series, dict[Outcome, int]] = {}
        for sample, increase in increases.items():
            labels = labels_of(sample)
            table = None if "le" in labels else self._components.table(labels)
            if table is not None:
                counts = by_series.setdefault(self._series(table, version), {})
                outcome = self._outcome(labels)
                counts[outcome] = min(counts.get(outcome, 0) + increase, COUNT_MAX)
        return by_series

    def _latencies(self, increases: Mapping[str, int], version: str | None) -> dict[Series, tuple[int, ...]]:
        """Return the latency histogram of each component's successful requests."""
        by_series: dict[Series, Counter[float]] = {}
        for sample, increase in increases.items():
            labels = labels_of(sample)
            if (
                "le" in labels
                and self._outcome(labels) is Outcome.SUCCESS
                and (table := self._components.table(labels))
            ):
                bound = parse_number(labels["le"]) * self._unit_ms
                by_series.setdefault(self._series(table, version), Counter())[bound] += increase
        return {series: to_ledger_buckets(by_bound) for series, by_bound in by_series.items()}

    def _outcome(self, labels: Mapping[str, str]) -> Outcome:
        if self._excluded_matchers and match_all(self._excluded_matchers, labels):
            return Outcome.CUSTOMER_FAULT
        return Outcome.SERVER_FAULT if match_all(self._bad_matchers, labels) else Outcome.SUCCESS

    def _series(self, table: str, version: str | None) -> Series:
        return Series(
            vantage=Vantage.SERVER,
            host=self.target.name,
            zone=self.target.zone,
            operation=OperationClass.CHECK,
            table=table,
            software_version=version,
        )
