"""Build the report's time series: availability per five-minute interval and per day (pure).

There is a separate series for each source (canaries, customers or servers) and each level (single attempts, or calls
with their retries).
"""

from collections.abc import Iterable

import numpy as np

from cfa.reports.figures.aggregate import IntervalAggregator
from cfa.reports.model.period import Period
from cfa.reports.model.report import DayLine, IntervalLine

WORST_INTERVALS = 12


def daily_lines(aggregator: IntervalAggregator, period: Period) -> Iterable[DayLine]:
    """Yield the daily availability of the region, the store and each service. Timeouts and the like are failures."""
    started_days = [day for day in period.days() if day.start < aggregator.starts.stop]
    starts = np.array(aggregator.starts)
    for key in sorted(aggregator.scopes):
        source, kind, scope, level = key
        if kind not in ("region", "store", "service"):
            continue
        counts = aggregator.scopes[key].by_interval()
        is_counted = aggregator.due(counts.has_data) & ~aggregator.excluded_intervals_of(key)
        for day in started_days:
            counted = np.flatnonzero(is_counted & (starts >= day.start) & (starts < day.end))
            good, bad = int(counts.good[counted].sum()), int(counts.bad[counted].sum())
            yield DayLine(
                vantage=source,
                level=level,
                scope_kind=kind,
                scope=scope,
                day=day.name,
                good=good,
                bad=bad,
                ratio=good / (good + bad) if good + bad else None,
                coverage=int(counts.has_data[counted].sum()) / len(counted) if len(counted) else 0.0,
            )


def interval_lines(aggregator: IntervalAggregator) -> Iterable[IntervalLine]:
    """Yield the region's counts for each interval and source."""
    for key in sorted(key for key in aggregator.scopes if key.kind == "region"):
        source, _, _, level = key
        counts = aggregator.scopes[key].by_interval()
        versions = aggregator.versions(source)
        for index in np.flatnonzero(counts.has_data).tolist():
            good, bad, excluded = int(counts.good[index]), int(counts.bad[index]), int(counts.excluded[index])
            yield IntervalLine(
                vantage=source,
                level=level,
                start=aggregator.starts[index],
                processed=int(counts.processed[index]),
                errors=int(counts.errors[index]),
                attempted=good + bad + excluded,
                good=good,
                bad=bad,
                excluded=excluded,
                version=int(versions[index]),
            )


def worst_intervals(lines: tuple[IntervalLine, ...]) -> tuple[IntervalLine, ...]:
    """Return the intervals with the highest failure ratio."""
    failing = [line for line in lines if line.bad]
    failing.sort(key=lambda line: (-line.bad / (line.good + line.bad), -line.bad, line.start, line.vantage))
    return tuple(failing[:WORST_INTERVALS])
