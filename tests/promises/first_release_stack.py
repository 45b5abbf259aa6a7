"""Runs components on bb358b5's state folder, in a process whose clock is set to the time at which it was written."""

import asyncio
import contextlib
import sys
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import yaml
from aiohttp import web

from tests.collector.receivers import FakeReceiver
from tests.promises.support import FIXTURES, environment_at, wait_until_stopped

STATE, FACTS = FIXTURES / "bb358b5-state.tar.xz", FIXTURES / "bb358b5-state.json"
"""The state folder, and what the release last reported about it."""
COLLECTOR, CFA, ZONE, RECEIVER, SHOP = 17003, 17004, 17160, 17008, 17009
"""The ports are fixed because a canary's spool identifies its collector by address."""
SERVERS = {"collector": COLLECTOR, "cfa": CFA, "router": 17110, "az1": ZONE, "az2": ZONE + 100, "az3": ZONE + 200}
SECRETS = {"collector": "collector_token", "cfa": "operator_token"}
FOREVER = 1e12
"""A retention period that never ends."""
CONFIGURATION: dict[str, Any] = {
    "state_dir": "state",
    "cluster": {
        "routers_per_zone": 1, "nodes_per_zone": 1, "loopback": "single", "endpoints": ["standard"], "signatures": "off",
        "http_port": 17000, "https_port": 17020, "transport_port": 17040, "admin_port": ZONE - 100, "metrics_port": 17080,
        "dns_port": 17001, "dns_admin_port": 17002,
        "tables": [{"name": "canary", "partitions": 1}, {"name": "orders", "partitions": 1}],
        "archive": {"seal_seconds": 1, "retention_days": None},
    },
    "canary": {
        "zones": ["az1", "az2"], "hosts_per_zone": 1, "operations": [],
        "admin_ports": {"az1": 17005, "az2": 17006, "az3": 17007}, "sdk": {"cadence_seconds": 0},
        "checks": [
            {"kind": "tcp", "name": name, "host": "127.0.0.1", "port": port, "cadence_seconds": 1, "deadline_seconds": 10}
            for name, port in (("books", 17001), ("music", 17002), ("shop", SHOP))
        ],
    },
    "collector": {
        "port": COLLECTOR, "seal_after_seconds": 0, "customers": {"csm_port": 0},
        "failure_retention_seconds": FOREVER, "interval_retention_seconds": FOREVER,
        "remote_write": [{"name": "metrics", "url": f"http://127.0.0.1:{RECEIVER}/write"}],
    },
    "cfa": {"port": CFA, "counters_feed": f"http://127.0.0.1:{COLLECTOR}"},
}  # fmt: skip


@dataclass
class FirstReleaseStack:
    """A state folder and the process that runs components on it."""

    folder: Path
    process: asyncio.subprocess.Process
    session: aiohttp.ClientSession
    at: float
    started: float = field(default_factory=time.monotonic)

    def now(self) -> float:
        """Return the time on the components' clock."""
        return self.at + time.monotonic() - self.started

    def start(self, *components: str) -> None:
        """Start components, each given as its kind and, if it has one, its zone."""
        assert self.process.stdin is not None
        self.process.stdin.write("".join(f"start {component}\n" for component in components).encode())

    async def stop(self, component: str) -> None:
        """Stop a component gracefully and wait for it to end."""
        assert self.process.stdin is not None
        assert self.process.stdout is not None
        self.process.stdin.write(f"stop {component}\n".encode())
        assert (await self.process.stdout.readline()).decode().strip() == component

    async def request(self, server: str, path: str, body: Any = None, **headers: str) -> Any:
        """Return the JSON of a response, or None if the request is rejected or the server does not listen yet."""
        secret = self.folder / "state" / "secrets" / SECRETS.get(server, "admin_token")
        url = f"http://127.0.0.1:{SERVERS[server]}{path}"
        with contextlib.suppress(aiohttp.ClientConnectionError, FileNotFoundError):
            headers["Authorization"] = f"Bearer {secret.read_text(encoding='utf-8').strip()}"
            method = "GET" if body is None else "POST"
            async with self.session.request(method, url, json=body, headers=headers) as response:
                return await response.json(content_type=None) if response.status < 300 else None
        return None

    async def store(self, operation: str, **body: Any) -> Any:
        """Send a DynamoDB request to the store."""
        return await self.request("router", "/", body, **{"X-Amz-Target": f"DynamoDB_20120810.{operation}"})


def counts_by_series(intervals: list[dict[str, Any]]) -> dict[str, dict[str, int]]:
    """Key the counts by interval and by the series' non-null dimensions."""
    result = {}
    for row in intervals:
        names = [f"{key}={value}" for key, value in sorted(row["series"].items()) if value is not None]
        result[" ".join([str(row["start"]), *names])] = row["counts"]
    return result


async def monthly_writes(stack: FirstReleaseStack) -> int | None:
    """Return the alarm engine's count of successful writes to `orders` in 30 days."""
    result = await stack.request("cfa", "/v1/tables/orders")
    return result and int(result["views"][0]["sides"]["write"]["30d"]["good"])


@contextlib.asynccontextmanager
async def remote_write_receiver() -> AsyncIterator[FakeReceiver]:
    """Receive the collector's remote writes."""
    receiver = FakeReceiver()
    application = web.Application()
    application.router.add_post("/write", receiver.answer)
    runner = web.AppRunner(application, auto_decompress=False)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", RECEIVER).start()
        yield receiver
    finally:
        await runner.cleanup()


@contextlib.asynccontextmanager
async def first_release_stack(
    folder: Path, at: float, feed_seconds: float = FOREVER
) -> AsyncIterator[FirstReleaseStack]:
    """Start the process with its clock set to ``at`` and no component running, and stop it gracefully afterwards."""
    collector = CONFIGURATION["collector"] | {"feed_retention_seconds": feed_seconds}
    (folder / "fivenines.yaml").write_text(yaml.safe_dump(CONFIGURATION | {"collector": collector}), encoding="utf-8")
    with (folder / "components.log").open("a") as log:
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-m", "tests.promises.components", "fivenines.yaml",
            cwd=folder, env=environment_at(at), stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE, stderr=log,
        )  # fmt: skip
    assert process.stdin is not None
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(10)) as session:
        try:
            yield FirstReleaseStack(folder, process, session, at)
        finally:
            process.stdin.close()
            await wait_until_stopped(process)
