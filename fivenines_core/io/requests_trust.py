"""Make libraries that are built on ``requests`` trust what a check trusts (shell).

Such libraries accept no TLS context from us. They know only certifi's CAs, and in strict mode they reject some
certificates that curl accepts. So this module wraps the function with which urllib3 creates its contexts. The wrapper
changes nothing outside :func:`system_trust`, because users' Python checks may use ``requests`` in the same process.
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
        return  # if a later urllib3 lacks this function, requests must still be sent, with its default CAs

    def create_context(*arguments: Any, **keywords: Any) -> ssl.SSLContext:
        context: ssl.SSLContext = create(*arguments, **keywords)
        if _IS_ACTIVE.get():
            context.load_default_certs()
            verify_like_curl(context)
        return context

    module.create_urllib3_context = create_context
