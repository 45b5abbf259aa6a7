"""An item's state as rows: the item, and system rows beside it (pure).

``V`` holds its stamp and ``A`` its acceptor. The digit *n* marks it for the table's *n*-th region, so each destination has its own outbox.
"""

from collections.abc import Callable
from typing import TypeVar

from msgspec.msgpack import decode, encode

from cluster.config.topology import key_hash
from cluster.contract.messages import Position
from cluster.contract.regions import Copy, Stamp
from cluster.contract.store import ItemKey, Replication
from cluster.global_tables.state import Acceptor, State
from cluster.storage.records import Change
from cluster.storage.system_rows import beside, item_beside

T = TypeVar("T")
STAMP, ACCEPTOR, _OUTBOXES = b"V", b"A", b"01234"
Get = Callable[[int, ItemKey], bytes | None]
"""The body of the row with a ring position and a key."""


def outbox_kind(replication: Replication, region: str) -> bytes:
    """The kind of the rows that mark items for a region."""
    return bytes([_OUTBOXES[replication.regions.index(region)]])


def lock_of(place: Position) -> ItemKey:
    """The key whose lock guards a row. An item's lock guards all rows of its state."""
    ours = not place[1] and place[2] and place[2][0] in STAMP + ACCEPTOR + _OUTBOXES
    return item_beside(place) if ours else ItemKey(place[1], place[2])


def value_at(get: Get, place: Position, kind: type[T]) -> T | None:
    """Return the value of a system row."""
    body = get(place[0], ItemKey(b"", place[2]))
    return None if body is None else decode(body, type=kind)


def load(get: Get, key: ItemKey, replication: Replication) -> State:
    """An item's state."""
    copy = Copy(value_at(get, beside(STAMP, key), Stamp) or Stamp(), get(key_hash(key.partition_key), key))
    marks = {name: value_at(get, beside(outbox_kind(replication, name), key), float) for name in replication.others}
    acceptor = value_at(get, beside(ACCEPTOR, key), Acceptor) if replication.strong else None
    return State(copy, {name: since for name, since in marks.items() if since is not None}, acceptor or Acceptor())


def changes(key: ItemKey, old: State, new: State, replication: Replication, at: float) -> list[Change]:
    """The changes from one state to another. They belong into one log entry."""
    before = _values(old, replication)
    found = [
        Change(*beside(kind, key), None if value is None else encode(value), at)
        for kind, value in _values(new, replication).items()
        if value != before[kind]
    ]
    if new.copy != old.copy:
        found.append(Change(key_hash(key.partition_key), key.partition_key, key.sort_key, new.copy.body, at))
    return found


def _values(state: State, replication: Replication) -> dict[bytes, object]:
    marks = {outbox_kind(replication, name): state.outbox.get(name) for name in replication.others}
    return {STAMP: state.copy.stamp, ACCEPTOR: None if state.acceptor == Acceptor() else state.acceptor, **marks}
