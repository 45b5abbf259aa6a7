"""Secondary indexes: how CreateTable and UpdateTable define them, and how DescribeTable shows them (pure).

Source: DynamoDB's API reference, the page of each operation and of each field's type.
"""

from collections.abc import Callable, Mapping
from typing import Any

from msgspec.structs import replace

from cluster.contract.store import Index, Table
from cluster.model import key_schemas
from cluster.model.errors import ApiError, Invalid, Unreadable
from cluster.model.shapes import Shape, check_shape, checked_name, choice, constraint, required
from cluster.model.table_settings import NO_LIMIT, UNITS, given_units, throughput, warm_units

GLOBAL, LOCAL, UPDATES = "GlobalSecondaryIndexes", "LocalSecondaryIndexes", "GlobalSecondaryIndexUpdates"
_MAX_INDEXES = {GLOBAL: 20, LOCAL: 5}
_MAX_KEY_ATTRIBUTES = 4
"""A global index may have this many attributes in its partition key, and as many in its sort key."""
_MAX_INCLUDED, _MAX_INCLUDED_IN_TABLE = 20, 100
"""The most NonKeyAttributes that one index may project, and that all indexes of a table may project together."""
_INVALID = "One or more parameter values were invalid: "
_INDEX: Shape = {"IndexName": str, "KeySchema": list, "Projection": dict, **dict.fromkeys(UNITS, dict)}
_ACTIONS: Shape = {"Create": dict, "Update": dict, "Delete": dict}


def created(table: Table, parameters: dict[str, Any]) -> Table:
    """Return a new table with the indexes of its CreateTable."""
    types = key_schemas.defined_types(parameters)
    for field, limit in _MAX_INDEXES.items():
        if parameters.get(field) == []:
            raise Invalid(f"{_INVALID}List of {field} is empty")
        if len(parameters.get(field) or ()) > limit:
            raise Invalid(f"{_INVALID}Number of {field} exceeds per-table limit of {limit}")
        for given in parameters.get(field) or ():
            table = _added(table, _index(table, _checked(given, _INDEX), types, local=field == LOCAL))
    key_schemas.refuse_unused(table, types)
    return table


def _checked(given: Any, shape: Shape) -> dict[str, Any]:
    if type(given) is not dict:
        raise Unreadable("Unexpected field type")
    check_shape(given, shape)
    return given


def _name(given: dict[str, Any]) -> str:
    return checked_name(required(given, "IndexName"), "IndexName")


def _index(table: Table, given: dict[str, Any], types: dict[str, str], *, local: bool) -> Index:
    name = _name(given)
    hash_keys, range_keys = key_schemas.parsed(given, types, at_most=1 if local else _MAX_KEY_ATTRIBUTES)
    projection, included = _projection(required(given, "Projection"))
    index = Index(
        name=name,
        id=f"{name}@{table.version}",  # a deletion raises the version, so no id is reused
        hash_keys=hash_keys,
        range_keys=range_keys,
        local=local,
        projection=projection,
        included=included,
    )
    if not local:
        return _with_capacity(table, index, given)
    if table.range_key is None:
        raise Invalid(
            f"{_INVALID}Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex"
        )
    if not range_keys:
        raise Invalid(f"{_INVALID}Index KeySchema does not have a range key for index: {name}")
    if hash_keys != (table.hash_key,):
        raise Invalid(
            f"{_INVALID}Index KeySchema does not have the same leading hash key as table KeySchema for index: {name}"
        )
    return index


