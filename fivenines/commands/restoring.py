"""Writing a restored table through the store's own API (shell)."""

import asyncio
import hashlib
import itertools
import json
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import aiohttp
from msgspec.structs import replace

from canary.client.signature import CONTENT_TYPE, Signer
from cluster.api.model import index_definitions, key_schemas
from cluster.api.model.attributes import index_key_problem, key_attributes
from cluster.api.model.capacity import write_units
from cluster.archive.restore import Restored
from cluster.contract.store import Index, Item, Table
from fivenines.commands.times import moment_of

BATCH_ITEMS = 25
BATCH_BYTES = 4 * 1024 * 1024
IN_FLIGHT = 8
ATTEMPTS = 20
PAUSE_SECONDS, PAUSE_SECONDS_MAX = 0.05, 2.0
ACTIVE_SECONDS = 60.0
FILL_UNITS = 4000
"""The write limit of a table and its indexes while they are filled."""
SMALL_SECONDS = 60
"""A table that takes its items within this time is filled under its own limit. Its burst covers that."""
_AGAIN = ("ProvisionedThroughputExceeded", "Throttling", "RequestLimitExceeded")


class RestoreFailed(Exception):
    """The store refused; the text says what, and what has been written by then."""


def instant_of(text: str) -> float | None:
    """``latest`` (None) or a UTC time like ``2026-11-24T12:00:00Z`` in epoch seconds; raises ValueError with an example."""
    try:
        return None if text == "latest" else moment_of(text, zone=None)
    except ValueError:
        raise ValueError(f"'{text}' is not a time; write it like 2026-11-24T12:00:00Z, or latest") from None


class StoreWriter:
    """Talks DynamoDB's API to one endpoint, and has the patience of somebody who restores."""

    def __init__(self, endpoint: str, session: aiohttp.ClientSession, signer: Signer) -> None:
        self._url, self._session, self._signer = endpoint.rstrip("/"), session, signer

    async def call(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """One operation, tried again while the store is busy or away; raises :class:`RestoreFailed`."""
        body = json.dumps(parameters).encode()
        pause = PAUSE_SECONDS
        for _ in range(ATTEMPTS):
            status, answer = await self._attempt(operation, body)
            if status == 200:
                return answer
            kind = str(answer.get("__type", "")).rpartition("#")[2]
            if status < 500 and not kind.startswith(_AGAIN):
                raise RestoreFailed(f"{operation}: {kind} {answer.get('message', '')}".strip())
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_SECONDS_MAX)
        raise RestoreFailed(f"{operation}: the store at {self._url} did not take it in {ATTEMPTS} attempts")

    async def _attempt(self, operation: str, body: bytes) -> tuple[int, dict[str, Any]]:
        target = f"DynamoDB_20120810.{operation}"
        host = self._url.partition("://")[2]
        date, authorization = self._signer.sign(
            host=host, target=target, body_sha256=hashlib.sha256(body).hexdigest(), at=time.time()
        )
        headers = {
            "Content-Type": CONTENT_TYPE,
            "X-Amz-Target": target,
            "X-Amz-Date": date,
            "Authorization": authorization,
        }
        try:
            async with self._session.post(f"{self._url}/", data=body, headers=headers) as answer:
                return answer.status, await answer.json(content_type=None)
        except (aiohttp.ClientError, TimeoutError, OSError, ValueError):
            return 503, {}

    async def create(self, table: Table, name: str) -> None:
        """Create ``name`` as ``table`` is defined, and wait until it can be used."""
        wanted: dict[str, Any] = {
            "TableName": name,
            "AttributeDefinitions": key_schemas.attribute_definitions(table),
            "KeySchema": key_schemas.key_schema(key_attributes(table)),
            **index_definitions.listed(table),
            "BillingMode": table.billing_mode,
        }
        if table.billing_mode == "PROVISIONED":
            wanted |= _throughput(table)
        await self.call("CreateTable", wanted)
        await self._wait_until_active(name)

    async def lower_limits(self, roomy: Table, table: Table, name: str) -> None:
        """Give ``name``, which was created as ``roomy``, the write limits of ``table``."""
        wanted = _throughput(table) if roomy.write_units != table.write_units else {}
        if raised := [index for index in table.indexes if index not in roomy.indexes]:
            wanted[index_definitions.UPDATES] = [{"Update": {"IndexName": i.name, **_throughput(i)}} for i in raised]
        if wanted:
            await self.call("UpdateTable", {"TableName": name, **wanted})
            await self._wait_until_active(name)

    async def add_index(self, table: Table, name: str, index: Index) -> None:
        """Begin the backfill of one of ``table``'s global indexes in ``name``."""
        wanted = {
            "TableName": name,
            "AttributeDefinitions": key_schemas.attribute_definitions(replace(table, indexes=(index,))),
            index_definitions.UPDATES: [{"Create": index_definitions.definition(index)}],
        }
        await self.call("UpdateTable", wanted)
        await self._wait_until_active(name)

    async def _wait_until_active(self, name: str) -> None:
        give_up_at = time.monotonic() + ACTIVE_SECONDS
        while True:
            described = (await self.call("DescribeTable", {"TableName": name}))["Table"]
            if described["TableStatus"] == "ACTIVE":
                return
            if time.monotonic() > give_up_at:
                raise RestoreFailed(f"{name} is still {described['TableStatus']} after {ACTIVE_SECONDS:.0f} s")
            await asyncio.sleep(0.2)

    async def write(self, name: str, items: Sequence[Item], progress: Callable[[int], None]) -> int:
        """Write all items, several batches at a time; how many."""
        gate, written = asyncio.Semaphore(IN_FLIGHT), 0

        async def one(batch: list[Item]) -> None:
            nonlocal written
            async with gate:
                await self._write_batch(name, batch)
            written += len(batch)
            progress(written)

        async with asyncio.TaskGroup() as group:
            for batch in batches(items):
                group.create_task(one(batch))
        return written

    async def _write_batch(self, name: str, batch: list[Item]) -> None:
        waiting: Any = [{"PutRequest": {"Item": item}} for item in batch]
        pause = PAUSE_SECONDS
        for _ in range(ATTEMPTS):
            answer = await self.call("BatchWriteItem", {"RequestItems": {name: waiting}})
            waiting = answer.get("UnprocessedItems", {}).get(name)
            if not waiting:
                return
            await asyncio.sleep(pause)
            pause = min(2 * pause, PAUSE_SECONDS_MAX)
        raise RestoreFailed(f"{len(waiting)} items were not taken in {ATTEMPTS} attempts")


