"""The pages of outages, and the parts of the dialogs that exclude downtime or record it (shell)."""

from collections.abc import Collection
from urllib.parse import urlencode

from aiohttp import web

from dashboards.console import wording
from dashboards.console.engine_client import (
    COMPUTING_TIMEOUT_SECONDS,
    LONG_TIMEOUT_SECONDS,
    AlarmEngineClient,
    decode,
)
from dashboards.console.excluding import exclusion_choices, outage_choices, recording_choices
from dashboards.console.pages import PAGE_SIZE, offset_param
from dashboards.console.recording import parse_times
from dashboards.console.rendering import Renderer, View, segment
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.api_groups import GroupList
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.api_status_pages import PageList, UpdatePreview
from fivenines_core.wire.recorded_times import OwnTime, RecordBody, RecordingChoices


class ExcludingPages:
    """The pages of outages, and the fragments that ``excluding.js`` and ``recording.js`` load. They change nothing."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the pages and the fragments."""
        router.add_get("/outages", self._renderer.handler(self._outages))
        router.add_get("/outages/{id:[^/]+}", self._renderer.handler(self._outages))
        router.add_get("/excluding/{id:[^/]+}/choices", self._renderer.handler(self._choices))
        router.add_get("/excluding/{id:[^/]+}/preview", self._renderer.handler(self._exclusion_preview))
        router.add_get("/recording/choices", self._renderer.handler(self._recording_choices))
        router.add_get("/recording/preview", self._renderer.handler(self._recording_preview))
        router.add_get("/recording/{id:[^/]+}/preview", self._renderer.handler(self._undo_preview))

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
        options = exclusion_choices(incident, addressees)
        return View("exclusion_choices.html", {"options": options, "groups": await self._groups_among(options)})

    async def _groups_among(self, options: Collection[str]) -> dict[str, list[str]]:
        """Return the groups that a dialog offers, each with those of its services that are among the ``options``."""
        groups = (await self._engine.read("/v1/groups", GroupList)).by_title()
        offered = {title: [name for name in members if name in options] for title, members in groups.items()}
        return {title: members for title, members in offered.items() if members}

    async def _exclusion_preview(self, request: web.Request) -> View:
        query = urlencode(list(request.query.items()))
        path = f"/v1/incidents/{segment(request.match_info['id'])}/exclusions/preview?{query}"
        return await self._preview(path, action="include" if request.query.get("undo") == "true" else "exclude")

    async def _recording_choices(self, request: web.Request) -> View:
        names = request.query.getall("service", [])
        # A form that was not opened for a gap has no times yet.
        query = urlencode({key: request.query.getall(key, []) for key in ("service", "start", "end")}, doseq=True)
        choices = await self._engine.read_computed(f"/v1/recorded-times/choices?{query}", RecordingChoices)
        if request.query.get("kind") == "idle":
            legend = "Which services were idle?"
            options = dict.fromkeys((*names, *choices.silent_too, *choices.with_requests), "")
        elif request.query.get("kind") == "vouched":
            legend = "Which services worked?"
            options = dict.fromkeys((*names, *choices.services), "")
        else:
            legend = "Who was down?"
            pages = (await self._engine.read("/v1/status-pages", PageList, LONG_TIMEOUT_SECONDS)).pages
            options = recording_choices(names, choices, {each for page in pages for each in page.services})
        # Only the form for a holiday names nobody, and it is for all.
        values = {"legend": legend, "options": options, "chosen": names or options, "silent_too": choices.silent_too}
        return View("recording_choices.html", values | {"groups": await self._groups_among(options)})

    async def _recording_preview(self, request: web.Request) -> View:
        zone = request.query.get("time_zone") or "UTC"
        try:
            start, end = parse_times(request.query.get("start", ""), request.query.get("end", ""), zone)
            own_times = tuple(map(OwnTime.parse, request.query.getall("own_time", [])))
            recorded_time = _with_length(start, end, zone)
            exceptions = {own.service: _with_length(own.start, own.end, zone) for own in own_times}
        except (ValueError, OverflowError) as error:
            return View("preview.html", {"problem": str(error)})
        names = tuple(request.query.getall("service", []))
        query = RecordBody(by="", reason="", services=names, start=start, end=end, own_times=own_times).query()
        path = f"/v1/recorded-times/preview?{query}"
        return await self._preview(path, action="record", recorded_time=recorded_time, own_times=exceptions)

    async def _undo_preview(self, request: web.Request) -> View:
        query = urlencode(list(request.query.items()))
        path = f"/v1/recorded-times/{segment(request.match_info['id'])}/preview?{query}"
        return await self._preview(path, action="undo_record")

    async def _preview(self, path: str, **values: object) -> View:
        response = await self._engine.get(path, COMPUTING_TIMEOUT_SECONDS)
        if response.status != 200:
            return View("preview.html", {"problem": response.failure_reason()})
        return View("preview.html", {"problem": None, "preview": decode(response, Preview, path), **values})


def _with_length(start: float, end: float, zone: str) -> str:
    return f"{wording.exact_span(start, end, zone)} ({wording.duration(end - start)})"
