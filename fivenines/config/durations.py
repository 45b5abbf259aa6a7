"""Parse durations such as ``5 min`` and duration ranges such as ``5s..25s`` (pure)."""

import re

from fivenines_core.io.quantities import parse_duration

__all__ = ["parse_duration", "parse_duration_range", "parse_seconds"]

_MAX_SECONDS = 366 * 86_400


def parse_seconds(value: str | float) -> float:
    """Parse a duration; a bare number means seconds, even if it is quoted. Raise ValueError if invalid."""
    is_number = isinstance(value, str) and re.fullmatch(r"\s*[0-9]+(\.[0-9]+)?\s*", value)
    seconds = float(value) if is_number else parse_duration(value)
    if not 0 <= seconds <= _MAX_SECONDS:
        raise ValueError(f"'{value}' is negative or longer than a year; write a duration such as 30s or 5m")
    return seconds


def parse_duration_range(text: str | float | list[float] | tuple[float, float]) -> tuple[float, float]:
    """Parse ``5s..25s`` to (shortest, longest) in seconds; one duration is both. Raise ValueError if invalid."""
    if isinstance(text, list | tuple) and len(text) == 2:
        shortest, longest = map(parse_duration, text)
    else:
        first, _, last = str(text).partition("..")
        shortest, longest = parse_duration(first), parse_duration(last or first)
    if not 0 <= shortest <= longest:
        raise ValueError(f"'{text}' is not a span; write the shorter one first, like 5s..25s")
    return shortest, longest
