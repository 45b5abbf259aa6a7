"""Zones talking to each other over real sockets, and components of one zone without any."""

import asyncio
import contextlib
import dataclasses

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.config import ClusterConfig
from cluster.config.topology import Address, build
from cluster.contract.messages import ItemIs, ReadItem, Refused, RoutesChanged
from cluster.contract.store import ErrorKind, ItemKey
from cluster.faults.fault import Fault
from cluster.faults.injection import FaultSet
from cluster.transport.connections import Connections
from cluster.transport.frames import BadFrame, Frame, FrameKind, decode_frames, encode_frame, join, split
from cluster.transport.hub import Hub, NoAnswer, Unreachable
from tests.cluster.small_region import WORKER
from tests.timing import at_once

QUESTION = ReadItem("t/0", ItemKey(b"a"), True)


class RecordingComponent:
    """A component that records its messages, and responds after ``delay``."""

    def __init__(self, delay=0.0):
        self.delay, self.received = delay, []

    def on_message(self, sender, body):
        """Remember it."""
        self.received.append((sender, body))

    async def on_request(self, sender, body, deadline):
        """Respond with the sender's name."""
        await asyncio.sleep(self.delay)
        return ItemIs(sender.encode())


def region_on(ports):
    """A topology of two zones whose transports listen at ``ports`` (moved for each test process)."""
    ports = [port + 100 * WORKER for port in ports]
    topology = build(ClusterConfig(zones=("az1", "az2")), single=False)
    zones = tuple(
        dataclasses.replace(zone, transport=Address("127.77.2.250", port))
        for zone, port in zip(topology.zones, ports, strict=True)
    )
    return dataclasses.replace(topology, zones=zones)


def hub(topology, zone, *, secret=b"", paths=None):
    """A zone's hub, on real connections."""
    return Hub(topology, zone, carrier=Connections(topology, zone, secret), paths=paths)


@contextlib.asynccontextmanager
async def hubs(*, secrets=(b"s", b"s"), ports=(7301, 7302), paths=(None, None), connected=True):
    """Two zones' hubs, connected."""
    topology = region_on(ports)
    pair = [hub(topology, f"az{i + 1}", secret=secrets[i], paths=paths[i]) for i in range(2)]
    tasks = [asyncio.create_task(each.run()) for each in pair]
    try:
        async with asyncio.timeout(3):
            while connected and not all(each.connected() for each in pair):
                await asyncio.sleep(0.01)
        yield pair
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


@pytest.mark.parametrize("where", [0, 1])
async def test_components_are_reached_by_name_in_any_process(where):
    async with hubs() as (here, there):
        component = RecordingComponent()
        (here, there)[where].attach(f"az{where + 1}-node-1", component)
        answer = await here.ask("az1-router-1", f"az{where + 1}-node-1", QUESTION, timeout_seconds=1)
        assert answer == ItemIs(b"az1-router-1")
        here.notify("az1-router-1", f"az{where + 1}-node-1", RoutesChanged())
        await asyncio.sleep(0.05)
        assert component.received == [("az1-router-1", RoutesChanged())]


async def test_a_missing_component_is_refused_at_once():
    async with hubs() as (here, _):
        for receiver in ("az1-node-1", "az2-node-1", "az9-node-1"):
            with at_once(), pytest.raises(Unreachable) as raised:
                await here.ask("az1-router-1", receiver, QUESTION, timeout_seconds=5)
            assert not raised.value.sent


async def test_an_unanswered_request_ends_at_its_deadline():
    async with hubs() as (here, there):
        there.attach("az2-node-1", RecordingComponent(delay=5))
        with pytest.raises(NoAnswer):
            await here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=0.05)


async def test_callers_learn_at_once_that_a_component_has_crashed():
    """The outcome of their requests is unknown."""
    async with hubs() as (here, there):
        there.attach("az2-node-1", RecordingComponent(delay=5))
        request = asyncio.create_task(here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=5))
        await asyncio.sleep(0.1)
        there.detach("az2-node-1")
        with pytest.raises(Unreachable) as raised:
            await request
        assert raised.value.sent


async def test_a_lost_connection_fails_its_requests_and_reconnects():
    topology = region_on((7303, 7304))
    here, there = hub(topology, "az1"), hub(topology, "az2")
    there.attach("az2-node-1", RecordingComponent(delay=5))
    running = asyncio.create_task(here.run())
    other = asyncio.create_task(there.run())
    async with asyncio.timeout(3):
        while not here.connected():
            await asyncio.sleep(0.01)
    request = asyncio.create_task(here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=5))
    await asyncio.sleep(0.05)
    other.cancel()
    with pytest.raises(Unreachable) as raised:
        await request
    assert raised.value.sent
    again = hub(topology, "az2")
    again.attach("az2-node-1", RecordingComponent())
    other = asyncio.create_task(again.run())
    async with asyncio.timeout(3):
        while not here.connected():
            await asyncio.sleep(0.01)
    assert await here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=1) == ItemIs(b"az1-router-1")
    for task in (running, other):
        task.cancel()
    await asyncio.gather(running, other, return_exceptions=True)


