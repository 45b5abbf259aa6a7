"""Validate and normalise DynamoDB attribute values, such as ``{"N": "1.50"}``, and encode keys from them (pure).

Checking a value also brings it to its normal form in place (numbers, base64), so that equal values are equal texts.
"""

import binascii
from base64 import b64encode
from collections.abc import Callable
from typing import Any

from cluster.contract.store import Index, Item, ItemKey, KeyAttribute, Table
from cluster.model import numbers
from cluster.model.errors import EmptyKey, Invalid, Unreadable

MAX_DEPTH = 32
MAX_PARTITION_KEY_BYTES = 2048
MAX_SORT_KEY_BYTES = 1024
MAX_NAME_BYTES = 65535
_SHORT_NAME = MAX_NAME_BYTES // 4
"""A name of up to this many characters is within the limit, because UTF-8 needs at most four bytes for each."""
_INVALID = "One or more parameter values were invalid: "
_NOT_ONE = "must contain exactly one of the supported datatypes"


def _text(value: Any) -> str:
    if type(value) is not str:
        raise Unreadable(f"{json_kind(value)} cannot be converted to String")
    return value


def _list(value: Any) -> list[Any]:
    if type(value) is not list:
        raise Unreadable("Unexpected field type")
    return value


def json_kind(value: Any) -> str:
    """Return DynamoDB's name for a JSON value of the wrong type."""
    if isinstance(value, bool):
        return "TRUE_VALUE" if value else "FALSE_VALUE"
    if isinstance(value, int | float):
        return "NUMBER_VALUE"
    if isinstance(value, str):
        return "STRING_VALUE"
    return "START_ARRAY" if isinstance(value, list) else "START_OBJECT"


def decode_binary(text: str) -> bytes:
    """Return the bytes of a base64 text."""
    try:
        return binascii.a2b_base64(text, strict_mode=True)
    except ValueError as error:
        raise Unreadable(f"Invalid base64: {error}") from error


def _check_binary(value: Any, _depth: int) -> str:
    return b64encode(decode_binary(_text(value))).decode()


def _check_text(value: Any, _depth: int) -> str:
    return _text(value)


def _check_number(value: Any, _depth: int) -> str:
    return numbers.normal(_text(value))


def _check_boolean(value: Any, _depth: int) -> bool:
    if type(value) is not bool:
        raise Unreadable(f"{json_kind(value)} cannot be converted to Boolean")
    return value


def _check_null(value: Any, depth: int) -> bool:
    if _check_boolean(value, depth) is not True:
        raise Invalid(_INVALID + "Null attribute value types must have the value of true")
    return True


def _check_nesting(members: object, depth: int) -> None:
    if members and depth + 1 >= MAX_DEPTH:
        raise Invalid("Nesting Levels have exceeded supported limits")


def check_depth(value: dict[str, Any], depth: int = 0) -> None:
    """Raise Invalid when a value that was built of valid parts is nested too deeply."""
    members = value["M"].values() if "M" in value else value.get("L", ())
    _check_nesting(members, depth)
    for member in members:
        check_depth(member, depth + 1)


def _check_map(value: Any, depth: int) -> dict[str, Any]:
    if type(value) is not dict:
        raise Unreadable("Unexpected field type")
    _check_nesting(value, depth)
    for name, member in value.items():
        if len(name) > _SHORT_NAME:
            check_name(name)
        check_value(member, depth + 1)
    return value


def _check_list(value: Any, depth: int) -> list[Any]:
    _check_nesting(_list(value), depth)
    for member in value:
        check_value(member, depth + 1)
    return value  # type: ignore[no-any-return]  # _list has checked the type


def _set_of(check: Callable[[Any, int], str], if_empty: str) -> Callable[[Any, int], list[str]]:
    def check_set(value: Any, depth: int) -> list[str]:
        members = [check(member, depth) for member in _list(value)]
        if not members:
            raise Invalid(_INVALID + if_empty)
        if len(set(members)) != len(members):
            shown = ", ".join(members)[:200]
            raise Invalid(f"{_INVALID}Input collection [{shown}] contains duplicates.")
        return members

    return check_set


_CHECKS: dict[str, Callable[[Any, int], Any]] = {
    "N": _check_number,
    "B": _check_binary,
    "BOOL": _check_boolean,
    "NULL": _check_null,
    "M": _check_map,
    "L": _check_list,
    # The grammar and the double spaces are those of DynamoDB's messages.
    "SS": _set_of(_check_text, "An string set  may not be empty"),
    "NS": _set_of(_check_number, "An number set  may not be empty"),
    "BS": _set_of(_check_binary, "Binary sets should not be empty"),
}


def check_value(value: Any, depth: int = 0) -> None:
    """Check one attribute value and normalise it in place; raises Invalid or Unreadable."""
    if type(value) is not dict:
        raise Unreadable("Unexpected value type in payload" if value is None else "Unexpected field type")
    if len(value) != 1:
        trouble = "is empty" if not value else "has more than one datatypes set"
        raise Invalid(f"Supplied AttributeValue {trouble}, {_NOT_ONE}")
    ((kind, inner),) = value.items()
    if kind == "S":
        _text(inner)
        return
    check = _CHECKS.get(kind)
    if check is None:
        raise Invalid(f"Supplied AttributeValue is empty, {_NOT_ONE}")
    value[kind] = check(inner, depth)


