"""List names in a few words (pure)."""

from collections.abc import Sequence

from fivenines_core.model.formatting import join_names

MAX_NAMES = 3
MAX_NAME_CHARS = 40


def some_of(names: Sequence[str], limit: int = MAX_NAMES) -> str:
    """List the first few names and count the rest: ``a, b and 4 more``."""
    return join_names(names if len(names) <= limit else [*names[: limit - 1], f"{len(names) - limit + 1} more"])
