"""Serve the public status page with its JSON, feed, badges and assets (shell).

Everything is under ``/status`` and linked by relative addresses, so a proxy can publish that path alone, under any
prefix.
"""

import gzip
import logging
from collections.abc import Callable
from functools import partial
from pathlib import Path

import msgspec
from aiohttp import web

from dashboards.config import ConsoleConfig
from dashboards.config.logo import read_logo
from dashboards.status.feed import FILE_NAME, atom_feed
from dashboards.status.rendering import render_badge, render_page
from dashboards.status.source import Fetch, Snapshot, SummarySource
from fivenines_core.io.responses import accepts_gzip

logger = logging.getLogger("dashboards")

HEADERS = {
    # There is no frame-ancestors: the page has no controls, so any site may show it in a frame.
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'",
    "Cross-Origin-Resource-Policy": "cross-origin",
    "Cache-Control": "private, no-cache",
}
BADGE_HEADERS = HEADERS | {"Cache-Control": "private, max-age=30"}
LOGO_HEADERS = HEADERS | {
    # An SVG that is opened by itself must run no script, because the operator's token is stored under this origin.
    "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox",
    "Cache-Control": "private, max-age=300",
}


class StatusPage:
    """The status page's handlers. They show ``console.public_services``, or all services if that is empty."""

    def __init__(self, config: ConsoleConfig, fetch: Fetch) -> None:
        self._config = config
        self._source = SummarySource(config, fetch)
        self._static_files = {file.name: file for file in (Path(__file__).parent / "static").iterdir()}
        self._rendered: dict[str, tuple[Snapshot, bytes, bytes]] = {}
        """Each path's latest body, plain and compressed, and the snapshot that it shows."""
        try:
            self._logo = read_logo(config.status_logo_file) if config.status_logo_file else None
        except ValueError as error:
            logger.warning("the status page has no logo: console.status_logo_file: %s", error)
            self._logo = None

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the routes."""
        router.add_get("/status", self._page)
        router.add_get("/status/", self._page)
        router.add_get("/status/summary.json", self._json)
        router.add_get(f"/status/{FILE_NAME}", self._feed)
        router.add_get("/status/badges/{name:[^/]+}/{kind:state|availability}.svg", self._badge)
        router.add_get("/status/logo", self._serve_logo)
        router.add_get("/status/static/{name}", self._static)

    async def _page(self, request: web.Request) -> web.Response:
        render = partial(render_page, folder="" if request.path.endswith("/") else "status/", has_logo=bool(self._logo))
        return self._respond(request, await self._source.snapshot(), render, "text/html")

    async def _json(self, request: web.Request) -> web.Response:
        return await self._data(request, lambda snapshot: msgspec.json.encode(snapshot.summary), "application/json")

    async def _feed(self, request: web.Request) -> web.Response:
        region = self._config.region
        return await self._data(request, lambda snapshot: atom_feed(snapshot.summary, region), "application/atom+xml")

    async def _data(self, request: web.Request, render: Callable[[Snapshot], bytes], content_type: str) -> web.Response:
        """Respond to a program. Scripts of other sites may read the data only if services are published."""
        snapshot = await self._source.snapshot()
        response = self._respond(request, snapshot, render, content_type)
        if not snapshot.has_history:
            response.set_status(503)
        if self._config.public_services:
            response.headers["Access-Control-Allow-Origin"] = "*"
        return response

    def _respond(
        self, request: web.Request, snapshot: Snapshot, render: Callable[[Snapshot], bytes], content_type: str
    ) -> web.Response:
        cached = self._rendered.get(request.path)
        if cached is None or cached[0] is not snapshot:
            body = render(snapshot)
            cached = self._rendered[request.path] = (snapshot, body, gzip.compress(body, compresslevel=6))
        headers = HEADERS | {"Content-Type": f"{content_type}; charset=utf-8", "Vary": "Accept-Encoding"}
        if accepts_gzip(request):
            return web.Response(body=cached[2], headers=headers | {"Content-Encoding": "gzip"})
        return web.Response(body=cached[1], headers=headers)

    async def _badge(self, request: web.Request) -> web.Response:
        service = await self._source.service(request.match_info["name"])
        if service is None:
            raise web.HTTPNotFound
        body = render_badge(service, request.match_info["kind"])
        return web.Response(body=body, content_type="image/svg+xml", charset="utf-8", headers=BADGE_HEADERS)

    async def _serve_logo(self, _request: web.Request) -> web.Response:
        if self._logo is None:
            raise web.HTTPNotFound
        return web.Response(body=self._logo.body, content_type=self._logo.content_type, headers=LOGO_HEADERS)

    async def _static(self, request: web.Request) -> web.FileResponse:
        """Serve an asset. Only names that existed at startup reach the file system."""
        if request.match_info["name"] not in self._static_files:
            raise web.HTTPNotFound
        return web.FileResponse(self._static_files[request.match_info["name"]], headers=HEADERS)
