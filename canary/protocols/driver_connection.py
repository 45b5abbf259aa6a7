"""Give a driver's protocol a connection that a probe has opened and timed, and that ends with the probe (shell)."""

import asyncio
import contextlib
import socket
from collections.abc import Callable
from time import monotonic
from typing import Any

from canary.client.probe import Probe
from canary.client.tls import ssl_context
from canary.client.trace import Trace
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from fivenines_core.wire.categories import Phase


class DriverConnections:
    """The connections of one probe. :meth:`close` drops them, in whatever state the driver has left them."""

    def __init__(self, alpn: tuple[str, ...] = (), *, check_name: bool = True) -> None:
        self._alpn, self._check_name = alpn, check_name
        self._opened = contextlib.ExitStack()

    async def open_socket(self, probe: Probe, check: AddressedCheck) -> socket.socket:
        """Connect to one of the check's addresses."""
        return self._opened.enter_context(await probe.open_socket(check))

    async def attach[P: asyncio.BaseProtocol](
        self, probe: Probe, sock: socket.socket, factory: Callable[[], P], **tls: Any
    ) -> tuple[asyncio.Transport, P]:
        """Start the protocol on the socket, which only the transport closes from now on."""
        # Take the descriptor from the old socket object, which ``close`` would close without the event loop knowing.
        # Another probe that got the same descriptor number would then fail.
        sock = socket.socket(fileno=sock.detach())
        transport, protocol = await asyncio.get_running_loop().create_connection(factory, sock=sock, **tls)
        self._opened.callback(transport.abort)
        probe.trace.phase = Phase.WAIT
        return transport, protocol

    async def attach_with_tls[P: asyncio.BaseProtocol](
        self, probe: Probe, sock: socket.socket, factory: Callable[[], P], settings: ConnectionSettings, name: str
    ) -> tuple[asyncio.Transport, P]:
        """Shake hands with the server called ``name``, then start the protocol."""
        probe.trace.phase, began = Phase.TLS, monotonic()
        context = ssl_context(settings, self._alpn, check_name=self._check_name)
        transport, protocol = await self.attach(probe, sock, factory, ssl=context, server_hostname=name)
        probe.trace.tls_ms = (monotonic() - began) * 1000
        probe.record_certificates(transport.get_extra_info("ssl_object"), settings)
        return transport, protocol

    def close(self) -> None:
        """Close all connections at once."""
        self._opened.close()


def record_response_time(trace: Trace, began: float) -> None:
    """Record the time since the monotonic ``began``, without what connecting took."""
    trace.http_ms = (monotonic() - began) * 1000 - sum(ms or 0.0 for ms in (trace.dns_ms, trace.tcp_ms, trace.tls_ms))
