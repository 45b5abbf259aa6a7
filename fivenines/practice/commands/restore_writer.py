"""Write a table that was restored from backup into a running database, through the DynamoDB API (shell).

This is the last step of ``fivenines cluster restore``. It creates the table with temporarily raised write limits,
writes the items in batches, and then lowers the limits to their original values.
"""

import asyncio
import contextlib
import json
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import aiohttp
from msgspec.structs import replace

from canary.dynamodb.signature import Signer
from cluster.archive.restore import Restored
from cluster.contract.store import Index, Item, Table
from cluster.model import index_definitions, key_schemas
from cluster.model.attributes import index_key_problem, key_attributes
from cluster.model.capacity import write_units
from fivenines.practice.demo.signing import signed_headers
from fivenines_core.io.http_client import http_session
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.retrying import backoff_seconds

BATCH_ITEMS = 25
BATCH_BYTES = 4 * 1024 * 1024
IN_FLIGHT = 8
ATTEMPTS = 20
PAUSE_SECONDS, PAUSE_SECONDS_MAX = 0.05, 2.0
ACTIVE_TIMEOUT_SECONDS = 60.0
FILL_UNITS = 4000
"""Lower write limits of a table and its indexes are raised to this many units during the restore."""
SMALL_TABLE_SECONDS = 60
"""A table without indexes keeps its write capacity if that can fill it within this time: burst capacity is enough."""
_RETRYABLE_ERRORS = ("ProvisionedThroughputExceeded", "Throttling", "RequestLimitExceeded")


class RestoreFailed(Exception):
    """The store rejected a request or did not complete it; the message names what failed."""


@contextlib.contextmanager
def _if_it_fails(outcome: str) -> Iterator[None]:
    """If the block fails, append ``outcome``, the state in which the new table is left, to the error message."""
    try:
        yield
    except RestoreFailed as error:
        raise RestoreFailed(f"{error}\n{outcome}") from error


