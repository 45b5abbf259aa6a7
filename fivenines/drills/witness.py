"""The workload of a power-off drill: write and read unique values, record the history, read everything back (shell).

``durability`` checks the recorded history afterwards.
"""

import asyncio
import hashlib
import itertools
import random
import time
from collections.abc import Mapping
from typing import Any

from fivenines.drills.durability import SLOT
from fivenines.drills.ground import Customer
from fivenines.drills.scenario import DrillTraffic
from fivenines.drills.witness_client import Answer
from fivenines.simulation.checkers.history import WRITES, History, Kind, Operation, Outcome

MIX = (
    (0.34, Kind.PUT),
    (0.50, Kind.PUT_IF),
    (0.56, Kind.DELETE),
    (0.86, Kind.READ),
    (1.00, Kind.EVENTUAL_READ),
)
"""The cumulative probability of each kind of operation."""
HOT_SHARE, HOT_KEYS = 0.3, 8
"""A few hot keys get a large fraction of the operations, so that operations on them overlap."""
MAX_IN_FLIGHT = 400
READ_BACK_PATIENCE_SECONDS = 30.0
READ_BACK_AT_ONCE = 8
_REFUSED = frozenset({"ProvisionedThroughputExceededException", "ThrottlingException", "ValidationException"})
"""Errors which guarantee that nothing was written."""


def padded(value: str) -> str:
    """Return 64 to 1,024 characters derived from the value. They are stored with it to reveal a corrupted item."""
    digest = hashlib.sha256(value.encode()).hexdigest()
    return digest * (1 + int(digest[0], 16))


