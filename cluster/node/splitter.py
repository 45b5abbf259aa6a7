"""Carry out the planned partition splits of the groups that a node leads (shell).

A split has four steps. Two child partitions *fill* themselves with their parent's rows. The parent is *sealed*, and
accepts no more writes. The children are *published* in the catalogue of tables, so that routers use them. Finally the
parent is *retired*.

The next step always follows from the catalogue and the group's rows, so a new leader can continue a split.
"""

import asyncio
import contextlib
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from weakref import WeakKeyDictionary

import apsw

from cluster.contract.messages import Body, Filled, NotLeader, RowsToCopy, WhatToCopy, WhetherFilled
from cluster.contract.store import StoreError, Table
from cluster.control import lineage
from cluster.control.catalogue import group_of
from cluster.node import copying
from cluster.replica.cutover import POLL_SECONDS, Stage
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.routing.leaders import Leaders
from cluster.storage import split_rows
from cluster.storage.table import TableDamaged
from cluster.transport.hub import Hub

logger = logging.getLogger("cluster")

ASK_SECONDS = 1.5
RETRY_SECONDS = 0.25
SLICE_SECONDS = 0.05
"""The shortest pause after a batch of rows, which leaves the event loop and the disk to customers."""
COPY_BYTES_PER_SECOND = 512 * 1024
"""The rate at which one child may copy rows. The pause after a large batch is lengthened to keep to it.

Logs, tables and the archive write each byte many times, so a faster copy can fill the disk's queue until requests time
out.
"""
SIBLING_SECONDS = 0.2
"""How long a child that has caught up waits for its sibling. The parent is sealed only while both wait."""


