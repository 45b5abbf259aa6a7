"""Send HTTP requests to a collector or its gateway, over a persistent connection (shell)."""

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable
from urllib.parse import urlsplit

from canary.client.connection import ConnectionLost, HttpConnection, open_http, open_tcp
from canary.client.response import Response
from fivenines_core.io.names import addresses_of

type Dial = Callable[[], Awaitable[HttpConnection]]
"""Opens a connection within a few seconds. Raises ``OSError``."""


async def open_any_address(host: str, port: int, address_seconds: float) -> socket.socket:
    """Connect to the host's first, second or last address. Raises ``OSError``.

    A name may resolve to IPv6 first while the server listens only on IPv4. The caller limits the last attempt's time.
    """
    loop = asyncio.get_running_loop()
    *others, last = await addresses_of(host)
    too_slow = []
    for address in others[:2]:
        try:
            async with asyncio.timeout(address_seconds):
                return await open_tcp(loop, address, port)
        except TimeoutError:
            too_slow.append(address)
        except OSError:
            continue
    try:
        return await open_tcp(loop, last, port)
    except OSError:
        if not too_slow:
            raise
    # On a slow link, the only address that works may need all the time that is left.
    return await open_tcp(loop, too_slow[0], port)


def dial_directly(url: str, tls: Callable[[], ssl.SSLContext] | None, timeout_seconds: float) -> Dial:
    """Return a function that connects to ``url``. For an https URL it calls ``tls`` each time, as files may change."""
    parts = urlsplit(url)
    host, is_https = parts.hostname or "127.0.0.1", parts.scheme == "https"
    port = parts.port or (443 if is_https else 80)

    async def dial() -> HttpConnection:
        async with asyncio.timeout(timeout_seconds):
            loop = asyncio.get_running_loop()
            # Two addresses that drop packets must leave time for the third.
            sock = await open_any_address(host, port, address_seconds=timeout_seconds / 3)
            return await open_http(loop, sock, tls() if tls and is_https else None, host)

    return dial


class CollectorLink:
    """One connection to ``url``. ``token`` is called for each request, because its file may change.

    Connecting is a step of its own, since only a failure there proves that nothing was sent.
    """

    def __init__(self, url: str, token: Callable[[], str | None], dial: Dial) -> None:
        parts = urlsplit(url)
        self._host, self._base_path = parts.netloc, parts.path.rstrip("/")
        self._token, self._dial = token, dial
        self._connection: HttpConnection | None = None

    async def connect(self) -> HttpConnection:
        """Open a connection, unless the last one is still usable. Raises ``OSError``."""
        if self._connection is None or not self._connection.usable:
            self.close()
            self._connection = await self._dial()
        return self._connection

    async def request(self, path: str, timeout_seconds: float, body: bytes = b"", headers: str = "") -> Response:
        """GET ``path``, or POST a body to it. Raises ``OSError`` or ``MalformedHttp``, and then closes the connection."""
        if self._connection is None:
            raise ConnectionLost("closed")
        if token := self._token():
            headers += f"Authorization: Bearer {token}\r\n"
        if body:
            headers += f"Content-Length: {len(body)}\r\n"
        head = f"{'POST' if body else 'GET'} {self._base_path}{path} HTTP/1.1\r\nHost: {self._host}\r\n{headers}\r\n"
        try:
            async with asyncio.timeout(timeout_seconds):
                return await self._connection.request(head.encode() + body)
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self._connection is not None:
            self._connection.abort()
            self._connection = None
