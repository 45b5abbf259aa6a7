"""Compute the report's longer-range statistics: totals per name, recent weeks, error budget, slowest hour (pure).

These need coarser sums over a longer time than the five-minute counts of :mod:`cfa.reports.figures.aggregate`. The input is
read in chunks from the ledger, and the sums are kept per ``ScopeKey``.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.reports.figures.aggregate import IntervalAggregator, ScopeKey
from cfa.reports.figures.locations import LocationSums
from cfa.reports.figures.strip import merge_runs
from cfa.reports.figures.trend_counts import TrendCounts
from cfa.reports.model.period import Period
from cfa.reports.model.report import AvailabilityFigure, IntervalRun, ScopeSummary, TotalLine, source_name, source_rank
from cfa.reports.model.sla import verdict_from_counts
from cfa.reports.model.trend_model import DEFAULT_WEEKS
from cfa.services.budget import full_budget_remaining
from cfa.statistics.counting import bad_outcomes, is_counted
from cfa.statistics.objective import budget_remaining
from fivenines_core.model.resources import WHOLE_STORE, is_check, service_of_key
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Outcome
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.totals import Totals

BUDGET_SECONDS = 30 * 86400
WEEKS = 4
SUMMARISED_KINDS = ("service", "store", "region")
# The last latency bucket has no upper bound, so twice the highest bound stands in for it.
_BOUNDS_MS = np.array([*LATENCY_BOUNDS_MS, 2 * LATENCY_BOUNDS_MS[-1]])

type ObjectiveOf = Callable[[str, str], float]


class TimeBins:
    """Request counts summed into time bins, whose boundaries are ``edges``. Only the given scope ``kinds`` are kept."""

    def __init__(self, edges: Iterable[int], *kinds: str) -> None:
        self.edges = sorted(set(edges))
        self._kinds = kinds
        self.sums: dict[ScopeKey, Ints] = {}
        """Each scope's counts, indexed by bin and then by outcome or latency bucket."""

    def add(self, totals: Totals, *, stands_alone: bool = False) -> None:
        """Add a chunk of the ledger, skipping the same rows as :class:`IntervalAggregator`.

        The same requests usually arrive twice: summed by cell (a zone and a check), and summed by resource. So that
        none counts twice, the region takes only the former, and the store only the latter. A chunk ``stands_alone`` if
        its time was read in just one of these ways. It then counts for both.
        """
        if not len(totals.key) or totals.start.max() < self.edges[0]:
            return
        keyed_scopes = list(self._scopes(totals, stands_alone))
        # The rows are first summed by ledger key and bin. Each key's sums are then added to every scope that it is in.
        # Only the keys that are in some scope get a position in ``sums``, which is indexed by [kind of count, position,
        # bin]. The other keys have the position -1.
        numbers = np.unique([number for number, _ in keyed_scopes]).astype(np.int64)
        positions = np.full(len(totals.keys), -1)
        positions[numbers] = np.arange(len(numbers))
        bin_indexes = np.searchsorted(self.edges, totals.start, side="right") - 1
        rows = (bin_indexes >= 0) & (bin_indexes < len(self.edges) - 1) & (positions[totals.key] >= 0)
        if not rows.any():
            return
        # A year has thousands of hourly bins, of which a chunk touches few.
        first = bin_indexes[rows].min()
        stop = bin_indexes[rows].max() + 1
        sums = np.zeros((len(totals.counts), len(numbers), stop - first), dtype=np.int64)
        # ``add.at`` is fast only in one dimension, so each row's position and bin are combined into one index.
        flat_indexes = positions[totals.key[rows]] * (stop - first) + bin_indexes[rows] - first
        for column, counts in zip(sums, totals.counts, strict=True):
            if counts.any():
                np.add.at(column.reshape(-1), flat_indexes, counts[rows])
        for number, scope in keyed_scopes:
            if (scope_sums := sums[:, positions[number]].T).any():
                if scope not in self.sums:
                    self.sums[scope] = np.zeros((len(self.edges) - 1, len(totals.counts)), dtype=np.int64)
                self.sums[scope][first:stop] += scope_sums

    def _scopes(self, totals: Totals, stands_alone: bool) -> Iterator[tuple[int, ScopeKey]]:
        """Yield (index in ``totals.keys``, scope) for each scope that a ledger key counts towards."""
        is_region = stands_alone or totals.kind == "cells"
        has_store = stands_alone or totals.kind == "tables"
        for number, key in enumerate(totals.keys):
            if not is_counted(key):
                continue
            service = service_of_key(key)
            # This is the key's name in each kind of scope, or None if it is in no such scope. The region's name is "".
            names = {"region": "" if is_region else None, "service": service}
            if has_store and not service and not is_check(key.operation):
                names["store"] = WHOLE_STORE
            if key.resource and key.resource != service:
                names["part" if service else "table"] = key.resource
            for kind in self._kinds:
                if (name := names.get(kind)) is not None:
                    yield number, ScopeKey(key.source.value, kind, name, key.level.value)

    def good_and_bad(self, key: ScopeKey, start: int, end: int) -> tuple[int, int]:
        """Return the good and bad counts between two edges."""
        if key not in self.sums:
            return 0, 0
        between = self.sums[key][self.edges.index(start) : self.edges.index(end)]
        counts = dict(zip(OUTCOMES, between.sum(axis=0).tolist(), strict=True))
        return counts[Outcome.SUCCESS], sum(counts[outcome] for outcome in bad_outcomes(key.source))


