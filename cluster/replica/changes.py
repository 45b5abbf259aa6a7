"""Turn a customer's write, plain or transactional, into changes in the log (shell)."""

from collections.abc import Sequence
from functools import partial

from cluster.contract.store import ItemKey
from cluster.global_tables import rows, state
from cluster.replica.host import Group, Host
from cluster.storage.records import Change


def changes_for(node: Host, group: Group, position: int, key: ItemKey, image: bytes | None) -> Sequence[Change]:
    """Return the row changes that set the item to ``image``, its encoded new value, or delete it if that is None.

    ``position`` is the hash of the partition key. In a global table the changes depend on the item's stored replication
    state, so the caller must hold the key's lock exclusively.
    """
    at = node.wall_clock()
    replication = group.table.replication  # None unless the table is global
    if replication is None:
        return (Change(position, key.partition_key, key.sort_key, image, at),)
    old = rows.load(partial(node.items.get, group.name), key, replication)
    new = state.written(old, image, replication, at)
    return rows.changes(key, old, new, replication, at)
