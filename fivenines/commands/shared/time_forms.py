"""Parse a point in time as people type it: ``2026-11-24 13:00``, ``tomorrow at 2am`` or ``5m ago`` (pure)."""

import contextlib
import datetime as dt
import re
from zoneinfo import ZoneInfo

from fivenines_core.io.quantities import parse_duration
from fivenines_core.model.clock_times import parse_time_of_day, parse_weekday
lazy from fivenines_core.model.time_zones import canonical_time_zone

_DAYS_FROM_TODAY = {"yesterday": -1, "today": 0, "tomorrow": 1}
_UNIX_TIME = re.compile(r"[1-9]\d{9}(\.\d+)?")
_UNIX_MILLISECONDS = re.compile(r"[1-9]\d{12}")
_DAY = r"(?P<day>\d{4}[-/]\d\d?[-/]\d\d?|\d{8}|(?!noon|midnight|[ap]m\b)[a-z]{2,}\.?)"
"""A date such as ``2026-11-24`` or ``20261124``, or a word such as ``tomorrow`` or ``sun.`` that is no time of day."""
_DAY_FIRST = re.compile(rf"{_DAY}(?:,? (?P<clock>.+))?")
_DAY_LAST = re.compile(rf"(?P<clock>.+?),? {_DAY}")
_TWELVE_HOUR_TIME = re.compile(r"^[\d:.]+ ?[ap]\.?m\b\.?")
_MISPLACED_FRACTION = re.compile(r"(?<!:\d\d:\d\d)(?<!\d{6})(?<!^\d{4}-\d\d-\d\d)[.,]")
"""A point or comma that follows neither the seconds (``14:30:00`` or ``143000``) nor the date."""
_SEASON = dt.timedelta(days=91)
_DAYS_TO_SEARCH = 15
"""Two weeks, because the clocks may skip the wanted time in one of them."""


def parse_time(
    text: str, now: dt.datetime, *, after: dt.datetime | None = None, zone_of_dates: dt.tzinfo | None = None
) -> dt.datetime:
    """Parse ``text`` in the time zone of ``now``, unless it names another. Raise ``ValueError`` with the cause.

    ``02:00`` and ``sun 02:00`` mean the first such time that follows ``after``, in its zone. Without ``after`` they
    mean the latest one up to ``now``. ``zone_of_dates`` replaces the zone of ``now`` for a date in digits.
    """
    if (seconds := _unix_time(text.strip(), now.timestamp())) is not None:
        return dt.datetime.fromtimestamp(seconds, now.tzinfo)
    words = " ".join(word for word in text.lower().split() if word not in ("at", "on"))
    words, named_zone = _split_zone(words, now)
    zone_of_dates = named_zone or zone_of_dates or now.tzinfo
    with contextlib.suppress(ValueError):
        return _parse_iso(words, zone_of_dates)

    day, clock = _split_day(words)
    if day[:1].isdigit():
        return _on_date(_parse_iso(day, zone_of_dates).date(), clock, zone_of_dates)
    if day in _DAYS_FROM_TODAY:
        return _on_date(now.date() + dt.timedelta(days=_DAYS_FROM_TODAY[day]), clock, named_zone or now.tzinfo)
    origin = after or now
    return _nearest(day, clock, origin.astimezone(named_zone or origin.tzinfo), is_forwards=after is not None)


def _unix_time(text: str, now: float) -> float | None:
    """Return the time of a form that needs no time zone, or None for any other form."""
    if text.lower() == "now":
        return now
    if match := re.fullmatch(r"(?i)(.+) ago", text):
        return now - parse_duration(match[1])
    if match := re.fullmatch(r"(?i)in (.+)", text):
        return now + parse_duration(match[1])
    if _UNIX_MILLISECONDS.fullmatch(text):
        raise ValueError("a Unix time is given in seconds, so leave out the three digits of the milliseconds")
    return float(text) if _UNIX_TIME.fullmatch(text) else None


def _split_zone(words: str, now: dt.datetime) -> tuple[str, dt.tzinfo | None]:
    """Take the name of a time zone off the end, if there is one."""
    rest, _, name = words.rpartition(" ")
    if name in ("utc", "gmt", "z"):
        return rest, dt.UTC
    if re.match(r"[a-z]+/", name):  # such as europe/berlin
        return rest, ZoneInfo(canonical_time_zone(name))
    # The pattern matches what looks like a zone's abbreviation, such as cet or pt. "sat" is Saturday.
    if not rest or not re.fullmatch(r"(?!sat)[a-z]{2,3}t|[ecmp]t|msk", name):
        return words, None
    # CST means different zones in different countries, so only the configured zone's own abbreviations are known.
    # All four seasons are tried, so that both CET and CEST are understood throughout the year.
    for season in (now, now + _SEASON, now + 2 * _SEASON, now - _SEASON):
        if season.tzname() == name.upper():
            return rest, dt.timezone(season.utcoffset() or dt.timedelta(), name.upper())
    raise ValueError(f"{name.upper()} is no known abbreviation in {now.tzinfo}; name a zone as +01:00 or Europe/Berlin")


