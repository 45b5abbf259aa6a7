"""The ledger over HTTP: sums, availability, exclusions (shell).

* ``GET /v1/totals?kind=tables|cells|latency&start&end[&version][&table|zone|endpoint=…]`` → :class:`fivenines_core.wire.totals.Totals`.
* ``GET /v1/availability?start&end&table=…`` (or ``zone``, ``endpoint``, or neither: all) ``[&version]`` → list of
  :class:`collector.ledger.availability.Availability`.
* ``GET /v1/points?kind=tables|latency&service=…&start&end&step`` → list of :class:`fivenines_core.wire.service_points.Point`.
* ``GET /v1/exclusions`` → every statement, oldest first, and whether it is in force.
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
    """What is asked for; the collector adds when."""

    reason: _TEXT
    who: _TEXT
    start: float = 0.0
    end: float = 0.0
    where: dict[str, _TEXT] = {}
    undoes: int | None = None


class LedgerApi:
    """Handlers; the application's middleware has checked who asks."""

    def __init__(self, reader: Reader, writer: Writer, *, clock: Callable[[], float] = time.time) -> None:
        self._reader = reader
        self._points = ServicePoints(reader)
        self._writer = writer
        self._clock = clock

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """All of them."""
        router.add_get("/v1/totals", self.totals)
        router.add_get("/v1/availability", self.availability)
        router.add_get("/v1/points", self.points)
        router.add_get("/v1/exclusions", self.exclusions)
        router.add_post("/v1/exclusions", self.exclude)

    async def totals(self, request: web.Request) -> web.Response:
        """``GET /v1/totals``."""
        asked = query.totals(request.query)
        found = await self._reader.totals(
            asked.kind, asked.start, asked.end, version=asked.version, where=dict(asked.where)
        )
        body = await asyncio.to_thread(found.encode)
        return web.Response(body=body, content_type="application/json")

    async def availability(self, request: web.Request) -> web.Response:
        """``GET /v1/availability``."""
        kind = {"kind": "tables" if "table" in request.query else "cells"}
        asked = query.totals({**request.query, **kind})
        where = dict(asked.where)
        return json_answer(await self._reader.availability(asked.start, asked.end, version=asked.version, where=where))

    async def points(self, request: web.Request) -> web.Response:
        """``GET /v1/points``."""
        kind, starts = query.points(request.query)
        return json_answer(await self._points.read(kind, request.query.getall("service", ()), starts))

    async def exclusions(self, _request: web.Request) -> web.Response:
        """``GET /v1/exclusions``."""
        return json_answer(listed(await self._reader.exclusions()))

    async def exclude(self, request: web.Request) -> web.Response:
        """``POST /v1/exclusions``."""
        wanted = await read_json(request, ExclusionRequest)
        try:
            statement = statement_of(wanted, await self._reader.exclusions(), at=self._clock())
            number = await self._writer.work(partial(Ledger.exclude, statement=statement))
        except (ValueError, OverflowError) as error:
            raise QueryError(f"body: {error}") from error
        return json_answer({"id": number}, 201)


def statement_of(wanted: ExclusionRequest, known: list[Exclusion], *, at: float) -> Exclusion:
    """The statement to write down; an undoing has the span and place of what it undoes. Raises ValueError."""
    if wanted.undoes is None:
        place: Mapping[str, str] = wanted.where
        start, end = wanted.start, wanted.end
    else:
        undone = next((one for one in in_force(known) if one.id == wanted.undoes), None)
        if undone is None:
            raise ValueError(f"there is no exclusion {wanted.undoes} in force")
        place, start, end = dict(undone.where), undone.start, undone.end
    return Exclusion(
        start=start,
        end=end,
        where=tuple(sorted(place.items())),
        reason=wanted.reason,
        who=wanted.who,
        made_at=at,
        undoes=wanted.undoes,
    )


def listed(statements: list[Exclusion]) -> list[dict[str, Any]]:
    """Statements as people and scripts see them."""
    holding = {one.id for one in in_force(statements)}
    return [
        {
            "id": one.id,
            "start": one.start,
            "end": one.end,
            "where": dict(one.where),
            "reason": one.reason,
            "who": one.who,
            "made_at": one.made_at,
            "undoes": one.undoes,
            "in_force": one.id in holding,
        }
        for one in statements
    ]
