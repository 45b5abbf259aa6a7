"""The value that a database check writes and reads back (pure)."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class WrittenValue:
    """``owner`` names the location, host and check. ``token`` is unique, and may be removed after ``keep_seconds``."""

    owner: str
    token: str
    keep_seconds: int
