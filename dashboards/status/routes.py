"""Route each request below ``/status`` to its status page (shell).

A page links only to relative addresses below its own path, so a proxy can publish that path alone, under any host name
and prefix.
"""

from collections.abc import Awaitable, Callable

from aiohttp import web
from aiohttp.typedefs import Handler

from dashboards.config import INTERNAL_STATUS_PATH, ConsoleConfig
from dashboards.status.budget import TimeBudget
from dashboards.status.feed import FILE_NAME
from dashboards.status.site import Site, not_found
from dashboards.status.source import Fetch, SummarySource
from fivenines_core.model.status_page import MAIN_PAGE

PAGE_PATHS = ("/status", "/status/for/{status_page}", INTERNAL_STATUS_PATH)
REQUEST_SECONDS = 0.001
"""A generous estimate of the time that it takes to read a request and send a cached response."""

SiteHandler = Callable[[Site, web.Request], Awaitable[web.StreamResponse]]


class StatusRoutes:
    """The routes of all status pages. The pages share one budget for fetching, and one for responding."""

    def __init__(self, config: ConsoleConfig, fetch: Fetch) -> None:
        fetching = TimeBudget()
        self._responding = TimeBudget()
        self._sites = {
            page.name: Site(page, config, SummarySource(page, fetch, fetching), self._responding)
            for page in config.status_pages
        }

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
            return await handler(self._site_of(request), request)

        app.add_routes(web.route(method, path + suffix, handle) for path in PAGE_PATHS)

    def _site_of(self, request: web.Request) -> Site:
        if not is_for_customer_page(request):
            return self._sites[MAIN_PAGE]
        name = request.match_info["status_page"]
        # The main page may need a login, which /status/for/%2Fstatus must not bypass.
        if name == MAIN_PAGE or name not in self._sites:
            raise not_found()
        return self._sites[name]

    @web.middleware
    async def _wait_for_turn(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Slow down a flood, including requests that will be refused. To refuse at once would only invite the next."""
        if request.rel_url.parts[1:2] == ("status",):
            async with self._responding.turn():
                if request.transport is None:
                    raise web.HTTPRequestTimeout  # the visitor has left, and must not hold up the others
                self._responding.spend(REQUEST_SECONDS)
        return await handler(request)

    async def _close(self, _app: web.Application) -> None:
        for site in self._sites.values():
            await site.close()


def is_for_customer_page(request: web.Request) -> bool:
    """Return whether a request was routed to ``/status/for/NAME`` or below, whether or not there is such a page."""
    return "status_page" in request.match_info


async def _forbid_indexing(request: web.Request, response: web.StreamResponse) -> None:
    if request.path.startswith("/status/for/"):
        response.headers["X-Robots-Tag"] = "noindex, nofollow"
