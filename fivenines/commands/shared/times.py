"""Parse the times and durations given on the command line, and format time ranges for output (shell)."""

import re
from datetime import UTC, datetime, timedelta, tzinfo

import typer

from fivenines.commands.shared.flag_kinds import Time
from fivenines.commands.shared.output import fail
from fivenines_core.io.quantities import parse_duration

DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")


def parse_time(text: str, zone: tzinfo | None = UTC) -> float:
    """Parse ISO 8601, or a looser form like ``2026/11/24 9:00 UTC``, to epoch seconds; raise ValueError otherwise.

    ``zone`` applies to a time without a time zone; if it is None, such a time is rejected.
    """
    iso = " ".join(text.upper().split()).replace("/", "-")
    iso = re.sub(r" ?(UTC|GMT)$", "Z", iso)
    iso = re.sub(r"(?<=[- T+])(\d)(?!\d)", r"0\1", iso)
    iso = re.sub(r"(?<=[ T])\d\d(\.\d\d){1,2}(?!\d)", lambda clock: clock[0].replace(".", ":"), iso)
    is_misread = re.search(r"(?<!:\d\d:\d\d)(?<!\d{6})(?<!^\d{4}-\d\d-\d\d)[.,]", iso)  # as a fraction of a second
    try:
        parsed = None if is_misread else datetime.fromisoformat(re.sub(r" (?=[-+Z])", "", iso))
    except ValueError:
        parsed = None
    if parsed is None or (parsed.tzinfo or zone) is None or not 1970 <= parsed.year < 9999:
        raise ValueError(f"{text!r} is not a time: write 2026-11-24T12:00:00Z or 2026-11-24 13:00+01:00")
    return parsed.replace(tzinfo=parsed.tzinfo or zone).timestamp()


def next_occurrence(text: str, zone: tzinfo, after: float) -> float | None:
    """Return the next occurrence of a time like ``02:00`` or ``sunday 2:00``; None if ``text`` has another form."""
    match = re.fullmatch(r"(?:([a-z]{3,}),?\s+)?([01]?\d|2[0-3]):([0-5]\d)", text.strip().lower())
    if match is None:
        return None
    today = datetime.fromtimestamp(after, zone).replace(
        hour=int(match[2]), minute=int(match[3]), second=0, microsecond=0
    )
    for day in (today + timedelta(days=days) for days in range(15)):
        at = day.timestamp()
        if at > after and DAYS[day.weekday()].startswith(match[1] or "") and datetime.fromtimestamp(at, zone) == day:
            return at
    return None


def parse_time_option(option: str, text: str, zone: tzinfo = UTC, other_forms: str = "") -> float:
    """Parse the value of ``option`` as a time, or exit with status 2. Warn of an offset that may be meant as a range."""
    try:
        at = parse_time(text, zone)
    except ValueError as error:
        fail(f"{option}: {error}{other_forms}")
    offset = re.search(r"\d[ Tt]+[\d:.]+ ?([-/]\d[\d:]*)\s*$", text)
    if offset and parse_time(text[: offset.start(1)], zone) != at:
        typer.echo(
            f"warning: {option}: {offset[1]} is read as an offset from UTC, not as the end of a range, so this is "
            f"{datetime.fromtimestamp(at, zone):%F %R %Z}",
            err=True,
        )
    return at


def parse_planned_time(option: str, text: str, zone: tzinfo, now: float, after: float) -> float:
    """Parse a time that may also be ``now``, ``tomorrow 2am``, or the first ``sun 02:00`` that follows ``after``."""
    if text.strip().lower() == "now":
        return now
    text = re.sub(
        r"(?i)(?<!\S)(0?[1-9]|1[0-2])(?:[:.](\d\d))? ?([ap])m\b",
        lambda clock: f"{int(clock[1]) % 12 + 12 * (clock[3] in 'pP')}:{clock[2] or '00'}",
        text,
    )
    for days, word in enumerate(("today", "tomorrow")):
        text = re.sub(rf"(?i)^{word},? ", f"{datetime.fromtimestamp(now, zone) + timedelta(days):%F} ", text)
    other_forms = ", or else now, 02:00, 'tomorrow 02:00' or 'sun 02:00'"
    return next_occurrence(text, zone, after) or parse_time_option(option, text, zone, other_forms)


def parse_duration_option(option: str, text: str, unit: str = "") -> float:
    """Parse the value of ``option`` to seconds, or exit with status 2. A bare number needs a default ``unit``."""
    try:
        number = float(text)
    except ValueError:
        spelled = text
    else:
        if not unit:
            fail(f"{option}: {text} needs a unit; write it like {text}m or {text}h")
        spelled = f"{number:f} {unit}"
    try:
        return parse_duration(spelled)
    except ValueError as error:
        fail(f"{option}: {error}")


def format_time_range(start: float, end: float, zone: tzinfo = UTC) -> str:
    """Format a range as ``from 2026-12-24 18:00:00 until 2026-12-24 20:00:00 UTC (local time: …)``.

    This machine's local time is added if it differs, so that a person who meant that one sees the mistake.
    """
    first, last = (datetime.fromtimestamp(at, zone) for at in (start, end))
    is_local = all(at.astimezone().utcoffset() == at.utcoffset() for at in (first, last))
    first_zone = "" if first.tzname() == last.tzname() else f" {first:%Z}"
    text = f"from {first:%F %T}{first_zone} until {last:%F %T %Z}"
    if is_local:
        return text
    local = " until ".join(f"{at.astimezone():%F %T %Z}" for at in (first, last))
    return f"{text} (local time: {local})"


def format_time(at: float, zone: tzinfo) -> str:
    """Format a time so that it can be given to a flag: ``2026-11-24T13:00:00+01:00``, or with ``Z`` for UTC."""
    return datetime.fromtimestamp(at, zone).isoformat(timespec="seconds").replace("+00:00", "Z")


def read_past_range(start: Time, end: Time, zone: tzinfo) -> tuple[float, float]:
    """Return both ends in epoch seconds. From ``23:00`` to ``01:00`` means the two hours that began most recently."""
    now = datetime.now(zone)
    first = start.read(now)
    last = end.read(now, after=first)
    if first.timestamp() >= last.timestamp():
        fail(f"{start.flag} must be before {end.flag}")
    return first.timestamp(), last.timestamp()
