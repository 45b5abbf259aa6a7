"""The ``tls`` check: a handshake, at once or after STARTTLS, and the time until a certificate expires (shell)."""

import asyncio
import contextlib
import socket
from functools import partial
from time import monotonic
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from pydantic import Field

from canary.client.client_certificate import HANG_UPS, explain_hang_up, refusal_wait_seconds
from canary.client.connection import ConnectionLost, open_stream
from canary.client.dialer import prepare_connection
from canary.client.probe import Probe
from canary.client.starttls import DEFAULT_PORTS, StartTls, request_tls
from canary.client.trace import Trace
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from canary.config.names import HostName, format_address
from canary.kinds.kind import SimpleKind
from canary.protocols.greetings import send_last
from fivenines_core.model.settings import Holds
from fivenines_core.wire.categories import Phase


class TlsCheck(ConnectionSettings, AddressedCheck, SimpleKind):
    """A TLS handshake that verifies the chain and host name, and checks the days until a certificate expires."""

    schemes, example = ("tls",), "tls://HOST"

    kind: Literal["tls"]
    host: Annotated[HostName, Holds.PUBLIC]
    port: int = Field(443, ge=1, le=65535)
    starttls: StartTls | None = Field(
        None, description="The protocol in which to request TLS, on a port that begins in plain text."
    )

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TLS {self.target}"

    @property
    def target(self) -> str:
        """The host and port."""
        return format_address(self.host, self.port)

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take host and port from the URL."""
        url = urlsplit(written.pop("url"))
        if not url.hostname:
            raise ValueError(f"write {cls.example}")
        port = DEFAULT_PORTS.get(str(written.get("starttls")), 443) if url.port is None else url.port
        return {"host": url.hostname, "port": port} | written

    def prepare(self) -> None:
        """Load the CA file, the client certificate and the proxy's password."""
        prepare_connection(self)

    async def run(self, probe: Probe) -> None:
        """Shake hands, and warn if a certificate expires soon."""
        with await self._connect(probe) as sock:
            async with open_stream(sock) as (reader, writer):
                await probe.start_tls(writer, self, self.host)
                if self.certificate_file:
                    await _wait_for_refusal(reader, probe)
                if self.starttls == "smtp":  # a mail server logs a client that just hangs up, for fail2ban to find
                    await send_last(writer, b"QUIT\r\n")

    async def attempt(self, probe: Probe) -> Trace:
        """Run the probe, and find out whether a failed handshake is due to the client certificate."""
        trace = await super().attempt(probe)
        if trace.phase is Phase.TLS:
            again = Probe(probe.tools, probe.turn, probe.deadline, trace.address)
            await explain_hang_up(trace, partial(self._connect, again), self, self.host, probe.deadline)
        if trace.tls_ms is not None and trace.verdict and trace.verdict.reason in HANG_UPS:
            trace.verdict = None  # a server may close the connection of a client that it has accepted
        return trace

    async def _connect(self, probe: Probe) -> socket.socket:
        """Return a socket on which the server expects the handshake."""
        sock = await probe.open_socket(self)
        try:
            if self.starttls:
                await request_tls(sock, self.starttls)
        except BaseException:
            sock.close()
            raise
        return sock


async def _wait_for_refusal(reader: asyncio.StreamReader, probe: Probe) -> None:
    """Wait briefly, since in TLS 1.3 a server refuses a client certificate only after the handshake."""
    seconds = min(refusal_wait_seconds((probe.trace.tls_ms or 0) / 1000), (probe.deadline - monotonic()) / 2)
    with contextlib.suppress(TimeoutError):
        if not await asyncio.wait_for(reader.read(1), seconds):
            raise ConnectionLost("closed by the peer")
