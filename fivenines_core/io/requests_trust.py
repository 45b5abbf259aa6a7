"""Make libraries that are built on ``requests`` trust what a check trusts (shell).

They take no TLS context, know only certifi's CAs, and are strict from Python 3.13. So urllib3's factory is wrapped,
with no effect outside :func:`system_trust`: users' Python checks share the process.
"""

import contextlib
import importlib
import ssl
from collections.abc import Iterator
from contextvars import ContextVar
from functools import cache
from typing import Any

from fivenines_core.io.certificates import verify_like_curl

_IS_ACTIVE = ContextVar("system_trust", default=False)


@contextlib.contextmanager
def system_trust() -> Iterator[None]:
    """Within the block, this thread's new connections also trust the system's CAs, and verify as curl does."""
    _wrap_factory()
    token = _IS_ACTIVE.set(True)
    try:
        yield
    finally:
        _IS_ACTIVE.reset(token)


@cache
def _wrap_factory() -> None:
    module: Any = importlib.import_module("urllib3.connection")
    if (create := getattr(module, "create_urllib3_context", None)) is None:
        return  # a later urllib3 must still deliver, with its own trust

    def create_context(*arguments: Any, **keywords: Any) -> ssl.SSLContext:
        context: ssl.SSLContext = create(*arguments, **keywords)
        if _IS_ACTIVE.get():
            context.load_default_certs()
            verify_like_curl(context)
        return context

    module.create_urllib3_context = create_context
