"""HTTP routes for the ledger's totals, availability, graph points and exclusions (shell).

* ``GET /v1/totals?kind=tables|cells|latency&start&end[&version][&table|zone|endpoint=…]`` → :class:`fivenines_core.wire.totals.Totals`.
* ``GET /v1/availability?start&end&table=…`` (or ``zone``, ``endpoint``, or neither: all) ``[&version]`` → list of
  :class:`collector.ledger.availability.Availability`.
* ``GET /v1/points?kind=tables|latency&service=…&start&end&step`` → list of :class:`fivenines_core.wire.service_points.Point`.
* ``GET /v1/exclusions`` → every exclusion and undoing, oldest first, and whether it is in force.
* ``POST /v1/exclusions`` ``{"start", "end", "where": {…}, "reason", "who"}``, or ``{"undoes": id, "reason", "who"}`` → 201 ``{"id"}``.
"""

import asyncio
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Annotated, Any

import msgspec
from aiohttp import web

from collector.api import parameters as query
from collector.api.http import read_json
from collector.api.parameters import QueryError
from collector.ledger.exclusion import Exclusion, in_force
from collector.ledger.ledger import Ledger
from collector.ledger.writer import Writer
from collector.queries.ledger import Reader
from collector.queries.service_points import ServicePoints
from fivenines_core.io.responses import json_answer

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

    def __init__(self, reader: Reader, writer: Writer, *, clock: Callable[[], float] = time.time) -> None:
        self._reader = reader
        self._points = ServicePoints(reader)
        self._writer = writer
        self._clock = clock

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the ledger routes."""
        router.add_get("/v1/totals", self.totals)
        router.add_get("/v1/availability", self.availability)
        router.add_get("/v1/points", self.points)
        router.add_get("/v1/exclusions", self.exclusions)
        router.add_post("/v1/exclusions", self.exclude)

    async def totals(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/totals``."""
        params = query.totals(request.query)
        totals = await self._reader.totals(
            params.kind, params.start, params.end, version=params.version, where=dict(params.where)
        )
        body = await asyncio.to_thread(totals.encode)
        return web.Response(body=body, content_type="application/json")

    async def availability(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/availability``."""
        kind = {"kind": "tables" if "table" in request.query else "cells"}
        params = query.totals({**request.query, **kind})
        where = dict(params.where)
        return json_answer(
            await self._reader.availability(params.start, params.end, version=params.version, where=where)
        )

    async def points(self, request: web.Request) -> web.Response:
        """Handle ``GET /v1/points``."""
        kind, starts = query.points(request.query)
        return json_answer(await self._points.read(kind, request.query.getall("service", ()), starts))

    async def exclusions(self, _request: web.Request) -> web.Response:
        """Handle ``GET /v1/exclusions``."""
        return json_answer(listed(await self._reader.exclusions()))

    async def exclude(self, request: web.Request) -> web.Response:
        """Handle ``POST /v1/exclusions``."""
        body = await read_json(request, ExclusionRequest)
        try:
            statement = statement_of(body, await self._reader.exclusions(), at=self._clock())
            exclusion_id = await self._writer.work(partial(Ledger.exclude, statement=statement))
        except (ValueError, OverflowError) as error:
            raise QueryError(f"body: {error}") from error
        return json_answer({"id": exclusion_id}, 201)


def statement_of(wanted: ExclusionRequest, known: list[Exclusion], *, at: float) -> Exclusion:
    """Build the record to store; an undoing copies the span and filter of its exclusion. Raises ValueError."""
    if wanted.undoes is None:
        where: Mapping[str, str] = wanted.where
        start, end = wanted.start, wanted.end
    else:
        undone = next((exclusion for exclusion in in_force(known) if exclusion.id == wanted.undoes), None)
        if undone is None:
            raise ValueError(f"there is no exclusion {wanted.undoes} in force")
        where, start, end = dict(undone.where), undone.start, undone.end
    return Exclusion(
        start=start,
        end=end,
        where=tuple(sorted(where.items())),
        reason=wanted.reason,
        who=wanted.who,
        made_at=at,
        undoes=wanted.undoes,
    )


def listed(statements: list[Exclusion]) -> list[dict[str, Any]]:
    """Return exclusions and undoings as JSON objects, each with an ``in_force`` flag."""
    ids_in_force = {exclusion.id for exclusion in in_force(statements)}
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
        for exclusion in statements
    ]
