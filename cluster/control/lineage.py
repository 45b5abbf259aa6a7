"""The ancestry of a table's partitions, and the three changes that a split makes to its definition (pure).

Partition ``1`` splits into ``1a`` and ``1b`` by :func:`plan`, :func:`publish` and :func:`retire`. An *unrouted*
partition has replicas, but routers do not use it. The children are unrouted while they copy their parent's rows, and
the parent is unrouted afterwards, until it is dropped.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from cluster.contract.store import Partition, Table

HALVES = "ab"


def parent_id(partition_id: str) -> str | None:
    """Return the parent's id, or None for a partition that the table was created with."""
    return partition_id[:-1] if partition_id[-1] in HALVES else None


def parent_of(table: Table, child: Partition) -> Partition | None:
    """Return the parent, while it has replicas."""
    return next((partition for partition in table.hosted if partition.id == parent_id(child.id)), None)


def planned(table: Table, partition_id: str) -> tuple[Partition, ...]:
    """Return the unrouted children of a partition."""
    return tuple(child for child in table.unrouted if parent_id(child.id) == partition_id)


def successors(table: Table, partition_id: str) -> tuple[Partition, ...]:
    """Return the routed partitions that have taken a partition's place, after any number of splits."""
    prefixes = tuple(partition_id + half for half in HALVES)
    return tuple(partition for partition in table.partitions if partition.id.startswith(prefixes))


def leaves(table: Table) -> tuple[Partition, ...]:
    """Return the partitions that the table has once its planned splits are done."""
    return tuple(leaf for partition in table.partitions for leaf in planned(table, partition.id) or (partition,))


def rerouted(table: Table, partition_id: str, instead: Sequence[Partition]) -> Table:
    """Return the table with other partitions in the place of one."""
    routed = (new for old in table.partitions for new in (instead if old.id == partition_id else (old,)))
    return replace(table, partitions=tuple(routed))


def plan(table: Table, parent: Partition, point: int, placed: Sequence[Partition]) -> Table:
    """Add two unrouted children. The second begins at the ring position ``point``.

    ``placed`` holds two new partitions whose nodes are already chosen. They get their ids and ranges here.
    """
    halves = zip(placed, HALVES, (parent.start, point), (point, parent.end), strict=True)
    children = (replace(child, id=parent.id + half, start=start, end=end) for child, half, start, end in halves)
    return replace(table, unrouted=(*table.unrouted, *children))


def publish(table: Table, partition_id: str) -> Table:
    """Route to the children of a partition that has stopped accepting writes, and make it unrouted."""
    routed = rerouted(table, partition_id, planned(table, partition_id))
    return replace(routed, unrouted=tuple(other for other in table.hosted if other not in routed.partitions))


def retire(table: Table, partition_id: str) -> Table:
    """Remove an unrouted parent, once its children have copied all its rows."""
    return replace(table, unrouted=tuple(other for other in table.unrouted if other.id != partition_id))
