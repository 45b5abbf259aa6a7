"""Read the durations in log lines, also as a spreadsheet has saved them (pure)."""

import re
from collections.abc import Sequence
from math import nan

DURATION_MAX_SECONDS = 30 * 86_400
_UNITS_PER_SECOND = {"ns": 1e9, "us": 1e6, "µs": 1e6, "ms": 1e3, "s": 1.0}
_DURATION = re.compile(
    r"(?:(?P<hours>\d{1,9})h)?(?:(?P<minutes>\d{1,9})m(?!s))?"
    r"(?P<number>(?:\d++(?:[.,]\d++)?|\.\d++)(?:[eE][-+]?\d{1,3})?) ?(?P<unit>[nuµm]?s)?"
)
"""Such as ``0,25``, ``12 ms``, ``1.5e3us`` or ``1h2m3.5s``."""
_NO_VALUE = re.compile(r"(?i:|null|none|n/a)|-(?:\d[\d.,]*+ ?[nuµm]?s?)?|[\d.-]++(?:(?:, | : )[\d.-]++)+(?:ms)?")
"""Such as nothing, ``null``, ``-`` or ``-1ms``, or the list that nginx writes after a retry: ``0.002, 0.031``."""
_AMBIGUOUS = re.compile(r"[1-9]\d{0,2}[.,]\d{3}(?![\d.,eE])")
"""31,500 is 31.5 in Germany and 31500 in England, and 31.500 is the other way round."""
_DECIMAL_MARK = re.compile(r"\d([.,])\d++(?![.,])")
_GROUPED = re.compile(r"[1-9]\d{0,2}(?P<mark>[.,'\u2019\s])\d{3}(?:(?P=mark)\d{3})*(?!\d)")
"""A number that may have separators of thousands, such as ``31,500`` or ``1.234.567``."""
_WHOLE = re.compile(r"[1-9]\d{0,2}(?: ?[nuµm]?s)?")
"""A whole number below 1,000, with or without a unit."""
_WHOLE_NUMBERS_BY_CHANCE = 3
"""A column of fractions may have a few whole numbers."""


def seconds_in(duration: str, unit_seconds: float) -> float | None:
    """Return the seconds, NaN if the text says that there is no value, or None if it cannot be read."""
    seconds = _as_written(duration, unit_seconds)
    if seconds is None or seconds > DURATION_MAX_SECONDS:
        return None
    return nan if seconds < 0 else seconds


def _as_written(duration: str, unit_seconds: float) -> float | None:
    try:
        return float(duration) * unit_seconds
    except ValueError:
        match = _DURATION.fullmatch(duration)
    if match is None:
        return nan if _NO_VALUE.fullmatch(duration) else None
    if "," in duration and _AMBIGUOUS.match(match["number"]):
        return None
    number = float(match["number"].replace(",", "."))
    seconds = number / _UNITS_PER_SECOND[match["unit"]] if match["unit"] else number * unit_seconds
    return 3600 * int(match["hours"] or 0) + 60 * int(match["minutes"] or 0) + seconds


def without_separators(column: Sequence[str]) -> Sequence[str]:
    """Return a table's durations without separators of thousands. The other cells show what 31,500 or 31.500 is.

    Beside ``0,25`` the comma is the decimal mark, so ``31,500`` becomes ``31.500``. Beside ``0.25``, or beside more than
    a few whole numbers such as ``250``, it becomes ``31500``. Without any such hint, the column is left as it is.
    """
    distinct = set(column)
    unambiguous_marks = (_DECIMAL_MARK.search(text) for text in distinct if not _is_only_groups(text))
    decimal_marks = {match[1] for match in unambiguous_marks if match}
    if not decimal_marks:
        whole = set(filter(_WHOLE.fullmatch, distinct))
        whole_count = sum(map(whole.__contains__, column))
        if whole_count <= _WHOLE_NUMBERS_BY_CHANCE:
            return column
    plain = {text: _plain(text, decimal_marks) for text in distinct}
    return list(map(plain.__getitem__, column))


def _is_only_groups(text: str) -> bool:
    """Return whether all marks may be separators of thousands, as in ``31,500`` but not in ``31,500.2``."""
    groups = _GROUPED.match(text)
    return groups is not None and not text.startswith((".", ","), groups.end())


def _plain(text: str, decimal_marks: set[str]) -> str:
    """Remove the separators of thousands, and turn a decimal comma into a point. nginx's lists keep their commas."""
    groups = _GROUPED.match(text)
    if groups and groups["mark"] not in decimal_marks:
        text = text.replace(groups["mark"], "")
    return text.replace(",", ".") if decimal_marks == {","} and ", " not in text else text
