"""Turns a KeyConditionExpression into a partition key and bounds of the sort key, or into a range of an index (pure)."""

from typing import Any

from cluster.api.expressions.conditions import (
    All,
    AnyOf,
    Attribute,
    Between,
    Call,
    Comparison,
    Condition,
    Exists,
    Given,
    In,
    Not,
)
from cluster.api.expressions.paths import Scope
from cluster.contract.store import Bounds, Index, IndexRange, KeyAttribute, Table
from cluster.indexes.keys import beginning, collection_prefix, encoded
from cluster.model.attributes import index_key_problem, key_bytes, partition_key_bytes
from cluster.model.errors import Invalid

_UNSUPPORTED = "Query key condition not supported"
_MIRRORED = {"<": ">", "<=": ">=", ">": "<", ">=": "<=", "=": "="}


def query_of(condition: Condition, scope: Scope, table: Table) -> tuple[bytes, Bounds]:
    """Return the partition key's bytes and the sort key's bounds; raise Invalid."""
    by_name = _conditions_by_name(condition, scope)
    partition_key = partition_key_bytes(table, _take_equal(by_name, scope, table.hash_key))
    if not by_name:
        return partition_key, Bounds()
    if table.range_key is None or set(by_name) != {table.range_key.name}:
        raise Invalid(_UNSUPPORTED)
    operator, given = _operator_and_values(by_name[table.range_key.name], scope, table.range_key)
    return partition_key, _bounds(operator, given, table.range_key)


def index_query_of(condition: Condition, scope: Scope, table: Table, index: Index) -> IndexRange:
    """Return the keys of the index that the condition selects; raise Invalid.

    An index's partition key and sort key may each have several attributes. Each one of the partition key needs an
    equality. Conditions on the sort key must start at its first attribute and skip none, and only the last may be an
    inequality (DynamoDB's developer guide, "Multi-attribute key schema").
    """
    by_name = _conditions_by_name(condition, scope)
    values = {key.name: _take_equal(by_name, scope, key) for key in index.hash_keys}
    if problem := index_key_problem(index, values):
        raise problem
    names = [key.name for key in index.range_keys]
    if not by_name.keys() <= set(names):
        raise Invalid(_UNSUPPORTED)
    prefix = collection_prefix(index, values)
    # Take the sort key's attributes up to the last that has a condition. All before that one extend the prefix.
    used_count = max((names.index(name) + 1 for name in by_name), default=0)
    used = index.range_keys[:used_count]
    for key in used[:-1]:
        if key.name not in by_name or _operator_and_values(by_name[key.name], scope, key)[0] != "=":
            raise Invalid(f"{_UNSUPPORTED}: {key.name} needs an equality, because {used[-1].name} has a condition")
        prefix += encoded(key, _take_equal(by_name, scope, key))
    lower, upper = prefix, _prefix_end(prefix)
    if used:
        last = used[-1]
        operator, given = _operator_and_values(by_name[last.name], scope, last)
        lower, upper = _index_bounds(prefix, operator, given, last)
    # If the index's partition key includes the table's, all matching items are in one of the table's partitions.
    shared = values.get(table.hash_key.name)
    partition_key = partition_key_bytes(table, shared) if shared else None
    return IndexRange(lower=lower, upper=upper, partition_key=partition_key)


def _index_bounds(prefix: bytes, operator: str, given: list[dict[str, Any]], key: KeyAttribute) -> tuple[bytes, bytes]:
    """Return the range ``[lower, upper)`` of the index keys with ``prefix`` whose next attribute meets the condition."""
    if operator == "begins_with" and key.type == "N":
        raise Invalid(_UNSUPPORTED)
    # ``encoded`` ends a value with a terminator. ``beginning`` omits it, so that longer values match too.
    encode = beginning if operator == "begins_with" else encoded
    # ``first`` is the start of the keys that match the first value, and ``beyond`` is just past those that match the
    # last. Only BETWEEN has two values. The range between them is the result for =, BETWEEN and begins_with.
    first = prefix + encode(key, given[0])
    beyond = _prefix_end(prefix + encode(key, given[-1]))
    open_ended = {
        "<": (prefix, first),
        "<=": (prefix, beyond),
        ">": (beyond, _prefix_end(prefix)),
        ">=": (first, _prefix_end(prefix)),
    }
    return open_ended.get(operator, (first, beyond))


def _prefix_end(prefix: bytes) -> bytes:
    """Return the exclusive upper bound of the index keys that begin with ``prefix``."""
    above = after_prefix(prefix)
    assert above is not None, "an index's keys begin with a zero byte"
    return above


