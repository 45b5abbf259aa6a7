"""Open HTTP connections to a collector (shell)."""

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable
from urllib.parse import urlsplit

from canary.client.connection import HttpConnection, open_http, open_tcp

Dial = Callable[[], Awaitable[HttpConnection]]
"""Opens a connection within a few seconds. Raises ``OSError``."""


def dial_directly(url: str, tls: Callable[[], ssl.SSLContext] | None, timeout_seconds: float) -> Dial:
    """Return a function that connects to ``url``. For an https URL it calls ``tls`` each time, as files may change."""
    parts = urlsplit(url)
    host, is_https = parts.hostname or "127.0.0.1", parts.scheme == "https"
    port = parts.port or (443 if is_https else 80)

    async def dial() -> HttpConnection:
        async with asyncio.timeout(timeout_seconds):
            loop = asyncio.get_running_loop()
            addresses = await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM)
            sock = await open_tcp(loop, str(addresses[0][4][0]), port)
            return await open_http(loop, sock, tls() if tls and is_https else None, host)

    return dial
