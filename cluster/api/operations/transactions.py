"""TransactWriteItems and TransactGetItems (shell).

Source: DynamoDB's API reference for both operations, and for the codes of TransactionCanceledException.
"""

import hashlib
import secrets
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

import msgspec

from cluster.api.expressions import binding
from cluster.api.expressions.projections import project
from cluster.api.operations import write_reports
from cluster.api.operations.items import refuse_too_large, updated_paths
from cluster.contract.admission import Throttled
from cluster.contract.store import Action, InvalidWrite, Item, ItemKey, Table, WriteRequest
from cluster.contract.transactions import (
    CONDITION_CHECK,
    MAX_BYTES,
    NO_REASON,
    THROTTLED,
    TOO_LARGE,
    Reason,
    TransactionCancelled,
)
from cluster.model import capacity
from cluster.model.attributes import check_item, key_of, key_of_item
from cluster.model.call import Call
from cluster.model.errors import MEANINGS, ApiError, EmptyKey, Invalid, Unreadable
from cluster.model.shapes import (
    Shape,
    capacity_mode,
    check_shape,
    checked_table_name,
    choice,
    constraint,
    refuse_foreign_tables,
    required,
)

MAX_ACTIONS = 100
MAX_TOKEN = 36
COST = 2
"""A transaction reads or writes each item twice."""
_ON_FAILURE = "ReturnValuesOnConditionCheckFailure"
_ANY: Shape = {"TableName": str, binding.NAMES: dict}
_WRITE: Shape = _ANY | {binding.VALUES: dict, binding.CONDITION: str, _ON_FAILURE: str}
_READS: dict[str, Shape] = {"Get": _ANY | {"Key": dict, binding.PROJECTION: str}}
_WRITES: dict[str, Shape] = {
    CONDITION_CHECK: _WRITE | {"Key": dict},
    "Put": _WRITE | {"Item": dict},
    "Update": _WRITE | {"Key": dict, binding.UPDATE: str},
    "Delete": _WRITE | {"Key": dict},
}
_REQUIRED_EXPRESSION = {CONDITION_CHECK: binding.CONDITION, "Update": binding.UPDATE}


class _Member(NamedTuple):
    """A checked member of ``TransactItems``. ``item``: its Item or Key."""

    kind: str
    fields: dict[str, Any]
    item: Item
    bound: binding.Bound
    table: Table
    key: ItemKey


