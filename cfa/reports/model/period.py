"""The period that a report covers: a day, an ISO week, a month, a quarter, a year or a range of days (pure)."""

import datetime as dt
import re
from dataclasses import dataclass
from math import ceil
from typing import Literal, Self
from zoneinfo import ZoneInfo

from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

SEALED_SECONDS = 900.0
"""The longest delay until the counts of a five-minute interval are sealed (final).

The collector waits 10 minutes for late data, and its next sealing pass may be up to 5 minutes later.
"""
type Unit = Literal["day", "week", "month", "quarter", "year"]
EXAMPLES: dict[Unit, str] = {
    "week": "2026-W47",
    "month": "2026-11",
    "quarter": "2026-Q4",
    "year": "2026",
    "day": "2026-11-16",
}
MAX_RANGE_DAYS = 366
_RANGE = "-to-"
_FORMS = (
    "a week such as 2026-W47, a month such as 2026-11, a quarter such as 2026-Q4, a year such as 2026, "
    "or a day such as 2026-11-16"
)


@dataclass(frozen=True, slots=True)
class Period:
    """The span ``[start, end)`` in epoch seconds. Both are midnights in ``zone`` and lie on five-minute boundaries."""

    name: str
    start: int
    end: int
    zone: str = "UTC"

    @classmethod
    def parse(cls, text: str, zone: str = "UTC") -> Self:
        """Parse the name of a period. Raise ``ValueError`` that lists the accepted forms."""
        name = re.sub(r"[-/\s]+", "-", text.strip().upper())
        if match := re.fullmatch(r"(\d+-\d+-\d+)-TO-(\d+-\d+-\d+)", name):
            return cls.of_days(match[1], match[2], zone)
        try:
            if match := re.fullmatch(r"([1-9]\d{3})-?W-?(\d\d?)", name, flags=re.ASCII):
                year, week = map(int, match.groups())
                first = dt.date.fromisocalendar(year, week, 1)
                return cls._between(f"{first:%G-W%V}", first, first + dt.timedelta(days=7), zone)
            if match := re.fullmatch(r"([1-9]\d{3})-(\d\d?)-(\d\d?)", name, flags=re.ASCII):
                year, month, day = map(int, match.groups())
                first = dt.date(year, month, day)
                return cls._between(str(first), first, first + dt.timedelta(days=1), zone)
            if match := re.fullmatch(r"([1-9]\d{3})-(\d\d?)", name, flags=re.ASCII):
                year, month = map(int, match.groups())
                first = dt.date(year, month, 1)
                return cls._between(f"{first:%Y-%m}", first, _months_after(first, 1), zone)
            if match := re.fullmatch(r"([1-9]\d{3})-?Q-?([1-4])", name, flags=re.ASCII):
                year, quarter = map(int, match.groups())
                first = dt.date(year, 3 * quarter - 2, 1)
                return cls._between(f"{year}-Q{quarter}", first, _months_after(first, 3), zone)
            if re.fullmatch(r"[1-9]\d{3}", name, flags=re.ASCII):
                first = dt.date(int(name), 1, 1)
                return cls._between(name, first, first.replace(year=first.year + 1), zone)
        except (ValueError, OverflowError) as error:
            raise ValueError(f"{text!r} does not exist: write {_FORMS} ({error})") from error
        raise ValueError(f"{text!r} is not a period: write {_FORMS}")

    @classmethod
    def _between(cls, name: str, first: dt.date, after: dt.date, zone: str) -> Self:
        return cls(name, _midnight(first, zone), _midnight(after, zone), zone)

    @classmethod
    def of_calendar(cls, text: str, zone: str = "UTC") -> Self:
        """Parse any period but a range of days.

        Asked for a range, customers' figures would silently be those of the contract's period in which it ends.
        """
        period = cls.parse(text, zone)
        if period.unit == "range":
            raise ValueError("contracts are settled by the calendar; name a month such as 2026-11, not a range of days")
        return period

    @classmethod
    def of_days(cls, first_day: str, last_day: str, zone: str = "UTC") -> Self:
        """Return the days from one such as ``2026-11-15`` to another, both included. Raises ``ValueError``."""
        first = cls.parse(first_day, zone)
        # The last day that Python knows has no end, so it could not be parsed as a period.
        last_name = last_day if last_day == str(dt.date.max) else cls.parse(last_day, zone).name
        days = (dt.date.fromisoformat(last_name) - dt.date.fromisoformat(first.name)).days + 1
        if days < 1:
            raise ValueError(f"the last day, {last_name}, is before the first, {first.name}; swap them")
        if days > MAX_RANGE_DAYS:
            raise ValueError(f"{first.name} to {last_name} has {days:,} days; choose at most {MAX_RANGE_DAYS}")
        return cls.covering(first.start, cls.parse(last_day, zone).start, zone)

    @classmethod
    def containing(cls, at: float, unit: Unit, zone: str = "UTC") -> Self:
        """Return the day, week, month, quarter or year that contains ``at``."""
        local = dt.datetime.fromtimestamp(at, tz=ZoneInfo(zone))
        quarter = (local.month + 2) // 3
        forms = {"day": "%Y-%m-%d", "week": "%G-W%V", "month": "%Y-%m", "quarter": f"%Y-Q{quarter}", "year": "%Y"}
        return cls.parse(local.strftime(forms[unit]), zone)

    @classmethod
    def covering(cls, first_at: float, last_at: float, zone: str = "UTC") -> Self:
        """Return the days from one time to another. Unless the calendar has a name for them, they are a *range*."""
        first = cls.containing(first_at, "day", zone)
        last = cls.containing(last_at, "day", zone)
        for unit in EXAMPLES:
            named = cls.containing(first_at, unit, zone)
            if (named.start, named.end) == (first.start, last.end):
                return named
        return cls(f"{first.name}{_RANGE}{last.name}", first.start, last.end, zone)

    @classmethod
    def week_of(cls, at: float, zone: str = "UTC") -> Self:
        """Return the ISO week that contains ``at``."""
        return cls.containing(at, "week", zone)

    @classmethod
    def last_week(cls, now: float, zone: str = "UTC") -> Self:
        """Return the latest week whose intervals are all sealed."""
        return cls.week_of(cls.week_of(now - SEALED_SECONDS, zone).start - 1, zone)

    def in_zone(self, zone: str) -> Self:
        """Return the same days in another time zone."""
        return self._between(self.name, self.local(self.start).date(), self.local(self.end).date(), zone)

    @property
    def unit(self) -> Unit | Literal["range"]:
        """The kind of period, as its name shows it."""
        if _RANGE in self.name:
            return "range"
        if "W" in self.name:
            return "week"
        if "Q" in self.name:
            return "quarter"
        by_dashes: tuple[Unit, ...] = ("year", "month", "day")
        return by_dashes[self.name.count("-")]

    @property
    def is_long(self) -> bool:
        """True if it has too many days to give each a row."""
        return self.end - self.start > 45 * 86400

    def __str__(self) -> str:
        """Return text such as ``2026-W47, Mon 16 Nov to Sun 22 Nov 2026 (UTC)``."""
        return self.days_text if self.unit == "range" else f"{self.name}, {self.days_text}"

    @property
    def days_text(self) -> str:
        """Text such as ``Mon 16 Nov to Sun 22 Nov 2026 (UTC)``."""
        first, last = self.local(self.start), self.local(self.end - 1)
        begin = "" if first.date() == last.date() else f"{first:%a %d %b} to "
        if first.year != last.year:
            begin = f"{first:%a %d %b %Y} to "
        return f"{begin}{last:%a %d %b %Y} ({self.zone})"

    def local(self, at: float) -> dt.datetime:
        """Convert an epoch time to the period's time zone."""
        return dt.datetime.fromtimestamp(at, tz=ZoneInfo(self.zone))

    def format_time(self, at: float) -> str:
        """Format a time as ``Thu 08:40``, or with the date if the weekday would be ambiguous."""
        is_at_most_a_week = self.end - self.start < 8 * 86400
        is_unambiguous = is_at_most_a_week and self.start <= at < self.end
        return self.local(at).strftime("%a %H:%M" if is_unambiguous else "%d %b %H:%M")

    def days(self) -> list[Self]:
        """Return the period's days. A day on which the clocks change is longer or shorter than 24 hours."""
        first, after = self.local(self.start).toordinal(), self.local(self.end).toordinal()
        return [self.parse(str(dt.date.fromordinal(day)), self.zone) for day in range(first, after)]

    def weeks(self, count: int) -> list[Self]:
        """Return the last ``count`` weeks up to the one in which the period ends, oldest first."""
        weeks = [self.week_of(self.end - 1, self.zone)]
        while len(weeks) < count:
            weeks.insert(0, self.week_of(weeks[0].start - 1, self.zone))
        return weeks

    def starts_until(self, now: float) -> range:
        """Return the start times of the period's intervals that have ended by ``now``. The future is not evaluated."""
        return range(self.start, max(self.start, min(self.end, interval_of(now))), INTERVAL_SECONDS)

    def starts_before(self, now: float) -> range:
        """Return the start times of the period's intervals that have begun by ``now``, so also of the running one."""
        return self.starts_until(ceil(now / INTERVAL_SECONDS) * INTERVAL_SECONDS)

    def elapsed_until(self, now: float) -> int:
        """Return the second up to which the period has passed."""
        return max(self.start, min(self.end, int(now)))


def _months_after(first_of_month: dt.date, months: int) -> dt.date:
    return (first_of_month + dt.timedelta(days=31 * months)).replace(day=1)


def _midnight(day: dt.date, zone: str) -> int:
    return int(dt.datetime.combine(day, dt.time(), tzinfo=ZoneInfo(zone)).timestamp())
