"""One contract for the transport, kept by real sockets and by the simulated network alike."""

import asyncio
import contextlib
import dataclasses
import random

import pytest

from cluster.config import ClusterConfig
from cluster.config.topology import Address, build
from cluster.contract.messages import ItemIs, ReadItem, Refused, RoutesChanged
from cluster.contract.store import ErrorKind, ItemKey
from cluster.transport.connections import Connections
from cluster.transport.hub import Hub, NoAnswer, Unreachable
from fivenines.practice.simulated_store.network import SimulatedNetwork
from fivenines.practice.simulated_store.trace import Trace
from tests.cluster.small_region import WORKER
from tests.timing import stopwatch
from tests.virtual_time import run_virtually

QUESTION = ReadItem("t/0", ItemKey(b"a"), True)
HERE, THERE = "az1-router-1", "az2-node-1"


class RecordingComponent:
    """A component that records its messages, and responds after ``delay``."""

    def __init__(self, delay=0.0):
        self.delay, self.received = delay, []

    def on_message(self, sender, body):
        """Remember it."""
        self.received.append(body)

    async def on_request(self, sender, body, deadline):
        """Respond with the sender's name."""
        await asyncio.sleep(self.delay)
        return ItemIs(sender.encode())


class Pair:
    """Two zones' hubs; ``fall`` ends the second zone's process, ``rise`` starts another."""

    def __init__(self, new_hub):
        self._new_hub = new_hub
        self.here, self.there = new_hub("az1"), new_hub("az2")
        self._tasks = {}

    async def start(self):
        """Connect them."""
        for zone, hub in (("az1", self.here), ("az2", self.there)):
            self._tasks[zone] = asyncio.create_task(hub.run())
        await self.connected()

    async def connected(self):
        """Wait until they are."""
        async with asyncio.timeout(5):
            while not (self.here.connected() and self.there.connected()):
                await asyncio.sleep(0.01)

    async def fall(self):
        """The second zone's process is gone."""
        await self._end("az2")

    async def rise(self):
        """It is back, and knows nothing of what was."""
        self.there = self._new_hub("az2")
        self._tasks["az2"] = asyncio.create_task(self.there.run())

    async def close(self):
        """End both."""
        for zone in list(self._tasks):
            await self._end(zone)

    async def _end(self, zone):
        task = self._tasks.pop(zone)
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


def on_sockets(story, number):
    """Live the story on real connections; ``number`` keeps the addresses of stories apart."""
    topology = build(ClusterConfig(zones=("az1", "az2")), single=False)
    ports = [7500 + 100 * WORKER + 2 * number + i for i in range(2)]
    zones = tuple(
        dataclasses.replace(zone, transport=Address("127.77.2.251", port))
        for zone, port in zip(topology.zones, ports, strict=True)
    )
    topology = dataclasses.replace(topology, zones=zones)
    asyncio.run(_run_story(story, lambda: lambda zone: Hub(topology, zone, carrier=Connections(topology, zone, b""))))


def simulated(story, number):
    """Live it on the simulated network, in virtual time."""
    topology = build(ClusterConfig(zones=("az1", "az2")), single=False)

    def hubs():
        network = SimulatedNetwork(("az1", "az2"), random.Random(number), Trace())
        return lambda zone: Hub(topology, zone, carrier=network.carrier(zone))

    run_virtually(lambda: _run_story(story, hubs))


async def _run_story(story, hubs):
    pair = Pair(hubs())
    await pair.start()
    try:
        await story(pair)
    finally:
        await pair.close()


# --- the contract -------------------------------------------------------------------------------------------------------


async def requests_are_answered(pair):
    """A component gets requests and messages by name."""
    component = RecordingComponent()
    pair.there.attach(THERE, component)
    assert await pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=1) == ItemIs(HERE.encode())
    pair.here.notify(HERE, THERE, RoutesChanged())
    await asyncio.sleep(0.1)
    assert component.received == [RoutesChanged()]


async def absence_is_known_at_once(pair):
    """A request to a missing component fails at once, and is certainly not delivered."""
    for receiver in (THERE, "az1-node-1", "az9-node-1"):
        waited = stopwatch()
        with pytest.raises(Unreachable) as raised:
            await pair.here.ask(HERE, receiver, QUESTION, timeout_seconds=5)
        assert not raised.value.sent
        assert waited() < 0.5


async def requests_time_out(pair):
    """An unanswered request ends at its timeout."""
    pair.there.attach(THERE, RecordingComponent(delay=5))
    with pytest.raises(NoAnswer):
        await pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=0.05)


async def a_component_crashes_during_a_request(pair):
    """Callers learn at once that the outcome is unknown."""
    pair.there.attach(THERE, RecordingComponent(delay=5))
    request = asyncio.create_task(pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=5))
    await asyncio.sleep(0.1)
    pair.there.detach(THERE)
    with pytest.raises(Unreachable) as raised:
        await request
    assert raised.value.sent


async def a_zone_crashes_and_returns(pair):
    """Requests in flight have an unknown outcome, later ones certainly fail, and the zone reconnects by itself."""
    pair.there.attach(THERE, RecordingComponent(delay=5))
    request = asyncio.create_task(pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=5))
    await asyncio.sleep(0.1)
    await pair.fall()
    with pytest.raises(Unreachable) as raised:
        await request
    assert raised.value.sent
    with pytest.raises(Unreachable) as raised:
        await pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=5)
    assert not raised.value.sent
    await pair.rise()
    pair.there.attach(THERE, RecordingComponent())
    await pair.connected()
    assert await pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=1) == ItemIs(HERE.encode())


async def pauses_hold(pair):
    """What is sent to a paused component arrives when it goes on, in order."""
    component = RecordingComponent()
    pair.there.attach(THERE, component)
    pair.there.pause(THERE)
    pair.here.notify(HERE, THERE, RoutesChanged())
    request = asyncio.create_task(pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=5))
    await asyncio.sleep(0.2)
    assert component.received == []
    assert not request.done()
    pair.there.resume(THERE)
    assert await request == ItemIs(HERE.encode())
    assert component.received == [RoutesChanged()]


async def too_many_requests(pair):
    """A component serves a bounded number of requests, and refuses the rest at once."""
    pair.there.attach(THERE, RecordingComponent(delay=0.3))
    asks = [pair.here.ask(HERE, THERE, QUESTION, timeout_seconds=2) for _ in range(5)]
    refused = [answer for answer in await asyncio.gather(*asks) if isinstance(answer, Refused)]
    assert [answer.kind for answer in refused] == [ErrorKind.UNAVAILABLE] * 3


CONTRACT = [
    requests_are_answered,
    absence_is_known_at_once,
    requests_time_out,
    a_component_crashes_during_a_request,
    a_zone_crashes_and_returns,
    pauses_hold,
    too_many_requests,
]


@pytest.mark.parametrize("live", [on_sockets, simulated])
@pytest.mark.parametrize("story", CONTRACT)
def test_both_networks_keep_each_clause_of_the_contract(story, live, monkeypatch):
    monkeypatch.setattr("cluster.transport.hub.MAX_SERVING", 2)
    live(story, CONTRACT.index(story))
