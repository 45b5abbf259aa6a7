"""The workload of a power-off drill: write and read unique values, record the history, read everything back (shell).

``durability.py`` checks the recorded history afterwards.
"""

import asyncio
import hashlib
import itertools
import random
import time
from collections.abc import Mapping
from typing import Any

from fivenines.practice.checkers.history import WRITES, History, Operation, OperationKind, OperationOutcome
from fivenines.practice.drills.durability import SORT_KEY
from fivenines.practice.drills.environment import StoreApi
from fivenines.practice.drills.scenario import DrillTraffic
from fivenines.practice.drills.store_client import StoreResponse

MIX = (
    (0.34, OperationKind.PUT),
    (0.50, OperationKind.PUT_IF),
    (0.56, OperationKind.DELETE),
    (0.86, OperationKind.READ),
    (1.00, OperationKind.EVENTUAL_READ),
)
"""The cumulative probability of each kind of operation."""
HOT_FRACTION, HOT_KEYS = 0.3, 8
"""A few hot keys get a large fraction of the operations, so that operations on them overlap."""
MAX_IN_FLIGHT = 400
READ_BACK_TIMEOUT_SECONDS = 30.0
READ_BACK_CONCURRENCY = 8
_REJECTION_ERRORS = frozenset({"ProvisionedThroughputExceededException", "ThrottlingException", "ValidationException"})
"""Errors which guarantee that nothing was written."""


def padding_for(value: str) -> str:
    """Return 64 to 1,024 characters derived from the value. They are stored with it to reveal a corrupted item."""
    digest = hashlib.sha256(value.encode()).hexdigest()
    return digest * (1 + int(digest[0], 16))


