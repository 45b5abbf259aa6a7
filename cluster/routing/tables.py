"""A router's cache of tables, kept true by MemDS (shell).

A hit also asks MemDS, so that the load on MemDS is the same whether caches are warm or cold: of a table that is used, a router asks
once in ``GATHER_SECONDS``, and all requests that miss it share one question.
"""

import asyncio
import contextlib

from cluster.contract.messages import Body, Refused, Routes, RoutesChanged, TableNow, WantTable, WhatRoutes, WhatTable
from cluster.contract.store import ErrorKind, StoreError, Table
from cluster.transport.hub import Hub, NoAnswer, Unreachable

ASK_SECONDS = 0.3
GATHER_SECONDS = 0.1


class TableCache:
    """``memds``: whom to ask, the own zone's first."""

    def __init__(self, router: str, *, hub: Hub, memds: tuple[str, ...]) -> None:
        self._router, self._hub, self._memds = router, hub, memds
        self._cached: dict[str, Table] = {}
        self._used: dict[str, None] = {}
        """Tables that were found in the cache since MemDS was last asked, in that order."""
        self._missed: dict[str, asyncio.Task[Table | None]] = {}
        """Tables that MemDS is being asked for."""

    def told(self, sender: str, body: Body) -> None:  # noqa: ARG002 (any MemDS is as good as another)
        """MemDS answers a hit, or says that the cache is out of date."""
        if isinstance(body, TableNow):
            self.put(body.table, name=body.name)
        elif isinstance(body, RoutesChanged):
            self._cached.clear()

    async def asked(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002
        """Nobody asks a router."""
        return Refused(ErrorKind.INTERNAL, "routers answer no questions")

    def put(self, table: Table | None, *, name: str | None = None) -> None:
        """What is known of a table now; an older definition does not replace a newer one."""
        if table is not None:
            known = self._cached.get(table.name)
            if known is None or known.id != table.id or known.version <= table.version:
                self._cached[table.name] = table
        elif name is not None:
            self._cached.pop(name, None)

    def forget(self, name: str) -> None:
        """Ask again next time."""
        self._cached.pop(name, None)

    def known(self, name: str) -> Table | None:
        """The table, if it is in the cache."""
        cached = self._cached.get(name)
        if cached is not None and name not in self._used:
            if not self._used:
                asyncio.get_running_loop().call_later(GATHER_SECONDS, self._look)
            self._used[name] = None
        return cached

    def _look(self) -> None:
        used, self._used = self._used, {}
        for name in used:
            self._hub.tell(self._router, self._memds[0], WantTable(name))

    async def find(self, name: str) -> Table | None:
        """The table, or None; raises UNAVAILABLE."""
        if (cached := self.known(name)) is not None:
            return cached
        asking = self._missed.get(name)
        if asking is None:
            asking = self._missed[name] = asyncio.create_task(self._find(name))
            asking.add_done_callback(lambda done: (self._missed.pop(name), done.cancelled() or done.exception()))
        return await asyncio.shield(asking)

    async def _find(self, name: str) -> Table | None:
        answer = await self._ask(WhatTable(name))
        if not isinstance(answer, TableNow):
            raise StoreError(ErrorKind.UNAVAILABLE, "no routes are known")
        self.put(answer.table, name=name)
        return answer.table

    async def all(self) -> tuple[Table, ...]:
        """Every table; raises UNAVAILABLE."""
        answer = await self._ask(WhatRoutes(-1))
        if not isinstance(answer, Routes):
            raise StoreError(ErrorKind.UNAVAILABLE, "no routes are known")
        return answer.tables or ()

    async def _ask(self, question: WhatTable | WhatRoutes) -> Body | None:
        for memds in self._memds:
            with contextlib.suppress(Unreachable, NoAnswer):
                answer = await self._hub.ask(self._router, memds, question, timeout_seconds=ASK_SECONDS)
                if not isinstance(answer, Refused):
                    return answer
        return None
