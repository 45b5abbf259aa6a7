"""Speak TLS over an open transport, with no buffers beyond OpenSSL's own (shell).

The event loops' ``start_tls`` allocates 256 KB for each connection, and sets timers that a probe's deadline replaces.
"""

import asyncio
import ssl
from typing import Any

_RECORD_BYTES = 16_384


class TlsLayer(asyncio.Protocol):
    """Sits between the transport ``plain`` and ``protocol``, and encrypts what passes between them.

    It has two roles. To ``plain`` it is the protocol, which receives data. To ``protocol`` it is the transport, which
    can be written to. The handshake begins at once, and the future ``handshake`` gets its outcome.
    """

    __slots__ = ("_incoming", "_is_established", "_outgoing", "_plain", "_protocol", "_tls", "handshake")

    def __init__(
        self, plain: asyncio.Transport, protocol: asyncio.Protocol, context: ssl.SSLContext, server_name: str
    ) -> None:
        self._plain, self._protocol = plain, protocol
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=server_name)
        self._is_established = False
        self.handshake: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        plain.set_protocol(self)
        self.data_received(b"")  # this sends the handshake's first message

    def get_extra_info(self, name: str) -> Any:
        """Return ``ssl_object``, or a property of the plain transport."""
        return self._tls if name == "ssl_object" else self._plain.get_extra_info(name)

    def write(self, data: bytes) -> None:
        """Encrypt and send."""
        try:
            view = memoryview(data)
            while view:
                view = view[self._tls.write(view) :]
        except ssl.SSLError as error:
            self._end(error)
        else:
            self._flush()

    def pause_reading(self) -> None:
        """Stop reading. What was read already is still passed on."""
        self._plain.pause_reading()

    def resume_reading(self) -> None:
        """Read again."""
        self._plain.resume_reading()

    def abort(self) -> None:
        """Close at once."""
        self._plain.abort()

    def data_received(self, data: bytes) -> None:
        """Go on with the handshake, and pass on whatever can be decrypted."""
        self._incoming.write(data)
        try:
            if not self._is_established:
                self._tls.do_handshake()
                self._is_established = True
                if not self.handshake.done():
                    self.handshake.set_result(None)
                if not self._incoming.pending:
                    # Hold back our last handshake message until the task that awaits ``handshake`` has run. That task
                    # writes its request, so that both go out in one packet.
                    self.handshake.get_loop().call_soon(self._flush)
                    return
            while self._incoming.pending or self._tls.pending():
                if not (chunk := self._tls.read(_RECORD_BYTES)):
                    self._end(None)
                    return
                self._protocol.data_received(chunk)
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError as error:
            self._end(error)
            return
        self._flush()

    def eof_received(self) -> None:
        """Pass on that the peer has closed its side. The transport then closes."""
        self._protocol.eof_received()

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail the handshake, or pass the loss on."""
        if not self.handshake.done():
            self.handshake.set_exception(exc or ConnectionResetError("closed by the peer during the handshake"))
        self._protocol.connection_lost(exc)

    def _flush(self) -> None:
        if self._outgoing.pending and not self._plain.is_closing():
            self._plain.write(self._outgoing.read())

    def _end(self, error: ssl.SSLError | None) -> None:
        self._flush()  # an alert tells the server why
        self._plain.abort()
        self.connection_lost(error)
