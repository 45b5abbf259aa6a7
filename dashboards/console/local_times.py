"""Read and write the local times of the console's forms (pure). What cannot be read raises ``ValueError`` with a hint."""

from datetime import datetime
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError


def parse_zone(name: str) -> ZoneInfo:
    """Return a time zone by its name. An empty name means UTC."""
    try:
        return ZoneInfo(name or "UTC")
    except (ZoneInfoNotFoundError, ValueError, OSError) as error:
        raise ValueError(f"'{name}' is not a time zone; write it like Europe/Berlin") from error


def is_skipped(local: datetime) -> bool:
    """Return whether a change of clocks leaves out this time."""
    return datetime.fromtimestamp(local.timestamp(), local.tzinfo).time() != local.time()


def _is_repeated(local: datetime) -> bool:
    return local.replace(fold=0).utcoffset() != local.replace(fold=1).utcoffset()


def field_text(at: float, zone: str) -> str:
    """Write a time as ``2027-01-31 22:00``. It has its offset only in the hour that a change of clocks repeats."""
    local = datetime.fromtimestamp(at, ZoneInfo(zone))
    if not _is_repeated(local):
        local = local.replace(tzinfo=None)
    return local.isoformat(" ", "seconds" if local.second else "minutes")


def parse_field(text: str, zone: ZoneInfo) -> float:
    """Read what :func:`field_text` writes. A repeated time needs its offset, since an hour may decide a credit."""
    try:
        typed = datetime.fromisoformat(text.strip())
        local = typed if typed.tzinfo else typed.replace(tzinfo=zone)
        exists = not is_skipped(local)
    except (ValueError, OverflowError) as error:
        raise ValueError(f"'{text}' is not a time; write it like 2027-01-31 22:00") from error
    if not exists:
        raise ValueError(f"the clocks in {zone.key} skip {local:%H:%M} on that day")
    if _is_repeated(local):
        first, second = (field_text(local.replace(fold=fold).timestamp(), zone.key) for fold in (0, 1))
        raise ValueError(
            f"the clocks in {zone.key} show {local:%H:%M} twice on that day; "
            f"write {first} for the first time, or {second} for the second"
        )
    return local.timestamp()