def _conditions_by_name(condition: Condition, scope: Scope) -> dict[str, Condition]:
    """Return the condition on each attribute. SDKs put every AND in parentheses, so they nest."""
    by_name: dict[str, Condition] = {}
    parts = [condition]
    while parts:
        if isinstance(part := parts.pop(), All):
            parts += reversed(part.parts)
        elif (name := _attribute_name(part, scope)) in by_name:
            raise Invalid("KeyConditionExpressions must only contain one condition per key")
        else:
            by_name[name] = part
    return by_name


def _take_equal(by_name: dict[str, Condition], scope: Scope, key: KeyAttribute) -> dict[str, Any]:
    """Remove the key's condition, which must be an equality, and return its value."""
    if key.name not in by_name:
        raise Invalid(f"Query condition missed key schema element: {key.name}")
    operator, given = _operator_and_values(by_name.pop(key.name), scope, key)
    if operator != "=":
        raise Invalid(_UNSUPPORTED)
    return given[0]


def _attribute_name(part: Condition, scope: Scope) -> str:
    """Return the name of the attribute that ``part`` tests; raise Invalid if it cannot be a key condition."""
    operator = _forbidden_operator(part)
    if operator:
        raise Invalid(f"Invalid operator used in KeyConditionExpression: {operator}")
    if isinstance(part, Comparison):
        attribute = part.left if isinstance(part.left, Attribute) else part.right
    else:
        attribute = part.operand if isinstance(part, Between) else part.subject  # type: ignore[attr-defined]
    if not isinstance(attribute, Attribute):
        raise Invalid("Invalid condition in KeyConditionExpression: No key attribute specified")
    steps = attribute.path.resolved(scope)
    if len(steps) > 1:
        raise Invalid("KeyConditionExpressions cannot have conditions on nested attributes")
    return str(steps[0])


def _forbidden_operator(part: Condition) -> str:
    """Return the operator of ``part`` if a key condition may not use it, or else ""."""
    names: dict[type, str] = {AnyOf: "OR", Not: "NOT", In: "IN"}
    if isinstance(part, Exists):
        return "attribute_exists" if part.wanted else "attribute_not_exists"
    if isinstance(part, Call):
        return "" if part.function == "begins_with" else part.function
    if isinstance(part, Comparison):
        return "<>" if part.operator == "<>" else ""
    return names.get(type(part), "")


def _operator_and_values(part: Condition, scope: Scope, attribute: KeyAttribute) -> tuple[str, list[dict[str, Any]]]:
    """Return the operator and its values, which must have the key's type. ``:v < key`` is read as ``key > :v``."""
    if isinstance(part, Comparison):
        mirrored = not isinstance(part.left, Attribute)
        operator = _MIRRORED[part.operator] if mirrored else part.operator
        operands = [part.left if mirrored else part.right]
    elif isinstance(part, Between):
        operator, operands = "BETWEEN", [part.lower, part.upper]
    else:
        operator, operands = "begins_with", [part.argument]  # type: ignore[attr-defined]
    values = [operand.value({}, scope) for operand in operands if isinstance(operand, Given)]
    if len(values) != len(operands):
        raise Invalid("Invalid condition in KeyConditionExpression: Multiple attribute names used in one condition")
    given = [value for value in values if value is not None]
    if any(attribute.type not in value for value in given):
        raise Invalid("One or more parameter values were invalid: Condition parameter type does not match schema type")
    return operator, given


def _bounds(operator: str, given: list[dict[str, Any]], attribute: KeyAttribute) -> Bounds:
    first = key_bytes(attribute, given[0])
    match operator:
        case "=":
            return Bounds(lower=first, upper=first)
        case "<" | "<=":
            return Bounds(upper=first, upper_inclusive=operator == "<=")
        case ">" | ">=":
            return Bounds(lower=first, lower_inclusive=operator == ">=")
        case "BETWEEN":
            return Bounds(lower=first, upper=key_bytes(attribute, given[1]))
        case _:  # begins_with
            if attribute.type == "N":
                raise Invalid(_UNSUPPORTED)
            return Bounds(lower=first, upper=after_prefix(first), upper_inclusive=False)


def after_prefix(prefix: bytes) -> bytes | None:
    """Return the first byte string that sorts after all that begin with ``prefix``; None if it has only 0xFF bytes."""
    kept = prefix.rstrip(b"\xff")
    return kept[:-1] + bytes([kept[-1] + 1]) if kept else None
