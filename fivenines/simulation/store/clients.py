"""Simulated clients that send one operation at a time to a router, and record each in the history (shell)."""

import asyncio
import random
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any, Protocol

from cluster.contract.store import (
    Bounds,
    ConditionFailed,
    ErrorKind,
    InvalidWrite,
    Item,
    ItemKey,
    StoreError,
    Table,
    WriteRequest,
)
from cluster.routing.router import RouterBack
from fivenines.simulation.checkers.history import WRITES, History, Kind, Operation, Outcome
from fivenines.simulation.store.trace import Trace

SLOTS = ("a", "b")
"""The sort keys of every partition key."""
CERTAINLY_NOT = frozenset({ErrorKind.NO_LEADER, ErrorKind.THROTTLED, ErrorKind.DISK_FULL, ErrorKind.NO_SUCH_TABLE})
"""Errors which guarantee that a write was not applied. After any other error, its outcome is unknown."""


class Region(Protocol):
    """The part of a simulated region that clients use."""

    def router(self, zone: str) -> RouterBack | None:
        """Return a router of the zone, or None if the zone is down."""
        ...

    async def through(self, zone: str, work: Coroutine[Any, Any, Any]) -> Any:
        """Await ``work`` as part of the zone's process; raise ConnectionError if the zone goes down meanwhile."""
        ...


@dataclass(frozen=True, slots=True)
class Habits:
    """The clients' traffic mix. ``weights`` are by operation kind; ``gap_seconds`` is a client's mean pause."""

    clients: int
    keys: int
    gap_seconds: float
    weights: tuple[tuple[Kind, float], ...]


class Client:
    """A client that sends one operation at a time. ``zones`` are the zones that it may use, its own first."""

    def __init__(
        self,
        name: str,
        *,
        region: Region,
        zones: tuple[str, ...],
        table: str,
        habits: Habits,
        history: History,
        draw: random.Random,
        trace: Trace,
    ) -> None:
        self.name = name
        self._region, self._zones, self._table, self._habits = region, zones, table, habits
        self._history, self._draw, self._trace = history, draw, trace
        self._believed: dict[tuple[str, str], str | None] = {}
        self._kinds = [kind for kind, _ in habits.weights]
        self._weights = [weight for _, weight in habits.weights]
        self._keys = [f"k{number}" for number in range(habits.keys)]

    async def run(self, until: float) -> None:
        """Send random operations at random intervals until the virtual time ``until``."""
        loop = asyncio.get_running_loop()
        while True:
            pause = self._draw.expovariate(1.0 / self._habits.gap_seconds)
            if loop.time() + pause >= until:
                return
            await asyncio.sleep(pause)
            kind = self._draw.choices(self._kinds, self._weights)[0]
            await self.ask(kind, self._draw.choice(self._keys), self._draw.choice(SLOTS), self._zone())

    def _zone(self) -> str:
        return self._zones[0] if self._draw.random() < 0.7 else self._draw.choice(self._zones)

    async def ask(self, kind: Kind, pk: str, sk: str, zone: str) -> Operation:
        """Perform one operation through a router of ``zone``, record it in the history, and return it."""
        loop = asyncio.get_running_loop()
        operation = self._history.call(self.name, kind, pk=pk, sk=sk, at=loop.time())
        if kind in (Kind.PUT, Kind.PUT_IF):
            operation.value = f"v{operation.number}"
        if kind is Kind.PUT_IF:
            operation.expected = self._believed.get((pk, sk))
        await self._attempt(operation, zone)
        operation.returned_at = loop.time()
        for slot, value in operation.seen.items():
            self._believed[pk, slot] = value
        if operation.outcome is Outcome.OK and kind in WRITES:
            self._believed[pk, sk] = operation.value
        self._trace.note(loop.time(), "client", str(operation))
        return operation

    async def _attempt(self, operation: Operation, zone: str) -> None:
        router = self._region.router(zone)
        if router is None:
            operation.outcome, operation.reason = Outcome.FAILED, "zone is down "
            return
        try:
            await self._region.through(zone, _ASK[operation.kind](router, self._table, operation))
            operation.outcome = Outcome.OK
        except ConditionFailed as failed:
            operation.outcome = Outcome.CONDITION_FALSE
            operation.seen[operation.sk] = _value(failed.item)
        except StoreError as error:
            certain = operation.kind not in WRITES or error.kind in CERTAINLY_NOT
            operation.outcome = Outcome.FAILED if certain else Outcome.UNKNOWN
            operation.reason = f"{error.kind} "
        except (ConnectionError, InvalidWrite) as error:
            operation.outcome = Outcome.UNKNOWN if operation.kind in WRITES else Outcome.FAILED
            operation.reason = f"{error} "


