"""Complete the JSON Schema for editors with the keys that a check in shorthand may have."""

from collections import defaultdict
from typing import Any

from canary.kinds.registry import KINDS
from canary.kinds.short_checks import ShortCheck
from fivenines.config.services import Service
from fivenines_core.io.schema_shape import Schema

_VARIABLE = {"type": "string", "pattern": r"\$\{"}


def with_shorthand(schema: Schema) -> Schema:
    """Return the schema with every kind's settings allowed in a short check, and those allowed in a service."""
    definitions = schema["$defs"]
    choices: dict[str, dict[str, Schema]] = defaultdict(dict)
    for name, kind in KINDS.items():
        settings = definitions[kind.__name__]["properties"]
        for key in kind.keys - settings.keys():
            choices[key][name] = {"description": f"The target of a check of the kind {name}."}
        for key, setting in settings.items():  # kinds that share a setting get one reference to it
            choices[key].setdefault(str(setting), {"$ref": f"#/$defs/{kind.__name__}/properties/{key}"})
    check = {key: {"anyOf": list(choices[key].values())} for key in sorted(choices)}
    own = definitions[ShortCheck.__name__]["properties"]
    check |= {key: {"$ref": f"#/$defs/{ShortCheck.__name__}/properties/{key}"} for key in own}
    completed = {
        name: definitions[name] | {"properties": check | definitions[name]["properties"], "additionalProperties": False}
        for name in (ShortCheck.__name__, Service.__name__)
    }
    return schema | {"$defs": definitions | completed}


def with_variables(schema: Any) -> Any:
    """Return the schema with ``${NAME}`` allowed wherever a number, a flag or a text of a certain form is."""
    if isinstance(schema, list):
        return [with_variables(entry) for entry in schema]
    if not isinstance(schema, dict):
        return schema
    if isinstance(schema.get("pattern"), str):
        return schema | {"pattern": f"{schema['pattern']}|{_VARIABLE['pattern']}"}
    if schema.get("type") in ("integer", "number", "boolean") and "enum" not in schema:
        return schema | _VARIABLE | {"type": [schema["type"], "string"]}
    return {key: value if key == "default" else with_variables(value) for key, value in schema.items()}
