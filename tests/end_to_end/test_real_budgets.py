"""The accounts equal a load generator's own record, from a real nginx's log and from a real histogram."""

import asyncio
import json
import random
import time
from collections import Counter

import aiohttp
import pytest
from aiohttp import web
from prometheus_client import CollectorRegistry, Histogram, generate_latest

from tests.canary.kinds.connecting import nginx
from tests.cfa.shell_world import eventually
from tests.end_to_end.real_logs import recipe, wait_until_followed
from tests.ports import free_port

pytestmark = [pytest.mark.end_to_end, pytest.mark.peer("nginx")]

LIMIT_SECONDS = 1.0
PER_SECOND = 50
OUTAGE_SECONDS = 40


class Shop:
    """Answers as slowly as it is asked to, or fails if it is asked to. Its histogram counts the probes too."""

    def __init__(self):
        self._registry = CollectorRegistry()
        self._seconds = Histogram("shop_seconds", "", ["code"], buckets=[0.1, 1, 5], registry=self._registry)
        self.app = web.Application()
        self.app.add_routes([web.get("/metrics", self._metrics), web.get("/{path}", self._serve)])
        self._started_at = time.time()

    async def _serve(self, request):
        began = time.monotonic()
        await asyncio.sleep(float(request.query.get("wait", 0)))
        status = int(request.query.get("status", 200))
        self._seconds.labels(status).observe(time.monotonic() - began)
        return web.Response(status=status)

    async def _metrics(self, _request):
        text = generate_latest(self._registry).decode()
        return web.Response(text=f"{text}process_start_time_seconds {self._started_at}\n")


class Generator:
    """Sends requests at a steady rate, of which a few are slow, and records what it sees."""

    def __init__(self, session):
        self._session = session
        self._random = random.Random(1)
        self.seen = Counter()

    async def run(self, seconds, failing_share=0.0):
        """Send for so long, and wait for the last response."""
        began = time.monotonic()
        async with asyncio.TaskGroup() as requests:
            for number in range(seconds * PER_SECOND):
                await asyncio.sleep(began + number / PER_SECOND - time.monotonic())
                fails = number % 10 < 10 * failing_share
                is_slow = not fails and self._random.random() < 0.03
                requests.create_task(self._get({"wait": 1.5 * is_slow, "status": 500 if fails else 200}))

    async def _get(self, query):
        began = time.monotonic()
        async with self._session.get("/cart", params=query) as response:
            if response.status == 200:
                self.seen.update(successes=1, slow=time.monotonic() - began > LIMIT_SECONDS)


@pytest.mark.proof(part="traffic")
async def test_latency_is_right_to_a_thousandth_and_the_burn_rate_to_a_twentieth(tmp_path, up, capsys):
    port, app_port = free_port(), free_port()
    log_format, _, _ = recipe("log_format tenants").partition("access_log")
    proxy = f"location / {{ proxy_pass http://127.0.0.1:{app_port}; }}"
    servers = f"{log_format} server {{ listen 127.0.0.1:{port}; access_log {tmp_path}/shop.log tenants; {proxy} }}"
    counters = {"total": "shop_seconds_count", "bad": 'code=~"5.."', "duration": "shop_seconds"}
    common = {"objective": "99.9 %", "slow": f"{LIMIT_SECONDS} s"}
    services = {
        "logged": common | {"clients": {"log": f"{tmp_path}/shop.log"}},
        "counted": common
        | {
            "url": f"http://127.0.0.1:{port}/health",
            "counters": counters | {"scrape": f"http://127.0.0.1:{app_port}/metrics"},
        },
    }
    settings = {"services": services, **{name: {"port": free_port()} for name in ("collector", "cfa", "console")}}
    folder = tmp_path / "fivenines"
    folder.mkdir()
    (folder / "fivenines.yaml").write_text(json.dumps(settings))

    async def accounts():
        found = await asyncio.to_thread(running.json, "budget", "--json")
        return found["at"], {service["name"]: service["accounts"] for service in found["services"]}

    async def has_counted_all():
        _, by_service = await accounts()
        return all(each["latency"]["spent"] == generator.seen["slow"] for each in by_service.values())

    runner = web.AppRunner(Shop().app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", app_port).start()
    with nginx(tmp_path, servers, port):
        async with aiohttp.ClientSession(f"http://127.0.0.1:{port}") as session:
            await session.get("/health")
            running = await asyncio.to_thread(up, folder)
            await asyncio.to_thread(wait_until_followed, folder, settings)
            await asyncio.sleep(5)
            generator = Generator(session)
            await generator.run(30)
            await generator.run(OUTAGE_SECONDS, failing_share=0.5)
            _, during = await accounts()
            await generator.run(30)
            await eventually(has_counted_all, 60)
            at, after = await accounts()
    await runner.cleanup()

    for name, each in after.items():
        assert during[name]["availability"]["burn_rates"]["1h"] > 100
        fast_share = 1 - generator.seen["slow"] / generator.seen["successes"]
        watched_seconds = at - each["availability"]["counted_since"]
        burn_rate = 0.5 * OUTAGE_SECONDS / watched_seconds / 0.001
        with capsys.disabled():
            print(f"\n{name}: {each['latency']['successes']} successes for {generator.seen['successes']}, ", end="")
            print(f"{each['latency']['attainment']:.5f} fast for {fast_share:.5f}, ", end="")
            print(f"burn rate {each['availability']['burn_rates']['1h']:.1f} for {burn_rate:.1f}")
        assert each["latency"]["attainment"] == pytest.approx(fast_share, abs=0.001)
        assert each["latency"]["burn_rates"]["1h"] == pytest.approx((1 - fast_share) / 0.01, rel=0.05)
        assert each["availability"]["burn_rates"]["1h"] == pytest.approx(burn_rate, rel=0.05)
