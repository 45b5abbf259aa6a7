"""Equality and order of attribute values (pure).

Values are normalised by :mod:`cluster.model.attributes`, so equal numbers have the same text. The types S, N and B
are string, number and binary, SS, NS and BS are sets of them, L is a list and M is a map.
"""

from decimal import Decimal
from typing import Any

from cluster.model.attributes import decode_binary

Value = dict[str, Any]
"""A dictionary with one entry, from the type to the content: ``{"S": "text"}``."""
_SETS = frozenset({"SS", "NS", "BS"})
ORDERED = frozenset({"S", "N", "B"})
"""Types that have an order."""


def same(left: Value, right: Value) -> bool:
    """Return whether two values are deeply equal, ignoring the order of a set's members."""
    if left == right:
        return True
    ((kind, one),) = left.items()
    other = right.get(kind)
    if other is None:
        return False
    if kind in _SETS:
        return len(one) == len(other) and set(one) == set(other)
    if kind == "L":
        return len(one) == len(other) and all(map(same, one, other, strict=True))
    if kind == "M":
        return one.keys() == other.keys() and all(same(value, other[name]) for name, value in one.items())
    return False


def compare(left: Value, right: Value) -> int | None:
    """Return -1, 0 or 1 as ``left`` is less, equal or greater; None if the types differ or have no order."""
    ((kind, one),) = left.items()
    other = right.get(kind)
    if other is None or kind not in ORDERED:
        return None
    if kind == "N":
        one, other = Decimal(one), Decimal(other)
    elif kind == "B":
        one, other = decode_binary(one), decode_binary(other)
    return int(one > other) - int(one < other)


def size(value: Value) -> int | None:
    """Return ``size(path)``: a string's UTF-16 units, a binary's bytes, a collection's members, or else None."""
    ((kind, inner),) = value.items()
    if kind == "B":
        return len(decode_binary(inner))
    if kind == "S":
        return len(inner) if inner.isascii() else len(inner.encode("utf-16-le")) // 2
    return len(inner) if kind in _SETS or kind in ("L", "M") else None


def contains(value: Value, operand: Value) -> bool:
    """Return True if a text contains a substring, a set a member, or a list an element."""
    ((kind, inner),) = value.items()
    if kind == "L":
        return any(same(member, operand) for member in inner)
    if kind in _SETS:
        member_type = kind[0]  # "SS" holds "S", and so on
        return operand.get(member_type) in inner
    part = operand.get(kind)
    if part is None or kind not in ("S", "B"):
        return False
    return part in inner if kind == "S" else decode_binary(part) in decode_binary(inner)


def begins_with(value: Value, prefix: Value) -> bool:
    """Return True if a text or binary begins with another."""
    if "S" in value and "S" in prefix:
        return bool(value["S"].startswith(prefix["S"]))
    return "B" in value and "B" in prefix and decode_binary(value["B"]).startswith(decode_binary(prefix["B"]))
