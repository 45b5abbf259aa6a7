"""Fit paragraphs and long lists of names into a terminal (pure)."""

import textwrap
from collections.abc import Sequence

from fivenines_core.model.plain_text import one_line

WIDTH = 80
MAX_NAMES = 5


def wrapped(text: str) -> list[str]:
    """Return the lines of a paragraph, in which no name is divided."""
    return textwrap.wrap(one_line(text), WIDTH, break_long_words=False, break_on_hyphens=False)


def some_of(names: Sequence[str]) -> str:
    """Return the first few names, and count the rest."""
    shown = one_line(", ".join(names[:MAX_NAMES]))
    return f"{shown} and {len(names) - MAX_NAMES:,} more" if len(names) > MAX_NAMES else shown
