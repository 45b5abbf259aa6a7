"""Parse and evaluate the paths of ``expect_json``: ``status``, ``nodes[0].state``, ``$.nodes[-1]["a.b"]`` (pure).

They are a strict subset of JSONPath (RFC 9535) that always selects one value: names, ``["quoted names"]`` and indices,
without wildcards or filters.
"""

import re
from typing import Final

_STEP = re.compile(r"""\.?([A-Za-z_][A-Za-z0-9_-]*)|\[(-?\d+)\]|\["((?:[^"\\]|\\["\\])+)"\]""")
"""One step of a path. Its groups are a name, an index and a quoted name, of which exactly one matches."""


class _Missing:
    """The type of ``MISSING``, the result of a path that matches nothing."""

    def __repr__(self) -> str:
        return "nothing"


MISSING: Final = _Missing()


def parse_path(path: str) -> tuple[str | int, ...]:
    """Split a path into its names and indices. Raises ValueError if it is invalid."""
    text = path.removeprefix("$")
    parsed: list[str | int] = []
    at = 0
    while at < len(text):
        step = _STEP.match(text, at)
        # A name needs a dot before it, except at the start of a path without "$", where it must have none.
        needs_dot = bool(parsed) or path.startswith("$")
        has_dot = text[at] == "."
        if step is None or (text[at] != "[" and has_dot != needs_dot):
            raise ValueError(f"not a path at '{text[at:]}': names joined by dots, [0] and [\"name\"]")
        name, index, quoted = step.groups()
        parsed.append(int(index) if index else name or re.sub(r"\\(.)", r"\1", quoted))
        at = step.end()
    if not parsed and path != "$":
        raise ValueError("an empty path; '$' is the whole document")
    return tuple(parsed)


def find(document: object, path: str) -> object:
    """Return the value at ``path``, or :data:`MISSING`."""
    value = document
    for step in parse_path(path):
        has_name = isinstance(value, dict) and isinstance(step, str) and step in value
        if not (has_name or _has_index(value, step)):
            return MISSING
        value = value[step]  # type: ignore[index]  # as just checked
    return value


def _has_index(value: object, index: str | int) -> bool:
    return isinstance(value, list) and isinstance(index, int) and -len(value) <= index < len(value)


def equal(actual: object, expected: object) -> bool:
    """Compare two values as JSON does: ``true`` is not 1, but 1 is 1.0."""
    if isinstance(actual, bool) or isinstance(expected, bool):
        return actual is expected
    if isinstance(actual, list) and isinstance(expected, list):
        return len(actual) == len(expected) and all(map(equal, actual, expected, strict=True))
    if isinstance(actual, dict) and isinstance(expected, dict):
        return actual.keys() == expected.keys() and all(equal(actual[key], expected[key]) for key in actual)
    return actual == expected
