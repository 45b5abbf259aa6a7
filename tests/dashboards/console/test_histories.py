"""How long the console shows a graph that it cannot reload."""

import asyncio
from types import SimpleNamespace

from dashboards.console import histories
from fivenines_core.wire.api_history import History


async def test_the_first_visitor_after_a_while_gets_no_old_graph(monkeypatch):
    now = 0.0
    may_respond = asyncio.Event()

    async def read(*_arguments):
        await may_respond.wait()
        return History(start=now, step=1.0)

    monkeypatch.setattr(histories, "time", SimpleNamespace(monotonic=lambda: now))
    cache = histories.HistoryCache(SimpleNamespace(read=read))
    query = histories.HistoryQuery("1d")
    may_respond.set()
    assert await cache.get(["shop"], query, wait=60)

    may_respond.clear()
    now = 120.0
    assert await cache.get(["shop"], query, wait=0) == {}
    may_respond.set()
    assert (await cache.get(["shop"], query, wait=60))["shop"].start == now
