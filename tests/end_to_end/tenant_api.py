"""An API with five tenants: three replicas behind a real HAProxy, and callers that log what became of each request.

Replicas and callers speak just enough HTTP for HAProxy, so that hundreds of requests a second need little processor time.
"""

import asyncio
import contextlib
import random
import time
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from aiohttp import web

from tests.collector.scrape.replica_servers import serving
from tests.ports import free_port

TENANTS = {"acme": 50, "birch": 30, "cedar": 14, "dogwood": 5, "elm": 1}
"""The requests that each sends in a second."""
BROKEN_ROUTE = "legacy"
"""It has always failed, and is counted as a part beside the tenants."""
PARTS = TENANTS | {BROKEN_ROUTE: 1}
USUAL_SHARES = dict.fromkeys(TENANTS, 0.002) | {BROKEN_ROUTE: 1.0}
"""The share of each part's requests that fail without any fault."""
REQUESTS_PER_SECOND = sum(PARTS.values())
USUAL_SHARE = sum(rate * USUAL_SHARES[part] for part, rate in PARTS.items()) / REQUESTS_PER_SECOND
BURSTS_PER_SECOND = 5
HEALTH = "health"
ZONES = ("az1", "az2", "az3")
LATENCY_BOUNDS = ("0.1", "0.5", "1", "+Inf")
END_OF_HEAD = b"\r\n\r\n"

HAPROXY = """\
global
  nbthread 1
  maxconn 400
  stats socket ipv4@127.0.0.1:{admin_port} level admin
listen api
  mode http
  bind 127.0.0.1:{port}
  balance roundrobin
  timeout connect 5s
  timeout client 10m
  timeout server 30s
  retries 3
  retry-on conn-failure empty-response
  option redispatch 1
  http-request return status 503 if {{ path -f {dropped_paths} }} {{ rand(5) eq 0 }}
"""


def counter_lines(name: str, counts: Counter[tuple[str, int]], started_at: float) -> list[str]:
    """Return the metrics of a process that counts requests by tenant and status."""
    lines = [f'{name}{{tenant="{tenant}",code="{code}"}} {count}' for (tenant, code), count in counts.items()]
    return [f"process_start_time_seconds {started_at}", *lines]


