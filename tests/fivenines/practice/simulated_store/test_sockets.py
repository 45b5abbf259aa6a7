"""Simulated sockets behave like asyncio's, and virtual clocks are removed after use."""

import asyncio
import ssl
import time
from collections.abc import Awaitable, Callable

import pytest

import canary.dynamodb.worker
from fivenines.practice.simulated_store.clock_patching import patched_clocks
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop

Story = Callable[[NetworkedLoop], Awaitable[None]]


def play(story: Story) -> None:
    """Live it on a loop of its own."""

    async def main() -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, NetworkedLoop)
        await story(loop)
        await asyncio.sleep(1.0)  # what was closed is heard everywhere

    with asyncio.Runner(loop_factory=NetworkedLoop) as runner:
        runner.run(main())


async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Say the same until the other is silent."""
    while data := await reader.read(100):
        writer.write(data)
    writer.close()


def test_streams_work_as_on_real_sockets() -> None:
    """Data arrives in order, a close reaches the peer, and nothing listens afterwards."""

    async def story(_loop: NetworkedLoop) -> None:
        server = await asyncio.start_server(echo, "10.0.0.1", 7)
        reader, writer = await asyncio.open_connection("10.0.0.1", 7)
        writer.write(b"one ")
        writer.write(b"two")
        assert await reader.readexactly(7) == b"one two"
        writer.close()
        server.close()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("10.0.0.1", 7)

    play(story)


def test_a_frozen_host_takes_connections_and_answers_when_it_thaws() -> None:
    """As a stopped process does, whose kernel goes on."""

    async def story(loop: NetworkedLoop) -> None:
        await asyncio.start_server(echo, "10.0.0.1", 7)
        loop.sockets.freeze("10.0.0.1")
        reader, writer = await asyncio.open_connection("10.0.0.1", 7)
        writer.write(b"hello")
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(30.0):
                await reader.read(5)
        loop.sockets.thaw("10.0.0.1")
        assert await reader.read(5) == b"hello"
        writer.close()

    play(story)


def test_a_killed_host_ends_its_connections_and_refuses_new_ones() -> None:
    """As the kernel does for a process that is gone."""

    async def story(loop: NetworkedLoop) -> None:
        await asyncio.start_server(echo, "10.0.0.1", 7)
        reader, _writer = await asyncio.open_connection("10.0.0.1", 7)
        loop.sockets.kill("10.0.0.1")
        assert await reader.read(5) == b""
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("10.0.0.1", 7)

    play(story)


def test_an_expired_certificate_is_refused_with_openssls_code() -> None:
    """The canary's outcome table reads the code."""

    class Expired:
        def certificate_for(self, server_name: str) -> tuple[str, str | None]:
            return server_name, "expired"

    async def story(loop: NetworkedLoop) -> None:
        await loop.create_server(asyncio.Protocol, "10.0.0.1", 443, ssl=Expired())
        transport, protocol = await loop.create_connection(asyncio.Protocol, "10.0.0.1", 443)
        with pytest.raises(ssl.SSLCertVerificationError) as refused:
            await loop.start_tls(transport, protocol, None, server_hostname="a.test")
        assert refused.value.verify_code == 10

    play(story)


def test_clocks_are_virtual_inside_and_real_again_afterwards() -> None:
    """Those that modules have taken by name as well."""
    real = time.monotonic
    with patched_clocks(lambda: 5.0, lambda: 7.0):
        assert (time.monotonic(), time.time(), canary.dynamodb.worker.monotonic()) == (5.0, 7.0, 5.0)
    assert time.monotonic is real
    assert canary.dynamodb.worker.monotonic is real
