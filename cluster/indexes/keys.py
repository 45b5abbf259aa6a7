"""The keys of a secondary index: bytes that sort as DynamoDB sorts the values (pure).

A key is the hash of the index's partition key, the index's key attributes, and the table's key attributes. It is unique, and it does
not depend on the table's partitions. No encoded value is a prefix of another, so joined values sort as tuples do.
"""

from collections.abc import Iterable
from decimal import Decimal
from typing import Any

from cluster.config.topology import key_hash
from cluster.contract.store import Index, Item, KeyAttribute, Table
from cluster.model.attributes import key_attributes, key_bytes
from cluster.model.numbers import MIN_EXPONENT

_INVERTED = bytes(range(255, -1, -1))
_NEGATIVE, _ZERO, _POSITIVE = b"\x01", b"\x02", b"\x03"
_END = b"\x00\x01"
"""Ends a string or a binary. It sorts before any continuation, because a zero byte in a value is escaped as 00 FF."""


def index_key(table: Table, index: Index, item: Item) -> bytes:
    """Return the key of an item that has all key attributes."""
    return collection_prefix(index, item) + _joined(index.range_keys + key_attributes(table), item)


def collection_prefix(index: Index, item: Item) -> bytes:
    """Return the prefix of all keys with the item's values for the index's partition key."""
    values = _joined(index.hash_keys, item)
    return ring_prefix(key_hash(values)) + values


def ring_prefix(position: int) -> bytes:
    """Return the first bytes of the keys whose 64-bit hash is ``position``.

    There are nine, so that the exclusive end of the hash ring, 2⁶⁴, fits too.
    """
    return position.to_bytes(9, "big")


def encoded(attribute: KeyAttribute, value: dict[str, Any]) -> bytes:
    """Encode one value of a key attribute."""
    return _number(value["N"]) if attribute.type == "N" else beginning(attribute, value) + _END


def beginning(attribute: KeyAttribute, value: dict[str, Any]) -> bytes:
    """Return the prefix of all strings or binaries that begin with ``value``."""
    return key_bytes(attribute, value).replace(b"\x00", b"\x00\xff")


def _joined(attributes: Iterable[KeyAttribute], item: Item) -> bytes:
    return b"".join([encoded(attribute, item[attribute.name]) for attribute in attributes])


def _number(text: str) -> bytes:
    """Encode a number as its sign, exponent and digits, so that the bytes sort in numeric order."""
    number = Decimal(text)
    if not number:
        return _ZERO
    # Each digit is stored plus one, which leaves the zero byte free as a terminator. Trailing zeros are dropped.
    digits = bytes(digit + 1 for digit in number.as_tuple().digits).rstrip(b"\x01")
    # DynamoDB allows exactly 256 exponents, so one byte holds them.
    magnitude = bytes([number.adjusted() - MIN_EXPONENT]) + digits + b"\x00"
    # Inverting the bytes reverses their order: among negative numbers, the larger magnitude sorts first.
    return _POSITIVE + magnitude if number > 0 else _NEGATIVE + magnitude.translate(_INVERTED)
