"""A service's own counters, read from real HTTP servers and from a real Prometheus, into feed and ledger."""

import asyncio
import gzip
import json
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from aiohttp import web
from prometheus_client import CollectorRegistry, Counter, generate_latest
from prometheus_client.openmetrics.exposition import generate_latest as openmetrics

from collector.config import CollectorConfig
from collector.scrape import scraper
from tests.collector.samples import running
from tests.collector.scrape.counter_support import sums, watched
from tests.collector.scrape.fake_server import FakeServer, counted, eventually, states_of
from tests.dashboards.peers import prometheus


class Shop(FakeServer):
    """A service's page; as OpenMetrics and gzip when it is asked for these or cannot do otherwise."""

    form: Callable[[CollectorRegistry], bytes] = staticmethod(generate_latest)
    answers = 0

    def restart(self) -> None:
        """Reset the counters to zero."""
        self.registry = CollectorRegistry()
        self.requests = Counter("shop_requests", "requests", ["route", "code"], registry=self.registry)

    def serve(self, outcome: str, count: int = 1, route: str = "/checkout") -> None:
        """Pretend to have answered."""
        self.requests.labels(route, outcome).inc(count)

    async def page(self, request: web.Request) -> web.Response:
        """The page."""
        self.scrapes += 1
        body, headers = self.form(self.registry), {}
        if "gzip" in request.headers.get("Accept-Encoding", ""):
            body, headers = gzip.compress(body), {"Content-Encoding": "gzip"}
        return web.Response(body=body, headers=headers, status=self.status)


@pytest.mark.slow
@pytest.mark.parametrize("form", [generate_latest, openmetrics])
async def test_growth_of_two_replicas_reaches_feed_and_ledger(
    config_of: Callable[..., CollectorConfig], form: Callable[[CollectorRegistry], bytes]
) -> None:
    """Each is counted by its address and zone, also on the route that a check probes."""
    one, two = Shop(), Shop()
    one.form = two.form = form
    one.serve("200", 1000)
    config = watched(config_of, scrape={"az1": f"127.0.0.1:{one.port}", "az2": f"127.0.0.1:{two.port}"})
    async with one.up(), two.up(), running(config) as client:
        await one.scraped()
        await two.scraped()
        one.serve("200", 7)
        one.serve("503", 2)
        one.serve("200", 50, route="/health")
        two.serve("200", 4, route="/search")
        entries = await eventually(client, lambda entries: sum(counted(entries).values()) >= 63)
        series = {r.series for entry in entries for r in entry.readings}
        assert {(s.host, s.zone, s.resource) for s in series} == {
            (f"shop/127.0.0.1:{one.port}", "az1", "shop/checkout"),
            (f"shop/127.0.0.1:{one.port}", "az1", "shop/health"),
            (f"shop/127.0.0.1:{two.port}", "az2", "shop/search"),
        }
        assert await sums(client) == {
            "shop/checkout": {"success": 7, "server_fault": 2},
            "shop/health": {"success": 50},
            "shop/search": {"success": 4},
        }


async def test_a_server_without_the_counter_is_unknown(
    config_of: Callable[..., CollectorConfig], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It answers, and still it is not up but unobserved; so is one that asks for a password."""
    monkeypatch.setattr(scraper, "REPEAT_SECONDS", 0.1)
    shop = Shop()
    async with shop.up(), running(watched(config_of, scrape=f"127.0.0.1:{shop.port}", total="nowhere_total")) as client:
        name = f"shop/127.0.0.1:{shop.port}"
        await eventually(client, lambda entries: states_of(entries, name) == ["no_such_counter"])
        _, (target,) = await client.get("/v1/targets")
        assert (target["up"], target["role"], target["detail"]) == (False, "server", "no_such_counter")
        async with asyncio.timeout(60):
            while not (
                rows := (await client.get(f"/v1/unobserved?start={time.time() - 600}&end={time.time() + 600}"))[1]
            ):
                await asyncio.sleep(0.05)
        assert (rows[0]["endpoint"], rows[0]["reason"]) == (name, "scrape_no_such_counter")
        shop.status = 401
        await eventually(client, lambda entries: "http_401" in states_of(entries, name))


@pytest.mark.peer("prometheus")
@pytest.mark.slow
async def test_a_real_prometheus_delivers_what_it_has_scraped(
    config_of: Callable[..., CollectorConfig], tmp_path: Path
) -> None:
    """Two replicas that it scrapes, one of which restarts: no request is counted twice, and no past."""
    one, two = Shop(), Shop()
    one.serve("200", 1000)
    two.serve("200", 500)
    targets = [f"127.0.0.1:{shop.port}" for shop in (one, two)]
    scrapes = {"job_name": "shop", "scrape_interval": "1s", "static_configs": [{"targets": targets}]}
    rules = json.dumps({"scrape_configs": [scrapes]})
    async with one.up(), two.up(), prometheus(rules, tmp_path) as url:
        await one.scraped()  # Prometheus takes its time to begin
        await two.scraped()
        async with running(watched(config_of, prometheus=url)) as client:
            await eventually(client, lambda entries: any(t.up for entry in entries for t in entry.targets))
            await one.scraped()
            two.restart()
            two.serve("200", 3)
            one.serve("500", 4)
            await eventually(client, lambda entries: sum(counted(entries).values()) >= 7)
            await two.scraped()
            assert await sums(client) == {"shop/checkout": {"success": 3, "server_fault": 4}}
