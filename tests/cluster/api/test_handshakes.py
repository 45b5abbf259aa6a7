"""A router's TLS listener under overload. Clients connect while the loop is stalled, as when the router is starved."""

import asyncio
import contextlib
import errno
import socket
import ssl
import sys
from unittest.mock import patch

import pytest

from cluster.api import certificates, handshakes
from cluster.config import ClusterConfig
from cluster.config.topology import Address, build
from tests.ports import free_port

HOST = "127.0.0.1"


class RecordingListener:
    """A listener, the names of the clients whose handshake it began, and why it dropped others."""

    def __init__(self, tls, stack):
        self.address, self._stack = Address(HOST, free_port(HOST)), stack
        self.greeted, self.dropped = [], []
        self._client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.sni_callback = lambda _tls, name, _context: self.greeted.append(name)
        self.listener = handshakes.Handshakes(asyncio.Protocol, self.address, tls, self.dropped.append)

    def knock(self, name):
        """Connects and sends a ClientHello."""
        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self._client.wrap_bio(ssl.MemoryBIO(), hello, server_hostname=name).do_handshake()
        client = self._stack.enter_context(socket.create_connection((HOST, self.address.port), timeout=20))
        client.sendall(hello.read())
        return client

    async def settled(self, count):
        """Until so many were greeted or dropped."""
        async with asyncio.timeout(30):
            while len(self.greeted) + len(self.dropped) < count:
                await asyncio.sleep(0)


@pytest.fixture
async def listening(tmp_path):
    config = ClusterConfig(certificates_dir=tmp_path, endpoints=("standard",))
    paths = certificates.ensure(config, build(config, single=False))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(paths.chain("standard"), paths.key("standard"))
    with contextlib.ExitStack() as stack, patch.object(handshakes, "PATIENCE_SECONDS", 60):
        made = RecordingListener(tls, stack)
        yield made
        made.listener.close()


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs POLLRDHUP")
async def test_clients_that_have_left_cost_no_handshake(listening):
    """Wherever they stand in the queue."""
    for number in range(60):
        client = listening.knock(f"c{number}")
        if number not in (10, 40):
            client.close()
    await listening.settled(60)
    assert (listening.greeted, listening.dropped) == (["c40", "c10"], ["client_left"] * 58)


@pytest.mark.slow
async def test_the_newest_client_is_served_first_and_all_are_served(listening):
    """The newest has the most time left before its own timeout."""
    names = [f"c{number}" for number in range(20)]
    for name in names:
        listening.knock(name)
    await listening.settled(20)
    assert listening.greeted == names[::-1]


async def test_a_full_queue_drops_its_oldest(listening):
    """So descriptors stay bounded."""
    with patch.object(handshakes, "MAX_WAITING", 2):
        for number in range(5):
            listening.knock(f"c{number}")
        await listening.settled(5)
    assert (listening.greeted, listening.dropped) == (["c4", "c3"], ["overloaded"] * 3)


async def test_a_client_that_has_waited_too_long_is_dropped(listening):
    """Also one that has no timeout of its own."""
    with patch.object(handshakes, "PATIENCE_SECONDS", -1):
        listening.knock("late")
        await listening.settled(1)
    assert listening.dropped == ["overloaded"]


@pytest.mark.slow
async def test_without_descriptors_it_pauses_and_resumes(listening):
    """It does not spin on a connection that it cannot take."""
    listening.knock("patient")
    with patch.object(socket.socket, "accept", side_effect=OSError(errno.EMFILE, "full")) as accept:
        loop = asyncio.get_running_loop()
        with patch.object(loop, "time", return_value=loop.time()):
            for _ in range(20):
                await asyncio.sleep(0)
    await listening.settled(1)
    assert (accept.call_count, listening.greeted) == (1, ["patient"])


async def test_closing_disconnects_waiting_clients(listening):
    first, *_ = [listening.knock(f"c{number}") for number in range(30)]
    await listening.settled(1)
    listening.listener.close()
    with pytest.raises(ConnectionResetError):
        first.recv(1)
