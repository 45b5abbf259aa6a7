"""Keep the evidence that one part fails more often than its objective allows, and find out when that began (pure)."""

from typing import NamedTuple

import msgspec

from cfa.detectors.traffic.failure import MISSING_TO_END, QUIET_SECONDS, PartFailure
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.change_point import change_point
from cfa.statistics.count_evidence import SequentialTest
from fivenines_core.wire.marks import NEVER, Timestamp

ADD_UP_SECONDS = 120.0
"""Failures that are too short to report add up if they are at most this far apart."""
KEPT_TALLIES = 32
WAITING_TALLIES = 4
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
    is_waiting: bool = False
    """True if it is proven to fail, but too many parts have an open failure (:mod:`cfa.detectors.traffic.new_failures`)."""

    def tick(self, limits: Limits, now: float) -> bool:
        """Take in the counts that have arrived, and return whether they have failures that must be tested."""
        tick = self.arriving
        if not tick.requests:
            return False
        self.arriving = Tally()
        self.requested_at = now

        if self.failure is not None:
            if self.failure.add(tick, limits.allowed):
                self.failed_at = now
                self.failure.judge(limits.wait_seconds, limits.allowed)
            return False
        if tick.bad:
            self.history = [*self.history, tick][-KEPT_TALLIES:]
            return True
        self._add_successes(tick, limits.allowed)
        return False

    def open_failure(self, limits: Limits, now: float) -> None:
        """Begin to follow the failure that the test has proved."""
        self.failure = self._new_failure(limits.allowed, now)
        self.is_waiting = False
        self.failed_at = now
        self.failure.judge(limits.wait_seconds, limits.allowed)

    def wait(self, allowed: float, now: float) -> None:
        """Leave the failure that the test has proved to the whole, until there is room to follow it.

        The history keeps what is needed to date and charge it then: the time before it, its older ticks as one sum, and
        its latest ticks.
        """
        first = self._first_failing_tick(allowed)
        failing = self.history[first:]
        older = failing[:-WAITING_TALLIES]
        if older:
            failing = [total(older), *failing[-WAITING_TALLIES:]]
        self.history = [total(self.history[:first]), *failing]
        self.is_waiting = True
        self.failed_at = now

    def stop_waiting(self) -> None:
        """Forget a waiting part's evidence. Its outage has paged, and a stray failure must not bring that back."""
        if self.is_waiting:
            self.is_waiting = False
            self.test = SequentialTest()
            self.history = []

    def _first_failing_tick(self, allowed: float) -> int:
        return 1 if self.is_waiting else _first_tick(self.history, allowed)

    def end_failure(self) -> None:
        """Forget the failure and its evidence, so that only later requests can show another."""
        if self.failure is None:
            return
        was_reported = self.failure.severity != "watch"
        self.unreported_seconds = 0.0 if was_reported else self.failure.earlier_seconds + self.failure.seconds
        self.history = [self.failure.quiet] if self.failure.quiet.requests else []
        self.test = SequentialTest()
        self.failure = None

    def _add_successes(self, tick: Tally, allowed: float) -> None:
        self.stop_waiting()
        self.test.add_successes(tick.good)
        if self.history and not self.history[-1].bad:
            self.history[-1] += tick
        else:
            self.history = [*self.history, tick][-KEPT_TALLIES:]
        # No failure can have begun before successes that make up for all earlier failures.
        if len(self.history) > 1 and allowed * self.history[-1].good >= sum(each.bad for each in self.history):
            del self.history[:-1]

    def _new_failure(self, allowed: float, now: float) -> PartFailure:
        first = self._first_failing_tick(allowed)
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
