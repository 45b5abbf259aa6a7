"""Tell workers that respond in turn at one address from a process that restarts, by Prometheus' samples (pure).

Each worker has counters of its own, so the instance's counters fall and rise with every change of worker. A restart
begins at zero and then rises, whereas workers return to counters that were seen before. In doubt it is a restart,
because a crash loop must page. Where the program shows the time at which it started, there is no doubt.

A process's *main* counter is its largest, which says most about it.
"""

from bisect import bisect_left
from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise
from math import inf
from statistics import median
from typing import NamedTuple

from collector.scrape.series_tracker import (
    FIRST_VALUE,
    MISSED_SCRAPE_FACTOR,
    REPLICA_SKEW_SECONDS,
    SAME_SCRAPE_SECONDS,
    TIME,
    Sample,
)
from fivenines_core.model.spans import Span, union

SAMPLES_JUDGED = 32
"""So many scrapes are judged together."""
SMALL_COUNT = 100
"""A main counter that falls below this is always taken to have restarted."""
SAME_WORKER_SHARE = 0.05
"""Two values that differ by less than this share may be from the same worker."""
RETURNS_MIN = 4
"""Fewer returns to the values of other workers may be chance."""
RETURNS_PER_MISS = 4
"""Workers return just above an earlier value at least so many times as often as they land just below one."""

WAVER_SECONDS = 2.5
"""One process's start time may waver by this much."""
FORKED_SECONDS = 0.5
"""Workers that begin together have start times within this much of each other."""

type Counters = Collection[Sequence[Sample]]
"""The samples of each counter of one process."""


class _Step(NamedTuple):
    """A counter's change from one scrape to the next, whose sample has this ``position``."""

    position: int
    before: float
    after: float


def are_workers(counters: Counters) -> bool:
    """Return whether these samples of one process must be from several that respond in turn."""
    main = _main(counters)
    return _returns_to_distant_values(main) or (_dips_and_returns(main) and max(map(_deep_falls, counters)) > 1)


def are_workers_by_start(counters: Counters, starts: Sequence[Sample]) -> bool | None:
    """Return True if the start times show several workers, False if they show only restarts, and None if unclear.

    ``starts`` are the samples of the process's start time. A fall is a restart if that time moves forward with it.
    """
    if any(after < before - WAVER_SECONDS for (_, before), (_, after) in pairwise(starts)):
        return True  # a restart never leads to an earlier start time
    main = _main(counters)
    started_at = {at: start for at, start in starts}  # noqa: C416 -- ``dict`` does not accept their type
    restarts = 0
    falls_without_restart = []
    for (since, before), (at, after) in pairwise(main):
        if after < before and since in started_at and at in started_at:
            if started_at[at] - started_at[since] > FORKED_SECONDS:
                restarts += 1
            else:
                falls_without_restart.append((since, at, before - after))
    if not falls_without_restart:
        return False if restarts else None
    # A series that has expired falls too, but it misses a scrape. So only falls from one scrape to the next count.
    times = [at for at, _ in starts]
    depths = [depth for since, at, depth in falls_without_restart if times.index(at) - times.index(since) == 1]
    slight = _slight_fall(main)
    return True if sum(depth > slight for depth in depths) > 1 else None


def keeps_falling(counters: Counters) -> bool:
    """Return whether a process's counters have fallen again and again, for whatever reason."""
    return _deep_falls(_main(counters)) > 2


def times_of_workers(counters: Counters) -> list[Span]:
    """Return the times within a long history in which :func:`are_workers` holds."""
    main = _main(counters)
    spans = []
    # The judged times overlap, so that a run of falls lies whole in one of them.
    for start in range(0, len(main), SAMPLES_JUDGED // 4):
        judged = main[start : start + SAMPLES_JUDGED]
        if any(after < before for (_, before), (_, after) in pairwise(judged)):
            span = judged[0][TIME], judged[-1][TIME]
            if are_workers(_within(counters, span)):
                spans.append(span)
    return union(spans)


def _within(counters: Iterable[Sequence[Sample]], span: Span) -> Counters:
    since, until = span
    return [samples[bisect_left(samples, (since,)) : bisect_left(samples, (until, inf))] for samples in counters]


def _main(counters: Counters) -> Sequence[Sample]:
    return max(counters, key=lambda samples: max((value for _, value in samples), default=0.0))


def _steps(samples: Sequence[Sample]) -> list[_Step]:
    """Return the changes between consecutive scrapes. In a gap, the process may have been down, or the series expired."""
    seconds = [after[TIME] - before[TIME] for before, after in pairwise(samples)]
    longest = MISSED_SCRAPE_FACTOR * median(seconds or [0.0])
    return [
        _Step(position, samples[position - 1][FIRST_VALUE], samples[position][FIRST_VALUE])
        for position, length in enumerate(seconds, start=1)
        if SAME_SCRAPE_SECONDS / 2 < length <= longest
    ]


def _deep_falls(samples: Sequence[Sample]) -> int:
    """Return the number of falls that are too deep for two Prometheus servers of which one is slightly behind."""
    if len(samples) < 2:
        return 0
    slight = _slight_fall(samples)
    return sum(before - after > slight for (_, before), (_, after) in pairwise(samples))


def _slight_fall(samples: Sequence[Sample]) -> float:
    """Return how far one Prometheus server of a pair may be behind the other, at this counter's rate."""
    first_at, first = samples[0]
    last_at, last = samples[-1]
    per_second = max(0.0, last - first) / max(last_at - first_at, SAME_SCRAPE_SECONDS)
    return max(1.0, per_second * REPLICA_SKEW_SECONDS)


def _dips_and_returns(main: Sequence[Sample]) -> bool:
    """Recognise workers with similar counts, as in 5000, 4980, 5010.

    The counter falls, but stays above what a new process could have counted. Later it reaches its former value again.
    """
    steps = _steps(main)
    # A process that has just restarted has counted no more than twice the largest increase of one scrape.
    since_restart_max = max([SMALL_COUNT, *(2 * (step.after - step.before) for step in steps)])
    dips = [step for step in steps if since_restart_max < step.after < step.before]
    return any(value >= dip.before for dip in dips for _, value in main[dip.position :])


def _returns_to_distant_values(main: Sequence[Sample]) -> bool:
    """Recognise workers with very different counts: most leaps, up and down, end at or just above an earlier value.

    In 9000, 500, 9010, 505, the last two leaps are such *returns*. A leap that ends just below the latest similar value
    is a *miss*, since a worker's own counter never falls. The counts of a crash loop may be similar each time too, but
    they miss as often as they return.
    """
    leaps = [step for step in _steps(main) if not _are_close(step.before, step.after)]
    returns = []
    misses = 0
    for leap in leaps:
        earlier = [value for _, value in main[: leap.position] if _are_close(value, leap.after)]
        if earlier and leap.after < earlier[-1]:
            misses += 1
        elif earlier and leap.after >= SMALL_COUNT:
            returns.append(leap)
    has_fallen_back = any(leap.after < leap.before for leap in returns)
    return has_fallen_back and len(returns) >= max(RETURNS_MIN, len(leaps) / 2, RETURNS_PER_MISS * misses)


def _are_close(one: float, other: float) -> bool:
    return abs(one - other) <= SAME_WORKER_SHARE * max(one, other)
