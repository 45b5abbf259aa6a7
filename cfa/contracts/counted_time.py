"""Find the time that a contract counts (pure)."""

import datetime as dt
from functools import lru_cache
from typing import NamedTuple
from zoneinfo import ZoneInfo

from cfa.config.hours import is_within
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.interval import INTERVAL_SECONDS


class CountedTime(NamedTuple):
    """A period that begins at a local midnight, and the ``spans`` of it that count."""

    start: int
    end: int
    spans: tuple[Span, ...]

    @property
    def seconds(self) -> float:
        """The period's length, as the contract has it."""
        return length(self.spans)


@lru_cache(maxsize=256)
def counted_time(counting: Counting, start: int, end: int, zone: str) -> CountedTime:
    """Return the time that counts in a period. Hours follow the local clocks, also on the day on which those change."""
    if not counting.hours and not counting.holidays:
        return CountedTime(start, end, tuple(union([(start, end)])))

    def counts(at: int) -> bool:
        if dt.datetime.fromtimestamp(at, ZoneInfo(zone)).date() in counting.holidays:
            return False
        return not counting.hours or is_within(counting.hours, at, zone)

    starts = filter(counts, range(start, end, INTERVAL_SECONDS))
    return CountedTime(start, end, tuple(union((at, at + INTERVAL_SECONDS) for at in starts)))
