"""Render the console's Jinja templates into HTTP responses (shell).

Pages are cached very briefly, so browsers that request the same URL at the same time share one rendering.
"""

import asyncio
import gzip
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial
from pathlib import Path
from urllib.parse import quote

import jinja2
from aiohttp import web
from aiohttp.typedefs import Handler

from dashboards.config import ConsoleConfig
from dashboards.console import graphs, incident, overview, wording
from dashboards.console.engine_client import NotFound, Standby, Unavailable

CACHE_SECONDS = 0.25
ACCEPTS_GZIP = re.compile(r"\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))", re.IGNORECASE)
"""Matches an ``Accept-Encoding`` that allows gzip. ``gzip;q=0`` forbids it (RFC 9110 §12.5.3)."""

segment = partial(quote, safe="")
"""Percent-encodes a name as a single URL path segment."""


@dataclass(frozen=True, slots=True)
class View:
    """A template's name, the values to render it with, and the HTTP status."""

    template: str
    values: Mapping[str, object]
    status: int = 200


Viewer = Callable[[web.Request], Awaitable[View]]


@dataclass(frozen=True)
class _Rendered:
    status: int
    body: bytes
    at: float = field(default_factory=time.monotonic)

    @cached_property
    def compressed(self) -> bytes:
        return gzip.compress(self.body, compresslevel=6)


class Renderer:
    """Renders templates, and briefly caches each rendered page by URL."""

    def __init__(self, config: ConsoleConfig) -> None:
        self._page_cache: dict[str, asyncio.Task[_Rendered]] = {}
        self._templates = jinja2.Environment(
            loader=jinja2.FileSystemLoader(Path(__file__).parent / "templates"),
            autoescape=True,
            undefined=jinja2.StrictUndefined,
            trim_blocks=True,
            lstrip_blocks=True,
            auto_reload=False,
        )
        self._templates.globals |= {"say": wording, "graphs": graphs, "incidents": incident, "overview": overview}
        self._templates.globals |= {"consoles": config.regions, "own_region": config.region}
        self._templates.filters["segment"] = segment

    def render_text(self, view: View) -> str:
        """Render a view to text."""
        return self._templates.get_template(view.template).render(view.values)

    def handler(self, viewer: Viewer) -> Handler:
        """Wrap a view function as a cached HTTP handler. The view must depend only on the request's URL."""

        async def handle(request: web.Request) -> web.Response:
            self._page_cache = {address: task for address, task in self._page_cache.items() if _is_fresh(task)}
            if request.raw_path not in self._page_cache:
                self._page_cache[request.raw_path] = asyncio.create_task(self._render(viewer, request))
            page = await asyncio.shield(self._page_cache[request.raw_path])
            headers = {"Content-Type": "text/html; charset=utf-8", "Vary": "Accept-Encoding"}
            if ACCEPTS_GZIP.search(request.headers.get("Accept-Encoding", "")):
                headers["Content-Encoding"] = "gzip"
                return web.Response(body=page.compressed, status=page.status, headers=headers)
            return web.Response(body=page.body, status=page.status, headers=headers)

        return handle

    def clear_cache(self) -> None:
        """Drop all cached pages, so that an operator's change shows at once."""
        self._page_cache.clear()

    async def _render(self, viewer: Viewer, request: web.Request) -> _Rendered:
        try:
            view = await viewer(request)
        except Unavailable as error:
            view = error_view(error, request)
        values = {"url": request.rel_url, "now": time.time(), **view.values}
        return _Rendered(view.status, self.render_text(View(view.template, values)).encode())


def error_view(error: Unavailable, request: web.Request) -> View:
    """Return the error page for a failed request to the alarm engine."""
    title, status = ("Not found", 404) if isinstance(error, NotFound) else ("No alarm engine", 503)
    link = None
    if isinstance(error, Standby):
        title, status = "This is the standby", 200
        link = error.active_console and f"{error.active_console.rstrip('/')}{request.rel_url}"
    return View("problem.html", {"title": title, "detail": str(error), "link": link, "now": time.time()}, status)


def _is_fresh(task: asyncio.Task[_Rendered]) -> bool:
    if not task.done():
        return True
    return not task.cancelled() and not task.exception() and time.monotonic() - task.result().at < CACHE_SECONDS
