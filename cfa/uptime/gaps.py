"""Find a service's gaps: the silences at whose time it usually has requests (pure).

A dead proxy, a missing file and an idle night all log nothing, and only the usual traffic tells them apart. So a silence
is compared with the same local time in other weeks, or on other days if there are too few weeks. A gap changes no figure.

Times and durations here, such as ``HOUR``, are numbers of five-minute intervals, counted from the start of the traffic.
A silence runs from the interval ``first`` up to, but not including, the interval ``stop``.

There are two tests. A silence is *unusual* if most of the times that it is compared with *have traffic*. A single
interval is *usually in use* if the service is in use at that time in at least half of the other weeks or days. The
second test cuts the usual nights and weekends out of a long silence, and the first is then applied to each piece.
"""

import datetime as dt
from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache
from typing import NamedTuple
from zoneinfo import ZoneInfo

import numpy as np

from cfa.uptime.requests.downtime import Array
from fivenines_core.model.spans import Span, insert, length, subtract, union
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals

HOUR = HOUR_SECONDS // INTERVAL_SECONDS
DAY = 24 * HOUR
WEEK = 7 * DAY
STEPS = np.array([-4, -3, -2, -1, 1, 2, 3, 4])
"""A silence is compared with the same time so many weeks, or so many days, earlier and later."""
ENOUGH_WEEKS = 2
"""With fewer weeks to compare with, the other days are used too."""
ACTIVE_INTERVALS = 12
BUSY_REQUESTS = 100
"""A time *has traffic* if ``ACTIVE_INTERVALS`` of its intervals have requests.

A shorter time has traffic if all of its intervals have requests, and these add up to ``BUSY_REQUESTS``.
"""
MOST = 0.75
"""A silence is unusual if this fraction of the times that it is compared with have traffic."""
SHORT_PAUSE = HOUR
MEAN_PAUSES = 4
"""An interval is *in use* unless it lies in a long pause between two requests.

A pause is long if it exceeds both ``SHORT_PAUSE`` and ``MEAN_PAUSES`` times the service's mean pause.
"""
MIN_NIGHT = 3 * HOUR
"""A gap is cut in two only where the service is usually idle for this long."""


class Traffic(NamedTuple):
    """A service's ``requests`` in each interval from ``start`` on. Where they are not ``known``, they are zero too."""

    start: int
    requests: Array
    known: Array


def find_gaps(traffic: Traffic, period: Span, zones: Collection[str], recorded: Iterable[Span]) -> list[Span]:
    """Return the gaps, in whole intervals, of the silences that reach into a period.

    ``recorded`` are the times that operators have recorded as downtime or as idle. What they leave of a gap is judged by
    itself, because where a gap is trimmed depends on the weeks that are known, and so differs from view to view.

    The service's users may live in any of the time ``zones``. By a wrong one, each change of clocks would give a week of
    gaps, so the zone that explains the most silence is taken.
    """
    firsts, stops = runs_of(traffic.requests == 0)
    start, end = ((at - traffic.start) / INTERVAL_SECONDS for at in period)
    is_inside = (firsts < end) & (stops > start)
    if not is_inside.any():
        return []
    clocks = [_Clock(traffic, zone) for zone in sorted(zones)]
    by_clock = {clock: clock.gaps(firsts[is_inside], stops[is_inside]) for clock in clocks}
    clock = min(clocks, key=lambda each: length(by_clock[each]))
    gaps = subtract(by_clock[clock], union(_numbers_of(traffic, span) for span in recorded))
    if gaps and gaps != by_clock[clock]:
        gaps = clock.gaps(*np.array(gaps, int).T)
    return [(_time_of(traffic, first), _time_of(traffic, stop)) for first, stop in gaps]


def _numbers_of(traffic: Traffic, span: Span) -> Span:
    start, end = whole_intervals(*span)
    return (start - traffic.start) // INTERVAL_SECONDS, (end - traffic.start) // INTERVAL_SECONDS


def _time_of(traffic: Traffic, number: float) -> float:
    return traffic.start + number * INTERVAL_SECONDS


class _Votes(NamedTuple):
    """For each silence, the number of times that it can be compared with, and how many of them have traffic."""

    compared: Array
    with_traffic: Array

    @property
    def agree(self) -> Array:
        return np.asarray(self.with_traffic >= MOST * self.compared)


class _OtherTimes:
    """The traffic at the same local time in the nearest weeks or days.

    ``step`` is ``WEEK`` or ``DAY``, and ``offsets`` holds each interval's offset from UTC. The two-dimensional arrays
    have a row for each of the ``STEPS``, and a column for each interval.
    """

    def __init__(self, traffic: Traffic, offsets: Array, step: int) -> None:
        self._distances = step * STEPS[:, None]
        last = len(offsets) - 1
        # These are the intervals that each one is compared with. If the clocks were changed in between, the same local
        # time lies an hour nearer or further.
        numbers = np.arange(len(offsets)) + self._distances
        numbers += offsets - offsets[numbers.clip(0, last)]
        is_known = (numbers >= 0) & (numbers <= last) & traffic.known[numbers.clip(0, last)]
        numbers = numbers.clip(0, last)
        self._known = _running_sums(is_known)
        self._active = _running_sums(traffic.requests[numbers] > 0)
        self._requests = _running_sums(traffic.requests.clip(max=BUSY_REQUESTS)[numbers])
        self.compared = is_known.sum(axis=0)
        times_in_use = (_is_in_use(traffic.requests)[numbers] & is_known).sum(axis=0)
        self.is_usually_in_use = times_in_use >= self.compared / 2

    def votes(self, firsts: Array, stops: Array) -> _Votes:
        lengths = stops - firsts
        known, active, requests = (
            sums[:, stops] - sums[:, firsts] for sums in (self._known, self._active, self._requests)
        )
        # The other time must be wholly known, and must not overlap the silence itself.
        can_be_compared = (known == lengths) & (np.abs(self._distances) >= lengths)
        has_traffic = (active >= ACTIVE_INTERVALS) | ((active == lengths) & (requests >= BUSY_REQUESTS))
        return _Votes(can_be_compared.sum(axis=0), (can_be_compared & has_traffic).sum(axis=0))


