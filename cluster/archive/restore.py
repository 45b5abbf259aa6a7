"""Read a table as of a point in time from the archive alone (shell).

The table's definition also comes from the archive: the catalogue of tables is a replication group like any other.
"""

from collections.abc import Callable
from dataclasses import dataclass

import msgspec

from cluster.archive.reading import rebuild
from cluster.archive.reference import LATEST, Reference, Until
from cluster.archive.store import ObjectStore
from cluster.contract.store import Item, Partition, Table
from cluster.control import catalogue, lineage
from cluster.storage import split_rows
from cluster.storage.worker import Worker


class NotArchived(Exception):
    """The archive does not hold what is asked for; the text says what it does hold."""


@dataclass(frozen=True, slots=True)
class Restored:
    """A table's definition and its partitions' rows, all as of the same point in time."""

    table: Table
    references: tuple[Reference, ...]

    @property
    def count(self) -> int:
        """The number of items."""
        return sum(len(reference.items()) for reference in self.references)

    def items(self) -> list[Item]:
        """Return all items as DynamoDB JSON, partition after partition."""
        return [
            msgspec.msgpack.decode(row.body, type=dict) for reference in self.references for row in reference.items()
        ]


async def read_tables(store: ObjectStore, worker: Worker, at: float | None) -> dict[str, Table]:
    """Return the tables that existed at ``at`` (UTC seconds; None for the latest), by name. Raises :class:`Damage`."""
    found = await rebuild(store, catalogue.GROUP, worker, Until(at=at) if at is not None else LATEST)
    tables = (catalogue.table_in(msgspec.msgpack.decode(row.body)) for row in found.ordered())
    return {table.name: table for table in tables}


async def read_table(
    store: ObjectStore,
    name: str,
    worker: Worker,
    *,
    at: float | None,
    progress: Callable[[str], None] = lambda _: None,
) -> Restored:
    """Read a table as of ``at``. Raises :class:`NotArchived`, :class:`Damage` and :class:`ArchiveUnavailable`."""
    tables = await read_tables(store, worker, at)
    if name not in tables:
        known = ", ".join(sorted(tables)) or "no table"
        raise NotArchived(f"the archive has no table '{name}' at that time; it has: {known}")
    # Start from the children of any split in progress: they may have taken writes before the catalogue routed to them.
    table = msgspec.structs.replace(tables[name], partitions=lineage.leaves(tables[name]), unrouted=())
    references = []
    for partition in table.partitions:
        reference = await _read_partition(store, table, partition, worker, Until(at=at) if at is not None else LATEST)
        progress(f"partition {partition.id}: {len(reference.items())} items as of LSN {reference.lsn}")
        references.append(reference)
    return Restored(table, tuple(references))


async def _read_partition(
    store: ObjectStore, table: Table, partition: Partition, worker: Worker, until: Until
) -> Reference:
    """Rebuild one partition's rows.

    A partition made by a split owns its rows only from the log entry that opened it. Before that entry, or while it is
    not archived, the rows are read from the parent.
    """
    reference = await rebuild(store, catalogue.group_of(table, partition), worker, until)
    parent = lineage.parent_id(partition.id)
    if parent is not None and not _is_opened(reference):
        return await _read_partition(store, table, msgspec.structs.replace(partition, id=parent), worker, until)
    # Rows that were read from a parent include those of its other child.
    reference.rows = {place: row for place, row in reference.rows.items() if partition.holds(row.hash)}
    return reference


def _is_opened(child: Reference) -> bool:
    """Return whether the child of a split has the system row that marks it as open."""
    return any(place == split_rows.place(row.hash, split_rows.OPEN) for place, row in child.rows.items())
