"""Measure the open failures of one source, for the report to the alert (pure)."""

from collections.abc import Mapping
from typing import NamedTuple

from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.findings.level import level_of, shown_time
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import WHOLE, SeriesKind, TrafficFailure, TrafficSeries
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.shares import share_of
from fivenines_core.model.spans import Span
from fivenines_core.wire.traffic import TrafficSource


class Judged:
    """Some failures of one source, by part, with the tick that has judged them."""

    def __init__(
        self,
        name: TrafficSource,
        source: SourceTraffic,
        tick: Tick,
        failures: Mapping[str, OpenFailure],
        kind: SeriesKind = "requests",
    ) -> None:
        self.name = name
        self.source = source
        self.tick = tick
        self.failures = failures
        self.kind = kind
        tracked = source.tracked
        # A part that is only suspected still counts in the whole.
        own_failures = [part for part in failures if part not in tracked.suspects]
        self.in_whole = tracked.in_whole(tick.table) & ~tracked.history.mask(own_failures)
        self._everything = tick.table.together()
        # The whole lacks the failed requests of muted parts, so their other requests must not dilute it.
        self._unmuted = tick.table.together(~tracked.history.mask(tracked.muted))

    def counts_of(self, part: str) -> CountTable:
        """Return the counts of a part, or of the whole."""
        return self.source.tracked.counts_of(part, self.tick.table, self.in_whole)

    def measure(self, part: str) -> TrafficFailure:
        """Return what the source knows of a failure by itself."""
        tick = self.tick
        failure = self.failures[part]
        counts = self.counts_of(part)
        at_its_end = tick.aligned(counts, failure.failed_by)
        shown = shown_time(failure, at_its_end, tick)
        sums = at_its_end.between(*shown)
        all_requests = tick.aligned(self._unmuted if part == WHOLE else self._everything, failure.failed_by)
        lateness = _lateness(failure, tick)
        return TrafficFailure(
            series=TrafficSeries(self.name, part, self.kind),
            is_due=failure.is_due,
            noticed_at=max(failure.found_at, failure.due_at),
            first_count=failure.first_count,
            last_count=failure.last_count,
            fraction_of_first=_failing_fraction(failure.first_count, failure, counts, tick),
            fraction_of_last=_failing_fraction(failure.last_count, failure, counts, tick),
            failed_requests=round(failure.counted.failed),
            requests=round(failure.counted.requests),
            traced_to=failure.traced_to,
            onset_seconds=0.0 if part == WHOLE else _onset_seconds(failure, counts, tick.sample_seconds),
            worked_at=failure.worked_at,
            down_by=failure.down_by,
            sample_seconds=tick.sample_seconds,
            limit=failure.limit,
            level=level_of(failure, counts, tick),
            shown_time=shown,
            share=float(sums.share or failure.counted.share),
            share_of_all=float(share_of(sums.failed, all_requests.between(*shown).requests)),
            least_late_seconds=lateness.of_end,
            most_late_seconds=lateness.of_start,
            missing_share=failure.missing_share,
            has_failed_in_tick=failure.failed_at == tick.at,
            is_failing=failure.is_failing,
            is_stale=self.source.is_stale(tick.at),
        )


def _failing_fraction(edge: Span, failure: OpenFailure, counts: CountTable, tick: Tick) -> float:
    """Return how much of its first or its latest count a failure has probably lasted.

    Suppose that a server could not be read for three minutes, in which a third of its requests failed. If all fail
    afterwards, the failure began a minute before the end of that count. Of an ordinary count, half is taken.
    """
    since, until = edge
    is_long = until - since > 2 * max(tick.sample_seconds, TICK_SECONDS)
    if not is_long or failure.first_count == failure.last_count:
        return 0.5
    times = (failure.first_count, (failure.began_by, failure.failed_by), failure.last_count)
    full_share = max(counts.between(*time).share for time in times)
    return float(counts.between(since, until).share / full_share) if full_share else 0.5


class _Lateness(NamedTuple):
    """The seconds by which a failure ends earlier by its writers' own times, and by which it may begin earlier."""

    of_end: float = 0.0
    of_start: float = 0.0


def _lateness(failure: OpenFailure, tick: Tick) -> _Lateness:
    """Undo the move of late writers' counts to the present, and return what that does to a failure's times."""
    writers = tick.writers.by_name
    moved_seconds = {name: writers[name].moved_seconds for name in failure.writers if name in writers}
    if not moved_seconds:
        return _Lateness()
    # ``failure.writers`` has the start of each writer's latest failing count, after the move.
    moved_end = max(failure.writers.values())
    own_end = max(failure.writers[name] - seconds for name, seconds in moved_seconds.items())
    return _Lateness(of_end=moved_end - own_end, of_start=max(moved_seconds.values()))


def _onset_seconds(failure: OpenFailure, counts: CountTable, sample_seconds: float) -> float:
    """Return the length of the sample before ``traced_to`` if it has failures too, and otherwise zero."""
    is_before = (failure.traced_to - sample_seconds < counts.until) & (counts.until <= failure.traced_to)
    return sample_seconds if counts.rows(is_before).total().share > failure.healthy_share else 0.0
