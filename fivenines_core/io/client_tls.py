"""Build the TLS context of an HTTPS client: server verification and an optional client certificate (shell)."""

import ssl
from functools import cache
from pathlib import Path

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
        return context

    return ReloadingTlsContext(make, ca_file, certificate_file, key_file)
