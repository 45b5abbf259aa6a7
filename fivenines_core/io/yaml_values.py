"""Convert YAML scalars to typed values, guided by the model's JSON Schema (pure, apart from expanding ``~``).

A string setting gets its text as written. A number whose name ends in a unit accepts any duration: ``deadline_seconds:
500ms`` becomes 0.5. A number whose maximum is 1 accepts a percentage: ``99.9 %`` becomes 0.999.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from fivenines_core.io.quantities import parse_duration, parse_ratio
from fivenines_core.io.yaml_node import Node

Schema = dict[str, Any]
_PER_SECOND = {"ms": 1000, "seconds": 1, "days": 1 / 86_400}
_INTEGER = re.compile(r"[-+]?(0|[1-9](_?[0-9]){0,99}|0x[0-9a-fA-F]{1,99})")
_DECIMAL = re.compile(r"[-+]?([0-9]+\.[0-9]*|\.[0-9]+)([eE][-+][0-9]+)?")
_LITERALS = {"true": True, "false": False, ".inf": float("inf")}
_NON_PATH_SETTINGS = ("body", "send", "expect", "headers", "labels")


class SchemaShape:
    """The types and keys that a schema allows at one position in a file, across all its alternatives.

    ``setting`` is the nearest enclosing key that the schema names. For a duration, ``per_second`` is the number of the
    setting's units in a second (1000 for ``_ms``); otherwise it is None. If only certain texts are allowed, ``words``
    has them by their lower case.
    """

    def __init__(self, schemas: Iterable[Schema] = (), definitions: Schema | None = None, setting: str = "") -> None:
        self.setting, self._definitions = setting, definitions or {}
        self._choices = list(self._flatten_choices(schemas))
        self._children: dict[str | None, SchemaShape] = {}
        self.types = {choice.get("type") for choice in self._choices} - {"null"}
        self.keys = frozenset(key for choice in self._choices for key in choice.get("properties", ()))
        self.per_second = _units_per_second(setting) if "number" in self.types else None
        self.is_ratio = any(map(_is_ratio, self._choices))
        texts = [choice for choice in self._choices if choice.get("type") == "string"]
        words = [word for choice in texts for word in choice.get("enum", [choice.get("const")])]
        self.words: dict[str, str] = {word.lower(): word for word in words} if all(words) else {}

    def _flatten_choices(self, schemas: Iterable[Schema]) -> Iterator[Schema]:
        for schema in schemas:
            if "$ref" in schema:
                yield from self._flatten_choices([self._definitions[schema["$ref"].rpartition("/")[2]]])
            elif choices := schema.get("anyOf") or schema.get("oneOf"):
                yield from self._flatten_choices(choices)
            else:
                yield schema

    def child(self, key: str | int) -> "SchemaShape":
        """Return the shape of a key's value, or of a list's entries."""
        name = str(key) if key in self.keys else "" if isinstance(key, str) else None
        if name not in self._children:
            other = "items" if name is None else "additionalProperties"
            candidates = (
                choice.get("properties", {}).get(name) if name else choice.get(other) for choice in self._choices
            )
            schemas = [schema for schema in candidates if isinstance(schema, dict)]
            self._children[name] = SchemaShape(schemas, self._definitions, name or self.setting)
        return self._children[name]

    def keys_of(self, kinds: Iterable[object]) -> frozenset[str]:
        """Return the allowed keys, leaving out alternatives whose ``kind`` is not in ``kinds``."""
        tables = (choice.get("properties", {}) for choice in self._choices)
        return frozenset(key for keys in tables if keys.get("kind", {}).get("const") in (None, *kinds) for key in keys)


@cache
def shape_of(model: Any) -> SchemaShape:
    """Return the shape of a file that holds ``model``."""
    schema = TypeAdapter(model).json_schema()
    return SchemaShape([schema], schema.get("$defs"))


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
        return node.value if shape.setting.startswith(_NON_PATH_SETTINGS) else expand_home(node.value)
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


def _units_per_second(setting: str) -> float | None:
    return _PER_SECOND.get(setting.rpartition("_")[2])


def _is_ratio(schema: Schema) -> bool:
    return schema.get("type") == "number" and schema.get("maximum", schema.get("exclusiveMaximum")) == 1


def with_units(schema: Any, setting: str = "") -> Any:
    """Return the schema for editors, widened to allow the durations and percentages that :func:`values_of` accepts."""
    if isinstance(schema, list):
        return [with_units(entry, setting) for entry in schema]
    if not isinstance(schema, dict):
        return schema
    if schema.get("type") == "number" and _units_per_second(setting):
        return schema | {"type": ["number", "string"], "pattern": r"^([0-9.,]+\s*[A-Za-z]+\s*)+$"}
    if _is_ratio(schema):
        return schema | {"type": ["number", "string"], "pattern": r"^[0-9.,]+\s*%?$"}
    within = ("anyOf", "items", "additionalProperties")
    return {key: with_units(value, setting if key in within else key) for key, value in schema.items()}
