"""Convert YAML scalars to typed values, guided by the model's JSON Schema (pure, apart from expanding ``~``).

A string setting stays text even if it looks like a number. A leading ``~`` is expanded unless the setting is marked as
one of ``_NEVER_PATHS``, and a choice among fixed words gets the schema's upper and lower case.

A float setting whose name ends in ``_ms``, ``_seconds`` or ``_days`` accepts any duration: ``deadline_seconds: 500ms``
becomes 0.5. One whose maximum is 1 accepts a percentage: ``99.9 %`` becomes 0.999.
"""

import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from fivenines_core.io.quantities import parse_duration, parse_ratio
from fivenines_core.io.schema_shape import SchemaShape, is_ratio, units_per_second
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.settings import Holds

_INTEGER = re.compile(r"[-+]?(0|[1-9](_?[0-9]){0,99}|0x[0-9a-fA-F]{1,99})")
_DECIMAL = re.compile(r"[-+]?([0-9]+\.[0-9]*|\.[0-9]+)([eE][-+][0-9]+)?")
_LITERALS = {"true": True, "false": False, ".inf": float("inf")}
_NEVER_PATHS = frozenset({Holds.SECRET, Holds.PARAMETERS, Holds.BODY, Holds.EXPECTATION})


def values_of(node: Node, shape: SchemaShape) -> Any:
    """Convert the node to JSON values. Text that cannot be converted stays text, for the model to reject."""
    if isinstance(node.value, dict):
        return {key: values_of(child, shape.child(key)) for key, child in node.value.items()}
    if isinstance(node.value, list):
        return [values_of(child, shape.child(0)) for child in node.value]
    if node.is_null:
        return None
    if word := shape.words.get(node.value.lower()):
        return word
    if shape.types - {"array", "object"} == {"string"}:
        return node.value if shape.marks & _NEVER_PATHS else expand_home(node.value)
    with suppress(ValueError):
        if shape.per_second:
            return round(parse_duration(node.value) * shape.per_second, 9)
        if shape.is_ratio:
            return parse_ratio(node.value)
    return _parse_plain_scalar(node.value) if node.plain else node.value


def expand_home(text: str) -> str:
    """Expand a leading ``~`` as in ``~/ledger``, and return any other text unchanged."""
    if re.match(r"~[\w.-]*(/|$)", text):
        with suppress(RuntimeError):  # no such user: leave it unchanged, as a shell does
            return str(Path(text).expanduser())
    return text


def _parse_plain_scalar(text: str) -> Any:
    if _INTEGER.fullmatch(text):
        return int(text, 0)
    return float(text) if _DECIMAL.fullmatch(text) else _LITERALS.get(text.lower(), text)


def with_units(schema: Any, setting: str = "") -> Any:
    """Return the schema for editors, widened to allow the durations and percentages that :func:`values_of` accepts."""
    if isinstance(schema, list):
        return [with_units(entry, setting) for entry in schema]
    if not isinstance(schema, dict):
        return schema
    if schema.get("type") == "number" and units_per_second(setting):
        return schema | {"type": ["number", "string"], "pattern": r"^([0-9.,]+\s*[A-Za-z]+\s*)+$"}
    if is_ratio(schema):
        return schema | {"type": ["number", "string"], "pattern": r"^[0-9.,]+\s*%?$"}
    # Below these keywords the schema still describes the same setting. Any other key may be a setting's name.
    within = ("anyOf", "items", "additionalProperties")
    return {key: with_units(value, setting if key in within else key) for key, value in schema.items()}
