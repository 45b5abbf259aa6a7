"""Simulated TCP, TLS and UDP between hosts, which replace real sockets on the virtual event loop (shell).

Bytes arrive intact and in order, a fraction of a millisecond later. The delay is fixed per connection, so the order of
sending does not matter when many connections close at once. A host can be *frozen* (its kernel still accepts
connections and bytes, but nothing reads them) or *killed* (its connections close and new ones are refused). A TLS
handshake only checks the certificate, and rejects an expired one as OpenSSL would; nothing is encrypted.
"""

import asyncio
import errno
import os
import random
import ssl
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, Protocol, cast

ProtocolFactory = Callable[[], asyncio.BaseProtocol]
Respond = Callable[[bytes], bytes | None]
"""Returns the reply to a datagram, or None to drop it."""

WAY_SECONDS = (0.00005, 0.0004)
"""The range of the one-way latency, which is drawn for each connection."""
HANDSHAKE_SECONDS = 0.002
"""The time that a server spends on one TLS handshake."""
_VERIFY = {
    "expired": (10, "certificate has expired"),
    "unknown_ca": (20, "unable to get local issuer certificate"),
}
"""OpenSSL's error code and message for each certificate problem."""


class Certificates(Protocol):
    """Selects the certificate that a listener presents in a handshake."""

    def shown(self, server_name: str) -> tuple[str, str | None]:
        """Return the server name's endpoint and its certificate's problem: ``expired``, ``unknown_ca`` or None."""
        ...


class End(asyncio.Transport):
    """The asyncio transport at one end of a simulated TCP connection."""

    def __init__(self, sockets: "Sockets", host: str, protocol: asyncio.BaseProtocol | None, way: float) -> None:
        super().__init__({"peername": (host, 0), "sockname": (host, 0)})
        self.host, self.protocol = host, protocol
        self.other: End = self
        self.handshake: asyncio.Future[str | None] | None = None
        self.certificates: tuple[Certificates, ProtocolFactory] | None = None
        """Set on the server side of a TLS connection, which has no protocol until its handshake."""
        self._sockets = sockets
        self._closing = False
        self._way = way

    # --- what the protocol calls ----------------------------------------------------------------------------------------

    def write(self, data: Any) -> None:
        """Send bytes, or discard them if the connection is closed."""
        if not self._closing:
            self.send(self.other.receive, bytes(data))

    def close(self) -> None:
        """Close the connection; the peer receives EOF after all data written so far."""
        if not self._closing:
            self._closing = True
            self.send(self.other.hear_end)
            self._sockets.forget(self)
            self._sockets.loop.call_soon(self._lost, None)

    abort = close

    def is_closing(self) -> bool:
        """Return whether the connection is closed or closing."""
        return self._closing

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        """Hand the connection over to another protocol."""
        self.protocol = protocol

    def get_protocol(self) -> asyncio.BaseProtocol:
        """Return the protocol that receives the incoming data."""
        return cast("asyncio.BaseProtocol", self.protocol)

    def pause_reading(self) -> None:
        """Do nothing: flow control is not simulated, as no sender outpaces its reader."""

    def resume_reading(self) -> None:
        """Do nothing: flow control is not simulated."""

    def get_write_buffer_size(self) -> int:
        """Return 0: written data is sent at once."""
        return 0

    # --- delivery -----------------------------------------------------------------------------------------------------

    def send(self, arrive: Callable[..., None], *args: object) -> None:
        """Call ``arrive`` at the other end after the connection's latency, in order with earlier sends."""
        self._sockets.carry(self._sockets.loop.time() + self._way, self.host, self.other.host, arrive, args)

    def receive(self, data: bytes) -> None:
        """Pass incoming bytes to the protocol."""
        self._sockets.note("bytes", f"{len(data)} at {self.host}")
        if not self._closing and self.protocol is not None:
            cast("asyncio.Protocol", self.protocol).data_received(data)

    def hear_end(self) -> None:
        """Handle the peer's close. This end stays half open if the protocol's ``eof_received`` asks for that."""
        if self._closing:
            return
        if self.protocol is None or not cast("asyncio.Protocol", self.protocol).eof_received():
            self.close()

    def _lost(self, error: Exception | None) -> None:
        if self.handshake is not None and not self.handshake.done():
            self.handshake.set_exception(ConnectionResetError(errno.ECONNRESET, os.strerror(errno.ECONNRESET)))
        if self.protocol is not None:
            self.protocol.connection_lost(error)

    # --- TLS --------------------------------------------------------------------------------------------------------------

    def hello(self, server_name: str) -> None:
        """Handle the start of a client's TLS handshake."""
        if self.certificates is None or self._closing:
            self.close()
            return
        certificates, factory = self.certificates
        endpoint, problem = certificates.shown(server_name)
        self._sockets.loop.call_later(HANDSHAKE_SECONDS, self.send, self.other.told, problem)
        if problem is None:
            self._extra["ssl_object"] = SimpleNamespace(endpoint=endpoint)  # type: ignore[attr-defined]  # the dict behind get_extra_info
            self.protocol = factory()
            self.protocol.connection_made(self)

    def told(self, problem: str | None) -> None:
        """Complete the client's handshake with the problem of the server's certificate, if any."""
        if self.handshake is not None and not self.handshake.done():
            self.handshake.set_result(problem)


