"""Parse durations such as ``5 min`` and duration ranges such as ``5s..25s`` (pure)."""

from fivenines_core.io.quantities import seconds_of

__all__ = ["seconds_of", "span_of"]


def span_of(text: str | float | list[float] | tuple[float, float]) -> tuple[float, float]:
    """Parse ``5s..25s`` to (shortest, longest) in seconds; one duration is both. Raise ValueError if invalid."""
    if isinstance(text, list | tuple) and len(text) == 2:
        shortest, longest = map(seconds_of, text)
    else:
        first, _, last = str(text).partition("..")
        shortest, longest = seconds_of(first), seconds_of(last or first)
    if not 0 <= shortest <= longest:
        raise ValueError(f"'{text}' is not a span; write the shorter one first, like 5s..25s")
    return shortest, longest
