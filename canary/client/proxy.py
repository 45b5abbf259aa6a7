"""Reach a target through an HTTP or SOCKS5 proxy (shell)."""

import asyncio
import base64
import re
import socket

lazy from python_socks import ProxyError, ProxyType
lazy from python_socks.async_.asyncio import Proxy as SocksClient

from canary.client.trace import AttemptFailed
from canary.config import EndpointConfig
from canary.config.connection import ProxySettings, ProxyUrl, parse_proxy
from canary.config.names import format_address
from fivenines_core.io.secret_file import read_secret

MAX_REPLY_BYTES = 16 * 1024
_STATUS_LINE = re.compile(rb"HTTP/\d\.\d +(\d{3})")
_BY_SOCKS_REPLY = {  # RFC 1928, section 6
    1: "proxy_connect_failed",
    3: "connect_unreachable",
    4: "connect_unreachable",
    5: "connect_refused",
    6: "connect_timeout",
}


class Proxy:
    """The proxy of one attempt. Raises OSError or ValueError if its password file has never been usable."""

    def __init__(self, url: str, settings: ProxySettings) -> None:
        self.url: ProxyUrl = parse_proxy(url)
        self.name = format_address(self.url.host, self.url.port)
        file = settings.proxy_password_file
        self._password = read_secret(file) if file else self.url.password or ""

    def forwards(self, endpoint: EndpointConfig, host: str, port: int) -> bool:
        """Return True if a request to this address of the endpoint is forwarded rather than tunnelled.

        A proxy rewrites the Host header of what it forwards, so a chosen address needs a tunnel even without TLS.
        """
        return self.url.scheme == "http" and not endpoint.tls and (host, port) == (endpoint.host, endpoint.port)

    def reject_own_response(self, status: int, headers: dict[str, str]) -> None:
        """Raise :class:`AttemptFailed` if the response to a forwarded request is recognizably the proxy's own error."""
        is_from_tinyproxy = headers.get("server", "").startswith("tinyproxy")
        if status == 407 or (status >= 400 and (is_from_tinyproxy or "x-squid-error" in headers)):
            raise self.failure(_status_reason(status), f"HTTP {status}")

    def forwarded(self, request: bytes, authority: str) -> bytes:
        """Return a request to ``http://authority`` in the form that a proxy forwards (RFC 9112, section 3.2.2)."""
        method, _, rest = request.partition(b" ")
        line, _, rest = rest.partition(b"\r\n")
        return b"%b http://%b%b\r\n%b%b" % (method, authority.encode(), line, self._login_header(), rest)

    async def open_tunnel(self, sock: socket.socket, host: str, port: int) -> None:
        """Have the proxy at the other end of ``sock`` connect it to the target. Raises :class:`AttemptFailed`."""
        try:
            await (self._http_tunnel if self.url.scheme == "http" else self._socks_tunnel)(sock, host, port)
        except OSError as error:
            raise self.failure("proxy_refused", error.strerror or str(error)) from error

    def failure(self, reason: str, detail: str) -> AttemptFailed:
        """Return a failure that names this proxy."""
        return AttemptFailed(reason, f"{self.name}: {detail}")

    def _login_header(self) -> bytes:
        if self.url.username is None:
            return b""
        return b"Proxy-Authorization: Basic %b\r\n" % base64.b64encode(f"{self.url.username}:{self._password}".encode())

    async def _http_tunnel(self, sock: socket.socket, host: str, port: int) -> None:
        """Open the tunnel with a CONNECT request.

        python-socks is not used here, because it reads the reply with one ``recv``, which may take too little or too
        much.
        """
        loop, target = asyncio.get_running_loop(), format_address(host, port).encode()
        await loop.sock_sendall(
            sock, b"CONNECT %b HTTP/1.1\r\nHost: %b\r\n%b\r\n" % (target, target, self._login_header())
        )
        reply = b""
        while not reply.endswith((b"\n\r\n", b"\n\n")) and len(reply) < MAX_REPLY_BYTES:
            # Never read past the blank line: what follows is the target's, such as a mail server's greeting. At the
            # start of a line, one more byte may complete the blank line. Anywhere else, it takes at least two.
            piece = await loop.sock_recv(sock, 1 if reply.endswith((b"\n", b"\n\r")) else 2)
            reply += piece
            if not piece or not reply.startswith(b"HTTP/"[: len(reply)]):
                break
        status_line = _STATUS_LINE.match(reply)
        if status_line is None or len(reply) >= MAX_REPLY_BYTES:
            raise self.failure("proxy_refused", "no valid HTTP response to CONNECT")
        status = int(status_line[1])
        if status // 100 != 2:
            raise self.failure(_status_reason(status), f"HTTP {status}")

    async def _socks_tunnel(self, sock: socket.socket, host: str, port: int) -> None:
        url = self.url
        client = SocksClient(
            ProxyType.SOCKS5,
            url.host,
            url.port,
            url.username,
            self._password,
            rdns=True,
            forward=_Connected(sock),  # type: ignore[arg-type]
        )
        try:
            await client.connect(host, port, timeout=float("inf"))
        except ProxyError as error:
            is_login = "authentication" in str(error).lower()
            reason = "proxy_login_refused" if is_login else _BY_SOCKS_REPLY.get(error.error_code or 0, "proxy_refused")
            raise self.failure(reason, str(error)) from error


class _Connected:
    """Hands python-socks a socket that is already connected to the proxy.

    A failure to reach the proxy can then be told from a failure to open the tunnel.
    """

    def __init__(self, sock: socket.socket) -> None:
        self._sock = sock

    async def connect(self, **_: object) -> socket.socket:
        return self._sock


def _status_reason(status: int) -> str:
    if status in (401, 407):  # tinyproxy responds to a wrong password with 401
        return "proxy_login_refused"
    # A 5xx means that the proxy could not reach the target, except for 501, which rejects the method.
    return "proxy_connect_failed" if status >= 500 and status != 501 else "proxy_refused"
