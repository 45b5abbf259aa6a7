"""CreateTable, DescribeTable, UpdateTable, ListTables, DeleteTable; DescribeEndpoints and DescribeLimits (shell)."""

import random
import uuid
from typing import Any

from msgspec.structs import replace

from cluster.contract.store import ErrorKind, Index, InvalidWrite, Replication, Sizes, StoreError, Table
from cluster.control.catalogue import require_active
from cluster.model import index_definitions, key_schemas, table_settings
from cluster.model.attributes import key_attributes
from cluster.model.call import Call, no_such_table
from cluster.model.errors import ApiError, Invalid
from cluster.model.shapes import at_least_one, table_name

_ENDPOINT_CACHE_MINUTES = 1440
_ACCOUNT_UNITS = 80_000
_TABLE_UNITS = 40_000


async def create_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Create a table, which is usable as soon as this returns."""
    table_id = uuid.UUID(int=random.getrandbits(128), version=4)  # a simulated drill can seed this, unlike uuid4
    table = new_table(parameters, table_id=str(table_id), at=call.now())
    try:
        created = await call.store.create_table(table)
    except StoreError as error:
        if error.kind is ErrorKind.TABLE_EXISTS:
            raise ApiError("ResourceInUseException", f"Table already exists: {table.name}") from error
        raise
    call.table = created.name  # metrics count the request under this table
    return {"TableDescription": description(call, created, {})}


def new_table(parameters: dict[str, Any], *, table_id: str, at: float) -> Table:
    """Return the table that a CreateTable asks for; raise Invalid if the request is not valid."""
    name = table_name(parameters)
    (hash_key,), range_keys = key_schemas.parsed(parameters, key_schemas.defined_types(parameters))
    table = Table(
        name=name,
        id=table_id,
        hash_key=hash_key,
        range_key=range_keys[0] if range_keys else None,
        partitions=(),  # the store places them
        created_at=at,
        status="CREATING",
    )
    return index_definitions.created(table_settings.created(table, parameters), parameters)


def description(call: Call, table: Table, sizes: Sizes) -> dict[str, Any]:
    """Return a table as DynamoDB describes it."""
    items, size = sizes.get("", (0, 0))  # the key "" is the table itself; the others are its indexes
    described: dict[str, Any] = {
        "AttributeDefinitions": key_schemas.attribute_definitions(table),
        "TableName": table.name,
        "KeySchema": key_schemas.key_schema(key_attributes(table)),
        "TableStatus": table.status,
        "CreationDateTime": round(table.created_at, 3),
        "TableSizeBytes": size,
        "ItemCount": items,
        "TableArn": call.arn(table.name),
        "TableId": table.id,
    }
    return (
        described
        | table_settings.described(call, table)
        | _replicas(table.replication)
        | index_definitions.described(table, call.arn(table.name), sizes)
    )


def _replicas(replication: Replication | None) -> dict[str, Any]:
    """Return the other regions of a global table (DynamoDB's API reference, TableDescription)."""
    if replication is None:
        return {}
    witness = replication.witness  # a region that votes on writes, but does not serve the table
    return {
        "GlobalTableVersion": "2019.11.21",
        "MultiRegionConsistency": "STRONG" if replication.strong else "EVENTUAL",
        "Replicas": [{"RegionName": name, "ReplicaStatus": "ACTIVE"} for name in replication.others if name != witness],
        **({"GlobalTableWitnesses": [{"RegionName": witness, "WitnessStatus": "ACTIVE"}]} if witness else {}),
    }


async def describe_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Describe a table."""
    table = await call.definition(table_name(parameters))
    return {"Table": description(call, table, await call.store.sizes(table))}


async def update_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Change a table's definition; reads and writes go on."""
    name, at = table_name(parameters), call.now()
    table_settings.check_update(parameters)
    deleted: list[Index] = []

    def change(table: Table) -> Table:
        require_active(table)
        new = index_definitions.updated(table_settings.updated(table, parameters, at), parameters, at)
        kept = {index.id for index in new.indexes}
        # Overwrite the list, because ``change`` runs again after a concurrent change to the table.
        deleted[:] = [replace(index, status="DELETING") for index in table.indexes if index.id not in kept]
        return new

    table = await call.redefine(name, change)
    # A deleted index has already left the definition, but this response still lists it as DELETING.
    shown = replace(table, indexes=(*table.indexes, *deleted))
    return {"TableDescription": description(call, shown, await call.store.sizes(table))}


async def delete_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Delete a table with all its items."""
    name = table_name(parameters)
    await call.definition(name)  # raises if the table does not exist
    try:
        deleted = await call.store.delete_table(name)
    except InvalidWrite as error:
        raise Invalid(str(error)) from error
    except StoreError as error:
        if error.kind is ErrorKind.NO_SUCH_TABLE:
            raise ApiError("ResourceNotFoundException", no_such_table(name)) from error
        raise
    return {"TableDescription": description(call, deleted, {}) | {"TableStatus": "DELETING"}}


async def list_tables(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return a page of up to 100 table names."""
    limit = at_least_one(parameters, "Limit", at_most=100) or 100
    start = parameters.get("ExclusiveStartTableName") or ""
    names = [name for name in await call.store.tables() if name > start]
    answer: dict[str, Any] = {"TableNames": names[:limit]}
    if len(names) > limit:
        answer["LastEvaluatedTableName"] = names[limit - 1]
    return answer


async def describe_endpoints(call: Call, _parameters: dict[str, Any]) -> dict[str, Any]:
    """Return the request's own Host header as the only endpoint."""
    return {"Endpoints": [{"Address": call.host, "CachePeriodInMinutes": _ENDPOINT_CACHE_MINUTES}]}


async def describe_limits(_call: Call, _parameters: dict[str, Any]) -> dict[str, Any]:
    """Return DynamoDB's default quotas."""
    return {
        "AccountMaxReadCapacityUnits": _ACCOUNT_UNITS,
        "AccountMaxWriteCapacityUnits": _ACCOUNT_UNITS,
        "TableMaxReadCapacityUnits": _TABLE_UNITS,
        "TableMaxWriteCapacityUnits": _TABLE_UNITS,
    }
