"""System rows: the store's own state, such as transactions' locks, kept among a table's items (pure).

A system row is replicated, scrubbed and archived like an item, and belongs to the partition that holds its position on
the hash ring. It is recognised by its empty partition key, which no customer's item can have.

Its sort key is a kind (one letter), the position and a name. The position is repeated there because it cannot be
computed from an empty partition key, and a row's checksum covers the keys but not the stored hash.
"""

from cluster.config.topology import key_hash
from cluster.contract.messages import Position
from cluster.contract.store import ItemKey

IS_SYSTEM = "length(pk) = 0"
"""The SQL condition for a system row.

It is not ``pk = x''``, because SQLite would then plan each statement with ``pk = ?`` again for every bound value, to
see whether the partial index below applies.
"""
INDEX = "system_rows"
CREATE_INDEX = f"CREATE INDEX {INDEX} ON items (grp, sk) WHERE {IS_SYSTEM}"


def system_place(kind: bytes, position: int, name: bytes) -> Position:
    """Return a system row's place: its position on the hash ring, its empty partition key and its sort key."""
    return position, b"", kind + position.to_bytes(8) + name


def beside(kind: bytes, key: ItemKey) -> Position:
    """Return the place of the system row of ``kind`` that belongs to an item."""
    name = len(key.partition_key).to_bytes(2) + key.partition_key + key.sort_key
    return system_place(kind, key_hash(key.partition_key), name)


def item_beside(place: Position) -> ItemKey:
    """Return the key of the item that a system row belongs to. This is the inverse of :func:`beside`."""
    _, _, sort_key = place  # kind (1 byte), position (8), length of the item's partition key (2), the item's keys
    length = int.from_bytes(sort_key[9:11])
    name = sort_key[11:]
    return ItemKey(name[:length], name[length:])


def position_of(partition_key: bytes, sort_key: bytes) -> int:
    """Return the ring position of an item or a system row with this key."""
    return key_hash(partition_key) if partition_key else int.from_bytes(sort_key[1:9])
