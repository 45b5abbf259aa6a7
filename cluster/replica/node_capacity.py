"""Share a storage node's capacity among its partitions (pure).

Only a short burst exceeds a partition's ceiling. Up to its allocation it is always served. Beyond that it needs
tokens of the node. So busy neighbours cannot take a partition's allocation.
"""

from collections.abc import Callable, Collection

from cluster.config import AdmissionConfig
from cluster.contract.store import Table
from cluster.control import catalogue
from cluster.replica.buckets import Bucket, ReserveBucket
from cluster.transactions import records

ON_DEMAND_PART = 0.1
"""An on-demand partition's allocation, as a part of its ceiling."""


def is_reserved(table: Table, configured: Collection[str]) -> bool:
    """Return True if a table is allocated its partitions' full limits, as the store's own and the configured tables are."""
    return table.name in configured or table.name in (catalogue.NAME, records.TABLE.name)


class PartitionBuckets:
    """The reads or writes of one replica. ``allocation`` gives its current units a second; None: the whole ceiling."""

    def __init__(self, ceiling: float, allocation: Callable[[], float] | None, node: Bucket) -> None:
        self._ceiling, self._allocated = ReserveBucket(ceiling), Bucket(ceiling)
        self._allocation, self._node = allocation, node
        self._bursts = True

    def admits(self, at: float) -> bool:
        """Return True if a request may begin now."""
        if not self._ceiling.admits(at):
            return False
        if self._allocation is None:
            return True
        self._allocated.rate = self._allocation()
        self._bursts = not self._allocated.admits(at)
        spare = self._node.admits(at)
        # Allocations may overdraw the node without end. That debt must not outlast them.
        self._node.level = max(self._node.level or 0.0, -self._node.rate)
        return spare or not self._bursts

    def take(self, units: float) -> None:
        """Charge the cost of an admitted request."""
        self._ceiling.take(units)
        self._node.take(units)
        if not self._bursts:
            self._allocated.take(units)


class NodeCapacity:
    """The buckets of one storage node. ``configured``: the names of the tables in the configuration."""

    def __init__(self, config: AdmissionConfig, configured: Collection[str]) -> None:
        self._reads, self._writes = Bucket(config.node_read_units), Bucket(config.node_write_units)
        self._configured = configured

    def buckets(self, table: Callable[[], Table], *, writes: bool) -> PartitionBuckets:
        """For a replica of a ``table``, whose definition may change."""
        ceiling = table().write_units_per_partition if writes else table().read_units_per_partition

        def allocation() -> float:
            now = table()
            provisioned = now.write_units if writes else now.read_units
            return provisioned / len(now.partitions) if provisioned else ON_DEMAND_PART * ceiling

        reserved = is_reserved(table(), self._configured)
        return PartitionBuckets(ceiling, None if reserved else allocation, self._writes if writes else self._reads)