class RecordingWorkload:
    """Sends random reads and writes to the store, and records each with its outcome in ``history``.

    ``routers`` holds the base URLs by zone. ``run`` is an identifier unique to this run, used in keys and values.
    ``successes`` lists the partition and the time of each acknowledged write.
    """

    def __init__(
        self,
        client: StoreApi,
        traffic: DrillTraffic,
        routers: Mapping[str, tuple[str, ...]],
        *,
        run: str,
        seed: int,
    ) -> None:
        self._client, self._traffic, self._run = client, traffic, run
        self._routers = routers
        # Take the routers in turn, so that consecutive requests go to different zones.
        self._urls = itertools.cycle(url for urls in zip(*routers.values(), strict=True) for url in urls)
        self._random = random.Random(seed)
        self._last_known_values: dict[str, str | None] = {}
        self.history = History()
        self.successes: list[tuple[str, float]] = []
        self.partitions: set[str] = set()
        self.keys = tuple(f"drill-{run}-{number:04}" for number in range(traffic.keys))

    async def send_traffic(self, until: asyncio.Event) -> None:
        """Send requests at a fixed rate, however slow the store is, until the event is set; await the responses."""
        started, sent = time.monotonic(), 0
        async with asyncio.TaskGroup() as group:
            in_flight: set[asyncio.Task[None]] = set()
            while not until.is_set():
                due = int((time.monotonic() - started) * self._traffic.rate)
                for _ in range(min(due - sent, MAX_IN_FLIGHT - len(in_flight))):
                    task = group.create_task(self._send_random_operation())
                    in_flight.add(task)
                    task.add_done_callback(in_flight.discard)
                # Requests over the in-flight limit are dropped, not sent later.
                sent = due
                await asyncio.sleep(0.02)

    async def _send_random_operation(self) -> None:
        draw = self._random.random()
        kind = next(kind for limit, kind in MIX if draw < limit)
        hot = self._random.random() < HOT_FRACTION
        key_count = min(HOT_KEYS, len(self.keys)) if hot else len(self.keys)
        key = self.keys[self._random.randrange(key_count)]
        await self._send(kind, key, next(self._urls))

    async def _send(self, kind: OperationKind, key: str, url: str) -> tuple[Operation, StoreResponse]:
        # "witness" is only this client's name in the history. It has nothing to do with a witness region.
        operation = self.history.begin("witness", kind, pk=key, sk=SORT_KEY, at=time.monotonic())
        if kind in (OperationKind.PUT, OperationKind.PUT_IF):
            operation.value = f"{self._run}-{operation.number}"
        if kind is OperationKind.PUT_IF:
            operation.expected = self._last_known_values.get(key)
        response = await self._client.request(url, *self._build_request(operation))
        self._record_response(operation, response)
        return operation, response

    def _build_request(self, operation: Operation) -> tuple[str, dict[str, Any]]:
        key = {"pk": {"S": operation.pk}, "sk": {"S": SORT_KEY}}
        parameters: dict[str, Any] = {"TableName": self._traffic.table}
        if operation.kind in (OperationKind.READ, OperationKind.EVENTUAL_READ):
            return "GetItem", parameters | {"Key": key, "ConsistentRead": operation.kind is OperationKind.READ}
        # Each write returns the value that it replaced, which shows the checker the order of the writes.
        parameters |= {"ReturnValues": "ALL_OLD"}
        if operation.kind is OperationKind.DELETE:
            return "DeleteItem", parameters | {"Key": key}
        value = operation.value or ""
        parameters |= {"Item": {**key, "v": {"S": value}, "padding": {"S": padding_for(value)}}}
        if operation.kind is OperationKind.PUT_IF:
            parameters |= {"ReturnValuesOnConditionCheckFailure": "ALL_OLD", **_condition(operation.expected)}
        return "PutItem", parameters

    def _record_response(self, operation: Operation, response: StoreResponse) -> None:
        operation.returned_at, operation.reason = response.at, response.reason
        if response.partition is not None:
            self.partitions.add(response.partition)
        if response.status == 200:
            operation.outcome = OperationOutcome.OK
            item = response.body.get("Item" if operation.kind not in WRITES else "Attributes")
        elif response.error == "ConditionalCheckFailedException":
            operation.outcome, item = OperationOutcome.CONDITION_FALSE, response.body.get("Item")
        else:
            certainly_not_applied = not response.sent or response.error in _REJECTION_ERRORS
            operation.outcome = OperationOutcome.FAILED if certainly_not_applied else OperationOutcome.UNKNOWN
            return
        operation.seen = {SORT_KEY: _value_of(item)}
        if operation.kind is not OperationKind.EVENTUAL_READ:
            written = operation.kind in WRITES and operation.outcome is OperationOutcome.OK
            self._last_known_values[operation.pk] = operation.value if written else operation.seen[SORT_KEY]
        if operation.kind in WRITES and operation.outcome is OperationOutcome.OK and response.partition is not None:
            self.successes.append((response.partition, response.at))

    # --- after the traffic has stopped ----------------------------------------------------------------------------

    async def read_back(self) -> tuple[list[str], list[str]]:
        """Read every key with a strong read, and with an eventual read in each zone.

        Return the keys that could not be read, and a description of each key whose replicas differ.
        """
        semaphore = asyncio.Semaphore(READ_BACK_CONCURRENCY)

        async def read_key(key: str) -> tuple[bool, str | None]:
            async with semaphore:
                return await self._read_back_one(key)

        results = await asyncio.gather(*(read_key(key) for key in self.keys))
        unreadable_keys = [key for key, (is_readable, _) in zip(self.keys, results, strict=True) if not is_readable]
        differences = [difference for _, difference in results if difference]
        return unreadable_keys, differences

    async def _read_back_one(self, key: str) -> tuple[bool, str | None]:
        """Reread one key until all replicas match the leader or time runs out; return (readable, difference)."""
        deadline = time.monotonic() + READ_BACK_TIMEOUT_SECONDS
        while True:
            strong, _ = await self._send(OperationKind.READ, key, next(self._urls))
            copies = [await self._send(OperationKind.EVENTUAL_READ, key, urls[0]) for urls in self._routers.values()]
            is_readable = strong.outcome is OperationOutcome.OK
            answered = is_readable and all(read.outcome is OperationOutcome.OK for read, _ in copies)
            differing_values = {
                response.replica: read.seen.get(SORT_KEY) for read, response in copies if read.seen != strong.seen
            }
            if answered and not differing_values:
                return True, None
            if time.monotonic() > deadline:
                if not is_readable:
                    return False, None
                shown = ", ".join(
                    f"{replica} shows {value or 'nothing'}" for replica, value in differing_values.items()
                )
                difference = f"{key}: the leader shows {strong.seen.get(SORT_KEY) or 'nothing'}, {shown}"
                return True, difference
            await asyncio.sleep(0.5)

    async def delete_items(self) -> None:
        """Delete the items that the drill wrote, ignoring failures."""
        for key in self.keys:
            parameters = {"TableName": self._traffic.table, "Key": {"pk": {"S": key}, "sk": {"S": SORT_KEY}}}
            await self._client.request(next(self._urls), "DeleteItem", parameters)


def _condition(expected: str | None) -> dict[str, Any]:
    if expected is None:
        return {"ConditionExpression": "attribute_not_exists(pk)"}
    return {"ConditionExpression": "v = :expected", "ExpressionAttributeValues": {":expected": {"S": expected}}}


def _value_of(item: dict[str, Any] | None) -> str | None:
    """Return the item's value, marked as damaged if its padding does not match, so that it equals no written value."""
    if not item:
        return None
    value = str(item.get("v", {}).get("S"))
    return value if item.get("padding", {}).get("S") == padding_for(value) else f"damaged {value}"
