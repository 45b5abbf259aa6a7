"""Convert the times in log lines to epoch seconds. One without an offset is *local*, and is read as if in UTC (pure)."""

import re
from collections.abc import Sequence
from datetime import UTC, datetime
from math import nan

import numpy as np
from numpy.typing import NDArray

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_DAY = r"(?P<day>\d\d?)"
_MONTH = r"(?P<month>\d\d?)"
_NAME = r"(?P<month>[A-Za-z]{3})"
_YEAR = r"(?P<year>\d{4})"
_WEEKDAY = r"(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?"
_CLOCK = r"(?P<hour>\d\d?):(?P<minute>\d\d):(?P<second>\d\d(?:[.,]\d{1,9})?)(?: (?P<half>[AP]M))?"
_OFFSET = r"(?P<offset> ?(?:GMT|UTC)?[-+]\d\d:?\d\d|[-+]\d\d|Z| UTC| GMT)?"
_SHAPES = (
    rf"{_WEEKDAY}{_DAY}[-/ ]{_NAME}[-/ ]{_YEAR}[: ]{_CLOCK}{_OFFSET}",  # 30/Dec/2026:23:45:11 +0100
    rf"{_YEAR}[-/.]{_MONTH}[-/.]{_DAY}(?:[T :_\t]| - ){_CLOCK}{_OFFSET}",  # 2026/12/30 23:45:11
    rf"{_WEEKDAY}{_NAME}  ?{_DAY} {_CLOCK}{_OFFSET} {_YEAR}",  # Wed Dec 30 23:45:11 2026
    rf"{_WEEKDAY}{_NAME} {_DAY},? {_YEAR},? (?:@ )?{_CLOCK}{_OFFSET}",  # Dec 30, 2026 @ 23:45:11
    rf"{_DAY}\.{_MONTH}\.{_YEAR},? {_CLOCK}{_OFFSET}",  # 30.12.2026 23:45:11
)
"""A date such as 03/04/2026 is not among them, because it does not show which number is the month."""
ANY_TIME = "(?:{})".format(re.sub(r"\?P<\w+>", "?:", "|".join(_SHAPES)))
"""A pattern for all shapes, without their named groups."""
_ZONE_NAME = r"(?: [A-Z]{3,5}| \([\w ]+\))?"
_COMPILED_SHAPES = [re.compile(rf"\[?{shape}(?(offset){_ZONE_NAME})\]?", re.ASCII) for shape in _SHAPES]
"""A time may stand in brackets. Only one with an offset may be followed by a zone's name, as in ``+0100 CET``."""
_SECONDS = re.compile(r":\d\d:(?P<whole>\d\d)(?!:)[.,]?(?P<fraction>\d{0,9})")
ROUNDED = re.compile(r"(?<![\w.])\d(?:[.,]\d{1,8}E|(?:\.\d{1,5})?[eE])\+(?:09|1\d)\b")
"""A time that a spreadsheet has rounded, such as 1.79689E+12, which stands for hours of requests.

Caddy's times have an exponent too, but keep all their digits, and so do not match.
"""
CUT_TO_MINUTES = re.compile(r"\d,? \d\d?:\d\d(?![:\d])|\dT\d\d:\d\d(?![:\dZ+-])")
"""A time that has lost its seconds, such as ``2026-12-30 23:45``.

``2026-12-30T23:45Z`` does not match, because Java leaves out seconds that are zero.
"""
_ZONE_ABBREVIATION = re.compile(r"(?<![A-Z])[A-Z]{3,5}(?![A-Za-z])")
_EPOCH_SECONDS_RANGE = (1e8, 1e11)
"""A larger number is in milliseconds, microseconds or nanoseconds. A smaller one may be a spreadsheet's days."""

type Times = tuple[NDArray[np.float64], NDArray[np.bool_]]


def parse_times(texts: Sequence[str], time_format: str = "") -> Times:
    """Return each time, or NaN if it is none, and whether it is local."""
    by_minute = None if time_format else _parse_each_minute_once(texts)
    return by_minute or _parse_each(texts, time_format)


