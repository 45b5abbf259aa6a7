"""Route each request below ``/status`` to its status page (shell).

A page links only to relative addresses below its own path, so a proxy can publish that path alone, under any host name
and prefix.
"""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from aiohttp import web
from aiohttp.typedefs import Handler

from dashboards.config import INTERNAL_STATUS_PATH, ConsoleConfig
from dashboards.status.budget import TimeBudget
from dashboards.status.feed import FILE_NAME
from dashboards.status.generated import GeneratedSites
from dashboards.status.site import Site, logo_in, not_found
from dashboards.status.source import Fetch, SummarySource
from fivenines_core.io.logo import Logo
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage

PAGE_PATHS = ("/status", "/status/for/{status_page}", INTERNAL_STATUS_PATH)
REQUEST_SECONDS = 0.001
"""A generous estimate of the time that it takes to read a request and send a cached response."""
MAX_REQUESTS = 256
"""Visitors may keep half of the console's connections busy. Operators and the pings of jobs need the rest."""

type SiteHandler = Callable[[Site, web.Request], Awaitable[web.StreamResponse]]


class StatusRoutes:
    """The routes of all status pages. The pages share one budget for fetching, and one for responding."""

    def __init__(self, config: ConsoleConfig, fetch: Fetch) -> None:
        fetching = TimeBudget()
        self._responding = TimeBudget()
        self._request_limit = asyncio.Semaphore(MAX_REQUESTS)

        def build_site(page: StatusPage, logo: Logo | None) -> Site:
            return Site(page, config, SummarySource(page, fetch, fetching), self._responding, logo)

        self._sites = {page.name: build_site(page, logo_in(page.logo_file)) for page in config.status_pages}
        self._generated: GeneratedSites | None = None
        if config.has_customers:
            logo = logo_in(config.supplier_logo_file or config.status_logo_file)
            self._generated = GeneratedSites(fetch, partial(build_site, logo=logo))

    def add_routes(self, app: web.Application) -> None:
        """Register what every page has."""
        self.add(app, "GET", "", Site.html)
        self.add(app, "GET", "/", Site.html)
        self.add(app, "GET", "/summary.json", Site.json)
        self.add(app, "GET", f"/{FILE_NAME}", Site.feed)
        self.add(app, "GET", "/badges/{name:.+}/{kind:state|availability}.svg", Site.badge)
        self.add(app, "GET", "/logo", Site.logo)
        self.add(app, "GET", "/static/{name}", Site.asset)
        app.middlewares.insert(0, self._wait_for_turn)
        app.on_response_prepare.append(_forbid_indexing)
        app.on_cleanup.append(self._close)

    def add(self, app: web.Application, method: str, suffix: str, handler: SiteHandler) -> None:
        """Register a handler below the path of every page."""

        async def handle(request: web.Request) -> web.StreamResponse:
            return await handler(await self._site_of(request), request)

        app.add_routes(web.route(method, path + suffix, handle) for path in PAGE_PATHS)

    async def _site_of(self, request: web.Request) -> Site:
        if not is_for_customer_page(request):
            return self._sites[MAIN_PAGE]
        name = request.match_info["status_page"]
        # The main page may need a login, which /status/for/%2Fstatus must not bypass.
        if name == MAIN_PAGE:
            raise not_found()
        site = self._sites.get(name)
        if site is None and self._generated is not None:
            site = await self._generated.find(name)
        if site is None:
            raise not_found()
        return site

    @web.middleware
    async def _wait_for_turn(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Make each request below ``/status`` wait for its turn, or refuse it if too many are in progress.

        Requests for unknown pages wait too, because a client that gets a quick 404 just sends its next request sooner.
        """
        if request.rel_url.parts[1:2] != ("status",):
            return await handler(request)
        if self._request_limit.locked():
            return _busy()
        async with self._request_limit:
            async with self._responding.turn():
                self._responding.spend(REQUEST_SECONDS)
            return await handler(request)

    async def _close(self, _app: web.Application) -> None:
        for site in self._sites.values():
            await site.close()
        if self._generated is not None:
            await self._generated.close()


def is_for_customer_page(request: web.Request) -> bool:
    """Return whether a request was routed to ``/status/for/NAME`` or below, whether or not there is such a page."""
    return "status_page" in request.match_info


def _busy() -> web.Response:
    text = "This page has too many visitors at the moment. Please try again in a few seconds."
    response = web.Response(status=503, text=text, headers={"Retry-After": "5"})
    # Having to reconnect slows a flood down, because the listener accepts only one connection in each round of the
    # event loop.
    response.force_close()
    return response


async def _forbid_indexing(request: web.Request, response: web.StreamResponse) -> None:
    if request.path.startswith("/status/for/"):
        response.headers["X-Robots-Tag"] = "noindex, nofollow"
