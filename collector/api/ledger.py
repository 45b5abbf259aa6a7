"""HTTP routes for the ledger's totals, availability, graph points and exclusions (shell).

An *undoing* is a record that cancels an exclusion.
``kind=cells`` means summed by zone and check, and ``kind=checks`` by resource too. ``version`` asks for the counts as
they were before later corrections. ``parts`` is a :data:`fivenines_core.model.part_detail.PartDetail`.

* ``GET /v1/totals?kind=tables|cells|checks|latency|locations&start&end[&parts][&version][&table|zone|endpoint=…]`` → :class:`fivenines_core.wire.totals.Totals`.
* ``GET /v1/totals?kind=slots|hosts&start&end[&parts]`` → the same.
* ``GET /v1/availability?start&end&table=…`` (or ``zone``, ``endpoint``, or neither: all) ``[&version]`` → list of
  :class:`collector.ledger.availability.Availability`.
* ``GET /v1/points?kind=tables|latency|cells|locations|left_out&service=…&start&end&step`` → list of :class:`fivenines_core.wire.service_points.Point`.
* ``GET /v1/revision?start&end`` → ``{"revision"}``, which changes with the counts of that time.
* ``GET /v1/unstored?start&end`` → :class:`fivenines_core.wire.progress.Unstored`.
* ``GET /v1/exclusions`` → every exclusion and undoing, oldest first, and whether it is in force.
* ``POST /v1/exclusions`` ``{"start", "end", "where": {…}, "reason", "who"}``, or ``{"undoes": id, "reason", "who"}`` → 201 ``{"id"}``.
"""

import asyncio
import time
from collections.abc import Callable
from functools import partial
from typing import Annotated, Any

import msgspec
from aiohttp import web

from collector.api import parameters as query
from collector.api.http import read_json
from collector.api.parameters import QueryError
from collector.ledger.exclusion import Exclusion, select_in_force
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from collector.queries.ledger import LedgerReader
from collector.queries.service_points import ServicePoints
from fivenines_core.io.responses import json_response
from fivenines_core.model.part_scopes import stored_filter
from fivenines_core.model.plain_text import without_controls
from fivenines_core.wire.progress import UNSTORED_PATH, Unstored

_TEXT = Annotated[str, msgspec.Meta(min_length=1, max_length=1024)]


class ExclusionRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of ``POST /v1/exclusions``; the collector adds the time of the request."""

    reason: _TEXT
    who: _TEXT
    start: float = 0.0
    end: float = 0.0
    where: dict[str, _TEXT] = {}
    undoes: int | None = None


class LedgerApi:
    """Handlers of the ledger routes; the application's middleware has already authenticated the caller."""

    def __init__(self, reader: LedgerReader, writer: LedgerWriter, *, clock: Callable[[], float] = time.time) -> None:
        self._reader = reader
        self._points = ServicePoints(reader)
        self._writer = writer
        self._clock = clock

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the ledger routes."""
        router.add_get("/v1/totals", self.get_totals)
        router.add_get("/v1/availability", self.get_availability)
        router.add_get("/v1/points", self.get_points)
        router.add_get("/v1/revision", self.get_revision)
        router.add_get(UNSTORED_PATH, self.get_unstored)
        router.add_get("/v1/exclusions", self.get_exclusions)
        router.add_post("/v1/exclusions", self.post_exclusion)

    async def get_totals(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/totals``."""
        params = query.parse_totals(request.query)
        totals = await self._reader.totals(
            params.kind, params.start, params.end, params.parts, version=params.version, where=dict(params.where)
        )
        body = await asyncio.to_thread(totals.encode)
        return web.Response(body=body, content_type="application/json")

    async def get_availability(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/availability``."""
        kind = {"kind": "tables" if "table" in request.query else "cells"}
        params = query.parse_totals({**request.query, **kind})
        where = dict(params.where)
        return json_response(
            await self._reader.availability(params.start, params.end, version=params.version, where=where)
        )

    async def get_points(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/points``."""
        kind, starts = query.parse_points(request.query)
        return json_response(await self._points.read(kind, request.query.getall("service", ()), starts))

    async def get_revision(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/revision``. The response is ``{"revision": TEXT}``. The text also changes at a restart."""
        span = query.parse_span(request.query)
        return json_response({"revision": await self._reader.revision(span.start, span.end)})

    async def get_unstored(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/unstored``. The middleware has committed what was pending, unless the ledger has a problem."""
        span = query.parse_span(request.query)
        problem = self._writer.status.problem
        return json_response(Unstored(await self._reader.sources_with_late_counts(span.start, span.end), problem))

    async def get_exclusions(self, _request: web.Request) -> web.Response:
        """Handle ``GET /v1/exclusions``."""
        return json_response(serialise_exclusions(await self._reader.exclusions()))

    async def post_exclusion(self, request: web.Request) -> web.Response:
        """Handle ``POST /v1/exclusions``."""
        body = await read_json(request, ExclusionRequest)
        try:
            exclusion = build_exclusion(body, await self._reader.exclusions(), at=self._clock())
            exclusion_id = await self._writer.work(partial(Ledger.exclude, statement=exclusion))
        except (ValueError, OverflowError) as error:
            raise QueryError(f"body: {error}") from error
        return json_response({"id": exclusion_id}, 201)


def build_exclusion(request: ExclusionRequest, existing: list[Exclusion], *, at: float) -> Exclusion:
    """Build the record to store; an undoing copies the span and filter of its exclusion. Raises ValueError."""
    if request.undoes is None:
        where = stored_filter(request.where)
        start, end = request.start, request.end
    else:
        undone = next((exclusion for exclusion in select_in_force(existing) if exclusion.id == request.undoes), None)
        if undone is None:
            raise ValueError(f"there is no exclusion {request.undoes} in force")
        where, start, end = dict(undone.where), undone.start, undone.end
    return Exclusion(
        start=start,
        end=end,
        where=tuple(sorted(where.items())),
        reason=without_controls(request.reason),
        who=request.who,
        made_at=at,
        undoes=request.undoes,
    )


def serialise_exclusions(records: list[Exclusion]) -> list[dict[str, Any]]:
    """Return exclusions and undoings as JSON objects, each with an ``in_force`` flag."""
    ids_in_force = {exclusion.id for exclusion in select_in_force(records)}
    return [
        {
            "id": exclusion.id,
            "start": exclusion.start,
            "end": exclusion.end,
            "where": dict(exclusion.where),
            "reason": exclusion.reason,
            "who": exclusion.who,
            "made_at": exclusion.made_at,
            "undoes": exclusion.undoes,
            "in_force": exclusion.id in ids_in_force,
        }
        for exclusion in records
    ]
