"""Run autoadmin, the control plane, on the node that leads the catalogue's replication group (shell).

The *catalogue* holds all table definitions, and the *fleet* is all storage nodes. Autoadmin tracks the fleet's health,
by which new partitions are placed. It also rebalances replicas, and records each group's members in the catalogue. It
has no other durable state: a new leader of the catalogue learns the rest within seconds.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Mapping, Sequence

from cluster.contract.messages import FleetNow, MembersAre, NodeReport, Refused, WriteItem
from cluster.contract.store import Table
from cluster.control import catalogue
from cluster.control.balancing import next_moves
from cluster.control.fleet import Fleet
from cluster.control.healing import FleetNode, Move
from cluster.replica.group import HostedGroup
from cluster.replication.membership import names
from cluster.storage.table import CorruptItem
from cluster.transport.hub import Hub

logger = logging.getLogger("cluster")

BROADCAST_SECONDS = 1.0
WRITE_SECONDS = 2.0
SETTLED_SECONDS = 2.0
"""A newly elected autoadmin waits this long before it broadcasts, so that every live node has reported to it."""

BALANCE_SECONDS = 5.0
"""The interval at which the moves of replicas and leaders are recomputed."""


class Autoadmin:
    """The control plane. Every node has an instance, which is idle unless the node leads the catalogue."""

    def __init__(
        self,
        node: str,
        *,
        hub: Hub,
        groups: Mapping[str, HostedGroup],
        nodes: tuple[str, ...],
        tables: Callable[[], Sequence[Table]],
        clock: Callable[[], float],
    ) -> None:
        self._node, self._hub, self._groups, self._nodes, self._clock = node, hub, groups, nodes, clock
        self._tables = tables
        self._moves: list[Move] = []
        self._balanced_at = float("-inf")
        self._fleet = Fleet()
        self._unwritten: dict[str, MembersAre] = {}
        """By group, the latest membership report that is still to be written to the catalogue."""
        self._has_unwritten = asyncio.Event()

    def leads(self) -> bool:
        """Return True if this node is autoadmin now."""
        group = self._groups.get(catalogue.GROUP)
        return group is not None and group.leads()

    def reported(self, report: NodeReport) -> None:
        """Record a storage node's heartbeat."""
        self._fleet.take(report, self._clock())

    def on_message(self, report: MembersAre) -> None:
        """Queue a group's new members to be written to the catalogue."""
        known = self._unwritten.get(report.group)
        if self.leads() and (known is None or report.config_lsn > known.config_lsn):
            self._unwritten[report.group] = report
            self._has_unwritten.set()

    async def run(self) -> None:
        """Broadcast the fleet's health and write membership changes to the catalogue, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._broadcast_fleet())
            tasks.create_task(self._keep_writing())

    async def _broadcast_fleet(self) -> None:
        led_since: float | None = None
        while True:
            await asyncio.sleep(BROADCAST_SECONDS)
            at = self._clock()
            led_since = (led_since or at) if self.leads() else None
            if led_since is not None and at - led_since > SETTLED_SECONDS:
                fleet = self._fleet.nodes(at)
                replica = self._groups[catalogue.GROUP].replica
                moves = [(move.group, move.source, move.target) for move in self._next_moves(fleet, at)]
                message = FleetNow(
                    tuple(
                        (name, status.zone, status.alive, status.slow, status.groups) for name, status in fleet.items()
                    ),
                    names(replica.members),
                    replica.config_lsn,
                    moves[0] if moves else None,
                    tuple(moves[1:]),
                )
                for node in self._nodes:
                    self._hub.notify(self._node, node, message)

    def _next_moves(self, fleet: Mapping[str, FleetNode], at: float) -> list[Move]:
        """Return the moves to make now, which are recomputed every few seconds."""
        if at - self._balanced_at >= BALANCE_SECONDS:
            before = self._moves
            self._moves = []
            self._balanced_at = at
            with contextlib.suppress(CorruptItem):  # the scrub will find and repair the item
                self._moves = next_moves(self._tables(), fleet, before)
            if new := [move for move in self._moves if move not in before]:
                logger.info("%s balances the nodes: %s", self._node, new)
        return self._moves

    async def _keep_writing(self) -> None:
        while True:
            await self._has_unwritten.wait()
            self._has_unwritten.clear()
            while self._unwritten:
                await self._write(*self._unwritten.popitem())

    async def _write(self, name: str, report: MembersAre) -> None:
        """Try once to record a group's members. Its leader repeats the report until the catalogue has them."""
        group = self._groups.get(catalogue.GROUP)
        if group is None or not self.leads():
            return
        request = WriteItem(catalogue.GROUP, catalogue.item_key(report.table), catalogue.membership(name, report))
        answer = await group.answer(request, asyncio.get_running_loop().time() + WRITE_SECONDS)
        if isinstance(answer, Refused):
            logger.info("%s: the members of %s are not in the catalogue yet: %s", self._node, name, answer.message)
