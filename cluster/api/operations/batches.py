"""BatchGetItem and BatchWriteItem (shell).

Each item is a separate *job* for the store, and the jobs run concurrently. Those that fail are returned to the client
as unprocessed. If all of them fail, the whole request fails.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any

from cluster.api.expressions import binding, legacy
from cluster.api.expressions.paths import Steps
from cluster.api.expressions.projections import project
from cluster.api.operations import write_reports
from cluster.api.operations.items import refuse_too_large, write
from cluster.contract.admission import Throttled
from cluster.contract.store import ItemKey, ReadAnswer, StoreError, Table, WriteResult
from cluster.model import capacity
from cluster.model.attributes import check_item, key_of, key_of_item
from cluster.model.call import Call
from cluster.model.errors import Invalid, Unreadable
from cluster.model.shapes import Shape, capacity_mode, check_shape, checked_table_name, constraint, required

MAX_GETS = 100
MAX_WRITES = 25
MAX_ANSWER_BYTES = 16 * 1024 * 1024
_GET_SHAPE: Shape = {
    "Keys": list,
    "ConsistentRead": bool,
    "ProjectionExpression": str,
    "AttributesToGet": list,
    "ExpressionAttributeNames": dict,
}
_NOT_EMPTY = "Member must have length greater than or equal to 1"
_DUPLICATES = "Provided list of item keys contains duplicates"


@dataclass(frozen=True, slots=True)
class Get:
    """One key of a BatchGetItem."""

    name_or_arn: str
    """The table as the request names it. The response uses the same name."""
    table: Table
    key: ItemKey
    given: dict[str, Any]
    """The key as the client sent it, for UnprocessedKeys."""
    strong: bool
    paths: list[Steps] | None
    """The projection, or None for the whole item."""


@dataclass(frozen=True, slots=True)
class Write:
    """One put or delete of a BatchWriteItem."""

    name_or_arn: str
    table: Table
    key: ItemKey
    given: dict[str, Any]
    """The PutRequest or DeleteRequest as the client sent it, for UnprocessedItems."""
    operation: str
    """PutItem or DeleteItem."""
    parameters: dict[str, Any]
    """That operation's ``Item`` or ``Key``, as in a request of its own."""


async def _run_jobs[Job, Result](
    call: Call, jobs: list[Job], run: Callable[[Job], Awaitable[Result]]
) -> list[tuple[Job, Result | StoreError]]:
    """Return each job with its result or error, in order. If all jobs fail, raise the first error.

    If some fail, ``call.via`` makes the response's headers name the storage node of the first failure.
    """

    async def run_job(job: Job) -> tuple[Job, Result | StoreError]:
        async with call.gate:  # limits the concurrent jobs of all batches on this router
            try:
                return job, await run(job)
            except StoreError as error:
                return job, error

    results = await asyncio.gather(*(run_job(job) for job in jobs))
    refusals = [result for _, result in results if isinstance(result, StoreError)]
    if refusals and len(refusals) == len(jobs):
        raise refusals[0]
    if refusals:
        call.via = refusals[0].via
        call.throttles = tuple(refusal for refusal in refusals if isinstance(refusal, Throttled))
    return results


def _tables(parameters: dict[str, Any]) -> dict[str, Any]:
    tables: dict[str, Any] = required(parameters, "RequestItems")
    if not tables:
        raise constraint(tables, "RequestItems", _NOT_EMPTY)
    return tables


def _refuse_duplicates(jobs: Iterable[Get | Write]) -> None:
    seen = set()
    for job in jobs:
        identity = (job.table.name, job.key.partition_key, job.key.sort_key)
        if identity in seen:
            raise Invalid(_DUPLICATES)
        seen.add(identity)


def _consumed(units: dict[str, float], mode: str) -> dict[str, Any]:
    """Report the capacity units used in each table. ``mode`` is the value of ReturnConsumedCapacity."""
    if mode == "NONE":
        return {}
    return {"ConsumedCapacity": [capacity.consumed(name, used, mode) for name, used in units.items()]}


