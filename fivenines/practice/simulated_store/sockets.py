"""Simulated TCP, TLS and UDP between hosts, which replace real sockets on the virtual event loop (shell).

Bytes arrive intact and in order, a fraction of a millisecond later. The delay is drawn once per connection, not per
message, so the order in which many connections close does not change their delays.

A host can be *frozen* (its kernel still accepts connections and bytes, but nothing reads them) or *killed* (its
connections close and new ones are refused). A TLS handshake only checks the certificate, and rejects an expired or
untrusted one as OpenSSL would; nothing is encrypted.
"""

import asyncio
import errno
import os
import random
import ssl
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, NamedTuple, Protocol, cast

type ProtocolFactory = Callable[[], asyncio.BaseProtocol]
type Respond = Callable[[bytes], bytes | None]
"""Returns the reply to a datagram, or None to drop it."""

LATENCY_SECONDS = (0.00005, 0.0004)
"""The range of the one-way latency, which is drawn for each connection."""
HANDSHAKE_SECONDS = 0.002
"""The time that a server spends on one TLS handshake."""
_VERIFY_ERRORS = {
    "expired": (10, "certificate has expired"),
    "unknown_ca": (20, "unable to get local issuer certificate"),
}
"""OpenSSL's error code and message for each certificate problem."""


class CertificateSource(Protocol):
    """Selects the certificate that a listener presents in a handshake."""

    def certificate_for(self, server_name: str) -> tuple[str, str | None]:
        """Return the server name's endpoint and its certificate's problem: ``expired``, ``unknown_ca`` or None."""
        ...


class ConnectionEnd(asyncio.Transport):
    """The asyncio transport at one end of a simulated TCP connection."""

    def __init__(
        self, sockets: SimulatedSockets, host: str, protocol: asyncio.BaseProtocol | None, latency: float
    ) -> None:
        super().__init__({"peername": (host, 0), "sockname": (host, 0), "is_simulated": True})
        self.host, self.protocol = host, protocol
        # The peer's end. ``SimulatedSockets.connect`` sets it once both ends exist.
        self.other: ConnectionEnd = self
        self.handshake: asyncio.Future[str | None] | None = None
        self.certificates: tuple[CertificateSource, ProtocolFactory] | None = None
        """Set on the server side of a TLS connection, which has no protocol until its handshake."""
        self._sockets = sockets
        self._closing = False
        self._latency = latency

    # --- what the protocol calls ----------------------------------------------------------------------------------------

    def write(self, data: Any) -> None:
        """Send bytes, or discard them if the connection is closed."""
        if not self._closing:
            self.send(self.other.receive, bytes(data))

    def close(self) -> None:
        """Close the connection; the peer receives EOF after all data written so far."""
        if not self._closing:
            self._closing = True
            self.send(self.other.receive_eof)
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
        self._sockets.transmit(self._sockets.loop.time() + self._latency, self.host, self.other.host, arrive, args)

    def receive(self, data: bytes) -> None:
        """Pass incoming bytes to the protocol."""
        self._sockets.note("bytes", f"{len(data)} at {self.host}")
        if not self._closing and self.protocol is not None:
            cast("asyncio.Protocol", self.protocol).data_received(data)

    def receive_eof(self) -> None:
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

    def receive_client_hello(self, server_name: str) -> None:
        """Handle the start of a client's TLS handshake."""
        if self.certificates is None or self._closing:
            self.close()
            return
        certificates, factory = self.certificates
        endpoint, problem = certificates.certificate_for(server_name)
        self._sockets.loop.call_later(HANDSHAKE_SECONDS, self.send, self.other.receive_handshake_result, problem)
        if problem is None:
            self._extra["ssl_object"] = SimpleNamespace(endpoint=endpoint)  # type: ignore[attr-defined]  # the dict behind get_extra_info
            self.protocol = factory()
            self.protocol.connection_made(self)

    def receive_handshake_result(self, problem: str | None) -> None:
        """Complete the client's handshake with the problem of the server's certificate, if any."""
        if self.handshake is not None and not self.handshake.done():
            self.handshake.set_result(problem)


class SimulatedListener:
    """A listening socket, as returned by the simulated loop's ``create_server``."""

    def __init__(self, sockets: SimulatedSockets, address: tuple[str, int]) -> None:
        self._sockets, self._address = sockets, address
        self.sockets = (SimpleNamespace(getsockname=lambda: address),)

    def close(self) -> None:
        """Stop accepting connections."""
        self._sockets.unlisten(self._address, self)

    async def wait_closed(self) -> None:
        """Return at once, because closing is immediate."""


class _Listening(NamedTuple):
    listener: SimulatedListener
    accept: ProtocolFactory
    certificates: CertificateSource | None


