"""Keep the number of one source's good requests for a little over a week (pure).

An *interval* is five minutes. Only *ordinary* time is kept: time in which the source could be read, and the service had
neither an outage nor a stop. Any other interval is unknown, which is None.
"""

from collections.abc import Mapping, Sequence
from math import ceil, floor

import msgspec

from cfa.detectors.traffic.counts.history import CountHistory
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.time_units import MINUTE_SECONDS, WEEK_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

KEPT_SECONDS = WEEK_SECONDS + 7_200
KEPT_MINUTES = 60
SETTLE_SECONDS = 290
"""A minute is added so long after its end. By then its counts have arrived, and a stop that began in it is known."""


class SourceVolume(msgspec.Struct, kw_only=True):
    """The requests of one source. Those from before ``began_at`` come from the ledger."""

    began_at: Timestamp
    until: Timestamp
    intervals: list[int | None] = []
    """The good requests of each interval, the oldest first. The latest ends at ``until``."""
    next_interval: list[float | None] = []
    """Those of each minute after ``until``, which become an interval once there are five."""
    minutes: list[float] = []
    """Those of each of the latest ordinary minutes."""
    past_changed_at: Timestamp = NEVER
    past_read_at: Timestamp = NEVER
    """When the ledger last got counts from the week before ``began_at``, and when they were last taken from it."""

    def follow(self, history: CountHistory, ordinary_since: float, now: float) -> None:
        """Add the minutes that are due."""
        if now - self.until > KEPT_SECONDS:  # the clock may have been set forward by years
            self.until += (now - self.until) // INTERVAL_SECONDS * INTERVAL_SECONDS
            self.intervals = []
            self.next_interval = []
        start = self.until + MINUTE_SECONDS * len(self.next_interval)
        while start + MINUTE_SECONDS + SETTLE_SECONDS <= now:
            is_ordinary = start >= ordinary_since
            self._add_minute(
                float(history.totals().good_between(start, start + MINUTE_SECONDS)) if is_ordinary else None
            )
            start += MINUTE_SECONDS

    def _add_minute(self, requests: float | None) -> None:
        if requests is not None:
            self.minutes = [*self.minutes, requests][-KEPT_MINUTES:]
        self.next_interval.append(requests)
        if len(self.next_interval) < INTERVAL_SECONDS // MINUTE_SECONDS:
            return
        is_known = None not in self.next_interval
        self.intervals.append(round(sum(filter(None, self.next_interval))) if is_known else None)
        del self.intervals[: -KEPT_SECONDS // INTERVAL_SECONDS]
        self.next_interval = []
        self.until += INTERVAL_SECONDS

    def lower_to(self, rate: float) -> None:
        """Take it that the latest interval had only so many requests a second. The next hour then expects no more."""
        self.minutes = [rate * MINUTE_SECONDS] * (INTERVAL_SECONDS // MINUTE_SECONDS)
        self.intervals[-1:] = [round(rate * INTERVAL_SECONDS)]

    def known_between(self, since: float, until: float) -> list[int]:
        """Return the requests of the known intervals that overlap a time, the oldest first."""
        first = len(self.intervals) + floor((since - self.until) / INTERVAL_SECONDS)
        end = len(self.intervals) + ceil((until - self.until) / INTERVAL_SECONDS)
        return [requests for requests in self.intervals[max(0, first) : max(0, end)] if requests is not None]

    def note_read_back(self, times: Sequence[Span], now: float) -> None:
        """Note that the ledger has got the counts of these times afterwards."""
        if clip(times, self.until - KEPT_SECONDS, self.began_at):
            self.past_changed_at = now

    def adopt(self, past: Mapping[int, int], read_at: float) -> None:
        """Take the ordinary intervals before ``began_at`` from the ledger, which gives them by their start."""
        own_count = round((self.until - self.began_at) / INTERVAL_SECONDS)
        end = round(self.began_at / INTERVAL_SECONDS) * INTERVAL_SECONDS
        # The last ``own_count`` intervals were counted here, and stay. If some are gone already, the past is too old.
        if own_count <= len(self.intervals):
            earlier = [past.get(start) for start in range(min(past, default=end), end, INTERVAL_SECONDS)]
            self.intervals[: len(self.intervals) - own_count] = earlier
        self.past_read_at = read_at