class ReportBins:
    """The time bins of one report.

    ``period_totals`` has one bin for the whole period. ``recent`` has bins for the last four weeks and the 30-day
    error budget, from ``since`` onwards. ``hours`` has a latency histogram for each hour. ``trends`` reaches further back.
    ``locations`` has the period's probes by service and location.
    """

    def __init__(self, period: Period, until: int) -> None:
        self.period = period
        self.until = until
        self.weeks = Period.week_of(max(period.start, until - 1), period.zone).weeks(WEEKS)
        self.since = until - BUDGET_SECONDS
        self.period_totals = TimeBins((period.start, until), "service", "part", "table")
        self.recent = TimeBins((self.since, *(week.start for week in self.weeks), until), *SUMMARISED_KINDS)
        self.hours = TimeBins((*range(period.start, until, 3600), until), "service")
        self.trends = TrendCounts(until, DEFAULT_WEEKS, period.zone)
        self.locations = LocationSums(range(period.start, until, INTERVAL_SECONDS))

    def add(self, *chunks: Totals) -> None:
        """Add ledger sums of any kind to the bins that use them."""
        for chunk in chunks:
            if chunk.kind == "latency":
                self.hours.add(chunk)
            else:
                self.period_totals.add(chunk)
                self.recent.add(chunk)
            if chunk.kind == "tables":
                self.trends.add(chunk)

    def add_earlier(self, totals: Totals) -> None:
        """Add sums from before the period, either by resource or by cell."""
        self.recent.add(totals, stands_alone=True)
        self.trends.add(totals)

    @property
    def has_services(self) -> bool:
        """True if counts of any service have been added."""
        return any(key.kind == "service" for key in self.period_totals.sums)


def worst_first(line: AvailabilityFigure | TotalLine) -> tuple[int, float, str]:
    """Return a sort key: missed objectives first, then unobserved ones, each by the fraction of error budget spent."""
    rank = ("breach", "unobserved", "not_enough_evidence", "ok").index(line.verdict)
    return rank, -line.bad / max(line.n, 1) / max(1 - line.objective, 1e-12), line.scope