# --- requests to a router -----------------------------------------------------------------------------------------


async def _table_of(router: RouterBack, name: str) -> Table:
    table = await router.table(name)
    if table is None:
        raise StoreError(ErrorKind.NO_SUCH_TABLE)
    return table


Heard = Callable[[Any], None]


async def _shortly(begin: Callable[[Heard], None]) -> Any:
    """Call a router's callback-based fast path, as its HTTP front does. None means that the slow path is needed."""
    future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
    begin(lambda value: None if future.done() else future.set_result(value))
    result = await future
    if isinstance(result, StoreError):
        raise result
    return result


async def _put(router: RouterBack, name: str, operation: Operation) -> None:
    """Put an item. Every second put takes the slow path, which also returns the previous value."""
    table = await _table_of(router, name)
    item = {"pk": {"S": operation.pk}, "sk": {"S": operation.sk}, "v": {"S": operation.value}}
    done = operation.number % 2 == 0 and await _shortly(
        lambda then: router.begin_put(table, _place(operation), item, then=then)
    )
    if not done:
        await _write(router, name, operation)


async def _write(router: RouterBack, name: str, operation: Operation) -> None:
    table = await _table_of(router, name)
    key = {"pk": {"S": operation.pk}, "sk": {"S": operation.sk}}
    parameters: dict[str, Any] = {"TableName": name}
    if operation.kind is Kind.DELETE:
        request = WriteRequest(operation="DeleteItem", parameters={**parameters, "Key": key})
    else:
        parameters["Item"] = {**key, "v": {"S": operation.value}}
        if operation.kind is Kind.PUT_IF:
            parameters |= _condition(operation.expected)
        request = WriteRequest(operation="PutItem", parameters=parameters)
    response = await router.write(table, _place(operation), request)
    operation.seen[operation.sk] = _value(response.result.old)


def _condition(expected: str | None) -> dict[str, Any]:
    if expected is None:
        return {"ConditionExpression": "attribute_not_exists(pk)"}
    return {"ConditionExpression": "v = :v", "ExpressionAttributeValues": {":v": {"S": expected}}}


async def _read(router: RouterBack, name: str, operation: Operation) -> None:
    table = await _table_of(router, name)
    strong, key = operation.kind is Kind.READ, _place(operation)
    response = await _shortly(lambda then: router.begin_read(table, key, strong=strong, then=then))
    if response is None:
        response = await router.read(table, key, strong=strong)
    operation.seen[operation.sk] = _value(response.item)


async def _range(router: RouterBack, name: str, operation: Operation) -> None:
    table = await _table_of(router, name)
    response = await router.range(
        table, operation.pk.encode(), Bounds(), strong=True, forward=True, limit=None, after=None
    )
    values = {item["sk"]["S"]: _value(item) for item in response.items}
    operation.seen.update({slot: values.get(slot) for slot in SLOTS})


def _place(operation: Operation) -> ItemKey:
    return ItemKey(operation.pk.encode(), operation.sk.encode())


def _value(item: Item | None) -> str | None:
    return None if item is None else str(item["v"]["S"])


_ASK: dict[Kind, Callable[[RouterBack, str, Operation], Coroutine[Any, Any, None]]] = {
    Kind.PUT: _put,
    Kind.PUT_IF: _write,
    Kind.DELETE: _write,
    Kind.READ: _read,
    Kind.EVENTUAL_READ: _read,
    Kind.RANGE: _range,
}
