"""Parse times of day and weekdays as people type them, in a setting or on the command line (pure)."""

import datetime as dt
import re

WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAY_GROUPS = {
    "daily": "mon-sun",
    "everyday": "mon-sun",
    "weekday": "mon-fri",
    "weekdays": "mon-fri",
    "weekend": "sat-sun",
    "weekends": "sat-sun",
}
_TIME = re.compile(r"(?P<hour>\d\d?)(?:[:.h]?(?P<minute>[0-5]\d)(?::00)?)?h?(?P<half>[ap]m)?")
"""Matches ``9``, ``09:30``, ``9.30``, ``9h30``, ``0930``, ``09:30:00``, ``17h`` and ``5pm``. ``half`` is am or pm."""
_SMALL_HOUR = re.compile(r"(?:^|\s)([1-6](?:[:.][0-5]\d)?)$")
_TIME_ZONE = re.compile(r"(?i)\b(utc|gmt|[cew]et|[ecmp]t|[a-z]e?[sd]t|(africa|america|asia|australia|europe)/\w+)\b")
_CRON_WILDCARD = re.compile(r"(?<!\S)\*(/\d+)?(?!\S)")
_END_OF_DAY = re.compile(r"24([:.h]?00){1,2}h?")


def plain_spelling(text: str) -> str:
    """Return days and times in one spelling: ``Mon to Fri 9 a.m. - noon`` becomes ``mon-fri 9am-12pm``."""
    text = text.lower().strip()
    text = re.sub(r"\b(12 )?noon\b", "12pm", text)
    text = re.sub(r"\b(12 )?midnight\b", "12am", text)
    text = re.sub(r"(?<=[a-z])\s*/\s*(?=[a-z])", " ", text)  # Mon/Wed/Fri
    text = re.sub(r"\bevery day\b", "daily", text)
    text = re.sub(r"(?<=\d)\s*([ap])\.?m\b\.?", r"\1m", text)
    return re.sub(r"\s*(?:[-\u2010-\u2015]|\.\.|\b(?:to|through|thru|until|till)\b)\s*", "-", text)


def refuse_zone_and_cron(text: str) -> None:
    """Raise ``ValueError`` if the days and times of a setting name a time zone, or are a cron expression."""
    if zone := _TIME_ZONE.search(text):
        raise ValueError(f"the time zone {zone[0]} belongs in the setting time_zone")
    if _CRON_WILDCARD.search(text):
        raise ValueError("this setting takes no cron expression")


def parse_time_of_day(text: str) -> dt.time:
    """Parse a time such as ``9``, ``09:30``, ``0930`` or ``5 p.m.``. Raises ``ValueError``."""
    spelling = plain_spelling(text)
    if _END_OF_DAY.fullmatch(spelling):
        raise ValueError(f"the last time of a day is 23:59, so write '{text}' as 00:00 of the next day")
    match = _TIME.fullmatch(spelling)
    if match is None or int(match["hour"]) > (12 if match["half"] else 23):
        raise ValueError(f"'{text}' is not a time of day such as 09:30 or 5pm")
    hour = int(match["hour"])
    if match["half"]:
        hour %= 12
    if match["half"] == "pm":
        hour += 12
    return dt.time(hour, int(match["minute"] or 0))


def time_of_day_doubt(text: str) -> str | None:
    """Return a warning if a valid text ends in a time such as ``2:30``, which is at night without am or pm."""
    match = _SMALL_HOUR.search(text.strip())
    if match is None:
        return None
    night = parse_time_of_day(match[1])
    afternoon = night.replace(hour=night.hour + 12)
    return f"{match[1]} is read as {night:%H:%M} in the morning; write {night:%H:%M} or {afternoon:%H:%M}"


def parse_weekday(word: str) -> int:
    """Return 0 for ``Monday``, ``Mon.``, ``M`` or ``mondays``, and so on. Raises ``ValueError``."""
    start = word.lower().rstrip(".:")
    if len(start) > len("wed"):  # drop the s of "mondays" or "weds", but not that of "s" for Saturday or Sunday
        start = start.removesuffix("s")
    names = [name for name in WEEKDAYS if name.startswith(start)]
    if not start or not names:
        raise ValueError(f"'{word}' is not the English name of a day")
    if len(names) > 1:
        raise ValueError(f"'{word}' may mean {' or '.join(names)}")
    return WEEKDAYS.index(names[0])


def parse_weekdays(word: str) -> list[int]:
    """Return the days of ``tue``, ``fri-mon`` or ``weekdays``, in plain spelling. Raises ``ValueError``."""
    ends = _DAY_GROUPS.get(word.rstrip(":"), word).split("-", 1)
    first = parse_weekday(ends[0])
    last = parse_weekday(ends[-1])
    count = (last - first) % 7 + 1
    return [(first + offset) % 7 for offset in range(count)]
