"""Load and save the :class:`State` of a global table's item as rows of its partition (pure).

The item's body is an ordinary row. The rest of its state is in *system rows*, which have the same key hash (ring
position) as the item, an empty partition key, and a sort key that begins with a one-byte *kind*:

* ``V``: the item's *stamp*, with its version and checksum.
* ``A``: its Paxos acceptor state, in a strong table.
* ``0`` to ``4``: an *outbox* entry for the table's region of that index, which may not have the latest write yet.
  It holds the time of the oldest write that the region has not confirmed.

``beside(kind, key)`` gives the place of an item's system row, and ``item_beside`` gives the item's key back.
"""

from collections.abc import Callable

from msgspec.msgpack import decode, encode

from cluster.config.topology import key_hash
from cluster.contract.messages import Position
from cluster.contract.regions import Copy, Stamp
from cluster.contract.store import ItemKey, Replication
from cluster.global_tables.state import Acceptor, State
from cluster.storage.records import Change
from cluster.storage.system_rows import beside, item_beside

STAMP = b"V"
ACCEPTOR = b"A"
_OUTBOXES = b"01234"  # the configuration allows at most five regions
type Get = Callable[[int, ItemKey], bytes | None]
"""Reads the body of a row by its ring position and key, or returns None if there is no such row."""


def outbox_kind(replication: Replication, region: str) -> bytes:
    """Return the kind of the system rows that form the outbox for ``region``."""
    return bytes([_OUTBOXES[replication.regions.index(region)]])


def lock_of(place: Position) -> ItemKey:
    """Return the key whose lock guards a row. An item's lock guards all rows of its state."""
    _ring_position, partition_key, sort_key = place
    is_system_row = not partition_key
    if is_system_row and sort_key and sort_key[0] in STAMP + ACCEPTOR + _OUTBOXES:
        return item_beside(place)
    return ItemKey(partition_key, sort_key)


def value_at[T](get: Get, place: Position, value_type: type[T]) -> T | None:
    """Read and decode the system row at ``place``, or return None if there is none."""
    ring_position, _partition_key, sort_key = place
    body = get(ring_position, ItemKey(b"", sort_key))
    return None if body is None else decode(body, type=value_type)


def load(get: Get, key: ItemKey, replication: Replication) -> State:
    """Read an item's state from its rows."""
    stamp = value_at(get, beside(STAMP, key), Stamp) or Stamp()
    body = get(key_hash(key.partition_key), key)
    outbox = {}
    for region in replication.others:
        unconfirmed_since = value_at(get, beside(outbox_kind(replication, region), key), float)
        if unconfirmed_since is not None:
            outbox[region] = unconfirmed_since
    acceptor = value_at(get, beside(ACCEPTOR, key), Acceptor) if replication.strong else None
    return State(Copy(stamp, body), outbox, acceptor or Acceptor())


def changes(key: ItemKey, old: State, new: State, replication: Replication, at: float) -> list[Change]:
    """Return the row changes that turn ``old`` into ``new``. They must go into one log entry, to apply atomically."""
    before = _system_rows(old, replication)
    row_changes = [
        Change(*beside(kind, key), None if value is None else encode(value), at)
        for kind, value in _system_rows(new, replication).items()
        if value != before[kind]
    ]
    if new.copy != old.copy:
        row_changes.append(Change(key_hash(key.partition_key), key.partition_key, key.sort_key, new.copy.body, at))
    return row_changes


def _system_rows(state: State, replication: Replication) -> dict[bytes, object]:
    """Return the value of each of the item's system rows, by kind. None means that the row does not exist."""
    outbox = {outbox_kind(replication, region): state.outbox.get(region) for region in replication.others}
    acceptor = None if state.acceptor == Acceptor() else state.acceptor
    return {STAMP: state.copy.stamp, ACCEPTOR: acceptor, **outbox}