class SimulatedSockets:
    """The listeners and connections of all simulated hosts."""

    def __init__(self, loop: asyncio.AbstractEventLoop, rng: random.Random) -> None:
        self.loop, self._rng = loop, rng
        self._listening: dict[tuple[str, int], _Listening] = {}
        self._datagrams: dict[tuple[str, int], Respond] = {}
        self._ends: dict[str, dict[ConnectionEnd, None]] = {}
        """The server ends of open connections, by host. Unlike a set, a dict has the same order in every run."""
        self._frozen: dict[str, list[tuple[str, str, Callable[..., None], tuple[object, ...]]]] = {}
        """For each frozen host, the deliveries that wait for its thaw: (sender, receiver, callback, arguments)."""
        self._free_port = 40000
        self.note: Callable[[str, str], None] = lambda _kind, _text: None
        """The trace callback, called for every connection and every message."""

    def draw_latency(self) -> float:
        """Draw a one-way latency in seconds."""
        low, high = LATENCY_SECONDS
        return low + (high - low) * self._rng.random()

    # --- TCP --------------------------------------------------------------------------------------------------------------

    def listen(
        self, factory: ProtocolFactory, host: str, port: int, certificates: CertificateSource | None = None
    ) -> SimulatedListener:
        """Accept connections at an address (port 0 picks a free one); raise OSError if it is in use."""
        if port == 0:
            self._free_port += 1
            port = self._free_port
        if (host, port) in self._listening:
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
        listener = SimulatedListener(self, (host, port))
        self._listening[host, port] = _Listening(listener, factory, certificates)
        return listener

    def unlisten(self, address: tuple[str, int], listener: SimulatedListener) -> None:
        """Stop accepting connections at the address, unless another listener has taken it over."""
        if address in self._listening and self._listening[address].listener is listener:
            del self._listening[address]

    async def connect(
        self, factory: ProtocolFactory, host: str, port: int
    ) -> tuple[ConnectionEnd, asyncio.BaseProtocol]:
        """Open a connection; raise ConnectionRefusedError if nothing listens at the address."""
        latency = self.draw_latency()
        await asyncio.sleep(2 * latency)
        listening = self._listening.get((host, port))
        if listening is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, os.strerror(errno.ECONNREFUSED))
        _, accept, certificates = listening
        protocol = factory()
        # The client's end has no host, so only the server's side can be frozen or killed.
        client_end, server_end = ConnectionEnd(self, "", protocol, latency), ConnectionEnd(self, host, None, latency)
        client_end.other, server_end.other = server_end, client_end
        self.note("connect", f"{host}:{port}")
        self._ends.setdefault(host, {})[server_end] = None
        if certificates is None:
            client_end.send(self._accepted, server_end, accept)
        else:
            server_end.certificates = (certificates, accept)
        protocol.connection_made(client_end)
        return client_end, protocol

    def _accepted(self, end: ConnectionEnd, accept: ProtocolFactory) -> None:
        if not end.is_closing():
            end.protocol = accept()
            end.protocol.connection_made(end)

    async def secure(self, end: ConnectionEnd, server_name: str) -> ConnectionEnd:
        """Perform a TLS handshake; raise :class:`ssl.SSLCertVerificationError` or ConnectionResetError on failure."""
        end.handshake = self.loop.create_future()
        end.send(end.other.receive_client_hello, server_name)
        problem = await end.handshake
        if problem is None:
            return end
        code, message = _VERIFY_ERRORS[problem]
        error = ssl.SSLCertVerificationError(1, f"certificate verify failed: {message}")
        error.verify_code, error.verify_message = code, message
        raise error

    def forget(self, end: ConnectionEnd) -> None:
        """Stop tracking a closed connection."""
        self._ends.get(end.host, {}).pop(end, None)

    # --- UDP --------------------------------------------------------------------------------------------------------------

    def serve_datagrams(self, host: str, port: int, respond: Respond) -> None:
        """Reply to datagrams at an address with ``respond``."""
        self._datagrams[host, port] = respond

    def send_datagram(self, address: tuple[str, int], data: bytes, protocol: asyncio.DatagramProtocol) -> None:
        """Send a datagram, and deliver any reply to ``protocol``."""
        self.loop.call_later(self.draw_latency(), self._receive_datagram, address, data, protocol)

    def _receive_datagram(self, address: tuple[str, int], data: bytes, protocol: asyncio.DatagramProtocol) -> None:
        respond = self._datagrams.get(address)
        if respond is None:
            self.loop.call_later(
                self.draw_latency(), protocol.error_received, ConnectionRefusedError(errno.ECONNREFUSED, "refused")
            )
        elif (reply := respond(data)) is not None:
            self.loop.call_later(self.draw_latency(), protocol.datagram_received, reply, address)

    # --- hosts ------------------------------------------------------------------------------------------------------------

    def transmit(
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
            self.transmit(self.loop.time(), sender, receiver, arrive, args)

    def kill(self, host: str) -> None:
        """Kill a host's programs: remove its listeners and close its connections."""
        self.thaw(host)
        for port in [port for listening_host, port in self._listening if listening_host == host]:
            del self._listening[host, port]
        for end in list(self._ends.pop(host, {})):
            end.close()
