"""Request TLS on a connection that begins in plain text: SMTP, IMAP, POP3 and PostgreSQL (shell)."""

import asyncio
import re
import socket
import struct
from typing import Literal, NamedTuple

from canary.client.connection import ConnectionLost
from canary.client.trace import AttemptFailed
from fivenines_core.model.masking import without_secrets

StartTls = Literal["smtp", "imap", "pop3", "postgres"]
DEFAULT_PORTS = {"smtp": 25, "imap": 143, "pop3": 110, "postgres": 5432}
MAX_REPLY_BYTES = 16 * 1024


class _Step(NamedTuple):
    """A command, a pattern for the last line of its reply, and the start of that line if the server agrees.

    A greeting has no command. In a command, ``%b`` stands for our own address.
    """

    name: str
    command: bytes
    last_line: bytes
    success: bytes


_LINE = rb"\A.*\n"
_SMTP_LINE = rb"(?m)^(?!\d{3}-).*\n"
"""The last line of an SMTP reply, such as ``250 OK``. Those before it have a hyphen, as in ``250-STARTTLS``."""
_IMAP_TAGGED_LINE = rb"(?m)^(?!\* ).*\n"
"""The line that answers an IMAP command, such as ``A1 OK``. Any before it begin with an asterisk."""
_FIRST_BYTE = rb"(?s)\A."
POSTGRES_SSL_REQUEST = struct.pack("!II", 8, 80877103)
"""The message's length and a fixed code. The server replies with one byte: S to accept TLS, or N."""
_DIALOGUES = {
    "smtp": (  # RFC 3207
        _Step("greeting", b"", _SMTP_LINE, b"220"),
        _Step("EHLO", b"EHLO %b\r\n", _SMTP_LINE, b"250"),
        _Step("STARTTLS", b"STARTTLS\r\n", _SMTP_LINE, b"220"),
    ),
    "imap": (  # RFC 9051, section 6.2.1
        _Step("greeting", b"", _LINE, b"* OK"),
        _Step("STARTTLS", b"A1 STARTTLS\r\n", _IMAP_TAGGED_LINE, b"A1 OK"),
    ),
    "pop3": (_Step("greeting", b"", _LINE, b"+OK"), _Step("STLS", b"STLS\r\n", _LINE, b"+OK")),  # RFC 2595, section 4
    "postgres": (_Step("SSLRequest", POSTGRES_SSL_REQUEST, _FIRST_BYTE, b"S"),),
}


async def request_tls(sock: socket.socket, protocol: StartTls) -> None:
    """Return once the server expects the handshake. Raises :class:`AttemptFailed` or OSError."""
    loop = asyncio.get_running_loop()
    for step in _DIALOGUES[protocol]:
        if step.command:
            await loop.sock_sendall(sock, step.command.replace(b"%b", _address_literal(sock)))
        reply = b""
        while not (line := re.search(step.last_line, reply)):
            if len(reply) > MAX_REPLY_BYTES:
                raise AttemptFailed("starttls_refused", f"{step.name}: the reply is too long")
            piece = await loop.sock_recv(sock, 4096)
            if not piece:
                raise ConnectionLost(f"closed by the peer at {step.name}")
            reply += piece
        if not line[0].upper().startswith(step.success):
            text = "".join(filter(str.isprintable, line[0].decode(errors="replace")))
            text = "the server has TLS turned off" if text == "N" else without_secrets(text, anywhere=True)
            raise AttemptFailed("starttls_refused", f"{step.name}: {text}")


def _address_literal(sock: socket.socket) -> bytes:
    """Return our address as a client without a domain name gives it in EHLO (RFC 5321, section 4.1.3)."""
    ip = sock.getsockname()[0]
    return (f"[IPv6:{ip}]" if ":" in ip else f"[{ip}]").encode()
