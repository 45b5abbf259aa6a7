"""Share a storage node's capacity among its partitions, with token buckets (pure).

A partition has two limits, in capacity units a second. Its *allocation* is its share of the table's throughput, and is
served however busy its neighbours are. Beyond that it *bursts*, which needs spare tokens in the node's bucket. Its
*ceiling* is the most that one partition may use, and can be exceeded only briefly.
"""

from collections.abc import Callable, Collection

from cluster.config import AdmissionConfig
from cluster.contract.store import Table
from cluster.control import catalogue
from cluster.replica.buckets import Bucket, ReserveBucket
from cluster.transactions import records

ON_DEMAND_PART = 0.1
"""A partition's allocation as a fraction of its ceiling, if its table is on demand (has no provisioned throughput)."""


def is_reserved(table: Table, configured: Collection[str]) -> bool:
    """Return True if each partition of the table is allocated its whole ceiling.

    That holds for the store's internal tables, and for those named in the configuration (``configured``).
    """
    return table.name in configured or table.name in (catalogue.NAME, records.TABLE.name)


class PartitionBuckets:
    """Admission control for either the reads or the writes of one replica.

    ``allocation`` is a function that returns the current allocation, or is None if the whole ceiling is allocated.
    ``node`` is the bucket that all partitions on the node share.
    """

    def __init__(self, ceiling: float, allocation: Callable[[], float] | None, node: Bucket) -> None:
        self._ceiling, self._allocated = ReserveBucket(ceiling), Bucket(ceiling)
        self._allocation, self._node = allocation, node
        self._is_bursting = True
        """Whether :meth:`admits` last found the allocation used up. :meth:`take` then does not charge it."""

    def admits(self, at: float) -> bool:
        """Return True if a request may begin now."""
        if not self._ceiling.admits(at):
            return False
        if self._allocation is None:
            return True
        self._allocated.rate = self._allocation()
        self._is_bursting = not self._allocated.admits(at)
        node_has_spare = self._node.admits(at)
        # Allocated requests are served even when the node's bucket is empty. Limit its debt to one second, or it would
        # block bursts long after the load has gone.
        self._node.level = max(self._node.level or 0.0, -self._node.rate)
        return node_has_spare or not self._is_bursting

    def take(self, units: float) -> None:
        """Charge the cost of an admitted request."""
        self._ceiling.take(units)
        self._node.take(units)
        if not self._is_bursting:
            self._allocated.take(units)


class NodeCapacity:
    """The buckets of one storage node. ``configured``: the names of the tables in the configuration."""

    def __init__(self, config: AdmissionConfig, configured: Collection[str]) -> None:
        self._reads, self._writes = Bucket(config.node_read_units), Bucket(config.node_write_units)
        self._configured = configured

    def buckets(self, table: Callable[[], Table], *, writes: bool) -> PartitionBuckets:
        """Create a replica's read or write buckets. ``table`` returns the table's definition, which may change."""
        ceiling = table().write_units_per_partition if writes else table().read_units_per_partition

        def allocation() -> float:
            current = table()
            provisioned = current.write_units if writes else current.read_units
            return provisioned / len(current.partitions) if provisioned else ON_DEMAND_PART * ceiling

        reserved = is_reserved(table(), self._configured)
        return PartitionBuckets(ceiling, None if reserved else allocation, self._writes if writes else self._reads)
