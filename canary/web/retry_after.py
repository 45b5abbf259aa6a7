"""Read from an HTTP response how long the service wants no extra requests (pure)."""

from collections.abc import Mapping
from datetime import UTC
from email.utils import parsedate_to_datetime

DEFAULT_PAUSE_SECONDS = 60.0
MAX_PAUSE_SECONDS = 300.0
"""A longer pause would let a maintenance page hide an outage, or its end, from a check that runs rarely."""


def pause_seconds(status: int | None, headers: Mapping[str, str], now: float) -> float:
    """Return the pause that status 429 or an error's ``Retry-After`` asks for, or 0. ``now`` is UTC."""
    if status is None or status < 400:
        return 0.0
    seconds = _parse_retry_after(headers.get("retry-after", "").strip(), now)
    if seconds is None:
        return DEFAULT_PAUSE_SECONDS if status == 429 else 0.0
    return min(max(seconds, 0.0), MAX_PAUSE_SECONDS)


def _parse_retry_after(value: str, now: float) -> float | None:
    """Parse a number of seconds or a date (RFC 9110, section 10.2.3). Return None for anything else."""
    if value.isascii() and value.isdigit():
        return float(value)
    try:
        date = parsedate_to_datetime(value)
    except ValueError, OverflowError:
        return None
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp() - now
