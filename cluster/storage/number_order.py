"""The order of numeric sort keys, and the index that keeps it for negative numbers (pure).

A negative number's key holds its digits with their bits inverted, and then the terminator 0xFF. But an inverted digit 0
is 0xFF too. So the key of -100 is a prefix of the key of -105, and wrongly sorts before it.

The encoding cannot be corrected, because keys decide an item's partition, and logs, checksums and the archive depend on
them. Queries and scans therefore order negative numbers by a second encoding, the *rank*, which each replica derives
from its own rows.
"""

from cluster.contract.store import Table

BELOW_NEGATIVES, ABOVE_NEGATIVES = b"\x00\xfb", b"\x00\xfd"
"""The key of every negative number lies between these.

So do a few sort keys of the binary type. They enter the index too, which is harmless: only numeric reads use it.
"""
IS_NEGATIVE = f"sk BETWEEN x'{BELOW_NEGATIVES.hex()}' AND x'{ABOVE_NEGATIVES.hex()}'"
RANK = "hex(sk) || 'G'"
""":func:`rank` of a negative number, in SQL."""
INDEX = "negative_numbers"
CREATE_INDEX = f"CREATE INDEX {INDEX} ON items (grp, hash, pk, {RANK}) WHERE {IS_NEGATIVE}"


def is_numeric(table: Table) -> bool:
    """Return True if the table's sort key is a number."""
    return table.range_key is not None and table.range_key.type == "N"


def is_negative(key: bytes) -> bool:
    """Return True if the key encodes a negative number."""
    return BELOW_NEGATIVES <= key <= ABOVE_NEGATIVES


def rank(key: bytes) -> str:
    """Return text that sorts as the key's number does.

    A negative number's rank ends with "G", which is above every hex digit, so a prefix sorts after the longer key.
    """
    return key.hex().upper() + ("G" if is_negative(key) else "")
