"""Create, recover, rebuild and drop the replicas of one storage node (shell).

A node gets a replica in one of two ways. Either the *routes* (the table definitions from the catalogue) assign it a new
partition, or a group's leader adds it as a *learner*, which receives the log and votes only after a membership change.
A member that has lost its state does not vote (``cluster.replication``), so swapping a disk is safe.

A *log replica* stores the log but no items. A *fact* is a named integer that is stored with the items. ``config_lsn``
is the log position of a membership change. ``keeping.attempt`` runs a write, and returns False if the disk rejects it.
"""

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from itertools import chain
from typing import Protocol

import msgspec

from cluster.contract.formats import NEWEST
from cluster.contract.messages import Body, DropReplica, FetchSnapshot, Hosting, HostReplica, Refused, Row, SnapshotPart
from cluster.contract.store import ErrorKind, Evaluate, Table
from cluster.control import catalogue
from cluster.replica.group import HostedGroup
from cluster.replica.metrics import NodeMetrics
from cluster.replication.membership import Config, Members, names, storage
from cluster.replication.messages import NO_BALLOT, NeedSnapshot, Recovered, SnapshotInstalled
from cluster.replication.replica import Replica
from cluster.replication.roles import Kept
from cluster.replication.timing import Timing
from cluster.replication.watch import Watch
from cluster.storage.group_commit import GroupCommit
from cluster.storage.records import GroupLog, WalRecord
from cluster.storage.rows import place_of
from cluster.storage.snapshot import SLICE_SECONDS, Snapshot, fetch_snapshot
from cluster.storage.table import ItemTable
from cluster.storage.table_keeping import TableMaintenance
from cluster.transport.hub import Hub, NoAnswer, Unreachable

logger = logging.getLogger("cluster")

_DISK_REFUSES = "the disk refuses a new replica"
BACKFILL_SECONDS = 60.0
"""A new replica joins after this long even without its indexes.

Otherwise it could wait forever: a damaged item stops an index's backfill, and can only be repaired through the log.
"""
FORGOTTEN_SECONDS = 30.0
"""A replica that is not in the routes is dropped after this long without a message from a leader."""


class HostingNode(Protocol):
    """The parts of the storage node that :class:`Replicas` uses."""

    name: str
    items: ItemTable
    log: GroupCommit
    keeping: TableMaintenance
    metrics: NodeMetrics
    lost: set[str]  # the groups that may have lost Paxos promises or log entries to disk damage


