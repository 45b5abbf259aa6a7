"""Simulated clients of the store, which send one random read or write at a time to a request router (shell).

Each operation and its outcome is recorded in a history, which the consistency checkers examine after the run.
"""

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
from fivenines.practice.checkers.history import WRITES, History, Operation, OperationKind, OperationOutcome
from fivenines.practice.simulated_store.trace import Trace

SLOTS = ("a", "b")
"""The two sort keys that clients use under every partition key."""
DEFINITE_FAILURES = frozenset({ErrorKind.NO_LEADER, ErrorKind.THROTTLED, ErrorKind.DISK_FULL, ErrorKind.NO_SUCH_TABLE})
"""Errors which guarantee that a write was not applied. After any other error, its outcome is unknown."""


class RouterAccess(Protocol):
    """The part of a simulated region that clients use."""

    def router(self, zone: str) -> RouterBack | None:
        """Return a router of the zone, or None if the zone is down."""
        ...

    async def run_in_zone(self, zone: str, work: Coroutine[Any, Any, Any]) -> Any:
        """Await ``work`` as part of the zone's process; raise ConnectionError if the zone goes down meanwhile."""
        ...


@dataclass(frozen=True, slots=True)
class TrafficProfile:
    """The clients' traffic mix. ``weights`` are by operation kind; ``gap_seconds`` is a client's mean pause."""

    clients: int
    keys: int
    gap_seconds: float
    weights: tuple[tuple[OperationKind, float], ...]


class SimulatedClient:
    """A client that sends one operation at a time. ``zones`` are the zones that it may use, its own first."""

    def __init__(
        self,
        name: str,
        *,
        region: RouterAccess,
        zones: tuple[str, ...],
        table: str,
        profile: TrafficProfile,
        history: History,
        rng: random.Random,
        trace: Trace,
    ) -> None:
        self.name = name
        self._region, self._zones, self._table, self._profile = region, zones, table, profile
        self._history, self._rng, self._trace = history, rng, trace
        self._last_known_values: dict[tuple[str, str], str | None] = {}
        self._kinds = [kind for kind, _ in profile.weights]
        self._weights = [weight for _, weight in profile.weights]
        self._keys = [f"k{number}" for number in range(profile.keys)]

    async def run(self, until: float) -> None:
        """Send random operations at random intervals until the virtual time ``until``."""
        loop = asyncio.get_running_loop()
        while True:
            pause = self._rng.expovariate(1.0 / self._profile.gap_seconds)
            if loop.time() + pause >= until:
                return
            await asyncio.sleep(pause)
            kind = self._rng.choices(self._kinds, self._weights)[0]
            await self.perform(kind, self._rng.choice(self._keys), self._rng.choice(SLOTS), self._pick_zone())

    def _pick_zone(self) -> str:
        return self._zones[0] if self._rng.random() < 0.7 else self._rng.choice(self._zones)

    async def perform(self, kind: OperationKind, pk: str, sk: str, zone: str) -> Operation:
        """Perform one operation through a router of ``zone``, record it in the history, and return it."""
        loop = asyncio.get_running_loop()
        operation = self._history.begin(self.name, kind, pk=pk, sk=sk, at=loop.time())
        if kind in (OperationKind.PUT, OperationKind.PUT_IF):
            operation.value = f"v{operation.number}"
        if kind is OperationKind.PUT_IF:
            operation.expected = self._last_known_values.get((pk, sk))
        await self._attempt(operation, zone)
        operation.returned_at = loop.time()
        for sort_key, value in operation.seen.items():
            self._last_known_values[pk, sort_key] = value
        if operation.outcome is OperationOutcome.OK and kind in WRITES:
            self._last_known_values[pk, sk] = operation.value
        self._trace.note(loop.time(), "client", str(operation))
        return operation

    async def _attempt(self, operation: Operation, zone: str) -> None:
        router = self._region.router(zone)
        if router is None:
            operation.outcome, operation.reason = OperationOutcome.FAILED, "zone is down "
            return
        try:
            await self._region.run_in_zone(zone, _HANDLERS[operation.kind](router, self._table, operation))
            operation.outcome = OperationOutcome.OK
        except ConditionFailed as failed:
            operation.outcome = OperationOutcome.CONDITION_FALSE
            operation.seen[operation.sk] = _value(failed.item)
        except StoreError as error:
            certain = operation.kind not in WRITES or error.kind in DEFINITE_FAILURES
            operation.outcome = OperationOutcome.FAILED if certain else OperationOutcome.UNKNOWN
            operation.reason = f"{error.kind} "
        except (ConnectionError, InvalidWrite) as error:
            operation.outcome = OperationOutcome.UNKNOWN if operation.kind in WRITES else OperationOutcome.FAILED
            operation.reason = f"{error} "


