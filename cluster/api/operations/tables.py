"""CreateTable, DescribeTable, UpdateTable, ListTables, DeleteTable; DescribeEndpoints and DescribeLimits (shell)."""

import uuid
from typing import Any

from cluster.api.model import table_settings
from cluster.api.model.call import Call, no_such_table
from cluster.api.model.errors import ApiError, Invalid, Unreadable
from cluster.api.model.shapes import at_least_one, constraint, required, table_name
from cluster.contract.store import ErrorKind, InvalidWrite, KeyAttribute, Sizes, StoreError, Table
from cluster.control.catalogue import require_active

_INVALID = "One or more parameter values were invalid: "
_KEY_TYPES = ("B", "N", "S")
_MAX_KEY_NAME = 255  # API reference, KeySchemaElement
_ENDPOINT_CACHE_MINUTES = 1440
_ACCOUNT_UNITS = 80_000
_TABLE_UNITS = 40_000
_NOT_SERVED = {
    "GlobalSecondaryIndexes": "global secondary indexes",
    "LocalSecondaryIndexes": "local secondary indexes",
}


async def create_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Create a table; it can be used when this answers."""
    table = new_table(parameters, table_id=str(uuid.uuid4()), at=call.now())
    try:
        created = await call.store.create_table(table)
    except StoreError as error:
        if error.kind is ErrorKind.TABLE_EXISTS:
            raise ApiError("ResourceInUseException", f"Table already exists: {table.name}") from error
        raise
    call.table = created.name
    return {"TableDescription": description(call, created, {})}


def new_table(parameters: dict[str, Any], *, table_id: str, at: float) -> Table:
    """The table that a CreateTable asks for; raises Invalid."""
    name = table_name(parameters)
    hash_key, range_key = _keys(parameters)
    for field, what in _NOT_SERVED.items():
        if parameters.get(field):
            raise Invalid(f"{_INVALID}{field}: this store has no {what}")
    table = Table(
        name=name,
        id=table_id,
        hash_key=hash_key,
        range_key=range_key,
        partitions=(),
        created_at=at,
        status="CREATING",
    )
    return table_settings.created(table, parameters)


def _keys(parameters: dict[str, Any]) -> tuple[KeyAttribute, KeyAttribute | None]:
    types = {}
    for definition in required(parameters, "AttributeDefinitions"):
        name, kind = _member(definition, "AttributeName"), _member(definition, "AttributeType")
        if kind not in _KEY_TYPES:
            rule = f"Member must satisfy enum value set: [{', '.join(_KEY_TYPES)}]"
            raise constraint(kind, "attributeDefinitions.1.member.attributeType", rule)
        if not 1 <= len(name) <= _MAX_KEY_NAME:
            rule = f"Member must have length between 1 and {_MAX_KEY_NAME}"
            raise constraint(name, "attributeDefinitions.1.member.attributeName", rule)
        if name in types:
            raise Invalid(f"{_INVALID}Duplicate AttributeName in AttributeDefinitions: {name}")
        types[name] = kind
    schema = [(_member(e, "AttributeName"), _member(e, "KeyType")) for e in required(parameters, "KeySchema")]
    if [role for _, role in schema] not in (["HASH"], ["HASH", "RANGE"]):
        raise Invalid(
            "Invalid KeySchema: The first KeySchemaElement is not a HASH key type"
            if not schema or schema[0][1] != "HASH"
            else "Invalid KeySchema: The second KeySchemaElement is not a RANGE key type"
        )
    names = [name for name, _ in schema]
    if len(set(names)) != len(names):
        raise Invalid("Both the Hash Key and the Range Key element in the KeySchema have the same name")
    if any(name not in types for name in names):
        raise Invalid(
            f"{_INVALID}Some index key attributes are not defined in AttributeDefinitions. "
            f"Keys: [{', '.join(names)}], AttributeDefinitions: [{', '.join(types)}]"
        )
    has_indexes = any(parameters.get(field) for field in _NOT_SERVED)
    if len(types) != len(names) and not has_indexes:
        raise Invalid(
            f"{_INVALID}Number of attributes in KeySchema does not exactly match number of attributes defined in "
            "AttributeDefinitions"
        )
    keys = [KeyAttribute(name, types[name]) for name in names]
    return keys[0], keys[1] if len(keys) > 1 else None


def _member(element: Any, field: str) -> str:
    value = element.get(field) if type(element) is dict else None
    if type(value) is not str:
        raise Unreadable("Unexpected field type")
    return value


def description(call: Call, table: Table, sizes: Sizes) -> dict[str, Any]:
    """A table as DynamoDB describes it."""
    items, size = sizes.get("", (0, 0))
    keys = [(table.hash_key, "HASH")] + ([(table.range_key, "RANGE")] if table.range_key else [])
    described: dict[str, Any] = {
        "AttributeDefinitions": [{"AttributeName": k.name, "AttributeType": k.type} for k, _ in keys],
        "TableName": table.name,
        "KeySchema": [{"AttributeName": k.name, "KeyType": role} for k, role in keys],
        "TableStatus": table.status,
        "CreationDateTime": round(table.created_at, 3),
        "TableSizeBytes": size,
        "ItemCount": items,
        "TableArn": call.arn(table.name),
        "TableId": table.id,
    }
    return described | table_settings.described(call, table)


async def describe_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """What is known of a table."""
    table = await call.definition(table_name(parameters))
    return {"Table": description(call, table, await call.store.sizes(table))}


async def update_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Change a table's definition; reads and writes go on."""
    name, at = table_name(parameters), call.now()
    table_settings.check_update(parameters)

    def change(table: Table) -> Table:
        require_active(table)
        if parameters.get("GlobalSecondaryIndexUpdates"):
            raise Invalid(f"{_INVALID}GlobalSecondaryIndexUpdates: this store has no global secondary indexes")
        return table_settings.updated(table, parameters, at)

    table = await call.redefine(name, change)
    return {"TableDescription": description(call, table, await call.store.sizes(table))}


async def delete_table(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Delete a table with all its items."""
    name = table_name(parameters)
    await call.definition(name)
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
    """Up to 100 names."""
    limit = at_least_one(parameters, "Limit", at_most=100) or 100
    start = parameters.get("ExclusiveStartTableName") or ""
    names = [name for name in await call.store.tables() if name > start]
    answer: dict[str, Any] = {"TableNames": names[:limit]}
    if len(names) > limit:
        answer["LastEvaluatedTableName"] = names[limit - 1]
    return answer


async def describe_endpoints(call: Call, _parameters: dict[str, Any]) -> dict[str, Any]:
    """The name by which we were called."""
    return {"Endpoints": [{"Address": call.host, "CachePeriodInMinutes": _ENDPOINT_CACHE_MINUTES}]}


async def describe_limits(_call: Call, _parameters: dict[str, Any]) -> dict[str, Any]:
    """DynamoDB's default quotas."""
    return {
        "AccountMaxReadCapacityUnits": _ACCOUNT_UNITS,
        "AccountMaxWriteCapacityUnits": _ACCOUNT_UNITS,
        "TableMaxReadCapacityUnits": _TABLE_UNITS,
        "TableMaxWriteCapacityUnits": _TABLE_UNITS,
    }
