"""The period interval by interval and day by day (pure)."""

from collections.abc import Iterable

from cfa.reports.figures import DayLine, IntervalLine
from cfa.reports.fold import Fold
from cfa.reports.period import Period

WORST_INTERVALS = 12


def days(fold: Fold, period: Period) -> Iterable[DayLine]:
    """Of the region and of each service: what its customers had, day by day."""
    begun = [day for day in period.days() if day.start < fold.starts.stop]
    for key, by_start in sorted(fold.scopes.items()):
        vantage, kind, scope, level = key
        if kind not in ("region", "service"):
            continue
        excluded = fold.excluded_of(key)
        for day in begun:
            counted = [start for start in day.starts_until(fold.starts.stop) if start not in excluded]
            rows = [by_start[start] for start in counted if start in by_start]
            good, bad = sum(one.good for one in rows), sum(one.bad for one in rows)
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


def timeline(fold: Fold) -> Iterable[IntervalLine]:
    """The region, interval by interval."""
    for (vantage, kind, _, level), by_start in sorted(fold.scopes.items()):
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
                version=fold.versions[vantage, start],
            )


def worst(lines: tuple[IntervalLine, ...]) -> tuple[IntervalLine, ...]:
    """The intervals in which the largest share failed."""
    failing = [one for one in lines if one.bad]
    failing.sort(key=lambda one: (-one.bad / (one.good + one.bad), -one.bad, one.start, one.vantage))
    return tuple(failing[:WORST_INTERVALS])
