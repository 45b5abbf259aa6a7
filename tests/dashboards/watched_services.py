"""A real collector, alarm engine and Prometheus that have watched some services for ten minutes.

The clocks of the collector and the engine then stop, so that the figures stand still. Prometheus scrapes the engine. A
rate needs time to pass, so the collector's metrics from before and after those minutes are stored with their own times.
"""

import asyncio
import contextlib
import json
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

import aiohttp

from cfa import process as alarm_engine
from collector import process as collector
from collector.config import CollectorConfig
from dashboards.boards import queries as q
from dashboards.prometheus import ScrapeTarget, prometheus_config
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.series import Health, Reading, Series
from tests.cfa.detectors.checks.story import Probe, Story
from tests.cfa.detectors.traffic.story import COUNTED
from tests.cfa.process_support import config_for
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.cfa.world import START
from tests.collector import samples
from tests.dashboards.board_reader import DAY, Reader, backfill
from tests.dashboards.peers import prometheus
from tests.ports import free_port

PROBE_SECONDS = 5
SAMPLE_SECONDS = 10
API_CHECKS = [{"url": f"http://api.example/{path}"} for path in ("health", "orders")]
API_COUNTERS = COUNTED | {"duration": "request_seconds"}
API_SOURCES = {"checks": API_CHECKS, "counters": API_COUNTERS, "clients": API_COUNTERS | {"scrape": "proxy.example:80"}}
SERVICES = {
    "shop": {"objective": "99.99 %", "window": "28d", "slow": {"limit": "300 ms", "objective": "99 %"}},
    "pay": {"objective": "99.999 %", "window": "month"},
    "blog": {"objective": "99.9 %", "slow": "1s"},
    "api": {"objective": "99.99 %", "window": "7d", "slow": "300 ms"} | API_SOURCES,
    "search": {"objective": "99.9 %", "slow": {"limit": "300 ms", "objective": "99 %"}},
    "unprobed": {"objective": "99.9 %"},
}
LOCATIONS = ("az1", "az2")
SOURCES = {"servers": Source.SERVER, "clients": Source.CUSTOMER}
REQUESTS_PER_SAMPLE = {"acme": 300, "birch": 200, "elm": 100}
SECONDS = 600
END = START + SECONDS
OUTAGE = range(100, 140)
SLOW_SECONDS = range(50, SECONDS, 50)
LAST_WEEK = range(-8 * DAY, -8 * DAY + 120, PROBE_SECONDS)
"""A time in which only api was watched. It lies within 30 days, but not within that service's window."""
UP_TO_THE_LIMIT = buckets_within(300) - 1
"""The bucket that ends at 500 ms, or at a limit of 300 ms."""


def fails(probe: Probe) -> bool | None:
    if probe.service == "api":
        has_lost_route = probe.location == "az2" and probe.second in range(200, 230)
        return "orders" in probe.check and (has_lost_route or probe.second in range(400, 420))
    if probe.service == "unprobed" or probe.second in LAST_WEEK:
        return None
    return probe.service in ("shop", "pay") and probe.second in OUTAGE


def histogram(counts: dict[int, int]) -> tuple[int, ...]:
    return tuple(counts.get(bucket, 0) for bucket in range(BUCKETS))


def timed(reading: Reading, second: int) -> Reading:
    """Give a successful probe a duration, which differs by service and location."""
    if reading.failures:
        return reading
    service, location = reading.series.resource, reading.series.zone
    bucket = list(SERVICES).index(service) + LOCATIONS.index(location) + second % 3
    if service == "shop" and location == "az1" and second in SLOW_SECONDS:
        bucket = BUCKETS - 1
    if service == "search":
        bucket = UP_TO_THE_LIMIT + 1 if second % 20 == 0 else UP_TO_THE_LIMIT
    return replace(reading, latency=histogram({bucket: 1}))


def requests(source: str, tenant: str, second: int) -> Reading:
    """Return a sample of api's requests. In the end elm is down, and earlier the clients lose half of birch's."""
    total, failed = REQUESTS_PER_SAMPLE[tenant], 0
    if tenant == "elm" and second > 450:
        failed = total
    if tenant == "birch" and source == "clients" and second in range(320, 380):
        failed = total // 2
    good = total - failed
    usual_bucket = 4 if source == "servers" else 5
    near_the_limit = good // (20 if source == "servers" else 10)
    series = Series(
        source=SOURCES[source], host=f"az1-{source}", zone="az1", operation=OperationClass.CHECK, resource="api"
    )
    return Reading(
        series=series.of_part(tenant),
        at=int(START) + second,
        counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: failed},
        latency=histogram({usual_bucket: good - near_the_limit, UP_TO_THE_LIMIT: near_the_limit}),
        covered_seconds=SAMPLE_SECONDS,
    )


class Senders:
    """The canaries, servers and clients. ``now`` is the time for the collector and the engine too."""

    def __init__(self, story: Story) -> None:
        self.now = START + LAST_WEEK.start
        self._story = story
        self._sequence = count(1)

    async def send(self, ledger: samples.Client, seconds: range) -> None:
        """Send the counts of these seconds."""
        for second in seconds:
            self.now, sequence = START + second, next(self._sequence)
            batches = []
            for location in LOCATIONS:
                host = f"{location}-canary-1"
                readings = tuple(timed(each, second) for each in self._story.readings(second, location, fails))
                health = Health(host=host, zone=location, at=self.now, untrusted=False)
                batches.append(samples.make_batch(sequence, self.now, host=host, readings=readings, health=health))
            if second % SAMPLE_SECONDS == 0 and second != seconds.start:
                for source in SOURCES:
                    readings = tuple(requests(source, tenant, second) for tenant in REQUESTS_PER_SAMPLE)
                    batches.append(samples.make_batch(sequence, self.now, host=f"az1-{source}", readings=readings))
            for status, body in await asyncio.gather(*map(ledger.post, batches)):
                assert status == 200, body


