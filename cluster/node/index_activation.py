"""Make a new index ACTIVE once a majority of each partition's replicas have backfilled it (shell)."""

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
    """Polls the replicas while an index is CREATING.

    Every node has an instance, which acts only while ``leads`` says that the node leads the catalogue of tables.
    """

    def __init__(self, node: str, hub: Hub, leads: Callable[[], bool]) -> None:
        self._node, self._hub, self._leads = node, hub, leads
        self._tables: list[Table] = []
        self._has_new_indexes = asyncio.Event()

    def take_routes(self, tables: Sequence[Table]) -> None:
        """Note which of the current tables have an index that is CREATING."""
        self._tables = [table for table in tables if any(index.status == "CREATING" for index in table.indexes)]
        if self._tables:
            self._has_new_indexes.set()
        else:
            self._has_new_indexes.clear()

    async def run(self) -> None:
        """Activate the indexes that are ready, until cancelled."""
        while await self._has_new_indexes.wait():
            await asyncio.sleep(POLL_SECONDS)
            if self._leads():
                await asyncio.gather(*map(self._activate, self._tables))

    async def _activate(self, table: Table) -> None:
        by_partition = await asyncio.gather(
            *(self._complete_on_majority(table, partition) for partition in table.hosted)
        )
        ready = set.intersection(*by_partition)
        indexes = tuple(replace(index, status="ACTIVE") if index.id in ready else index for index in table.indexes)
        if indexes != table.indexes:
            # This node leads the catalogue, so it asks itself. Clearing ``updated_at`` ends the table's UPDATING
            # status. If the write fails, the next poll repeats it.
            await redefine(self._hub, self._node, [self._node], table, replace(table, indexes=indexes, updated_at=None))

    async def _complete_on_majority(self, table: Table, partition: Partition) -> set[str]:
        group = catalogue.group_of(table, partition)
        answers = await asyncio.gather(*(self._complete_on_node(node, group) for node in partition.replicas))
        return {index.id for index in table.indexes if 2 * sum(index.id in ids for ids in answers) > len(answers)}

    async def _complete_on_node(self, node: str, group: str) -> set[str]:
        """Return the ids of the indexes that a replica has backfilled. It reports sizes only for those."""
        with contextlib.suppress(Unreachable, NoAnswer):
            answer = await self._hub.ask(self._node, node, WhatIndexes(group), timeout_seconds=ASK_SECONDS)
            if isinstance(answer, IndexesAre):
                return set(answer.sizes)
        return set()
