"""Encode and decode the test items that canaries write, so that a read can verify their origin and integrity (pure).

An item holds its version, the boot (process run) that wrote it, the lowest version that could still appear after it
(``floor``), its writer's wall clock, a payload, and a checksum over all of these.
"""

import zlib
from collections.abc import Mapping
from typing import Any

import msgspec

PAYLOAD = "five nines is five minutes and fifteen seconds a year; this item is here to be found again"
type ItemKey = tuple[str, str]
"""Partition key and sort key."""


class ItemValue(msgspec.Struct, frozen=True, gc=False):
    """The contents of a test item, apart from its key.

    ``boot`` is the id of the process run that wrote the item, and ``written_ms`` is the writer's UTC time. ``floor``
    and ``settled`` tell a reader which delayed writes could still overwrite this one. Writes of the same run can do so
    only if their version is at least ``floor``. Writes of earlier runs can do so only if ``settled`` is false.
    """

    version: int
    boot: str
    floor: int = 0
    written_ms: int = 0
    settled: bool = False


class BadItem(ValueError):
    """A response that does not hold what was written. ``reason`` is a code from :mod:`canary.client.classify`."""

    def __init__(self, detail: str, reason: str = "wrong_value") -> None:
        super().__init__(detail)
        self.reason = reason


def checksum(key: ItemKey, *values: str) -> int:
    """Return the CRC-32 of an item's key and its values as text: version, boot, floor, time, settled and payload."""
    return zlib.crc32("\n".join((*key, *values)).encode())


def as_item(key: ItemKey, value: ItemValue) -> dict[str, Any]:
    """Return the item as a dict in DynamoDB's JSON format."""
    version, floor, written = str(value.version), str(value.floor), str(value.written_ms)
    settled = "1" if value.settled else "0"
    return {
        "pk": {"S": key[0]},
        "sk": {"S": key[1]},
        "version": {"N": version},
        "boot": {"S": value.boot},
        "floor": {"N": floor},
        "written_ms": {"N": written},
        "settled": {"N": settled},
        "payload": {"S": PAYLOAD},
        "checksum": {"N": str(checksum(key, version, value.boot, floor, written, settled, PAYLOAD))},
    }


def item_text(key: ItemKey, value: ItemValue) -> bytes:
    """Return the JSON of :func:`as_item` directly.

    Every second probe is a write, and building eighteen objects for each would cost as much as signing it.
    """
    version, floor, written = str(value.version), str(value.floor), str(value.written_ms)
    settled = "1" if value.settled else "0"
    crc = checksum(key, version, value.boot, floor, written, settled, PAYLOAD)
    pk, sk, boot = map(_encode, (*key, value.boot))
    return (
        f'{{"pk":{{"S":{pk}}},"sk":{{"S":{sk}}},"version":{{"N":"{version}"}},"boot":{{"S":{boot}}},"floor":{{"N":"{floor}"}},'
        f'"written_ms":{{"N":"{written}"}},"settled":{{"N":"{settled}"}},"payload":{{"S":"{PAYLOAD}"}},"checksum":{{"N":"{crc}"}}}}'
    ).encode()


def _encode(text: str) -> str:
    return msgspec.json.encode(text).decode()


def from_item(item: object) -> tuple[ItemKey, ItemValue]:
    """Return an item's key and contents. Raises :class:`BadItem` if it is malformed or its checksum is wrong."""
    if not isinstance(item, Mapping):
        raise BadItem("an item that is not an object")
    try:
        key = (item["pk"]["S"], item["sk"]["S"])
        version, boot, payload = item["version"]["N"], item["boot"]["S"], item["payload"]["S"]
        floor, written, settled = item["floor"]["N"], item["written_ms"]["N"], item["settled"]["N"]
        actual, expected = int(item["checksum"]["N"]), checksum(key, version, boot, floor, written, settled, payload)
        stored = ItemValue(int(version), boot, int(floor), int(written), settled == "1")
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise BadItem(f"item without {error}") from error
    if actual != expected:
        raise BadItem(f"checksum {actual}, expected {expected}")
    return key, stored