class Replicas:
    """The replicas on one node. ``groups`` holds them by the name of their replication group."""

    def __init__(
        self,
        node: HostingNode,
        *,
        hub: Hub,
        timing: Timing,
        evaluate: Callable[[str], Evaluate],
        logs: dict[str, GroupLog],
        clock: Callable[[], float],
        watch: Watch | None,
    ) -> None:
        self._node, self._hub, self._timing, self._evaluate = node, hub, timing, evaluate
        self._logs, self._clock, self._watch = logs, clock, watch
        self.groups: dict[str, HostedGroup] = {}
        self.rebuilding: set[str] = set()
        """Groups whose items are missing or do not match their log, and must be fetched as a snapshot."""
        self._fetching: dict[str, asyncio.Task[None]] = {}
        self._routed: dict[str, Table] = {}
        """By group: its table in the latest routes."""

    # --- opening --------------------------------------------------------------------------------------------------------

    def recover(self, catalogue_table: Table) -> None:
        """Open every replica on disk, first creating the catalogue's if it belongs here and is missing."""
        items = self._node.items
        for partition in catalogue_table.partitions:
            if self._node.name in partition.replicas and catalogue.GROUP not in items.groups():
                items.host(catalogue.GROUP, catalogue_table)
        for group, table in items.groups().items():
            self._open(group, table)

    def _open(self, group: str, table: Table) -> None:
        partition = next(partition for partition in table.hosted if catalogue.group_of(table, partition) == group)
        recovered, lost = self._recovered(group)
        logs_only = self._node.items.fact(_log_only_fact(group)) > 0
        replica = Replica(
            group,
            self._node.name,
            catalogue.members_of(partition),
            self._timing,
            recovered,
            self._clock(),
            log_only=logs_only or group in self.rebuilding,
            lost=lost,
        )
        hosted = HostedGroup(
            group,
            table=table,
            partition=partition,
            replica=replica,
            evaluate=self._evaluate(group),
            node=self._node,  # type: ignore[arg-type]  # the storage node is also a Host
            clock=self._clock,
            watch=self._watch,
        )
        if logs_only:
            hosted.kept = Kept.LOG
        elif group in self.rebuilding:
            hosted.kept = Kept.NOTHING
        else:
            hosted.kept = Kept.ITEMS
        self.groups[group] = hosted
        if self._watch is not None:
            self._watch.opened(hosted, recovered)

    def _recovered(self, group: str) -> tuple[Recovered | None, bool]:
        """Return the replica's recovered state, and whether it has lost data."""
        log, items = self._logs.pop(group, None), self._node.items
        applied, config = items.applied(group), items.config(group)
        if log is None:
            # A new learner has no log yet. A replica that has applied entries must have had one, and has lost it.
            is_learner = bool(config.members) and self._node.name not in names(config.members)
            newcomer = self._learner_state(group, config) if is_learner and not applied else None
            return newcomer, applied > 0 or group in self._node.lost
        # A snapshot is needed if the item table has lost changes that the log cannot replay, or if a former log replica
        # still waits for its items. Only a fact shows the latter, because a log replica advances its applied LSN too.
        if (log.misses(applied) and not items.fact(_log_only_fact(group))) or items.fact(_lacks_items_fact(group)):
            logger.warning("%s has lost items of %s: a snapshot is needed", self._node.name, group)
            self.rebuilding.add(group)
        recovered = log.recovered(applied, config, ballot=items.ballot(group), after=items.fact(snapshot_fact(group)))
        return msgspec.structs.replace(recovered, born=items.fact(_born_fact(group))), group in self._node.lost

    def _learner_state(self, group: str, config: Config) -> Recovered:
        born = self._node.items.fact(_born_fact(group))
        return Recovered(NO_BALLOT, 0, (), members=config.members, config_lsn=config.lsn, born=born)

    # --- requests from a leader -----------------------------------------------------------------------------------------

    async def host(self, request: HostReplica) -> Body:
        """Host a learner for a leader. An existing replica is reused, unless it is empty or has lost data."""
        hosted = self.groups.get(request.group)
        if (
            hosted is not None
            and (hosted.replica.votes or hosted.replica.last_lsn)
            and request.group not in self._node.lost
        ):
            if not request.member.log_only and not self._node.keeping.attempt(partial(self._want_items, hosted)):
                return Refused(ErrorKind.DISK_FULL, _DISK_REFUSES)
            return Hosting(hosted.replica.born)
        if hosted is not None and not self._node.keeping.attempt(partial(self.drop, request.group)):
            return Refused(ErrorKind.DISK_FULL, _DISK_REFUSES)
        if (
            not self._node.keeping.attempt(partial(self._create_learner, request))
            or not await self._node.keeping.make_durable()
        ):
            return Refused(ErrorKind.DISK_FULL, _DISK_REFUSES)
        # Before answering, durably clear any mark in the write-ahead log that says that this group has lost data.
        logged = asyncio.get_running_loop().create_future()
        self._node.log.add(WalRecord(request.group, NO_BALLOT, 0, lost=False), lambda: logged.set_result(None))
        await logged
        if request.group not in self.groups:
            self._node.lost.discard(request.group)
            logger.info("%s hosts %s as a learner", self._node.name, request.group)
            self._open(request.group, request.table)
        return Hosting(request.config_lsn)

    def _create_learner(self, request: HostReplica) -> None:
        items = self._node.items
        items.host(request.group, request.table)
        items.set_fact(_log_only_fact(request.group), int(request.member.log_only))
        items.set_fact(_born_fact(request.group), request.config_lsn)
        items.set_config(request.group, Config(request.members, request.config_lsn))
        items.commit()

    def _want_items(self, hosted: HostedGroup) -> None:
        """Start turning a log replica into a storage replica, which gets its items from a snapshot."""
        if self._node.items.fact(_log_only_fact(hosted.name)):
            self._node.items.set_fact(_log_only_fact(hosted.name), 0)
            self._node.items.set_fact(_lacks_items_fact(hosted.name), 1)
            self.rebuilding.add(hosted.name)
            hosted.kept = Kept.NOTHING

    def dropped(self, request: DropReplica) -> None:
        """Drop a replica that its leader has removed, unless it knows of a later membership change."""
        hosted = self.groups.get(request.group)
        if hosted is not None and hosted.replica.config_lsn <= request.config_lsn:
            self.drop(request.group)

    def catalogue_is(self, members: tuple[str, ...], config_lsn: int) -> None:
        """Note the members of the catalogue's group, so that a replica that was removed while it was away is dropped."""
        hosted = self.groups.get(catalogue.GROUP)
        if hosted is None or self._node.name in (*members, *hosted.partition.replicas):
            return
        if self._is_removed(hosted, config_lsn):
            self.drop(hosted.name)

    # --- the routes -----------------------------------------------------------------------------------------------------

    def take_routes(self, tables: tuple[Table, ...]) -> None:
        """Create the replicas of new partitions, drop those of removed ones, and update the others' definitions."""
        wanted = {
            catalogue.group_of(table, partition): (table, partition) for table in tables for partition in table.hosted
        }
        self._routed = {group: table for group, (table, _) in wanted.items()}
        for group in [name for name in self.groups if name not in wanted and name != catalogue.GROUP]:
            self.drop(group)
        for group, (table, partition) in wanted.items():
            hosted = self.groups.get(group)
            if hosted is not None:
                hosted.partition = partition
                self._take_definition(hosted, table)
            # Epoch 0 means that the partition still has its initial members. Later ones are added by its leader.
            elif self._node.name in partition.replicas and partition.epoch == 0:
                logger.info("%s hosts %s (%s, partition %s)", self._node.name, group, table.name, partition.id)
                self._node.items.host(group, table)
                self._node.items.make_durable()
                self._open(group, table)

    def _take_definition(self, hosted: HostedGroup, table: Table) -> None:
        """Adopt a table definition unless it is older. It is made durable, so that a power failure cannot undo it."""
        items = self._node.items
        if table.version > hosted.table.version:
            # The stored partitions stay: they name the members with which the replica's log begins.
            stored = items.groups()[hosted.name]
            items.host(
                hosted.name, msgspec.structs.replace(table, partitions=stored.partitions, unrouted=stored.unrouted)
            )
            items.make_durable()
        if table.version >= hosted.table.version:
            # The routes may announce a split, so forget the cached finding that this partition is serving.
            hosted.table, hosted.cutover.clear = table, False

    def take_definitions(self) -> None:
        """Update replicas that a leader created with an older definition than the routes have. Called periodically."""
        for group, hosted in self.groups.items():
            if (table := self._routed.get(group)) is not None and table.version > hosted.table.version:
                self._take_definition(hosted, table)

    def drop_removed(self) -> None:
        """Drop replicas that the routes no longer list, in case the leader's message was lost. Called periodically."""
        for hosted in list(self.groups.values()):
            partition = hosted.partition
            named = hosted.name == catalogue.GROUP or self._node.name in (*partition.replicas, *partition.log_replicas)
            if not named and self._is_removed(hosted, partition.epoch):
                self.drop(hosted.name)

    def _is_removed(self, hosted: HostedGroup, config_lsn: int) -> bool:
        """Return True if the membership at ``config_lsn``, which excludes this node, shows that it was removed.

        The replica must know of no later change, and must not have heard from a leader recently.
        A learner is not in the membership under which it was created (``born``), so that one does not remove it.
        """
        replica = hosted.replica
        later = config_lsn > replica.config_lsn or config_lsn == replica.config_lsn > replica.born
        return later and hosted.silent_seconds() > FORGOTTEN_SECONDS

    def drop(self, group: str) -> None:
        """Delete a replica. Nothing changes if the disk rejects the write."""
        for fact in (_log_only_fact(group), _born_fact(group), _lacks_items_fact(group)):
            self._node.items.set_fact(fact, 0)
        # Only the newest data format allows rows without a group, which a background sweep deletes.
        self._node.items.drop(group, lazily=self._hub.formats.writes == NEWEST)
        logger.info("%s drops %s", self._node.name, group)
        hosted = self.groups.pop(group)
        hosted.close()
        if self._watch is not None:
            self._watch.dropped(hosted)
        self._node.lost.discard(group)
        self.rebuilding.discard(group)
        self._node.metrics.forget(hosted.table.name, hosted.partition.id)

    # --- snapshots ------------------------------------------------------------------------------------------------------

    def rebuild(self) -> None:
        """Fetch snapshots for the groups that lack their items. Called periodically."""
        for group in sorted(self.rebuilding & self.groups.keys()):
            source = self._source(self.groups[group].replica.members, self.groups[group].replica.leader_hint)
            if source is not None:
                self.fetch(group, NeedSnapshot(source, 0))

    def _source(self, members: Members, leader: str | None) -> str | None:
        others = [node for node in storage(members) if node != self._node.name]
        return leader if leader in others else next(iter(others), None)

    def fetch(self, group: str, need: NeedSnapshot) -> None:
        """Fetch a snapshot in the background, one at a time per group. A log replica only skips ahead to the LSN."""
        if group in self._fetching:
            return
        task = asyncio.get_running_loop().create_task(self._fetch(group, need))
        self._fetching[group] = task
        task.add_done_callback(lambda _: self._fetching.pop(group, None))

    async def _fetch(self, group: str, need: NeedSnapshot) -> None:
        node, hosted = self._node, self.groups[group]
        # ``need.members`` is set only for a log replica, which wants no items unless it is being rebuilt.
        with_items = need.members is None or group in self.rebuilding
        try:
            snapshot = await fetch_snapshot(self._hub, node.name, need.source, group, items=with_items)
        except (Unreachable, NoAnswer, ValueError) as error:
            logger.warning("%s could not fetch %s from %s: %s", node.name, group, need.source, error)
            return
        lsn = snapshot.lsn if with_items else need.lsn
        if not await self._store(hosted, lsn, snapshot, with_items=with_items) or not await node.keeping.make_durable():
            return
        await self._wait_for_backfill(hosted)
        if self.groups.get(group) is not hosted:
            return
        node.metrics.snapshots.inc()
        logger.info("%s has %s from %s: %d items at LSN %d", node.name, group, need.source, len(snapshot.rows), lsn)
        # Record in the WAL that the item table is complete up to this LSN, so that recovery notices if it loses data.
        installed = partial(self._installed, hosted, lsn, snapshot.config, with_items=with_items)
        node.log.add(WalRecord(group, NO_BALLOT, lsn, (), lsn), installed)

    async def _store(self, hosted: HostedGroup, lsn: int, snapshot: Snapshot, *, with_items: bool) -> bool:
        """Write a snapshot, and return False if that fails or is no longer needed.

        Only a replica that may serve reads needs it in one transaction. Others write it in slices.
        """
        items, attempt, group = self._node.items, self._node.keeping.attempt, hosted.name
        if not self._needs_snapshot(hosted, lsn, with_items=with_items):
            return False
        slices, applied, after = snapshot.slices(), items.applied(group), None
        while len(slices) > 1 and (group in self.rebuilding or not hosted.replica.votes):
            if not attempt(partial(items.preload, group, slices[0], after)):
                return False
            after = place_of(slices.pop(0)[-1])
            await asyncio.sleep(SLICE_SECONDS)
            # An entry that was applied meanwhile may have overwritten a newer row.
            if not self._needs_snapshot(hosted, lsn, with_items=with_items) or items.applied(group) != applied:
                return False

        def install() -> None:
            # Store the snapshot's LSN in the same transaction. Recovery must ignore the log up to there, because it
            # cannot tell which of those entries were committed and which were superseded.
            items.set_fact(snapshot_fact(group), lsn)
            items.install(group, chain(*slices), lsn, snapshot.config, after)
            if with_items:
                items.set_fact(_lacks_items_fact(group), 0)

        return attempt(install)

    async def _wait_for_backfill(self, hosted: HostedGroup) -> None:
        """Wait for a new replica's indexes: it may lead as soon as it joins, and must then serve strong index reads."""
        until, indexes = self._clock() + BACKFILL_SECONDS, self._node.items.indexes
        while not hosted.replica.votes and self._clock() < until:
            # A backfill has no cursor once it is complete.
            if all(build.cursor is None for build in indexes.builds() if build.group == hosted.name):
                return
            await asyncio.sleep(SLICE_SECONDS)

    def _needs_snapshot(self, hosted: HostedGroup, lsn: int, *, with_items: bool) -> bool:
        # The snapshot is useless if the replica was dropped, or if entries are missing between it and the log.
        if self.groups.get(hosted.name) is not hosted or lsn < hosted.replica.first_lsn - 1:
            return False
        # A replica without items can use a snapshot that its log has passed, because it replays the later entries.
        return with_items if hosted.name in self.rebuilding else lsn > self._node.items.applied(hosted.name)

    def _installed(self, hosted: HostedGroup, lsn: int, config: Config, *, with_items: bool) -> None:
        if self.groups.get(hosted.name) is not hosted:
            return
        hosted.step(SnapshotInstalled(lsn, config.members))
        log_has_no_gap = hosted.replica.first_lsn <= self._node.items.applied(hosted.name) + 1
        if hosted.name in self.rebuilding and with_items and log_has_no_gap:
            self.rebuilding.discard(hosted.name)
            hosted.has_items()

    def snapshot_part(self, group: HostedGroup, wanted: FetchSnapshot) -> Body:
        """Return the next part of a snapshot for another node, or only the LSN and members if it wants no items."""
        config = Config(group.replica.members, group.replica.config_lsn)
        if not wanted.items:
            return SnapshotPart(group.replica.applied_lsn, (), more=False, config=config)
        if group.kept is not Kept.ITEMS:
            return Refused(ErrorKind.UNAVAILABLE, f"{self._node.name} has no items of {group.name}")
        rows, more = self._node.items.rows(group.name, wanted.after)
        return SnapshotPart(self._node.items.applied(group.name), rows, more, config)

    def all_rows(self, group: str) -> tuple[int, tuple[Row, ...]] | None:
        """Return a group's applied LSN and all its rows, or None if this replica has no items."""
        if self.groups[group].kept is not Kept.ITEMS:
            return None
        found: list[Row] = []
        more, after = True, None
        while more:
            rows, more = self._node.items.rows(group, after)
            found += rows
            after = (rows[-1].hash, rows[-1].partition_key, rows[-1].sort_key) if rows else None
        return self._node.items.applied(group), tuple(found)

    def close(self) -> None:
        """Cancel the snapshot fetches."""
        for task in self._fetching.values():
            task.cancel()


def snapshot_fact(group: str) -> str:
    """Return the name of the fact that holds the LSN of the last installed snapshot."""
    return f"snapshot:{group}"


def _born_fact(group: str) -> str:
    """Return the name of the fact that holds the ``config_lsn`` at which the replica was created."""
    return f"born:{group}"


def _lacks_items_fact(group: str) -> str:
    """Return the name of the fact that is 1 while the replica's items are still to be fetched."""
    return f"lacks_items:{group}"


def _log_only_fact(group: str) -> str:
    return f"log_only:{group}"
