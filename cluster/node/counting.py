"""Count a replica's items for DescribeTable, in batches, without using the customer's read units (shell)."""

import msgspec

from cluster.config.topology import key_hash
from cluster.contract.messages import Counted, Refused
from cluster.contract.store import ErrorKind, ItemKey
from cluster.model.attributes import key_of, key_part
from cluster.model.capacity import item_bytes
from cluster.replica.cutover import Stage
from cluster.replica.group import HostedGroup
from cluster.replication.roles import ITEMS
from cluster.storage.table import ItemTable

SLICE_ITEMS = 250


def count(stored: ItemTable, group: HostedGroup | None, after: ItemKey | None) -> Counted | Refused:
    """Return the number and size of the next items after ``after``, and the key to continue from."""
    # Refuse if the replica is missing, stores no items, is catching up after being opened, or is still copying its rows
    # from the partition that it was split from.
    if group is None or group.kept is not ITEMS or not group.is_warm() or group.cutover.stage() is Stage.FILLING:
        return Refused(ErrorKind.UNAVAILABLE, "the replica holds no current items")
    page = stored.page(group.name, hash_=key_hash(after.partition_key) if after else 0, after=after, limit=SLICE_ITEMS)
    items = [msgspec.msgpack.decode(body) for body in page.bodies]
    # The empty name stands for the table itself, as opposed to an index.
    sizes = {"": (len(items), sum(map(item_bytes, items)))}
    return Counted(sizes, key_of(group.table, key_part(group.table, items[-1])) if page.more else None)
