"""A collector reads the past and its gaps from a real Prometheus and a real VictoriaMetrics."""

import asyncio
import contextlib
import time
from collections import Counter

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from msgspec import msgpack

from collector import process
from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.network import Network
from collector.scrape.prometheus_past import PrometheusHistory
from collector.verify import verify
from fivenines_core.wire.interval import interval_of
from tests.cfa.shell_world import eventually, running
from tests.collector.ledger.ledger_samples import stored_counts
from tests.collector.receivers import real
from tests.collector.stored_samples import store

HOUR = 3_600
START = interval_of(time.time()) - 12 * HOUR
"""The tests' times are seconds from here."""
SCRAPES = range(20, 8 * HOUR, 60)
RESTARTS = (2 * HOUR + 140, 6 * HOUR + 440)
REPLACED_AT = 3 * HOUR + 80


@pytest.fixture(
    params=[pytest.param(kind, marks=pytest.mark.peer(kind)) for kind in ("prometheus", "victoria-metrics")]
)
async def server(request, tmp_path):
    async with real(request.param, tmp_path / "server") as receiver:
        yield receiver


def series(values, code="200", **labels):
    labels = {"__name__": "requests_total", "instance": "pod-a:80", "code": code} | labels
    return labels, {START + at: value for at, value in values.items()}


async def load(server, all_series):
    async def is_searchable():
        return len(await server.held("requests_total", 24 * HOUR)) == len(all_series)

    async with aiohttp.ClientSession() as session:
        await store(server, session, all_series)
    await eventually(is_searchable, 60)


def counters_at(url):
    target = ScrapeTarget(name="shop/prometheus", zone="", role="server", url=url)
    settings = {"total": "requests_total", "bad": 'code="500"', "past_seconds": 5 * HOUR}
    return ServiceCounters(service="shop", source="prometheus", targets=(target,), **settings)


def failures(at):
    return 3 if at % 420 == 20 else 0


def pods():
    """One pod restarts twice, and loses its series of failures then. The other is replaced."""
    good, failed = {}, {}
    for at in SCRAPES:
        previous = None if at in RESTARTS else at - 60
        good[at] = good.get(previous, 0) + 10
        if count := failed.get(previous, 0) + failures(at):
            failed[at] = count
    old = {at: at for at in SCRAPES if at <= REPLACED_AT}
    new = {at: at - REPLACED_AT for at in SCRAPES if at >= REPLACED_AT}
    return [series(good), series(failed, "500"), series(old, instance="pod-b:80"), series(new, instance="pod-c:80")]


def truth(since, until):
    scrapes = [at for at in SCRAPES if since < at <= until]
    return {"success": 70 * len(scrapes), "server_fault": sum(map(failures, scrapes))}


class Proxy:
    """Asks the server as of the time ``now``, and refuses ranges that end before ``refused_before``."""

    def __init__(self, url):
        self.url = url
        self.now = 0
        self.refused_before = 0
        self.has_refused = False
        self.ranges = 0

    async def handle(self, request):
        """Pass a query on."""
        if "end" in request.query:
            self.ranges += 1
            if int(request.query["end"]) < START + self.refused_before:
                self.has_refused = True
                return web.Response(status=503)
        parameters = {"time": START + self.now, **request.query}
        async with aiohttp.request("GET", self.url + request.path, params=parameters) as response:
            return web.Response(status=response.status, body=await response.read())


async def collect(config, proxy, now):
    """Run a collector until it has counted everything up to ``now``, or has been refused."""
    proxy.now = now
    proxy.has_refused = False
    listening = asyncio.Queue()
    ports = process.Ports(
        clock=lambda: START + now, listen=lambda own: contextlib.nullcontext(listening.put_nowait(own))
    )
    async with running(process.run(config, ports=ports)):
        bookmarks = (await listening.get()).bookmarks.of("shop/prometheus")

        def is_done():
            if bookmarks.keys() != {"planned", "counted"}:
                return False
            planned = msgpack.decode(bookmarks["planned"])
            return planned["since"] < planned["until"] and msgpack.decode(bookmarks["counted"]) > START + now - 60

        await eventually(lambda: proxy.has_refused or is_done(), 120)
    return stored_counts(config.data_dir)


async def test_each_request_counts_once_through_an_interruption_and_gaps(server, tmp_path):
    await load(server, pods())
    proxy = Proxy(server.base)
    async with RawTestServer(proxy.handle) as front:
        counters = counters_at(str(front.make_url("")))
        config = CollectorConfig(
            data_dir=tmp_path / "ledger", service_counters=(counters,), scrape_interval_seconds=0.2
        )
        now = 6 * HOUR + 90
        proxy.refused_before = 4 * HOUR
        assert await collect(config, proxy, now) == truth(3 * HOUR, now)
        proxy.refused_before = 0
        assert await collect(config, proxy, now) == truth(HOUR, now)
        for gap in (60, 120, 1_500):
            now += gap
            proxy.ranges = 0
            assert await collect(config, proxy, now) == truth(HOUR, now), gap
            assert bool(proxy.ranges) == (gap > 60), "a short gap is counted live, and may page"
    assert verify([(config.data_dir, None)]).findings == []


async def read_history(server, since, until):
    """Return the good requests by the start of their interval."""
    counters = counters_at(server.base)
    history = PrometheusHistory(counters, counters.targets[0], Network(60), CollectorConfig())
    good = Counter()
    while since < until:
        counts = await history.read(START + since, START + until)
        good.update({start - START: count for start, _, count, _ in counts.rows.tolist()})
        until = counts.span[0] - START
    return good


async def test_a_pair_of_servers_counts_once(server):
    await load(server, [series({at + n: at + n for at in SCRAPES}, prometheus_replica=str(n)) for n in (0, 30)])
    assert (await read_history(server, HOUR, 7 * HOUR)).total() == 6 * HOUR


async def test_a_hole_at_the_start_of_a_range_is_spread_over_all_its_time(server):
    await load(server, [series({at: at for at in SCRAPES if abs(at - 6 * HOUR) > 900})])
    good = await read_history(server, HOUR, 7 * HOUR)
    assert good.total() == 6 * HOUR
    assert good == pytest.approx(dict.fromkeys(range(HOUR, 7 * HOUR, 300), 300), abs=60)
