"""A storage node: its disk, the replicas it hosts, and the timers that drive them (shell).

The node passes each message from the hub (the zone's transport) to the right replica or background task. Its replicas
share one write-ahead log and one item table. A *group* is a partition's replication group. The *catalogue* is the group
that stores all table definitions, or *routes*, which nodes fetch from MemDS, the metadata store. *Autoadmin* is the
control plane, and runs on the catalogue's leader.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable
from functools import partial

import msgspec

from cluster.archive.hosting import Archive, NodeArchive
from cluster.contract.messages import (
    Body,
    CountItems,
    Damaged,
    DropReplica,
    FetchSnapshot,
    FleetNow,
    HostReplica,
    ItemRequest,
    MembersAre,
    NodeReport,
    NotLeader,
    Overwrite,
    ReadItem,
    Refused,
    Replicate,
    Routes,
    RoutesChanged,
    SplitRequest,
    WhatCommitted,
    WhatDigest,
    WhatIndexes,
    WhatPrints,
    WhatRoutes,
    WhatRow,
    WriteItem,
)
from cluster.contract.regions import Regions
from cluster.contract.store import ErrorKind, Evaluate, Item, Table, WriteRequest, WriteResult
from cluster.control import catalogue
from cluster.faults.injection import FaultSet
from cluster.node.autoadmin import Autoadmin
from cluster.node.counting import count
from cluster.node.expiry import Expiry
from cluster.node.healer import Healer, HealingMetrics
from cluster.node.hosting import Replicas
from cluster.node.housekeeping import Housekeeping
from cluster.node.index_activation import IndexActivation
from cluster.node.outgoing import Outgoing
from cluster.node.read_barrier import ReadBarrier, committed_in
from cluster.node.redefining import redefine
from cluster.node.settings import NodeSettings
from cluster.node.split_planner import SplitPlanner
from cluster.node.splitter import Splitter
from cluster.node.transaction_recovery import TransactionRecovery
from cluster.replica.group import HostedGroup
from cluster.replica.index_requests import index_sizes
from cluster.replica.metrics import GroupView, NodeMetrics
from cluster.replica.node_capacity import NodeCapacity
from cluster.replica.request_classes import WRITING
from cluster.replication.membership import Members, names
from cluster.replication.messages import HandOver, NeedSnapshot, PeerMessage
from cluster.replication.roles import Kept
from cluster.replication.watch import Watch
from cluster.scrub.scrub import Scrub
from cluster.storage.disk import Disk
from cluster.storage.group_commit import GroupCommit
from cluster.storage.records import replay
from cluster.storage.table import CorruptItem, ItemTable, TableDamaged
from cluster.storage.table_keeping import TableMaintenance
from cluster.storage.wal import Wal
from cluster.storage.worker import Worker
from cluster.transport.hub import Hub, NoAnswer, Unreachable

logger = logging.getLogger("cluster")

TICK_SECONDS = 0.05
_CLOCK_SECONDS = 0.001
"""How early a timer of the event loop may fire."""
ROUTES_SECONDS = 1.0
REPORT_SECONDS = 1.0
HAND_OVER_SECONDS = 1.0
"""How long a planned stop waits for other nodes to take over leadership."""


class StorageNode:
    """One run of a storage node. The constructor recovers its state from disk, so a restart makes a new instance."""

    regions: Regions | None = None
    """The zone's gateway, if there are several regions."""

    def __init__(
        self,
        settings: NodeSettings,
        *,
        hub: Hub,
        faults: FaultSet,
        evaluate: Evaluate,
        disk: Disk,
        worker: Worker,
        clock: Callable[[], float] = time.monotonic,
        watch: Watch | None = None,
        archive: Archive | None = None,
    ) -> None:
        self.name = settings.name
        self._settings, self._hub, self._faults, self._clock = settings, hub, faults, clock
        self.metrics = NodeMetrics(settings.name, settings.zone, self.views)
        self.capacity = NodeCapacity(settings.admission, settings.configured_tables)
        self.paused = False
        """True while an injected fault freezes the node."""
        self._outgoing = Outgoing(settings.name, hub)
        self._barrier = ReadBarrier(settings.name, hub)
        self._routes_version = -1
        self._fsyncs: list[float] = []
        self._routes_changed = asyncio.Event()
        wal = Wal(disk)
        recovery = wal.recover()
        self.items = ItemTable(disk)
        self.log = GroupCommit(wal, worker, took=self._fsync_took, name=settings.name)
        self.keeping = TableMaintenance(settings.name, items=self.items, log=self.log, disk=disk)
        self.lost = recovery.lost_among(self.items.groups())
        """Groups that may have lost Paxos promises or log entries to disk damage."""
        wal.settle(self.lost)  # records the loss in the log, so that a restart does not forget it
        self.replicas = Replicas(
            self,
            hub=hub,
            timing=settings.timing,
            evaluate=lambda group: self._evaluate_catalogue if group == catalogue.GROUP else evaluate,
            logs=replay(recovery.records),
            clock=clock,
            watch=watch,
        )
        self.groups = self.replicas.groups
        self.archive = self._make_archive(archive) if archive else None
        self.scrub = Scrub(
            self, settings.scrub, hub=hub, groups=self.groups, archive=self.archive, clock=clock, resting=lambda: self.paused
        )  # fmt: skip
        self.replicas.recover(settings.catalogue)
        self._make_background_work(settings, hub)

    def _make_background_work(self, settings: NodeSettings, hub: Hub) -> None:
        self._housekeeping = Housekeeping(
            settings.name, items=self.items, log=self.log, keeping=self.keeping, groups=self.groups,
            archive=self.archive, resting=lambda: self.paused,
        )  # fmt: skip
        self._expiry = Expiry(self, self.groups, lambda: self.paused)
        self.autoadmin = self._make_autoadmin()
        self.healer = self._make_healer()
        self._transactions = TransactionRecovery(self, hub=hub, groups=self.groups, catalogue=settings.catalogue)
        self._activation = IndexActivation(self.name, hub, lambda: not self.paused and self.autoadmin.leads())
        change = partial(redefine, hub, self.name, settings.catalogue.partitions[0].replicas)
        self.split_planner = SplitPlanner(
            self, settings.splits, groups=self.groups, formats=hub.formats, fleet=self.healer.fleet, redefine=change
        )
        self._splitter = Splitter(
            self, hub=hub, groups=self.groups, redefine=change, resting=lambda: self.paused,
            archived=lambda group: self.archive is None or self.archive.has_all(group),
        )  # fmt: skip

    # --- opening and closing --------------------------------------------------------------------------------------------

    def _make_autoadmin(self) -> Autoadmin:
        return Autoadmin(
            self.name, hub=self._hub, groups=self.groups, nodes=self._settings.nodes, tables=self.tables, clock=self._clock
        )  # fmt: skip

    def _make_healer(self) -> Healer:
        return Healer(
            self.name,
            hub=self._hub,
            groups=self.groups,
            nodes=self._settings.nodes,
            autoadmin=self._settings.catalogue.partitions[0].replicas,
            patience=self._settings.patience,
            clock=self._clock,
            metrics=HealingMetrics(self.metrics.registry),
            refuses=lambda: self.log.failing is not None,
        )

    def _make_archive(self, archive: Archive) -> NodeArchive:
        node_archive = NodeArchive(
            self.name,
            archive,
            groups=self.groups,
            rows=self.replicas.all_rows,
            counts=self.metrics.archive,
            wal_bytes=lambda: self.log.size,
            clock=self._clock,
            stalled=lambda: self._faults.archive_stalled(self.name),
            resting=lambda: self.paused,
        )
        self.metrics.show_archive(node_archive.views, lambda: node_archive.spent)
        return node_archive

    async def run(self) -> None:
        """Serve until cancelled.

        If this raises an exception group with :class:`TableDamaged`, close the node and open it again.
        """
        self._hub.attach(self.name, self, at_once=self.answered_at_once, begin=self.begin)
        try:
            async with asyncio.TaskGroup() as tasks:
                # ``keeping.fall`` raises TableDamaged once the item table is condemned, which ends all tasks.
                for work in (
                    self.log.run, self._tick, self._follow_routes, self.keeping.fall,
                    self._housekeeping.run, self._transactions.run, self._expiry.run, self._activation.run,
                    self._keep_reporting, self.autoadmin.run, self._heal, self.scrub.run,
                    self.split_planner.run, self._splitter.run,
                ):  # fmt: skip
                    tasks.create_task(work())
                if self.archive is not None:
                    tasks.create_task(self.archive.run())
        finally:
            self._hub.detach(self.name)

    async def hand_over(self) -> None:
        """Transfer leadership where possible before a planned stop, so that no group waits for a lease to expire."""
        at = self._clock()
        leads = [group for group in self.groups.values() if group.leads()]
        for group in leads:
            health = group.replica.health(at)
            candidates = [node for node, peer in health.peers.items() if peer.holds_items] if health is not None else []
            if health is not None and candidates:
                successor = min(candidates, key=lambda node: (health.peers[node].silent_seconds, node))
                group.step(HandOver(successor))
        give_up_at = at + HAND_OVER_SECONDS
        while any(group.leads() for group in leads) and self._clock() < give_up_at:
            await asyncio.sleep(TICK_SECONDS)

    async def close(self, *, crash: bool = False) -> None:
        """Close the files after :meth:`run` has ended. A ``crash`` loses what was neither fsynced nor committed."""
        self.replicas.close()
        if self.archive is not None:
            await self.archive.close()
        await self.log.close(crash=crash)
        self.keeping.close(crash=crash)

    def condemn(self, reason: str) -> None:
        """Mark the item table as damaged, so that the node restarts with a new one."""
        self.keeping.condemn(reason)

    def sheds_writes(self) -> bool:
        """Return True if the log's budget is nearly spent, because the log cannot be archived."""
        return self.archive is not None and self.archive.sheds

    def wall_clock(self) -> float:
        """Return this node's time in UTC epoch seconds, including any injected skew."""
        return self._faults.wall_clock(self.name)

    # --- messages and requests ------------------------------------------------------------------------------------------

    def _live_group(self, name: str) -> HostedGroup | None:
        """Return this node's replica of a group, or None if it has none or an injected fault has taken it down."""
        group = self.groups.get(name)
        if group is None or self._faults.quiet:  # quiet: no fault is injected
            return group
        return None if self._faults.replica_down(self.name, group.table.name, group.partition.id) else group

    def on_message(self, sender: str, body: Body) -> None:
        """Dispatch a one-way message."""
        if isinstance(body, Replicate):
            for name, message in body.messages:
                if (group := self._live_group(name)) is not None:
                    group.receive(sender, message)
        elif isinstance(body, RoutesChanged):
            self._routes_changed.set()
        elif isinstance(body, FleetNow):
            self.healer.fleet_is(body)
            self.keeping.attempt(partial(self.replicas.catalogue_is, body.catalogue, body.config_lsn))
        elif isinstance(body, NodeReport):
            self.autoadmin.reported(body)
        elif isinstance(body, MembersAre):
            self.autoadmin.on_message(body)
        elif isinstance(body, Damaged):
            self.scrub.on_message(body)
        elif isinstance(body, DropReplica):
            self.keeping.attempt(partial(self.replicas.dropped, body))

    def answered_at_once(self, body: Body) -> Body | None:
        """Answer a read of one item or of the commit LSN without waiting, or return None to use :meth:`on_request`."""
        if type(body) is not ReadItem:
            return committed_in(self._live_group(body.group)) if type(body) is WhatCommitted else None
        group = self._live_group(body.group)
        if group is None or (not body.strong and self._barrier.holds(group, body)):
            return None
        if not self._faults.quiet and self._faults.node_fails(self.name, "read", group.table.name):
            return group.requests.refuse(body)
        return group.requests.answer_at_once(body)

    def begin(self, body: Body, reply: Callable[[Body], None]) -> bool:
        """Start an unconditional write without a task, or return False to use :meth:`on_request`."""
        if type(body) is not Overwrite or not self._faults.quiet or (group := self.groups.get(body.group)) is None:
            return False
        return group.requests.begin(body, reply)

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002 (all senders are equal)
        """Answer a router, a MemDS node or another storage node."""
        try:
            return await self._answer(body, deadline)
        except CorruptItem as error:
            self.scrub.met(getattr(body, "group", catalogue.GROUP), error)
            return Refused(ErrorKind.CORRUPT, str(error))
        except TableDamaged as error:
            self.condemn(str(error))
            return Refused(ErrorKind.CORRUPT, str(error))

    async def _answer(self, body: Body, deadline: float) -> Body:
        if isinstance(body, WriteItem | Overwrite) and (group := self._live_group(body.group)) is not None:
            return await self._serve_item_request(group, body, deadline)
        if isinstance(body, WhatRoutes):
            return self._routes(body.known)
        if isinstance(body, WhatIndexes):
            return self._indexes(body.group)
        if isinstance(body, CountItems):
            return count(self.items, self._live_group(body.group), body.after)
        if isinstance(body, HostReplica):
            return await self.replicas.host(body)
        if isinstance(body, WhatDigest | WhatPrints | WhatRow):
            return await self.scrub.answer(body, deadline)
        if isinstance(body, SplitRequest):
            return await self._splitter.answer(self._live_group(body.group), body)
        if not isinstance(body, ItemRequest | FetchSnapshot):
            return Refused(ErrorKind.INTERNAL, "not a request for a storage node")
        group = self._live_group(body.group)
        if group is None:
            return self._not_hosted(body)
        if isinstance(body, FetchSnapshot):
            return self.replicas.snapshot_part(group, body)
        return await self._serve_item_request(group, body, deadline)

    def _not_hosted(self, body: ItemRequest | FetchSnapshot) -> Body:
        """Answer for a group that is not here. Unless it was split, a request that needs no leader is refused."""
        if (redirect := self._splitter.redirect(body.group)) is not None:
            return redirect
        if isinstance(body, FetchSnapshot) or not getattr(body, "strong", True):
            return Refused(ErrorKind.UNAVAILABLE, f"{self.name} does not host {body.group}")
        return NotLeader(None, "not_hosted")

    async def _serve_item_request(self, group: HostedGroup, body: ItemRequest, deadline: float) -> Body:
        operation = "write" if isinstance(body, WRITING) else "read"
        if self._faults.node_fails(self.name, operation, group.table.name):
            return group.requests.refuse(body)
        if self._barrier.holds(group, body):
            await self._barrier.wait(group)
            if self._live_group(group.name) is not group:
                return self._not_hosted(body)
        return await group.answer(body, deadline)

    def _indexes(self, name: str) -> Body:
        if (group := self._live_group(name)) is None or group.kept is not Kept.ITEMS:
            return Refused(ErrorKind.UNAVAILABLE, f"{self.name} has no items of {name}")
        return index_sizes(self.items, name)

    def _routes(self, known: int) -> Body:
        """Return the catalogue's version, with its tables unless the sender has that version (``known``) already."""
        replica = self.groups.get(catalogue.GROUP)
        if replica is None or replica.kept is not Kept.ITEMS or not replica.replica.votes:
            # A log replica, or one whose items are still to come, would say that there are no tables, and be believed.
            return Refused(ErrorKind.UNAVAILABLE, "no catalogue here")
        version = self.items.applied(catalogue.GROUP)
        return Routes(version, None if version == known else self.tables())

    def tables(self) -> tuple[Table, ...]:
        """Return all tables in this node's replica of the catalogue."""
        _, rows = self.replicas.all_rows(catalogue.GROUP) or (0, ())
        return tuple(catalogue.table_in(msgspec.msgpack.decode(row.body)) for row in rows)

    def send(self, to: str, group: str, message: PeerMessage) -> None:
        """Pass a message to the replica of ``group`` on another node."""
        self._outgoing.send(to, group, message)

    def applied(self, group: str) -> None:
        """Wake waiting reads, and tell the zone's MemDS of the catalogue's changes."""
        self._barrier.applied()
        if group == catalogue.GROUP:
            self._hub.notify(self.name, self._settings.memds, RoutesChanged())

    def members_changed(self, group: str, members: Members) -> None:
        """Log a committed membership change. The healer reports it to autoadmin on its next round."""
        logger.info("%s: %s consists of %s", self.name, group, ", ".join(names(members)))

    # --- timers ---------------------------------------------------------------------------------------------------------

    async def _tick(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            # All nodes of a machine tick at the same moment, so that their messages are sent together.
            await asyncio.sleep(TICK_SECONDS - loop.time() % TICK_SECONDS + _CLOCK_SECONDS)
            if self.paused:
                continue
            at = self._clock()
            for group in filter(None, map(self._live_group, list(self.groups))):
                group.tick(at)
            self._outgoing.hurry()

    async def _heal(self) -> None:
        await self.healer.run(lambda: self.paused)

    async def _keep_reporting(self) -> None:
        """Send autoadmin a heartbeat every second, and run the checks that have no timer of their own."""
        while True:
            if not self.paused:
                took, self._fsyncs = self._fsyncs, []
                mean = sum(took) / len(took) if took else 0.0
                report = NodeReport(self.name, self._settings.zone, len(self.groups), mean)
                for node in self._settings.catalogue.partitions[0].replicas:
                    self._hub.notify(self.name, node, report)
                self.replicas.rebuild()
                self._transactions.look()
                self.keeping.attempt(partial(self.split_planner.look, self._clock()))
                self.keeping.attempt(self.replicas.drop_removed)
                self.keeping.attempt(self.replicas.take_definitions)
            await asyncio.sleep(REPORT_SECONDS)

    def _fsync_took(self, seconds: float) -> None:
        self.metrics.fsync.note(seconds)
        self._fsyncs.append(seconds)

    def _evaluate_catalogue(self, request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
        """Evaluate a write to the catalogue. Only its leader does, so this node is autoadmin and places partitions."""
        return catalogue.evaluate(
            request, table, old, fleet=self.healer.fleet(), tables=self.tables, at=self.wall_clock()
        )

    async def _follow_routes(self) -> None:
        while True:
            with contextlib.suppress(Unreachable, NoAnswer):
                answer = await self._hub.ask(
                    self.name, self._settings.memds, WhatRoutes(self._routes_version), timeout_seconds=1.0
                )
                if isinstance(answer, Routes) and answer.tables is not None:
                    self.keeping.attempt(partial(self._take_routes, answer.version, answer.tables))
            self._routes_changed.clear()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(ROUTES_SECONDS):
                    await self._routes_changed.wait()

    def _take_routes(self, version: int, tables: tuple[Table, ...]) -> None:
        # A zone's catalogue may be behind what this node has acted upon: an old list must not drop a new table.
        if version < self.items.fact("routes_version"):
            return
        # Store the version first, so that after a power failure an older list cannot drop what this one created.
        self.items.set_fact("routes_version", version)
        self.replicas.take_routes(tables)
        self._expiry.take_routes(tables)
        self._activation.take_routes(tables)
        self._splitter.take_routes(tables)
        self._transactions.tables = self.split_planner.tables = tables
        self._routes_version = version

    # --- snapshots ------------------------------------------------------------------------------------------------------

    def fetch(self, group: str, need: NeedSnapshot) -> None:
        """Fetch a snapshot in the background."""
        self.replicas.fetch(group, need)

    # --- status ---------------------------------------------------------------------------------------------------------

    def views(self) -> list[GroupView]:
        """Return the state of every replica here."""
        return [group.view() for group in self.groups.values()]
