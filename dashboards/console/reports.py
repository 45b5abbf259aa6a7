"""The console's report pages: list the availability reports, and stream their files from the alarm engine (shell)."""

from collections.abc import Mapping
from functools import partial
from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.engine_client import LONG_TIMEOUT_SECONDS, AlarmEngineClient, NotFound, Unavailable
from dashboards.console.rendering import Renderer, View, error_view, root_of, segment
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_reports import Reports

DOWNLOAD_SECONDS = 300.0
WEEKS = {"this-week": "This week so far", "last-week": "Last week"}
"""The reports that are computed on demand: the end of each one's path, and its title."""
FILE_HEADERS = ("Content-Type", "Content-Disposition")
POLICY = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
"""The Content-Security-Policy for a report, which is a single file with inline styles and no scripts."""


class ReportPages:
    """The handlers for ``/reports`` and the paths below it."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the routes for the list, this and last week, a report's page and its files."""
        router.add_get("/reports", self._renderer.handler(self._list))
        for week in WEEKS:
            router.add_get(f"/reports/{week}", partial(self._week, week), allow_head=False)
        router.add_get("/reports/{period}", self._file, allow_head=False)
        router.add_get("/reports/{period}/{name}", self._file, allow_head=False)

    async def _listed(self) -> Reports:
        return await self._engine.read("/v1/reports", Reports, LONG_TIMEOUT_SECONDS)

    async def _list(self, _request: web.Request) -> View:
        found = await self._listed()
        by_period = group_by(found.reports, lambda report: report.period)
        return View("reports.html", {"found": found, "periods": list(by_period.values())})

    async def _week(self, week: str, request: web.Request) -> web.Response:
        """Have a week's report computed. Readers who ask for it at the same time share one computation."""
        is_browser = "text/html" in request.headers.get("Accept", "")
        if is_browser and "wait" not in request.query:
            return self._preparing(week, request)
        try:
            path = await self._week_path(week, request.query)
        except Unavailable as error:
            return self._renderer.respond(error_view(error, request), request)
        response = await self._engine.get(path, DOWNLOAD_SECONDS)
        if response.status != 200:
            return self._renderer.respond(
                View("report_failed.html", {"reason": response.failure_reason()}, 503), request
            )
        headers = {"Content-Security-Policy": POLICY}
        return web.Response(body=response.body, content_type="text/html", charset="utf-8", headers=headers)

    def _preparing(self, week: str, request: web.Request) -> web.Response:
        """Return a page that leads on to the report. The browser keeps showing it until the report has arrived."""
        address = "?" + urlencode({**request.query, "wait": "1"})
        view = View("report_preparing.html", {"address": address, "week": WEEKS[week]})
        response = self._renderer.respond(view, request)
        response.headers["Refresh"] = f"0; url={address}"
        return response

    async def _week_path(self, week: str, query: Mapping[str, str]) -> str:
        """Return the engine's path for a week. Raises :class:`Unavailable`, also at a standby."""
        listed = await self._listed()
        chosen = {}
        if team := query.get("team"):
            if team not in listed.teams:
                raise NotFound(f"No team {team} owns a service")
            chosen["team"] = team
        if "group" in query:  # the engine checks it, since it may be a group of last week
            chosen["group"] = query["group"]
        return f"/v1/report/{week}?{urlencode(chosen)}" if chosen else f"/v1/report/{week}"

    async def _file(self, request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse(headers={"Content-Security-Policy": POLICY})
        try:
            path = await self._resolve_path(request.match_info["period"], request.match_info.get("name"))
            if "name" not in request.match_info:
                return web.Response(status=302, headers={"Location": root_of(request) + path})
            async with self._engine.stream(f"/v1/{path}", DOWNLOAD_SECONDS) as source:
                response.set_status(source.status)
                for header in FILE_HEADERS:
                    if header in source.headers:
                        response.headers[header] = source.headers[header]
                await response.prepare(request)
                async for chunk in source.content.iter_any():
                    await response.write(chunk)
        except Unavailable as error:
            if not response.prepared:
                return self._renderer.respond(error_view(error, request), request)
            if request.transport:
                request.transport.abort()  # so that a truncated file does not look complete
        return response

    async def _resolve_path(self, period: str, name: str | None) -> str:
        """Return the path of a listed report file, by default the report's HTML page. Raises :class:`NotFound`."""
        listed = await self._listed()
        files = [file for report in listed.reports if report.period == period for file in report.all_files]
        # The default is the HTML file with the shortest name, or the shortest of all names if there is no HTML file.
        name = name or min(files, key=lambda file: (not file.endswith(".html"), len(file)), default="")
        if name not in files:
            raise NotFound(
                f"The report for {period} has no file {name}" if files else f"There is no report for {period}"
            )
        return f"reports/{segment(period)}/{segment(name)}"
