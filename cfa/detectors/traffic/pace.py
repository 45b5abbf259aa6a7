"""Follow one writer's rate of requests, and find the moment at which more of them began to fail (pure).

A *writer* is a log's file, a shipper, or a program that pushes metrics. Its counts are *dated* by the collector's clock.
"""

from collections.abc import Sequence
from typing import NamedTuple

import msgspec

from cfa.detectors.traffic.tally import Tally
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.shares import evidence_of_difference
from fivenines_core.model.spans import Span
from fivenines_core.wire.marks import NEVER, Timestamp

KEPT_SECONDS = 60.0
RISE_FACTOR = 1.4
RISE_POINTS = 0.005
RISE_EVIDENCE = 10.0
"""A share has risen if it is above the usual one by this factor and these points, with this log likelihood ratio."""
SHARP_FACTOR = 1.5
SAME_MOMENT_SECONDS = 5.0


class Rise(NamedTuple):
    """The failed share rose between ``since`` and ``until``. By the writer's own clock that was ``shift`` earlier."""

    since: Timestamp = NEVER
    until: Timestamp = NEVER
    shift: float = 0.0

    def repeats(self, earlier: "Rise") -> bool:
        """Return whether this is another writer's rise, which has only arrived later.

        A slow shipper looks just like a slow clock. But by its own times, it fails at the same moment as the others.
        """
        since = self.since - self.shift - SAME_MOMENT_SECONDS
        until = self.until - self.shift + SAME_MOMENT_SECONDS
        return any(since < earlier.until - shift and earlier.since - shift < until for shift in (0.0, earlier.shift))


class Pace(msgspec.Struct):
    """One writer's ``usual`` counts of about a minute, and the ``worse`` ones since then, which may be a rise."""

    usual: Tally = Tally()
    worse: Tally = Tally()
    rises: list[Rise] = []
    """The latest two."""

    def add(self, count: Tally, shift: float) -> None:
        """Take in the sum of all parts for one time."""
        usual = self.usual
        worse = self.worse + count
        self.worse = Tally()
        if worse.share < RISE_FACTOR * usual.share + RISE_POINTS:
            self.usual = _latest(usual + worse)
            return
        evidence = evidence_of_difference(worse.share, worse.requests, usual.share, usual.requests)
        if usual.requests and evidence < RISE_EVIDENCE:
            self.worse = worse
        else:
            self._add_rise(Rise(*_first_of(worse, count), shift))
            self.usual = worse

    def _add_rise(self, rise: Rise) -> None:
        # The count in which a failure begins is partly healthy, so the next one is worse again.
        if not self.rises or rise.since >= self.rises[-1].until + TICK_SECONDS:
            self.rises = [*self.rises[-1:], rise]


def _first_of(worse: Tally, latest: Tally) -> Span:
    """Return the time of a rise's first count. A few errors just before a sharp rise are not its start."""
    is_sharp = latest.share > SHARP_FACTOR * (worse.bad - latest.bad) / max(1, worse.requests - latest.requests)
    before = latest.since - (latest.until - latest.since)
    return (max(worse.since, before), latest.until) if is_sharp else worse.first_failing


def _latest(tally: Tally) -> Tally:
    """Shorten a tally that covers minutes, so that it follows changes."""
    seconds = tally.until - tally.since
    if seconds <= 2 * KEPT_SECONDS:
        return tally
    fraction = KEPT_SECONDS / seconds
    kept = (tally.until - KEPT_SECONDS, tally.until)
    return Tally.of_count(round(fraction * tally.good), round(fraction * tally.bad), kept)


def latest_rise(rises: Sequence[Rise]) -> Span:
    """Return the earliest time at which the latest rise can have happened, and when the last writer has shown it."""
    happened_at = []
    for rise in rises:
        repeated = [each.since for each in rises if rise.repeats(each)] if rise.shift else []
        happened_at.append(min([rise.since, *repeated]))
    return max(happened_at, default=NEVER), max((rise.until for rise in rises), default=NEVER)