# --- requests to a router -----------------------------------------------------------------------------------------


async def _table_of(router: RouterBack, name: str) -> Table:
    table = await router.table(name)
    if table is None:
        raise StoreError(ErrorKind.NO_SUCH_TABLE)
    return table


ResultCallback = Callable[[Any], None]


async def _try_fast_path(begin: Callable[[ResultCallback], None]) -> Any:
    """Call a router's callback-based fast path, as its HTTP server does; return None if the slow path is needed."""
    future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
    begin(lambda value: None if future.done() else future.set_result(value))
    result = await future
    if isinstance(result, StoreError):
        raise result
    return result


async def _put(router: RouterBack, name: str, operation: Operation) -> None:
    """Put an item. About half of the puts try the fast path first. Only the slow path returns the previous value."""
    table = await _table_of(router, name)
    item = {"pk": {"S": operation.pk}, "sk": {"S": operation.sk}, "v": {"S": operation.value}}
    done = operation.number % 2 == 0 and await _try_fast_path(
        lambda then: router.begin_put(table, _item_key(operation), item, then=then)
    )
    if not done:
        await _write(router, name, operation)


async def _write(router: RouterBack, name: str, operation: Operation) -> None:
    table = await _table_of(router, name)
    key = {"pk": {"S": operation.pk}, "sk": {"S": operation.sk}}
    parameters: dict[str, Any] = {"TableName": name}
    if operation.kind is OperationKind.DELETE:
        request = WriteRequest(operation="DeleteItem", parameters={**parameters, "Key": key})
    else:
        parameters["Item"] = {**key, "v": {"S": operation.value}}
        if operation.kind is OperationKind.PUT_IF:
            parameters |= _condition(operation.expected)
        request = WriteRequest(operation="PutItem", parameters=parameters)
    response = await router.write(table, _item_key(operation), request)
    operation.seen[operation.sk] = _value(response.result.old)


def _condition(expected: str | None) -> dict[str, Any]:
    if expected is None:
        return {"ConditionExpression": "attribute_not_exists(pk)"}
    return {"ConditionExpression": "v = :v", "ExpressionAttributeValues": {":v": {"S": expected}}}


async def _read(router: RouterBack, name: str, operation: Operation) -> None:
    table = await _table_of(router, name)
    strong = operation.kind is OperationKind.READ
    key = _item_key(operation)
    response = await _try_fast_path(lambda then: router.begin_read(table, key, strong=strong, then=then))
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


def _item_key(operation: Operation) -> ItemKey:
    return ItemKey(operation.pk.encode(), operation.sk.encode())


def _value(item: Item | None) -> str | None:
    return None if item is None else str(item["v"]["S"])


_HANDLERS: dict[OperationKind, Callable[[RouterBack, str, Operation], Coroutine[Any, Any, None]]] = {
    OperationKind.PUT: _put,
    OperationKind.PUT_IF: _write,
    OperationKind.DELETE: _write,
    OperationKind.READ: _read,
    OperationKind.EVENTUAL_READ: _read,
    OperationKind.RANGE: _range,
}