def _parse_each(texts: Sequence[str], time_format: str = "") -> Times:
    parsed = {text: _parse(text, time_format) for text in set(texts)}
    times, are_local = zip(*map(parsed.__getitem__, texts), strict=True)
    return np.array(times), np.array(are_local)


def _parse_each_minute_once(texts: Sequence[str]) -> Times | None:
    """Parse only the times that differ from the one before in more than their seconds, which is ten times as fast.

    Return None unless all have the same length, and their seconds in the same place.
    """
    joined = "".join(texts)
    place = _SECONDS.search(texts[0])
    if place is None or not joined.isascii() or len(set(map(len, texts))) > 1:
        return None
    # The table has a row for each time, and a column for each character.
    characters = np.frombuffer(joined.encode(), np.uint8).reshape(len(texts), -1)
    digit_places = [*range(*place.span("whole")), *range(*place.span("fraction"))]
    digits = characters[:, digit_places] - ord("0")  # bytes have no sign, so any other character gives more than 9
    place_values = 10.0 ** (1 - np.arange(len(digit_places)))  # 10, 1, 0.1 and so on
    seconds = (digits * place_values).sum(axis=1)
    if digits.max() > 9 or seconds.max() >= 60 or (characters[:, place.start()] != ord(":")).any():
        return None

    minutes = np.delete(characters, digit_places, axis=1)
    differs_from_previous = (minutes[1:] != minutes[:-1]).any(axis=1)
    begins_minute = np.append(arr=True, values=differs_from_previous)  # the first time always does
    times, are_local = _parse_each([texts[index] for index in np.flatnonzero(begins_minute).tolist()])
    minute_starts = np.round(times - seconds[begins_minute], 5)
    if (minute_starts % 60 != 0).any():  # a time is damaged, or its fraction is longer than that of the first
        return None
    minute_of_line = begins_minute.cumsum() - 1
    return minute_starts[minute_of_line] + seconds, are_local[minute_of_line]


def _parse(text: str, time_format: str) -> tuple[float, bool]:
    try:
        if time_format:
            moment = _moment_by_format(text, time_format)
        elif ":" in text:
            moment = _moment_in(text)
        else:
            return _epoch_seconds(text), False
        if moment.tzinfo is None:
            return moment.replace(tzinfo=UTC).timestamp(), True
        return moment.timestamp(), False
    except ValueError, OverflowError, re.error:
        return nan, False


def _moment_by_format(text: str, time_format: str) -> datetime:
    # Python knows only this machine's names for %Z. Most names are ambiguous, so all but those of UTC mean local time.
    names = _ZONE_ABBREVIATION.findall(text) if "%Z" in time_format else []
    name = names[-1] if names else "%Z"
    moment = datetime.strptime(text, time_format.replace("%Z", name))  # noqa: DTZ007 -- it may be local
    return moment.replace(tzinfo=UTC) if name in ("UTC", "GMT") and moment.tzinfo is None else moment


def _moment_in(text: str) -> datetime:
    if not _SECONDS.search(text) and CUT_TO_MINUTES.search(text):
        raise ValueError("the seconds are missing")
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        for shape in _COMPILED_SHAPES:
            if match := shape.fullmatch(text):
                return datetime.fromisoformat(_as_iso(match))
        raise


def _as_iso(time: re.Match[str]) -> str:
    month = int(time["month"]) if time["month"].isdecimal() else _MONTHS.index(time["month"].lower()) + 1
    hour = int(time["hour"].replace("24", "0"))  # JavaScript calls the first hour of a day 24
    if time["half"]:
        hour = hour % 12 + (12 if time["half"] == "PM" else 0)
    second = re.sub("^60", "59", time["second"])  # a leap second
    offset = ""
    if time["offset"]:
        offset = re.sub("[ A-Z]", "", time["offset"]) or "Z"
    return f"{time['year']}-{month:02}-{int(time['day']):02}T{hour:02}:{time['minute']}:{second}{offset}"


def _epoch_seconds(text: str) -> float:
    if "+" in text and ROUNDED.match(text):
        return nan
    number = float(text.replace(",", "."))
    lowest, highest = _EPOCH_SECONDS_RANGE
    for unit in (1, 1e3, 1e6, 1e9):
        if lowest <= number / unit < highest:
            return number / unit
    return nan