async def batch_get_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Read up to 100 items from one or more tables."""
    mode, tables = capacity_mode(parameters), _tables(parameters)
    jobs = await _parse_gets(call, tables)

    async def read(job: Get) -> ReadAnswer:
        answer = await call.store.read(job.table, job.key, strong=job.strong)
        call.via = answer.via
        return answer

    answers: dict[str, list[Any]] = {job.name_or_arn: [] for job in jobs}
    unprocessed: dict[str, Any] = {}
    units: dict[str, float] = {}
    total_bytes = 0
    for job, result in await _run_jobs(call, jobs, read):
        name = job.table.name
        size = 0
        if not isinstance(result, StoreError):
            size = capacity.item_bytes(result.item) if result.item else 0
        if isinstance(result, StoreError) or total_bytes + size > MAX_ANSWER_BYTES:
            # Repeat the table's options, so that the client can send UnprocessedKeys back as its next request.
            retry_request = unprocessed.setdefault(job.name_or_arn, tables[job.name_or_arn] | {"Keys": []})
            retry_request["Keys"].append(job.given)
            continue
        total_bytes += size
        units[name] = units.get(name, 0.0) + capacity.read_units(size, strong=job.strong)
        if result.item is not None:
            answers[job.name_or_arn].append(result.item if job.paths is None else project(result.item, job.paths))
    return {"Responses": answers, "UnprocessedKeys": unprocessed, **_consumed(units, mode)}


async def _parse_gets(call: Call, tables: dict[str, Any]) -> list[Get]:
    count = 0
    for name, table_request in tables.items():
        if type(table_request) is not dict:
            raise Unreadable("Unexpected field type")
        check_shape(table_request, _GET_SHAPE)
        count += len(required(table_request, "Keys"))
        if len(table_request["Keys"]) > MAX_GETS:
            rule = f"Member must have length less than or equal to {MAX_GETS}"
            raise constraint(f"{len(table_request['Keys'])} keys", f"requestItems.{name}.member.keys", rule)
    if count > MAX_GETS:
        raise Invalid("Too many items requested for the BatchGetItem call")
    jobs: list[Get] = []
    for name, table_request in tables.items():
        keys = [check_item(key) for key in table_request["Keys"]]
        if not keys:
            raise constraint(keys, f"requestItems.{name}.member.keys", _NOT_EMPTY)
        # ``legacy.rewrite`` turns the older AttributesToGet into a ProjectionExpression.
        paths = binding.bind(legacy.rewrite(table_request, _GET_SHAPE), binding.PROJECTION).projection
        table = await call.find(checked_table_name(name, "RequestItems"))
        strong = table_request.get("ConsistentRead") is True
        jobs += [Get(name, table, key_of(table, key), key, strong, paths) for key in keys]
    _refuse_duplicates(jobs)
    return jobs


async def batch_write_item(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Put or delete up to 25 items in one or more tables. Each write succeeds or fails independently."""
    mode, tables = capacity_mode(parameters), _tables(parameters)
    wants_collections = write_reports.wants_collections(parameters)
    jobs = await _parse_writes(call, tables)

    async def run(job: Write) -> WriteResult:
        # Asking for capacity makes the store return the old and new item, from which the cost is computed.
        return await write(call, job.table, job.key, job.operation, job.parameters | {"ReturnConsumedCapacity": mode})

    unprocessed: dict[str, list[Any]] = {}
    done: list[tuple[Write, WriteResult]] = []
    for job, result in await _run_jobs(call, jobs, run):
        if isinstance(result, StoreError):
            unprocessed.setdefault(job.name_or_arn, []).append(job.given)
        else:
            done.append((job, result))
    answer: dict[str, Any] = {"UnprocessedItems": unprocessed}
    if mode != "NONE":
        answer["ConsumedCapacity"] = write_reports.consumed(((job.table, result) for job, result in done), mode)
    written = ((job.table, job.parameters.get("Item") or job.parameters["Key"]) for job, _ in done)
    if wants_collections and (metrics := await write_reports.collections(call, written)):
        answer["ItemCollectionMetrics"] = metrics
    return answer


async def _parse_writes(call: Call, tables: dict[str, Any]) -> list[Write]:
    for name, requests in tables.items():
        if type(requests) is not list:
            raise Unreadable("Unexpected field type")
        if not 1 <= len(requests) <= MAX_WRITES:
            rules = f"Member must have length less than or equal to {MAX_WRITES}, {_NOT_EMPTY}"
            raise constraint(name, "RequestItems", f"Map value must satisfy constraint: [{rules}]")
    if sum(map(len, tables.values())) > MAX_WRITES:
        raise Invalid("Too many items requested for the BatchWriteItem call")
    checked = [(name, [_checked_write(call, request) for request in requests]) for name, requests in tables.items()]
    jobs: list[Write] = []
    for name, writes in checked:
        table = await call.find(checked_table_name(name, "RequestItems"))
        for operation, content, given in writes:
            if operation == "PutItem":
                jobs.append(Write(name, table, key_of_item(table, content), given, operation, {"Item": content}))
            else:
                jobs.append(Write(name, table, key_of(table, content), given, operation, {"Key": content}))
    _refuse_duplicates(jobs)
    return jobs


def _checked_write(call: Call, request: Any) -> tuple[str, dict[str, Any], dict[str, Any]]:
    """Validate one write, and return its operation, its item or key, and the request as given."""
    if type(request) is not dict:
        raise Unreadable("Unexpected field type")
    given = {name: value for name, value in request.items() if value is not None}
    if len(given) != 1 or not given.keys() <= {"PutRequest", "DeleteRequest"}:
        raise Invalid(
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes"
            if len(given) > 1
            else "Invalid write request: it must contain exactly one of PutRequest and DeleteRequest"
        )
    ((kind, inner),) = given.items()
    if type(inner) is not dict:
        raise Unreadable("Unexpected field type")
    if kind == "DeleteRequest":
        return "DeleteItem", check_item(required(inner, "Key")), given
    item = check_item(required(inner, "Item"))
    refuse_too_large(call, item)
    return "PutItem", item, given