def _split_day(words: str) -> tuple[str, str]:
    """Return the day and the time of day. Either is empty if it is left out."""
    match = _DAY_FIRST.fullmatch(words) or _DAY_LAST.fullmatch(words)
    if re.match(r"\d\d?[-/.]\d\d?[-/.]\d{4}|\d\d?/\d", words):
        raise ValueError("a date begins with the year")
    if re.search(r"\b(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)", words):
        raise ValueError("a date is written in digits, without the month's name")
    if re.search(r"(gmt|utc) ?[-+]", words):
        raise ValueError("an offset is written like +01:00, without GMT or UTC")
    if relative := re.search(r"\b(next|last|this)\b", words):
        raise ValueError(f"people mean different days by '{relative[0]}'; leave it out, or give the date")
    if match is None:
        return "", words
    if match["clock"] == "midnight":
        raise ValueError("midnight may be the start or the end of that day; 00:00 is its start")
    return match["day"], match["clock"] or ""


def _parse_iso(words: str, zone: dt.tzinfo | None) -> dt.datetime:
    """Parse ISO 8601, or a looser form like ``2026/11/24 9.30``. ``zone`` applies unless there is an offset."""
    iso = words.upper().replace("/", "-")
    iso = re.sub(r"(UTC|GMT)$", "Z", iso)
    # Pad single digits with a zero (2026-1-5 9.30 becomes 2026-01-05 09.30), and then turn 09.30 into 09:30.
    iso = re.sub(r"(?<=[- T+])(\d)(?!\d)", r"0\1", iso)
    iso = re.sub(r"(?<=[ T])\d\d(\.\d\d){1,2}(?!\d)", lambda clock: clock[0].replace(".", ":"), iso)
    if _MISPLACED_FRACTION.search(iso):
        raise ValueError("only seconds may have a fraction")  # Python would read 14,30 as 14:00:00.30
    iso = re.sub(r" (?=[-+Z])", "", iso)  # 13:00 +01:00 becomes 13:00+01:00
    parsed = dt.datetime.fromisoformat(iso)
    if not 1970 <= parsed.year < 9999:
        raise ValueError("the year is out of range")
    return parsed.replace(tzinfo=parsed.tzinfo or zone)


def _on_date(date: dt.date, clock: str, zone: dt.tzinfo | None) -> dt.datetime:
    # The ISO parser is tried first, because only it understands an offset or a fraction of a second.
    with contextlib.suppress(ValueError):
        iso_clock = _TWELVE_HOUR_TIME.sub(lambda match: f"{parse_time_of_day(match[0]):%R}", clock)
        return _parse_iso(f"{date} {iso_clock}", zone)
    return dt.datetime.combine(date, _parse_clock(clock), zone)


def _parse_clock(clock: str) -> dt.time:
    if not clock:
        raise ValueError("the time of day is missing")
    if re.fullmatch(r"\d\d:\d\d:\d\d", clock):  # as notifications show it
        return dt.time.fromisoformat(clock)
    if re.fullmatch(r"[\d:.]+ ?([ap]m)? ?(-|to) ?[\d:.]+ ?([ap]m)?", clock):
        raise ValueError("it is a range, so give its start and its end in separate options")
    return parse_time_of_day(clock)


def _nearest(weekday: str, clock: str, origin: dt.datetime, *, is_forwards: bool) -> dt.datetime:
    """Return the nearest such time after or before ``origin``. An empty ``weekday`` means any day."""
    if not weekday and re.fullmatch(r"\d[\d.hmsd]*", clock):  # such as 1430, 14.30 or 5m
        raise ValueError("a time of day needs a colon, and a duration needs a unit and 'ago' or 'in'")
    weekdays = [parse_weekday(weekday)] if weekday else range(7)
    first = dt.datetime.combine(origin.date(), _parse_clock(clock), origin.tzinfo)
    step = dt.timedelta(days=1 if is_forwards else -1)
    for days in range(_DAYS_TO_SEARCH):
        candidate = first + days * step
        is_later = candidate.timestamp() > origin.timestamp()
        # A time that the clocks skip comes back from its timestamp as a different time.
        exists = dt.datetime.fromtimestamp(candidate.timestamp(), origin.tzinfo) == candidate
        if exists and is_later == is_forwards and candidate.weekday() in weekdays:
            return candidate
    raise ValueError("the clocks skip that time")
