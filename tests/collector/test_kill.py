"""kill -9 at any moment: nothing acknowledged is lost, nothing is counted twice."""

import asyncio
import contextlib
import random
from collections.abc import Callable

import aiohttp
import pytest

from collector.config import CollectorConfig
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import decode_feed
from tests.collector.child_process import process
from tests.collector.samples import Client, make_batch

HOSTS = tuple(f"az{zone}-canary-{n}" for zone in (1, 2, 3) for n in (1, 2))


class Sender:
    """A host that numbers its batches, and sends one again until it is acknowledged, as canaries do."""

    def __init__(self, host: str) -> None:
        self.host = host
        self.sequence = 1
        self.acknowledged = 0
        self.repeated = 0

    async def send(self, client: Client, stop: asyncio.Event) -> None:
        """Send until stopped, or until the collector is dead."""
        with contextlib.suppress(aiohttp.ClientError, OSError):
            while not stop.is_set():
                status, answer = await client.post(make_batch(self.sequence, host=self.host))
                assert status == 200
                self.repeated += answer["status"] == "duplicate"
                self.acknowledged += 1
                self.sequence += 1


@pytest.mark.proof(part="kills", ci=True)
@pytest.mark.end_to_end
async def test_kill_9_under_load_loses_nothing_and_counts_nothing_twice(
    config_of: Callable[..., CollectorConfig],
) -> None:
    """Six hosts send as fast as they can through six kills.

    Feed and ledger then hold each acknowledged batch exactly once.
    """
    config, rng = config_of(), random.Random(9)
    senders = [Sender(host) for host in HOSTS]
    for life in range(1, 7):
        async with process(config) as child, aiohttp.ClientSession() as session:
            client, stop = Client(config, session), asyncio.Event()
            sending = [asyncio.create_task(sender.send(client, stop)) for sender in senders]
            async with asyncio.timeout(120):
                while sum(sender.acknowledged for sender in senders) <= 20 * life:
                    await asyncio.sleep(0.01)
            await asyncio.sleep(rng.uniform(0.1, 0.4))
            child.kill()
            await asyncio.gather(*sending)
    async with process(config), aiohttp.ClientSession() as session:
        client = Client(config, session)
        await check(client, senders)


async def check(client: Client, senders: list[Sender]) -> None:
    """Compare feed and ledger with the acknowledgements. A batch in flight at a kill may be there once without one."""
    seen: dict[str, int] = {}
    cursor, times = 0, []
    while entries := decode_feed(await feed(client, cursor)):
        for entry in entries:
            assert entry.cursor > cursor
            cursor = entry.cursor
            times.append(entry.received_at)
            seen[entry.host] = seen.get(entry.host, 0) + 1
    assert times == sorted(times)
    assert sum(s.acknowledged for s in senders) > 100
    for sender in senders:
        assert 0 <= seen[sender.host] - sender.acknowledged <= 1
    counted: dict[str, int] = {}
    for row in await client.rows(by="host"):
        counted[row.series.host] = counted.get(row.series.host, 0) + row.counts[Outcome.SUCCESS]
    assert counted == {host: 2 * batches for host, batches in seen.items()}


async def feed(client: Client, after: int) -> bytes:
    async with client.session.get(f"{client.base}/v1/feed?after={after}&limit=1000") as answer:
        return await answer.read()
