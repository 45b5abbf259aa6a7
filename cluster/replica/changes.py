"""Turn a customer's write, plain or transactional, into changes in the log (shell)."""

from collections.abc import Sequence
from functools import partial

from cluster.contract.store import ItemKey
from cluster.global_tables import rows, state
from cluster.replica.host import Group, Host
from cluster.storage.records import Change


def changes_for(node: Host, group: Group, position: int, key: ItemKey, image: bytes | None) -> Sequence[Change]:
    """The changes that make ``image`` the item (None: delete it). In a global table the caller holds the key's lock alone."""
    at, replication = node.wall_clock(), group.table.replication
    if replication is None:
        return (Change(position, key.partition_key, key.sort_key, image, at),)
    old = rows.load(partial(node.items.get, group.name), key, replication)
    return rows.changes(key, old, state.written(old, image, replication, at), replication, at)