def check_name(name: Any) -> None:
    """Check an attribute's name; raises Invalid or Unreadable."""
    if not 1 <= len(_text(name).encode()) <= MAX_NAME_BYTES:
        raise Invalid(f"{_INVALID}An attribute name must be between 1 and {MAX_NAME_BYTES} bytes long")


def check_item(item: Any) -> Item:
    """Check an attribute map (an item or a key) and normalise it in place."""
    if type(item) is not dict:
        raise Unreadable("Unexpected field type" if item is not None else "Unexpected value type in payload")
    for name, value in item.items():
        if not name or len(name) > _SHORT_NAME:
            check_name(name)
        if type(value) is not dict or len(value) != 1 or type(value.get("S")) is not str:  # a string needs no more
            check_value(value)
    return item


def type_of(value: dict[str, Any]) -> str:
    """Return the type of an attribute value, such as "S" or "N"."""
    return next(iter(value))


def key_bytes(attribute: KeyAttribute, value: dict[str, Any]) -> bytes:
    """Encode a key attribute. The bytes sort as the values do, except for negative numbers (``numbers.sortable``)."""
    inner: str = value[attribute.type]
    if attribute.type == "S":
        return inner.encode()
    return decode_binary(inner) if attribute.type == "B" else numbers.sortable(inner)


def _checked_key_bytes(attribute: KeyAttribute, value: dict[str, Any], limit: int, *, role: str) -> bytes:
    encoded = key_bytes(attribute, value)
    if not encoded:
        kind = "string" if attribute.type == "S" else "binary"
        raise EmptyKey(
            "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an "
            f"empty {kind} value. Key: {attribute.name}"
        )
    if len(encoded) > limit:
        raise Invalid(f"{_INVALID}Size of {role} has exceeded the maximum size limit of {limit} bytes")
    return encoded


def partition_key_bytes(table: Table, value: dict[str, Any]) -> bytes:
    """Encode the partition key; raises Invalid if it is empty or too long."""
    return _checked_key_bytes(table.hash_key, value, MAX_PARTITION_KEY_BYTES, role="hashkey")


def _encoded(table: Table, item: Item) -> ItemKey:
    hash_part = partition_key_bytes(table, item[table.hash_key.name])
    if table.range_key is None:
        return ItemKey(hash_part)
    return ItemKey(
        hash_part, _checked_key_bytes(table.range_key, item[table.range_key.name], MAX_SORT_KEY_BYTES, role="rangekey")
    )


def key_attributes(table: Table) -> tuple[KeyAttribute, ...]:
    """Return the partition key and, if there is one, the sort key."""
    return (table.hash_key,) if table.range_key is None else (table.hash_key, table.range_key)


def key_of_item(table: Table, item: Item) -> ItemKey:
    """Return the key of an item that has passed :func:`check_item`, after validating its table and index keys."""
    for attribute in key_attributes(table):
        value = item.get(attribute.name)
        if value is None:
            raise Invalid(f"{_INVALID}Missing the key {attribute.name} in the item")
        if attribute.type not in value:
            raise Invalid(
                f"{_INVALID}Type mismatch for key {attribute.name} expected: {attribute.type} actual: {type_of(value)}"
            )
    if table.indexes:
        check_index_keys(table, item)
    return _encoded(table, item)


def check_index_keys(table: Table, written: Item) -> None:
    """Raise Invalid if an index key in ``written`` has the wrong type, or is empty or too long.

    Source: DynamoDB's API reference, PutItem.
    """
    for index in table.indexes:
        if problem := index_key_problem(index, written):
            raise problem


def index_key_problem(index: Index, item: Item) -> Invalid | None:
    """Return the problem, if any, with the index's key attributes that the item has."""
    for keys, limit in ((index.hash_keys, MAX_PARTITION_KEY_BYTES), (index.range_keys, MAX_SORT_KEY_BYTES)):
        for key in keys:
            if (value := item.get(key.name)) is None:
                continue
            if key.type not in value:
                return Invalid(
                    f"{_INVALID}Type mismatch for Index Key {key.name} Expected: {key.type} "
                    f"Actual: {type_of(value)} IndexName: {index.name}"
                )
            if not value[key.type]:
                return EmptyKey(
                    "One or more parameter values are not valid. A value specified for a secondary index key is not supported. "
                    f"The AttributeValue for a key attribute cannot contain an empty {'string' if key.type == 'S' else 'binary'} "
                    f"value. IndexName: {index.name}, IndexKey: {key.name}"
                )
            if key.type != "N" and (size := len(key_bytes(key, value))) > limit:
                return Invalid(
                    f"{_INVALID}Size limit exceeded for Index Key {key.name} Actual Size: {size} bytes "
                    f"Max Size: {limit} bytes IndexName: {index.name}"
                )
    return None


def key_of(table: Table, key: Item) -> ItemKey:
    """Encode a request's ``Key``, which must have exactly the table's key attributes."""
    attributes = key_attributes(table)
    if len(key) != len(attributes) or any(part.type not in key.get(part.name, ()) for part in attributes):
        raise Invalid("The provided key element does not match the schema")
    return _encoded(table, key)


def key_part(table: Table, item: Item) -> Item:
    """Return the key attributes of an item, as a ``LastEvaluatedKey`` shows them."""
    return {attribute.name: item[attribute.name] for attribute in key_attributes(table)}