class Replica:
    """Serves ``/TENANT``, ``/health`` and ``/metrics``. ``failing`` has the share of failures by tenant or ``HEALTH``."""

    def __init__(self, seed: str) -> None:
        self.port = free_port()
        self.failing: dict[str, float] = {}
        self.delay_seconds = 0.0
        self._random = random.Random(seed)
        self._connections: set[asyncio.StreamWriter] = set()

    async def start(self, version: str = "v1") -> None:
        """Listen, with all counters at zero."""
        self._version = version
        self._started_at = time.time()
        self._counts = Counter[tuple[str, int]]()
        self._buckets = Counter[tuple[str, int, str]]()
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", self.port)

    def stop(self) -> None:
        """Close the port and all connections."""
        self._server.close()
        for connection in self._connections:
            connection.close()

    async def restart(self, version: str) -> None:
        """Be away for five seconds."""
        self.stop()
        await asyncio.sleep(5)
        await self.start(version)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._connections.add(writer)
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                head = await reader.readuntil(END_OF_HEAD)
                status, body = await self._respond(head.split()[1].decode().removeprefix("/"))
                writer.write(f"HTTP/1.1 {status} Done\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        self._connections.remove(writer)

    async def _respond(self, name: str) -> tuple[int, str]:
        if name == "metrics":
            return 200, self._metrics()
        status = 500 if self._random.random() < self.failing.get(name, USUAL_SHARES.get(name, 0.0)) else 200
        if name in PARTS:
            if seconds := self.delay_seconds:
                await asyncio.sleep(seconds)
            self._counts[name, status] += 1
            for bound in LATENCY_BOUNDS:
                self._buckets[name, status, bound] += seconds <= float(bound)
        return status, ""

    def _metrics(self) -> str:
        lines = counter_lines("api_seconds_count", self._counts, self._started_at)
        for (tenant, code, bound), count in self._buckets.items():
            lines.append(f'api_seconds_bucket{{tenant="{tenant}",code="{code}",le="{bound}"}} {count}')
        lines.append(f'api_build_info{{version="{self._version}"}} 1')
        return "\n".join(lines) + "\n"


class Callers:
    """The load generator. ``failed`` is its log: the number of failed requests of each part."""

    def __init__(self, port: int) -> None:
        self.failed = Counter[str]()
        self._port = port
        self._started_at = time.time()
        self._counts = Counter[tuple[str, int]]()
        self._idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    async def run(self) -> None:
        """Send requests at a fixed rate, however long the responses take, until cancelled."""
        tenants = list(Counter(PARTS).elements())
        shuffle = random.Random(1).shuffle
        due_at = time.monotonic()
        try:
            async with asyncio.TaskGroup() as requests:
                while True:
                    shuffle(tenants)
                    for burst in range(BURSTS_PER_SECOND):
                        for tenant in tenants[burst::BURSTS_PER_SECOND]:
                            requests.create_task(self._request(tenant))
                        due_at += 1 / BURSTS_PER_SECOND
                        await asyncio.sleep(due_at - time.monotonic())
        finally:
            for _, writer in self._idle:
                writer.close()

    async def _request(self, tenant: str) -> None:
        reader, writer = self._idle.pop() if self._idle else await asyncio.open_connection("127.0.0.1", self._port)
        try:
            writer.write(f"GET /{tenant} HTTP/1.1\r\nHost: api\r\n\r\n".encode())
            head = await reader.readuntil(END_OF_HEAD)
        finally:
            self._idle.append((reader, writer))
        assert b"content-length: 0" in head.lower(), head
        status = int(head.split()[1])
        self._counts[tenant, status] += 1
        if status != 200:
            self.failed[tenant] += 1

    async def metrics(self, _: web.BaseRequest) -> web.Response:
        """Serve the callers' own counter."""
        return web.Response(text="\n".join(counter_lines("calls_total", self._counts, self._started_at)) + "\n")


class TenantApi:
    """One service, which shares no address with another."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._port = free_port()
        self._admin_port = free_port()
        self._dropped_paths = folder / "dropped-paths"
        self.replicas = {zone: Replica(seed=f"{folder.name} {zone}") for zone in ZONES}
        self.callers = Callers(self._port)

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[dict[str, Any]]:
        """Run the servers, and yield the service's settings for fivenines."""
        async with contextlib.AsyncExitStack() as cleanup:
            for replica in self.replicas.values():
                await replica.start()
                cleanup.callback(replica.stop)
            haproxy = await asyncio.create_subprocess_exec("haproxy", "-db", "-f", self._write_haproxy_config())
            cleanup.push_async_callback(haproxy.wait)
            cleanup.callback(haproxy.kill)
            callers_port = await cleanup.enter_async_context(serving(self.callers.metrics))
            by_tenant = {"bad": 'code=~"5.."', "part": "tenant"}
            yield {
                "objective": "99.99 %",
                "slow": "500 ms",
                "checks": f"http://127.0.0.1:{self._port}/{HEALTH}",
                "counters": {
                    "scrape": {zone: [f"127.0.0.1:{replica.port}"] for zone, replica in self.replicas.items()},
                    "total": "api_seconds_count",
                    "duration": "api_seconds",
                    "build_info": "api_build_info",
                    **by_tenant,
                },
                "clients": {"scrape": f"127.0.0.1:{callers_port}", "total": "calls_total", **by_tenant},
            }

    def _write_haproxy_config(self) -> Path:
        self._folder.mkdir()
        self._dropped_paths.touch()
        text = HAPROXY.format(port=self._port, admin_port=self._admin_port, dropped_paths=self._dropped_paths)
        for zone, replica in self.replicas.items():
            text += f"  server {zone} 127.0.0.1:{replica.port}\n"
        path = self._folder / "haproxy.cfg"
        path.write_text(text)
        return path

    async def fail(self, share: float, *names: str) -> None:
        """Let every replica fail a share of the requests of these tenants, or of ``HEALTH``."""
        for replica in self.replicas.values():
            replica.failing = dict.fromkeys(names, share)

    async def drop_a_fifth(self) -> None:
        """Let the balancer refuse a fifth of the tenants' requests."""
        for tenant in TENANTS:
            await self._tell_haproxy(f"add acl {self._dropped_paths} /{tenant}")

    async def slow_down(self, zone: str) -> None:
        """Let one replica miss the latency limit for tenants. Slow checks could page, by the luck of the balancer."""
        self.replicas[zone].delay_seconds = 0.6

    async def deploy_bad_version(self, zone: str) -> None:
        """Restart one replica with a version that fails 30 % of the tenants' requests."""
        await self.replicas[zone].restart("v2")
        self.replicas[zone].failing = dict.fromkeys(TENANTS, 0.3)

    async def mend(self) -> None:
        """End every fault."""
        for replica in self.replicas.values():
            replica.failing = {}
            replica.delay_seconds = 0.0
        await self._tell_haproxy(f"clear acl {self._dropped_paths}")

    async def _tell_haproxy(self, command: str) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", self._admin_port)
        with contextlib.closing(writer):
            writer.write(f"{command}\n".encode())
            error = (await reader.read()).strip()
        assert not error, error
