"""Derive an item's entries in a secondary index (pure)."""

from math import ceil
from typing import NamedTuple

from cluster.contract.store import Index, Item, Table
from cluster.indexes.keys import index_key
from cluster.model.attributes import index_key_problem, key_attributes
from cluster.model.capacity import WRITE_UNIT_BYTES, item_bytes


class IndexEntry(NamedTuple):
    """An item's key in an index, and the size of its projection."""

    key: bytes
    size: int


def entry_of(table: Table, index: Index, item: Item | None) -> IndexEntry | None:
    """Return the item's entry, or None if the index leaves it out.

    An item is left out if it lacks a key attribute, or has an invalid one that was written before the index existed
    (DynamoDB's developer guide, "index key violations").
    """
    if item is None or any(key.name not in item for key in index.keys) or index_key_problem(index, item):
        return None
    return IndexEntry(index_key(table, index, item), item_bytes(projected(table, index, item)))


def key_names(table: Table, index: Index) -> list[str]:
    """Return the index's and the table's key attributes."""
    return list(dict.fromkeys(key.name for key in index.keys + key_attributes(table)))


def projected(table: Table, index: Index, item: Item) -> Item:
    """Return the item's attributes that the index projects."""
    if index.projection == "ALL":
        return item
    return {name: item[name] for name in (*key_names(table, index), *index.included) if name in item}


def index_write_units(table: Table, index: Index, old: Item | None, new: Item | None) -> float:
    """Return the write units that the index consumes when an item changes from ``old`` to ``new``.

    A changed key costs a deletion and a put. An unchanged projection is free (developer guide, "Global secondary
    indexes").
    """
    before, after = entry_of(table, index, old), entry_of(table, index, new)
    units = [ceil(entry.size / WRITE_UNIT_BYTES) for entry in (before, after) if entry]
    if old and new and before and after and before.key == after.key:
        # The entry keeps its key, so a change costs one write, of the larger of its two sizes.
        return 0.0 if projected(table, index, old) == projected(table, index, new) else float(max(units))
    return float(sum(units))
