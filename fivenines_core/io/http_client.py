"""Open HTTP sessions that follow the policy for outgoing connections (shell).

Every session verifies certificates by the same rules as a check. No session uses the environment's proxy by itself,
because a proxy must not stand unasked between fivenines and what it measures, or between its own components. Code that
sends to outside receivers gets the proxy from :func:`proxy_of`.
"""

import os
import socket
import ssl
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any
from urllib.parse import urlsplit

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult

from fivenines_core.io.certificates import verifying_context
from fivenines_core.io.names import addresses_of
from fivenines_core.model.listening import is_loopback
from fivenines_core.model.proxies import environment_proxy


class _SystemTrust(ssl.SSLContext):
    """Loads the system's CAs at the first handshake, because that is slow and most sessions never need them."""

    @cached_property
    def _context(self) -> ssl.SSLContext:
        context = verifying_context(None)
        context.set_alpn_protocols(["http/1.1"])
        return context

    def wrap_bio(self, *arguments: Any, **keywords: Any) -> ssl.SSLObject:
        return self._context.wrap_bio(*arguments, **keywords)


_SYSTEM_TRUST = _SystemTrust(ssl.PROTOCOL_TLS_CLIENT)


class _OwnThreadResolver(AbstractResolver):
    """Gives each lookup a thread, so that one service's hanging names cannot hold back a page about another."""

    def __init__(self, pinned: Mapping[str, Sequence[str]]) -> None:
        self._pinned = pinned

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        results = []
        for address in self._pinned.get(host) or await addresses_of(host, socket.AI_ADDRCONFIG):
            own_family = socket.AF_INET6 if ":" in address else socket.AF_INET
            if family in (socket.AF_UNSPEC, own_family):
                flags = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
                result = ResolveResult(hostname=host, host=address, port=port, family=own_family, proto=0, flags=flags)
                results.append(result)
        return results

    async def close(self) -> None:
        """Do nothing: the threads are shared by all sessions."""


def tcp_connector(
    tls: ssl.SSLContext | None = None, *, pinned: Mapping[str, Sequence[str]] | None = None, **options: Any
) -> aiohttp.TCPConnector:
    """Return a connection pool that verifies servers with ``tls``, by default against the system's CAs.

    ``pinned`` gives the addresses of host names that are not to be looked up.
    """
    return aiohttp.TCPConnector(ssl=tls or _SYSTEM_TRUST, resolver=_OwnThreadResolver(pinned or {}), **options)


def http_session(
    tls: ssl.SSLContext | None = None, *, connector: aiohttp.BaseConnector | None = None, **options: Any
) -> aiohttp.ClientSession:
    """Return a session over ``connector``, or else over a new :func:`tcp_connector` with ``tls``."""
    return aiohttp.ClientSession(connector=connector or tcp_connector(tls), **options)


def proxy_of(url: str) -> str | None:
    """Return the proxy that the environment sets for a URL; never one for loopback."""
    parts = urlsplit(url)
    host, port = parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)
    return None if is_loopback(host) else environment_proxy(parts.scheme, host, port, os.environ)


async def read_start(response: aiohttp.ClientResponse, bytes_max: int) -> bytes:
    """Return the first ``bytes_max`` bytes of a body, or what has arrived when it ends or breaks off.

    ``response.content.read(n)`` would return as soon as any bytes are there.
    """
    body = bytearray()
    with suppress(aiohttp.ClientError, OSError):
        async for chunk in response.content.iter_any():
            body += chunk
            if len(body) >= bytes_max:
                break
    return bytes(body[:bytes_max])


async def read_within(response: aiohttp.ClientResponse, bytes_max: int) -> bytes | None:
    """Return the whole body, or None as soon as it is longer than ``bytes_max``."""
    body = bytearray()
    async for chunk in response.content.iter_any():
        body += chunk
        if len(body) > bytes_max:
            return None
    return bytes(body)
