"""Recognize that a server refuses a missing or bad client certificate (shell).

Only some servers say so in a TLS alert. Others send a general alert, or just close the connection, and in TLS 1.3 they
do that after the client's handshake has completed. Such a failure is explained by one more handshake, which observes
whether the server requests a certificate and then hangs up before it has been sent anything else.
"""

import asyncio
import contextlib
import re
import socket
import ssl
from collections.abc import Awaitable, Callable
from time import monotonic

from canary.client.trace import AttemptFailed, Trace
from canary.config.connection import ConnectionSettings
from fivenines_core.io.certificates import load_certificate, unverified_context
from fivenines_core.wire.categories import Phase

HANG_UPS = ("connection_reset", "connection_closed")
MIN_WAIT_SECONDS = 0.25
# The record type of handshake messages, and the types of two such messages: RFC 8446, sections 5.1 and 4.
_HANDSHAKE, _NEW_SESSION_TICKET, _CERTIFICATE_REQUEST = 22, 4, 13
_ALERT = re.compile(r"ALERT_(\w*CERTIFICATE\w*|UNKNOWN_CA)")
_NGINX_PAGE = re.compile(rb"<title>\d+ (No required SSL certificate was sent|The SSL certificate error)</title>")


def refusal_in_alert(error: ssl.SSLError) -> str | None:
    """Return the server's complaint about the client certificate, if the error is such an alert."""
    alert = _ALERT.search(getattr(error, "reason", None) or "")
    return f"the server reports: {alert[1].lower().replace('_', ' ')}" if alert else None


def refusal_in_response(status: int, body: bytes) -> str | None:
    """Return nginx's complaint about the client certificate, which it sends as an error page instead of an alert."""
    page = _NGINX_PAGE.search(body[:200]) if status in (400, 495, 496) else None
    return page[1].decode() if page else None


def refusal_wait_seconds(handshake_seconds: float) -> float:
    """Return how long after a TLS 1.3 handshake a refusal may take to arrive."""
    return MIN_WAIT_SECONDS + 2 * handshake_seconds


async def explain_hang_up(
    trace: Trace,
    connect: Callable[[], Awaitable[socket.socket]],
    settings: ConnectionSettings,
    host: str,
    deadline: float,
) -> None:
    """If the trace's TLS connection failed because of the client certificate, replace its verdict to say so."""
    if trace.verdict is None or trace.verdict.reason not in (*HANG_UPS, "tls_error"):
        return
    with contextlib.suppress(AttemptFailed, OSError):  # a timeout included: the verdict stands
        async with asyncio.timeout(deadline - monotonic()):
            with await connect() as sock:
                is_refused = await _is_refused(sock, settings, host)
        if is_refused:
            trace.phase = Phase.TLS
            detail = "the server rejects it" if settings.certificate_file else "the server requires one"
            trace.fail("client_certificate_refused", detail)


async def _is_refused(sock: socket.socket, settings: ConnectionSettings, host: str) -> bool:
    """Make a handshake, and return True if the server requests a certificate and then ends the connection."""
    received: set[int] = set()
    incoming, outgoing, loop = ssl.MemoryBIO(), ssl.MemoryBIO(), asyncio.get_running_loop()
    tls = _observing_context(settings, received).wrap_bio(incoming, outgoing, server_hostname=settings.tls_name(host))

    async def drive(step: Callable[[], object]) -> None:
        """Exchange records until ``step`` succeeds, or a session ticket shows that the server has accepted us.

        ``step`` is the handshake or a read. It works only on the two buffers, and raises ``SSLWantReadError`` while it
        needs more from the server. Then ``outgoing`` is sent, the server's reply is put in ``incoming``, and it is
        called again.
        """
        while _NEW_SESSION_TICKET not in received:
            with contextlib.suppress(ssl.SSLWantReadError):
                # An empty read means that the server has closed the connection.
                if step() == b"":
                    raise ConnectionResetError
                await loop.sock_sendall(sock, outgoing.read())
                return
            await loop.sock_sendall(sock, outgoing.read())
            if _NEW_SESSION_TICKET not in received:
                data = await loop.sock_recv(sock, 65536)
                if data:
                    incoming.write(data)
                else:
                    incoming.write_eof()

    began = monotonic()
    try:
        await drive(tls.do_handshake)
        if _CERTIFICATE_REQUEST in received and tls.version() == "TLSv1.3":
            await asyncio.wait_for(drive(tls.read), refusal_wait_seconds(monotonic() - began))
    except ssl.SSLError, ConnectionError:
        return _CERTIFICATE_REQUEST in received and _NEW_SESSION_TICKET not in received
    return False


def _observing_context(settings: ConnectionSettings, received: set[int]) -> ssl.SSLContext:
    """Return a context that adds the types of the server's handshake messages to ``received``.

    It does not verify the server, since no data is sent and the result can only rename a failure.
    """

    def observe(_tls: object, direction: str, _version: int, content: int, message: int, _data: bytes) -> None:
        if direction == "read" and content == _HANDSHAKE:
            received.add(message)

    context = unverified_context()
    # Python shows handshake messages only to this private hook. Without it, the failure keeps its original reason.
    if hasattr(context, "_msg_callback"):
        context._msg_callback = observe
    if settings.certificate_file is not None:
        load_certificate(context, settings.certificate_file, settings.key_file or settings.certificate_file)
    return context
