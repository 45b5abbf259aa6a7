"""An SSL context that picks up changed certificate, key and CA files without a restart (shell)."""

import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

from fivenines_core.io.reloading import ReloadingValue


class ReloadingTlsContext(ssl.SSLContext):
    """An SSL context for asyncio servers and clients. Each new connection uses the files' current contents."""

    _current: ReloadingValue[ssl.SSLContext]

    def __new__(cls, make: Callable[[], ssl.SSLContext], *files: Path | None) -> Self:
        """Build the first context. Errors that ``make`` raises for unusable files propagate."""
        current = ReloadingValue(make, *files)
        self = super().__new__(cls, current().protocol)
        self._current = current
        return self

    def wrap_bio(self, *arguments: Any, **keywords: Any) -> ssl.SSLObject:
        """Create the TLS object of one connection from the current context."""
        return self._current().wrap_bio(*arguments, **keywords)
