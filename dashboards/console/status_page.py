"""The public status page and its SVG badges, for customers (shell).

It reveals only service names, states, availability and the times of disruptions. Everything it needs is under
``/status``, so a proxy can publish that path alone.
"""

from collections.abc import Sequence
from urllib.parse import urlencode

from aiohttp import web
from msgspec.structs import replace

from dashboards.config import ConsoleConfig
from dashboards.console import overview, wording
from dashboards.console.engine_client import TIMEOUT_SECONDS, AlarmEngineClient, Unavailable
from dashboards.console.histories import HistoryCache
from dashboards.console.payloads import Service, Services
from dashboards.console.rendering import Renderer, View

SERVICES_MAX = 100
DISRUPTIONS_MAX = 10
BADGE_HEADERS = {"Cross-Origin-Resource-Policy": "cross-origin", "Cache-Control": "private, max-age=30"}


class StatusPage:
    """The status page's handlers. They show ``console.public_services``, or all services if that is empty."""

    def __init__(
        self, config: ConsoleConfig, engine: AlarmEngineClient, histories: HistoryCache, renderer: Renderer
    ) -> None:
        self._config = config
        self._engine = engine
        self._histories = histories
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the routes of the page and the badges."""
        for path in ("/status", "/status/"):
            router.add_get(path, self._renderer.handler(self._page))
        router.add_get("/status/badges/{name:[^/]+}/{kind:state|availability}.svg", self._badge)

    async def _page(self, _request: web.Request) -> View:
        services, total = await self._fetch_services(self._config.public_services)
        days = await self._histories.get([service.name for service in services], "90d", TIMEOUT_SECONDS)
        states = {overview.state(service) for service in services}
        paged = [(name, span) for name, series in days.items() for span in series.incidents if span.severity == "page"]
        values = {
            "title": self._config.status_title,
            "worst": next((state for state in overview.STATES.values() if state in states), overview.STATES["unknown"]),
            "services": services,
            "total": total,
            "days": days,
            "disruptions": sorted(paged, key=lambda disruption: -disruption[1].start)[:DISRUPTIONS_MAX],
        }
        return View("status.html", values)

    async def _badge(self, request: web.Request) -> web.Response:
        name = request.match_info["name"]
        if self._config.public_services and name not in self._config.public_services:
            raise web.HTTPNotFound
        (service,), _ = await self._fetch_services([name])
        state = overview.state(service)
        if request.match_info["kind"] == "state":
            mood, value = state.mood, state.public.lower()
        elif service.availability is None:
            mood, value = "blind", "no data"
        else:
            mood = "well" if service.availability >= (service.objective or 0.0) else "hurt"
            value = wording.percent(service.availability)
        text = self._renderer.render_text(View("badge.svg", {"name": name, "mood": mood, "value": value}))
        return web.Response(text=text, content_type="image/svg+xml", headers=BADGE_HEADERS)

    async def _fetch_services(self, names: Sequence[str]) -> tuple[list[Service], int]:
        """Return the named services, or the worst if none are named, and their total number.

        If the alarm engine is unavailable, customers see "no data" instead of an error message.
        """
        query = urlencode({"service": names, "limit": SERVICES_MAX}, doseq=True)
        try:
            response = await self._engine.read(f"/v1/services?{query}", Services)
        except Unavailable:
            response = Services(at=0.0)
        by_name = {
            service.name: replace(service, state=overview.public_state(service, response))
            for service in response.services
        }
        return [by_name.get(name, Service(name=name)) for name in names or by_name], len(names) or response.total
