"""An ISO week, a calendar month or a day, in a time zone (pure)."""

import datetime as dt
import re
from dataclasses import dataclass
from typing import Self
from zoneinfo import ZoneInfo

from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

SEALED_SECONDS = 900.0
"""So long after its end an interval is sealed, at the latest: ten minutes for late data, and up to five for the round."""
_FORMS = "a week such as 2026-W47, a month such as 2026-11, or a day such as 2026-11-16"


@dataclass(frozen=True, slots=True)
class Period:
    """``[start, end)`` in UTC epoch seconds; both are midnights of ``zone``, and lie on five-minute borders."""

    name: str
    start: int
    end: int
    zone: str = "UTC"

    @classmethod
    def parse(cls, text: str, zone: str = "UTC") -> Self:
        """The period of that name; raises ``ValueError`` that says what would be right."""
        name = re.sub(r"[-/\s]+", "-", text.strip().upper())
        try:
            if match := re.fullmatch(r"(\d{4})-?W-?(\d\d?)", name, flags=re.ASCII):
                first = dt.date.fromisocalendar(int(match[1]), int(match[2]), 1)
                return cls(
                    f"{first:%G-W%V}", _midnight(first, zone), _midnight(first + dt.timedelta(days=7), zone), zone
                )
            if match := re.fullmatch(r"(\d{4})-(\d\d?)(?:-(\d\d?))?", name, flags=re.ASCII):
                first = dt.date(int(match[1]), int(match[2]), int(match[3] or 1))
                after = first + dt.timedelta(days=1) if match[3] else (first + dt.timedelta(days=31)).replace(day=1)
                name = str(first) if match[3] else f"{first:%Y-%m}"
                return cls(name, _midnight(first, zone), _midnight(after, zone), zone)
        except (ValueError, OverflowError) as error:
            raise ValueError(f"{text!r} does not exist: write {_FORMS} ({error})") from error
        raise ValueError(f"{text!r} is not a period: write {_FORMS}")

    @classmethod
    def week_of(cls, at: float, zone: str = "UTC") -> Self:
        """The week in which ``at`` lies."""
        return cls.parse(f"{dt.datetime.fromtimestamp(at, tz=ZoneInfo(zone)):%G-W%V}", zone)

    @classmethod
    def last_week(cls, now: float, zone: str = "UTC") -> Self:
        """The last week of which every interval is sealed."""
        return cls.week_of(cls.week_of(now - SEALED_SECONDS, zone).start - 1, zone)

    def __str__(self) -> str:
        """``2026-W47, Mon 16 Nov to Sun 22 Nov 2026 (UTC)``."""
        first, last = self.local(self.start), self.local(self.end - 1)
        begin = "" if first.date() == last.date() else f"{first:%a %d %b} to "
        return f"{self.name}, {begin}{last:%a %d %b %Y} ({self.zone})"

    def local(self, at: float) -> dt.datetime:
        """A time as the zone's clocks show it."""
        return dt.datetime.fromtimestamp(at, tz=ZoneInfo(self.zone))

    def when(self, at: float) -> str:
        """``Thu 08:40``; with the date where the weekday does not tell it."""
        is_clear = self.start <= at < self.end < self.start + 8 * 86400
        return self.local(at).strftime("%a %H:%M" if is_clear else "%d %b %H:%M")

    def days(self) -> list[Self]:
        """Its days; a day on which the clocks change is longer or shorter than 24 hours."""
        first, after = self.local(self.start).toordinal(), self.local(self.end).toordinal()
        return [self.parse(str(dt.date.fromordinal(day)), self.zone) for day in range(first, after)]

    def weeks(self, count: int) -> list[Self]:
        """The ``count`` weeks up to the one in which it ends, oldest first."""
        found = [self.week_of(self.end - 1, self.zone)]
        while len(found) < count:
            found.insert(0, self.week_of(found[0].start - 1, self.zone))
        return found

    def starts_until(self, now: float) -> range:
        """The starts of its intervals that are over at ``now``: the future is neither up nor down."""
        return range(self.start, max(self.start, min(self.end, interval_of(now))), INTERVAL_SECONDS)


def _midnight(day: dt.date, zone: str) -> int:
    return int(dt.datetime.combine(day, dt.time(), tzinfo=ZoneInfo(zone)).timestamp())
