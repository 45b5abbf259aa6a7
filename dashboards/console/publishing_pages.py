"""The console's list of status pages, and the parts of forms that say where a text for customers appears (shell)."""

from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.engine_client import LONG_TIMEOUT_SECONDS, AlarmEngineClient
from dashboards.console.pages import offset_param, text_param
from dashboards.console.publishing import addressee_text, has_choice, search_pages
from dashboards.console.rendering import Renderer, View
from fivenines_core.wire.api_status_pages import PageList, UpdatePreview
from fivenines_core.wire.part import parse_part

PAGE_SIZE = 50


class PublishingPages:
    """Handlers that reveal the names of status pages. No path may begin with ``/status``, which a proxy publishes."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the list, and the fragments that ``publishing.js`` loads."""
        router.add_get("/publishing", self._renderer.handler(self._list))
        router.add_get("/publishing/addressees", self._renderer.handler(self._addressees))
        router.add_get("/publishing/parts", self._renderer.handler(self._parts))
        router.add_get("/publishing/{kind:update|notice|maintenance}", self._renderer.handler(self._readers))

    async def _list(self, request: web.Request) -> View:
        pages = (await self._engine.read("/v1/status-pages", PageList, LONG_TIMEOUT_SECONDS)).pages
        found = search_pages(pages, text_param(request, "q"))
        values = {"pages": pages, "found": found, "offset": offset_param(request), "size": PAGE_SIZE}
        return View("status_pages.html", values)

    async def _addressees(self, request: web.Request) -> View:
        query = urlencode({"incident": request.query.get("incident", "")})
        preview = await self._engine.read(f"/v1/status-pages/for-update?{query}", UpdatePreview, LONG_TIMEOUT_SECONDS)
        options = {choice.name: addressee_text(choice) for choice in preview.choices}
        values = {"options": options, "has_choice": has_choice(preview), "must_choose": preview.must_choose}
        return View("addressees.html", values)

    async def _parts(self, _request: web.Request) -> View:
        pages = (await self._engine.read("/v1/status-pages", PageList, LONG_TIMEOUT_SECONDS)).pages
        parts = {name for page in pages for name in page.services if parse_part(name)}
        return View("notice_parts.html", {"parts": sorted(parts)})

    async def _readers(self, request: web.Request) -> View:
        kind = request.match_info["kind"]
        query = urlencode(list(request.query.items()))
        readers = await self._engine.read(f"/v1/status-pages/for-{kind}?{query}", PageList, LONG_TIMEOUT_SECONDS)
        return View("readers.html", {"kind": kind, "pages": readers.pages})
