"""How long to wait before the next attempt: exponential back-off, and a server's ``Retry-After`` (pure)."""

from contextlib import suppress
from datetime import UTC
from email.utils import parsedate_to_datetime

MAX_DOUBLINGS = 64
"""Far more than any wait needs to reach its limit. Without it, the power would overflow in a long outage."""


def backoff_seconds(failures: int, first: float, longest: float) -> float:
    """Return the wait after so many failures in a row. It is ``first`` after one, and doubles up to ``longest``."""
    doublings = min(failures - 1, MAX_DOUBLINGS)
    return min(first * 2.0**doublings, longest)


def parse_retry_after(header: str, now: float) -> float | None:
    """Return the seconds that a ``Retry-After`` asks for, or None if it is neither a duration nor a date.

    A date is in UTC unless it names a zone (RFC 9110, section 5.6.7). The caller must limit the result.
    """
    with suppress(ValueError):
        seconds = float(header)
        return seconds if seconds >= 0 else None
    try:
        date = parsedate_to_datetime(header)
    except ValueError, OverflowError:
        return None
    until = date.replace(tzinfo=date.tzinfo or UTC).timestamp()
    return max(0.0, until - now)
