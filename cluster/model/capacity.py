"""Compute the size of an item and the capacity that a request consumes (pure).

Sizes follow DynamoDB's developer guide. Both names and values count. A number takes one byte, plus one for every two
digits and one for a minus sign. A list or map takes three bytes, plus one for each element.
"""

from math import ceil
from typing import Any

from cluster.contract.store import Index, Item

MAX_ITEM_BYTES = 400 * 1024
READ_UNIT_BYTES = 4096
WRITE_UNIT_BYTES = 1024


def _text_bytes(text: str) -> int:
    return len(text) if text.isascii() else len(text.encode())


def _number_bytes(text: str) -> int:
    digits = len(text.replace("-", "").replace(".", "").strip("0")) or 1
    return 1 + (digits + 1) // 2 + (text[0] == "-")


def _binary_bytes(text: str) -> int:
    # Four base64 characters encode three bytes, less one for each "=" of padding.
    return len(text) * 3 // 4 - text.count("=", -2)


def value_bytes(value: dict[str, Any]) -> int:
    """Return the size of one attribute value."""
    ((kind, inner),) = value.items()
    match kind:
        case "S":
            return _text_bytes(inner)
        case "N":
            return _number_bytes(inner)
        case "B":
            return _binary_bytes(inner)
        case "M":
            return 3 + item_bytes(inner) + len(inner)
        case "L":
            return 3 + sum(value_bytes(member) + 1 for member in inner)
        case "SS" | "NS" | "BS":
            member_kind = kind[0]
            return sum(value_bytes({member_kind: member}) for member in inner)
        case _:  # BOOL or NULL
            return 1


def item_bytes(item: Item) -> int:
    """Return the size of an item, attribute names included."""
    return sum(_text_bytes(name) + value_bytes(value) for name, value in item.items())


def write_units(old: Item | None, new: Item | None) -> float:
    """Return the units of a write: the larger of the item before and after, in KB, rounded up; at least 1."""
    size = max(item_bytes(old) if old else 0, item_bytes(new) if new else 0)
    return float(max(1, ceil(size / WRITE_UNIT_BYTES)))


def read_units(size: int, *, strong: bool) -> float:
    """Return the units for reading ``size`` bytes: one per 4 KB, rounded up, at least one; halved unless ``strong``."""
    units = max(1, ceil(size / READ_UNIT_BYTES))
    return float(units) if strong else units / 2


def consumed(table: str, units: float, mode: str, indexes: dict[Index, float] | None = None) -> dict[str, Any]:
    """Return the ``ConsumedCapacity`` that ``ReturnConsumedCapacity`` = ``mode`` (TOTAL or INDEXES) asks for.

    ``units`` is what the table itself consumed, and ``indexes`` what each index consumed in addition.
    """
    answer: dict[str, Any] = {"TableName": table, "CapacityUnits": units}
    if mode == "INDEXES":
        answer["Table"] = {"CapacityUnits": units}
    for index, used in (indexes or {}).items():
        answer["CapacityUnits"] += used
        if used and mode == "INDEXES":
            field = "LocalSecondaryIndexes" if index.local else "GlobalSecondaryIndexes"
            answer.setdefault(field, {})[index.name] = {"CapacityUnits": used}
    return answer
