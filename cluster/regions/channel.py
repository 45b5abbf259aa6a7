"""A channel: one partition of a global table on its leader, and one other region (shell)."""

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
    """Whatever reads raises :class:`StoreError` when the rows cannot be read, or the node leads no longer."""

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
        """The node's rows. Damage that the block meets is handed over for repair."""
        if self.node.paused or not self.group.serves():
            raise StoreError(ErrorKind.NO_LEADER, "the partition's leader has changed")
        try:
            yield self.node.items
        except (CorruptItem, TableDamaged, apsw.Error) as error:
            if isinstance(error, CorruptItem):
                self.node.scrub.met(self.group.name, error)
            elif isinstance(error, TableDamaged):
                self.node.condemn(str(error))
            raise StoreError(ErrorKind.CORRUPT, str(error)) from error

    def get(self, position: int, key: ItemKey) -> bytes | None:
        """One row, inside :meth:`reading`."""
        return self.node.items.get(self.group.name, position, key)

    def batch(self, keys: Sequence[ItemKey]) -> dict[ItemKey, State]:
        """The states of as many of the first keys as fit into one message."""
        states, size = {}, 0
        with self.reading():
            for key in keys[:BATCH_ITEMS]:
                state = states[key] = rows.load(self.get, key, self.replication)
                if (size := size + len(state.copy.body or b"")) >= PAGE_BYTES:
                    break
        return states

    async def ask(self, steps: Sequence[Step], *, here: bool = False) -> Results:
        """Ask the destination, or the own region."""
        region = self.replication.region if here else self.destination
        return await self.regions.ask(region, self.group.table.name, steps) if steps else ()
