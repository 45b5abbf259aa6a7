"""Validate the fields of a request, with DynamoDB's error messages. A *shape* gives each field's JSON type (pure)."""

import json
import re
from typing import Any

from cluster.model.attributes import json_kind
from cluster.model.errors import Invalid, Unreadable

Shape = dict[str, type]
"""Field → the Python type of its JSON value."""

_TABLE_NAME = re.compile(r"[a-zA-Z0-9_.-]{3,255}\Z")
_ARN = re.compile(r"\Aarn:[^:]*:dynamodb:(?P<region>[^:]*):(?P<account>[^:]*):table/")
_CAPACITY_MODES = ("INDEXES", "TOTAL", "NONE")
_WORDS: dict[type, str] = {str: "String", bool: "Boolean", int: "Integer", dict: "Map", list: "List"}

EXPRESSION_FIELDS: Shape = {
    "ExpressionAttributeNames": dict,
    "ExpressionAttributeValues": dict,
    "ReturnConsumedCapacity": str,
    "TableName": str,
}


def check_shape(parameters: dict[str, Any], shape: Shape) -> None:
    """Raise Unreadable when a field holds the wrong type. Unknown fields and nulls are ignored."""
    for name, value in parameters.items():
        wanted = shape.get(name)
        if wanted is not None and type(value) is not wanted and value is not None:
            raise Unreadable(f"{json_kind(value)} cannot be converted to {_WORDS[wanted]}")


class BrokenConstraint(Invalid):
    """A value violates a constraint of the API. ``place`` is its dotted path, and ``member`` that path's last part."""

    def __init__(self, place: str, complaint: str) -> None:
        super().__init__(f"1 validation error detected: {complaint}")
        self.member, self.complaint = place.rpartition(".")[2], complaint


def constraint(value: object, field: str, rule: str) -> BrokenConstraint:
    """Return DynamoDB's error for a value that violates ``rule``. ``field`` is spelled as in the request."""
    said = "null" if value is None else f"'{_shown(value)[:255]}'"
    place = field[0].lower() + field[1:]
    return BrokenConstraint(place, f"Value {said} at '{place}' failed to satisfy constraint: {rule}")


def _shown(value: object) -> str:
    """Format a value for an error message, with lists and maps as JSON."""
    return json.dumps(value, ensure_ascii=False) if type(value) in (list, dict) else str(value)


def required(parameters: dict[str, Any], field: str) -> Any:
    """Return the value of a field that must be there."""
    value = parameters.get(field)
    if value is None:
        raise constraint(None, field, "Member must not be null")
    return value


def choice(parameters: dict[str, Any], field: str, allowed: tuple[str, ...], default: str) -> str:
    """Return a field's value, which must be one of ``allowed``, or ``default`` if it is absent."""
    value = parameters.get(field)
    if value is None:
        return default
    if value not in allowed:
        raise constraint(value, field, f"Member must satisfy enum value set: [{', '.join(allowed)}]")
    return str(value)


def at_least_one(parameters: dict[str, Any], field: str, *, at_most: int | None = None) -> int | None:
    """Return a field's value, which must be positive, or None if it is absent."""
    value: int | None = parameters.get(field)
    if value is not None and value < 1:
        raise constraint(value, field, "Member must have value greater than or equal to 1")
    if value is not None and at_most is not None and value > at_most:
        raise constraint(value, field, f"Member must have value less than or equal to {at_most}")
    return value


def capacity_mode(parameters: dict[str, Any]) -> str:
    """Return ``ReturnConsumedCapacity``."""
    return choice(parameters, "ReturnConsumedCapacity", _CAPACITY_MODES, "NONE")


def checked_table_name(given: str | None, field: str = "TableName") -> str:
    """Return a table's name, taken out of its ARN if that was given."""
    if given is None:
        raise constraint(None, field, "Member must not be null")
    return checked_name(_ARN.sub("", given) if given.startswith("arn:") else given, field)


def checked_name(name: str, field: str) -> str:
    """Validate and return the name of a table or an index."""
    if _TABLE_NAME.match(name):
        return name
    if not 3 <= len(name) <= 255:
        bound = "greater than or equal to 3" if len(name) < 3 else "less than or equal to 255"
        raise constraint(name, field, f"Member must have length {bound}")
    raise constraint(name, field, "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+")


def refuse_foreign_tables(parameters: dict[str, Any], shape: Shape, region: str, account: str) -> None:
    """Raise Invalid when a request, already checked against ``shape``, names a table of another region or account."""
    names = [parameters.get("TableName") or ""] if "TableName" in shape else []
    if "RequestItems" in shape:
        names += parameters.get("RequestItems") or ()
    for name in names:
        if (arn := _ARN.match(name)) and (arn["region"], arn["account"]) != (region, account):
            raise Invalid(f"Invalid table ARN {name[:1024]}: this store is region {region}, account {account}")


def table_name(parameters: dict[str, Any]) -> str:
    """Return the request's ``TableName``."""
    return checked_table_name(parameters.get("TableName"))
