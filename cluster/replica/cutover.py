"""Hold back or redirect requests while a split moves a partition's items to its children (shell).

The children copy the parent's rows while the parent still serves. The parent then commits a *seal*, which makes its
rows final. Each child *opens* for requests once it has all its rows. Both steps are recorded in system rows
(``cluster.storage.split_rows``), so they are replicated and survive restarts.
"""

import asyncio
from enum import Enum, auto

from cluster.contract.messages import NotLeader, Refused
from cluster.contract.store import ErrorKind, ItemKey
from cluster.control import lineage
from cluster.replica.host import Group, Host
from cluster.replication.roles import ITEMS
from cluster.storage import split_rows
from cluster.storage.table import CorruptItem, TableDamaged

POLL_SECONDS = 0.005


class Stage(Enum):
    """The stage of a partition's life cycle, as far as one replica knows."""

    FILLING = auto()
    """A child that is still copying its parent's rows."""
    SERVING = auto()
    SEALING = auto()
    """A parent whose seal is proposed, but not committed."""
    SEALED = auto()
    """A parent that will never serve again."""
    UNKNOWN = auto()
    """The replica was dropped, or its item table is damaged."""


class Cutover:
    """Tracks the stage of one replica, and decides whether requests may pass."""

    def __init__(self, group: Group, node: Host) -> None:
        self._group, self._node = group, node
        self.clear = False
        """True if the partition is known to be serving with no split planned, so that requests can skip :meth:`stage`.

        It is reset when the replica's role or the table's routes change.
        """
        self.sealing = False
        """True while the seal is proposed, but not decided. ``cluster.node.splitter`` sets it."""

    def stage(self) -> Stage:
        """Return the current stage, and update ``clear``.

        The result is exact on a leader that has its lease and has applied all that earlier leaders committed. A
        follower or a newly elected leader may be behind.
        """
        if self.clear:
            return Stage.SERVING
        group = self._group
        # Routes point to the children only after the seal, even if this replica has not applied it yet.
        if lineage.successors(group.table, group.partition.id):
            return Stage.SEALED
        try:
            stage = Stage.UNKNOWN if group.stopped else self._stored_stage()
        except TableDamaged as error:
            self._node.condemn(str(error))
            return Stage.UNKNOWN
        # Cache the result only if the rows can be trusted. A replica without items has no rows, and a new leader may
        # still have to apply its predecessor's seal.
        settled = group.kept is ITEMS and (group.replica.role != "leader" or group.leads())
        self.clear = stage is Stage.SERVING and settled and not lineage.planned(group.table, group.partition.id)
        return stage

    def _stored_stage(self) -> Stage:
        if self._has_split_row(split_rows.SEALED):
            return Stage.SEALED
        if lineage.parent_id(self._group.partition.id) is not None and not self._has_split_row(split_rows.OPEN):
            return Stage.FILLING
        return Stage.SEALING if self.sealing else Stage.SERVING

    def _has_split_row(self, name: bytes) -> bool:
        position, *key = split_rows.place(self._group.partition.start, name)
        try:
            return self._node.items.get(self._group.name, position, ItemKey(*key)) is not None
        except CorruptItem:
            return True  # only the row's existence matters, not its content

    def is_open(self) -> bool:
        """Return True if requests may pass now."""
        return self.stage() is Stage.SERVING

    async def redirect(self, until: float, *, strong: bool) -> NotLeader | Refused | None:
        """Return the redirect or refusal to send instead of serving a request, or None if the request may pass.

        While the partition is filling or sealing, wait for that to finish, at most to ``until`` on the event loop's
        clock. ``strong`` is True if only the leader may serve the request: it is a write or a strong read.
        """
        group, loop = self._group, asyncio.get_running_loop()
        while (stage := self.stage()) in (Stage.FILLING, Stage.SEALING) and loop.time() < until:
            if group.kept is not ITEMS or (strong and not group.leads()):
                break  # this replica could not serve the request after the wait either
            await asyncio.sleep(POLL_SECONDS)
        if stage is Stage.SERVING:
            return None
        leader = group.replica.leader_hint
        if stage is Stage.SEALED:
            table, partition_id = group.table, group.partition.id
            children = lineage.successors(table, partition_id) or lineage.planned(table, partition_id)
            if children:
                return NotLeader(None, "split", children)
        if not strong:
            return Refused(ErrorKind.UNAVAILABLE, "the replica holds no current items")
        # Name the likely leader, but never redirect the router back to this node.
        return NotLeader(None if leader == self._node.name else leader, "splitting")
