"""PutItem, GetItem, UpdateItem and DeleteItem (shell).

The request router validates the request here; ``binding.bind`` does so for its expressions. The partition's leader
evaluates the condition and the update. ``call.via`` records which storage node responded, for the response's headers.
"""

from typing import Any

from cluster.api.expressions import binding
from cluster.api.expressions.paths import Steps
from cluster.api.expressions.projections import project
from cluster.api.operations import write_reports
from cluster.contract.store import ConditionFailed, InvalidWrite, Item, ItemKey, Table, WriteRequest, WriteResult
from cluster.model import capacity
from cluster.model.attributes import check_item, key_attributes, key_of, key_of_item
from cluster.model.call import Call
from cluster.model.errors import ApiError, Invalid
from cluster.model.shapes import capacity_mode, choice, required, table_name

_RETURN_VALUES = ("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW")
_ON_FAILURE = ("ALL_OLD", "NONE")
_REPORTS = ("ReturnValues", "ReturnConsumedCapacity", "ReturnItemCollectionMetrics")
"""The options that add a *report* to a write's response. Reports are computed from the old and new item."""
_FIELDS_FOR_LEADER = (
    "Item",
    "Key",
    binding.CONDITION,
    binding.UPDATE,
    binding.NAMES,
    binding.VALUES,
)


async def get_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Read one item. The response has no ``Item`` if it does not exist."""
    name, mode = table_name(parameters), capacity_mode(parameters)
    key_given = check_item(required(parameters, "Key"))
    paths = binding.bind(parameters, binding.PROJECTION).projection
    table = await call.find(name)
    strong = parameters.get("ConsistentRead") is True
    found = await call.store.read(table, key_of(table, key_given), strong=strong)
    call.via = found.via
    answer: dict[str, Any] = {}
    if found.item is not None:
        answer["Item"] = found.item if paths is None else project(found.item, paths)
    if mode != "NONE":
        size = capacity.item_bytes(found.item) if found.item else 0
        answer["ConsumedCapacity"] = capacity.consumed(name, capacity.read_units(size, strong=strong), mode)
    return answer


async def put_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Create or replace an item."""
    name = _check_table_and_reports(parameters)
    return_values = _check_return_values(parameters)
    item = check_item(required(parameters, "Item"))
    binding.bind(parameters, binding.CONDITION)
    refuse_too_large(call, item)
    table = await call.find(name)
    result = await write(call, table, key_of_item(table, item), "PutItem", parameters)
    return await _answer(call, table, parameters, result, result.old if return_values == "ALL_OLD" else None)


async def delete_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Delete an item if there is one."""
    name = _check_table_and_reports(parameters)
    return_values = _check_return_values(parameters)
    key_given = check_item(required(parameters, "Key"))
    binding.bind(parameters, binding.CONDITION)
    table = await call.find(name)
    result = await write(call, table, key_of(table, key_given), "DeleteItem", parameters)
    return await _answer(call, table, parameters, result, result.old if return_values == "ALL_OLD" else None)


async def update_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Change an item, or create it."""
    name = _check_table_and_reports(parameters)
    return_values = choice(parameters, "ReturnValues", _RETURN_VALUES, "NONE")
    choice(parameters, "ReturnValuesOnConditionCheckFailure", _ON_FAILURE, "NONE")  # only validates
    key_given = check_item(required(parameters, "Key"))
    bound = binding.bind(parameters, binding.UPDATE, binding.CONDITION)
    table = await call.find(name)
    key = key_of(table, key_given)
    paths = updated_paths(table, bound)
    result = await write(call, table, key, "UpdateItem", parameters)
    attributes: Item | None = None
    if return_values.endswith("NEW"):
        attributes = result.new
    elif return_values.endswith("OLD"):
        attributes = result.old
    if attributes is not None and return_values.startswith("UPDATED"):
        attributes = project(attributes, paths)
    return await _answer(call, table, parameters, result, attributes)


def updated_paths(table: Table, bound: binding.Bound) -> list[Steps]:
    """Return the paths that an update changes; raise Invalid if one is part of the key."""
    paths = bound.update.paths(bound.scope) if bound.update else []
    keys = {attribute.name for attribute in key_attributes(table)}
    for steps in paths:
        if steps[0] in keys:
            raise Invalid(
                "One or more parameter values were invalid: "
                f"Cannot update attribute {steps[0]}. This attribute is part of the key"
            )
    return paths


def refuse_too_large(call: Call, item: Item) -> None:
    """Raise Invalid for an item above 400 KB. The item is measured only if the request's body is that large."""
    if call.body_bytes > capacity.MAX_ITEM_BYTES and capacity.item_bytes(item) > capacity.MAX_ITEM_BYTES:
        raise Invalid("Item size has exceeded the maximum allowed size")


async def write(call: Call, table: Table, key: ItemKey, operation: str, parameters: dict[str, Any]) -> WriteResult:
    """Send one write to the store; a failed condition or an impossible update becomes its API error."""
    for_leader = {name: parameters[name] for name in _FIELDS_FOR_LEADER if parameters.get(name) is not None}
    # The store returns the old and new item only if the response needs them.
    shows = any(parameters.get(field, "NONE") != "NONE" for field in _REPORTS)
    # A blind write does not depend on the current item, so the leader evaluates it without decoding that.
    blind = operation != "UpdateItem" and binding.CONDITION not in for_leader
    try:
        request = WriteRequest(operation=operation, parameters=for_leader, blind=blind, shows=shows)
        answer = await call.store.write(table, key, request)
    except ConditionFailed as failed:
        returns_item = parameters.get("ReturnValuesOnConditionCheckFailure") == "ALL_OLD" and failed.item is not None
        raise ApiError(
            "ConditionalCheckFailedException", extra={"Item": failed.item} if returns_item else None
        ) from failed
    except InvalidWrite as invalid:
        raise Invalid(str(invalid)) from invalid
    call.via = answer.via
    return answer.result


def _check_return_values(parameters: dict[str, Any]) -> str:
    return_values = choice(parameters, "ReturnValues", _RETURN_VALUES, "NONE")
    choice(parameters, "ReturnValuesOnConditionCheckFailure", _ON_FAILURE, "NONE")
    if return_values not in ("NONE", "ALL_OLD"):
        raise Invalid("ReturnValues can only be ALL_OLD or NONE")
    return return_values


def _check_table_and_reports(parameters: dict[str, Any]) -> str:
    """Return the table's name. Validate the options for reports too, so that they cannot fail after the write."""
    name = table_name(parameters)
    capacity_mode(parameters)
    write_reports.wants_collections(parameters)
    return name


async def _answer(
    call: Call, table: Table, parameters: dict[str, Any], result: WriteResult, attributes: Item | None
) -> dict[str, Any]:
    answer: dict[str, Any] = {"Attributes": attributes} if attributes else {}
    if (mode := capacity_mode(parameters)) != "NONE":
        (answer["ConsumedCapacity"],) = write_reports.consumed([(table, result)], mode)
    if table.indexes and write_reports.wants_collections(parameters):
        # Only the partition key is needed. Deleting an absent item gives neither an old nor a new item.
        written = result.new or result.old or parameters["Key"]
        if metrics := await write_reports.collections(call, [(table, written)]):
            (answer["ItemCollectionMetrics"],) = metrics[table.name]
    return answer
