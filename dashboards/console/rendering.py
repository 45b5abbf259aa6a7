"""Render the console's Jinja templates into HTTP responses (shell).

Pages are cached very briefly, so browsers that request the same URL at the same time share one rendering.

Every address in a page starts with the template variable ``root``, so that a proxy can serve the console under any path.
"""

import asyncio
import gzip
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from math import inf
from pathlib import Path
from urllib.parse import quote

from aiohttp import web
from aiohttp.typedefs import Handler
lazy import jinja2

from dashboards.config import ConsoleConfig
from dashboards.console import (
    ages,
    budget_graph,
    customers,
    gaps,
    graphs,
    incident,
    incident_buttons,
    jobs,
    locations,
    matrix,
    outage_wording,
    overload,
    overview,
    part_wording,
    service_detail,
    sources,
    wording,
)
from dashboards.console.engine_client import AlarmEngineClient, NotFound, Standby, Unavailable
from dashboards.console.extension import Extension
from dashboards.console.incident_page import excused_text
from dashboards.console.local_times import field_text
from fivenines_core.io.process_metrics import VERSION
from fivenines_core.io.responses import accepts_gzip
from fivenines_core.model import (
    account_wording,
    customer_wording,
    gap_wording,
    unknown_events,
    unknown_wording,
    uptime_wording,
)
from fivenines_core.model.formatting import plural, roughly, sample_note
from fivenines_core.model.outage_id import outage_id, parse_outage_id
from fivenines_core.model.unbroken import with_unbroken_values
from fivenines_core.wire.api_services import Services
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.part import parse_name, parse_part
from fivenines_core.wire.recorded_times import recorded_together

CACHE_SECONDS = 0.25
FRAME_CACHE_SECONDS = 10.0
OVERLOAD_KEPT_SECONDS = 60.0
"""An overloaded alarm engine often responds too late, so the notice outlasts its last response by this long."""
TEMPLATES_WITH_PANEL = ("services.html", "incident.html")
PATH_PREFIX = re.compile(r"(/[\w~-][\w.~-]*)+/?", re.ASCII)
"""A usable ``X-Forwarded-Prefix``: a plain path, which cannot name another host."""

segment = partial(quote, safe="")
"""Percent-encodes a name as a single URL path segment."""


@dataclass(frozen=True, slots=True)
class View:
    """A template's name, the values to render it with, and the HTTP status."""

    template: str
    values: Mapping[str, object]
    status: int = 200


