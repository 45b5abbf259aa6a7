"""The page that lists a customer's downtime as their contract counts it (shell)."""

import asyncio
from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.contract_rows import ReportProof, costliest_first, with_outages_joined
from dashboards.console.engine_client import AlarmEngineClient, NotFound
from dashboards.console.excluding import line_choices
from dashboards.console.pages import offset_param, text_param, times_param
from dashboards.console.rendering import Renderer, View
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.api_customers import CustomerLine, CustomerList, CustomerRow, MeasuredLine
from fivenines_core.wire.api_outages import Outages

PAGE_SIZE = 60


class DowntimePage:
    """Shows the outages of a customer's line, or with ``since`` and ``until`` each interval of that time."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer) -> None:
        self._engine = engine
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the page."""
        router.add_get("/customers/downtime", self._renderer.handler(self._view))

    async def _view(self, request: web.Request) -> View:
        query = urlencode({"period": text_param(request, "period")})
        listed = await self._engine.read_computed(f"/v1/customers?{query}", CustomerList)
        customer, judged, line = _find_line(listed, request.query.get("customer", ""), request.query.get("service", ""))
        times = times_param(request)
        shown_time = times or {"since": customer.start, "until": customer.end}
        report, outages = await asyncio.gather(
            self._report(customer.name, listed.period), self._outages(line, shown_time)
        )
        # The gaps of both figures are shown. A contract that counts by intervals may have a gap at a time that
        # fivenines' own figure counts as downtime.
        contract_gaps = clip(union([*line.gaps, *line.refused_gaps]), shown_time["since"], shown_time["until"])
        gap_times = [*contract_gaps, *(outages.gaps if outages else ())]

        proof = next((each for each in report.proof if each.service == line.service), None)
        rows = proof.rows() if proof else []
        if times:
            rows = [row for row in rows if times["since"] < row.end and row.start < times["until"]]
        else:
            rows = with_outages_joined(rows, report.outages_of(line.service))
            if request.query.get("order") != "time":
                rows.sort(key=costliest_first)
        values = {
            "period": listed.period,
            "customer": customer,
            "judged": judged,
            "line": line,
            "zone": report.time_zone,
            "accounting": report.accounting,
            "has_proof": proof is not None,
            "times": times,
            "rows": rows,
            "exclusions": outages.exclusions if outages else [],
            "recorded": outages.recorded if outages else [],
            "gap_times": gap_times,
            "left_out_gaps": [*line.left_out_gaps, *(outages.left_out_gaps if outages else ())],
            "options": line_choices(line.service),
            "offset": offset_param(request),
            "size": PAGE_SIZE,
            "reading_past": listed.reading_past,
        }
        return View("customer_downtime.html", values)

    async def _report(self, customer: str, period: str) -> ReportProof:
        query = urlencode({"customer": customer, "period": period, "format": "json"})
        return await self._engine.read_computed(f"/v1/customers/report?{query}", ReportProof)

    async def _outages(self, line: MeasuredLine, times: dict[str, int]) -> Outages | None:
        """Return fivenines' own account of the time, for what a customer's report lacks.

        It has the gaps, and the ids and internal reasons of the exclusions and of the recorded times.
        """
        if len(line.single_lines) > 1:  # each member has its own page
            return None
        query = urlencode({"service": line.service, **times})
        try:
            return await self._engine.read_computed(f"/v1/outages?{query}", Outages)
        except NotFound:  # the service has left the configuration
            return None


def _find_line(listed: CustomerList, name: str, service: str) -> tuple[CustomerRow, CustomerLine, MeasuredLine]:
    """Return the customer, the line that has the verdict, and the named one, which is that line or one of its members."""
    for customer in listed.customers:
        for judged in customer.lines:
            for line in (judged, *judged.members):
                if customer.name == name and line.service == service:
                    return customer, judged, line
    raise NotFound(f"No customer {name!r} has a contract for {service!r} in {listed.period}")
