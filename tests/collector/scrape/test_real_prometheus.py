"""The queries for a service's counters, evaluated by a real Prometheus and a real VictoriaMetrics."""

import asyncio
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape import prometheus_reader
from collector.scrape.fetching import fetch_url
from collector.scrape.parts import ServiceParts
from collector.scrape.prometheus_query import latest_query, query_url, samples_query
from collector.scrape.prometheus_response import parse_response
from fivenines.commands.checking.check_counters import check_counters
from tests.cfa.shell_world import eventually
from tests.collector.receivers import real
from tests.collector.scrape.service_ledger import readings_of
from tests.collector.stored_samples import StoredSeries, scrape_at, store

PODS = {
    "steady": ("1", {second: 1000 + second for second in range(-30, 151, 15)}),
    "restarts": ("1", {-15: 500, 0: 500, 15: 510, 30: 520, 45: 4, 60: 7, 75: 9}),
    "leaves": ("1", {-15: 800, 0: 800, 15: 805, 30: 805, 45: 811}),
    "comes": ("2", {60: 7000, 75: 7002, 90: 7003}),
    "unversioned": ("", {-15: 60, 0: 60, 15: 61}),
}
"""Each pod's version, and the number of its fast requests by second. It serves as many slow ones and failures."""


def samples(start: int) -> Iterator[StoredSeries]:
    for replica in ("0", "1"):
        for pod, (version, counts) in PODS.items():
            process = {"job": "shop", "instance": pod, "prometheus_replica": replica}
            metrics = [({"__name__": "shop_requests_total", "code": code}, n) for code, n in (("200", 2), ("500", 1))]
            metrics += [
                ({"__name__": "shop_seconds_bucket", "code": code, "le": bound}, factor)
                for code in ("200", "500")
                for bound, factor in (("0.01", 1), ("5", 1), ("+Inf", 2))
            ]
            for labels, factor in metrics:
                yield process | labels | {"route": "/a"}, {start + at: n * factor for at, n in counts.items()}
            if version:
                yield process | {"__name__": "shop_build_info", "version": version}, {start + at: 1 for at in counts}


def as_google(url: str) -> RawTestServer:
    """Stands in front of a server, and refuses unknown parameters as Google's managed Prometheus does."""

    async def handle(request: web.BaseRequest) -> web.Response:
        if unknown := request.query.keys() - {"query", "time", "timeout"}:
            return web.json_response({"error": {"code": 400, "message": f'Unknown name "{min(unknown)}"'}}, status=400)
        async with aiohttp.request("GET", url + request.path, params=request.query) as response:
            return web.Response(status=response.status, body=await response.read())

    return RawTestServer(handle)


@pytest.mark.slow
@pytest.mark.peer("victoria-metrics")
async def test_victoria_metrics_gives_its_newest_sample_to_both_kinds_of_query(tmp_path: Path) -> None:
    async with real("victoria-metrics", tmp_path) as receiver, aiohttp.ClientSession(auto_decompress=False) as session:
        now = int(time.time())
        await store(receiver, session, [({"__name__": "shop_total"}, {now - 60: 1, now - 1: 2})])
        await eventually(lambda: receiver.held("shop_total", 600), 20)
        for query in (samples_query("shop_total", "shop_total"), latest_query("shop_total")):
            text, _ = await fetch_url(query_url(receiver.base, query, now), {}, None, session)
            assert [series.last_value for series in parse_response(text).data.result] == [2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "is_strict"),
    [
        pytest.param(kind, is_strict, marks=pytest.mark.peer(kind))
        for kind, is_strict in (("prometheus", False), ("victoria-metrics", False), ("prometheus", True))
    ],
)
async def test_summed_durations_are_exact_across_restarts_and_changing_pods(
    kind: str, is_strict: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prometheus_reader, "RAW_DURATIONS_SERIES_MAX", 0)
    async with (
        real(kind, tmp_path) as receiver,
        as_google(receiver.base) as google,
        aiohttp.ClientSession(auto_decompress=False) as session,
    ):
        start = int(time.time()) - 151
        url = str(google.make_url("")) if is_strict else f"{receiver.base}?dedup=true"
        target = ScrapeTarget(name="shop/prometheus", zone="", role="server", url=url)
        counters = ServiceCounters(
            service="shop", source="prometheus", targets=(target,), total="shop_requests", bad='code=~"5.."',
            part="route", duration="shop_seconds", build_info="shop_build_info",
        )  # fmt: skip
        await store(receiver, session, samples(start))
        async with asyncio.timeout(60):
            while not await receiver.held("shop_build_info", 600):
                await asyncio.sleep(0.1)
        reader = prometheus_reader.PrometheusReader(counters, target, ServiceParts(counters), ["prometheus_replica"])
        failed, timed, slow = Counter(), Counter(), Counter()
        for at in range(start + 1, start + 152, 15):
            for source in (reader, reader.durations):
                result = await scrape_at(source, session, at)
                assert not result.problem
                for reading in readings_of(result):
                    version = reading.series.software_version or ""
                    failed[version] += reading.counts.get("server_fault", 0)
                    timed[version] += sum(reading.latency)
                    slow[version] += sum(reading.latency[len(reading.latency) // 2 :])
        (check,) = await check_counters(CollectorConfig(service_counters=(counters,)))
    assert failed == {"1": 150 + 29 + 11, "2": 3, "": 1}
    assert slow == {"1": 120 + 29 + 11, "2": 3, "": 1}  # the last 30 seconds have not settled
    assert timed == slow + slow
    assert not check.problem, check.message
