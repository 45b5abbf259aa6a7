"""A virtual-time event loop with simulated sockets, on which ordinary asyncio network code runs unchanged (shell)."""

import asyncio
import random
from collections.abc import Callable
from typing import Any, cast

from fivenines.practice.simulated_store.loop import VirtualLoop
from fivenines.practice.simulated_store.sockets import (
    ConnectionEnd,
    ProtocolFactory,
    SimulatedListener,
    SimulatedSockets,
)


class _DatagramClient(asyncio.DatagramTransport):
    """A simulated UDP client socket with a default remote address."""

    def __init__(self, sockets: SimulatedSockets, address: tuple[str, int], protocol: asyncio.DatagramProtocol) -> None:
        super().__init__()
        self._sockets, self._address, self._protocol = sockets, address, protocol

    def sendto(self, data: Any, addr: Any = None) -> None:
        """Send a datagram; any reply goes to the protocol."""
        self._sockets.send_datagram(addr or self._address, bytes(data), self._protocol)

    def close(self) -> None:
        """Do nothing: there are no resources to release."""


class NetworkedLoop(VirtualLoop):
    """A virtual loop whose connections go through :class:`~fivenines.practice.simulated_store.sockets.SimulatedSockets`.

    Work submitted to an executor runs immediately, and takes no virtual time.
    """

    def __init__(self) -> None:
        super().__init__()
        self.sockets = SimulatedSockets(self, random.Random(0))

    async def create_connection(  # type: ignore[override]
        self, protocol_factory: ProtocolFactory, host: str, port: int, **_options: object
    ) -> tuple[ConnectionEnd, asyncio.BaseProtocol]:
        """Open a simulated TCP connection."""
        return await self.sockets.connect(protocol_factory, host, port)

    async def create_server(  # type: ignore[override]
        self, protocol_factory: ProtocolFactory, host: str, port: int, *, ssl: Any = None, **_options: object
    ) -> SimulatedListener:
        """Listen on a simulated port; ``ssl`` is a :class:`~fivenines.practice.simulated_store.sockets.CertificateSource`."""
        return self.sockets.listen(protocol_factory, host, port, ssl)

    async def start_tls(  # type: ignore[override]
        self,
        transport: ConnectionEnd,
        _protocol: object,
        _context: object,
        *,
        server_hostname: str = "",
        **_options: object,
    ) -> ConnectionEnd:
        """Perform a simulated TLS handshake on an open connection."""
        return await self.sockets.secure(transport, server_hostname)

    async def create_datagram_endpoint(  # type: ignore[override]
        self, protocol_factory: ProtocolFactory, *, remote_addr: tuple[str, int], **_options: object
    ) -> tuple[asyncio.DatagramTransport, asyncio.DatagramProtocol]:
        """Create a simulated UDP socket; only client sockets are supported."""
        protocol = cast("asyncio.DatagramProtocol", protocol_factory())
        transport = _DatagramClient(self.sockets, remote_addr, protocol)
        protocol.connection_made(transport)
        return transport, protocol

    def run_in_executor(  # type: ignore[override]
        self, _executor: object, func: Callable[..., Any], *args: Any
    ) -> asyncio.Future[Any]:
        """Run the function immediately, and return a completed future."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:  # noqa: BLE001 -- the future passes it on to the caller
            future.set_exception(error)
        return future
