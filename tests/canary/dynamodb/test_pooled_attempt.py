"""Attempts over pooled connections: when they are used, and that they match ordinary attempts."""

import asyncio
from collections.abc import Callable

from canary.client.faults import Fault
from canary.dynamodb.pooled_attempt import PooledAttempt, prepare_attempt
from fivenines_core.wire.categories import Connection, Phase
from tests.canary.client.attempt_bench import Bench, bench


async def finished_attempt(
    world: Bench, *, seconds: float = 2.0, meanwhile: Callable[[], None] = lambda: None
) -> PooledAttempt:
    """A pooled attempt that has started and come to its end."""
    over = asyncio.Event()
    pooled = prepare_attempt(world.client, world.request(Connection.POOLED, seconds=seconds), over.set)
    assert pooled is not None
    assert pooled.start()
    meanwhile()
    await asyncio.wait_for(over.wait(), 5)
    return pooled


async def test_a_pooled_attempt_records_the_same_data_as_any_other() -> None:
    """Status, headers, body, address and time; the connection is there for the next one."""
    async with bench() as world:
        first = await world.ask(Connection.POOLED)
        trace = (await finished_attempt(world)).trace("mine")
        assert (trace.verdict, trace.status, trace.headers, trace.body) == (None, 200, first.headers, first.body)
        assert (trace.address, trace.phase, trace.call_id) == (first.address, Phase.HTTP, "mine")
        assert (trace.http_ms or 0) > 0
        await finished_attempt(world)
        assert world.store.connections == 1


async def test_a_pooled_attempt_fails_with_the_same_reasons_as_any_other() -> None:
    """A deadline, and a peer that hangs up; neither connection is used again."""
    async with bench() as world:
        await world.ask(Connection.POOLED)
        world.store.mode = "hang"
        late = (await finished_attempt(world, seconds=0.05)).trace("mine")
        assert late.verdict is not None
        assert (late.verdict.reason, late.verdict.phase) == ("deadline", Phase.WAIT)
        world.store.mode = "ok"
        await world.ask(Connection.POOLED)
        world.store.mode = "cut"
        cut = (await finished_attempt(world)).trace("mine")
        assert cut.verdict is not None
        assert cut.verdict.reason in {"connection_closed", "connection_reset"}
        pooled = prepare_attempt(world.client, world.request(Connection.POOLED), lambda: None)
        assert pooled is not None
        assert not pooled.start(), "no connection is open"


async def test_an_attempt_that_needs_more_than_one_message_is_not_prepared() -> None:
    """Before the addresses are known, on fresh connections, under a fault, and when it is too late, nothing is started."""
    async with bench() as world:
        assert prepare_attempt(world.client, world.request(Connection.POOLED), lambda: None) is None
        await world.ask(Connection.POOLED)
        assert prepare_attempt(world.client, world.request(Connection.FRESH), lambda: None) is None
        late = prepare_attempt(world.client, world.request(Connection.POOLED, seconds=0.0), lambda: None)
        faulty = prepare_attempt(world.client, world.request(Connection.POOLED), lambda: None)
        assert late is not None
        assert faulty is not None
        await asyncio.sleep(0.05)
        assert not late.start()
        world.faults["f"] = Fault(kind="canary_sick", canary="az1-canary-1")  # type: ignore[call-arg]
        assert not faulty.start()
