"""The contract that every transport from a canary to a ledger must meet."""

import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from canary.reporting.backlog import BoundBatch
from canary.reporting.transport import SendResult
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import Batch, encode
from tests.canary.reporting.ledger_counts import holds
from tests.canary.reporting.transports import WAYS, TransportRig, transport_rig
from tests.collector.samples import Client, make_batch

pytestmark = pytest.mark.peer("nats-server")


@pytest.fixture(params=WAYS)
async def one(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[TransportRig]:
    async with transport_rig(request.param, tmp_path) as found:
        yield found


async def unobserved(client: Client) -> list[tuple[str, int]]:
    """Reason and count of what is not observed."""
    now = time.time()
    status, rows = await client.get("/v1/unobserved", params={"start": f"{now - 1e6:.0f}", "end": f"{now + 1000:.0f}"})
    assert status == 200
    return sorted((row["reason"], row["count"]) for row in rows)


async def test_an_accepted_batch_is_in_the_ledger(one: TransportRig) -> None:
    """Three attempts are three attempts, whole failures included."""
    async with one.collector() as client:
        assert await one.offer(make_batch(1)) is SendResult.TAKEN
        await holds(client, 3)
        (row,) = await client.rows()
        assert row.counts == {Outcome.SUCCESS: 2, Outcome.UNREACHABLE: 1}


async def test_a_repeated_batch_is_accepted_and_changes_nothing(one: TransportRig) -> None:
    """Its identity is host, boot and number, however often it comes, also after the ledger was closed meanwhile."""
    batch = make_batch(1)
    async with one.collector() as client:
        for _ in range(3):
            assert await one.offer(batch) is SendResult.TAKEN
        await holds(client, 3)
    async with one.collector() as client:
        assert await one.offer(batch) is SendResult.TAKEN
        assert await one.offer(make_batch(2)) is SendResult.TAKEN
        await holds(client, 6)


async def test_numbers_may_come_in_any_order(one: TransportRig) -> None:
    """A batch that waited for long is still counted."""
    async with one.collector() as client:
        for sequence in (3, 1, 2):
            assert await one.offer(make_batch(sequence)) is SendResult.TAKEN
        await holds(client, 9)


async def test_two_boots_of_a_host_have_their_own_numbers(one: TransportRig) -> None:
    async with one.collector() as client:
        for boot in ("b1", "b2", "b2.1"):
            assert await one.offer(make_batch(1, boot=boot)) is SendResult.TAKEN
        await holds(client, 9)


async def test_an_offer_fails_while_nothing_listens_and_succeeds_later(one: TransportRig) -> None:
    """The canary learns of the failure within seconds, and nothing is left half sent."""
    if one.nats is not None:
        await one.nats.kill()
    batch = make_batch(1)
    bound = BoundBatch(one.transport.name, batch, encode(batch))
    assert await one.transport.offer(bound) is SendResult.NOT_TAKEN
    assert await one.transport.probe() is False
    if one.nats is not None:
        await one.nats.start()
    async with one.collector() as client:
        assert await one.offer(batch) is SendResult.TAKEN
        assert await one.transport.probe() is True
        await holds(client, 3)


async def test_an_implausible_batch_is_reported_as_unobserved(one: TransportRig) -> None:
    """Readings from next week are rejected, but their number is kept.

    Over HTTP the canary reports it, and over the stream the collector does.
    """
    future = make_batch(1, at=time.time() + 7 * 86400)
    async with one.collector() as client:
        if one.nats is None:
            assert await one.offer(future) is SendResult.REFUSED
            return
        assert await one.offer(future) is SendResult.TAKEN
        assert await one.offer(make_batch(2)) is SendResult.TAKEN
        await holds(client, 3)
        assert await unobserved(client) == [("refused_from_the_future", 3)]


async def test_an_invalid_message_is_counted_and_blocks_nothing(one: TransportRig) -> None:

    async def post(body: bytes, sequence: int) -> SendResult:
        batch: Batch = make_batch(sequence)
        return await one.transport.offer(BoundBatch(one.transport.name, batch, body))

    async with one.collector() as client:
        assert await one.offer(make_batch(1)) is SendResult.TAKEN
        assert await post(b'{"host": 7}', 2) in (SendResult.REFUSED, SendResult.TAKEN)
        assert await one.offer(make_batch(3)) is SendResult.TAKEN
        await holds(client, 6)
        _, page = await client.get("/metrics")
        assert 'collector_batches_total{result="refused"} 1.0' in page