class StoreWriter:
    """A DynamoDB API client for one endpoint that retries with exponential backoff."""

    def __init__(self, endpoint: str, session: aiohttp.ClientSession, signer: Signer) -> None:
        self._url, self._session, self._signer = endpoint.rstrip("/"), session, signer

    async def call(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """Call an operation, retrying while the store is throttling or unavailable; raise :class:`RestoreFailed`."""
        body = json.dumps(parameters).encode()
        for attempt in range(1, ATTEMPTS + 1):
            status, response = await self._attempt(operation, body)
            if status == 200:
                return response
            kind = str(response.get("__type", "")).rpartition("#")[2]
            if status < 500 and not kind.startswith(_RETRYABLE_ERRORS):
                raise RestoreFailed(f"{operation}: {kind} {response.get('message', '')}".strip())
            await asyncio.sleep(backoff_seconds(attempt, PAUSE_SECONDS, PAUSE_SECONDS_MAX))
        raise RestoreFailed(f"{operation}: the store at {self._url} did not accept it in {ATTEMPTS} attempts")

    async def _attempt(self, operation: str, body: bytes) -> tuple[int, dict[str, Any]]:
        host = self._url.partition("://")[2]
        headers = signed_headers(self._signer, operation, body, host=host, at=time.time())
        try:
            async with self._session.post(f"{self._url}/", data=body, headers=headers) as response:
                return response.status, await response.json(content_type=None)
        except aiohttp.ClientError, TimeoutError, OSError, ValueError:
            # Treat a missing or unreadable response as "unavailable", so that the caller retries.
            return 503, {}

    async def create(self, table: Table, name: str) -> None:
        """Create the table ``name`` with the definition of ``table``, and wait until it is active."""
        request: dict[str, Any] = {
            "TableName": name,
            "AttributeDefinitions": key_schemas.attribute_definitions(table),
            "KeySchema": key_schemas.key_schema(key_attributes(table)),
            **index_definitions.listed(table),
            "BillingMode": table.billing_mode,
        }
        if table.billing_mode == "PROVISIONED":
            request |= _throughput(table)
        await self.call("CreateTable", request)
        with _if_it_fails(f"{name} was created, but is empty. Delete it, or restore under another name."):
            await self._wait_until_active(name)

    async def lower_limits(self, raised_table: Table, table: Table, name: str) -> None:
        """Reset the write limits of the table ``name``, which was created with raised limits, to those of ``table``."""
        request = _throughput(table) if raised_table.write_units != table.write_units else {}
        if raised := [index for index in table.indexes if index not in raised_table.indexes]:
            request[index_definitions.UPDATES] = [
                {"Update": {"IndexName": index.name, **_throughput(index)}} for index in raised
            ]
        if request:
            await self.call("UpdateTable", {"TableName": name, **request})
            await self._wait_until_active(name)

    async def add_index(self, table: Table, name: str, index: Index) -> None:
        """Add one of ``table``'s global indexes to the table ``name``, which starts its backfill."""
        request = {
            "TableName": name,
            "AttributeDefinitions": key_schemas.attribute_definitions(replace(table, indexes=(index,))),
            index_definitions.UPDATES: [{"Create": index_definitions.definition(index)}],
        }
        await self.call("UpdateTable", request)
        await self._wait_until_active(name)

    async def _wait_until_active(self, name: str) -> None:
        give_up_at = time.monotonic() + ACTIVE_TIMEOUT_SECONDS
        while True:
            described = (await self.call("DescribeTable", {"TableName": name}))["Table"]
            if described["TableStatus"] == "ACTIVE":
                return
            if time.monotonic() > give_up_at:
                raise RestoreFailed(f"{name} is still {described['TableStatus']} after {ACTIVE_TIMEOUT_SECONDS:.0f} s")
            await asyncio.sleep(0.2)

    async def write(self, name: str, items: Sequence[Item], progress: Callable[[int], None]) -> int:
        """Write all items, several batches at a time, and return the number written."""
        semaphore, written = asyncio.Semaphore(IN_FLIGHT), 0

        async def write_and_report(batch: list[Item]) -> None:
            nonlocal written
            async with semaphore:
                await self._write_batch(name, batch)
            written += len(batch)
            progress(written)

        async with asyncio.TaskGroup() as group:
            for batch in split_batches(items):
                group.create_task(write_and_report(batch))
        return written

    async def _write_batch(self, name: str, batch: list[Item]) -> None:
        pending: Any = [{"PutRequest": {"Item": item}} for item in batch]
        for attempt in range(1, ATTEMPTS + 1):
            response = await self.call("BatchWriteItem", {"RequestItems": {name: pending}})
            pending = response.get("UnprocessedItems", {}).get(name)
            if not pending:
                return
            await asyncio.sleep(backoff_seconds(attempt, PAUSE_SECONDS, PAUSE_SECONDS_MAX))
        raise RestoreFailed(f"{len(pending)} items were not accepted in {ATTEMPTS} attempts")


def split_batches(items: Sequence[Item]) -> Iterator[list[Item]]:
    """Split ``items`` into batches within BatchWriteItem's limits on count and size."""
    batch: list[Item] = []
    size = 0
    for item in items:
        item_size = len(json.dumps(item))
        if batch and (len(batch) == BATCH_ITEMS or size + item_size > BATCH_BYTES):
            yield batch
            batch, size = [], 0
        batch.append(item)
        size += item_size
    if batch:
        yield batch


async def write_table(
    restored: Restored, name: str, *, endpoint: str, signer: Signer, progress: Callable[[int], None]
) -> int:
    """Create the table ``name``, write all items and return their number; raise :class:`RestoreFailed`."""
    timeout = aiohttp.ClientTimeout(total=30)
    async with http_session(timeout=timeout) as session:
        writer = StoreWriter(endpoint, session, signer)
        table, items = restored.table, restored.items()
        # An item written before an index existed can have an invalid key for that index. The index would reject the
        # item, so such indexes are created after all items are written.
        deferred_indexes = [index for index in table.indexes if any(index_key_problem(index, item) for item in items)]
        initial_table = replace(table, indexes=tuple(index for index in table.indexes if index not in deferred_indexes))
        raised_table = _with_raised_limits(initial_table, items)
        await writer.create(raised_table, name)
        with _if_it_fails(f"{name} was created, but lacks items. Delete it, or restore under another name."):
            try:
                written = await writer.write(name, items, progress)
            except BaseExceptionGroup as group:
                raise first_cause(group) from group
        with _if_it_fails(f"{name} has all {written} items, but may still have raised write limits or lack an index."):
            await writer.lower_limits(raised_table, initial_table, name)
            for index in deferred_indexes:
                await writer.add_index(table, name, index)
        return written


def _throughput(resource: Table | Index) -> dict[str, Any]:
    if isinstance(resource, Index) and resource.on_demand_limits:
        _, write_limit = resource.on_demand_limits
        return {"OnDemandThroughput": {"MaxWriteRequestUnits": write_limit}}
    return {
        "ProvisionedThroughput": {"ReadCapacityUnits": resource.read_units, "WriteCapacityUnits": resource.write_units}
    }


def _with_raised_limits(table: Table, items: Sequence[Item]) -> Table:
    """Return the table definition with its write limits raised enough not to stall the restore."""
    if not table.indexes and sum(write_units(None, item) for item in items) <= SMALL_TABLE_SECONDS * table.write_units:
        return table

    def raised(units: int) -> int:
        # A value that is not positive means that no limit is set, so there is none to raise.
        return max(units, FILL_UNITS) if units > 0 else units

    def raised_index(index: Index) -> Index:
        limits = index.on_demand_limits
        if limits:
            read_limit, write_limit = limits
            limits = (read_limit, raised(write_limit))
        return replace(index, write_units=raised(index.write_units), on_demand_limits=limits)

    return replace(table, write_units=raised(table.write_units), indexes=tuple(map(raised_index, table.indexes)))
