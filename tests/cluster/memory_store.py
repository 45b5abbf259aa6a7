# ruff: noqa: D102 -- cluster.ports.Store says what its methods do
"""A :class:`cluster.contract.store.Store` in memory, for tests of the router's front end."""

import dataclasses
from collections.abc import Callable
from typing import Any

import msgspec

from cluster.api.expressions.evaluation import evaluate
from cluster.config.topology import key_hash
from cluster.contract.store import (
    WHOLE_RING,
    Bounds,
    ErrorKind,
    Item,
    ItemKey,
    Partition,
    RangeAnswer,
    ReadAnswer,
    Segment,
    Sizes,
    StoreError,
    Table,
    Via,
    WriteAnswer,
    WriteRequest,
)
from cluster.model.attributes import key_of_item
from cluster.model.capacity import item_bytes
from cluster.storage.number_order import is_numeric, rank

PAGE_BYTES = 1024 * 1024
VIA = Via(node="az1-node-1", partition="p0")


@dataclasses.dataclass
class MemoryStore:
    """Items as encoded JSON (as a real store would keep them). ``failing``: raised by the next calls for these keys or for all."""

    catalogue: dict[str, Table] = dataclasses.field(default_factory=dict)
    items: dict[str, dict[ItemKey, bytes]] = dataclasses.field(default_factory=dict)
    failing: StoreError | Exception | None = None
    failing_keys: set[bytes] = dataclasses.field(default_factory=set)
    calls: list[tuple[Any, ...]] = dataclasses.field(default_factory=list)

    def _fail(self, key: ItemKey | None = None) -> None:
        if self.failing is not None and (not self.failing_keys or (key and key.partition_key in self.failing_keys)):
            raise self.failing

    async def table(self, name: str) -> Table | None:
        return self.catalogue.get(name)

    async def tables(self) -> list[str]:
        return sorted(self.catalogue)

    async def create_table(self, table: Table) -> Table:
        if table.name in self.catalogue:
            raise StoreError(ErrorKind.TABLE_EXISTS)
        partition = Partition("p0", 0, 2**64, ("az1-node-1", "az2-node-1", "az3-node-1"))
        self.catalogue[table.name] = msgspec.structs.replace(table, status="ACTIVE", partitions=(partition,))
        self.items[table.name] = {}
        return self.catalogue[table.name]

    async def definition(self, name: str, *, at: float) -> Table | None:
        return self.catalogue.get(name)

    async def redefine(self, name: str, change: Callable[[Table], Table], *, at: float) -> Table:
        if name not in self.catalogue:
            raise StoreError(ErrorKind.NO_SUCH_TABLE)
        self.catalogue[name] = change(self.catalogue[name])
        return self.catalogue[name]

    async def sizes(self, table: Table) -> Sizes:
        stored = self.items[table.name].values()
        return {"": (len(stored), sum(item_bytes(msgspec.json.decode(item)) for item in stored))}

    async def delete_table(self, name: str) -> Table:
        if name not in self.catalogue:
            raise StoreError(ErrorKind.NO_SUCH_TABLE)
        del self.items[name]
        return self.catalogue.pop(name)

    def _item(self, table: Table, key: ItemKey) -> Item | None:
        stored = self.items[table.name].get(key)
        return None if stored is None else msgspec.json.decode(stored)

    async def read(self, table: Table, key: ItemKey, *, strong: bool) -> ReadAnswer:
        self.calls.append(("read", table.name, strong))
        self._fail(key)
        return ReadAnswer(item=self._item(table, key), via=VIA)

    def known(self, name: str) -> Table | None:
        return self.catalogue.get(name)

    def begin_put(
        self, table: Table, key: ItemKey, item: Item, *, then: Callable[[Via | StoreError | None], None]
    ) -> None:
        if self.failing is not None:
            then(self.failing if isinstance(self.failing, StoreError) else None)
            return
        self.items[table.name][key] = msgspec.json.encode(item)
        then(VIA)

    def begin_read(
        self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[ReadAnswer | StoreError | None], None]
    ) -> None:
        if self.failing is not None:
            then(self.failing if isinstance(self.failing, StoreError) else None)
            return
        self.calls.append(("read", table.name, strong))
        then(ReadAnswer(item=self._item(table, key), via=VIA))

    async def write(self, table: Table, key: ItemKey, request: WriteRequest) -> WriteAnswer:
        self._fail(key)
        sent = msgspec.msgpack.decode(msgspec.msgpack.encode(request), type=WriteRequest)
        result = evaluate(sent, table, self._item(table, key))
        if result.new is None:
            self.items[table.name].pop(key, None)
        else:
            assert key_of_item(table, result.new) == key
            self.items[table.name][key] = msgspec.json.encode(result.new)
        return WriteAnswer(result=result, via=VIA)

    async def range(
        self,
        table: Table,
        partition_key: bytes,
        bounds: Bounds,
        *,
        strong: bool,
        forward: bool,
        limit: int | None,
        after: bytes | None,
    ) -> RangeAnswer:
        self._fail()
        order = _order(table)
        keys = sorted(
            (
                k
                for k in self.items[table.name]
                if k.partition_key == partition_key and _within(k.sort_key, bounds, order)
            ),
            key=lambda k: order(k.sort_key),
            reverse=not forward,
        )
        if after is not None:
            keys = [
                k for k in keys if (order(k.sort_key) > order(after) if forward else order(k.sort_key) < order(after))
            ]
        return self._page(table, keys, limit)

    async def scan(
        self, table: Table, *, strong: bool, limit: int | None, after: ItemKey | None, segment: Segment = WHOLE_RING
    ) -> RangeAnswer:
        self._fail()

        def place(key: ItemKey) -> tuple[int, bytes, str]:
            return key_hash(key.partition_key), key.partition_key, _order(table)(key.sort_key)

        keys = sorted((k for k in self.items[table.name] if segment[0] <= place(k)[0] <= segment[1]), key=place)
        return self._page(table, [k for k in keys if after is None or place(k) > place(after)], limit)

    def _page(self, table: Table, keys: list[ItemKey], limit: int | None) -> RangeAnswer:
        page: list[Item] = []
        size = 0
        for key in keys[:limit]:
            item = self._item(table, key)
            assert item is not None
            size += item_bytes(item)
            if page and size > PAGE_BYTES:
                break
            page.append(item)
        return RangeAnswer(items=tuple(page), more=len(page) < len(keys), via=VIA)


def _order(table: Table) -> Callable[[bytes], str]:
    return rank if is_numeric(table) else bytes.hex


def _within(key: bytes, bounds: Bounds, order: Callable[[bytes], str]) -> bool:
    lower, upper = bounds.lower, bounds.upper
    if lower is not None and (order(key) < order(lower) or (key == lower and not bounds.lower_inclusive)):
        return False
    return upper is None or order(key) < order(upper) or (key == upper and bounds.upper_inclusive)
