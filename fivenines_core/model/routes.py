"""Turn paths into *routes*, which have a star in place of whatever may name a person or a thing (pure)."""

import re
from collections.abc import Sequence

VALUE_LENGTH_MAX = 80
# These two search a text with one path on each line. ``(?<![^/\n])`` is the start of a segment, ``(?![^/\n])`` its end.
_ORIGIN_OR_QUERY = re.compile(r"^[a-zA-Z]++://[^/\n]*+|[?#].*+", re.MULTILINE)
_MASKED_SEGMENT = re.compile(
    r"(?<![^/\n])"
    r"(?!v[0-9]{1,2}(?![^/\n]))"  # the segment is no version, such as v2
    r"(?:[^/\n\d@]*+[\d@]|[^/\n]{21})"  # it has a digit or an @, or else more than 20 characters
    r"[^/\n]*+"  # the rest of the segment
)
_PLAIN_ROUTE = re.compile(r"(?=.*[a-zA-Z])(?:/(?:\*|[\w.~-]*))+", re.ASCII)
_STAR = "(?!(v[0-9]{1,2}|[^/0-9@]{0,20})(/|$))[^/]+"
"""The pattern for a route's ``*`` in a condition. It matches only the segments that :func:`routes_of` masks.

A user who excludes the route ``/api/*`` means ``/api/4711``, and must not lose ``/api/v2`` or ``/api/cart`` with it.
"""


def routes_of(paths: Sequence[str]) -> list[str]:
    """Return each path's route: ``https://shop.example/v2/users/4711?tab=1`` becomes ``/v2/users/*``."""
    # One search through all paths is far faster than one for each.
    text = "".join(path.replace("\n", " ") + "\n" for path in paths)
    return _MASKED_SEGMENT.sub("*", _ORIGIN_OR_QUERY.sub("", text)).split("\n")[:-1]


def matcher_for(route: str) -> str | None:
    """Return the condition that selects a route's requests, or None if it would be too wide, or unsafe to paste."""
    if not _PLAIN_ROUTE.fullmatch(route):
        return None
    if "*" not in route:
        return f'path="{route}"'
    pattern = route.replace(".", "[.]").replace("*", _STAR)
    return f'path=~"{pattern}"'
