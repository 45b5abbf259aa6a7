"""Serve ``GET /v1/history``: availability and latency graphs of services, summed over all collectors (shell).

The data comes from each collector's ledger (its stored counts). Graphs are cached briefly so that many viewers do not
overload the collectors.
"""

import asyncio
import ssl
import time
from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any

import msgspec
from aiohttp import web

from cfa.api.parameters import parse_choice
from cfa.api.service_routes import ServicesApi
from cfa.api.services.history import RANGES, build_graph, incident_spans, step_starts
from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from fivenines_core.io.responses import json_response
from fivenines_core.io.validation_errors import without_secrets
from fivenines_core.wire.service_points import MAX_SERVICES, STORE, Point

CACHE_SECONDS = 10.0
LEDGER_TIMEOUT_SECONDS = 30.0
MAX_WAITING = 24
"""Limit on requests waiting for the ledgers, which leaves the API capacity for other requests."""
_DECODE = msgspec.json.Decoder(list[Point]).decode


@dataclass(slots=True)
class _CachedGraphs:
    """The cached graphs of one time range, by service.

    ``starts`` holds the start times of the graph's steps, and ``at`` the monotonic time of the first load. ``missing``
    maps the URL of each collector that could not be read to its error.
    """

    starts: range
    at: float | None = None
    graphs: dict[str, dict[str, Any]] = field(default_factory=dict)
    missing: dict[str, str] = field(default_factory=dict)


class HistoryApi:
    """Handler of ``/v1/history``. It runs one ledger query at a time for each time range."""

    def __init__(self, engine: Engine, services: ServicesApi, tls: ssl.SSLContext | None) -> None:
        self._engine, self._services, self._tls = engine, services, tls
        self._cache: dict[str, _CachedGraphs] = {}
        self._locks = {name: asyncio.Lock() for name in RANGES}
        self._request_limit = asyncio.Semaphore(MAX_WAITING)

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/history?service=NAME&service=…&range=1d``."""
        range_name, names = parse_choice(request, "range", RANGES) or "1d", request.query.getall("service", ())
        if not 1 <= len(names) <= MAX_SERVICES:
            raise web.HTTPBadRequest(text=f"name 1 to {MAX_SERVICES} services: ?service=shop&service=search")
        if self._request_limit.locked():
            raise web.HTTPServiceUnavailable(text="the ledger is being read; try again in a moment")
        async with self._request_limit, self._locks[range_name]:
            starts, cached = step_starts(range_name, self._engine.now()), self._cache.get(range_name)
            if cached is None or cached.starts != starts or time.monotonic() - (cached.at or 0.0) > CACHE_SECONDS:
                cached = self._cache[range_name] = _CachedGraphs(starts)
            if new := set(names) - cached.graphs.keys():
                await self._load_graphs(cached, new, ("tables",) if range_name == "90d" else ("tables", "latency"))
        if len(cached.missing) == len(self._engine.config.ledger_urls):
            raise web.HTTPBadGateway(text=f"the collector's ledger: {'; '.join(cached.missing.values())}")
        common_fields = {"at": self._engine.now(), "range": range_name, "start": starts.start, "step": starts.step}
        missing = [without_secrets(url) for url in cached.missing]
        return json_response(
            common_fields | {"ledgers_missing": missing, "services": {name: cached.graphs[name] for name in names}}
        )

    async def _load_graphs(self, cached: _CachedGraphs, names: set[str], kinds: Collection[str]) -> None:
        """Read the named services' counts from all collectors, and add their graphs to ``cached``.

        ``kinds`` selects the data: ``tables`` for good and bad counts, ``latency`` for latency histograms.
        """
        catalogue, starts = self._services.catalogue, cached.starts
        queried = {STORE if name == catalogue.store else name: name for name in names} | {name: name for name in names}
        urls = [url for url in self._engine.config.ledger_urls if url not in cached.missing]
        points, incidents = defaultdict(list), defaultdict(list)
        for ledger in await asyncio.gather(*(self._read_ledger(url, cached, queried, kinds) for url in urls)):
            for kind, ledger_points in ledger.items():
                for point in ledger_points:
                    points[kind, queried[point.service]].append(point)
        for incident in await self._services.incidents(starts.start, lambda incident: incident.evidence.failures > 0):
            for name in names.intersection(catalogue.services_of(incident)):
                incidents[name].append(incident)
        for name in names:
            service_graph = build_graph(starts, points["tables", name], points["latency", name])
            cached.graphs[name] = service_graph | {"incidents": incident_spans(incidents[name], name, starts.start)}
            await asyncio.sleep(0)
        cached.at = cached.at or time.monotonic()

    async def _read_ledger(
        self, url: str, cached: _CachedGraphs, names: Collection[str], kinds: Collection[str]
    ) -> dict[str, list[Point]]:
        """Return one collector's data points by kind. If it is unavailable, record that in ``cached.missing``."""
        client, starts = CollectorClient(url, self._engine.config.collector_token_file, self._tls), cached.starts
        query: dict[str, Any] = {"service": list(names), "start": starts.start, "end": starts.stop, "step": starts.step}
        try:
            return {
                k: await client.fetch("/v1/points", query | {"kind": k}, LEDGER_TIMEOUT_SECONDS, _DECODE) for k in kinds
            }
        except FeedUnavailable as error:
            cached.missing[url] = str(error)
            return {}
        finally:
            await client.close()
