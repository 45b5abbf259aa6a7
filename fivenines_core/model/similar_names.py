"""Find the names that a misspelt one may stand for (pure)."""

from collections.abc import Iterable
from difflib import get_close_matches


def similar_names(typed: str, names: Iterable[str], *, min_similarity: float = 0.6) -> list[str]:
    """Return up to three of ``names``, the most similar first. Upper and lower case count as the same.

    A ``min_similarity`` of 0 accepts any name, and 1 only one that differs in nothing but case.
    """
    by_lowercase = {name.casefold(): name for name in names}
    matches = get_close_matches(typed.casefold(), by_lowercase, cutoff=min_similarity)
    return [by_lowercase[match] for match in matches]
