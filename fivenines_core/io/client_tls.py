"""Build the TLS context of an HTTPS client: server verification and an optional client certificate (shell)."""

import ssl
from functools import cache
from pathlib import Path
from typing import Protocol

from fivenines_core.io.certificates import load_certificate, verifying_context
from fivenines_core.io.reloading_tls import ReloadingTlsContext


@cache
def client_tls(
    ca_file: Path | None, certificate_file: Path | None = None, key_file: Path | None = None
) -> ssl.SSLContext:
    """Return a context that verifies certificate and host name against ``ca_file``, or the system's CAs if None.

    When the files change, new connections use the new contents. Raises ``OSError`` for files that cannot be used.
    """

    def make() -> ssl.SSLContext:
        context = verifying_context(ca_file)
        if certificate_file is not None:
            load_certificate(context, certificate_file, key_file or certificate_file)
            # A server that wants a certificate only for some paths asks for it after a TLS 1.3 handshake.
            context.post_handshake_auth = True
        return context

    return ReloadingTlsContext(make, ca_file, certificate_file, key_file)


class TlsFiles(Protocol):
    """A ``collector_tls`` section."""

    @property
    def ca_file(self) -> Path | None:
        """The CAs that verify the server."""

    @property
    def certificate_file(self) -> Path | None:
        """The client's certificate."""

    @property
    def key_file(self) -> Path | None:
        """The client's private key."""


def collector_tls(files: TlsFiles, *urls: str) -> ssl.SSLContext | None:
    """Return the context for the collectors at ``urls``, or None if none uses TLS. Raises ``OSError`` for a bad file."""
    is_needed = any(url.startswith("https:") for url in urls)
    return client_tls(files.ca_file, files.certificate_file, files.key_file) if is_needed else None
