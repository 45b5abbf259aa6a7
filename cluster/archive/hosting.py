"""A storage node's interface to the archive (shell).

It runs the archive agent, says up to which log sequence number (LSN) each log may be truncated, and tracks the
*budget*: the disk space that the write-ahead log may use while it cannot be archived.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Protocol

from cluster.archive import backlog
from cluster.archive.agent import ArchiveAgent, ArchiveView, Counts
from cluster.archive.decision import Limits
from cluster.archive.reading import rebuild
from cluster.archive.reference import Reference, Until
from cluster.archive.segment import Place
from cluster.archive.snapshot_writer import Snapshots
from cluster.archive.store import ArchiveUnavailable, ObjectStore
from cluster.config import ArchiveConfig
from cluster.contract.messages import Row
from cluster.contract.store import Partition, Table
from cluster.replication.messages import Entry
from cluster.replication.replica import Replica
from cluster.storage.worker import Worker

type Rows = Callable[[str], tuple[int, tuple[Row, ...]] | None]
"""Returns a group's applied LSN and all its rows on this node, or None for a replica that keeps only the log."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Archive:
    """A node's dependencies for archiving. ``wall`` returns UTC seconds.

    ``worker`` encodes and checks objects off the event loop.
    """

    store: ObjectStore
    worker: Worker
    config: ArchiveConfig
    wall: Callable[[], float]


class Hosted(Protocol):
    """A replica with its table, as a node hosts it. ``name`` is the name of its replication group."""

    name: str
    table: Table
    partition: Partition
    replica: Replica

    def leads(self) -> bool:
        """Return True if it leads its group now."""
        ...


class HostedSource:
    """A hosted replica as the agent sees it."""

    def __init__(self, hosted: Hosted, rows: Rows) -> None:
        self._hosted, self._rows = hosted, rows

    @property
    def place(self) -> Place:
        """See :class:`cluster.archive.agent.Source`."""
        table, partition = self._hosted.table, self._hosted.partition
        return Place(
            table=table.name,
            partition=partition.id,
            group=self._hosted.name,
            start=partition.start,
            end=partition.end,
        )

    @property
    def leads(self) -> bool:
        """See :class:`cluster.archive.agent.Source`."""
        return self._hosted.leads()

    @property
    def first(self) -> int:
        """See :class:`cluster.archive.agent.Source`."""
        return self._hosted.replica.first_lsn

    @property
    def committed(self) -> int:
        """See :class:`cluster.archive.agent.Source`."""
        return self._hosted.replica.commit_lsn

    def between(self, first: int, last: int) -> tuple[Entry, ...]:
        """See :class:`cluster.archive.agent.Source`."""
        return self._hosted.replica.entries(first, last)

    def rows(self) -> tuple[int, tuple[Row, ...]] | None:
        """See :class:`cluster.archive.agent.Source`."""
        return self._rows(self._hosted.name)


class NodeArchive:
    """The archiving of one storage node, which runs :meth:`run` as a task.

    :class:`ArchiveAgent` explains ``clock``, ``stalled`` and ``resting``. ``wal_bytes`` returns the current size of
    the node's write-ahead log.
    """

    def __init__(
        self,
        node: str,
        archive: Archive,
        *,
        groups: Mapping[str, Hosted],
        rows: Rows,
        counts: Counts,
        wal_bytes: Callable[[], int],
        clock: Callable[[], float],
        stalled: Callable[[], bool],
        resting: Callable[[], bool],
    ) -> None:
        config = archive.config
        self._groups, self._rows, self._wal_bytes, self._budget = groups, rows, wal_bytes, config.wal_budget_bytes
        self._worker, self._store, self._stalled = archive.worker, archive.store, stalled
        self._agent = ArchiveAgent(
            node,
            store=archive.store,
            worker=archive.worker,
            limits=Limits(
                seal_seconds=config.seal_seconds, seal_bytes=config.seal_bytes, seal_entries=config.seal_entries
            ),
            snapshots=Snapshots(
                archive.worker,
                every=config.snapshot_segments,
                retention_days=config.retention_days,
                wall=archive.wall,
            ),
            sources=self._sources,
            counts=counts,
            clock=clock,
            stalled=stalled,
            resting=resting,
        )

    def _sources(self) -> list[HostedSource]:
        return [HostedSource(hosted, self._rows) for hosted in self._groups.values()]

    def has_all(self, group: Hosted) -> bool:
        """Return True if everything that the group has committed is archived."""
        return self._agent.archived_lsn(group.name) >= group.replica.commit_lsn

    def may_forget(self, group: str, durable: int) -> int:
        """Return the LSN up to which the log may be truncated.

        An entry must be archived, and also applied to the rows and fsynced, which is so up to LSN ``durable``. While
        the budget allows, some more entries are kept for lagging followers.
        """
        return max(0, min(durable - backlog.kept_entries(self.spent), self._agent.archived_lsn(group)))

    @property
    def spent(self) -> float:
        """The share of the log's budget that is spent."""
        return self._wal_bytes() / self._budget

    @property
    def is_tight(self) -> bool:
        """True if so much of the budget is used that fewer entries than usual are kept for followers."""
        return backlog.kept_entries(self.spent) < backlog.KEEP_ENTRIES

    @property
    def sheds(self) -> bool:
        """True if writes must be rejected because the log cannot be archived."""
        return backlog.sheds(self.spent)

    def views(self) -> Iterable[ArchiveView]:
        """Return the archiving status of every replica on this node."""
        return self._agent.views()

    async def reference(self, group: str, lsn: int) -> Reference:
        """Rebuild a group's rows as of ``lsn`` from the archive, and from the local log where the archive ends.

        Raises :class:`~cluster.archive.damage.Damage` and :class:`ArchiveUnavailable`.
        """
        if self._stalled():
            raise ArchiveUnavailable("an injected fault blocks the archive")
        until = Until(lsn=lsn)
        found = await rebuild(self._store, group, self._worker, until)
        if found.lsn < lsn:
            if group not in self._groups:
                raise ArchiveUnavailable(f"{group} was dropped here meanwhile")
            source = HostedSource(self._groups[group], self._rows)
            entries = source.between(found.lsn + 1, lsn)
            if not entries or (entries[0].lsn, entries[-1].lsn) != (found.lsn + 1, lsn):
                raise ArchiveUnavailable(f"it ends at LSN {found.lsn}, and the log here does not go on from there")
            await self._worker.run(lambda: found.fold(entries, until))
        return found

    async def in_worker[T](self, work: Callable[[], T]) -> T:
        """Run slow work in the archive's worker, off the event loop."""
        return await self._worker.run(work)

    async def run(self) -> None:
        """Archive until cancelled."""
        await self._agent.run()

    async def close(self) -> None:
        """Shut down the worker."""
        await self._worker.close()