def _projection(given: dict[str, Any]) -> tuple[str, tuple[str, ...]]:
    check_shape(given, {"ProjectionType": str, "NonKeyAttributes": list})
    kind = choice(given, "ProjectionType", ("ALL", "INCLUDE", "KEYS_ONLY"), "")
    names = given.get("NonKeyAttributes")
    if not kind:
        raise Invalid(f"{_INVALID}Unknown ProjectionType: null")
    # INCLUDE requires NonKeyAttributes, and the other projection types forbid them.
    if (kind == "INCLUDE") == (names is None):
        raise Invalid(
            f"{_INVALID}ProjectionType is {kind}, but NonKeyAttributes is {'not ' if names is None else ''}specified"
        )
    if names is None:
        return kind, ()
    if not 1 <= len(names) <= _MAX_INCLUDED:
        raise constraint(names, "NonKeyAttributes", f"Member must have length between 1 and {_MAX_INCLUDED}")
    if any(type(name) is not str or not 1 <= len(name) <= key_schemas.MAX_NAME for name in names):
        raise constraint(names, "NonKeyAttributes", f"Each name must have 1 to {key_schemas.MAX_NAME} characters")
    if len(set(names)) != len(names):
        raise Invalid(f"{_INVALID}Duplicate element in NonKeyAttributes")
    return kind, tuple(names)


def _with_capacity(table: Table, index: Index, given: dict[str, Any]) -> Index:
    """Return a global index with the given units, which must suit the table's billing mode."""
    provisioned = table.billing_mode == "PROVISIONED"
    unsuited = "OnDemandThroughput" if provisioned else "ProvisionedThroughput"
    if given.get(unsuited):
        raise Invalid(
            f"{_INVALID}{unsuited} should not be specified for index: {index.name} when BillingMode is {table.billing_mode}"
        )
    if given.get("ProvisionedThroughput") or not provisioned:
        reads, writes = throughput(given, table.billing_mode)
        # Warm throughput stays at its peak, so record it before the units are lowered.
        if reads < index.read_units or writes < index.write_units:
            index = replace(index, warm_units=warm_units(table, index))
        index = replace(index, read_units=reads, write_units=writes)
    elif not index.read_units:
        raise Invalid(f"{_INVALID}ProvisionedThroughput must be specified for index: {index.name}")
    if given.get("OnDemandThroughput"):
        before = index.on_demand_limits or (NO_LIMIT, NO_LIMIT)
        index = replace(index, on_demand_limits=given_units(given, "OnDemandThroughput", before))
    if given.get("WarmThroughput"):
        index = replace(index, warm_units=given_units(given, "WarmThroughput", warm_units(table, index)))
    return replace(index, on_demand_limits=None) if provisioned else index


def _added(table: Table, index: Index) -> Table:
    if any(other.name == index.name for other in table.indexes):
        raise Invalid(f"{_INVALID}Duplicate index name: {index.name} already exists")
    indexes = (*table.indexes, index)
    if sum(len(each.included) for each in indexes) > _MAX_INCLUDED_IN_TABLE:
        raise Invalid(
            f"{_INVALID}Number of projected attributes in all indexes exceeds limit of {_MAX_INCLUDED_IN_TABLE}"
        )
    return replace(table, indexes=indexes)


def updated(table: Table, parameters: dict[str, Any], at: float) -> Table:
    """Apply an UpdateTable's index changes to a table that already has the request's other settings."""
    actions = _actions(parameters)
    existing = {index.name for index in table.indexes if not index.local}
    for name, (action, _) in actions.items():
        if action != "Create" and name not in existing:
            raise ApiError("ResourceNotFoundException", f"Requested resource not found: Index: {name} not found")
    kept = []
    for index in table.indexes:
        action, given = actions.get(index.name, ("", {}))
        if action == "Delete":
            continue
        # Check global indexes without an action too, because the table's billing mode may have changed.
        kept.append(index if index.local else _with_capacity(table, index, given))
        if action == "Update" and kept[-1] == index:
            raise Invalid(
                f"The throughput for the index {index.name} will not change. The requested value equals the current value."
            )
    table = replace(table, indexes=tuple(kept))
    for action, given in actions.values():
        if action == "Create":
            table = replace(_with_new_index(table, given, key_schemas.defined_types(parameters)), updated_at=at)
    return table


