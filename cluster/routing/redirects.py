"""A request that meets a split partition starts again with the partitions that took its place (shell)."""

import functools
from collections.abc import Callable, Coroutine
from typing import Any, cast

from cluster.contract.store import ErrorKind, Partition, StoreError, Table, Via
from cluster.control import lineage


class PartitionSplit(StoreError):
    """The partition did nothing, because ``successors`` hold its keys now."""

    def __init__(self, partition: Partition, successors: tuple[Partition, ...], via: Via) -> None:
        super().__init__(ErrorKind.NO_LEADER, "the partition was split", via=via)
        self._partition, self._successors = partition, successors

    def routes(self, table: Table) -> Table:
        """Return the table to try again with. It serves one request only: caches learn of the split from the catalogue."""
        return lineage.rerouted(table, self._partition.id, self._successors)


def follows_splits[Method: Callable[..., Coroutine[Any, Any, Any]]](method: Method) -> Method:
    """Decorate a method whose first argument is a table, so that it is retried after a split.

    The retries end, because each leads to smaller partitions.
    """

    @functools.wraps(method)
    async def following(self: object, table: Table, *args: Any, **kwargs: Any) -> Any:
        while True:
            try:
                return await method(self, table, *args, **kwargs)
            except PartitionSplit as split:
                table = split.routes(table)

    return cast("Method", following)
