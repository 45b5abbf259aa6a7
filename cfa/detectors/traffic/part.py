"""Test whether one part fails more often than its objective allows, and find out when that began (pure)."""

from typing import NamedTuple

import msgspec
import numpy as np

from cfa.detectors.counters.alert import change_point
from cfa.detectors.counters.evidence import SequentialTest, log_threshold
from cfa.detectors.traffic.failure import MISSING_TO_END, QUIET_SECONDS, PartFailure
from cfa.detectors.traffic.tally import Tally, total
from fivenines_core.wire.marks import NEVER, Timestamp

ADD_UP_SECONDS = 120.0
"""Failures that are too short to report add up if they are at most this far apart."""
KEPT_TALLIES = 32
MIN_FAILURES_FOR_SHARE = 5
CLEAR_FACTOR = 10
"""A tick has clearly failed at this many times the allowed share."""


class Limits(NamedTuple):
    """The thresholds by which each part of a service is judged."""

    allowed: float
    """The share of requests that its objective allows to fail."""
    wait_seconds: float
    false_pages_per_year: float
    """The allowance of each part."""


class PartTraffic(msgspec.Struct, array_like=True):
    """The requests of one part, or of the whole, as one source counts them."""

    arriving: Tally = Tally()
    """The counts since the last tick."""
    history: list[Tally] = []
    """The ticks in which a failure's start is looked for. Consecutive ones without a failure are joined."""
    test: SequentialTest = msgspec.field(default_factory=SequentialTest)
    failure: PartFailure | None = None
    requested_at: Timestamp = NEVER
    """The latest tick with any request."""
    failed_at: Timestamp = NEVER
    """The latest tick that began or continued a failure."""
    unreported_seconds: float = 0.0
    """The length of the latest failures, if they were too short to report."""

    def tick(self, limits: Limits, now: float) -> None:
        """Judge the counts that have arrived."""
        tick = self.arriving
        self.arriving = Tally()
        if not tick.requests:
            return
        self.requested_at = now

        if self.failure is None:
            self._remember(tick)
            if not self._is_significant(tick, limits):
                return
            self.failure = self._new_failure(limits.allowed, now)
        elif not self.failure.add(tick, limits.allowed):
            return
        self.failed_at = now
        self.failure.judge(limits.wait_seconds, limits.allowed)

    def end_failure(self) -> None:
        """Forget the failure and its evidence, so that only later requests can show another."""
        if self.failure is None:
            return
        was_reported = self.failure.severity != "watch"
        self.unreported_seconds = 0.0 if was_reported else self.failure.earlier_seconds + self.failure.seconds
        self.history = [self.failure.quiet] if self.failure.quiet.requests else []
        self.test = SequentialTest()
        self.failure = None

    def _remember(self, tick: Tally) -> None:
        if self.history and not self.history[-1].bad and not tick.bad:
            self.history[-1] += tick
        else:
            self.history = [*self.history, tick][-KEPT_TALLIES:]

    def _is_significant(self, tick: Tally, limits: Limits) -> bool:
        if not tick.bad:
            self.test.add_successes(tick.good)
            return False
        # More requests are more chances for a false alarm, so the threshold rises with their rate.
        per_second = total(self.history).per_second
        (threshold,) = log_threshold(np.array([per_second]), 1, limits.false_pages_per_year)
        return bool(self.test.update(tick.bad, tick.good, limits.allowed) >= threshold)

    def _new_failure(self, allowed: float, now: float) -> PartFailure:
        first = _first_tick(self.history, allowed)
        follows_closely = now - self.failed_at <= ADD_UP_SECONDS
        before = total(self.history[:first])
        failure = PartFailure(
            found_at=now,
            worked_at=before.until,
            usual_per_second=before.per_second,
            earlier_seconds=self.unreported_seconds if follows_closely else 0.0,
        )
        for tick in self.history[first:]:
            failure.add(tick, allowed)
        self.history = []
        return failure


def _first_tick(history: list[Tally], allowed: float) -> int:
    """Return the index of the tick in which the failure at the end of ``history`` most likely began."""
    first = change_point([(tick.good, tick.bad) for tick in history], allowed)
    # Two bursts are not one long failure, if the time between them would have ended it.
    for index in range(len(history) - 2, first, -1):
        pause = history[index]
        after = total(history[index + 1 :])
        since, until = after.first_failing
        is_long = not pause.bad and since - history[index - 1].until >= max(QUIET_SECONDS, until - since)
        if is_long and after.bad >= MIN_FAILURES_FOR_SHARE and pause.good * after.share >= MISSING_TO_END:
            return index + 1
    # The tick in which a failure begins is partly healthy, so its share may be nearer to the ticks before it.
    if first > 0 and _has_clearly_failed(history[first - 1], allowed):
        return first - 1
    return first


def _has_clearly_failed(tick: Tally, allowed: float) -> bool:
    return tick.bad >= MIN_FAILURES_FOR_SHARE and tick.share >= CLEAR_FACTOR * allowed
