"""Parse an objective written as ``99.9 %``, ``99.9`` or ``0.999`` (pure)."""

from contextlib import suppress

from fivenines_core.io.quantities import share_of


def ratio_of(given: object) -> float:
    """Return the objective as a ratio; a number above 1 is a percentage. Raise ``ValueError`` if it is invalid."""
    with suppress(ValueError):
        ratio = share_of(given) if share_of(given) <= 1 else share_of(f"{given}%")
        if 0.5 <= ratio < 1:
            return ratio
    raise ValueError(f"{given} is no objective; write a share below 100 %, such as 99.9 %")
