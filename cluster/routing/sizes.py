"""A router's figures for ItemCount and TableSizeBytes, counted only when somebody asks (shell).

The larger a table is, the longer its figures are reused, so counting takes about the same small share of time for any table.
"""

import asyncio
import contextlib
import math
from dataclasses import dataclass, field

from cluster.contract.messages import Counted, CountItems
from cluster.contract.store import ErrorKind, Partition, Sizes, StoreError, Table
from cluster.control.catalogue import group_of
from cluster.transport.hub import Hub, NoAnswer, Unreachable

WAIT_SECONDS = 0.1
"""How long a request waits for a new count before it gets the previous one."""
ASK_SECONDS = 1.0
SLICE_SECONDS = 0.01
"""The pause between two slices of a partition's count, which leaves the node time for other requests."""
REMEMBERED_TABLES = 4096


def reuse_seconds(items: int, size: int) -> float:
    """Return how long a count is reused: at most DynamoDB's six hours (API reference, TableDescription)."""
    return min(1 + items / 100 + size / 1_000_000, 6 * 3600)


@dataclass(slots=True)
class _Count:
    sizes: Sizes = field(default_factory=dict)
    due_at: float = -math.inf
    quick: bool = True
    """True if the last count finished within ``WAIT_SECONDS``, so that the next is worth waiting for."""
    task: asyncio.Task[None] | None = None


class TableSizes:
    """One router's cache of item counts and table sizes."""

    def __init__(self, router: str, hub: Hub) -> None:
        self._router, self._hub = router, hub
        self._counts: dict[str, _Count] = {}

    async def of(self, table: Table) -> Sizes:
        """Return the latest complete count, if any. Start a recount if one is due, but wait for it only briefly."""
        # Reinsert the entry, so that the least recently used table comes first and is evicted.
        count = self._counts[table.id] = self._counts.pop(table.id, _Count())
        if len(self._counts) > REMEMBERED_TABLES:
            del self._counts[next(iter(self._counts))]
        if (count.task is None or count.task.done()) and self._hub.time() >= count.due_at:
            count.task = asyncio.create_task(self._recount(table, count))
            if count.quick:
                await asyncio.wait([count.task], timeout=WAIT_SECONDS)
        return count.sizes

    async def _recount(self, table: Table, count: _Count) -> None:
        began = self._hub.time()
        sizes: Sizes = {}
        with contextlib.suppress(StoreError):
            for partition in table.partitions:
                await self._add_partition(sizes, table, partition)
            count.sizes = sizes
        count.quick = self._hub.time() - began < WAIT_SECONDS
        items, size = sizes.get("", (0, 0))  # the empty name stands for the table itself
        count.due_at = self._hub.time() + reuse_seconds(items, size)

    async def _add_partition(self, sizes: Sizes, table: Table, partition: Partition) -> None:
        """Add a partition to ``sizes``, slice by slice. If a replica fails, the next one continues the count."""
        after, nodes = None, list(partition.replicas)
        while nodes:
            request, answer = CountItems(group_of(table, partition), after), None
            with contextlib.suppress(Unreachable, NoAnswer):
                answer = await self._hub.ask(self._router, nodes[0], request, timeout_seconds=ASK_SECONDS)
            if not isinstance(answer, Counted):
                del nodes[0]
                continue
            for name, (items, size) in answer.sizes.items():
                total_items, total_size = sizes.get(name, (0, 0))
                sizes[name] = total_items + items, total_size + size
            if (after := answer.last) is None:
                return
            await asyncio.sleep(SLICE_SECONDS)
        raise StoreError(ErrorKind.UNAVAILABLE)
