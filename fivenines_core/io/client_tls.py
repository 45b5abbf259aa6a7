"""How a client over https knows the other side, and shows who it is itself (shell; a contract module)."""

import ssl
from functools import cache
from pathlib import Path

from fivenines_core.io.certificates import identify, verifying
from fivenines_core.io.renewed_tls import RenewedTls


@cache
def client_tls(
    ca_file: Path | None, certificate_file: Path | None = None, key_file: Path | None = None
) -> ssl.SSLContext:
    """Certificate and host name are verified: by ``ca_file``, or by the machine's own authorities. Renewed files hold for new connections.

    Raises ``OSError`` for files that cannot be used.
    """

    def make() -> ssl.SSLContext:
        context = verifying(ca_file)
        if certificate_file is not None:
            identify(context, certificate_file, key_file or certificate_file)
        return context

    return RenewedTls(make, ca_file, certificate_file, key_file)
