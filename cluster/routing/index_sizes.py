"""Adds up the sizes of a table's secondary indexes over its partitions (shell)."""

import asyncio
import contextlib
from collections.abc import Mapping

from cluster.contract.messages import IndexesAre, WhatIndexes
from cluster.contract.store import Partition, Sizes, Table
from cluster.control import catalogue
from cluster.transport.hub import Hub, NoAnswer, Unreachable

ASK_SECONDS = 0.3


async def index_sizes(hub: Hub, router: str, table: Table, leaders: Mapping[str, str]) -> Sizes:
    """Return the item count and the bytes of each index, by its id. ``leaders`` are the known leaders, by group.

    A replica reports only the indexes that it has finished building. So each partition's replicas are asked in turn,
    the leader first, and the first figure for each index is used. A partition without a figure adds nothing.
    """

    async def sizes_of(partition: Partition) -> Sizes:
        group = catalogue.group_of(table, partition)
        sizes: Sizes = {}
        for node in sorted(partition.replicas, key=lambda node: node != leaders.get(group)):
            if all(index.id in sizes for index in table.indexes):
                break
            with contextlib.suppress(Unreachable, NoAnswer):
                answer = await hub.ask(router, node, WhatIndexes(group), timeout_seconds=ASK_SECONDS)
                if isinstance(answer, IndexesAre):
                    sizes = answer.sizes | sizes
        return sizes

    totals: Sizes = {}
    for sizes in await asyncio.gather(*map(sizes_of, table.partitions)):
        for index, (count, size) in sizes.items():
            total_count, total_size = totals.get(index, (0, 0))
            totals[index] = total_count + count, total_size + size
    return totals
