"""The steps of Query and Scan that are specific to a secondary index: validation, paging and cost (shell).

:mod:`cluster.api.operations.ranges` calls them. Source: DynamoDB's API reference, Query.
"""

from collections.abc import Collection, Sequence
from typing import Any

from cluster.contract.store import ErrorKind, Index, IndexRange, Item, RangeAnswer, StoreError, Table
from cluster.indexes.entries import key_names, projected
from cluster.indexes.keys import index_key
from cluster.model import capacity
from cluster.model.attributes import check_item, index_key_problem, key_of, key_part
from cluster.model.call import Call
from cluster.model.errors import Invalid

_INVALID = "One or more parameter values were invalid: "


async def find(call: Call, table_name: str, name: str) -> tuple[Table, Index]:
    """Return the table and its index called ``name``.

    ``call.find`` reads the router's cache, which may lack a new index, so the latest definition is tried next.
    """
    for look_up in (call.find, call.definition):
        table = await look_up(table_name)
        for index in table.indexes:
            if index.name == name:
                return table, index
    raise Invalid(f"The table does not have the specified index: {name}")


def fetches(table: Table, index: Index, select: str, shown: Collection[str], filtered: Collection[str]) -> bool:
    """Return whether whole items must be fetched from the table, because the index lacks a needed attribute.

    ``shown`` and ``filtered`` are the attributes that the request's projection and filter name. Only a local index can
    fetch items: raise Invalid if the request selects attributes that a global index lacks.
    """
    if index.projection == "ALL":
        return False
    in_index = {*key_names(table, index), *index.included}
    if index.local:
        return select == "ALL_ATTRIBUTES" or not in_index.issuperset((*shown, *filtered))
    if select == "ALL_ATTRIBUTES":
        raise Invalid(
            f"{_INVALID}Select type ALL_ATTRIBUTES is not supported for global secondary index {index.name} "
            "because its projection type is not ALL"
        )
    if missing := sorted(set(shown) - in_index):
        raise Invalid(f"{_INVALID}Global secondary index {index.name} does not project [{', '.join(missing)}]")
    return False


def resumed(table: Table, index: Index, wanted: IndexRange, start: Item | None) -> IndexRange:
    """Return the part of the range after an ExclusiveStartKey."""
    if start is None:
        return wanted
    if set(check_item(start)) != set(key_names(table, index)) or index_key_problem(index, start):
        raise Invalid("The provided starting key is invalid: The provided key element does not match the schema")
    key_of(table, key_part(table, start))  # raises Invalid if the table's key is malformed
    key = index_key(table, index, start)
    if not wanted.lower <= key < wanted.upper:
        raise Invalid("The provided starting key is outside query boundaries based on provided conditions")
    return wanted.after(key)


async def read(call: Call, table: Table, index: Index, wanted: IndexRange) -> RangeAnswer:
    """Read one page of the index.

    Reading an index that is being backfilled, or was just deleted, is the customer's error and not an outage.
    """
    if wanted.strong and not index.local:
        raise Invalid("Consistent reads are not supported on global secondary indexes")
    try:
        return await call.store.read_index(table, index, wanted)
    except StoreError as error:
        # A replica that lacks the index responds UNAVAILABLE. So if that is the error, or the index is not active,
        # check whether it is still being built or has been deleted.
        if error.kind is not ErrorKind.UNAVAILABLE and index.status == "ACTIVE":
            raise
        if index.status == "CREATING":
            raise Invalid(f"Cannot read from backfilling global secondary index: {index.name}") from error
        if all(other.id != index.id for other in (await call.definition(table.name)).indexes):
            raise Invalid(f"The table does not have the specified index: {index.name}") from error
        raise


def consumed(table: Table, index: Index, wanted: IndexRange, items: Sequence[Item], mode: str) -> dict[str, Any]:
    """Return the page's ConsumedCapacity.

    The index entries are rounded up to read units together, and each item fetched from the table separately (developer
    guide, "Local secondary indexes"). ``wanted.whole`` is True if the items were fetched. ``mode`` is the value of
    ReturnConsumedCapacity.
    """
    size = sum(capacity.item_bytes(projected(table, index, item)) for item in items)
    fetch_units = (
        capacity.read_units(capacity.item_bytes(item), strong=wanted.strong) for item in items if wanted.whole
    )
    table_units = sum(fetch_units, 0.0)
    index_units = capacity.read_units(size, strong=wanted.strong)
    return capacity.consumed(table.name, table_units, mode, {index: index_units})
