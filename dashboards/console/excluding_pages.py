"""The pages of outages, and the parts of the dialogs that exclude an outage or an incident (shell)."""

from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.engine_client import COMPUTING_TIMEOUT_SECONDS, LONG_TIMEOUT_SECONDS, AlarmEngineClient, decode
from dashboards.console.excluding import exclusion_choices, outage_choices
from dashboards.console.pages import PAGE_SIZE, offset_param
from dashboards.console.rendering import Renderer, View, segment
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.api_status_pages import UpdatePreview


class ExcludingPages:
    """The pages of outages, and the fragments that ``excluding.js`` loads. They change nothing."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the pages and the fragments."""
        router.add_get("/outages", self._renderer.handler(self._outages))
        router.add_get("/outages/{id:[^/]+}", self._renderer.handler(self._outages))
        router.add_get("/excluding/{id:[^/]+}/choices", self._renderer.handler(self._choices))
        router.add_get("/excluding/{id:[^/]+}/preview", self._renderer.handler(self._preview))

    async def _outages(self, request: web.Request) -> View:
        outage = request.match_info.get("id")
        if outage:
            path = f"/v1/outages/{segment(outage)}"
        else:
            path = f"/v1/outages?{urlencode(list(request.query.items()))}"
        found = await self._engine.read_computed(path, Outages)
        paging = {"offset": offset_param(request), "size": PAGE_SIZE}
        return View("outages.html", {"found": found, "id": outage, "options": outage_choices(found), **paging})

    async def _choices(self, request: web.Request) -> View:
        name = segment(request.match_info["id"])
        incident = await self._engine.read(f"/v1/incidents/{name}", Incident, LONG_TIMEOUT_SECONDS)
        path = f"/v1/status-pages/for-update?incident={name}"
        addressees = (await self._engine.read(path, UpdatePreview, LONG_TIMEOUT_SECONDS)).choices
        return View("exclusion_choices.html", {"options": exclusion_choices(incident, addressees)})

    async def _preview(self, request: web.Request) -> View:
        query = urlencode(list(request.query.items()))
        path = f"/v1/incidents/{segment(request.match_info['id'])}/exclusions/preview?{query}"
        response = await self._engine.get(path, COMPUTING_TIMEOUT_SECONDS)
        if response.status != 200:
            return View("exclusion_preview.html", {"problem": response.failure_reason()})
        preview = decode(response, Preview, path)
        is_undo = request.query.get("undo") == "true"
        return View("exclusion_preview.html", {"problem": None, "preview": preview, "is_undo": is_undo})
