"""Certificates, keys and authorities may change while a process runs (shell; a contract module)."""

import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

from fivenines_core.io.renewal import Renewed


class RenewedTls(ssl.SSLContext):
    """A context for whoever listens or connects by asyncio: each new connection meets the files as they are then."""

    _now: Renewed[ssl.SSLContext]

    def __new__(cls, make: Callable[[], ssl.SSLContext], *files: Path | None) -> Self:
        """Raises what ``make`` raises for files that cannot be used."""
        now = Renewed(make, *files)
        self = super().__new__(cls, now().protocol)
        self._now = now
        return self

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        """The TLS of one connection."""
        return self._now().wrap_bio(*arguments, **named)
