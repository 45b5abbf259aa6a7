"""Keep one authenticated TCP connection to each other zone, with heartbeats and reconnection (shell)."""

import asyncio
import contextlib
import hmac
import logging
import os
import random
from collections.abc import Callable
from typing import cast

from cluster.config.topology import Address, Topology
from cluster.contract.formats import NEWEST, Formats
from cluster.transport.frames import (
    BadFrame,
    Frame,
    FrameKind,
    Hello,
    decode_frames,
    decode_hello,
    encode_frame,
    encode_hello,
    join,
    proof,
    split,
)

logger = logging.getLogger("cluster")

QUEUE_BYTES = 8 * 1024 * 1024
HELLO_SECONDS = 2.0
_HELLO_BYTES = 1024


class Link(asyncio.Protocol):
    """One connection. ``dials`` is True on the side that initiated it.

    It calls ``opened`` once the peer has proved that it has the secret, and aborts if that returns False. It calls
    ``received`` for each frame, and ``closed`` at the end. Frames from two iterations of the event loop are sent in one
    write. Frames are refused while more than ``QUEUE_BYTES`` are queued.
    """

    def __init__(
        self,
        *,
        zone: str,
        secret: bytes,
        dials: bool,
        opened: Callable[[Link], bool],
        received: Callable[[Frame], None],
        closed: Callable[[Link, str], None],
    ) -> None:
        self._zone, self._secret, self._dials = zone, secret, dials
        self._opened, self._received, self._closed = opened, received, closed
        self._loop = asyncio.get_running_loop()
        self._buffer = bytearray()
        self._outgoing: list[bytes] = []
        self._challenge = b""
        self._nonce = os.urandom(32)
        self._transport: asyncio.Transport | None = None
        self._timer: asyncio.TimerHandle | None = None
        self.peer: str | None = None
        """The other zone's name, or None until the handshake has succeeded."""
        self.reason = "lost"
        """Why the connection ended. It stays "lost" unless this side aborts it."""
        self.heard_at = self._loop.time()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the handshake, in which the accepting side first sends a challenge."""
        # uvloop transports are no subclasses of asyncio ones.
        self._transport = cast("asyncio.Transport", transport)
        self._transport.set_write_buffer_limits(high=QUEUE_BYTES)
        self._timer = self._loop.call_later(HELLO_SECONDS, self.abort, "hello_timeout")
        if not self._dials:
            self._transport.write(encode_hello(Hello(self._zone, self._nonce, b"", NEWEST)))

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 (`reason` says more)
        """Report the end of the connection, and its reason, to ``closed``."""
        if self._timer:
            self._timer.cancel()
        self._transport = None
        self._closed(self, self.reason)

    def data_received(self, data: bytes) -> None:
        """Process handshake messages until the peer is known, and then frames. Abort on invalid data."""
        self._buffer += data
        self.heard_at = self._loop.time()
        try:
            while self.peer is None and (steps := split(self._buffer, limit=_HELLO_BYTES, at_most=1)):
                self._handshake(decode_hello(steps[0]))
            if self.peer is not None:
                for payload in split(self._buffer):
                    self._deliver(payload)
        except BadFrame as error:
            logger.warning("transport %s: refused the peer's bytes: %s", self.peer or "hello", error)
            self.abort("bad_frame")

    def _deliver(self, payload: bytes) -> None:
        for frame in decode_frames(payload) if payload else ():
            if self._transport is None:
                return
            self._received(frame)

    def _handshake(self, hello: Hello) -> None:
        """Handle one handshake message. After the challenge, the dialling side proves the secret, and then the other."""
        if self._transport is None:
            return
        if self._dials and not self._challenge:
            self._challenge = hello.nonce
            own = proof(self._secret, "dial", self._zone, self._challenge, self._nonce)
            self._transport.write(encode_hello(Hello(self._zone, self._nonce, own, NEWEST)))
            return
        if self._dials:
            expected = proof(self._secret, "accept", hello.zone, self._challenge, self._nonce)
        else:
            expected = proof(self._secret, "dial", hello.zone, self._nonce, hello.nonce)
        if not hmac.compare_digest(expected, hello.proof):
            self.abort("wrong_secret")
            return
        if not self._dials:
            own = proof(self._secret, "accept", self._zone, self._nonce, hello.nonce)
            self._transport.write(encode_hello(Hello(self._zone, b"", own, NEWEST)))
        self._open(hello.zone)

    def _open(self, peer: str) -> None:
        if self._timer:
            self._timer.cancel()
        self.peer = peer
        if not self._opened(self):
            self.abort("unknown_zone")

    def send(self, frame: Frame | None) -> bool:
        """Queue a frame, or a heartbeat for None. Return False if the queue is full or the connection is closed."""
        if self._transport is None or self._transport.get_write_buffer_size() > QUEUE_BYTES:
            return False
        if not self._outgoing:
            # Wait one more iteration, so that frames caused by sockets that are ready now join the same write.
            self._loop.call_soon(self._loop.call_soon, self._flush)
        if frame is not None:
            self._outgoing.append(encode_frame(frame))
        return True

    def _flush(self) -> None:
        outgoing, self._outgoing = self._outgoing, []
        if self._transport is not None:
            self._transport.write(join(outgoing))

    def abort(self, reason: str) -> None:
        """Cut the connection."""
        self.reason = reason
        if self._transport is not None:
            self._transport.abort()


LIFE_SIGN_SECONDS = 1.0
SILENCE_SECONDS = 3.0


class Connections:
    """The hub's transport between zones, over TCP. The zones authenticate each other with the shared ``secret``."""

    def __init__(self, topology: Topology, zone: str, secret: bytes) -> None:
        self._zone, self._secret = zone, secret
        self._zones: dict[str, Address] = {each.name: each.transport for each in topology.zones}
        self._links: dict[str, Link] = {}
        self._arrive: Callable[[Frame], None] = lambda _: None
        self._lost: Callable[[str | None, str], None] = lambda *_: None
        self._formats = Formats(())

    def bind(self, arrive: Callable[[Frame], None], lost: Callable[[str | None, str], None], formats: Formats) -> None:
        """Set the receiver of incoming frames and of lost connections."""
        self._arrive, self._lost, self._formats = arrive, lost, formats

    def connected(self) -> frozenset[str]:
        """Return the other zones that can be reached now."""
        return frozenset(self._links)

    def send(self, zone: str, frame: Frame) -> str | None:
        """Queue a frame for a zone. Return None, or the reason why it was not sent."""
        link = self._links.get(zone)
        if link is None:
            return "unreachable"
        if link.send(frame):
            return None
        if frame.kind == FrameKind.FORMAT:
            # The peer must learn of a new data format before it gets any data in that format. So this announcement
            # cannot just be dropped: close the link, and the next connection begins with it.
            link.abort("queue_full")
        return "queue_full"

    # --- links ----------------------------------------------------------------------------------------------------------

    def _new_link(self, *, dials: bool) -> Link:
        return Link(
            zone=self._zone,
            secret=self._secret,
            dials=dials,
            opened=self._link_opened,
            received=self._arrive,
            closed=self._link_closed,
        )

    def _link_opened(self, link: Link) -> bool:
        assert link.peer is not None
        if link.peer not in self._zones or link.peer == self._zone:
            return False
        if old := self._links.get(link.peer):
            old.abort("replaced")
        self._links[link.peer] = link
        logger.info("transport: %s is connected with %s", self._zone, link.peer)
        self._formats.met(link.peer)
        return True

    def _link_closed(self, link: Link, reason: str) -> None:
        if link.peer is None or self._links.get(link.peer) is not link:
            # This link was never in use, or a newer one has replaced it, so no zone has become unreachable.
            self._lost(None, reason)
            return
        del self._links[link.peer]
        logger.info("transport: %s has lost %s: %s", self._zone, link.peer, reason)
        self._lost(link.peer, reason)

    # --- running --------------------------------------------------------------------------------------------------------

    async def run(self, listening: asyncio.Event | None = None) -> None:
        """Maintain the connections until cancelled. ``listening`` is set once the port is open.

        A zone dials only those before it in the topology, so that each pair of zones has one connection.
        """
        loop = asyncio.get_running_loop()
        own = self._zones[self._zone]
        server = await loop.create_server(lambda: self._new_link(dials=False), own.host, own.port)
        if listening:
            listening.set()
        earlier = list(self._zones)[: list(self._zones).index(self._zone)]
        try:
            async with asyncio.TaskGroup() as tasks:
                for zone in earlier:
                    tasks.create_task(self._dial(zone))
                tasks.create_task(self._send_heartbeats())
        finally:
            server.close()
            for link in list(self._links.values()):
                link.abort("closing")

    async def _dial(self, zone: str) -> None:
        loop, address, wait = asyncio.get_running_loop(), self._zones[zone], 0.05
        while True:
            if zone not in self._links:
                with contextlib.suppress(OSError, TimeoutError):
                    async with asyncio.timeout(1.0):
                        await loop.create_connection(lambda: self._new_link(dials=True), address.host, address.port)
                wait = min(wait * 2, 0.8)
            else:
                wait = 0.05
            await asyncio.sleep(max(wait, 0.1) * random.uniform(0.8, 1.2))

    async def _send_heartbeats(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            await asyncio.sleep(LIFE_SIGN_SECONDS)
            for link in list(self._links.values()):
                if loop.time() - link.heard_at > SILENCE_SECONDS:
                    link.abort("silent")
                else:
                    link.send(None)
