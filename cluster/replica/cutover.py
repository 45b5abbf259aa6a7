"""Keeps requests from a partition that does not serve yet, or no longer does, because of a split (shell)."""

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
    SERVING = auto()
    SEALING = auto()
    SEALED = auto()
    UNKNOWN = auto()
    """The replica was dropped, or its item table is damaged."""


class Cutover:
    """Of one replica. The stage is in the replica's rows, so it survives whatever they survive."""

    def __init__(self, group: Group, node: Host) -> None:
        self._group, self._node = group, node
        self.clear = False
        """True when it is known to serve: plain requests test only this. A new role and new routes reset it."""
        self.sealing = False
        """The seal is proposed, and not decided yet."""

    def stage(self) -> Stage:
        """Exact on a leader. A follower may be behind."""
        if self.clear:
            return Stage.SERVING
        group = self._group
        if lineage.successors(group.table, group.partition.id):
            return Stage.SEALED
        try:
            stage = Stage.UNKNOWN if group.stopped else self._stored()
        except TableDamaged as error:
            self._node.condemn(str(error))
            return Stage.UNKNOWN
        # A new leader may still have to apply its predecessor's seal.
        settled = group.kept is ITEMS and (group.replica.role != "leader" or group.leads())
        self.clear = stage is Stage.SERVING and settled and not lineage.planned(group.table, group.partition.id)
        return stage

    def _stored(self) -> Stage:
        if self._has(split_rows.SEALED):
            return Stage.SEALED
        if lineage.parent_id(self._group.partition.id) is not None and not self._has(split_rows.OPEN):
            return Stage.FILLING
        return Stage.SEALING if self.sealing else Stage.SERVING

    def _has(self, name: bytes) -> bool:
        position, *key = split_rows.place(self._group.partition.start, name)
        try:
            return self._node.items.get(self._group.name, position, ItemKey(*key)) is not None
        except CorruptItem:
            return True  # the row's body says nothing

    def is_open(self) -> bool:
        """Return True if requests may pass now."""
        return self.stage() is Stage.SERVING

    async def redirect(self, until: float, *, strong: bool) -> NotLeader | Refused | None:
        """Return a request's redirection, or None if it may pass.

        It waits for a switch up to ``until``, on the loop's clock.
        """
        group, loop = self._group, asyncio.get_running_loop()
        while (stage := self.stage()) in (Stage.FILLING, Stage.SEALING) and loop.time() < until:
            if group.kept is not ITEMS or (strong and not group.leads()):
                break
            await asyncio.sleep(POLL_SECONDS)
        if stage is Stage.SERVING:
            return None
        table, own, leader = group.table, group.partition.id, group.replica.leader_hint
        if stage is Stage.SEALED and (instead := lineage.successors(table, own) or lineage.planned(table, own)):
            return NotLeader(None, "split", instead)
        if not strong:
            return Refused(ErrorKind.UNAVAILABLE, "the replica holds no current items")
        return NotLeader(None if leader == self._node.name else leader, "splitting")
