"""Serve ``GET /v1/history``: uptime, request and latency graphs of services, summed over all collectors (shell).

The data comes from each collector's ledger. Steps that are shorter than its intervals come from the alarm engine's own
counts of the last hour. Uptime needs neither, so a graph of only uptime has short steps at any age. Graphs are cached
briefly so that many viewers do not overload the collectors.
"""

import asyncio
import ssl
import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from aiohttp import web
from msgspec.structs import replace

from cfa.api.ledger_points import read_points
from cfa.api.parameters import parse_choice, parse_time
from cfa.api.part_routes import PartsApi
from cfa.api.service_routes import ServicesApi
from cfa.engine.engine import Engine
from cfa.incidents.incident import Incident
from cfa.incidents.search import names_part
from cfa.services import history
from cfa.services.part_graph import part_graph, unread_graph
from cfa.services.refusals import refused_successes
from cfa.services.request_graph import request_graph, with_refusals
from cfa.services.source_views import source_lines
from cfa.services.stops import stopped_times
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.io.responses import json_response
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.part_name import typed_name
from fivenines_core.wire.api_history import Graph, History, LocationCounts
from fivenines_core.wire.part import Part
from fivenines_core.wire.service_points import MAX_SERVICES, STORE, Point

CACHE_SECONDS = 10.0
MAX_WAITING = 24
"""Limit on requests waiting for the ledgers, which leaves the API capacity for other requests."""


@dataclass(slots=True)
class _CachedGraphs:
    """The cached graphs of one time range, and the probes by location, by service.

    ``starts`` holds the start times of the graph's steps, and ``at`` the monotonic time of the first load. ``missing``
    maps the URL of each collector that could not be read to its error.
    """

    starts: range
    at: float | None = None
    graphs: dict[str, Graph] = field(default_factory=dict)
    locations: dict[str, list[LocationCounts] | None] = field(default_factory=dict)
    missing: dict[str, str] = field(default_factory=dict)

    @property
    def is_fresh(self) -> bool:
        """True for a quarter of a step after the first load, but for no longer than ``CACHE_SECONDS``."""
        return self.at is not None and time.monotonic() - self.at <= min(CACHE_SECONDS, self.starts.step / 4)


def _is_shaded(incident: Incident) -> bool:
    """Return whether a graph marks an incident's time: requests have failed in it, or have stopped without failing."""
    return incident.evidence.failures > 0 or any(each.traffic for each in incident.affected)


def _counted_since(calculator: UptimeCalculator, service: str, starts: range) -> float:
    """Return when a service's requests could first be read, or the graph's start if they never could."""
    return min((start for start, _ in calculator.traffic(service).readable), default=starts.start)


