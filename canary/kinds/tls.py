"""The ``tls`` check: a handshake, and the time until the certificate expires (shell)."""

import asyncio
import time
from pathlib import Path
from time import monotonic
from typing import Any, Literal
from urllib.parse import urlsplit

from cryptography import x509
from pydantic import Field

from canary.client.classify import failed
from canary.client.probe import Probe
from canary.config.checks import AddressedCheck
from canary.config.names import HostName
from canary.kinds.kind import SimpleKind
from fivenines_core.wire.observation import Phase

DAY_SECONDS = 86400.0


class TlsCheck(AddressedCheck, SimpleKind):
    """A TLS handshake that verifies the chain and host name, and checks the days until the certificate expires."""

    schemes, example = ("tls",), "tls://HOST"

    kind: Literal["tls"]
    host: HostName
    port: int = Field(443, ge=1, le=65535)
    server_name: HostName | None = Field(
        None, description="The name that is sent as SNI and that the certificate must be valid for. Defaults to host."
    )
    ca_file: Path | None = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    min_days: float | None = Field(
        None,
        ge=0,
        description="A ticket is opened when the certificate expires in fewer than this many days. Defaults to "
        "14, or to a sixth of the certificate's validity period if that is less.",
    )

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The ``host`` and ``port`` settings."""
        return self.host, self.port

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"TLS {self.host}:{self.port}"

    @property
    def target(self) -> str:
        """The host and port."""
        return f"{self.host}:{self.port}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take host and port from the URL."""
        url = urlsplit(written.pop("url"))
        if not url.hostname:
            raise ValueError(f"write {cls.example}")
        return {"host": url.hostname, "port": url.port or 443} | written

    async def run(self, probe: Probe) -> None:
        """Shake hands, and warn if the certificate expires soon."""
        trace, context = probe.trace, probe.tools.client(self.ca_file).tls
        async with probe.connected(self) as sock:
            trace.phase = Phase.TLS
            began = monotonic()
            transport, _ = await asyncio.get_running_loop().create_connection(
                asyncio.Protocol, sock=sock, ssl=context, server_hostname=self.server_name or self.host
            )
            trace.tls_ms = (monotonic() - began) * 1000
            try:
                der = transport.get_extra_info("ssl_object").getpeercert(binary_form=True)
            finally:
                transport.abort()
        certificate = x509.load_der_x509_certificate(der)
        expiry, validity = (
            certificate.not_valid_after_utc,
            certificate.not_valid_after_utc - certificate.not_valid_before_utc,
        )
        days_left = trace.certificate_days = (expiry.timestamp() - time.time()) / DAY_SECONDS
        if days_left < min_days_left(self, validity.total_seconds() / DAY_SECONDS):
            trace.warning = failed("certificate_expires_soon", Phase.TLS, f"ends at {expiry:%Y-%m-%d %H:%M} UTC")


def min_days_left(check: TlsCheck, validity_days: float) -> float:
    """Return the days that a certificate valid for ``validity_days`` must have left.

    Certbot renews with a third of the validity left, or half if that is under ten days (EFF, "Certbot 4.0: Long Live
    Short-Lived Certs!"). So with a sixth left, renewal is overdue.
    """
    return min(14.0, validity_days / 6) if check.min_days is None else check.min_days
