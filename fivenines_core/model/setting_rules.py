"""Rules that the settings of several components share (pure). Each raises ``ValueError`` with the remedy."""

import re

from fivenines_core.model.inventory import Inventory

PATTERN_ERRORS = (re.error, OverflowError, RecursionError)
"""What ``re.compile`` raises for a pattern that is malformed, has a huge count, or is nested too deeply."""


def require_both_or_neither(settings: object, first: str, second: str) -> None:
    """Refuse one of two settings, such as a certificate and its key, without the other."""
    if (getattr(settings, first) is None) != (getattr(settings, second) is None):
        raise ValueError(f"{first} and {second} belong together")


def validate_pattern(text: str) -> str:
    """Return the text if it is a regular expression."""
    try:
        re.compile(text)
    except PATTERN_ERRORS as error:
        raise ValueError(f"not a regular expression: {error}") from error
    return text


def refuse_written_inventory(value: object) -> object:
    """Return an inventory that fivenines has derived, and refuse one that somebody has written."""
    if not isinstance(value, Inventory):
        raise ValueError("fivenines derives this from services; remove it")  # noqa: TRY004 -- pydantic needs a ValueError
    return value
