"""Complete the JSON Schema for editors with the keys that a check in shorthand may have."""

from collections import defaultdict
from typing import Any

from canary.kinds.registry import KINDS
from canary.kinds.short_checks import ShortCheck
from fivenines.config.services import Service
from fivenines_core.io.schema_shape import Schema

_VARIABLE = {"type": "string", "pattern": r"\$\{"}


def with_shorthand(schema: Schema) -> Schema:
    """Return the schema in which a check in shorthand, and a service, may have the settings of any kind of check.

    A service gets them too, because its single check may be written directly under it.
    """
    definitions = schema["$defs"]
    # For each key of a check, the schemas that its value may have. The inner keys only serve to drop duplicates.
    choices: dict[str, dict[str, Schema]] = defaultdict(dict)
    for name, kind in KINDS.items():
        settings = definitions[kind.__name__]["properties"]
        for key in kind.keys - settings.keys():  # these keys select the kind, and exist only in shorthand
            choices[key][name] = {"description": f"The target of a check of the kind {name}."}
        for key, setting in settings.items():  # kinds that share a setting get one reference to it
            choices[key].setdefault(str(setting), {"$ref": f"#/$defs/{kind.__name__}/properties/{key}"})
    check_properties: dict[str, Schema] = {key: {"anyOf": list(choices[key].values())} for key in sorted(choices)}
    for key in definitions[ShortCheck.__name__]["properties"]:
        check_properties[key] = {"$ref": f"#/$defs/{ShortCheck.__name__}/properties/{key}"}
    completed = {}
    for name in (ShortCheck.__name__, Service.__name__):
        properties = check_properties | definitions[name]["properties"]
        completed[name] = definitions[name] | {"properties": properties, "additionalProperties": False}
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
        # A pattern restricts only strings, so this accepts a number or flag as before, or a text with a variable.
        return schema | _VARIABLE | {"type": [schema["type"], "string"]}
    return {key: value if key == "default" else with_variables(value) for key, value in schema.items()}
