"""Read from an HTTP response how long the service wants no extra requests (pure)."""

from collections.abc import Mapping

from fivenines_core.model.retrying import parse_retry_after

DEFAULT_PAUSE_SECONDS = 60.0
MAX_PAUSE_SECONDS = 300.0
"""A longer pause would let a maintenance page hide an outage, or its end, from a check that runs rarely."""


def pause_seconds(status: int | None, headers: Mapping[str, str], now: float) -> float:
    """Return the pause that status 429 or an error's ``Retry-After`` asks for, or 0. ``now`` is UTC."""
    if status is None or status < 400:
        return 0.0
    seconds = parse_retry_after(headers.get("retry-after", ""), now)
    if seconds is None:
        return DEFAULT_PAUSE_SECONDS if status == 429 else 0.0
    return min(seconds, MAX_PAUSE_SECONDS)
