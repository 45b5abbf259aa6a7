"""Send ICMP echo requests and wait for a reply, over IPv4 (RFC 792) or IPv6 (RFC 4443) (shell)."""

import asyncio
import contextlib
import errno
import os
import socket
import struct
import sys
from dataclasses import dataclass
from time import monotonic
from typing import Any, NamedTuple

from canary.client.trace import AttemptFailed

TOKEN_BYTES = 8
"""The start of the payload identifies a reply. Some hosts do not echo the rest."""
_HEADER = struct.Struct("!BBHHH")
"""An ICMP message begins with its type, code, checksum, identifier and sequence number."""
_IDENTIFIER, _SEQUENCE = slice(4, 6), slice(6, 8)
_EXTENDED_ERROR = struct.Struct("=IBBBBII")
"""``sock_extended_err`` of ip(7). The address of the error's sender follows it."""
_PMTUDISC_DO = 2
"""The value of ``IP_MTU_DISCOVER`` that forbids fragmenting."""


class _Family(NamedTuple):
    """The numbers that differ between the IP versions. Python does not name Linux's socket options."""

    protocol: int
    request: int
    reply: int
    advice: tuple[int, ...]
    """The types of message, such as a redirect, after which the request is still delivered."""
    level: int
    """The level for ``setsockopt``. In IPv4, the options below are IP_TTL, IP_RECVERR and IP_MTU_DISCOVER."""
    ttl_option: int
    errors_option: int
    mtu_option: int
    address_at: slice
    """The position of the address in a ``sockaddr``."""


_FAMILIES = {
    socket.AF_INET: _Family(
        protocol=socket.IPPROTO_ICMP, request=8, reply=0, advice=(4, 5), address_at=slice(4, 8),
        level=socket.IPPROTO_IP, ttl_option=socket.IP_TTL, errors_option=11, mtu_option=10,
    ),
    socket.AF_INET6: _Family(
        protocol=socket.IPPROTO_ICMPV6, request=128, reply=129, advice=(137,), address_at=slice(8, 24),
        level=socket.IPPROTO_IPV6, ttl_option=socket.IPV6_UNICAST_HOPS, errors_option=25, mtu_option=23,
    ),
}  # fmt: skip
_TTL_EXCEEDED = {(socket.AF_INET, 11), (socket.AF_INET6, 3)}


@dataclass(frozen=True, slots=True)
class EchoOptions:
    """The size of a request's payload, its time to live, and whether routers may fragment it."""

    size: int
    ttl: int | None
    dont_fragment: bool


def open_socket(family: socket.AddressFamily) -> socket.socket:
    """Open an unprivileged ICMP socket, or else a raw one. Raises ``PermissionError`` if neither is allowed."""
    try:
        return socket.socket(family, socket.SOCK_DGRAM, _FAMILIES[family].protocol)
    except OSError:
        return socket.socket(family, socket.SOCK_RAW, _FAMILIES[family].protocol)


def socket_address(ip: str, port: int) -> tuple[Any, ...]:
    """Return the argument for ``connect``, with the interface of a link-local address such as ``fe80::1%eth0``."""
    return socket.getaddrinfo(ip, port, flags=socket.AI_NUMERICHOST)[0][4]


class Echo:
    """The echo requests of one probe. The caller closes ``sock``."""

    def __init__(self, sock: socket.socket, ip: str, options: EchoOptions) -> None:
        self._sock, self._family = sock, _FAMILIES[sock.family]
        self._payload = os.urandom(TOKEN_BYTES).ljust(options.size, b"\0")
        self._sent_at: list[float] = []
        sock.setblocking(False)
        if options.ttl is not None:
            sock.setsockopt(self._family.level, self._family.ttl_option, options.ttl)
        if sys.platform == "linux":
            sock.setsockopt(self._family.level, self._family.errors_option, 1)
            if options.dont_fragment:
                sock.setsockopt(self._family.level, self._family.mtu_option, _PMTUDISC_DO)
        sock.connect(socket_address(ip, 0))

    def send(self) -> None:
        """Send one more request."""
        identifier, sequence = int.from_bytes(self._payload[:2]), len(self._sent_at)
        unsigned = _HEADER.pack(self._family.request, 0, 0, identifier, sequence) + self._payload
        self._sent_at.append(monotonic())
        # The kernel replaces the checksum, except on a raw IPv4 socket.
        self._sock.send(_HEADER.pack(self._family.request, 0, checksum(unsigned), identifier, sequence) + self._payload)

    async def reply(self) -> float:
        """Wait for the reply to any request and return its round-trip seconds. Raises if an ICMP error arrives."""
        while True:
            await _readable(self._sock)
            try:
                message = self._sock.recv(1024)
            except OSError as error:
                self._raise_reported_error(error)
                continue
            if message and message[0] >> 4 == 4:  # a raw IPv4 socket delivers the IP header too
                header_words = message[0] & 0x0F  # its first byte has the IP version, then its length in 4-byte words
                message = message[header_words * 4 :]
            if self._is_ours(message) and message[0] == self._family.reply:
                sequence = int.from_bytes(message[_SEQUENCE])
                if sequence < len(self._sent_at):
                    return monotonic() - self._sent_at[sequence]

    def _is_ours(self, message: bytes) -> bool:
        return message[_HEADER.size :].startswith(self._payload[:TOKEN_BYTES])

    def _raise_reported_error(self, error: OSError) -> None:
        """Raise the ICMP error that is queued on the socket, if there is one and it concerns our requests."""
        if sys.platform != "linux":
            if not isinstance(error, BlockingIOError):
                raise error
            return
        with contextlib.suppress(BlockingIOError):
            request, ancillary, _, _ = self._sock.recvmsg(1024, 1024, socket.MSG_ERRQUEUE)
            _level, _type, report = ancillary[0]
            error_number, _, icmp_type, _, _, _, _ = _EXTENDED_ERROR.unpack_from(report)
            # A raw socket gets the errors of all pings to this address. A router may quote only the request's header,
            # so ours are recognized by the identifier, which ``send`` takes from the payload's first two bytes.
            is_foreign = self._sock.type == socket.SOCK_RAW and request[_IDENTIFIER] != self._payload[:2]
            if is_foreign or icmp_type in self._family.advice:
                return
            sender = socket.inet_ntop(self._sock.family, report[_EXTENDED_ERROR.size :][self._family.address_at])
            raise AttemptFailed("ping_rejected", f"{self._describe(error_number, icmp_type)}, reported by {sender}")

    def _describe(self, number: int, icmp_type: int) -> str:
        if (self._sock.family, icmp_type) in _TTL_EXCEEDED:
            return "time to live exceeded"
        names = {errno.EHOSTUNREACH: "host unreachable", errno.EACCES: "prohibited", errno.EMSGSIZE: "packet too big"}
        return names.get(number) or os.strerror(number).lower()


def checksum(data: bytes) -> int:
    """Return the Internet checksum (RFC 1071)."""
    # 2**16 is 1 modulo 0xFFFF, so the remainder of the data as one number is the ones' complement sum of its 16-bit
    # words. Negating the number gives the complement of that sum.
    return -int.from_bytes(data + b"\0" * (len(data) % 2)) % 0xFFFF


async def _readable(sock: socket.socket) -> None:
    loop, readable = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(sock, readable.set)
    try:
        await readable.wait()
    finally:
        loop.remove_reader(sock)
