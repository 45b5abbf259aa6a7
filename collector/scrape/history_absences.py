"""Find the times in which a process may have had requests that its samples cannot show (pure).

Such an *absence* lies before the first sample of a process, after its last one, or in a hole before a restart. Mostly
the process did not exist then. It did if Prometheus has tried to scrape it and failed, and that time is *unscraped*.
"""

from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from collector.scrape.history_increases import estimated_starts
from collector.scrape.history_samples import SeriesSamples, by_process, scrape_times
from collector.scrape.series_tracker import Process
from fivenines_core.model.spans import Span, clip, intersect, union
from fivenines_core.wire.interval import INTERVAL_SECONDS

HOLE_SECONDS_MAX = 30 * 86_400
"""How far from its samples a process is sought."""
UNSCRAPED_SECONDS_MIN = 3 * INTERVAL_SECONDS
"""Scrapes fail for a few minutes in many deployments and reboots, while the process serves nobody."""


class Absences:
    """Follows one reading of the history, from its newest range to its oldest, which begins at ``since``."""

    def __init__(self, since: float) -> None:
        self._since = since
        self._until = 0.0
        self._in_later_ranges: set[Process] = set()

    def of_range(self, all_series: Sequence[SeriesSamples], span: Span) -> dict[Process, list[Span]]:
        """Return the long absences that the next range shows. They may reach beyond it."""
        since, until = span
        self._until = max(self._until, until)
        absences = {}
        for process, counters in by_process(all_series).items():
            inside = clip(union(self._of_process(process, counters, since)), self._since, self._until)
            if long := _long(inside):
                absences[process] = long
            self._in_later_ranges.add(process)
        return absences

    def _of_process(self, process: Process, counters: Sequence[SeriesSamples], since: float) -> Iterator[Span]:
        times = scrape_times(counters)
        first_at = float(times[0])
        last_at = float(times[-1])
        if first_at > since:
            yield first_at - HOLE_SECONDS_MAX, first_at
        if process not in self._in_later_ranges:
            yield last_at, last_at + HOLE_SECONDS_MAX
        # After a long hole, a restarted process may have higher counts than before. So no fall is needed to suspect one.
        for index in np.flatnonzero(np.diff(times) > UNSCRAPED_SECONDS_MIN):
            before, after = times[index : index + 2].tolist()
            yield before, estimated_starts(counters, times, [after])[after]


def unscraped(absences: Sequence[Span], failed_at: Iterable[float]) -> list[Span]:
    """Return the long times of absences in which scrapes have failed, as seen once in each interval."""
    half = INTERVAL_SECONDS / 2
    failing = union((at - half, at + half) for at in failed_at)
    return _long(intersect(absences, failing))


def _long(spans: Iterable[Span]) -> list[Span]:
    return [(start, end) for start, end in spans if end - start >= UNSCRAPED_SECONDS_MIN]
