"""Tell the headers of CSV from its rows and titles, whichever keys name the fields (pure)."""

import csv
import re
from collections.abc import Iterable

TITLE_LINES_MAX = 10
SIGN_OF_A_REQUEST = re.compile(r"[:{]|\b\d{3}|(?<![A-Za-z ])/| /[^ ]")
"""A sign that a line is no header: a colon, a brace, three digits, or a slash as in ``/cart`` but not in ``Date/Time``.

A stranger can write the names of columns into a request. But its line has a time, a status or a path too.
"""


def delimiter_of(header: str) -> str:
    """Return the character between a header's names."""
    return max(",;\t|", key=header.count)


def cells_of(line: str, delimiter: str) -> list[str]:
    """Return a line's cells, or none if it is not CSV."""
    try:
        return [cell.strip() for cell in next(csv.reader([line], delimiter=delimiter, skipinitialspace=True))]
    except csv.Error:
        return []


def names_in(line: str) -> list[str]:
    """Return the names of the columns, or none if the line cannot be a header."""
    if SIGN_OF_A_REQUEST.search(line):
        return []
    # Each of several joined exports may begin with a byte order mark.
    return cells_of(line.removeprefix("\ufeff"), delimiter_of(line))


def likeliest_header(first_lines: Iterable[str]) -> str:
    """Return the line that names the most columns, since a title names fewer, or "" if none names two."""
    widths = {line: len(set(names_in(line)) - {""}) for line in first_lines}
    return max((line for line in widths if widths[line] > 1), key=widths.__getitem__, default="")


def replaces(line: str, header: str) -> bool:
    """Return whether a line is the header of a further export, which may have other columns too."""
    names = {name.lower() for name in names_in(line) if name}
    return len(names.intersection(map(str.lower, names_in(header)))) > 1
