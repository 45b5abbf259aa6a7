"""What the texts of a YAML file mean: the JSON Schema of its model decides (pure but for the home folder; a contract module).

A setting that takes text gets it as written. A number whose name ends in a unit takes any duration, and a number up to 1 a percentage.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from fivenines_core.io.quantities import seconds_of, share_of
from fivenines_core.io.yaml_tree import Node

Schema = dict[str, Any]
_PER_SECOND = {"ms": 1000, "seconds": 1, "days": 1 / 86_400}
_INTEGER = re.compile(r"[-+]?(0|[1-9](_?[0-9]){0,99}|0x[0-9a-fA-F]{1,99})")
_DECIMAL = re.compile(r"[-+]?([0-9]+\.[0-9]*|\.[0-9]+)([eE][-+][0-9]+)?")
_WORDS = {"true": True, "false": False, ".inf": float("inf")}
_NO_PATHS = ("body", "send", "expect", "headers", "labels")


class Shape:
    """What a schema allows at one place of a file, with all its choices. ``setting``: the nearest key that the schema names."""

    def __init__(self, schemas: Iterable[Schema] = (), definitions: Schema | None = None, setting: str = "") -> None:
        self.setting, self._definitions = setting, definitions or {}
        self._choices = list(self._unfolded(schemas))
        self._below: dict[str | None, Shape] = {}
        self.types = {one.get("type") for one in self._choices} - {"null"}
        self.keys = frozenset(key for one in self._choices for key in one.get("properties", ()))
        self.per_second = _per_second(setting) if "number" in self.types else None
        self.is_share = any(map(_is_share, self._choices))

    def _unfolded(self, schemas: Iterable[Schema]) -> Iterator[Schema]:
        for one in schemas:
            if "$ref" in one:
                yield from self._unfolded([self._definitions[one["$ref"].rpartition("/")[2]]])
            elif choices := one.get("anyOf") or one.get("oneOf"):
                yield from self._unfolded(choices)
            else:
                yield one

    def below(self, key: str | int) -> "Shape":
        """The shape of a key's value, or of a list's entry."""
        name = str(key) if key in self.keys else "" if isinstance(key, str) else None
        if name not in self._below:
            other = "items" if name is None else "additionalProperties"
            found = (one.get("properties", {}).get(name) if name else one.get(other) for one in self._choices)
            schemas = [one for one in found if isinstance(one, dict)]
            self._below[name] = Shape(schemas, self._definitions, name or self.setting)
        return self._below[name]

    def keys_of(self, kinds: Iterable[object]) -> frozenset[str]:
        """The keys, without those that only a ``kind`` other than ``kinds`` has."""
        tables = (one.get("properties", {}) for one in self._choices)
        return frozenset(key for keys in tables if keys.get("kind", {}).get("const") in (None, *kinds) for key in keys)


@cache
def shape_of(model: Any) -> Shape:
    """The shape of a whole file."""
    schema = TypeAdapter(model).json_schema()
    return Shape([schema], schema.get("$defs"))


def values_of(node: Node, shape: Shape) -> Any:
    """The node as JSON values. Text that is not understood stays text, for the model to refuse."""
    if isinstance(node.value, dict):
        return {key: values_of(child, shape.below(key)) for key, child in node.value.items()}
    if isinstance(node.value, list):
        return [values_of(child, shape.below(0)) for child in node.value]
    if node.is_null:
        return None
    if shape.types - {"array", "object"} == {"string"}:
        return node.value if shape.setting.startswith(_NO_PATHS) else at_home(node.value)
    with suppress(ValueError):
        if shape.per_second:
            return round(seconds_of(node.value) * shape.per_second, 9)
        if shape.is_share:
            return share_of(node.value)
    return _unquoted(node.value) if node.plain else node.value


def at_home(text: str) -> str:
    """``~/ledger`` in the home folder; any other text as it is."""
    if re.match(r"~[\w.-]*(/|$)", text):
        with suppress(RuntimeError):  # no such user: a shell leaves it, too
            return str(Path(text).expanduser())
    return text


def _unquoted(text: str) -> Any:
    if _INTEGER.fullmatch(text):
        return int(text, 0)
    return float(text) if _DECIMAL.fullmatch(text) else _WORDS.get(text.lower(), text)


def _per_second(setting: str) -> float | None:
    return _PER_SECOND.get(setting.rpartition("_")[2])


def _is_share(schema: Schema) -> bool:
    return schema.get("type") == "number" and schema.get("maximum", schema.get("exclusiveMaximum")) == 1


def with_units(schema: Any, setting: str = "") -> Any:
    """A model's schema for editors: it also allows the durations and percentages that :func:`values_of` takes."""
    if isinstance(schema, list):
        return [with_units(one, setting) for one in schema]
    if not isinstance(schema, dict):
        return schema
    if schema.get("type") == "number" and _per_second(setting):
        return schema | {"type": ["number", "string"], "pattern": r"^([0-9.,]+\s*[A-Za-z]+\s*)+$"}
    if _is_share(schema):
        return schema | {"type": ["number", "string"], "pattern": r"^[0-9.,]+\s*%?$"}
    within = ("anyOf", "items", "additionalProperties")
    return {key: with_units(value, setting if key in within else key) for key, value in schema.items()}