class Listener:
    """A listening socket, as returned by the simulated loop's ``create_server``."""

    def __init__(self, sockets: "Sockets", place: tuple[str, int]) -> None:
        self._sockets, self._place = sockets, place
        self.sockets = (SimpleNamespace(getsockname=lambda: place),)

    def close(self) -> None:
        """Stop accepting connections."""
        self._sockets.unlisten(self._place, self)

    async def wait_closed(self) -> None:
        """Return at once, because closing is immediate."""


class Sockets:
    """The listeners and connections of all simulated hosts."""

    def __init__(self, loop: asyncio.AbstractEventLoop, draw: random.Random) -> None:
        self.loop, self._draw = loop, draw
        self._listening: dict[tuple[str, int], tuple[Listener, ProtocolFactory, Certificates | None]] = {}
        self._datagrams: dict[tuple[str, int], Respond] = {}
        self._ends: dict[str, dict[End, None]] = {}
        """The server ends of open connections, by host."""
        self._frozen: dict[str, list[tuple[str, str, Callable[..., None], tuple[object, ...]]]] = {}
        self._free_port = 40000
        self.note: Callable[[str, str], None] = lambda _kind, _text: None
        """The trace callback, called for every connection and every message."""

    def way(self) -> float:
        """Draw a one-way latency in seconds."""
        return WAY_SECONDS[0] + (WAY_SECONDS[1] - WAY_SECONDS[0]) * self._draw.random()

    # --- TCP --------------------------------------------------------------------------------------------------------------

    def listen(
        self, factory: ProtocolFactory, host: str, port: int, certificates: Certificates | None = None
    ) -> Listener:
        """Accept connections at an address (port 0 picks a free one); raise OSError if it is in use."""
        if port == 0:
            self._free_port += 1
            port = self._free_port
        if (host, port) in self._listening:
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
        listener = Listener(self, (host, port))
        self._listening[host, port] = (listener, factory, certificates)
        return listener

    def unlisten(self, place: tuple[str, int], listener: Listener) -> None:
        """Stop accepting connections at the address, unless another listener has taken it over."""
        if place in self._listening and self._listening[place][0] is listener:
            del self._listening[place]

    async def connect(self, factory: ProtocolFactory, host: str, port: int) -> tuple[End, asyncio.BaseProtocol]:
        """Open a connection; raise ConnectionRefusedError if nothing listens at the address."""
        latency = self.way()
        await asyncio.sleep(2 * latency)
        listening = self._listening.get((host, port))
        if listening is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, os.strerror(errno.ECONNREFUSED))
        _, accept, certificates = listening
        protocol = factory()
        client_end, server_end = End(self, "", protocol, latency), End(self, host, None, latency)
        client_end.other, server_end.other = server_end, client_end
        self.note("connect", f"{host}:{port}")
        self._ends.setdefault(host, {})[server_end] = None
        if certificates is None:
            client_end.send(self._accepted, server_end, accept)
        else:
            server_end.certificates = (certificates, accept)
        protocol.connection_made(client_end)
        return client_end, protocol

    def _accepted(self, end: End, accept: ProtocolFactory) -> None:
        if not end.is_closing():
            end.protocol = accept()
            end.protocol.connection_made(end)

    async def secure(self, end: End, server_name: str) -> End:
        """Perform a TLS handshake; raise :class:`ssl.SSLCertVerificationError` or ConnectionResetError on failure."""
        end.handshake = self.loop.create_future()
        end.send(end.other.hello, server_name)
        problem = await end.handshake
        if problem is None:
            return end
        code, message = _VERIFY[problem]
        error = ssl.SSLCertVerificationError(1, f"certificate verify failed: {message}")
        error.verify_code, error.verify_message = code, message
        raise error

    def forget(self, end: End) -> None:
        """Stop tracking a closed connection."""
        self._ends.get(end.host, {}).pop(end, None)

    # --- UDP --------------------------------------------------------------------------------------------------------------

    def answer(self, host: str, port: int, respond: Respond) -> None:
        """Reply to datagrams at an address with ``respond``."""
        self._datagrams[host, port] = respond

    def ask(self, place: tuple[str, int], data: bytes, protocol: asyncio.DatagramProtocol) -> None:
        """Send a datagram, and deliver any reply to ``protocol``."""
        self.loop.call_later(self.way(), self._asked, place, data, protocol)

    def _asked(self, place: tuple[str, int], data: bytes, protocol: asyncio.DatagramProtocol) -> None:
        respond = self._datagrams.get(place)
        if respond is None:
            self.loop.call_later(
                self.way(), protocol.error_received, ConnectionRefusedError(errno.ECONNREFUSED, "refused")
            )
        elif (reply := respond(data)) is not None:
            self.loop.call_later(self.way(), protocol.datagram_received, reply, place)

    # --- hosts ------------------------------------------------------------------------------------------------------------

    def carry(
        self, at: float, sender: str, receiver: str, arrive: Callable[..., None], args: tuple[object, ...]
    ) -> None:
        """Deliver something to another host at time ``at``. If either host is frozen, hold it until the thaw."""
        if self._frozen and sender in self._frozen:
            self._frozen[sender].append((sender, receiver, arrive, args))
        else:
            self.loop.call_at(at, self._arrive, sender, receiver, arrive, args)

    def _arrive(self, sender: str, receiver: str, arrive: Callable[..., None], args: tuple[object, ...]) -> None:
        if self._frozen and receiver in self._frozen:
            self._frozen[receiver].append((sender, receiver, arrive, args))
        else:
            arrive(*args)

    def freeze(self, host: str) -> None:
        """Pause a host's programs, while its kernel keeps accepting connections and data."""
        self._frozen.setdefault(host, [])

    def thaw(self, host: str) -> None:
        """Resume a host's programs, and deliver what was held in the meantime."""
        for sender, receiver, arrive, args in self._frozen.pop(host, ()):
            self.carry(self.loop.time(), sender, receiver, arrive, args)

    def kill(self, host: str) -> None:
        """Kill a host's programs: remove its listeners and close its connections."""
        self.thaw(host)
        for address in [address for address in self._listening if address[0] == host]:
            del self._listening[address]
        for end in list(self._ends.pop(host, {})):
            end.close()
