"""Fill the ``{{name}}`` placeholders of a journey's step with kept values, escaped for their place (pure).

A placeholder whose name is not among the values stays as written, so a check outside a journey sends it literally.
"""

import json
import re
from collections.abc import Callable, Mapping
from urllib.parse import quote

NAME = r"[A-Za-z_][A-Za-z0-9_-]*"
PLACEHOLDER = re.compile(rf"\{{\{{ *({NAME}) *\}}\}}")
_JSON_PART = re.compile(rf'"(?:[^"\\]|\\.)*"(\s*:)?|{PLACEHOLDER.pattern}')
"""A JSON string, with the colon after it if it is a key, or else a placeholder outside any string."""

type Values = Mapping[str, object]
"""Kept values by name. Those from JSON have their JSON type."""
NO_VALUES: Values = frozendict()


def as_text(value: object) -> str:
    """Return a text as it is, and any other value as JSON."""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def fill(template: str, values: Values, escape: Callable[[str], str] = str) -> str:
    """Replace the placeholders in one pass, so that a value is never read as a template."""
    if not values:
        return template

    def replace(placeholder: re.Match[str]) -> str:
        name = placeholder[1]
        return escape(as_text(values[name])) if name in values else placeholder[0]

    return PLACEHOLDER.sub(replace, template)


def fill_url(template: str, values: Values) -> str:
    """Fill a URL. A value is one path segment or parameter, unless it starts the URL. Raises ``ValueError``."""
    start = PLACEHOLDER.match(template)
    split = start.end() if start else 0
    return fill(template[:split], values) + fill(template[split:], values, _escape_url_part)


def _escape_url_part(text: str) -> str:
    if text in (".", ".."):  # no escape protects these: servers decode them before they normalize a path
        raise ValueError("a kept value of only dots would change the URL's path")
    return quote(text, safe="")


def fill_header(template: str, values: Values) -> str:
    """Fill the value of a header. Raises ``ValueError`` if a value would end its line."""
    if not (text := fill(template, values)).isprintable():
        raise ValueError("a kept value has a line break or a control character, so it cannot be sent in a header")
    return text


def fill_json(template: str, values: Values) -> str:
    """Fill a JSON text. A placeholder that is a whole value keeps its type; within a string it is escaped.

    If ``id`` is the number 7, both ``{{id}}`` and ``"{{id}}"`` become ``7``, and ``"cart {{id}}"`` becomes ``"cart 7"``.
    """

    def replace(part: re.Match[str]) -> str:
        # Group 1 is the colon after an object's key. A key must stay a string, whatever the type of the kept value.
        whole = None if part[1] else PLACEHOLDER.fullmatch(part[0].strip('"'))
        if whole and whole[1] in values:
            return json.dumps(values[whole[1]])
        return fill(part[0], values, lambda text: json.dumps(text)[1:-1])  # escaped, without the quotes around it

    return _JSON_PART.sub(replace, template) if values else template


def fill_value(expected: object, values: Values) -> object:
    """Fill the strings of an expected JSON value. A placeholder that is a whole string keeps its type."""
    if not values:
        return expected
    match expected:
        case str():
            whole = PLACEHOLDER.fullmatch(expected)
            return values[whole[1]] if whole and whole[1] in values else fill(expected, values)
        case list():
            return [fill_value(item, values) for item in expected]
        case dict():
            return {key: fill_value(item, values) for key, item in expected.items()}
    return expected
