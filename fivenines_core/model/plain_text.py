"""Turn text from outside into one line that cannot move a cursor or reorder its surroundings (pure)."""

import re

_ESCAPE_CODE = re.compile(r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)")
_JOINERS = "\u200c\u200d"
"""Invisible, but part of the spelling of Persian, Indic scripts and emoji."""


def one_line(text: str) -> str:
    """Return the text without terminal escape codes and invisible characters, and with single spaces."""
    text = _ESCAPE_CODE.sub("", text)
    if not (text := " ".join(text.split())).isprintable():
        text = " ".join("".join(char for char in text if char.isprintable() or char in _JOINERS).split())
    return text


def shorten(text: str, max_chars: int) -> str:
    """Cut the text to ``max_chars``, marking a cut with an ellipsis."""
    return text if len(text) <= max_chars else f"{text[: max_chars - 1].rstrip()}…"
