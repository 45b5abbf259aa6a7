"""Let the worst source count in each five minutes (pure).

Sources date a failure differently, so comparing them moment by moment would count it twice. The checks are a source
too. They know an outage to the second, so their downtime stays as it is, and requests add only what they have beyond it.
"""

from collections.abc import Sequence

import numpy as np

from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, overlap_seconds
from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.interval import INTERVAL_SECONDS


def worst_source(sources: Sequence[Downtime], of_checks: Sequence[Stretch] = (), late: Sequence[Span] = ()) -> Downtime:
    """Return the downtime that requests add to that ``of_checks``, whose stretches are in order and do not overlap.

    A ``late`` count has spread its failures over several intervals, so those are compared as one.
    """
    failing = [source for source in sources if source]
    if not failing:
        return NO_DOWNTIME
    if len(failing) == 1 and not of_checks:
        return failing[0]
    starts, ends = _compared_periods(failing, late)
    worst = _worst_in_each(starts, ends, failing)
    return _beyond(starts, ends, worst, Downtime.of_stretches(of_checks)) if of_checks else worst


def _compared_periods(sources: Sequence[Downtime], late: Sequence[Span]) -> tuple[Array, Array]:
    intervals = np.unique(np.concatenate([source.intervals for source in sources]))
    single = intervals[overlap_seconds(late, intervals, intervals + INTERVAL_SECONDS) == 0]
    late_starts, late_ends = np.reshape(late, (-1, 2)).T
    return np.sort(np.append(single, late_starts)), np.sort(np.append(single + INTERVAL_SECONDS, late_ends))


def _worst_in_each(starts: Array, ends: Array, sources: Sequence[Downtime]) -> Downtime:
    # Of equally bad sources the first is chosen, which should be the one that has measured the most.
    sources = sorted(sources, key=lambda source: source.estimated_seconds)
    worst = np.argmax([source.seconds_in(starts, ends).round(6) for source in sources], axis=0)
    return Downtime.joined(
        source.take(worst[ends.searchsorted(source.start, "right")] == number) for number, source in enumerate(sources)
    )


def _beyond(starts: Array, ends: Array, requests: Downtime, checks: Downtime) -> Downtime:
    """Return each period's excess over the checks, placed where the requests were worse than the checks."""
    periods = ends.searchsorted(requests.start, "right")
    excess = (requests.seconds_in(starts, ends) - checks.seconds_in(starts, ends)).round(6).clip(0)
    worse = (requests.seconds - checks.seconds_in(requests.start, requests.end)).clip(0)
    seconds = worse * divided(excess, np.bincount(periods, worse, len(starts)))[periods]
    return requests.scaled(seconds / requests.seconds).take(seconds > 0)