def _actions(parameters: dict[str, Any]) -> dict[str, tuple[str, dict[str, Any]]]:
    """Return the requested action (Create, Update or Delete) and its parameters, by index name."""
    actions = {}
    for update in parameters.get(UPDATES) or ():
        named = [action for action in _ACTIONS if _checked(update, _ACTIONS).get(action) is not None]
        if len(named) != 1:
            raise Invalid(f"{_INVALID}A GlobalSecondaryIndexUpdate takes exactly one of Create, Update and Delete")
        given = _checked(update[named[0]], _INDEX)
        if (name := _name(given)) in actions:
            raise Invalid(
                f"{_INVALID}Only one global secondary index update per index is allowed simultaneously. Index: {name}"
            )
        actions[name] = named[0], given
    if sum(action != "Update" for action, _ in actions.values()) > 1:
        raise ApiError(
            "LimitExceededException", "Only 1 online index can be created or deleted simultaneously per table"
        )
    return actions


def _with_new_index(table: Table, given: dict[str, Any], types: dict[str, str]) -> Table:
    for name, kind in key_schemas.used_types(table).items():
        if types.get(name, kind) != kind:
            raise Invalid(f"{_INVALID}Attributes cannot be redefined: {name} is a key of type {kind}")
    if sum(not index.local for index in table.indexes) >= _MAX_INDEXES[GLOBAL]:
        raise ApiError(
            "LimitExceededException", f"Number of {GLOBAL} exceeds per-table limit of {_MAX_INDEXES[GLOBAL]}"
        )
    return _added(table, replace(_index(table, given, types, local=False), status="CREATING"))


def definition(index: Index) -> dict[str, Any]:
    """Return an index as CreateTable and UpdateTable take it."""
    included = {"NonKeyAttributes": list(index.included)} if index.included else {}
    units = {
        "ProvisionedThroughput": (index.read_units, index.write_units) if index.read_units else None,
        "OnDemandThroughput": index.on_demand_limits,
        "WarmThroughput": index.warm_units,
    }
    return {
        "IndexName": index.name,
        "KeySchema": key_schemas.key_schema(index.keys, len(index.hash_keys)),
        "Projection": {"ProjectionType": index.projection, **included},
        **{field: _shown(field, pair) for field, pair in units.items() if pair},
    }


def _shown(field: str, units: tuple[int, int]) -> dict[str, Any]:
    return dict(zip(UNITS[field], units, strict=True))


def listed(table: Table, show: Callable[[Index], dict[str, Any]] = definition) -> dict[str, Any]:
    """Return the table's GlobalSecondaryIndexes and LocalSecondaryIndexes, without an empty list."""
    lists: dict[str, Any] = {}
    for index in table.indexes:
        lists.setdefault(LOCAL if index.local else GLOBAL, []).append(show(index))
    return lists


def described(table: Table, table_arn: str, sizes: Mapping[str, tuple[int, int]]) -> dict[str, Any]:
    """Return the indexes' part of a TableDescription. ``sizes``: items and bytes by index id."""

    def show(index: Index) -> dict[str, Any]:
        count, size = sizes.get(index.id, (0, 0))
        shown = definition(index) | {
            "IndexArn": f"{table_arn}/index/{index.name}",
            "ItemCount": count,
            "IndexSizeBytes": size,
        }
        if index.local:
            return shown
        status = table.status if table.status in ("CREATING", "DELETING") else index.status
        provisioned = _shown("ProvisionedThroughput", (index.read_units, index.write_units))
        return shown | {
            "IndexStatus": status,
            "ProvisionedThroughput": provisioned | {"NumberOfDecreasesToday": 0},
            "WarmThroughput": _shown("WarmThroughput", warm_units(table, index)) | {"Status": status},
            **({"Backfilling": True} if index.status == "CREATING" else {}),
        }

    return listed(table, show)