@dataclass
class Answers:
    """What the API gives the console about one service."""

    row: dict
    parts: dict
    locations: list[dict]
    graphs: dict[str, dict]
    """By source, a graph whose last step holds the ten minutes."""
    five_minutes: dict
    """A graph in steps of five minutes, of which the last has only just begun."""
    days: dict


@dataclass
class Instance:
    """The API's answers by service, and a Prometheus that had scraped all figures by the time ``at``."""

    services: dict[str, Answers]
    counts: dict[str, int]
    deployed_at: float
    prometheus: str
    at: float

    def results(self, expression: str, service: str = "", *, is_daily: bool = False) -> list[tuple[dict, float]]:
        """Return the labels and the value of each series. A rate covers the ten minutes."""
        # The millisecond is there because Prometheus 3 leaves out a sample at the very start of a range.
        expression = expression.replace("[$__rate_interval]", f"[{SECONDS}s1ms] @ {END}")
        query = q.substitute_variables(expression, service=service)
        start = self.at - DAY if is_daily else self.at  # a day's bar is drawn at the start of that day
        found = Reader(self.prometheus, self.at).get("query_range", query=query, start=start, end=self.at, step=DAY)
        return [(series["metric"], float(series["values"][0][1])) for series in found["result"]]


async def counters_of(ledger: samples.Client) -> dict[str, float]:
    """Return the values on the collector's metrics page, by their series."""
    status, page = await ledger.get("/metrics")
    assert status == 200, page
    lines = (line.rpartition(" ") for line in page.splitlines() if not line.startswith("#"))
    return {series: float(value) for series, _, value in lines}


async def read(engine: aiohttp.ClientSession, path: str, **query: object) -> dict:
    async with engine.get(path, params=query) as response:
        return json.loads(await response.text())


async def answers_about(engine: aiohttp.ClientSession, name: str) -> Answers:
    async def graph(**query: object) -> dict:
        return (await read(engine, "/v1/history", service=name, **query))["services"][name]

    async def locations() -> list[dict] | None:
        return (await read(engine, "/v1/by-location", service=name, range="1h"))["locations"]

    async def has_locations() -> bool:
        return await locations() is not None

    await eventually(has_locations, 120)
    row = await read(engine, f"/v1/services/{name}")
    graphs = {source: await graph(range="1d", source=source) for source in row["traffic"]}
    return Answers(
        row=row,
        parts=await read(engine, f"/v1/services/{name}/parts"),
        locations=await locations(),
        graphs=graphs | {"checks": await graph(range="1d", by="location")},
        five_minutes=await graph(start=int(END) - 4 * 3600),
        days=await graph(range="90d"),
    )


async def has_read_all(engine: aiohttp.ClientSession) -> bool:
    rows = {row["name"]: row for row in (await read(engine, "/v1/services"))["services"]}
    latency = [row["accounts"]["latency"]["spent"] for row in rows.values() if row["slow_ms"]]
    if None in latency or rows["blog"]["good"] < len(LOCATIONS) * (SECONDS // PROBE_SECONDS + 1):
        return False
    return bool((await read(engine, "/v1/services/api/parts"))["parts"])


def has_scraped(address: str) -> bool:
    return bool(Reader(address, time.time()).values("cfa_worst_part_uptime_ratio"))


@contextlib.asynccontextmanager
async def watched(folder: Path) -> AsyncIterator[Instance]:
    story = Story(SERVICES, locations=LOCATIONS, defaults={"every": f"{PROBE_SECONDS}s"})
    senders = Senders(story)
    limits = story.config.collector.customers.model_copy(update={"slow_ms": story.config.collector.slow_ms_by_service})
    config = CollectorConfig(port=free_port(), data_dir=folder / "collector", customers=limits)
    async with samples.running(config, collector.Ports(clock=lambda: senders.now)) as ledger:
        await senders.send(ledger, LAST_WEEK)
        before = await counters_of(ledger)
        await senders.send(ledger, range(0, SECONDS + 1, PROBE_SECONDS))
        after = await counters_of(ledger)
        backfill(folder, {name: {int(START): before.get(name, 0), int(END): value} for name, value in after.items()})

        own = {name: getattr(story.config.cfa, name) for name in ("inventory", "objectives", "services")}
        settings = config_for(folder / "cfa", ledger.base).model_copy(update=own)
        target = ScrapeTarget(job="cfa", component="cfa", address=f"{settings.host}:{settings.port}")
        async with (
            started(alarm_engine.run, settings, alarm_engine.Ports(clock=lambda: END, monotonic=lambda: END)) as url,
            aiohttp.ClientSession(url, raise_for_status=True) as engine,
        ):
            await eventually(lambda: has_read_all(engine), 120)
            deployment = {"service": "shop", "version": '2 "beta"', "by": "ci"}
            async with engine.post("/v1/deployments", json=deployment) as response:
                deployed_at = json.loads(await response.text())["at"]
            async with prometheus(prometheus_config([target], {}, scrape_interval="1s"), folder) as address:
                services = {name: await answers_about(engine, name) for name in SERVICES}
                counts = (await read(engine, "/v1/services"))["counts"]
                await eventually(lambda: asyncio.to_thread(has_scraped, address), 120)
                yield Instance(services, counts, deployed_at, address, time.time())
