"""The collector's CPU time for counting 200 pods x 50 routes with a histogram through a real Prometheus.

Prometheus holds four minutes of samples, 15 seconds apart, and is queried as of each moment at the collector's own
pace. The last minute is measured: fetching, parsing and converting to readings, without the ledger. Every series grows
in every scrape, and the counts are checked.
"""

import asyncio
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import aiohttp

from benchmarks.figures import Result
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.parts import ServiceParts
from collector.scrape.prometheus_reader import PrometheusReader
from tests.collector.receivers import real
from tests.collector.stored_samples import StoredSeries, scrape_at, store

PODS, ROUTES, CODES = 200, 50, ("200", "404", "500")
BOUNDS = ("0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "5", "10", "+Inf")
SCRAPE_SECONDS, BASELINE_SECONDS, END_SECONDS = 15, 120, 240
MEASURED_SECONDS = 60


def _pod_series(pod: int, start: int) -> Iterator[StoredSeries]:
    process = {
        "job": "shop",
        "namespace": "production",
        "container": "shop",
        "pod": f"shop-7d9c5b6f48-{pod:05}",
        "instance": f"10.0.1.{pod}:9090",
        "method": "GET",
    }
    samples = {start + at: 1000.0 + at for at in range(0, END_SECONDS + 1, SCRAPE_SECONDS)}
    for route in range(ROUTES):
        labels = process | {"route": f"/api/route{route}"}
        for code in CODES:
            yield labels | {"__name__": "shop_requests_total", "code": code}, samples
        for bound in BOUNDS:
            yield labels | {"__name__": "shop_seconds_bucket", "code": "200", "le": bound}, samples


async def _measure(folder: Path) -> float:
    async with real("prometheus", folder) as receiver, aiohttp.ClientSession(auto_decompress=False) as session:
        start = int(time.time()) - END_SECONDS
        for pod in range(PODS):
            await store(receiver, session, _pod_series(pod, start))
        target = ScrapeTarget(name="shop/prometheus", zone="", role="server", url=receiver.base)
        counters = ServiceCounters(
            service="shop", total="shop_requests_total", bad='code=~"5.."', part="route", duration="shop_seconds"
        )
        reader = PrometheusReader(counters, target, ServiceParts(counters))
        counted: Counter[str] = Counter()
        cpu_seconds = 0.0
        for second in range(BASELINE_SECONDS, END_SECONDS + 1, SCRAPE_SECONDS):
            began = time.process_time()
            results = [await scrape_at(source, session, start + second) for source in (reader, reader.durations)]
            if second > END_SECONDS - MEASURED_SECONDS:
                cpu_seconds += time.process_time() - began
                for reading in (parts.total() for result in results for parts in result.by_part):
                    counted.update(requests=sum(reading.counts.values()), durations=sum(reading.latency))
        assert reader.limits.interval_seconds == SCRAPE_SECONDS, "the collector would query at another pace"
        per_code = PODS * ROUTES * MEASURED_SECONDS
        assert counted == {"requests": per_code * len(CODES), "durations": per_code}, counted
        return cpu_seconds / MEASURED_SECONDS


def run() -> Result:
    """Raises AssertionError if a count is wrong."""
    with tempfile.TemporaryDirectory(prefix="fivenines-bench-") as folder:
        cpu_share = asyncio.run(_measure(Path(folder)))
    figures = {
        "counter_series": PODS * ROUTES * len(CODES),
        "bucket_series": PODS * ROUTES * len(BOUNDS),
        "collector_cpu_share": cpu_share,
    }
    return Result(name="prometheus-counters", figures=figures, ratio=None, against="a tenth of a core")