type Viewer = Callable[[web.Request], Awaitable[View]]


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

    def __init__(self, config: ConsoleConfig, engine: AlarmEngineClient, extension: Extension) -> None:
        self._config = config
        self._engine = engine
        self._extension = extension
        # The frame is what every page shows around its contents. These values for it come from the alarm engine.
        self._frame_expires_at = 0.0
        self._time_zone = "UTC"
        self._is_distributed = False
        self._overloaded_until = -inf
        self._sample_note = ""
        self._page_cache: dict[tuple[str, str], asyncio.Task[_Rendered]] = {}

    @cached_property
    def _templates(self) -> jinja2.Environment:
        templates = jinja2.Environment(
            loader=jinja2.FileSystemLoader(Path(__file__).parent / "templates"),
            autoescape=True,
            undefined=jinja2.StrictUndefined,
            trim_blocks=True,
            lstrip_blocks=True,
            auto_reload=False,
        )
        templates.globals |= {"say": wording, "graphs": graphs, "incidents": incident, "overview": overview}
        templates.globals |= {"details": service_detail, "matrices": matrix, "jobs": jobs, "locations": locations}
        templates.globals |= {"excused_text": excused_text, "accounts": account_wording, "roughly": roughly}
        templates.globals |= {"uptime_words": uptime_wording, "budget_graph": budget_graph, "plural": plural}
        templates.globals |= {"sources": sources, "part_words": part_wording, "ages": ages, "overload": overload}
        templates.globals |= {"customers": customers, "customer_words": customer_wording}
        templates.globals |= {
            "outage_words": outage_wording,
            "outage_id": outage_id,
            "parse_outage_id": parse_outage_id,
            "parse_name": parse_name,
            "parse_part": parse_part,
        }
        templates.globals |= {"gaps": gaps, "gap_words": gap_wording, "incident_buttons": incident_buttons}
        templates.globals |= {"unknown_events": unknown_events, "unknown_words": unknown_wording}
        templates.globals |= {"field_text": field_text, "recorded_together": recorded_together}
        templates.globals |= {"config": self._config, "version": VERSION, "panel": ""}
        templates.filters["segment"] = segment
        return templates

    def render_text(self, view: View, request: web.Request) -> str:
        """Render a view to text."""
        common = {"url": request.rel_url, "root": root_of(request), "zone": self._time_zone, "now": time.time()}
        common["sample_note"] = self._sample_note
        common["is_overloaded"] = time.monotonic() < self._overloaded_until
        common["is_distributed"] = self._is_distributed
        html = self._templates.get_template(view.template).render({**common, **view.values})
        return with_unbroken_values(html)

    def respond(self, view: View, request: web.Request) -> web.Response:
        """Render a view to a response, without the cache."""
        return web.Response(text=self.render_text(view, request), status=view.status, content_type="text/html")

    def handler(self, viewer: Viewer) -> Handler:
        """Wrap a view function as a cached HTTP handler. The view must depend only on the request's URL."""

        async def handle(request: web.Request) -> web.Response:
            self._page_cache = {address: task for address, task in self._page_cache.items() if _is_fresh(task)}
            key = (request.raw_path, root_of(request))
            if key not in self._page_cache:
                self._page_cache[key] = asyncio.create_task(self._render(viewer, request))
            page = await asyncio.shield(self._page_cache[key])
            headers = {"Content-Type": "text/html; charset=utf-8", "Vary": "Accept-Encoding"}
            if accepts_gzip(request):
                headers["Content-Encoding"] = "gzip"
                return web.Response(body=page.compressed, status=page.status, headers=headers)
            return web.Response(body=page.body, status=page.status, headers=headers)

        return handle

    def clear_cache(self) -> None:
        """Drop all cached pages, so that an operator's change shows at once."""
        self._page_cache.clear()

    async def _render(self, viewer: Viewer, request: web.Request) -> _Rendered:
        view, _ = await asyncio.gather(_view_or_error(viewer, request), self._refresh_frame())
        if view.template in TEMPLATES_WITH_PANEL:
            view = replace(view, values={**view.values, "panel": await self._extension.panel(root_of(request))})
        return _Rendered(view.status, self.render_text(view, request).encode())

    async def _refresh_frame(self) -> None:
        """Follow the alarm engine's ``time_zone``, load and locations, and keep what is known while it is unavailable."""
        if time.monotonic() >= self._frame_expires_at:
            with suppress(Unavailable):
                services = await self._engine.read("/v1/services?limit=0", Services)
                self._time_zone = services.time_zone
                self._sample_note = sample_note(services.monitoring.sample_until, services.time_zone)
                if services.monitoring.is_overloaded:
                    self._overloaded_until = time.monotonic() + OVERLOAD_KEPT_SECONDS
                else:
                    self._overloaded_until = -inf
                if fleet := await self._engine.read_optional("/v1/locations", Fleet):
                    self._is_distributed = locations.is_distributed(fleet)
                self._frame_expires_at = time.monotonic() + FRAME_CACHE_SECONDS


def root_of(request: web.Request) -> str:
    """Return the address of the home page as seen from the requested page; it ends with a slash.

    It is relative, such as ``../`` for ``/services/shop``, unless the proxy names its prefix. With the prefix, links
    work even on ``/prefix`` without the final slash, from where a relative address would lead outside the console.
    """
    prefix = request.headers.get("X-Forwarded-Prefix", "")
    if PATH_PREFIX.fullmatch(prefix):
        return f"{prefix.rstrip('/')}/"
    return "../" * (request.rel_url.raw_path.count("/") - 1) or "./"


async def _view_or_error(viewer: Viewer, request: web.Request) -> View:
    try:
        return await viewer(request)
    except Unavailable as error:
        return error_view(error, request)


def error_view(error: Unavailable, request: web.Request) -> View:
    """Return the error page for a failed request to the alarm engine."""
    title, status = ("Not found", 404) if isinstance(error, NotFound) else ("No alarm engine", 503)
    link = None
    if isinstance(error, Standby):
        title, status = "This is the standby", 200
        link = error.active_console and f"{error.active_console.rstrip('/')}{request.rel_url}"
    return View("problem.html", {"title": title, "detail": str(error), "link": link}, status)


def _is_fresh(task: asyncio.Task[_Rendered]) -> bool:
    if not task.done():
        return True
    return not task.cancelled() and not task.exception() and time.monotonic() - task.result().at < CACHE_SECONDS