class HistoryApi:
    """Handler of ``/v1/history``. It runs one ledger query at a time for each length of step and source."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        services: ServicesApi,
        parts: PartsApi,
        tls: ssl.SSLContext | None,
    ) -> None:
        self._engine, self._services, self._tls = engine, services, tls
        self._database = database
        self._parts = parts
        self._cache: dict[tuple[range, str | None, bool, bool, int], _CachedGraphs] = {}
        """Keyed by steps, source, content and the latest operator action, which may have excluded downtime."""
        self._locks: dict[tuple[int, str | None], asyncio.Lock] = defaultdict(asyncio.Lock)
        self._request_limit = asyncio.Semaphore(MAX_WAITING)

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/history?service=NAME&service=…`` with ``range=1d``, or with ``start`` and ``end``."""
        names = request.query.getall("service", ())
        by_location = parse_choice(request, "by", ("location",))
        if not 1 <= len(names) <= MAX_SERVICES:
            raise web.HTTPBadRequest(text=f"name 1 to {MAX_SERVICES} services: ?service=shop&service=search")
        source = parse_choice(request, "source", ("servers", "clients"))
        only_uptime = parse_choice(request, "only", ("uptime",)) is not None
        if source and only_uptime:
            raise web.HTTPBadRequest(text="give either source or only: a source's requests have no uptime")
        range_name, starts = self._parse_steps(request, names, only_uptime=only_uptime)
        if source:
            starts = history.ledger_starts(starts)
        if self._request_limit.locked():
            raise web.HTTPServiceUnavailable(text="the ledger is being read; try again in a moment")
        async with self._request_limit, self._locks[starts.step, source]:
            in_detail = range_name != "90d"  # its daily bars need neither latencies nor sources
            self._cache = {key: cached for key, cached in self._cache.items() if cached.is_fresh}
            last_action = self._engine.evaluator.triage.applied
            key = (starts, source, in_detail, only_uptime, last_action)
            cached = self._cache.get(key) or _CachedGraphs(starts)
            new = set(names) - cached.graphs.keys()
            unread: dict[str, Graph] = {}  # placeholders for parts whose counts have not been read; never cached
            if new and source:
                await self._load_request_graphs(cached, new, source)
            elif new:
                parts = [part for name in new if (part := self._parts.part_named(name))]
                unread = await self._load_part_graphs(cached, parts)
                if others := new.difference(map(str, parts)):
                    await self._load_graphs(cached, others, in_detail=in_detail, only_uptime=only_uptime)
            if by_location:
                for name in set(names) - cached.locations.keys():
                    cached.locations[name] = await self._read_locations(cached, name)
            cached.at = cached.at or time.monotonic()
            self._cache[key] = cached
        if len(cached.missing) == len(self._engine.config.ledger_urls):
            raise web.HTTPBadGateway(text=f"the collector's ledger: {'; '.join(cached.missing.values())}")
        graphs = {name: unread[name] if name in unread else cached.graphs[name] for name in names}
        if by_location:
            graphs = {name: replace(graph, locations=cached.locations[name]) for name, graph in graphs.items()}
        if in_detail:
            graphs = await self._with_deployments(graphs, starts)
        body = History(
            at=self._engine.now(),
            range=range_name,
            start=starts.start,
            step=starts.step,
            ledgers_missing=[without_secrets(url) for url in cached.missing],
            services=graphs,
        )
        return json_response(body)

    async def _with_deployments(self, graphs: dict[str, Graph], starts: range) -> dict[str, Graph]:
        """Add each service's deployments to its graph, and to those of its parts."""
        service_of = {name: typed_name(name).service for name in graphs}
        end = starts.start + len(starts) * starts.step
        found = await self._database.run(self._database.deployments, service_of.values(), starts.start, end)
        return {
            name: replace(graph, deployments=[each for each in found if each.service == service_of[name]])
            for name, graph in graphs.items()
        }

    def _parse_steps(
        self, request: web.Request, names: Sequence[str], *, only_uptime: bool
    ) -> tuple[str | None, range]:
        """Return the name of the requested range, if it has one, and the start times of its steps."""
        range_name, now = parse_choice(request, "range", history.RANGES), self._engine.now()
        start, end = parse_time(request, "start"), parse_time(request, "end")
        evaluator, catalogue = self._engine.evaluator, self._services.catalogue
        catalogue.update(evaluator)
        if start is None and end is None:
            return range_name or "1d", history.step_starts(range_name or "1d", now)
        if range_name or start is None:
            raise web.HTTPBadRequest(text="give either range, or start with an optional end")
        end = now if end is None else min(end, now)
        if not 0 <= end - start <= history.MAX_SPAN_SECONDS:
            days = history.MAX_SPAN_SECONDS // 86_400
            raise web.HTTPBadRequest(text=f"start must be in the past, and 0 to {days} days before end")
        if only_uptime:
            return None, history.uptime_steps_between(start, end)
        # A part's outages are on record to the second, so its steps can be as short as those of probes.
        has_fine_steps = all(catalogue.scopes_of(name) or self._parts.part_named(name) for name in names)
        return None, history.steps_between(start, end, now, is_probed=has_fine_steps)

    async def _load_request_graphs(self, cached: _CachedGraphs, names: set[str], source: str) -> None:
        """Add the real requests of services or parts to ``cached``, as their servers or their clients counted them."""
        starts = cached.starts
        outcomes = await self._read_ledgers("tables", names, starts, cached.missing)
        now = self._engine.now()
        latencies = await self._read_ledgers("latency", names, starts, cached.missing)
        left_out = await self._read_ledgers("left_out", names, starts, cached.missing)
        incidents = await self._services.incidents(starts.start, _is_shaded)
        await self._services.uptime.refresh()
        calculator = self._services.uptime.calculator()
        for name in names:
            about = typed_name(name)
            service = about.service
            since = _counted_since(calculator, service, starts)
            own_outcomes = [point for point in outcomes if point.service == name]
            own_latencies = [point for point in latencies if point.service == name]
            slow = self._engine.config.objectives.slow.get(service)
            slow_ms = slow.limit_ms if slow else None
            graph = request_graph(source, starts, own_outcomes, own_latencies, (since, now), slow_ms=slow_ms)
            among_good = refused_successes(self._engine.evaluator, about, source, starts)
            graph = with_refusals(graph, starts, [point for point in left_out if point.service == name], among_good)
            own_incidents = [
                each
                for each in incidents
                if name in self._services.catalogue.services_of(each) or names_part(each, about)
            ]
            cached.graphs[name] = replace(graph, incidents=history.incident_spans(own_incidents, service, starts))
            await asyncio.sleep(0)

    async def _load_part_graphs(self, cached: _CachedGraphs, parts: Sequence[Part]) -> dict[str, Graph]:
        """Add the graphs of parts to ``cached``. Other tasks may run after each.

        The graphs of parts whose counts have not been read are returned instead. In the cache they would hide the
        counts for seconds after those have arrived.
        """
        calculators = {service: await self._parts.calculator(service) for service in {part.service for part in parts}}
        uptime = self._services.uptime
        stopped = {service: stopped_times(uptime.calculator(), service) for service in calculators}
        unread = {}
        for part in parts:
            calculator = calculators[part.service]
            if calculator is None:
                unread[str(part)] = unread_graph(is_loading=not self._parts.has_read_failed(part.service))
            else:
                cached.graphs[str(part)] = part_graph(calculator, part.name, cached.starts, stopped[part.service])
            await asyncio.sleep(0)
        return unread

    async def _load_graphs(self, cached: _CachedGraphs, names: set[str], *, in_detail: bool, only_uptime: bool) -> None:
        """Read the named services' counts from all collectors, and add their graphs to ``cached``."""
        catalogue, starts = self._services.catalogue, cached.starts
        is_fine = starts.step in history.FINE_STEPS  # steps shorter than the ledger's come from the engine's own counts
        # This maps the names in the ledgers to the requested names. The ledgers know the store's service as ``STORE``.
        queried = {STORE if name == catalogue.store else name: name for name in names} | {name: name for name in names}
        points, incidents = defaultdict(list), defaultdict(list)
        if not is_fine and not only_uptime:
            kinds = ("tables", "latency") if in_detail else ("tables",)
            for kind in kinds:
                for point in await self._read_ledgers(kind, queried, starts, cached.missing):
                    points[kind, queried[point.service]].append(point)
        for incident in await self._services.incidents(starts.start, _is_shaded):
            for name in names.intersection(catalogue.services_of(incident)):
                incidents[name].append(incident)
        await self._services.uptime.refresh()
        calculator = self._services.uptime.calculator()
        evaluator = self._engine.evaluator
        for name in names:
            slow_ms = slow.limit_ms if (slow := self._engine.config.objectives.slow.get(name)) else None
            if is_fine and not only_uptime:
                counts = evaluator.statistics.windows.counts_by_step(catalogue.scopes_of(name), starts)
                latencies = evaluator.statistics.matrix.recent_latency.histograms(catalogue.checks_of(name), starts)
                graph = history.build_fine_graph(starts, counts, latencies, slow_ms)
            else:
                graph = history.build_graph(starts, points["tables", name], points["latency", name], slow_ms)
            if not is_fine and not catalogue.scopes_of(name):  # the long steps of real requests
                graph = replace(
                    graph, counted_since=_counted_since(calculator, name, starts), counted_until=calculator.at
                )
            if self._has_uptime(name):
                graph = history.with_uptime(graph, calculator.timeline(name), starts, stopped_times(calculator, name))
            cached.graphs[name] = replace(
                graph,
                sources=source_lines(evaluator, calculator, name, starts) if in_detail else {},
                interval_seconds=self._engine.config.services.get(name),
                incidents=history.incident_spans(incidents[name], name, starts),
            )
            await asyncio.sleep(0)

    def _has_uptime(self, name: str) -> bool:
        """Return whether a service has an uptime: it has checks, or it is not probed and has only request counters.

        The board of services knows this too, but asking it would compute the state of every service.
        """
        catalogue, service = self._services.catalogue, self._engine.config.inventory.services.get(name)
        if name == catalogue.store or (service and not service.is_measured):
            return False
        has_checks = catalogue.numbers.get(name) in catalogue.checked
        is_probed = bool(catalogue.scopes_of(name))
        return has_checks or not is_probed

    async def _read_locations(self, cached: _CachedGraphs, name: str) -> list[LocationCounts] | None:
        """Return a service's probes by location, or None if they would lack a collector that its graph includes."""
        checks = self._services.catalogue.checks_of(name)
        missing = dict(cached.missing)  # the reads add the collectors that fail
        cells = []
        for first in range(0, len(checks), MAX_SERVICES):
            cells += await self._read_ledgers("cells", checks[first : first + MAX_SERVICES], cached.starts, missing)
        return history.sum_by_location(cells) if missing == cached.missing else None

    async def _read_ledgers(
        self, kind: str, names: Collection[str], starts: range, missing: dict[str, str]
    ) -> list[Point]:
        """Return the ledgers' counts for each name and step, and add the collectors that fail to ``missing``.

        The ``kind`` "tables" asks for good and bad requests, "left_out" for the others, "latency" for response times,
        and "cells" for the probes of checks by location.
        """
        return await read_points(self._engine.config, self._tls, kind, names, starts, missing=missing)
