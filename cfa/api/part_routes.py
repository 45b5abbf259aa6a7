"""HTTP endpoints that list the parts of a service, such as its tenants, and show one of them (shell).

A service that has parts is *divided*. Its *ranking* has a line of figures for each part, and is computed in the
background. Its *calculator* gives the uptime and the outages of any one part.
"""

from collections.abc import Iterator
from dataclasses import asdict

import msgspec
from aiohttp import web
from prometheus_client.core import Metric

from cfa.api.parameters import parse_page
from cfa.engine.engine import Engine
from cfa.services.exported_parts import PartExporter
from cfa.services.live import LiveUptime
from cfa.services.live_parts import LiveParts, Ranking
from cfa.services.part_state import uncounted_outages
from cfa.services.part_summary import count_verdicts, overflow_warning, summary_of
from cfa.uptime.burn_down import budget_spent_by_day
from cfa.uptime.part_calculator import PartCalculator, PartUptime, divided_services
from fivenines_core.io.responses import json_response
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.part_name import part_name
from fivenines_core.model.part_wording import common_label
from fivenines_core.wire.api_parts import Part as ListedPart
from fivenines_core.wire.api_parts import PartOutage, Parts, PartWithOutages
from fivenines_core.wire.part import Part, parse_part
from fivenines_core.wire.traffic import TrafficSource

MAX_OUTAGES = 100
MAX_SUGGESTIONS = 5


class PartsApi:
    """Handlers for ``/v1/services/NAME/parts`` and ``/v1/services/NAME/part``."""

    def __init__(self, engine: Engine, uptime: LiveUptime) -> None:
        self._engine = engine
        self._uptime = uptime
        self._live: dict[str, LiveParts] = {}
        self._exporter = PartExporter()

    def add_routes(self, app: web.Application) -> None:
        """Add the routes. A part is named in the query, because no path can hold a name such as ``..``."""
        app.router.add_get("/v1/services/{name}/parts", self._list_parts)
        app.router.add_get("/v1/services/{name}/part", self._get_part)
        app.on_cleanup.append(self._close)

    async def _close(self, _: web.Application) -> None:
        await self._exporter.close()
        for live in self._live.values():
            await live.close()

    def _parts_of(self, service: str) -> tuple[str, LiveParts]:
        """Return what a service calls its parts, such as "tenant", and their figures. Raises a 404 if it has none."""
        inventory = self._engine.config.inventory
        if service not in inventory.services:
            raise web.HTTPNotFound(text=f"no service {service} is configured")
        if service not in divided_services(inventory):
            raise web.HTTPNotFound(text=f"{service} has no parts; set part under its counters or its clients")
        return common_label(inventory.services[service].part_labels.values()), self.live_parts(service)

    def live_parts(self, service: str) -> LiveParts:
        """Return the figures of a divided service's parts."""
        if service not in self._live:
            self._live[service] = LiveParts(self._uptime, service)
        return self._live[service]

    def metrics(self) -> Iterator[Metric]:
        """Return the metrics of each divided service's worst parts."""
        services = divided_services(self._engine.config.inventory)
        return self._exporter.metrics({service: self.live_parts(service) for service in services})

    def part_named(self, text: str) -> Part | None:
        """Return the part that a text such as ``api/acme`` names, or None unless its service is divided."""
        part = parse_part(text)
        return part if part and part.service in divided_services(self._engine.config.inventory) else None

    async def calculator(self, service: str) -> PartCalculator | None:
        """Return the last 30 days of a service's parts, or None until their counts have been read."""
        _, live = self._parts_of(service)
        ranking = await live.ranking()
        return live.calculator(ranking.counts) if ranking else None

    def has_read_failed(self, service: str) -> bool:
        """Return whether the latest attempt to read the counts of a service's parts failed."""
        return self.live_parts(service).problem is not None

    def _overflowing(self, service: str) -> list[TrafficSource]:
        """Return the sources of counts, servers or clients, that have too many parts to count each by name."""
        traffic = self._engine.evaluator.traffic
        return traffic.overflowing_sources(service, self._engine.now()) if traffic else []

    async def _list_parts(self, request: web.Request) -> web.Response:
        service = request.match_info["name"]
        page = parse_page(request)
        inventory = self._engine.config.inventory
        if service in inventory.services and service not in divided_services(inventory):
            return json_response(Parts(at=self._engine.now(), service=service))
        label, live = self._parts_of(service)
        ranking = await live.ranking()
        lines = ranking.lines if ranking else []
        found = _search(lines, request.query.get("q", ""))
        traffic = self._engine.evaluator.traffic
        locked_out = traffic.locked_out_parts(service) if traffic else []
        # A refusal is no downtime, so the ranking would leave these parts among the healthy ones.
        found = sorted(found, key=lambda line: line.part not in locked_out)
        now = self._engine.now()
        overflowing = self._overflowing(service)
        body = Parts(
            at=now,
            service=service,
            label=label,
            computed_at=ranking.at if ranking else None,
            problem=live.problem,
            counts=dict(count_verdicts(lines)),
            summary=summary_of(lines),
            total=len(found),
            parts=msgspec.convert(found[page], list[ListedPart], from_attributes=True),
            overflowing=list(overflowing),
            warning=overflow_warning(service, label, overflowing) if overflowing else None,
            locked_out=locked_out,
        )
        return json_response(body)

    async def _get_part(self, request: web.Request) -> web.Response:
        service = request.match_info["name"]
        typed = request.query.get("part")
        if not typed:
            raise web.HTTPBadRequest(text="name a part: ?part=acme")
        label, live = self._parts_of(service)
        ranking = await live.ranking()
        if ranking is None:
            raise web.HTTPServiceUnavailable(text=f"no figures yet: {live.problem or 'try again in a few seconds'}")
        calculator = live.calculator(ranking.counts)
        part = typed if calculator.has_requests(typed) else part_name(typed)  # a route may be typed with its slash
        if not calculator.has_requests(part):
            if overflowing := self._overflowing(service):
                warning = overflow_warning(service, label, overflowing)
                raise web.HTTPNotFound(text=f"{service} does not count the {label} {typed} by name. {warning}")
            text = f"{service} has had no requests of the {label} {typed} in 30 days{_suggestions(ranking, part)}"
            raise web.HTTPNotFound(text=text)
        traffic = self._engine.evaluator.traffic
        fault = traffic.fault_of_part(service, part) if traffic else None
        time_zone = self._engine.config.inventory.time_zone
        return json_response(_with_outages(calculator, part, ranking.at, time_zone, fault))


