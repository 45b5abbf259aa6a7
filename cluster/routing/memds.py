"""MemDS, the metadata store: an in-memory copy of all the region's routes, one in each zone (shell).

The *routes* are the table definitions, with each partition's nodes. MemDS polls them from the *catalogue*, the
replicated table that stores them, and serves them to routers and storage nodes.
"""

import asyncio
import contextlib
import logging
from collections.abc import Mapping

from cluster.contract.counters import Counts
from cluster.contract.messages import (
    Body,
    LookedUp,
    LookUp,
    Refused,
    Routes,
    RoutesChanged,
    TableNow,
    WhatRoutes,
    WhatTable,
)
from cluster.contract.store import ErrorKind, Table
from cluster.control.catalogue import group_of
from cluster.transport.hub import Hub, NoAnswer, Unreachable

logger = logging.getLogger("cluster")

POLL_SECONDS = 1.0
ASK_SECONDS = 0.5


class MemDs:
    """One zone's MemDS.

    ``sources`` are the catalogue's replicas, this zone's first. ``readers`` are notified when the routes change.
    """

    def __init__(self, name: str, *, hub: Hub, sources: tuple[str, ...], readers: tuple[str, ...]) -> None:
        self.name = name
        self._hub, self._sources, self._readers = hub, sources, readers
        self._routes_changed = asyncio.Event()
        self._table_of: dict[str, Table] = {}
        self.lookups = Counts("store_memds_lookups", "Tables looked up for routers", ("cache",))
        self.batches = Counts("store_memds_batches", "Messages that carried those lookups", ())
        self.version = -1
        """The catalogue's log position (LSN) as of this copy, or -1 before the first successful poll."""

    def on_message(self, sender: str, body: Body) -> None:  # noqa: ARG002 (any replica may nudge)
        """Poll at once when a replica reports that the catalogue has changed."""
        if isinstance(body, RoutesChanged):
            self._routes_changed.set()

    def _look_up(self, body: Body) -> Body | None:
        """Answer a router's batch of lookups, or return None to leave the request to :meth:`on_request`.

        Routers also look up the tables that they have cached (``hits``), so that cold caches do not raise the load.
        """
        if not isinstance(body, LookUp) or self.version < 0:
            return None
        self.batches.of().value += 1
        self.lookups.of("hit").value += len(body.hits)
        self.lookups.of("miss").value += len(body.misses)
        return LookedUp({name: self._table_of.get(name) for name in body.hits + body.misses})

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002 (answers at once)
        """Return the routes of one table or of all."""
        if self.version < 0:
            return Refused(ErrorKind.UNAVAILABLE, "no routes yet")
        if isinstance(body, WhatTable):
            self.batches.of().value += 1
            self.lookups.of("miss").value += 1
            return TableNow(body.name, self._table_of.get(body.name))
        if isinstance(body, WhatRoutes):
            same = body.known == self.version
            return Routes(self.version, None if same else tuple(self._table_of.values()))
        return Refused(ErrorKind.INTERNAL, "not a request for MemDS")

    def table(self, name: str) -> Table | None:
        """Return a table, even one that clients cannot see because this region is only its witness.

        A *witness* region takes part in a global table's consensus, but does not serve the table to clients.
        """
        return self._table_of.get(name)

    def names(self) -> set[str]:
        """Return all table names."""
        return set(self._table_of)

    def groups_on(self, zone_of: Mapping[str, str], zone: str) -> set[str]:
        """Return the groups that requests are routed to and that have a storage replica in ``zone``.

        Groups that are not routed to, such as the children of an unfinished split, are left out.
        """
        return {
            group_of(table, partition)
            for table in self._table_of.values()
            for partition in table.partitions
            if any(zone_of.get(node) == zone for node in partition.replicas)
        }

    async def run(self) -> None:
        """Follow the catalogue until cancelled."""
        self._hub.attach(self.name, self, at_once=self._look_up)
        try:
            while True:
                self._routes_changed.clear()
                await self._poll()
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(POLL_SECONDS):
                        await self._routes_changed.wait()
        finally:
            self._hub.detach(self.name)

    async def _poll(self) -> None:
        for source in self._sources:
            with contextlib.suppress(Unreachable, NoAnswer):
                answer = await self._hub.ask(self.name, source, WhatRoutes(self.version), timeout_seconds=ASK_SECONDS)
                if isinstance(answer, Routes):
                    self._update_routes(answer)
                    return

    def _update_routes(self, routes: Routes) -> None:
        # No tables are sent if nothing has changed. An older version comes from a replica that lags behind.
        if routes.tables is None or routes.version < self.version:
            return
        before, self._table_of = self._table_of, {table.name: table for table in routes.tables}
        self.version = routes.version
        if before != self._table_of:
            logger.info("%s has %d tables (catalogue LSN %d)", self.name, len(self._table_of), self.version)
        for reader in self._readers:
            self._hub.notify(self.name, reader, RoutesChanged())
