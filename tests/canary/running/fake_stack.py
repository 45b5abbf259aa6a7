"""A canary process with a fake store, name server and collector."""

import asyncio
import contextlib
import json
import urllib.error
import urllib.request
from collections.abc import AsyncIterator

from canary.config import CanaryConfig
from canary.running import process
from tests.canary.world import (
    FakeCollector,
    FakeDns,
    FakeStore,
    collector_server,
    dns_server,
    store_server,
)
from tests.ports import free_port


def free_ports(zones: tuple[str, ...] = ("az1", "az2", "az3")) -> dict[str, int]:
    return {zone: free_port() for zone in zones}


@contextlib.asynccontextmanager
async def running(settings: CanaryConfig, zone: str = "az1") -> AsyncIterator[asyncio.Event]:
    """The process of one zone."""
    ready = asyncio.Event()
    task = asyncio.create_task(process.run(settings, zone, ready))
    try:
        yield ready
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


@contextlib.asynccontextmanager
async def world() -> AsyncIterator[tuple[FakeDns, FakeStore, FakeCollector]]:
    async with dns_server() as dns, store_server() as store, collector_server() as collector:
        yield dns, store, collector


async def call(
    port: int, path: str, body: object = None, method: str | None = None, token: str | None = None
) -> tuple[int, bytes]:
    def ask() -> tuple[int, bytes]:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", data, method=method)
        if token:
            request.add_header("Authorization", f"Bearer {token}")
        try:
            with urllib.request.urlopen(request, timeout=5) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    return await asyncio.to_thread(ask)
