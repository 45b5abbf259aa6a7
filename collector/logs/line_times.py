"""Convert the times in log lines to epoch seconds (pure)."""

from datetime import datetime, tzinfo
from functools import lru_cache
from math import nan

_MONTHS = {
    name: number
    for number, name in enumerate(
        ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"), 1
    )
}
_SECONDS_MAX = 1e11
"""A larger number is in milliseconds, microseconds or nanoseconds."""


class LineTimes:
    """Reads ``30/Dec/2026:23:45:11 +0100``, ISO 8601 and epoch times. One without an offset is in ``zone``.

    A ``zone`` of None is that of this machine.
    """

    def __init__(self, zone: tzinfo | None) -> None:
        self._zone = zone
        self._start_of_minute = lru_cache(maxsize=1024)(self._parse_minute)
        self.has_assumed_zone = False
        self._now: float | None = None

    def follow_clock(self, now: float) -> None:
        """In the hour that repeats at the end of summer time, take a time without an offset for the one nearer to now."""
        self._now = now
        self._start_of_minute.cache_clear()

    def parse(self, text: str) -> float:
        """Return the time, or NaN if it is none."""
        try:
            if text[2] == "/":
                seconds, _, offset = text[18:].partition(" ")
                return self._start_of_minute(text[:17], offset) + float(seconds)
            if text[4] == "-":
                return self._parse_iso(text)
            return _in_seconds(float(text))
        except (ValueError, LookupError, OverflowError):
            return nan

    def _parse_minute(self, text: str, offset: str) -> float:
        day, month, year, minute = text[:2], _MONTHS[text[3:6].title()], text[7:11], text[12:]
        return self._parse_iso(f"{year}-{month:02}-{day}T{minute}:00{offset}")

    def _parse_iso(self, text: str) -> float:
        moment = datetime.fromisoformat(text)
        if moment.tzinfo is not None:
            return moment.timestamp()
        self.has_assumed_zone = True
        first = moment.replace(tzinfo=self._zone).timestamp()
        if self._now is None:
            return first
        second = moment.replace(tzinfo=self._zone, fold=1).timestamp()
        return second if abs(second - self._now) < abs(first - self._now) else first


def _in_seconds(number: float) -> float:
    return next((number / unit for unit in (1, 1e3, 1e6, 1e9) if number / unit < _SECONDS_MAX), nan)
