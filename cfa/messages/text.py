"""Make text from users and monitored services safe and short enough for a message (pure)."""

import re

_WHITESPACE = re.compile(r"[\t\n\r\u2028\u2029]+")
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters, overrides of the writing direction, and surrogates, which UTF-8 cannot encode."""


def printable(text: str) -> str:
    """Put text on one line and spell out its control characters, so that it cannot pass for other output."""
    return _UNPRINTABLE.sub(lambda match: ascii(match[0])[1:-1], _WHITESPACE.sub(" ", text))


def shorten(text: str, max_chars: int) -> str:
    """Cut text to ``max_chars``, with an ellipsis if anything is missing."""
    return text if len(text) <= max_chars else f"{text[: max_chars - 1].rstrip()}…"
