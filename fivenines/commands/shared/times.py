"""Read a range of times from two flags, and format times for output (shell)."""

from datetime import UTC, datetime, tzinfo

from fivenines.commands.shared.flag_kinds import Time
from fivenines.commands.shared.output import fail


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
    last = end.read_as_end(now, first)
    if first.timestamp() >= last.timestamp():
        fail(f"{start.flag} must be before {end.flag}")
    return first.timestamp(), last.timestamp()
