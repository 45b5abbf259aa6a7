"""Reads a secondary index: asks the partitions at once, and merges their rows by key (shell).

Each partition indexes only its own items. It is asked for its share of the page, and again for twice as much when the
merge has used that up. So the data fetched is a small multiple of the page's size, plus a few rows for each partition,
whether the page's items are spread out or all in one partition.
"""

import asyncio
import heapq
from collections import deque
from collections.abc import Awaitable, Callable

import msgspec

from cluster.contract.messages import Body, IndexRow, IndexRowsAre, ReadIndex, Refused
from cluster.contract.store import ErrorKind, Index, IndexRange, Item, Partition, RangeAnswer, StoreError, Table, Via
from cluster.control import catalogue
from cluster.storage.table import PAGE_BYTES

type Ask = Callable[[Table, Partition, ReadIndex], Awaitable[tuple[Body, Via]]]

SPARE_ROWS = 4
"""Added to each share of a limit, so that a small page seldom needs a second round."""
MAX_REFILLS = 64
"""A page ends early after this many further requests, which happens only with a narrow projection of large items."""
_ROWS_BETWEEN_YIELDS = 512
_decode = msgspec.msgpack.Decoder(dict).decode


class _Source:
    """The unmerged rows of one partition. Sources sort by their next row."""

    def __init__(self, ask: Ask, table: Table, index: Index, partition: Partition, wanted: IndexRange) -> None:
        self._ask, self._table, self._index, self._partition, self._wanted = ask, table, index, partition, wanted
        self._share = 1.0 if wanted.partition_key is not None else 1.25 / len(table.partitions)
        """The fraction of a page to request next. It starts a little above an even share."""
        self.rows: deque[IndexRow] = deque()
        self.more = True
        self.via = Via()

    def __lt__(self, other: _Source) -> bool:
        return (self.rows[0].key < other.rows[0].key) is self._wanted.forward

    async def fill(self, *, merged_rows: int = 0, merged_bytes: int = 0) -> None:
        """Fetch the next rows, at most as many as fit in a page that already has the merged rows and bytes."""
        limit = self._wanted.limit
        if limit is not None:
            limit = min(limit - merged_rows, int(limit * self._share) + SPARE_ROWS)
        request = ReadIndex(
            catalogue.group_of(self._table, self._partition),
            self._index.id,
            msgspec.structs.replace(self._wanted, limit=limit),
            min(PAGE_BYTES - merged_bytes, int(PAGE_BYTES * self._share)),
        )
        answer, self.via = await self._ask(self._table, self._partition, request)
        if isinstance(answer, Refused):
            raise StoreError(answer.kind, answer.message, via=self.via)
        if not isinstance(answer, IndexRowsAre):
            raise StoreError(ErrorKind.INTERNAL, f"unexpected {type(answer).__name__}", via=self.via)
        self.rows.extend(answer.rows)
        self.more, self._share = answer.more, min(1.0, 2 * self._share)
        if answer.rows:
            self._wanted = self._wanted.after(answer.rows[-1].key)


async def read_index(ask: Ask, table: Table, index: Index, wanted: IndexRange) -> RangeAnswer:
    """Return a page of about 1 MB. It fails when any partition does: a page never has gaps."""
    key = wanted.partition_key
    partitions = table.partitions if key is None else (catalogue.locate(table, key),)
    sources = [_Source(ask, table, index, partition, wanted) for partition in partitions]
    await asyncio.gather(*(source.fill() for source in sources))
    heap = sorted(source for source in sources if source.rows)
    via = (heap or sources)[0].via
    items: list[Item] = []
    size = refills = 0
    while heap:
        source = heapq.heappop(heap)
        row = source.rows.popleft()
        items.append(_decode(row.body))
        size += row.size
        if len(items) == wanted.limit or size >= PAGE_BYTES or refills == MAX_REFILLS:
            return RangeAnswer(items=tuple(items), more=bool(heap or source.rows or source.more), via=via)
        # Refill before merging on, because this partition's next row may come before those of all the others.
        if not source.rows and source.more:
            refills += 1
            await source.fill(merged_rows=len(items), merged_bytes=size)
        if source.rows:
            heapq.heappush(heap, source)
        if len(items) % _ROWS_BETWEEN_YIELDS == 0:
            await asyncio.sleep(0)
    return RangeAnswer(items=tuple(items), more=False, via=via)
