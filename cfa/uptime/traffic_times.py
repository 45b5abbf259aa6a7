"""Decide when a service's requests were watched (pure).

Counters are watched while they can be read. So is a log file: if it has no line, nobody made a request, or at least no
request arrived. The silence of a pushed log may be a lost delivery, so only its intervals with a line are watched.
"""

from collections.abc import Sequence
from math import ceil, inf
from typing import NamedTuple

from cfa.uptime.record import WatchedTime
from fivenines_core.model.spans import Span, clip, intersect, subtract, union
from fivenines_core.model.time_units import WEEK_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals

MAX_IDLE_SECONDS = WEEK_SECONDS
"""If a whole log is silent for longer, files may be missing."""


class RequestTimes(NamedTuple):
    """The times of one service's requests."""

    watched: list[Span]
    readable: list[Span]
    """The times, up to the latest request, in which a request would have been counted.

    Unlike the watched times, they include the silences of a pushed log. Only they can be downtime, or lie within a run.
    """
    with_silences: list[Span]
    """The readable times, and the silence since a log's latest line. A contract by intervals takes all of it to be up."""


def traffic_times(record: WatchedTime, names: Sequence[str], intervals_with_counts: Sequence[Span]) -> RequestTimes:
    """Return the times of a service, which has had these ``names``.

    ``record`` has the times in which the alarm engine saw its requests being counted, to the second.
    ``intervals_with_counts`` are the five-minute intervals for which the ledger has any of its requests.
    """
    recorded = union(span for name in names for span in record.traffic.get(name, ()))
    # The last time at which it was known to have a log, or minus infinity if it never had one.
    logged_until = max(record.logged_until.get(name, -inf) for name in names)
    # An interval with counts of which the record knows nothing is watched as a whole: they came late, or before the
    # record began. Except in a log, a single second is the trace of a pushed count that did not say its time.
    exact = ((start, end) for start, end in recorded if end - start > 1 or start < logged_until)
    unrecorded = subtract(intervals_with_counts, union(whole_intervals(*span) for span in exact))
    counted = union([*recorded, *unrecorded])
    if not counted or logged_until == -inf:  # only a log has silences that need a decision
        return RequestTimes(counted, counted, counted)

    first_at, _ = counted[0]
    _, last_at = counted[-1]
    # The latest line may be a few seconds newer than the latest sign of the log.
    silences = [gap for gap in subtract([(first_at, max(last_at, logged_until))], counted) if gap[0] < logged_until]
    unreadable = union(span for name in names for span in record.unreadable.get(name, ()))
    idle = subtract(subtract(silences, _too_long(silences)), unreadable)
    with_silences = union([*counted, *idle])
    readable = clip(with_silences, first_at, last_at)

    # Up to this time the log was read from files, and not pushed, so its silences are watched too.
    followed_until = max(record.followed_until.get(name, -inf) for name in names)
    of_files = [span for span in idle if span[0] < followed_until]
    watched = union([*counted, *intersect(intervals_with_counts, readable), *of_files])
    return RequestTimes(watched, readable, with_silences)


def _too_long(silences: Sequence[Span]) -> list[Span]:
    """Return the silences of over a week.

    They are shortened to whole intervals, because for a log that was read afterwards only a line's interval is known.
    """
    whole = ((ceil(start / INTERVAL_SECONDS) * INTERVAL_SECONDS, interval_of(end)) for start, end in silences)
    return [(start, end) for start, end in whole if end - start > MAX_IDLE_SECONDS]
