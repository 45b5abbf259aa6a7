"""A workload that moves replicas by snapshot: during the faults, then once more when no request may fail (shell)."""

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
from fivenines.simulation.checkers import consistency
from fivenines.simulation.checkers.history import History, OperationKind, OperationOutcome
from fivenines.simulation.store.clients import SLOTS, SimulatedClient, TrafficProfile
from fivenines.simulation.store.world import TABLE, World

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
    def _control_moves(self) -> Iterator[None]:
        """Make autoadmin run these moves, with short logs and many-slice snapshots as in a large partition."""
        with (
            patch.object(autoadmin, "next_moves", lambda *_args: self._moves),
            patch.object(housekeeping.Housekeeping, "_worth_compacting", lambda *_args: True),
            patch.object(backlog, "KEEP_ENTRIES", 10),
            patch.object(snapshot, "SLICE_ROWS", 2),
        ):
            yield

    async def run(self, until: float) -> None:
        """Keep writing, and order another move every few seconds."""
        with self._control_moves():
            while (began := self._now()) < until - QUIET_SECONDS:
                self._order_move()
                while self._now() < began + NEXT_MOVE_SECONDS:
                    await self._send_random_operation(
                        (OperationKind.PUT, OperationKind.PUT, OperationKind.DELETE), KEYS
                    )
                    await asyncio.sleep(3 * GAP_SECONDS)

    async def check(self) -> None:
        """Check that one more move ends and fails no request. Most keys are left alone, so a bad copy stays visible."""
        verdict, until = self._world.verdict, self._now() + TIMEOUT_SECONDS
        with self._control_moves():
            self._order_move()
            while not all(map(self._is_done, self._moves)) and not verdict.broken:
                if (
                    await self._send_random_operation(
                        (OperationKind.PUT, OperationKind.READ, OperationKind.EVENTUAL_READ), 2
                    )
                    is not OperationOutcome.OK
                ):
                    verdict.record_violation(
                        "move_serves", self._now(), f"{self._moves}: {self._history.operations[-1]}"
                    )
                if self._now() > until:
                    verdict.record_violation("move_ends", self._now(), f"{self._moves} is not done")
                await asyncio.sleep(GAP_SECONDS)
        consistency.check_history(self._history, SLOTS, verdict, self._now())

    async def _send_random_operation(self, kinds: tuple[OperationKind, ...], keys: int) -> OperationOutcome:
        key, zone = f"moved {self._rng.randrange(keys)}", self._rng.choice(self._world.config.zones)
        return (await self._client.perform(self._rng.choice(kinds), key, SLOTS[0], zone)).outcome

    def _complete_groups(self) -> list[HostedGroup]:
        """Return the leaders of the table's groups that have three storage replicas and no other member."""
        hosted = (group for node in self._world.nodes().values() for group in node.groups.values())
        led = (group for group in hosted if group.table.name == TABLE and group.serves())
        return [group for group in led if len(storage(group.replica.members)) == len(group.replica.members) == COPIES]

    def _order_move(self) -> None:
        self._moves = []
        if groups := self._complete_groups():
            group = self._rng.choice(groups)
            source = self._rng.choice(group.replica.members)
            target = next(n for n, zone in self._world.zone_of.items() if zone == source.zone and n != source.node)
            self._moves = [Move(group.name, source.node, target)]
            self._world.note("move", str(self._moves[0]))

    def _is_done(self, move: Move) -> bool:
        return any(
            group.name == move.group and move.source not in group.partition.replicas
            for group in self._complete_groups()
        )
