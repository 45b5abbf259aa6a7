"""A *channel* connects the leader of one partition of a global table to one other region (shell).

``shipping`` and ``scrub`` use it to read local items, and to send *steps*: requests about one item each.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

import apsw

from cluster.contract.regions import Regions, Results, Step
from cluster.contract.store import ErrorKind, ItemKey, Replication, StoreError
from cluster.global_tables import rows
from cluster.global_tables.state import State
from cluster.node.node import StorageNode
from cluster.replica.group import HostedGroup
from cluster.storage.table import PAGE_BYTES, CorruptItem, ItemTable, TableDamaged

BATCH_ITEMS = 200


@dataclass(frozen=True, slots=True)
class Channel:
    """One partition and its destination. Reads raise :class:`StoreError` if they fail, or leadership was lost."""

    node: StorageNode
    group: HostedGroup
    replication: Replication
    destination: str
    regions: Regions

    @property
    def labels(self) -> tuple[str, str, str]:
        """Table, partition and destination."""
        return self.group.table.name, self.group.partition.id, self.destination

    @contextmanager
    def reading(self) -> Iterator[ItemTable]:
        """Yield the node's item table. Damage found inside the ``with`` block is reported for repair."""
        if self.node.paused or not self.group.serves():
            raise StoreError(ErrorKind.NO_LEADER, "the partition's leader has changed")
        try:
            yield self.node.items
        except (CorruptItem, TableDamaged, apsw.Error) as error:
            if isinstance(error, CorruptItem):
                self.node.scrub.met(self.group.name, error)  # have the row repaired from the other replicas
            elif isinstance(error, TableDamaged):
                self.node.condemn(str(error))  # have the whole item table replaced
            raise StoreError(ErrorKind.CORRUPT, str(error)) from error

    def get(self, position: int, key: ItemKey) -> bytes | None:
        """Return the body of one row, given its position on the hash ring. Call it inside :meth:`reading`."""
        return self.node.items.get(self.group.name, position, key)

    def batch(self, keys: Sequence[ItemKey]) -> dict[ItemKey, State]:
        """Load each item with its replication state, in the order of ``keys``, until there is enough for a message."""
        states, size = {}, 0
        with self.reading():
            for key in keys[:BATCH_ITEMS]:
                state = states[key] = rows.load(self.get, key, self.replication)
                size += len(state.copy.body or b"")
                if size >= PAGE_BYTES:
                    break
        return states

    async def ask(self, steps: Sequence[Step], *, here: bool = False) -> Results:
        """Send steps to the destination, or to the local region if ``here``, and return their results."""
        region = self.replication.region if here else self.destination
        return await self.regions.ask(region, self.group.table.name, steps) if steps else ()
