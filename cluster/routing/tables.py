"""A router's cache of table definitions, refreshed from MemDS, the metadata store (shell).

In the ``constant`` mode, every request causes a lookup at MemDS, even if its table is cached. Hits and misses travel in
the same batches, and only a miss waits for the answer. So MemDS has the same load whether caches are warm or cold.
In the ``bimodal`` mode only misses are sent, so the load on MemDS jumps when the caches are emptied.
"""

import asyncio
import math

from cluster.contract.messages import (
    Body,
    LookedUp,
    LookUp,
    Refused,
    Routes,
    RoutesChanged,
    WhatRoutes,
)
from cluster.contract.store import ErrorKind, StoreError, Table
from cluster.faults.fault import FaultKind
from cluster.faults.injection import FaultSet
from cluster.transport.failover import ask_in_turn
from cluster.transport.hub import Hub

ASK_SECONDS = 0.3
GATHER_SECONDS = 0.02
"""The shortest time between two batches."""


class TableCache:
    """The cache of one router. ``memds`` names the MemDS nodes to try, this zone's first."""

    def __init__(self, router: str, *, hub: Hub, memds: tuple[str, ...], mode: str, faults: FaultSet) -> None:
        self._router, self._hub, self._memds, self._mode, self._faults = router, hub, memds, mode, faults
        self._cached: dict[str, Table] = {}
        self._hits: list[str] = []
        self._misses: list[tuple[str, asyncio.Future[Body | None]]] = []
        self._batch_is_scheduled = False
        self._sent_at = self._flushed_at = -math.inf

    def on_message(self, sender: str, body: Body) -> None:  # noqa: ARG002 (any MemDS is as good as another)
        """Empty the cache when MemDS reports a change."""
        if isinstance(body, RoutesChanged):
            self._cached.clear()

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002
        """Refuse the request: routers serve only clients."""
        return Refused(ErrorKind.INTERNAL, "routers serve no internal requests")

    def put(self, table: Table | None, *, name: str | None = None) -> None:
        """Store a table's definition unless a newer one is cached. If ``table`` is None, evict ``name``."""
        if table is not None:
            known = self._cached.get(table.name)
            if known is None or known.id != table.id or known.version <= table.version:
                self._cached[table.name] = table
        elif name is not None:
            self._cached.pop(name, None)

    def forget(self, name: str) -> None:
        """Evict a table."""
        self._cached.pop(name, None)

    def known(self, name: str) -> Table | None:
        """Return the table, if it is in the cache. Call :meth:`hit` when a request is routed by it."""
        return self._cached.get(name)

    def hit(self, name: str) -> None:
        """Look a cached table up in the background, if the mode is ``constant``. An injected fault may set the mode."""
        mode_fault = None if self._faults.quiet else self._faults.newest(FaultKind.METADATA_CACHE)
        if (mode_fault.mode if mode_fault else self._mode) == "constant":
            self._hits.append(name)
            if not self._batch_is_scheduled:
                self._schedule_batch()

    async def find(self, name: str) -> Table | None:
        """Return the table, or None if it does not exist. Raises UNAVAILABLE after a miss that no MemDS answers."""
        if not self._faults.quiet:
            self._flush_if_due()
        if (cached := self.known(name)) is not None:
            self.hit(name)
            return cached
        waiting: asyncio.Future[Body | None] = self._hub.loop.create_future()
        self._misses.append((name, waiting))
        if not self._batch_is_scheduled:
            self._schedule_batch()
        if isinstance(answer := await waiting, LookedUp):
            return answer.tables[name]
        raise StoreError(ErrorKind.UNAVAILABLE, "no routes are known")

    def _flush_if_due(self) -> None:
        """Empty the cache periodically while the cold-cache fault is injected."""
        fault, now = self._faults.newest(FaultKind.COLD_CACHE), self._hub.time()
        if fault is not None:
            period = 1.0 if fault.ms is None else fault.ms / 1000
            if not period or now // period != self._flushed_at // period:
                self._cached.clear()
                self._flushed_at = now

    def _schedule_batch(self) -> None:
        wait = self._sent_at + GATHER_SECONDS - self._hub.time()
        if wait > 0:
            self._batch_is_scheduled = True
            self._hub.loop.call_later(wait, self._send)
        else:
            self._send()

    def _send(self) -> None:
        hits, misses = self._hits, self._misses
        self._hits, self._misses, self._batch_is_scheduled, self._sent_at = [], [], False, self._hub.time()

        def answered(answer: Body | None) -> None:
            if isinstance(answer, LookedUp):
                for name, table in answer.tables.items():
                    self.put(table, name=name)
            for _, waiting in misses:
                if not waiting.done():
                    waiting.set_result(answer)

        batch = LookUp(hits, [name for name, _ in misses])
        ask_in_turn(self._hub, self._router, self._memds, batch, answered, timeout_seconds=ASK_SECONDS)

    async def all(self) -> tuple[Table, ...]:
        """Return every table; raises UNAVAILABLE."""
        # The version -1 says that no routes are known here, so that MemDS sends them all.
        answer = await self._ask(WhatRoutes(-1))
        if not isinstance(answer, Routes):
            raise StoreError(ErrorKind.UNAVAILABLE, "no routes are known")
        return answer.tables or ()

    async def _ask(self, request: WhatRoutes) -> Body | None:
        answers: asyncio.Queue[Body | None] = asyncio.Queue()
        ask_in_turn(self._hub, self._router, self._memds, request, answers.put_nowait, timeout_seconds=ASK_SECONDS)
        return await answers.get()
