"""TransactWriteItems and TransactGetItems: validate the request, call the store, and build the response (shell).

A *member* is one element of the request's ``TransactItems``, such as ``{"Put": {"TableName": ..., "Item": ...}}``. A
cancelled transaction reports one *reason* for each member, with the code "None" for those that had no problem. The
two-phase commit itself is described in :mod:`cluster.transactions`.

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
MAX_TOKEN_LENGTH = 36
COST_FACTOR = 2
"""A transaction costs double capacity units, because it reads or writes each item twice."""
_ON_FAILURE = "ReturnValuesOnConditionCheckFailure"
# A shape maps each field that a member may have to its JSON type.
_COMMON_FIELDS: Shape = {"TableName": str, binding.NAMES: dict}
_WRITE_FIELDS: Shape = _COMMON_FIELDS | {binding.VALUES: dict, binding.CONDITION: str, _ON_FAILURE: str}
_READ_SHAPES: dict[str, Shape] = {"Get": _COMMON_FIELDS | {"Key": dict, binding.PROJECTION: str}}
_WRITE_SHAPES: dict[str, Shape] = {
    CONDITION_CHECK: _WRITE_FIELDS | {"Key": dict},
    "Put": _WRITE_FIELDS | {"Item": dict},
    "Update": _WRITE_FIELDS | {"Key": dict, binding.UPDATE: str},
    "Delete": _WRITE_FIELDS | {"Key": dict},
}
_REQUIRED_EXPRESSION = {CONDITION_CHECK: binding.CONDITION, "Update": binding.UPDATE}


class _Member(NamedTuple):
    """A validated member of ``TransactItems``."""

    kind: str
    """Get, Put, Update, Delete or ConditionCheck."""
    fields: dict[str, Any]
    item: Item
    """The Item of a Put, or the Key of any other kind."""
    expressions: binding.Bound
    table: Table
    key: ItemKey


async def transact_write_items(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Apply up to 100 writes and condition checks atomically."""
    mode = capacity_mode(parameters)  # the value of ReturnConsumedCapacity
    wants_collections = write_reports.wants_collections(parameters)
    token = parameters.get("ClientRequestToken")
    if token is not None:
        _check_length(token, len(token), "ClientRequestToken", MAX_TOKEN_LENGTH)
    members = await _parse_members(call, parameters, _WRITE_SHAPES)
    # Measuring the items is skipped for a body that is itself within the limit.
    if call.body_bytes > MAX_BYTES and sum(capacity.item_bytes(member.item) for member in members) > MAX_BYTES:
        raise Invalid(TOO_LARGE)
    actions = [_to_action(member, returns_items=mode != "NONE") for member in members]

    # The fingerprint lets the store tell a retry from a different request that reuses the token.
    request = msgspec.json.encode([(member.kind, member.fields) for member in members], order="sorted")
    token = token or secrets.token_hex(16)  # optional for the client, but the store needs one
    fingerprint = hashlib.sha256(request).digest()
    with _as_api_errors(call, members):
        committed = await call.store.transact_write(actions, token, fingerprint)
    call.via = committed.via  # the storage node to name in the response's headers

    answer: dict[str, Any] = {}
    if mode != "NONE" and committed.results is None:
        # An earlier request with this token has already committed. The retry reports only read units.
        answer["ConsumedCapacity"] = _read_capacity(members, committed.sizes, mode)
    elif mode != "NONE" and committed.results is not None:
        writes = zip((member.table for member in members), committed.results, strict=True)
        reports = write_reports.consumed(writes, mode, times=COST_FACTOR)
        answer["ConsumedCapacity"] = [_copy_units_to("WriteCapacityUnits", report) for report in reports]
    written = [(member.table, member.item) for member in members if member.kind != CONDITION_CHECK]
    if wants_collections and (metrics := await write_reports.collections(call, written)):
        answer["ItemCollectionMetrics"] = metrics
    return answer


