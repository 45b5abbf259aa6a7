"""Build the report's time series: availability per five-minute interval and per day (pure).

There is a separate series for each source, that is, for each vantage (canaries, customers or servers) and level (single
attempts, or calls with their retries).
"""

from collections.abc import Iterable

from cfa.reports.aggregate import IntervalAggregator
from cfa.reports.model import DayLine, IntervalLine
from cfa.reports.period import Period

WORST_INTERVALS = 12


def daily_lines(aggregator: IntervalAggregator, period: Period) -> Iterable[DayLine]:
    """Yield the daily availability of the region and of each service, counting timeouts and the like as failures."""
    started_days = [day for day in period.days() if day.start < aggregator.starts.stop]
    for key, by_start in sorted(aggregator.scopes.items()):
        vantage, kind, scope, level = key
        if kind not in ("region", "service"):
            continue
        excluded = aggregator.excluded_starts_of(key)
        for day in started_days:
            counted = [start for start in day.starts_until(aggregator.starts.stop) if start not in excluded]
            rows = [by_start[start] for start in counted if start in by_start]
            good, bad = sum(counts.good for counts in rows), sum(counts.bad for counts in rows)
            yield DayLine(
                vantage=vantage,
                level=level,
                scope_kind=kind,
                scope=scope,
                day=day.name,
                good=good,
                bad=bad,
                ratio=good / (good + bad) if good + bad else None,
                coverage=len(rows) / len(counted) if counted else 0.0,
            )


def interval_lines(aggregator: IntervalAggregator) -> Iterable[IntervalLine]:
    """Yield the region's counts for each interval and source."""
    for (vantage, kind, _, level), by_start in sorted(aggregator.scopes.items()):
        if kind != "region":
            continue
        for start, counts in sorted(by_start.items()):
            yield IntervalLine(
                vantage=vantage,
                level=level,
                start=start,
                processed=counts.processed,
                errors=counts.errors,
                attempted=counts.attempted,
                good=counts.good,
                bad=counts.bad,
                excluded=counts.excluded,
                version=aggregator.versions[vantage, start],
            )


def worst_intervals(lines: tuple[IntervalLine, ...]) -> tuple[IntervalLine, ...]:
    """Return the intervals with the highest failure ratio."""
    failing = [line for line in lines if line.bad]
    failing.sort(key=lambda line: (-line.bad / (line.good + line.bad), -line.bad, line.start, line.vantage))
    return tuple(failing[:WORST_INTERVALS])
