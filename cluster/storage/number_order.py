"""The order of numeric sort keys, and the index that keeps it for negative numbers (pure).

A negative number's key ends with 0xFF, which is also its inverted digit 0. So the key of -100 is a prefix of the key of -105, and
bytes sort it first. The keys cannot change: they choose partitions, and logs, checksums and the archive hold them. Queries and scans
therefore order negative numbers by a second encoding, the rank, which each replica derives from its own rows.
"""

from cluster.contract.store import Table

BELOW_NEGATIVES, ABOVE_NEGATIVES = b"\x00\xfb", b"\x00\xfd"
"""The key of every negative number lies between these. Few binary keys do; the index holds them too, but no read asks for them."""
IS_NEGATIVE = f"sk BETWEEN x'{BELOW_NEGATIVES.hex()}' AND x'{ABOVE_NEGATIVES.hex()}'"
RANK = "hex(sk) || 'G'"
""":func:`rank` of a negative number, in SQL."""
INDEX = "negative_numbers"
CREATE_INDEX = f"CREATE INDEX IF NOT EXISTS {INDEX} ON items (grp, hash, pk, {RANK}) WHERE {IS_NEGATIVE}"


def is_numeric(table: Table) -> bool:
    """Return True if the table's sort key is a number."""
    return table.range_key is not None and table.range_key.type == "N"


def is_negative(key: bytes) -> bool:
    """Return True if the key encodes a negative number."""
    return BELOW_NEGATIVES <= key <= ABOVE_NEGATIVES


def rank(key: bytes) -> str:
    """Return text that sorts as the key's number does. A negative number ends with "G", above every hex digit."""
    return key.hex().upper() + ("G" if is_negative(key) else "")