def _search(lines: list[PartUptime], text: str) -> list[PartUptime]:
    """Return the parts whose name has every word of ``text``.

    A route's name is stored without its first slash. The slash is put back, so that a search for ``/orders`` finds it.
    """
    for word in set(text.casefold().split()):
        lines = [line for line in lines if word in f"/{line.part.casefold()}"]
    return lines


def _suggestions(ranking: Ranking, part: str) -> str:
    similar = _search(ranking.lines, part[:3]) or ranking.lines
    return f"; try {', '.join(line.part for line in similar[:MAX_SUGGESTIONS])}" if similar else ""


def _with_outages(
    calculator: PartCalculator, part: str, counted_at: float, time_zone: str, fault: str | None
) -> PartWithOutages:
    start, end = calculator.period
    timeline = calculator.timeline(part)
    rows = timeline.outage_rows(start, end)
    outages = [row for row in reversed(rows) if row.downtime_seconds]
    if fault == "failing":
        outages = [*uncounted_outages(calculator.failing_times_of(part), rows), *outages]
    return PartWithOutages(
        **asdict(calculator.uptime(part)),
        at=end,
        counted_at=counted_at,
        time_zone=time_zone,
        outages=msgspec.convert(outages[:MAX_OUTAGES], list[PartOutage], from_attributes=True),
        earlier_seconds=sum(row.downtime_seconds for row in outages[MAX_OUTAGES:]),
        scattered_seconds=timeline.scattered_seconds(start, end),
        counted_by=calculator.counted_by(part),
        budget_spent_seconds=budget_spent_by_day(timeline, end - BUDGET_SECONDS, end),
        request_fault=fault,
    )
