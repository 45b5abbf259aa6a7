"""Turn the increases of a service's counters into ledger readings, whether a page or a Prometheus showed them (pure).

The configured label matchers sort requests into successes, failures and excluded requests. One label may also split
them by part, such as a route. A *sample* is identified by its labels as text, such as ``{code="500"}``.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from collector.config.scrape import ServiceCounters
from collector.ingest.refusals import sums_by_status
from collector.ingest.shape import COUNT_MAX
from collector.scrape.error_counter import Unmatched, undivided, without_errors
from collector.scrape.latency import is_countable, to_ledger_buckets, unit_ms
from collector.scrape.metrics_page import without_bound
from collector.scrape.observers import Observer
from collector.scrape.parts import ServiceParts
from collector.scrape.statuses import commonest
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.traffic import SOURCE_BY_NAME
from fivenines_core.wire.versions import VersionLimiter


class Sampling(NamedTuple):
    """The observer of a count, and the time that it covers: the ``covered_seconds`` up to the second ``at``."""

    observer: Observer
    at: int
    covered_seconds: int
    instance: str = ""
    """The process that has counted, if it is read through a Prometheus."""


class ReadingBuilder:
    """Builds the readings of one server, or of one Prometheus."""

    def __init__(self, counters: ServiceCounters, parts: ServiceParts) -> None:
        self._config, self._parts = counters, parts
        self._versions = VersionLimiter()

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

    def merge_error_counter(
        self, readings: tuple[PartReadings, ...], unmatched: Unmatched, *, errors_lack_the_part: bool
    ) -> tuple[tuple[PartReadings, ...], Unmatched]:
        """Make the counters ``total`` and ``errors`` agree. Also return the errors that are not in ``total`` yet."""
        # Errors without a part would make every part look flawless, so all requests then count as ``other``.
        if errors_lack_the_part:
            readings = tuple(map(undivided, readings))
        # Without ``bad``, the errors are among the requests of total, which have all counted as good so far.
        return (readings, unmatched) if self._config.bad else without_errors(readings, unmatched)

    def _by_part(self, increases: Mapping[str, int], sampling: Sampling, version: str | None) -> PartReadings:
        """Sum the increases of one software version by part and outcome.

        A *refusal* is a 4xx that does not count as failed. ``refused_successes`` are those that count as good.
        """
        counts: defaultdict[Outcome, dict[str, int]] = defaultdict(dict)
        statuses: defaultdict[str, dict[str, int]] = defaultdict(dict)
        refusals: defaultdict[str, dict[str, int]] = defaultdict(dict)
        refused_successes: dict[str, int] = {}
        histograms: defaultdict[tuple[str, str], Counter[float]] = defaultdict(Counter)
        # By bound, because the counter and each bucket of the histogram count the same requests.
        possible_probes: Counter[float | None] = Counter()
        meaning_of = self._parts.meaning_of
        for sample, increase in increases.items():
            meaning = meaning_of(sample)
            if meaning.is_beyond_limit:
                self._parts.overflowed += 1
            if meaning.may_be_a_probe:
                possible_probes[meaning.bound] += increase
            if meaning.bound is None:  # a counter, and not a histogram's bucket
                by_part = counts[meaning.outcome]
                count = by_part.get(meaning.part, 0) + increase
                by_part[meaning.part] = min(COUNT_MAX, count)
                if meaning.status:
                    failed = statuses[meaning.status]
                    failed[meaning.part] = min(failed.get(meaning.part, 0) + increase, COUNT_MAX)
                if meaning.refusal:
                    of_status = refusals[meaning.refusal]
                    of_status[meaning.part] = min(of_status.get(meaning.part, 0) + increase, COUNT_MAX)
                    if meaning.outcome is Outcome.SUCCESS:
                        refused = refused_successes.get(meaning.part, 0) + increase
                        refused_successes[meaning.part] = min(refused, COUNT_MAX)
            elif meaning.outcome is Outcome.SUCCESS:
                histograms[meaning.part, without_bound(sample)][meaning.bound] += increase
        return PartReadings(
            series=Series(
                source=SOURCE_BY_NAME[self._config.counted_by],
                host=sampling.observer.host,
                zone=sampling.observer.zone,
                operation=OperationClass.CHECK,
                resource=self._config.service,
                software_version=version,
            ),
            at=sampling.at,
            counts=dict(counts),
            latency=self._latencies(histograms),
            statuses=commonest(statuses),
            refusals=sums_by_status(refusals),
            refusals_by_part=commonest(refusals),
            refused_successes=refused_successes,
            has_overflowed=self._parts.overflowed > 0,
            instance=sampling.instance,
            covered_seconds=sampling.covered_seconds,
            probes_max=max(possible_probes.values(), default=0) if self._parts.probed_paths else None,
        )

    def _latencies(self, histograms: Mapping[tuple[str, str], Mapping[float, int]]) -> dict[str, tuple[int, ...]]:
        """Sum histograms, which are given by part and labels, into the ledger's buckets of each part."""
        by_part: defaultdict[str, list[tuple[int, ...]]] = defaultdict(list)
        for (part, _), by_bound in histograms.items():
            if any(by_bound.values()) and is_countable(by_bound) and (unit := unit_ms(self._config, by_bound)):
                by_bound_ms = {bound * unit: count for bound, count in by_bound.items()}
                by_part[part].append(to_ledger_buckets(by_bound_ms, self._config.slow_ms))
        return {part: tuple(map(sum, zip(*rows, strict=True))) for part, rows in by_part.items()}
