"""The console's list of customers, with their reports and the list's export (shell)."""

from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.customers import period_choices, search_customers
from dashboards.console.engine_client import (
    COMPUTING_TIMEOUT_SECONDS,
    LONG_TIMEOUT_SECONDS,
    AlarmEngineClient,
    EngineResponse,
    Unavailable,
    decode,
)
from dashboards.console.pages import offset_param, text_param
from dashboards.console.rendering import Renderer, View, error_view
from dashboards.console.reports import FILE_HEADERS, POLICY
from fivenines_core.wire.api_customers import CustomerList
from fivenines_core.wire.api_services import Services
from fivenines_core.wire.recorded_times import RecordedTime, RecordedTimes

PAGE_SIZE = 50
KEPT_LISTS_MAX = 4


class CustomerPages:
    """The handlers for ``/customers``. The latest lists are kept, to be shown while new figures are computed."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer
        self._kept: dict[str, CustomerList] = {}

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the list and its files."""
        router.add_get("/customers", self._renderer.handler(self._list))
        router.add_get("/customers/{kind:report|export}", self._file, allow_head=False)

    async def _list(self, request: web.Request) -> View:
        services = await self._engine.read("/v1/services?limit=0", Services)  # a standby is noticed here
        period = text_param(request, "period")
        # With wait=false, the alarm engine responds with 202 while it is still computing the figures.
        path = f"/v1/customers?{urlencode({'period': period, 'wait': 'false'})}"
        response = await self._engine.get(path, LONG_TIMEOUT_SECONDS)
        if response.status == 200:
            self._keep(period, decode(response, CustomerList, path))
        listed = self._kept.get(period)
        chosen = listed.period if listed else period
        values = {
            "now": services.at,
            "period": chosen,
            "periods": period_choices(chosen, services.at, services.time_zone),
            "listed": listed,
            "reading_past": listed.reading_past if listed else (),
            "is_current": response.status == 200,
            "later_records": await self._recorded_since(listed.computed_at)
            if listed and response.status == 202
            else [],
            "problem": None if response.status in (200, 202) else response.failure_reason(),
            "found": search_customers(listed.customers, text_param(request, "q")) if listed else [],
            "offset": offset_param(request),
            "size": PAGE_SIZE,
        }
        return View("customers.html", values)

    async def _recorded_since(self, at: float) -> list[RecordedTime]:
        found = await self._engine.read("/v1/recorded-times", RecordedTimes)
        return [each for each in found.recorded if each.at >= at]

    def _keep(self, period: str, listed: CustomerList) -> None:
        self._kept[period] = listed
        if len(self._kept) > KEPT_LISTS_MAX:
            del self._kept[next(iter(self._kept))]

    async def _file(self, request: web.Request) -> web.Response:
        path = f"/v1/customers/{request.match_info['kind']}?{urlencode(list(request.query.items()))}"
        try:
            async with self._engine.stream(path, COMPUTING_TIMEOUT_SECONDS) as source:
                response = EngineResponse(source.status, await source.read())
                headers = {name: source.headers[name] for name in FILE_HEADERS if name in source.headers}
        except Unavailable as error:
            return self._renderer.respond(error_view(error, request), request)
        if response.status != 200:
            view = View("report_failed.html", {"reason": response.failure_reason()}, response.status)
            return self._renderer.respond(view, request)
        return web.Response(body=response.body, headers={**headers, "Content-Security-Policy": POLICY})
