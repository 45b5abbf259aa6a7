"""Query parameters; a wrong one is a 400 that says what would be right. An empty one, as forms send it, is left out (shell)."""

from collections.abc import Collection

from aiohttp import web

LIMIT_MOST = 1_000


def choice(request: web.Request, name: str, known: Collection[str]) -> str | None:
    """One of ``known``, or None."""
    value = request.query.get(name) or None
    if value is not None and value not in known:
        raise web.HTTPBadRequest(text=f"{name} is one of {', '.join(known)}")
    return value


def page(request: web.Request) -> slice:
    """``offset`` and ``limit``."""
    offset = _count(request, "offset", 0, 10**9)
    return slice(offset, offset + _count(request, "limit", 50, LIMIT_MOST))


def _count(request: web.Request, name: str, default: int, most: int) -> int:
    text = request.query.get(name) or str(default)
    if not (text.isdecimal() and len(text) < 20 and int(text) <= most):
        raise web.HTTPBadRequest(text=f"{name} is a whole number from 0 to {most}")
    return int(text)
