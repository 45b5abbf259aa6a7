"""Serve per-table availability from request counters: ``GET /v1/tables`` and ``GET /v1/tables/NAME`` (shell)."""

import asyncio
import re
from collections.abc import Callable
from itertools import islice

import msgspec
from aiohttp import web

from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.dynamodb.tables.views import ORDERS, table_view, tables_view

MAX_LIMIT = 1000


class TablesApi:
    """Handlers that query the request counters of all database tables.

    If a separate pipeline updates the counters, it passes the ``lock`` that it holds during updates. Queries then take
    that lock and run in a thread.
    """

    def __init__(self, counter_set: Callable[[], CounterSet], lock: asyncio.Lock | None = None) -> None:
        self._counter_set, self._lock = counter_set, lock

    async def tables(self, request: web.Request) -> web.Response:
        """List tables, worst first, by ``order=burned`` (30-day budget used) or a window's name; ``limit=20``."""
        order, limit = request.query.get("order", "burned"), request.query.get("limit", "20")
        if order not in ORDERS:
            raise web.HTTPBadRequest(text=f"order must be one of {', '.join(ORDERS)}")
        if not re.fullmatch("[0-9]{1,9}", limit) or not 1 <= int(limit) <= MAX_LIMIT:
            raise web.HTTPBadRequest(text=f"limit must be from 1 to {MAX_LIMIT}")
        return await self._respond(lambda counters: tables_view(counters, order, int(limit)))

    async def table(self, request: web.Request) -> web.Response:
        """Show one table, once for each source (server or client) that counts its requests."""
        name = request.match_info["name"]

        def view(counters: CounterSet) -> dict[str, object]:
            found = (counters.table_index.find_subject(vantage, name) for vantage in VANTAGES)
            subjects = [subject for subject in found if subject is not None]
            if not subjects:
                raise web.HTTPNotFound(text=f"there are no counters for the table {name}")
            return {"at": counters.at, "views": [table_view(counters, subject) for subject in subjects]}

        return await self._respond(view)

    async def names_like(self, name: str) -> set[str]:
        """Return ``{name}`` if that table has counters, and otherwise up to ``MAX_LIMIT`` of those that have."""

        def names(counters: CounterSet) -> set[str]:
            if any(counters.table_index.find_subject(vantage, name) is not None for vantage in VANTAGES):
                return {name}
            return set(islice(set(counters.table_index.tables), MAX_LIMIT))

        return await self._query(names)

    async def _respond(self, view: Callable[[CounterSet], dict[str, object]]) -> web.Response:
        return web.Response(body=msgspec.json.encode(await self._query(view)), content_type="application/json")

    async def _query[T](self, view: Callable[[CounterSet], T]) -> T:
        if self._lock is None:
            return view(self._counter_set())
        async with self._lock:
            return await asyncio.to_thread(view, self._counter_set())
