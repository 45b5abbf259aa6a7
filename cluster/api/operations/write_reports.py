"""A write's optional reports: ConsumedCapacity with its indexes, and ItemCollectionMetrics (shell)."""

from collections.abc import Iterable
from math import ceil
from typing import Any

from msgspec.structs import replace

from cluster.contract.store import Item, Table, WriteResult
from cluster.indexes.entries import index_write_units
from cluster.model import capacity
from cluster.model.attributes import partition_key_bytes
from cluster.model.call import Call
from cluster.model.shapes import choice

_GIGABYTE = 1024**3


def consumed(writes: Iterable[tuple[Table, WriteResult]], mode: str, *, times: int = 1) -> list[dict[str, Any]]:
    """The ConsumedCapacity of each table. An item costs its units so many ``times``, its index entries once."""
    by_table: dict[str, tuple[Table, list[WriteResult]]] = {}
    for table, result in writes:
        by_table.setdefault(table.name, (table, []))[1].append(result)
    reports = []
    for table, results in by_table.values():
        own = times * sum(capacity.write_units(result.old, result.new) for result in results)
        indexes = {
            index: sum(index_write_units(table, index, r.old, r.new) for r in results) for index in table.indexes
        }
        reports.append(capacity.consumed(table.name, own, mode, indexes))
    return reports


def wants_collections(parameters: dict[str, Any]) -> bool:
    """Return True if the request asks for ItemCollectionMetrics; raise Invalid for a wrong value."""
    return choice(parameters, "ReturnItemCollectionMetrics", ("SIZE", "NONE"), "NONE") == "SIZE"


async def collections(call: Call, written: Iterable[tuple[Table, Item]]) -> dict[str, list[dict[str, Any]]]:
    """By table: the metrics of the collections of written items or keys. Only a table with a local index has any."""
    distinct = {
        (table.name, partition_key_bytes(table, item[table.hash_key.name])): (table, item)
        for table, item in written
        if any(index.local for index in table.indexes)
    }
    metrics: dict[str, list[dict[str, Any]]] = {}
    for table, item in distinct.values():
        metrics.setdefault(table.name, []).append(await _collection(call, table, item))
    return metrics


async def _collection(call: Call, table: Table, item: Item) -> dict[str, Any]:
    """A collection is at most the whole table, and a copy of that in each local index. The router caches the table's own size."""
    _, size = (await call.store.sizes(replace(table, indexes=()))).get("", (0, 0))
    copies = 1 + sum(index.local for index in table.indexes)
    return {
        "ItemCollectionKey": {table.hash_key.name: item[table.hash_key.name]},
        "SizeEstimateRangeGB": [0.0, float(max(1, ceil(size * copies / _GIGABYTE)))],
    }
