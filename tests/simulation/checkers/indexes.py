"""Check that a scan of a secondary index matches the items of its table (pure).

The checker shares no code with the store's indexes. It filters and sorts the table's items as Python values.
"""

from collections.abc import Iterable, Sequence
from decimal import Decimal
from typing import Any

from cluster.contract.store import Index, Item, KeyAttribute

_TABLE_KEYS = (KeyAttribute("pk", "S"), KeyAttribute("sk", "S"))


def index_difference(index: Index, table: Iterable[Item], scanned: Sequence[Item]) -> str | None:
    """Describe how an index scan differs from the table, or return None if items, projection and order match."""
    # An item is in the index only if it has every key attribute of the index, with the right type and not empty.
    members = [item for item in table if all(item.get(key.name, {}).get(key.type) for key in index.keys)]
    members.sort(key=lambda item: _key_values(item, index.keys + _TABLE_KEYS))
    projected = {*(key.name for key in index.keys + _TABLE_KEYS), *index.included}
    expected = [
        {name: item[name] for name in item if index.projection == "ALL" or name in projected} for item in members
    ]
    # Partition keys come in any order. The sort is stable, so it keeps the index's order within each.
    actual = sorted(scanned, key=lambda item: _key_values(item, index.hash_keys))
    return None if actual == expected else f"{index.id} has {actual}, but the table makes {expected}"


def _key_values(item: Item, keys: Iterable[KeyAttribute]) -> list[Any]:
    """Return the item's values for these keys, in a form that sorts numbers numerically."""
    values: list[Any] = []
    for key in keys:
        text = item.get(key.name, {}).get(key.type, "0")
        values.append(Decimal(text) if key.type == "N" else str(text))
    return values
