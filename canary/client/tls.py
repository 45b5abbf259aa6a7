"""Build the TLS contexts of probes, and reload them when their files change (shell)."""

import ssl
from functools import cache
from pathlib import Path
from typing import Literal

from canary.config.connection import ConnectionSettings
from fivenines_core.io.certificates import load_certificate, verifying_context
from fivenines_core.io.reloading import ReloadingValue

HTTP_ALPN = ("http/1.1",)
type Verified = Literal["chain and name", "chain", "nothing"]


def ssl_context(settings: ConnectionSettings, alpn: tuple[str, ...] = (), *, check_name: bool = True) -> ssl.SSLContext:
    """Return the shared context for these settings, which offers the protocols ``alpn``. Do not change it.

    Without ``check_name`` only the chain is verified. Raises OSError if a file has never been usable.
    """
    verified: Verified = "nothing" if not settings.verify else "chain and name" if check_name else "chain"
    return reloading_context(settings.ca_file, settings.certificate_file, settings.key_file, verified, alpn)()


def tls_context(ca_file: str | None) -> ReloadingValue[ssl.SSLContext]:
    """Return the verifying context for a store's endpoints. Raises OSError if ``ca_file`` is unusable at first."""
    return reloading_context(Path(ca_file) if ca_file else None, None, None, "chain and name", HTTP_ALPN)


@cache
def reloading_context(
    ca_file: Path | None,
    certificate_file: Path | None,
    key_file: Path | None,
    verified: Verified,
    alpn: tuple[str, ...],
) -> ReloadingValue[ssl.SSLContext]:
    """Return a context that is rebuilt when its files change.

    It is cached for the whole process, because loading the system's CAs blocks for a quarter of a second.
    """

    def build() -> ssl.SSLContext:
        context = verifying_context(ca_file)
        context.options |= ssl.OP_NO_TICKET  # every fresh handshake is a full one
        context.check_hostname = verified == "chain and name"
        if verified == "nothing":
            context.verify_mode = ssl.CERT_NONE
        if certificate_file is not None:
            load_certificate(context, certificate_file, key_file or certificate_file)
            # A server that wants a certificate only for some paths asks for it after a TLS 1.3 handshake. HTTP/2, which
            # gRPC uses, forbids that request (RFC 8740, section 3).
            context.post_handshake_auth = "h2" not in alpn
        if alpn:
            context.set_alpn_protocols(alpn)
        return context

    return ReloadingValue(build, ca_file, certificate_file, key_file)
