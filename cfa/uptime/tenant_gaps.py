"""Find the gaps of a single tenant: the times in which its requests were refused, and none succeeded (pure).

A lost route or a wrong access rule gives a tenant nothing but 4xx, which count neither way. So do the tenant's own
mistakes, and scanners in a quiet hour. Only the same time on other days tells them apart. Plain silence is no gap,
because real tenants pause far too often.

A *stretch* is a run of five-minute intervals without a success, from the interval ``first`` up to, but not including,
the interval ``stop``. Times and durations here are numbers of intervals, as in :mod:`cfa.uptime.gaps`. *Refused* are all
requests that the ledger has left out, because it does not keep their statuses.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from cfa.uptime.gap_edges import Gaps
from cfa.uptime.gaps import DAY, HOUR, runs_of
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS

MIN_STRETCH = HOUR
REFUSED_INTERVALS = 5
"""A gap has refusals in at least so many intervals."""
TIMES_USUAL = 2
MORE_REFUSALS = 10
"""A gap has at least ``TIMES_USUAL`` times the usual refusals, and so many more."""
COMPARED_DAYS = 14
ENOUGH_DAYS = 3
"""What is *usual* is the median of the same time on up to ``COMPARED_DAYS`` on each side. It needs ``ENOUGH_DAYS``."""


def suspicious_starts(starts: Array, refused: Array) -> Array:
    """Return the times at which a gap may begin, given a tenant's intervals that have refusals and no success.

    Such a time has enough refusals in the day that follows it. This spares reading the counts of most tenants.
    """
    order = starts.argsort()
    starts = starts[order]
    firsts = np.arange(len(starts))
    stops = starts.searchsorted(starts + DAY * INTERVAL_SECONDS)
    refused_before = np.append(0, refused[order].cumsum())
    has_enough = refused_before[stops] - refused_before[firsts] >= MORE_REFUSALS
    return np.asarray(starts[has_enough & (stops - firsts >= REFUSED_INTERVALS)])


class _Stretch(NamedTuple):
    """A stretch that is long enough, and has enough refusals, unless they are usual."""

    first: int
    stop: int
    with_refusals: Array
    """The intervals in which requests were refused."""
    judged: Array
    """The intervals that are compared with other days: all, or else the 24 hours from the first refusal."""


class TenantTraffic(NamedTuple):
    """A tenant's requests in each interval from ``start`` on, as far as it ``is_read``.

    ``suspicious`` has the numbers of the intervals at its :func:`suspicious_starts`. Only their stretches are judged.
    """

    start: int
    has_success: Array
    refused: Array
    is_read: Array
    suspicious: Array

    def unread(self) -> Array:
        """Return the starts of the intervals that must be read next. Once there are none, the gaps can be found."""
        is_needed = np.zeros_like(self.is_read)
        is_needed[self.suspicious] = True
        for first, stop in self._without_success():
            is_needed[max(0, first - 1) : stop + 1] = True  # it may go on at either end
        if self.is_read[is_needed].all():
            for stretch in self._stretches():
                is_needed[self._on_other_days(stretch)] = True
        return self.start + np.flatnonzero(is_needed & ~self.is_read) * INTERVAL_SECONDS

    def gaps(self) -> Gaps:
        """Return the gaps. Each lasts from its first refusal to its last, and at the longest from success to success."""
        return Gaps.united(self._dated(stretch) for stretch in self._stretches() if self._is_unusual(stretch))

    def _without_success(self) -> Iterator[tuple[int, int]]:
        """Yield what has been read of the stretches that have a suspicious interval."""
        firsts, stops = runs_of(self.is_read & ~self.has_success)
        is_suspicious = self.suspicious.searchsorted(firsts) < self.suspicious.searchsorted(stops)
        return zip(firsts[is_suspicious].tolist(), stops[is_suspicious].tolist(), strict=True)

    def _stretches(self) -> Iterator[_Stretch]:
        for first, stop in self._without_success():
            with_refusals = first + np.flatnonzero(self.refused[first:stop])
            if stop - first < MIN_STRETCH or len(with_refusals) < REFUSED_INTERVALS:
                continue
            judged_from = first if stop - first <= DAY else with_refusals[0]
            judged = np.arange(judged_from, min(stop, judged_from + DAY))
            refused = self.refused[judged]
            if np.count_nonzero(refused) >= REFUSED_INTERVALS and refused.sum() >= MORE_REFUSALS:
                yield _Stretch(first, stop, with_refusals, judged)

    def _on_other_days(self, stretch: _Stretch) -> Array:
        """Return the intervals that a stretch is compared with, in a row for each day."""
        days = stretch.judged + DAY * np.arange(-COMPARED_DAYS, COMPARED_DAYS + 1)[:, None]
        firsts = days[:, 0]
        lasts = days[:, -1]
        is_known = (firsts >= 0) & (lasts < len(self.is_read))
        # A lock-out of many days must not make itself seem usual.
        is_outside = (lasts < stretch.first) | (firsts >= stretch.stop)
        return np.asarray(days[is_known & is_outside])

    def _is_unusual(self, stretch: _Stretch) -> bool:
        days = self._on_other_days(stretch)
        if len(days) < ENOUGH_DAYS:
            return False
        usually_succeeds = np.median(self.has_success[days].sum(axis=1)) >= 1
        usual_refusals = np.median(self.refused[days].sum(axis=1))
        has_many_refusals = self.refused[stretch.judged].sum() >= TIMES_USUAL * usual_refusals + MORE_REFUSALS
        return bool(usually_succeeds and has_many_refusals)

    def _dated(self, stretch: _Stretch) -> Gaps:
        likely = [self._span(int(stretch.with_refusals[0]), int(stretch.with_refusals[-1]) + 1)]
        # The successes on each side lie somewhere in their intervals.
        longest = [self._span(stretch.first - 1, stretch.stop + 1)]
        return Gaps(likely, longest, left_out=likely, refused=likely)

    def _span(self, first: int, stop: int) -> Span:
        return self.start + first * INTERVAL_SECONDS, self.start + stop * INTERVAL_SECONDS
