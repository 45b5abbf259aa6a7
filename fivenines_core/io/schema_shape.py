"""Look up what a model allows at each position of a file that has been parsed, but not yet validated (pure).

A mark on a setting's type, such as ``Holds.SECRET`` (:mod:`fivenines_core.model.settings`), applies to everything below
that setting, unless a nearer mark of the same class replaces it.
"""

from collections.abc import Collection, Iterable, Iterator
from functools import cache, cached_property, partial, reduce
from typing import Any, NamedTuple, cast

from pydantic import TypeAdapter
from pydantic.json_schema import CoreModeRef, DefsRef

from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.settings import MARKS_KEY, File, Holds, Mark, MarkedSchema

Schema = dict[str, Any]
_PER_SECOND = {"ms": 1000, "seconds": 1, "days": 1 / 86_400}
_DESCRIBE = "x-describe"
"""In place of a model's schema, this key has a function that returns it."""


class _Choice(NamedTuple):
    """One alternative of a schema, with the nearest mark of each class on the way to it."""

    schema: Schema
    marks: dict[type[Mark], Mark]

    @property
    def is_scalar(self) -> bool:
        return self.schema.get("type") not in ("array", "object", "null")

    @property
    def takes_any_key(self) -> bool:
        return "type" not in self.schema or self.schema.get("additionalProperties") is True


class _SchemaOnDemand(MarkedSchema):
    """Describes a model only when a file reaches it, since the whole schema takes longer than loading most files.

    The public methods override those of pydantic's generator. In place of each model's schema, it leaves a function
    under ``_DESCRIBE``, which ``SchemaShape._flatten`` calls once it needs that model.
    """

    def model_schema(self, schema: Any) -> Schema:
        return {_DESCRIBE: cache(partial(self._describe, schema))}

    def _describe(self, schema: Any) -> Schema:
        # Any thread may call this, and a generator has state while it works. So each call gets a generator of its own.
        generator = _SchemaOnDemand()
        generator.definitions = self.definitions
        return MarkedSchema.model_schema(generator, schema)

    def get_defs_ref(self, core_mode_ref: CoreModeRef) -> DefsRef:
        core_ref, _ = core_mode_ref
        # All generators must give a definition the same name. pydantic's depends on what a generator has seen before.
        return DefsRef(self.normalize_name(core_ref))

    def default_schema(self, schema: Any) -> Schema:
        return self.generate_inner(schema["schema"])  # no shape needs the default, which is slow to encode