class Splitter:
    """Runs the splits of one node. It has no timer unless a table is being split.

    ``redefine`` is a compare-and-set of a table's definition. ``archived`` returns True if a group's whole log is in
    the archive, and ``resting`` while the node is paused.
    """

    def __init__(
        self,
        node: Host,
        *,
        hub: Hub,
        groups: Mapping[str, HostedGroup],
        redefine: Callable[[Table, Table], Awaitable[bool]],
        archived: Callable[[HostedGroup], bool],
        resting: Callable[[], bool],
    ) -> None:
        self._node, self._groups, self._time = node, groups, hub.time
        self._redefine, self._archived, self._is_paused = redefine, archived, resting
        self._leaders = Leaders(node.name, hub=hub, patience=ASK_SECONDS)
        self._tables: dict[str, Table] = {}
        self._has_splits = asyncio.Event()
        self._busy: set[str] = set()
        self._waiting: WeakKeyDictionary[HostedGroup, dict[str, float]] = WeakKeyDictionary()
        """By parent and child id, the time until which a child that has caught up waits for its sibling."""

    def take_routes(self, tables: Sequence[Table]) -> None:
        """Record the current table definitions, and start or stop working on splits."""
        self._tables = {table.id: table for table in tables}
        # An unrouted partition is a child that is not published yet, or a parent that is not retired yet.
        if any(table.unrouted for table in tables):
            self._has_splits.set()
        else:
            self._has_splits.clear()

    def redirect(self, group: str) -> NotLeader | None:
        """Return a redirect to the partitions that replaced a group, however long ago, or None if it was not split."""
        table_id, _, partition_id = group.rpartition("/")
        successors = lineage.successors(self._tables[table_id], partition_id) if table_id in self._tables else ()
        return NotLeader(None, "split", successors) if successors else None

    async def run(self) -> None:
        """Advance every split in which this node leads a group, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            while await self._has_splits.wait():
                for name, group in self._groups.items():
                    # "Open" means open for requests. Only a group that is closed to them has work to do here: a child
                    # that is filling, or a parent that is sealed.
                    if name not in self._busy and self._leads(group) and not group.cutover.is_open():
                        self._busy.add(name)
                        tasks.create_task(self._advance(group))
                await asyncio.sleep(RETRY_SECONDS)

    def _leads(self, group: HostedGroup) -> bool:
        return group.leads() and not self._is_paused()

    async def _advance(self, group: HostedGroup) -> None:
        try:
            with contextlib.suppress(StoreError, apsw.Error):  # the next round tries again
                while self._leads(group) and group.cutover.stage() is Stage.FILLING and await self._fill(group):
                    pass
                if group.cutover.stage() is Stage.SEALED:
                    await self._publish_or_retire(group)
        except TableDamaged as error:
            self._node.condemn(str(error))
        self._busy.discard(group.name)

    # --- a child --------------------------------------------------------------------------------------------------------

    async def _fill(self, child: HostedGroup) -> bool:
        """Fetch the next rows from the parent, and write them to the child's log. Return False if that fails."""
        node, table, ballot = self._node, child.table, child.replica.ballot
        parent = lineage.parent_of(table, child.partition)
        if parent is None or node.log.full or node.sheds_writes():
            return False
        progress = copying.progress_of(node.items, child)
        request = WhatToCopy(group_of(table, parent), child.partition, progress)
        step = (await self._leaders.ask(table, parent, request)).body
        if not isinstance(step, RowsToCopy) or not child.leads():
            return False
        # The copied rows may include transactions' prepared writes, so drop the child's cached index of those.
        child.requests.forget(split=True)
        changed = step.final or step.progress != progress
        rows = copying.to_log(node.items, child, step) if changed else {}
        if changed and not await copying.log_rows(node, child, rows, ballot):
            return False
        if step.final:
            logger.info("%s: %s has its parent's rows and serves", node.name, child.name)
        elif step.sliced_after is not None or not changed:
            # The step held a batch of stored rows (``sliced_after`` is where it began), or nothing new, so pause. A
            # step with only log entries gets no pause, so that the child can catch up with the parent's writes.
            size = min(copying.SLICE_BYTES, sum(len(body or b"") for body in rows.values()))
            await asyncio.sleep(max(SLICE_SECONDS, size / COPY_BYTES_PER_SECOND))
        return True

    # --- the parent -----------------------------------------------------------------------------------------------------

    async def answer(self, group: HostedGroup | None, request: WhatToCopy | WhetherFilled) -> Body:
        """Answer the leader of a child or of a parent. Raises :class:`CorruptItem`."""
        if group is None:
            return NotLeader(None, "not_hosted")
        if isinstance(request, WhetherFilled):
            if group.cutover.stage() not in (Stage.FILLING, Stage.UNKNOWN):
                return Filled()
        elif group.leads():
            if _has_caught_up(group, request):
                await self._seal_or_wait(group, request.child.id)
            if group.leads():
                return copying.offer(self._node.items, group, request.child, request.progress)
        return NotLeader(group.replica.leader_hint, "not_leader")

    async def _seal_or_wait(self, parent: HostedGroup, child: str) -> None:
        """Seal the parent if the sibling waits too; otherwise wait for it."""
        waiting, now = self._waiting.setdefault(parent, {}), self._time()
        until = waiting[child] = now + SIBLING_SECONDS
        children = lineage.planned(parent.table, parent.partition.id)
        if children and all(waiting.get(each.id, now) > now for each in children) and parent.cutover.is_open():
            await self._seal(parent)
        while parent.cutover.stage() is not Stage.SEALED and self._time() < until:
            await asyncio.sleep(POLL_SECONDS)

    async def _seal(self, parent: HostedGroup) -> None:
        """Write the seal to the parent's log. Requests are held back first, so that no write follows it."""
        # While ``clear`` is True, requests skip the check of the stage. Reset it, so that they notice the sealing.
        parent.cutover.sealing, parent.cutover.clear = True, False
        seal = {split_rows.place(parent.partition.start, split_rows.SEALED): split_rows.SEALED}
        if await copying.log_rows(self._node, parent, seal, parent.replica.ballot):
            logger.info("%s has sealed %s", self._node.name, parent.name)
            self._node.metrics.splits.labels(parent.table.name).inc()
            # The children take over the transactions' prepared writes, so wake the reads that wait for them here.
            parent.requests.forget(split=True)
        parent.cutover.sealing = False

    async def _publish_or_retire(self, parent: HostedGroup) -> None:
        """Publish the children or, if that is done, retire the parent once they are filled and its log is archived."""
        table, parent_id = parent.table, parent.partition.id
        successors = lineage.successors(table, parent_id)
        if not successors and lineage.planned(table, parent_id):
            await self._redefine(table, lineage.publish(table, parent_id))
        elif successors and self._archived(parent):
            for successor in successors:
                answer = await self._leaders.ask(table, successor, WhetherFilled(group_of(table, successor)))
                if not isinstance(answer.body, Filled):
                    return
            await self._redefine(table, lineage.retire(table, parent_id))


def _has_caught_up(parent: HostedGroup, request: WhatToCopy) -> bool:
    """Return True if one more step would complete the child's copy."""
    progress, replica = request.progress, parent.replica
    # The child is not ready if it has not begun, still has rows to copy, or needs log entries that are truncated.
    if progress is None or progress.after is not None or progress.lsn + 1 < replica.first_lsn:
        return False
    _, reached_lsn = copying.tail(parent, progress.lsn)
    return reached_lsn == replica.applied_lsn
