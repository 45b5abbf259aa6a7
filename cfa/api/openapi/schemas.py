"""Make JSON schemas of the API's types, in a form that validators and client generators accept (pure)."""

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from fivenines_core.wire import public_status

type Schema = dict[str, Any]


def build_schemas(kinds: Sequence[Any]) -> tuple[Sequence[Schema], dict[str, Schema]]:
    """Return the schema of each type, and the named schemas to which they refer."""
    schemas, components = msgspec.json.schema_components(kinds, ref_template="#/components/schemas/{name}")
    for name, component in components.items():
        # Generators name a class after its title, and the status page has its own Incident, Notice and Service.
        # msgspec puts the module into a name only if two types share that name.
        if name.startswith(public_status.__name__):
            component["title"] = f"Public{component['title']}"
        for schema in _with_nested(component):
            _drop_refused_keywords(schema)
    return schemas, components


def _with_nested(schema: Schema) -> Iterator[Schema]:
    """Yield a schema, and every schema inside it."""
    yield schema
    nested = [schema.get("items"), schema.get("additionalProperties")]
    nested += schema.get("properties", {}).values()
    nested += schema.get("anyOf", [])
    nested += schema.get("prefixItems", [])
    for each in nested:
        if isinstance(each, dict):
            yield from _with_nested(each)


def _drop_refused_keywords(schema: Schema) -> None:
    # ``items: false`` ends a tuple. openapi-python-client cannot read it, and ``maxItems`` says the same.
    if schema.get("items") is False:
        del schema["items"]
    # If a list may be left out but must not be empty, its empty default would break its own schema.
    if schema.get("minItems") and not schema.get("default"):
        schema.pop("default", None)
