"""The store goes from the last release to this one and back, zone by zone, under open-loop traffic without retries."""

import asyncio
import contextlib
import itertools
import json
import os
import signal
import sys
import time
from pathlib import Path

import aiohttp
import pytest

from cluster.config import ClusterConfig
from cluster.config.loopback import load_topology
from cluster.contract.formats import NEWEST, OLDEST
from fivenines.practice.drills.store_client import DrillStoreClient, create_session

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="kills")]
NEW = Path(__file__).parents[2]
SETTINGS = {
    "http_port": 14000, "https_port": 14443, "transport_port": 13000, "admin_port": 13001, "metrics_port": 15100,
    "routers_per_zone": 1, "nodes_per_zone": 1, "signatures": "off", "tables": [{"name": "orders", "partitions": 3}],
    "timing": {"request_timeout_seconds": 5},
}  # fmt: skip
CONFIG = ClusterConfig(**SETTINGS)
RATE = 300
PROTECTION = {"TableName": "orders", "DeletionProtectionEnabled": True}


class Deployment:
    """Three zone processes with a folder each, behind a load balancer that drains a zone before it stops."""

    def __init__(self, folder, http):
        self.folder, self.http, self.client = folder, http, DrillStoreClient(http, "key", "secret", "local")
        self.zones = {zone.name: zone for zone in load_topology(CONFIG).zones}
        self.processes, self.serving, self.open = {}, [], {}
        self.written, self.failed, self.sent = [], [], 0

    async def launch(self, zone, tree):
        """Start the zone from a source tree."""
        home = self.folder / zone
        home.mkdir(exist_ok=True)
        archive = {"directory": str(self.folder / "archive"), "seal_seconds": 2}
        (home / "f.yaml").write_text(json.dumps({"cluster": SETTINGS | {"archive": archive}}))
        with (home / "log").open("a") as log:
            self.processes[zone] = await asyncio.create_subprocess_exec(
                sys.executable, "-m", "fivenines", "cluster", "run", "--zone", zone, "--config", "f.yaml",
                cwd=home, env=os.environ | {"PYTHONPATH": str(tree)}, stdout=log, stderr=log,
            )  # fmt: skip

    async def admin(self, zone, method, path, **body):
        """What the zone's admin API answers."""
        url = f"http://{self.zones[zone].admin}{path}"
        async with self.http.request(method, url, json=body, timeout=aiohttp.ClientTimeout(total=60)) as reply:
            return await reply.json()

    async def start(self, zone, tree):
        """Launch it, and give it traffic once it is ready."""
        await self.launch(zone, tree)
        async with asyncio.timeout(90):
            while True:
                assert self.processes[zone].returncode is None, (self.folder / zone / "log").read_text()
                with contextlib.suppress(aiohttp.ClientError):
                    state = await self.admin(zone, "GET", "/state")
                    if len(state["connected"]) == 2 and (await self.admin(zone, "GET", "/ready"))["ready"]:
                        break
                await asyncio.sleep(0.1)
        self.serving.append(zone)

    async def stop(self, zone, how=signal.SIGTERM):
        """Drain the zone and end it; returns when the signal was sent."""
        self.serving.remove(zone)
        await asyncio.gather(*(task for task, through in self.open.items() if through == zone))
        at = time.monotonic()
        self.processes[zone].send_signal(how)
        await self.processes[zone].wait()
        return at

    async def replace(self, zone, tree):
        """One step of a rolling deployment."""
        await self.stop(zone)
        await self.start(zone, tree)
        await asyncio.sleep(2)

    async def ask(self, zone, operation, parameters):
        """One attempt."""
        return await self.client.request(
            f"http://{self.zones[zone].routers[0].http['standard']}", operation, parameters
        )

    async def request(self, zone, number):
        """Write a new item, or read the last one that was acknowledged."""
        at, reads = time.monotonic(), number % 5 < 2 and bool(self.written)
        key = self.written[-1] if reads else {"pk": {"S": str(number)}, "sk": {"S": "s"}}
        given = {"Key": key, "ConsistentRead": True} if reads else {"Item": key}
        answer = await self.ask(zone, "GetItem" if reads else "PutItem", {"TableName": "orders", **given})
        if answer.status != 200:
            self.failed.append((at, answer.at, zone, answer.reason))
        elif reads:
            assert answer.body == {"Item": key}
        else:
            self.written.append(key)

    async def traffic(self):
        """Requests begin on schedule, however long earlier ones take."""
        began = time.monotonic()
        async with asyncio.TaskGroup() as tasks:
            for self.sent in itertools.count(1):
                await asyncio.sleep(began + self.sent / RATE - time.monotonic())
                zone = self.serving[self.sent % len(self.serving)]
                task = tasks.create_task(self.request(zone, self.sent))
                self.open[task] = zone
                task.add_done_callback(self.open.pop)