class _Clock:
    """A service's usual traffic by the clocks of one time zone."""

    def __init__(self, traffic: Traffic, zone: str) -> None:
        offsets = _offsets(traffic, zone)
        self._weeks = _OtherTimes(traffic, offsets, WEEK)
        self._days = _OtherTimes(traffic, offsets, DAY)
        self._has_any_traffic = np.count_nonzero(traffic.requests) >= ACTIVE_INTERVALS
        has_enough_weeks = self._weeks.compared >= ENOUGH_WEEKS
        self._is_usually_in_use = np.where(
            has_enough_weeks, self._weeks.is_usually_in_use, self._days.is_usually_in_use
        )

    def gaps(self, firsts: Array, stops: Array) -> list[Span]:
        """Return the gaps in some silences, trimmed to the hours that usually have requests."""
        # If the users' clocks change on other dates than this zone's, an idle weekend has an hour at one end that has
        # requests in other weeks. So a long silence is judged without its first and its last hour.
        margins = np.where(stops - firsts > MIN_NIGHT, HOUR, 0)
        is_unusual = self._are_unusual(firsts + margins, stops - margins)
        # A silence that is not unusual as a whole may still have unusual pieces, as when a proxy dies just before an
        # idle weekend. So every long silence is searched for them.
        is_long = stops - firsts > SHORT_PAUSE
        gaps: list[Span] = []
        for number in np.flatnonzero(is_unusual | is_long).tolist():
            first, stop = int(firsts[number]), int(stops[number])
            pieces = self._unusual_pieces(first, stop)
            if pieces and stop - first <= WEEK:
                gaps += pieces
            elif pieces or is_unusual[number]:
                # A silence of over a week is not watched as a whole, and so is not trimmed. And a quiet service may have
                # no usual hours, although it never has a day without requests.
                gaps.append((first, stop))
        return gaps

    def _unusual_pieces(self, first: int, stop: int) -> Sequence[Span]:
        """Return those pieces of a silence that lie in the service's usual hours, and are unusual by themselves."""
        pieces: list[Span] = []
        for since, until in zip(*runs_of(self._is_usually_in_use[first:stop]), strict=True):
            insert(pieces, first + int(since), first + int(until), max_gap=MIN_NIGHT - 1)
        if not pieces:
            return []
        is_unusual = self._are_unusual(*np.array(pieces).T)
        return [piece for piece, is_kept in zip(pieces, is_unusual, strict=True) if is_kept]

    def _are_unusual(self, firsts: Array, stops: Array) -> Array:
        weeks = self._weeks.votes(firsts, stops)
        days = self._days.votes(firsts, stops)
        # With nothing to compare it with, only a very long silence is remarkable, and only if the rest has traffic.
        is_remarkable = (stops - firsts > WEEK) & self._has_any_traffic
        can_be_judged = (weeks.compared + days.compared > 0) | is_remarkable
        has_enough_weeks = weeks.compared >= ENOUGH_WEEKS  # otherwise the days must agree too
        return np.asarray(can_be_judged & weeks.agree & (has_enough_weeks | days.agree))


def runs_of(flags: Array) -> tuple[Array, Array]:
    """Return where each run of true values begins, and where it has ended."""
    changes = np.flatnonzero(np.diff(flags, prepend=False, append=False))
    return changes[0::2], changes[1::2]


def _running_sums(values: Array) -> Array:
    """Return the sum of each row's values before each column, and after the last."""
    return np.pad(values.cumsum(axis=1, dtype=np.int32), ((0, 0), (1, 0)))


def _is_in_use(requests: Array) -> Array:
    """Return for each interval whether the ``previous`` and the ``following`` one with requests are close together."""
    numbers = np.arange(len(requests))
    previous = np.maximum.accumulate(np.where(requests > 0, numbers, -np.inf))
    following = np.minimum.accumulate(np.where(requests > 0, numbers, np.inf)[::-1])[::-1]
    mean_pause = len(requests) / max(1, int(np.count_nonzero(requests)))
    return np.asarray(following - previous <= max(SHORT_PAUSE, MEAN_PAUSES * mean_pause))


def _offsets(traffic: Traffic, zone: str) -> Array:
    """Return for each interval by how many intervals the local clocks are ahead of UTC."""
    first_day, first = divmod(traffic.start // INTERVAL_SECONDS, DAY)
    stop = first + len(traffic.requests)
    return np.concatenate([_offsets_of_day(first_day + day, zone) for day in range(stop // DAY + 1)])[first:stop]


@lru_cache(maxsize=4_096)
def _offsets_of_day(day: int, zone: str) -> Array:
    def offset_at(at: int) -> int:
        offset = dt.datetime.fromtimestamp(at, ZoneInfo(zone)).utcoffset() or dt.timedelta()
        return offset // dt.timedelta(seconds=INTERVAL_SECONDS)

    starts = range(day * DAY_SECONDS, (day + 1) * DAY_SECONDS, INTERVAL_SECONDS)
    if offset_at(starts[0]) == offset_at(starts[-1]):
        return np.full(DAY, offset_at(starts[0]))
    return np.array([offset_at(at) for at in starts])
