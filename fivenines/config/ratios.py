"""Parse an availability objective written as ``99.9 %``, ``99.9`` or ``0.999`` (pure)."""

from contextlib import suppress

from fivenines_core.io.quantities import parse_ratio


def parse_objective(value: object) -> float:
    """Return the objective as a ratio; a number above 1 is a percentage. Raise ``ValueError`` if it is invalid."""
    with suppress(ValueError):
        ratio = parse_ratio(value) if parse_ratio(value) <= 1 else parse_ratio(f"{value}%")
        if 0.5 <= ratio < 1:
            return ratio
    raise ValueError(f"{value} is not an objective; write a share below 100 % and of at least 50 %, such as 99.9 %")