@pytest.fixture
async def store(tmp_path):
    """A deployment whose processes end with the test."""
    async with create_session() as http:
        made = Deployment(tmp_path, http)
        yield made
    for process in made.processes.values():
        if process.returncode is None:
            process.kill()
            await process.wait()


async def test_upgrade_and_downgrade_work_under_traffic(store, last_release):
    """Both versions hand over without a failed request, none fails later than one lease after a leader dies, and no write is lost."""
    await asyncio.gather(*(store.start(zone, last_release) for zone in store.zones))
    await asyncio.sleep(CONFIG.timing.lease_seconds)
    async with asyncio.TaskGroup() as tasks:
        traffic = tasks.create_task(store.traffic())
        for zone, tree in [("az1", NEW), ("az2", NEW), ("az3", NEW), ("az3", last_release), ("az2", last_release)]:
            await store.replace(zone, tree)
        assert store.failed == []

        killed_at = await store.stop("az1", signal.SIGKILL)
        await asyncio.sleep(CONFIG.timing.lease_seconds + 1)
        await store.start("az1", last_release)
        traffic.cancel()
    last = max((at - killed_at for at, *_ in store.failed), default=0.0)
    print(f"{store.sent} requests; {len(store.failed)} failed, the last {last:.2f} s after the kill")
    assert last <= CONFIG.timing.lease_seconds

    scan = await store.ask("az1", "Scan", {"TableName": "orders", "ConsistentRead": True})
    assert {item["pk"]["S"] for item in scan.body["Items"]} >= {key["pk"]["S"] for key in store.written}
    scrubs = [one for zone in store.zones for one in (await store.admin(zone, "POST", "/scrub"))["groups"].values()]
    assert scrubs
    assert all(one["clean"] for one in scrubs), scrubs
    assert not [zone for zone in store.zones if "refused the peer" in (store.folder / zone / "log").read_text()]


@pytest.mark.parametrize("through", ["az1", "az2"], ids=["this release", "the last release"])
async def test_a_change_of_a_table_raises_the_format_in_zones_of_both_releases(store, last_release, through):
    """A zone that is stopped at that time follows when it returns."""
    trees = {"az1": NEW, "az2": last_release, "az3": last_release if through == "az1" else NEW}
    await asyncio.gather(*(store.start(zone, tree) for zone, tree in trees.items()))

    async def formats():
        return {(await store.admin(zone, "GET", "/state"))["format"]["writes"] for zone in store.zones}

    assert await formats() == {OLDEST}
    await store.stop("az3")
    async with asyncio.timeout(30):
        while (await store.ask(through, "UpdateTable", PROTECTION)).status != 200:
            await asyncio.sleep(0.2)
    await store.start("az3", trees["az3"])
    described = await store.ask("az3", "DescribeTable", {"TableName": "orders"})
    assert described.body["Table"]["DeletionProtectionEnabled"]
    assert await formats() == {NEWEST}
