"""The time to serve one of 200 customers' status pages, and the time to page a team while visitors flood them.

``fivenines up`` counts 200 tenants, and each has a page. In each round another service fails. Every visitor of a flood
asks for a random page, JSON, feed or badge as soon as it has the last response.
"""

import asyncio
import contextlib
import json
import random
import statistics
import tempfile
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import aiohttp

from benchmarks.figures import Result
from benchmarks.many_parts import FIVENINES, get, wait_until
from benchmarks.tenant_pages import COUNTER, Replica, serving
from tests.ports import free_port
from tests.processes import cpu_seconds, running
from tests.site import Site, site

TENANTS = [f"tenant-{number}" for number in range(200)]
VISITORS = {"quiet": 0, "flood": 200, "overflow": 600}
"""The visitors of each round. The last has more than the console has connections."""
PAGE_AFTER_SECONDS = 5
LEAD_SECONDS = 12
"""A flood runs for so long before the service fails, which is longer than a page is cached."""
PAGE_TIMEOUT_SECONDS = 60


@dataclass(frozen=True)
class Monitor:
    """The running program with its ports, and each round's service and team's webhook."""

    pid: int
    engine: int
    console: int
    services: dict[str, Site]
    webhooks: dict[str, Site]


def start(stack: contextlib.ExitStack) -> Monitor:
    """Run ``fivenines up`` until ``stack`` is closed, and return once its pages have data."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="fivenines-status-")))
    services = {name: stack.enter_context(site()) for name in VISITORS}
    webhooks = {name: stack.enter_context(site()) for name in VISITORS}
    replica = stack.enter_context(serving(Replica(len(TENANTS), seed=0)))
    counters = {"scrape": replica, "total": COUNTER, "bad": 'code=~"5.."', "part": "tenant"}
    settings: dict[str, object] = {"api": {"checks": stack.enter_context(site()).url(), "counters": counters}}
    for name, service in services.items():
        check = {"url": service.url(), "every": 1}
        settings[name] = {"checks": [check], "page_after": PAGE_AFTER_SECONDS, "team": name}
    ports = {component: free_port() for component in ("collector", "cfa", "console")}
    config = {
        "services": settings,
        "teams": {name: {"notify": {"webhook": webhook.url()}} for name, webhook in webhooks.items()},
        "status_pages": {tenant: {"services": [f"api/{tenant}"]} for tenant in TENANTS},
        "state_dir": str(folder / "state"),
        "canary": {"admin_ports": {"local": free_port()}},
        **{component: {"port": port} for component, port in ports.items()},
    }
    path = folder / "fivenines.yaml"
    path.write_text(json.dumps(config), encoding="utf-8")
    pid = stack.enter_context(running([*FIVENINES, "up", "--quiet", "--config", str(path)], folder / "log"))
    wait_until(lambda: b"are operational" in get(ports["console"], f"/status/for/{TENANTS[0]}"))
    return Monitor(pid, ports["cfa"], ports["console"], services, webhooks)


def milliseconds_to_get(port: int, path: str) -> float:
    """Return the time of one request over a new connection."""
    began = time.monotonic()
    get(port, path)
    return (time.monotonic() - began) * 1000


def measure_latency(console: int) -> dict[str, float]:
    """Open each page twice: first it is fetched and rendered, and then it is in the cache."""
    first = []
    cached = []
    for tenant in TENANTS:
        first.append(milliseconds_to_get(console, f"/status/for/{tenant}"))
        cached.append(milliseconds_to_get(console, f"/status/for/{tenant}"))
        time.sleep(0.05)
    return {
        "first_median_ms": statistics.median(first),
        "cached_median_ms": statistics.median(cached),
        "cached_max_ms": max(cached),
    }


async def visit(console: int, outcomes: Counter[str]) -> None:
    """Send one request after the other until cancelled."""
    async with aiohttp.ClientSession(f"http://127.0.0.1:{console}") as session:
        while True:
            tenant = random.choice(TENANTS)
            file = random.choice(("", "summary.json", "feed.atom", f"badges/api/{tenant}/state.svg"))
            try:
                async with session.get(f"/status/for/{tenant}/{file}") as response:
                    outcomes["served" if response.ok else "refused"] += 1
                    if b"not fully known" in await response.read():
                        outcomes["without_state"] += 1
            except aiohttp.ClientError:
                outcomes["refused"] += 1


def measure_outage(monitor: Monitor, name: str) -> dict[str, float]:
    """Time the alarm engine's responses, and then the way from a service's first failed probe to its team's page."""
    responses = []
    fails_at = time.monotonic() + LEAD_SECONDS
    while time.monotonic() < fails_at:
        responses.append(milliseconds_to_get(monitor.engine, "/healthz"))
        time.sleep(0.1)
    service = monitor.services[name]
    webhook = monitor.webhooks[name]
    assert not webhook.posts, "the team was told of something else"
    service.status = 500
    assert webhook.wait_for(1, PAGE_TIMEOUT_SECONDS), "the team was not paged"
    assert service.failed_at is not None
    service.status = 200
    paged_at, _ = webhook.posts[0]
    return {
        "time_to_page_s": paged_at - service.failed_at,
        "engine_median_ms": statistics.median(responses),
        "engine_max_ms": max(responses),
    }


async def measure_round(monitor: Monitor, name: str) -> dict[str, float]:
    """Return the figures of one outage during the round's flood."""
    outcomes = Counter(served=0, refused=0, without_state=0)
    began = time.monotonic()
    cpu_before = cpu_seconds((monitor.pid,))
    async with asyncio.TaskGroup() as group:
        visitors = [group.create_task(visit(monitor.console, outcomes)) for _ in range(VISITORS[name])]
        figures = await asyncio.to_thread(measure_outage, monitor, name)
        for visitor in visitors:
            visitor.cancel()
    seconds = time.monotonic() - began
    figures["core_percent"] = (cpu_seconds((monitor.pid,)) - cpu_before) / seconds * 100
    figures |= {f"{outcome}_per_second": count / seconds for outcome, count in outcomes.items()}
    return {f"{name}_{figure}": value for figure, value in figures.items()}


def run() -> Result:
    """Measure the pages, and then each round."""
    with contextlib.ExitStack() as stack:
        monitor = start(stack)
        figures = measure_latency(monitor.console)
        for name in VISITORS:
            figures |= asyncio.run(measure_round(monitor, name))
    goal = "nothing: the goal is a cached page in 50 ms, and a team's page as early with a flood as without"
    return Result(name="status-pages", figures=figures, ratio=None, against=goal)
