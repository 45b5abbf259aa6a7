"""A simulation workload that moves partition replicas between storage nodes while a client uses the table (shell).

Each partition is stored by a replication group of three replicas, one per zone. A move copies one replica to another
storage node of the same zone by sending it a snapshot. The store's control plane (``cluster.node.autoadmin``) normally
chooses the moves; this workload patches it to carry out random ones.

While faults are injected, requests may fail. After the faults, the workload orders one more move, which must finish
without a single failed request.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch

from cluster.archive import backlog
from cluster.control.healing import COPIES, Move
from cluster.node import autoadmin, housekeeping
from cluster.replica.group import HostedGroup
from cluster.replication.membership import storage
from cluster.storage import snapshot
from fivenines.practice.checkers.history import History, OperationKind, OperationOutcome
from fivenines.practice.simulated_store.world import World
from tests.simulation.checkers import consistency
from tests.simulation.store.clients import SLOTS, SimulatedClient, TrafficProfile
from tests.simulation.store.region_options import TABLE

KEYS = 12
GAP_SECONDS = 0.1
NEXT_MOVE_SECONDS = 8.0
QUIET_SECONDS = 20.0
"""No new move begins within this time of the end of the run."""
TIMEOUT_SECONDS = 40.0


class ReplicaMoveWorkload:
    """Moves replicas between the nodes of a zone while a client reads and writes."""

    def __init__(self, world: World) -> None:
        self._world, self._rng, self._now = world, world.rng_for("moves"), asyncio.get_running_loop().time
        self._moves: list[Move] = []
        self._history = History()
        self._client = SimulatedClient(
            "mover", region=world, zones=world.config.zones, table=TABLE, profile=TrafficProfile(1, KEYS, GAP_SECONDS, ()),
            history=self._history, rng=self._rng, trace=world.trace,
        )  # fmt: skip

    @contextmanager
    def _patch_control_plane(self) -> Iterator[None]:
        """Make the control plane carry out this workload's moves instead of its own.

        Also keep the logs short and the snapshot chunks tiny. A move of this small table then needs a snapshot of many
        chunks, as the move of a large partition would.
        """
        with (
            patch.object(autoadmin, "next_moves", lambda *_args: self._moves),
            patch.object(housekeeping.Housekeeping, "_worth_compacting", lambda *_args: True),
            patch.object(backlog, "KEEP_ENTRIES", 10),
            patch.object(snapshot, "SLICE_ROWS", 2),
        ):
            yield

    async def run(self, until: float) -> None:
        """Keep writing, and order another move every few seconds."""
        with self._patch_control_plane():
            while (began := self._now()) < until - QUIET_SECONDS:
                self._order_move()
                while self._now() < began + NEXT_MOVE_SECONDS:
                    await self._send_random_operation(
                        (OperationKind.PUT, OperationKind.PUT, OperationKind.DELETE), KEYS
                    )
                    await asyncio.sleep(3 * GAP_SECONDS)

    async def check(self) -> None:
        """Order one more move, and check that it finishes, no request fails, and the history is consistent.

        Only two keys are used meanwhile. Writing to the others could overwrite rows that a move had copied wrongly, and
        so hide the bug.
        """
        verdict, until = self._world.verdict, self._now() + TIMEOUT_SECONDS
        with self._patch_control_plane():
            self._order_move()
            while not all(map(self._is_done, self._moves)) and not verdict.broken:
                kinds = (OperationKind.PUT, OperationKind.READ, OperationKind.EVENTUAL_READ)
                outcome = await self._send_random_operation(kinds, key_count=2)
                if outcome is not OperationOutcome.OK:
                    verdict.record_violation(
                        "move_serves", self._now(), f"{self._moves}: {self._history.operations[-1]}"
                    )
                if self._now() > until:
                    verdict.record_violation("move_ends", self._now(), f"{self._moves} is not done")
                await asyncio.sleep(GAP_SECONDS)
        consistency.check_history(self._history, SLOTS, verdict, self._now())

    async def _send_random_operation(self, kinds: tuple[OperationKind, ...], key_count: int) -> OperationOutcome:
        key = f"moved {self._rng.randrange(key_count)}"
        zone = self._rng.choice(self._world.config.zones)
        return (await self._client.perform(self._rng.choice(kinds), key, SLOTS[0], zone)).outcome

    def _complete_groups(self) -> list[HostedGroup]:
        """Return the leader replica of each of the table's groups that has exactly its three storage replicas."""
        hosted = (group for node in self._world.nodes().values() for group in node.groups.values())
        leaders = (group for group in hosted if group.table.name == TABLE and group.serves())
        return [
            group for group in leaders if len(storage(group.replica.members)) == len(group.replica.members) == COPIES
        ]

    def _order_move(self) -> None:
        """Choose a random replica to move to another node of its zone, if any group is complete."""
        self._moves = []
        if groups := self._complete_groups():
            group = self._rng.choice(groups)
            source = self._rng.choice(group.replica.members)
            nodes_in_zone = (node for node, zone in self._world.zone_of.items() if zone == source.zone)
            target = next(node for node in nodes_in_zone if node != source.node)
            self._moves = [Move(group.name, source.node, target)]
            self._world.note("move", str(self._moves[0]))

    def _is_done(self, move: Move) -> bool:
        """Return whether the move's group is complete again and no longer has a replica on the source node."""
        return any(
            group.name == move.group and move.source not in group.partition.replicas
            for group in self._complete_groups()
        )