async def test_a_wrong_secret_is_refused():
    """A peer that does not know the secret never gets in, and is counted."""
    async with hubs(secrets=(b"right", b"wrong"), ports=(7305, 7306), connected=False) as (here, there):
        await asyncio.sleep(0.3)
        assert not here.connected()
        assert not there.connected()
        assert here.refusals["wrong_secret"] > 0


@pytest.mark.parametrize("noise", [b"GET / HTTP/1.1\r\n\r\n" * 200, b"\x00\x00\x00\x04\x00\x00\x00\x00abcd"])
async def test_garbage_closes_only_its_own_connection(noise):
    async with hubs(ports=(7307, 7308)) as (here, there):
        reader, writer = await asyncio.open_connection("127.77.2.250", 7307 + 100 * WORKER)
        writer.write(noise)
        async with asyncio.timeout(2):
            with contextlib.suppress(ConnectionError):
                while await reader.read(1000):
                    pass
        writer.close()
        there.attach("az2-node-1", RecordingComponent())
        await here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=1)


async def test_a_paused_component_gets_its_messages_when_it_resumes():
    async with hubs(ports=(7309, 7310)) as (here, there):
        component = RecordingComponent()
        there.attach("az2-node-1", component)
        there.pause("az2-node-1")
        here.notify("az1-router-1", "az2-node-1", RoutesChanged())
        await asyncio.sleep(0.05)
        assert component.received == []
        there.resume("az2-node-1")
        await asyncio.sleep(0.05)
        assert len(component.received) == 1


async def test_requests_over_the_limit_are_refused_at_once(monkeypatch):
    monkeypatch.setattr("cluster.transport.hub.MAX_SERVING", 2)
    async with hubs(ports=(7311, 7312)) as (here, there):
        there.attach("az2-node-1", RecordingComponent(delay=0.2))
        asks = [here.ask("az1-router-1", "az2-node-1", QUESTION, timeout_seconds=1) for _ in range(5)]
        answers = await asyncio.gather(*asks)
        refused = [a for a in answers if isinstance(a, Refused)]
        assert len(refused) == 3
        assert refused[0].kind == ErrorKind.UNAVAILABLE


async def test_a_one_way_partition_loses_messages_in_one_direction():
    faults = FaultSet({})
    faults.add("f", Fault.model_validate({"kind": "partition", "from": "a", "to": "b", "one_way": True}))
    assert faults.fate("a", "b").lost
    assert not faults.fate("b", "a").lost
    assert not faults.fate("a", "c").lost
    faults.remove("f")
    assert not faults.fate("a", "b").lost


@pytest.mark.slow
@given(st.lists(st.lists(st.binary(max_size=50), min_size=1, max_size=4), max_size=5), st.integers(1, 30))
def test_frames_survive_any_cut_of_the_stream(sent, step):
    """However many frames leave together, and however the stream is cut into pieces, the same frames come out, in order."""
    turns = [[Frame(FrameKind.ANSWER, n, "a", "b", 0.0, ItemIs(body)) for n, body in enumerate(turn)] for turn in sent]
    frames = [frame for turn in turns for frame in turn]
    stream = b"".join(join([encode_frame(frame) for frame in turn]) for turn in turns)
    buffer, found = bytearray(), []
    for at in range(0, len(stream), step):
        buffer += stream[at : at + step]
        found += [frame for payload in split(buffer) for frame in decode_frames(payload)]
    assert found == frames
    assert not buffer


def test_frames_that_are_too_long_together_leave_in_several_payloads(monkeypatch):
    """What would be refused by the other side as too long is divided; one that is too long by itself is refused at once."""
    monkeypatch.setattr("cluster.transport.frames.MAX_FRAME_BYTES", 200)
    frames = [Frame(FrameKind.ANSWER, n, "a", "b", 0.0, ItemIs(b"x" * 80)) for n in range(5)]
    payloads = split(bytearray(join([encode_frame(frame) for frame in frames])), limit=200)
    assert [frame for payload in payloads for frame in decode_frames(payload)] == frames
    with pytest.raises(BadFrame):
        encode_frame(Frame(FrameKind.ANSWER, 1, "a", "b", 0.0, ItemIs(b"x" * 200)))


@given(st.data())
def test_a_flipped_bit_is_noticed(data):
    """A frame with one bit changed is never taken for a frame of the same length."""
    whole = bytearray(join([encode_frame(Frame(FrameKind.ASK, 1, "a", "b", 1.0, QUESTION))]))
    bit = data.draw(st.integers(32, len(whole) * 8 - 1))
    whole[bit // 8] ^= 1 << bit % 8
    with pytest.raises(BadFrame):
        split(whole)
