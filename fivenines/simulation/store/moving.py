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
from fivenines.simulation.checkers import answers
from fivenines.simulation.checkers.history import History, Kind, Outcome
from fivenines.simulation.store.clients import SLOTS, Client, Habits
from fivenines.simulation.store.world import TABLE, World

KEYS = 12
GAP_SECONDS = 0.1
NEXT_MOVE_SECONDS = 8.0
QUIET_SECONDS = 20.0
"""No new move begins within this time of the end of the run."""
PATIENCE_SECONDS = 40.0


class Moving:
    """Moves replicas between the nodes of a zone while a client reads and writes."""

    def __init__(self, world: World) -> None:
        self._world, self._draw, self._now = world, world.draw("moves"), asyncio.get_running_loop().time
        self._moves: list[Move] = []
        self._history = History()
        self._client = Client(
            "mover", region=world, zones=world.config.zones, table=TABLE, habits=Habits(1, KEYS, GAP_SECONDS, ()),
            history=self._history, draw=self._draw, trace=world.trace,
        )  # fmt: skip

    @contextmanager
    def _in_charge(self) -> Iterator[None]:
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
        with self._in_charge():
            while (began := self._now()) < until - QUIET_SECONDS:
                self._order()
                while self._now() < began + NEXT_MOVE_SECONDS:
                    await self._ask((Kind.PUT, Kind.PUT, Kind.DELETE), KEYS)
                    await asyncio.sleep(3 * GAP_SECONDS)

    async def judge(self) -> None:
        """Check that one more move ends and fails no request. Most keys are left alone, so a bad copy stays visible."""
        verdict, until = self._world.verdict, self._now() + PATIENCE_SECONDS
        with self._in_charge():
            self._order()
            while not all(map(self._is_done, self._moves)) and not verdict.broken:
                if await self._ask((Kind.PUT, Kind.READ, Kind.EVENTUAL_READ), 2) is not Outcome.OK:
                    verdict.breaks("move_serves", self._now(), f"{self._moves}: {self._history.operations[-1]}")
                if self._now() > until:
                    verdict.breaks("move_ends", self._now(), f"{self._moves} is not done")
                await asyncio.sleep(GAP_SECONDS)
        answers.judge(self._history, SLOTS, verdict, self._now())

    async def _ask(self, kinds: tuple[Kind, ...], keys: int) -> Outcome:
        key, zone = f"moved {self._draw.randrange(keys)}", self._draw.choice(self._world.config.zones)
        return (await self._client.ask(self._draw.choice(kinds), key, SLOTS[0], zone)).outcome

    def _whole(self) -> list[HostedGroup]:
        """Return the leaders of the table's groups that have three storage replicas and no other member."""
        hosted = (group for node in self._world.nodes().values() for group in node.groups.values())
        led = (group for group in hosted if group.table.name == TABLE and group.serves())
        return [group for group in led if len(storage(group.replica.members)) == len(group.replica.members) == COPIES]

    def _order(self) -> None:
        self._moves = []
        if groups := self._whole():
            group = self._draw.choice(groups)
            source = self._draw.choice(group.replica.members)
            target = next(n for n, zone in self._world.zone_of.items() if zone == source.zone and n != source.node)
            self._moves = [Move(group.name, source.node, target)]
            self._world.note("move", str(self._moves[0]))

    def _is_done(self, move: Move) -> bool:
        return any(group.name == move.group and move.source not in group.partition.replicas for group in self._whole())
