"""Let the worst source count in each five minutes (pure).

Sources date a failure differently, so comparing them moment by moment would count it twice. The checks are a source
too. They know an outage to the second, so their downtime stays as it is, and requests add only what they have beyond it.
"""

from collections.abc import Sequence

import numpy as np

from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.interval import INTERVAL_SECONDS


def worst_source(sources: Sequence[Downtime], of_checks: Sequence[Stretch] = ()) -> Downtime:
    """Return the downtime that requests add to that ``of_checks``, whose stretches are in order and do not overlap."""
    failing = [source for source in sources if source]
    if not failing:
        return NO_DOWNTIME
    worst = failing[0] if len(failing) == 1 else _worst_in_each_interval(failing)
    return _beyond(worst, Downtime.of_stretches(of_checks)) if of_checks else worst


def _worst_in_each_interval(sources: Sequence[Downtime]) -> Downtime:
    # Of equally bad sources the first is chosen, which should be the one that has measured the most.
    sources = sorted(sources, key=lambda source: source.estimated_seconds)
    intervals = np.unique(np.concatenate([source.intervals for source in sources]))
    worst = np.argmax([source.seconds_in(intervals, intervals + INTERVAL_SECONDS) for source in sources], axis=0)
    return Downtime.joined(
        source.take(worst[intervals.searchsorted(source.intervals)] == number) for number, source in enumerate(sources)
    )


def _beyond(requests: Downtime, checks: Downtime) -> Downtime:
    """Return each interval's excess over the checks, placed where the requests were worse than the checks."""
    intervals, rows = np.unique(requests.intervals, return_inverse=True)
    excess: Array = np.bincount(rows, requests.seconds) - checks.seconds_in(intervals, intervals + INTERVAL_SECONDS)
    worse = (requests.seconds - checks.seconds_in(requests.start, requests.end)).clip(0)
    seconds = worse * divided(excess.round(6).clip(0), np.bincount(rows, worse))[rows]
    return requests.scaled(seconds / requests.seconds).take(seconds > 0)