async def transact_get_items(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Read up to 100 items as they all were at one moment."""
    mode = capacity_mode(parameters)
    members = await _parse_members(call, parameters, _READ_SHAPES)
    with _as_api_errors(call, members):
        found = await call.store.transact_read([(member.table, member.key) for member in members])
    call.via = found[0].via
    sizes = [capacity.item_bytes(read.item or {}) for read in found]
    if sum(sizes) > MAX_BYTES:
        raise Invalid(TOO_LARGE)
    responses = []
    for member, read in zip(members, found, strict=True):
        paths = member.expressions.projection
        item = read.item if read.item is None or paths is None else project(read.item, paths)
        responses.append({"Item": item} if item else {})
    answer: dict[str, Any] = {"Responses": responses}
    if mode != "NONE":
        answer["ConsumedCapacity"] = _read_capacity(members, sizes, mode)
    return answer


def first_table(parameters: dict[str, Any]) -> Any:
    """Return the first table that a request names, or None. Fault injection calls this before validation."""
    match parameters.get("TransactItems"):
        case [dict() as member, *_]:
            return next((fields.get("TableName") for fields in member.values() if type(fields) is dict), None)
    return None


async def _parse_members(call: Call, parameters: dict[str, Any], shapes: dict[str, Shape]) -> list[_Member]:
    """Validate ``TransactItems``, and look up each member's table and key. ``shapes`` has the allowed kinds."""
    given = required(parameters, "TransactItems")
    value_in_error = f"{len(given)} items" if given else given
    _check_length(value_in_error, len(given), "TransactItems", MAX_ACTIONS)
    checked = [_check_member(call, member, number, shapes) for number, member in enumerate(given, start=1)]
    members, reasons = [], []
    for kind, fields, item, expressions in checked:
        table = await call.find(fields["TableName"])
        try:
            key = key_of_item(table, item) if kind == "Put" else key_of(table, item)
        except Invalid as invalid:
            # A key that does not match the schema cancels the transaction, but an empty key in a write is a plain
            # ValidationException.
            # Observed on AWS: github.com/paritysuite/dynamodb-conformance/pull/46
            if isinstance(invalid, EmptyKey) and kind in _WRITE_SHAPES:
                raise
            reasons.append({"Code": "ValidationError", "Message": invalid.message})
        else:
            reasons.append({"Code": NO_REASON.code})
            members.append(_Member(kind, fields, item, expressions, table, key))
    if len(members) < len(checked):
        raise _cancellation(reasons)
    distinct_items = {(member.table.name, member.key) for member in members}
    if len(distinct_items) < len(members):
        raise Invalid("Transaction request cannot include multiple operations on one item")
    call.table = members[0].table.name  # metrics count the request under its first table
    return members


def _check_member(
    call: Call, member: Any, number: int, shapes: dict[str, Shape]
) -> tuple[str, dict[str, Any], Item, binding.Bound]:
    """Run the checks that need no table definition, and return the member's kind, fields, item and expressions.

    ``number`` is the member's position, counted from 1, for error messages.
    """
    if type(member) is not dict:
        raise Unreadable("Unexpected field type")
    check_shape(member, dict.fromkeys(shapes, dict))
    kinds = [kind for kind in shapes if member.get(kind) is not None]
    if len(kinds) != 1:
        raise Invalid(f"TransactItems can only contain one of {', '.join(shapes)}")
    kind = kinds[0]
    shape = shapes[kind]
    fields = {name: value for name, value in member[kind].items() if name in shape and value is not None}
    check_shape(fields, shape)
    item_field = "Item" if kind == "Put" else "Key"
    for name in ("TableName", item_field, _REQUIRED_EXPRESSION.get(kind)):
        if name is not None and name not in fields:
            # DynamoDB's message uses lower camel case, as in "put.tableName".
            field_path = ".".join(part[0].lower() + part[1:] for part in (kind, name))
            raise constraint(None, f"transactItems.{number}.member.{field_path}", "Member must not be null")
    refuse_foreign_tables(fields, shape, call.region, call.account)
    fields["TableName"] = checked_table_name(fields["TableName"])
    choice(fields, _ON_FAILURE, ("ALL_OLD", "NONE"), "NONE")  # raises Invalid for any other value
    item = check_item(fields[item_field])
    refuse_too_large(call, item)
    expressions = (name for name in (binding.UPDATE, binding.CONDITION, binding.PROJECTION) if name in shape)
    return kind, fields, item, binding.bind(fields, *expressions)


def _check_length(value: object, length: int, field: str, maximum: int) -> None:
    if not 1 <= length <= maximum:
        bound = f"less than or equal to {maximum}" if length else "greater than or equal to 1"
        raise constraint(value, field, f"Member must have length {bound}")


def _to_action(member: _Member, *, returns_items: bool) -> Action:
    """Build the store's action. With ``returns_items``, its result has the old and new item, to compute the cost."""
    updated_paths(member.table, member.expressions)  # raises Invalid if an update changes the key
    operation = member.kind if member.kind == CONDITION_CHECK else f"{member.kind}Item"
    request = WriteRequest(operation=operation, parameters=member.fields, shows=returns_items)
    return Action(member.table, member.key, request)


@contextmanager
def _as_api_errors(call: Call, members: Sequence[_Member]) -> Iterator[None]:
    """Turn an invalid write or a cancellation into its API error, and record throttled members for the metrics."""
    try:
        yield
    except InvalidWrite as invalid:
        raise Invalid(str(invalid)) from invalid
    except TransactionCancelled as cancelled:
        reasons = [_describe_reason(member, reason) for member, reason in zip(members, cancelled.reasons, strict=True)]
        call.throttles = tuple(
            Throttled(member.table.name, "Read" if member.kind in _READ_SHAPES else "Write")
            for member, reason in zip(members, cancelled.reasons, strict=True)
            if reason == THROTTLED
        )
        raise _cancellation(reasons, throttled=THROTTLED in cancelled.reasons) from cancelled


def _cancellation(reasons: list[dict[str, Any]], *, throttled: bool = False) -> ApiError:
    codes = ", ".join(reason["Code"] for reason in reasons)
    # Clients see TransactionCanceledException either way. The internal name makes the metrics count a throttle.
    return ApiError(
        "TransactionThrottled" if throttled else "TransactionCanceledException",
        f"Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]",
        extra={"CancellationReasons": reasons},
    )


def _describe_reason(member: _Member, reason: Reason) -> dict[str, Any]:
    """Return the member's element of ``CancellationReasons``."""
    if reason == THROTTLED and member.table.billing_mode == "PROVISIONED":
        reason = Reason("ProvisionedThroughputExceeded", MEANINGS["ProvisionedThroughputExceededException"].message)
    described: dict[str, Any] = {"Code": reason.code}
    if reason.message:
        described["Message"] = reason.message
    if reason.item is not None and member.fields.get(_ON_FAILURE) == "ALL_OLD":
        described["Item"] = msgspec.msgpack.decode(reason.item)
    return described


def _read_capacity(members: Sequence[_Member], sizes: Sequence[int], mode: str) -> list[dict[str, Any]]:
    """Return each table's ConsumedCapacity for reading items of these sizes."""
    units = dict.fromkeys((member.table.name for member in members), 0.0)
    for member, size in zip(members, sizes, strict=True):
        units[member.table.name] += COST_FACTOR * capacity.read_units(size, strong=True)
    return [_copy_units_to("ReadCapacityUnits", capacity.consumed(name, used, mode)) for name, used in units.items()]


def _copy_units_to(field: str, report: dict[str, Any]) -> dict[str, Any]:
    """Return the report with every ``CapacityUnits``, at any depth, repeated under the name ``field``.

    This is how a transaction's report says whether its units are reads or writes.
    """
    report = {name: _copy_units_to(field, part) if type(part) is dict else part for name, part in report.items()}
    return report | {field: report["CapacityUnits"]} if "CapacityUnits" in report else report
