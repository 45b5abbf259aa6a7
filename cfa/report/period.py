"""An ISO week, a calendar month or a day in UTC (pure)."""

import datetime as dt
import re
from dataclasses import dataclass
from typing import Self

from collector.contract.interval import INTERVAL_SECONDS, interval_of

SEALED_SECONDS = 900.0
"""So long after its end an interval is sealed, at the latest: ten minutes for late data, and up to five for the round."""
_FORMS = "a week such as 2026-W47, a month such as 2026-11, or a day such as 2026-11-16"


@dataclass(frozen=True, slots=True)
class Period:
    """``[start, end)`` in UTC epoch seconds; both lie on five-minute borders."""

    name: str
    start: int
    end: int

    @classmethod
    def parse(cls, text: str) -> Self:
        """The period of that name; raises ``ValueError`` that says what would be right."""
        name = re.sub(r"[-/\s]+", "-", text.strip().upper())
        try:
            if match := re.fullmatch(r"(\d{4})-?W-?(\d\d?)", name, flags=re.ASCII):
                first = dt.date.fromisocalendar(int(match[1]), int(match[2]), 1)
                return cls(f"{first:%G-W%V}", _midnight(first), _midnight(first + dt.timedelta(days=7)))
            if match := re.fullmatch(r"(\d{4})-(\d\d?)(?:-(\d\d?))?", name, flags=re.ASCII):
                first = dt.date(int(match[1]), int(match[2]), int(match[3] or 1))
                after = first + dt.timedelta(days=1) if match[3] else (first + dt.timedelta(days=31)).replace(day=1)
                return cls(str(first) if match[3] else f"{first:%Y-%m}", _midnight(first), _midnight(after))
        except (ValueError, OverflowError) as error:
            raise ValueError(f"{text!r} does not exist: write {_FORMS} ({error})") from error
        raise ValueError(f"{text!r} is not a period: write {_FORMS}")

    @classmethod
    def week_of(cls, at: float) -> Self:
        """The week in which ``at`` lies."""
        return cls.parse(f"{dt.datetime.fromtimestamp(at, tz=dt.UTC):%G-W%V}")

    @classmethod
    def last_week(cls, now: float) -> Self:
        """The last week of which every interval is sealed."""
        return cls.week_of(cls.week_of(now - SEALED_SECONDS).start - 1)

    def __str__(self) -> str:
        """``2026-W47, Mon 16 Nov to Sun 22 Nov 2026 (UTC)``."""
        first, last = (dt.datetime.fromtimestamp(at, tz=dt.UTC) for at in (self.start, self.end - 1))
        begin = "" if first.date() == last.date() else f"{first:%a %d %b} to "
        return f"{self.name}, {begin}{last:%a %d %b %Y} (UTC)"

    def starts_until(self, now: float) -> range:
        """The starts of its intervals that are over at ``now``: the future is neither up nor down."""
        return range(self.start, max(self.start, min(self.end, interval_of(now))), INTERVAL_SECONDS)


def _midnight(day: dt.date) -> int:
    return int(dt.datetime.combine(day, dt.time(), tzinfo=dt.UTC).timestamp())
