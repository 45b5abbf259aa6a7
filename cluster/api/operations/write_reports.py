"""A write's optional reports: ConsumedCapacity and ItemCollectionMetrics (shell).

An *item collection* is all items with one partition key, together with their entries in local indexes.
"""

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
    """Return each table's ConsumedCapacity.

    ``mode`` is the value of ReturnConsumedCapacity. ``times`` is 2 for a transaction, whose items cost double. It does
    not apply to index entries.
    """
    by_table: dict[str, tuple[Table, list[WriteResult]]] = {}
    for table, result in writes:
        _, results = by_table.setdefault(table.name, (table, []))
        results.append(result)
    reports = []
    for table, results in by_table.values():
        table_units = times * sum(capacity.write_units(result.old, result.new) for result in results)
        indexes = {
            index: sum(index_write_units(table, index, result.old, result.new) for result in results)
            for index in table.indexes
        }
        reports.append(capacity.consumed(table.name, table_units, mode, indexes))
    return reports


def wants_collections(parameters: dict[str, Any]) -> bool:
    """Return True if the request asks for ItemCollectionMetrics; raise Invalid for a wrong value."""
    return choice(parameters, "ReturnItemCollectionMetrics", ("SIZE", "NONE"), "NONE") == "SIZE"


async def collections(call: Call, written: Iterable[tuple[Table, Item]]) -> dict[str, list[dict[str, Any]]]:
    """Return the ItemCollectionMetrics of the written items or keys, for each table that has a local index."""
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
    """Estimate a collection's size: at most the whole table, plus a copy of it in each local index."""
    # Without the indexes, this needs only the table's own size, which the router caches.
    sizes = await call.store.sizes(replace(table, indexes=()))
    _, size = sizes.get("", (0, 0))  # the item count and bytes; the key "" is the table itself
    copies = 1 + sum(index.local for index in table.indexes)
    return {
        "ItemCollectionKey": {table.hash_key.name: item[table.hash_key.name]},
        "SizeEstimateRangeGB": [0.0, float(max(1, ceil(size * copies / _GIGABYTE)))],
    }
