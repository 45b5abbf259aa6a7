"""Let the worst source count in each five minutes (pure).

Sources date a failure differently, so comparing them moment by moment would count it twice. The checks are a source
too. They know an outage to the second, so their downtime stays as it is, and requests add only what they have beyond it.
"""

from collections.abc import Sequence

import numpy as np

from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, merged
from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.interval import INTERVAL_SECONDS


def worst_source(sources: Sequence[Downtime], of_checks: Sequence[Stretch] = (), late: Sequence[Span] = ()) -> Downtime:
    """Return the downtime that requests add to that ``of_checks``, whose stretches are in order and do not overlap.

    A ``late`` count has spread its failures over several intervals, so those are compared as one.
    """
    failing = [source for source in sources if source]
    if not failing:
        return NO_DOWNTIME
    worst = failing[0] if len(failing) == 1 else _worst_in_each_period(failing, late)
    return _beyond(worst, Downtime.of_stretches(of_checks), late) if of_checks else worst


def _periods(downtime: Downtime, late: Sequence[Span]) -> tuple[Array, Array]:
    """Return the start and the end of the period in which each stretch is compared."""
    starts = downtime.intervals.copy()
    ends = starts + INTERVAL_SECONDS
    for start, end in late:
        rows = slice(*downtime.start.searchsorted([start, end]))
        starts[rows] = start
        ends[rows] = end
    return starts, ends


def _worst_in_each_period(sources: Sequence[Downtime], late: Sequence[Span]) -> Downtime:
    # Of equally bad sources the first is chosen, which should be the one that has measured the most.
    sources = sorted(sources, key=lambda source: source.estimated_seconds)
    starts = [_periods(source, late)[0] for source in sources]
    periods = merged(*starts)
    # For each source, the number of the period in which each of its stretches lies.
    period_numbers = [periods.searchsorted(of_source) for of_source in starts]
    seconds = [  # indexed by [source, period]
        np.bincount(numbers, source.seconds, len(periods))
        for numbers, source in zip(period_numbers, sources, strict=True)
    ]
    worst_by_period = np.round(seconds, 6).argmax(axis=0)
    # Each source keeps its stretches in the periods in which it is the worst.
    return Downtime.joined(
        source.take(worst_by_period[period_numbers[index]] == index) for index, source in enumerate(sources)
    )


def _beyond(requests: Downtime, checks: Downtime, late: Sequence[Span]) -> Downtime:
    """Return each period's excess over the checks, placed where the requests were worse than the checks.

    If requests have 100 s of downtime in an interval and the checks have 60 s, the requests' stretches shrink to 40 s.
    """
    starts, ends = _periods(requests, late)
    # Only the stretches in a period in which the checks failed too can change. In such a period, more of the checks'
    # stretches have begun by its end than had ended by its start.
    rows = np.flatnonzero(checks.end.searchsorted(starts, "right") < checks.start.searchsorted(ends))
    if not rows.size:
        return requests
    near = requests.take(rows)
    # The arrays below have an entry for each of those stretches. ``periods`` numbers their periods, and ``excess`` is
    # that of the whole period. Each stretch gets a portion of it, by how much ``worse`` it was than the checks.
    periods = merged(starts[rows]).searchsorted(starts[rows])
    excess = np.bincount(periods, near.seconds)[periods] - checks.seconds_in(starts[rows], ends[rows])
    worse = (near.seconds - checks.seconds_in(near.start, near.end)).clip(0)
    portions = divided(worse, np.bincount(periods, worse)[periods])
    factors = np.ones(len(starts))
    factors[rows] = excess.round(6).clip(0) * portions / near.seconds
    return requests.scaled(factors).take(factors > 0)