class SchemaShape:
    """The types, keys and marks that a schema allows at one position in a file, across all its alternatives.

    ``setting`` is the nearest enclosing key that the schema names. For a duration, ``per_second`` is the number of the
    setting's units in a second (1000 for ``_ms``); otherwise it is None. If only certain texts are allowed, ``words``
    maps the lower-case form of each to its proper spelling.
    """

    def __init__(self, choices: Iterable[_Choice] = (), definitions: Schema | None = None, setting: str = "") -> None:
        self.setting, self._definitions = setting, definitions or {}
        self._choices = [flat for choice in choices for flat in self._flatten(choice)]
        self._children: dict[str | None, SchemaShape] = {}
        schemas = [choice.schema for choice in self._choices]
        self.types = {schema.get("type") for schema in schemas} - {"null"}
        self.keys = frozenset(key for schema in schemas for key in schema.get("properties", ()))
        self.per_second = units_per_second(setting) if "number" in self.types else None
        self.is_ratio = any(map(is_ratio, schemas))
        texts = [schema for schema in schemas if schema.get("type") == "string"]
        words = [word for schema in texts for word in schema.get("enum", [schema.get("const")])]
        # An alternative that allows any text has put None into ``words``.
        self.words: dict[str, str] = {word.lower(): word for word in words} if all(words) else {}

    def _flatten(self, choice: _Choice) -> Iterator[_Choice]:
        """Yield the alternatives other than null, following references and unions, and collecting marks on the way."""
        schema = choice.schema
        marks = choice.marks | {type(mark): mark for mark in schema.get(MARKS_KEY, ())}
        if "$ref" in schema:
            yield from self._flatten(_Choice(self._definitions[schema["$ref"].rpartition("/")[2]], marks))
        elif _DESCRIBE in schema:
            yield from self._flatten(_Choice(schema[_DESCRIBE](), marks))
        elif alternatives := schema.get("anyOf") or schema.get("oneOf"):
            for alternative in alternatives:
                yield from self._flatten(_Choice(alternative, marks))
        elif schema.get("type") != "null":
            yield _Choice(schema, marks)

    @cached_property
    def marks(self) -> frozenset[Mark]:
        """The marks of a single value that is written here."""
        choices = [choice for choice in self._choices if choice.is_scalar] or self._choices
        return frozenset(mark for choice in choices for mark in choice.marks.values())

    @property
    def is_public(self) -> bool:
        """True for a setting that people need to see, and for a path, a number or a flag."""
        is_path = any(isinstance(mark, File) and mark is not File.MENTIONED for mark in self.marks)
        is_number = bool(self.types) and self.types <= {"number", "integer", "boolean"}
        return Holds.PUBLIC in self.marks or is_path or is_number

    def child(self, key: str | int) -> SchemaShape:
        """Return the shape of a key's value, or of a list's entries."""
        # All keys that the schema does not name share one shape, under "". So do all entries of a list, under None.
        name = None
        if isinstance(key, str):
            name = key if key in self.keys else ""
        if name not in self._children:
            self._children[name] = SchemaShape(self._choices_below(name), self._definitions, name or self.setting)
        return self._children[name]

    def _choices_below(self, name: str | None) -> list[_Choice]:
        """Return the alternatives for the key ``name``, for any unnamed key (""), or for a list entry (None).

        If the schema does not describe that position, they allow anything, but still inherit the marks from above.
        """
        described = []
        for schema, marks in self._choices:
            if name:
                below = schema.get("properties", {}).get(name)
            else:
                below = schema.get("items" if name is None else "additionalProperties")
            if isinstance(below, dict):
                described.append(_Choice(below, marks))
        parents = [choice for choice in self._choices if choice.takes_any_key] or self._choices
        return described or [_Choice({}, choice.marks) for choice in parents]

    def at(self, path: KeyPath) -> SchemaShape:
        """Return the shape at the end of a path of keys."""
        return reduce(SchemaShape.child, path, self)

    def keys_of(self, kinds: Collection[object]) -> frozenset[str]:
        """Return the allowed keys, leaving out alternatives whose ``kind`` is not in ``kinds``.

        In a union such as that of the checks, each model has a fixed value for its key ``kind``, such as ``http``.
        """
        allowed: set[str] = set()
        for choice in self._choices:
            properties = choice.schema.get("properties", {})
            fixed_kind = properties.get("kind", {}).get("const")
            if fixed_kind is None or fixed_kind in kinds:
                allowed.update(properties)
        return frozenset(allowed)


@cache
def shape_of(model: Any) -> SchemaShape:
    """Return the shape of a file that holds ``model``."""
    adapter = TypeAdapter(model)
    adapter.rebuild()
    generator = _SchemaOnDemand()
    schema = generator.generate_inner(adapter.core_schema)
    # The definitions are not copied, because each model that is described later adds to them.
    return SchemaShape([_Choice(schema, {})], cast("Schema", generator.definitions))


def units_per_second(setting: str) -> float | None:
    """Return how many of the units in a setting's name make a second, or None if it names no unit of time."""
    return _PER_SECOND.get(setting.rpartition("_")[2])


def is_ratio(schema: Schema) -> bool:
    """Return True for a number whose maximum is 1."""
    return schema.get("type") == "number" and schema.get("maximum", schema.get("exclusiveMaximum")) == 1
