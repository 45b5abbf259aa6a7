"""What the console shows of a graph that it cannot load or reload."""

import asyncio
from types import SimpleNamespace

from dashboards.console import histories
from fivenines_core.wire.api_history import OF_PART, Graph, History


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


async def test_a_graph_that_the_engine_is_still_loading_is_not_taken_for_an_empty_one(monkeypatch):
    now = 0.0
    graph = Graph(source=OF_PART, good=[None], loading=True)

    async def read(*_arguments):
        return History(start=0.0, step=900.0, services={"shop/acme": graph})

    monkeypatch.setattr(histories, "time", SimpleNamespace(monotonic=lambda: now))
    cache = histories.HistoryCache(SimpleNamespace(read=read))
    query = histories.HistoryQuery("1d")
    assert await cache.get(["shop/acme"], query, wait=60) == {}

    now = 2.0
    graph = Graph(source=OF_PART, good=[None], uptime=[1.0])
    assert (await cache.get(["shop/acme"], query, wait=60))["shop/acme"].uptime == [1.0]