async def transact_write_items(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Up to 100 writes and condition checks: all or none."""
    mode, collections = capacity_mode(parameters), write_reports.wants_collections(parameters)
    token = parameters.get("ClientRequestToken")
    if token is not None:
        _check_length(token, len(token), "ClientRequestToken", MAX_TOKEN)
    members = await _members(call, parameters, _WRITES)
    if call.body_bytes > MAX_BYTES and sum(capacity.item_bytes(member.item) for member in members) > MAX_BYTES:
        raise Invalid(TOO_LARGE)
    actions = [_action(member, shows=mode != "NONE") for member in members]
    request = msgspec.json.encode([(member.kind, member.fields) for member in members], order="sorted")
    with _explained(call, members):
        done = await call.store.transact_write(
            actions, token or secrets.token_hex(16), hashlib.sha256(request).digest()
        )
    call.via = done.via
    answer: dict[str, Any] = {}
    if mode != "NONE" and done.results is None:
        answer["ConsumedCapacity"] = _read_capacity(members, done.sizes, mode)
    elif mode != "NONE" and done.results is not None:
        writes = zip((member.table for member in members), done.results, strict=True)
        reports = write_reports.consumed(writes, mode, times=COST)
        answer["ConsumedCapacity"] = [_also_as("WriteCapacityUnits", report) for report in reports]
    written = [(member.table, member.item) for member in members if member.kind != CONDITION_CHECK]
    if collections and (metrics := await write_reports.collections(call, written)):
        answer["ItemCollectionMetrics"] = metrics
    return answer


async def transact_get_items(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Up to 100 items as they all were at one moment."""
    mode = capacity_mode(parameters)
    members = await _members(call, parameters, _READS)
    with _explained(call, members):
        found = await call.store.transact_read([(member.table, member.key) for member in members])
    call.via = found[0].via
    sizes = [capacity.item_bytes(read.item or {}) for read in found]
    if sum(sizes) > MAX_BYTES:
        raise Invalid(TOO_LARGE)
    responses = []
    for member, read in zip(members, found, strict=True):
        paths = member.bound.projection
        item = read.item if read.item is None or paths is None else project(read.item, paths)
        responses.append({"Item": item} if item else {})
    answer = {"Responses": responses}
    return answer if mode == "NONE" else answer | {"ConsumedCapacity": _read_capacity(members, sizes, mode)}


def first_table(parameters: dict[str, Any]) -> Any:
    """The table that an unchecked request names first, or None."""
    match parameters.get("TransactItems"):
        case [dict() as member, *_]:
            return next((fields.get("TableName") for fields in member.values() if type(fields) is dict), None)
    return None


async def _members(call: Call, parameters: dict[str, Any], shapes: dict[str, Shape]) -> list[_Member]:
    given = required(parameters, "TransactItems")
    _check_length(f"{len(given)} items" if given else given, len(given), "TransactItems", MAX_ACTIONS)
    checked = [_checked(call, member, number, shapes) for number, member in enumerate(given, start=1)]
    members, reasons = [], []
    for kind, fields, item, bound in checked:
        table = await call.find(fields["TableName"])
        try:
            key = key_of_item(table, item) if kind == "Put" else key_of(table, item)
        except Invalid as invalid:
            # Observed on AWS: github.com/paritysuite/dynamodb-conformance/pull/46
            if isinstance(invalid, EmptyKey) and kind in _WRITES:
                raise
            reasons.append({"Code": "ValidationError", "Message": invalid.message})
        else:
            reasons.append({"Code": NO_REASON.code})
            members.append(_Member(kind, fields, item, bound, table, key))
    if len(members) < len(checked):
        raise _cancellation(reasons)
    if len({(member.table.name, member.key) for member in members}) < len(members):
        raise Invalid("Transaction request cannot include multiple operations on one item")
    call.table = members[0].table.name
    return members


def _checked(
    call: Call, member: Any, number: int, shapes: dict[str, Shape]
) -> tuple[str, dict[str, Any], Item, binding.Bound]:
    """All that can be checked without the table."""
    if type(member) is not dict:
        raise Unreadable("Unexpected field type")
    check_shape(member, dict.fromkeys(shapes, dict))
    kinds = [kind for kind in shapes if member.get(kind) is not None]
    if len(kinds) != 1:
        raise Invalid(f"TransactItems can only contain one of {', '.join(shapes)}")
    kind, shape = kinds[0], shapes[kinds[0]]
    fields = {name: value for name, value in member[kind].items() if name in shape and value is not None}
    check_shape(fields, shape)
    subject = "Item" if kind == "Put" else "Key"
    for name in filter(None, ("TableName", subject, _REQUIRED_EXPRESSION.get(kind))):
        if name not in fields:
            place = ".".join(part[0].lower() + part[1:] for part in (kind, name))
            raise constraint(None, f"transactItems.{number}.member.{place}", "Member must not be null")
    refuse_foreign_tables(fields, shape, call.region, call.account)
    fields["TableName"] = checked_table_name(fields["TableName"])
    choice(fields, _ON_FAILURE, ("ALL_OLD", "NONE"), "NONE")
    item = check_item(fields[subject])
    refuse_too_large(call, item)
    expressions = (name for name in (binding.UPDATE, binding.CONDITION, binding.PROJECTION) if name in shape)
    return kind, fields, item, binding.bind(fields, *expressions)


def _check_length(value: object, length: int, field: str, most: int) -> None:
    if not 1 <= length <= most:
        bound = f"less than or equal to {most}" if length else "greater than or equal to 1"
        raise constraint(value, field, f"Member must have length {bound}")


def _action(member: _Member, *, shows: bool) -> Action:
    updated_paths(member.table, member.bound)
    operation = member.kind if member.kind == CONDITION_CHECK else f"{member.kind}Item"
    return Action(member.table, member.key, WriteRequest(operation=operation, parameters=member.fields, shows=shows))


@contextmanager
def _explained(call: Call, members: Sequence[_Member]) -> Iterator[None]:
    """Turn a cancellation into its API error."""
    try:
        yield
    except InvalidWrite as invalid:
        raise Invalid(str(invalid)) from invalid
    except TransactionCancelled as cancelled:
        reasons = [_reason(*pair) for pair in zip(members, cancelled.reasons, strict=True)]
        call.throttles = tuple(
            Throttled(member.table.name, "Read" if member.kind in _READS else "Write")
            for member, reason in zip(members, cancelled.reasons, strict=True)
            if reason == THROTTLED
        )
        raise _cancellation(reasons, throttled=THROTTLED in cancelled.reasons) from cancelled


def _cancellation(reasons: list[dict[str, Any]], *, throttled: bool = False) -> ApiError:
    codes = ", ".join(reason["Code"] for reason in reasons)
    return ApiError(
        "TransactionThrottled" if throttled else "TransactionCanceledException",
        f"Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]",
        extra={"CancellationReasons": reasons},
    )


def _reason(member: _Member, reason: Reason) -> dict[str, Any]:
    if reason == THROTTLED and member.table.billing_mode == "PROVISIONED":
        reason = Reason("ProvisionedThroughputExceeded", MEANINGS["ProvisionedThroughputExceededException"].message)
    told: dict[str, Any] = {"Code": reason.code}
    if reason.message:
        told["Message"] = reason.message
    if reason.item is not None and member.fields.get(_ON_FAILURE) == "ALL_OLD":
        told["Item"] = msgspec.msgpack.decode(reason.item)
    return told


def _read_capacity(members: Sequence[_Member], sizes: Sequence[int], mode: str) -> list[dict[str, Any]]:
    units = dict.fromkeys((member.table.name for member in members), 0.0)
    for member, size in zip(members, sizes, strict=True):
        units[member.table.name] += COST * capacity.read_units(size, strong=True)
    return [_also_as("ReadCapacityUnits", capacity.consumed(name, used, mode)) for name, used in units.items()]


def _also_as(field: str, report: dict[str, Any]) -> dict[str, Any]:
    """A transaction's report says, at every level, whether its units are reads or writes."""
    report = {name: _also_as(field, part) if type(part) is dict else part for name, part in report.items()}
    return report | {field: report["CapacityUnits"]} if "CapacityUnits" in report else report
