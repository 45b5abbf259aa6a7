"""AttributeDefinitions and KeySchema, of tables and of indexes (pure). Source: the API reference, KeySchemaElement."""

from collections.abc import Sequence
from typing import Any

from cluster.contract.store import KeyAttribute, Table
from cluster.model.attributes import key_attributes
from cluster.model.errors import Invalid, Unreadable
from cluster.model.shapes import constraint, required

type Keys = tuple[KeyAttribute, ...]

MAX_NAME = 255
_INVALID = "One or more parameter values were invalid: "
_TYPES = ("B", "N", "S")


def defined_types(parameters: dict[str, Any]) -> dict[str, str]:
    """Return the request's AttributeDefinitions: types by name."""
    types = {}
    for definition in required(parameters, "AttributeDefinitions"):
        name, kind = _member(definition, "AttributeName"), _member(definition, "AttributeType")
        if kind not in _TYPES:
            rule = f"Member must satisfy enum value set: [{', '.join(_TYPES)}]"
            raise constraint(kind, "attributeDefinitions.1.member.attributeType", rule)
        if not 1 <= len(name) <= MAX_NAME:
            rule = f"Member must have length between 1 and {MAX_NAME}"
            raise constraint(name, "attributeDefinitions.1.member.attributeName", rule)
        if name in types:
            raise Invalid(f"{_INVALID}Duplicate AttributeName in AttributeDefinitions: {name}")
        types[name] = kind
    return types


def parsed(given: dict[str, Any], types: dict[str, str], *, at_most: int = 1) -> tuple[Keys, Keys]:
    """Validate a KeySchema, and return the attributes of its partition key and sort key, up to ``at_most`` of each."""
    schema = [
        (_member(element, "AttributeName"), _member(element, "KeyType")) for element in required(given, "KeySchema")
    ]
    names, roles = [name for name, _ in schema], [role for _, role in schema]
    for number, role in enumerate(roles, start=1):
        if role not in ("HASH", "RANGE"):
            raise constraint(
                role, f"keySchema.{number}.member.keyType", "Member must satisfy enum value set: [HASH, RANGE]"
            )
    hashes, ranges = roles.count("HASH"), roles.count("RANGE")
    if roles[:1] != ["HASH"]:
        raise Invalid("Invalid KeySchema: The first KeySchemaElement is not a HASH key type")
    if at_most == 1 and roles[1:2] not in ([], ["RANGE"]):
        raise Invalid("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type")
    if roles != ["HASH"] * hashes + ["RANGE"] * ranges or max(hashes, ranges) > at_most:
        raise Invalid(f"Invalid KeySchema: It takes at most {at_most} HASH and then at most {at_most} RANGE elements")
    if len(set(names)) != len(names):
        raise Invalid("Both the Hash Key and the Range Key element in the KeySchema have the same name")
    if any(name not in types for name in names):
        raise Invalid(
            f"{_INVALID}Some index key attributes are not defined in AttributeDefinitions. "
            f"Keys: [{', '.join(names)}], AttributeDefinitions: [{', '.join(types)}]"
        )
    keys = tuple(KeyAttribute(name, types[name]) for name in names)
    return keys[:hashes], keys[hashes:]


def _member(element: Any, field: str) -> str:
    value = element.get(field) if type(element) is dict else None
    if type(value) is not str:
        raise Unreadable("Unexpected field type")
    return value


def used_types(table: Table) -> dict[str, str]:
    """Return the types of all attributes that are keys of the table or of its indexes."""
    schemas = (key_attributes(table), *(index.keys for index in table.indexes))
    return {key.name: key.type for keys in schemas for key in keys}


def refuse_unused(table: Table, types: dict[str, str]) -> None:
    """Raise Invalid if AttributeDefinitions (``types``) has an attribute that no table or index key uses."""
    used = used_types(table)
    if types.keys() <= used.keys():
        return
    raise Invalid(
        f"{_INVALID}Some AttributeDefinitions are not used. AttributeDefinitions: [{', '.join(types)}], keys used: [{', '.join(used)}]"
        if table.indexes
        else f"{_INVALID}Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions"
    )


def attribute_definitions(table: Table) -> list[dict[str, str]]:
    """Return the table's AttributeDefinitions."""
    return [{"AttributeName": name, "AttributeType": kind} for name, kind in used_types(table).items()]


def key_schema(keys: Sequence[KeyAttribute], hashes: int = 1) -> list[dict[str, str]]:
    """Return the KeySchema in which the first ``hashes`` attributes are the partition key."""
    return [
        {"AttributeName": key.name, "KeyType": "HASH" if position < hashes else "RANGE"}
        for position, key in enumerate(keys)
    ]
