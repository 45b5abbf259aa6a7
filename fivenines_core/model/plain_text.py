"""Clean text from outside, so that it cannot move a cursor or reorder its surroundings (pure)."""

import re

_ESCAPE_CODE = re.compile(r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)")
_CONTROL = re.compile(r"[\x00-\x08\x0e-\x1f\x7f-\x84\x86-\x9f]")
_UNUSUAL_BREAK = re.compile(r"[\v\f\x85]")
"""Word processors use these between lines and pages."""
_JOINERS = "\u200c\u200d"
"""Invisible, but part of the spelling of Persian, Indic scripts and emoji."""


def one_line(text: str) -> str:
    """Return the text without terminal escape codes and invisible characters, and with single spaces."""
    text = _ESCAPE_CODE.sub("", text)
    if not (text := " ".join(text.split())).isprintable():
        text = " ".join("".join(char for char in text if char.isprintable() or char in _JOINERS).split())
    return text


def without_controls(text: str) -> str:
    """Return the text without terminal escape codes and control characters, apart from its line breaks and tabs."""
    text = _ESCAPE_CODE.sub("", text)
    return _UNUSUAL_BREAK.sub("\n", _CONTROL.sub("", text))


def shorten(text: str, max_chars: int) -> str:
    """Cut the text to ``max_chars``, marking a cut with an ellipsis."""
    return text if len(text) <= max_chars else f"{text[: max_chars - 1].rstrip()}…"
