"""Recognize the greeting of MySQL or MariaDB, and answer it as a client without an account would (shell).

These servers count each connection that ends within the handshake, and block the client's address after 100 of them
(``max_connect_errors``). A login that is refused does not count. See "Connection Phase" in MySQL's protocol manual.
"""

import asyncio
import re
import struct

from canary.client.trace import AttemptFailed, Trace

_GREETING = re.compile(rb"\x0a[ -~]+\x00.{12}\x00", re.DOTALL)
"""Protocol 10, the server's version, a connection id, the start of a challenge, and a filler."""
_REFUSAL = re.compile(rb"\xff(?P<code>.[\x03-\x27])(?:#\w{5})?(?P<message>[^\x00]+)", re.DOTALL)
"""An error in place of the greeting. Its code, with the low byte first, is roughly between 1,000 and 10,000."""
_NO_ACCOUNT_FOR_HOST = 1130
_REASON_BY_CODE = {1040: "too_many_connections", 1129: "host_blocked"}

_HEADER_BYTES = 4
_OK, _SWITCH_METHOD = b"\x00", b"\xfe"
_QUIT = b"\x01"
_CAPABILITIES = 0x1 | 0x200 | 0x8000 | 0x80000
"""CLIENT_LONG_PASSWORD, CLIENT_PROTOCOL_41, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH."""
_MAX_PACKET_BYTES, _UTF8 = 2**24, 33
_ED25519_SIGNATURE_BYTES = 64


def _packet(number: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "little") + bytes([number]) + payload


LOGIN = _packet(
    1, struct.pack("<IIB23x", _CAPABILITIES, _MAX_PACKET_BYTES, _UTF8) + b"fivenines\0\0mysql_native_password\0"
)
"""The login of the user ``fivenines``, with an empty password."""


def _payload(received: bytes) -> bytes:
    """Return the payload if ``received`` is exactly one packet, and otherwise nothing."""
    payload = received[_HEADER_BYTES:]
    return payload if int.from_bytes(received[:3], "little") == len(payload) else b""


def is_greeting(received: bytes) -> bool:
    """Return whether a server's first bytes ask for a login to MySQL."""
    return _GREETING.match(_payload(received)) is not None


def raise_for_refusal(received: bytes, trace: Trace) -> None:
    """Raise ``AttemptFailed`` if a server's first bytes are an error of MySQL, and leave its message in the trace."""
    refusal = _REFUSAL.fullmatch(_payload(received))
    if refusal is None:
        return
    code = int.from_bytes(refusal["code"], "little")
    if code != _NO_ACCOUNT_FOR_HOST:  # a healthy server says that to a monitor which it does not know
        trace.body = refusal["message"]
        raise AttemptFailed(_REASON_BY_CODE.get(code, "not_ready"), f"MySQL error {code}")


async def try_login(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answer the greeting, and go on until the server has refused or accepted the login."""
    writer.write(LOGIN)
    reply = await reader.read(4096)
    if _payload(reply).startswith(_SWITCH_METHOD):
        number = reply[_HEADER_BYTES - 1]
        # The server picks one of its methods for an unknown user. A proof of the wrong length would count as an error.
        proof = bytes(_ED25519_SIGNATURE_BYTES) if b"client_ed25519\0" in reply else b""
        writer.write(_packet((number + 1) % 256, proof))
        reply = await reader.read(4096)
    if _payload(reply).startswith(_OK):  # the server has an anonymous account
        writer.write(_packet(0, _QUIT))
        await reader.read(4096)