def batches(items: Sequence[Item]) -> Iterator[list[Item]]:
    """``items`` in the portions that BatchWriteItem takes."""
    batch: list[Item] = []
    size = 0
    for item in items:
        weight = len(json.dumps(item))
        if batch and (len(batch) == BATCH_ITEMS or size + weight > BATCH_BYTES):
            yield batch
            batch, size = [], 0
        batch.append(item)
        size += weight
    if batch:
        yield batch


async def write_table(
    restored: Restored, name: str, *, endpoint: str, signer: Signer, progress: Callable[[int], None]
) -> int:
    """Create ``name`` at ``endpoint`` and write everything; how many items. Raises :class:`RestoreFailed`."""
    timeout = aiohttp.ClientTimeout(total=30)
    async with aiohttp.ClientSession(timeout=timeout) as session:
        writer = StoreWriter(endpoint, session, signer)
        table, items = restored.table, restored.items()
        # An item that is older than an index can have an invalid key for it. That index would refuse the item, so it comes last.
        late = [index for index in table.indexes if any(index_key_problem(index, item) for item in items)]
        first = replace(table, indexes=tuple(i for i in table.indexes if i not in late))
        roomy = _roomy(first, items)
        await writer.create(roomy, name)
        try:
            written = await writer.write(name, items, progress)
        except BaseExceptionGroup as group:
            raise next(iter(_leaves(group))) from group
        await writer.lower_limits(roomy, first, name)
        for index in late:
            await writer.add_index(table, name, index)
        return written


def _throughput(of: Table | Index) -> dict[str, Any]:
    if isinstance(of, Index) and of.on_demand_limits:
        return {"OnDemandThroughput": {"MaxWriteRequestUnits": of.on_demand_limits[1]}}
    return {"ProvisionedThroughput": {"ReadCapacityUnits": of.read_units, "WriteCapacityUnits": of.write_units}}


def _roomy(table: Table, items: Sequence[Item]) -> Table:
    """The table without write limits that would stall the restore."""
    if not table.indexes and sum(write_units(None, item) for item in items) <= SMALL_SECONDS * table.write_units:
        return table

    def raised(units: int) -> int:
        return max(units, FILL_UNITS) if units > 0 else units

    def roomy(index: Index) -> Index:
        most = index.on_demand_limits
        return replace(
            index, write_units=raised(index.write_units), on_demand_limits=most and (most[0], raised(most[1]))
        )

    return replace(table, write_units=raised(table.write_units), indexes=tuple(map(roomy, table.indexes)))


def _leaves(group: BaseExceptionGroup[BaseException]) -> Iterator[BaseException]:
    return itertools.chain.from_iterable(
        _leaves(error) if isinstance(error, BaseExceptionGroup) else [error] for error in group.exceptions
    )
