"""Date what a writer delivers by the collector's clock, so that no wrong clock or late line hides a failure (pure).

A log's file, a shipper or a program that pushes metrics dates its counts by its own clock, and the figures use those
times. A scrape needs none of this, because the collector dates it.

Counts arrive in *batches*. A batch's *lag* is the age of its newest count. A *delivery* is the batches that arrive
within one tick. Lag that two deliveries in a row have is the writer's *offset*, which is added to all of its times.

For example, a server whose clock is two minutes slow always lags by 120 seconds, so its counts are moved by that much.
A shipper that catches up after a stall lags less with each delivery. That is a *backlog*, which gives no offset.
"""

from collections.abc import Sequence

import msgspec

from cfa.detectors.traffic.model.thresholds import CATCHING_UP_SPEED, MAX_REQUEST_SECONDS, MAX_RHYTHM_SECONDS
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.model.spans import Span
from fivenines_core.wire.marks import NEVER, Timestamp


class _Delivery(msgspec.Struct):
    began_at: Timestamp = NEVER
    first_lag: float = 0.0
    least_lag: float = 0.0
    covers_from: Timestamp = NEVER
    """The start of its earliest count by the collector's clock, without backlogs and lines that were logged late."""


class WriterClock(msgspec.Struct):
    """The clock and the rhythm of one writer."""

    offset: float = 0.0
    arrived_at: Timestamp = NEVER
    """The arrival of its latest batch."""
    dated_until: Timestamp = NEVER
    """The end of its newest count, by the collector's clock."""
    is_in_backlog: bool = False
    delivery: _Delivery = msgspec.field(default_factory=_Delivery)

    @property
    def shift(self) -> float:
        """The seconds to add to its times. A small offset is ignored, because reading a file takes a few seconds."""
        return self.offset if self.offset > TICK_SECONDS else 0.0

    @property
    def rhythm_seconds(self) -> float:
        """The time that its latest delivery covers. A buffered log has a long one, but a quiet log does not."""
        return max(0.0, min(self.dated_until - self.delivery.covers_from, MAX_RHYTHM_SECONDS))

    def date(self, own_times: Sequence[Span], now: float) -> list[Span | None]:
        """Take in a batch. Return the time that each count stands for, or None if it says nothing about the present."""
        own_newest = max(until for _, until in own_times)
        self._follow_lag(now - own_newest, now)
        shift = self.shift
        newest = own_newest + shift

        of_batch = self._time_of_batch(newest, now)
        # A batch that is no newer than the one before it cannot show that a backlog is over.
        if newest > self.dated_until:
            self.is_in_backlog = now - newest > FRESH_SECONDS

        dated: list[Span | None] = []
        for since, until in ((since + shift, until + shift) for since, until in own_times):
            behind_seconds = self.dated_until - until
            if self.is_in_backlog or behind_seconds > MAX_REQUEST_SECONDS:
                dated.append(None)
            elif behind_seconds > TICK_SECONDS:
                # Apache logs a timeout minutes after the time that it gives. Such lines are as new as their batch.
                dated.append(of_batch)
            else:
                dated.append((since, until) if now - until <= MAX_RHYTHM_SECONDS else None)
                self.delivery.covers_from = min(self.delivery.covers_from, since)
        self.arrived_at = now
        self.dated_until = max(self.dated_until, newest)
        return dated

    def date_timeouts(self, own_time: Span, timeout_seconds: float) -> Span | None:
        """Return when some failures of its latest batch were logged, if the order of its lines shows that.

        A log that dates requests by their start writes a timeout ``timeout_seconds`` after the ``own_time`` that it
        gives. Without this, a minute's delivery would not say when its timeouts began or ended.
        """
        since, until = (at + self.shift + timeout_seconds for at in own_time)
        is_in_delivery = self.delivery.covers_from < until and since < self.arrived_at
        return (since, min(until, self.arrived_at)) if timeout_seconds > TICK_SECONDS and is_in_delivery else None

    def _time_of_batch(self, newest: float, now: float) -> Span:
        """Return the time in which a batch was written. If it has only late lines, nothing but its arrival shows that."""
        until = newest if newest > self.dated_until else now
        # A minute's lines may come in several batches at once. Each then begins where the one before it has ended.
        since = self.arrived_at if self.arrived_at < until else self.dated_until
        return min(since, until - 1), until

    def _follow_lag(self, lag: float, now: float) -> None:
        """Update the offset from a batch's lag. It falls at once, but rises only when a new delivery confirms it."""
        previous = self.delivery
        seconds = now - previous.began_at
        if seconds >= TICK_SECONDS:  # this batch begins a new delivery
            is_catching_up = previous.first_lag - lag > (CATCHING_UP_SPEED - 1) * seconds
            # A backlog's times jump back when it reaches timeouts that are dated by their start.
            has_jumped_back = self.is_in_backlog and lag - previous.first_lag > seconds
            if not is_catching_up and not has_jumped_back:
                self.offset = previous.least_lag
            elif lag > FRESH_SECONDS:  # a backlog that had stood still may have passed for an offset
                self.offset = 0.0
            self.delivery = _Delivery(now, first_lag=lag, least_lag=lag, covers_from=now)
        self.delivery.least_lag = min(self.delivery.least_lag, lag)
        self.offset = min(self.offset, lag)
