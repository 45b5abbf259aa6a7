"""autoadmin makes a new index ACTIVE when most replicas of every partition have backfilled it (shell)."""

import asyncio
import contextlib
from collections.abc import Callable, Sequence

from msgspec.structs import replace

from cluster.contract.messages import IndexesAre, WhatIndexes
from cluster.contract.store import Partition, Table
from cluster.control import catalogue
from cluster.node.redefining import redefine
from cluster.transport.hub import Hub, NoAnswer, Unreachable

POLL_SECONDS = 0.25
ASK_SECONDS = 0.5


class IndexActivation:
    """On every node. It acts while ``leads`` says that the node is autoadmin, and has no timer unless an index is CREATING."""

    def __init__(self, node: str, hub: Hub, leads: Callable[[], bool]) -> None:
        self._node, self._hub, self._leads = node, hub, leads
        self._tables: list[Table] = []
        self._wanted = asyncio.Event()

    def take_routes(self, tables: Sequence[Table]) -> None:
        """The catalogue has changed."""
        self._tables = [table for table in tables if any(index.status == "CREATING" for index in table.indexes)]
        if self._tables:
            self._wanted.set()
        else:
            self._wanted.clear()

    async def run(self) -> None:
        """Until cancelled."""
        while await self._wanted.wait():
            await asyncio.sleep(POLL_SECONDS)
            if self._leads():
                await asyncio.gather(*map(self._activate, self._tables))

    async def _activate(self, table: Table) -> None:
        ready = set.intersection(*await asyncio.gather(*(self._ready(table, part) for part in table.hosted)))
        indexes = tuple(replace(index, status="ACTIVE") if index.id in ready else index for index in table.indexes)
        if indexes != table.indexes:
            await redefine(self._hub, self._node, [self._node], table, replace(table, indexes=indexes, updated_at=None))

    async def _ready(self, table: Table, partition: Partition) -> set[str]:
        group = catalogue.group_of(table, partition)
        answers = await asyncio.gather(*(self._complete(node, group) for node in partition.replicas))
        return {index.id for index in table.indexes if 2 * sum(index.id in ids for ids in answers) > len(answers)}

    async def _complete(self, node: str, group: str) -> set[str]:
        with contextlib.suppress(Unreachable, NoAnswer):
            answer = await self._hub.ask(self._node, node, WhatIndexes(group), timeout_seconds=ASK_SECONDS)
            if isinstance(answer, IndexesAre):
                return set(answer.sizes)
        return set()
