"""Times on the command line: read as people type them, repeated in UTC and in this machine's time zone (shell)."""

import re
from datetime import UTC, datetime, timedelta, tzinfo

from fivenines.commands.options import fail
from fivenines.config.durations import seconds_of

DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")


def moment_of(text: str, zone: tzinfo | None = UTC) -> float:
    """ISO 8601, also as ``2026/11/24 9:00 UTC``, in epoch seconds; raises ValueError with an example.

    ``zone`` is that of a time that names none; with None such a time is refused.
    """
    iso = " ".join(text.upper().split()).replace("/", "-")
    iso = re.sub(r" ?(UTC|GMT)$", "Z", iso)
    iso = re.sub(r"(?<=[- T+])(\d)(?!\d)", r"0\1", iso)
    try:
        found = datetime.fromisoformat(re.sub(r" (?=[-+Z])", "", iso))
    except ValueError:
        found = None
    if found is None or (found.tzinfo or zone) is None or not 1970 <= found.year < 9999:
        raise ValueError(f"{text!r} is not a time: write 2026-11-24T12:00:00Z or 2026-11-24 13:00+01:00")
    return found.replace(tzinfo=found.tzinfo or zone).timestamp()


def next_moment(text: str, zone: tzinfo, after: float) -> float | None:
    """When the clocks next show ``02:00`` or ``sunday 2:00``; None if ``text`` is no such time."""
    found = re.fullmatch(r"(?:([a-z]{3,}),?\s+)?([01]?\d|2[0-3]):([0-5]\d)", text.strip().lower())
    if found is None:
        return None
    today = datetime.fromtimestamp(after, zone).replace(
        hour=int(found[2]), minute=int(found[3]), second=0, microsecond=0
    )
    for day in (today + timedelta(days=days) for days in range(15)):
        at = day.timestamp()
        if at > after and DAYS[day.weekday()].startswith(found[1] or "") and datetime.fromtimestamp(at, zone) == day:
            return at
    return None


def moment(option: str, text: str, zone: tzinfo = UTC) -> float:
    """The time that ``option`` names, or exit 2."""
    try:
        return moment_of(text, zone)
    except ValueError as error:
        fail(f"{option}: {error}")


def duration(option: str, text: str, unit: str = "") -> float:
    """The seconds that ``option`` names, or exit 2. A bare number is of ``unit``, and refused where there is none."""
    try:
        number = float(text)
    except ValueError:
        spelled = text
    else:
        if not unit:
            fail(f"{option}: {text} needs a unit; write it like {text}m or {text}h")
        spelled = f"{number:f} {unit}"
    try:
        return seconds_of(spelled)
    except ValueError as error:
        fail(f"{option}: {error}")


def from_until(start: float, end: float) -> str:
    """``from 2026-12-24 18:00:00 until 2026-12-24 20:00:00 UTC (local time: … CET until … CET)``."""
    first, last = (datetime.fromtimestamp(at, UTC) for at in (start, end))
    here = [one.astimezone() for one in (first, last)]
    local = " until ".join(f"{one:%F %T %Z}" for one in here) if any(one.utcoffset() for one in here) else "the same"
    return f"from {first:%F %T} until {last:%F %T} UTC (local time: {local})"
