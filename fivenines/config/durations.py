"""Parse duration ranges such as ``5s..25s`` (pure)."""

from fivenines_core.io.quantities import parse_duration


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