def total_lines(bins: ReportBins, objective_of: ObjectiveOf, services: Iterable[str]) -> tuple[TotalLine, ...]:
    """Return a line for each name and source, worst first. Each of ``services`` gets one even without requests."""
    unseen = set(services) - {key.scope for key in bins.period_totals.sums if key.kind == "service"}
    without_counts = [ScopeKey("canary", "service", name, "attempt") for name in unseen]
    lines = []
    for key in (*sorted(bins.period_totals.sums), *without_counts):
        good, bad = bins.period_totals.good_and_bad(key, bins.period.start, bins.until)
        objective = objective_of(key.kind, key.scope)
        lines.append(
            TotalLine(
                vantage=key.source,
                level=key.level,
                scope_kind=key.kind,
                scope=key.scope,
                n=good + bad,
                bad=bad,
                ratio=good / (good + bad) if good + bad else None,
                objective=objective,
                verdict=verdict_from_counts(good, bad, objective),
            )
        )
    return tuple(sorted(lines, key=worst_first))


def build_summaries(
    aggregator: IntervalAggregator,
    bins: ReportBins,
    objective_of: ObjectiveOf,
    budgets: Mapping[str, float],
    slow: Mapping[str, SlowObjective],
) -> Iterator[ScopeSummary]:
    """Yield the summary of the region, the store and each service in ``aggregator``, from its preferred source.

    ``budgets`` holds the failed probes that the store and each service are allowed in 30 days.
    """
    keys = [key for key in aggregator.scopes if key.kind in SUMMARISED_KINDS]
    # The preferred source is sorted last, so that it replaces the others in the dictionary below.
    keys.sort(key=lambda key: -source_rank(source_name(key.source, key.level)))
    preferred = {(key.kind, key.scope): key for key in keys}
    for (kind, scope), key in sorted(preferred.items()):
        weeks = {week.name: bins.recent.good_and_bad(key, week.start, min(week.end, bins.until)) for week in bins.weeks}
        month_good, month_bad = bins.recent.good_and_bad(key, bins.since, bins.until)
        allowed = 1 - objective_of(kind, scope)
        hours = bins.hours.sums.get(key, np.zeros((1, len(_BOUNDS_MS)), dtype=np.int64))
        # The slowest hour has the highest mean latency. Each response counts with the upper bound of its bucket.
        slowest = int(np.argmax(hours @ _BOUNDS_MS / np.maximum(hours.sum(axis=1), 1)))
        budget = budgets.get(scope) if (key.source, key.level) == ("canary", "attempt") else None
        bounds = latency_bounds(slow[scope].limit_ms if scope in slow else None)
        yield ScopeSummary(
            vantage=key.source,
            level=key.level,
            scope_kind=kind,
            scope=scope,
            budget_left=budget_remaining(month_good, month_bad, allowed) if allowed else None,
            full_budget_left=full_budget_remaining(month_bad, budget) if budget else None,
            weeks={name: good / (good + bad) if good + bad else None for name, (good, bad) in weeks.items()},
            runs=_runs(aggregator, key),
            slowest_hour=bins.hours.edges[slowest] if hours.any() else None,
            slowest_p99_ms=_p99_ms(hours[slowest], bounds),
            p99_ms=_p99_ms(hours.sum(axis=0), bounds),
        )


def _runs(aggregator: IntervalAggregator, key: ScopeKey) -> tuple[IntervalRun, ...]:
    counts = aggregator.scopes[key].by_interval()
    due = aggregator.due(counts.has_data)
    starts = aggregator.starts[: int(due.sum())]
    return merge_runs(starts, counts.good[due], counts.bad[due], aggregator.excluded_intervals_of(key)[due])


def _p99_ms(buckets: Ints, bounds: tuple[float, ...]) -> float | None:
    """Return the upper bound of the 99th percentile's bucket; None without data, or if it lies above all bounds."""
    index = int(np.searchsorted(buckets.cumsum() * 100, buckets.sum() * 99))
    return bounds[index] if buckets.any() and index < len(bounds) else None