class Witness:
    """Sends random reads and writes to the store, and records each with its outcome in ``history``.

    ``routers`` holds the base URLs by zone. ``run`` is an identifier unique to this run, used in keys and values.
    """

    def __init__(
        self,
        client: Customer,
        traffic: DrillTraffic,
        routers: Mapping[str, tuple[str, ...]],
        *,
        run: str,
        seed: int,
    ) -> None:
        self._client, self._traffic, self._run = client, traffic, run
        self._routers = routers
        self._urls = itertools.cycle(url for urls in zip(*routers.values(), strict=True) for url in urls)
        self._random = random.Random(seed)
        self._believed: dict[str, str | None] = {}
        self.history = History()
        self.successes: list[tuple[str, float]] = []
        self.partitions: set[str] = set()
        self.keys = tuple(f"drill-{run}-{number:04}" for number in range(traffic.keys))

    async def work(self, until: asyncio.Event) -> None:
        """Send requests at a fixed rate, however slow the store is, until the event is set; await the responses."""
        started, sent = time.monotonic(), 0
        async with asyncio.TaskGroup() as group:
            in_flight: set[asyncio.Task[None]] = set()
            while not until.is_set():
                due = int((time.monotonic() - started) * self._traffic.rate)
                for _ in range(min(due - sent, MAX_IN_FLIGHT - len(in_flight))):
                    task = group.create_task(self._one())
                    in_flight.add(task)
                    task.add_done_callback(in_flight.discard)
                sent = due
                await asyncio.sleep(0.02)

    async def _one(self) -> None:
        draw = self._random.random()
        kind = next(kind for limit, kind in MIX if draw < limit)
        hot = self._random.random() < HOT_SHARE
        key = self.keys[self._random.randrange(min(HOT_KEYS, len(self.keys)) if hot else len(self.keys))]
        await self._ask(kind, key, next(self._urls))

    async def _ask(self, kind: Kind, key: str, url: str) -> tuple[Operation, Answer]:
        operation = self.history.call("witness", kind, pk=key, sk=SLOT, at=time.monotonic())
        if kind in (Kind.PUT, Kind.PUT_IF):
            operation.value = f"{self._run}-{operation.number}"
        if kind is Kind.PUT_IF:
            operation.expected = self._believed.get(key)
        response = await self._client.ask(url, *self._question(operation))
        self._conclude(operation, response)
        return operation, response

    def _question(self, operation: Operation) -> tuple[str, dict[str, Any]]:
        key = {"pk": {"S": operation.pk}, "sk": {"S": SLOT}}
        parameters: dict[str, Any] = {"TableName": self._traffic.table}
        if operation.kind in (Kind.READ, Kind.EVENTUAL_READ):
            return "GetItem", parameters | {"Key": key, "ConsistentRead": operation.kind is Kind.READ}
        parameters |= {"ReturnValues": "ALL_OLD"}
        if operation.kind is Kind.DELETE:
            return "DeleteItem", parameters | {"Key": key}
        value = operation.value or ""
        parameters |= {"Item": {**key, "v": {"S": value}, "padding": {"S": padded(value)}}}
        if operation.kind is Kind.PUT_IF:
            parameters |= {"ReturnValuesOnConditionCheckFailure": "ALL_OLD", **_condition(operation.expected)}
        return "PutItem", parameters

    def _conclude(self, operation: Operation, answer: Answer) -> None:
        operation.returned_at, operation.reason = answer.at, answer.reason
        if answer.partition is not None:
            self.partitions.add(answer.partition)
        if answer.status == 200:
            operation.outcome = Outcome.OK
            item = answer.body.get("Item" if operation.kind not in WRITES else "Attributes")
        elif answer.error == "ConditionalCheckFailedException":
            operation.outcome, item = Outcome.CONDITION_FALSE, answer.body.get("Item")
        else:
            certainly_not_applied = not answer.sent or answer.error in _REFUSED
            operation.outcome = Outcome.FAILED if certainly_not_applied else Outcome.UNKNOWN
            return
        operation.seen = {SLOT: _value_of(item)}
        if operation.kind is not Kind.EVENTUAL_READ:
            written = operation.kind in WRITES and operation.outcome is Outcome.OK
            self._believed[operation.pk] = operation.value if written else operation.seen[SLOT]
        if operation.kind in WRITES and operation.outcome is Outcome.OK and answer.partition is not None:
            self.successes.append((answer.partition, answer.at))

    # --- after the traffic has stopped ----------------------------------------------------------------------------

    async def read_back(self) -> tuple[list[str], list[str]]:
        """Read every key with a strong read, and with an eventual read in each zone.

        Return the keys that could not be read, and a description of each key whose replicas differ.
        """
        semaphore = asyncio.Semaphore(READ_BACK_AT_ONCE)

        async def read_key(key: str) -> tuple[bool, str | None]:
            async with semaphore:
                return await self._read_back_one(key)

        results = await asyncio.gather(*(read_key(key) for key in self.keys))
        return [k for k, (ok, _) in zip(self.keys, results, strict=True) if not ok], [
            difference for _, difference in results if difference
        ]

    async def _read_back_one(self, key: str) -> tuple[bool, str | None]:
        """Reread one key until all replicas match the leader or time runs out; return (readable, difference)."""
        deadline = time.monotonic() + READ_BACK_PATIENCE_SECONDS
        while True:
            strong, _ = await self._ask(Kind.READ, key, next(self._urls))
            copies = [await self._ask(Kind.EVENTUAL_READ, key, urls[0]) for urls in self._routers.values()]
            answered = strong.outcome is Outcome.OK and all(o.outcome is Outcome.OK for o, _ in copies)
            differ = {a.replica: o.seen.get(SLOT) for o, a in copies if o.seen != strong.seen}
            if answered and not differ:
                return True, None
            if time.monotonic() > deadline:
                shown = ", ".join(f"{replica} shows {value or 'nothing'}" for replica, value in differ.items())
                difference = f"{key}: the leader shows {strong.seen.get(SLOT) or 'nothing'}, {shown}"
                return strong.outcome is Outcome.OK, difference if strong.outcome is Outcome.OK else None
            await asyncio.sleep(0.5)

    async def clean(self) -> None:
        """Delete the items that the drill wrote, ignoring failures."""
        for key in self.keys:
            parameters = {"TableName": self._traffic.table, "Key": {"pk": {"S": key}, "sk": {"S": SLOT}}}
            await self._client.ask(next(self._urls), "DeleteItem", parameters)


def _condition(expected: str | None) -> dict[str, Any]:
    if expected is None:
        return {"ConditionExpression": "attribute_not_exists(pk)"}
    return {"ConditionExpression": "v = :expected", "ExpressionAttributeValues": {":expected": {"S": expected}}}


def _value_of(item: dict[str, Any] | None) -> str | None:
    """Return the item's value, marked as damaged if its padding does not match, so that it equals no written value."""
    if not item:
        return None
    value = str(item.get("v", {}).get("S"))
    return value if item.get("padding", {}).get("S") == padded(value) else f"damaged {value}"
