"""A fake store server, and helpers that read its counts from the collector."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

from aiohttp import web
from prometheus_client import CollectorRegistry, Counter, generate_latest

from fivenines_core.wire import codec
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import FeedEntry
from tests.collector.samples import Client
from tests.ports import free_port


class FakeServer:
    """A router's or node's ``/metrics`` page that can fall silent and restart."""

    def __init__(self) -> None:
        self.port = free_port()
        self.status = 200
        self.scrapes = 0
        self.date: str | None = None
        self.restart()

    def restart(self) -> None:
        """Reset the counters to zero."""
        registry = CollectorRegistry()
        self.requests = Counter(
            "store_requests", "requests", ["table", "operation", "endpoint", "outcome"], registry=registry
        )
        self.registry = registry

    def serve(self, outcome: str, count: int = 1) -> None:
        """Pretend to have answered."""
        self.requests.labels("canary", "write", "standard", outcome).inc(count)

    async def page(self, _request: web.Request) -> web.Response:
        """The page."""
        self.scrapes += 1
        headers = {"Date": self.date} if self.date else None
        return web.Response(body=generate_latest(self.registry), status=self.status, headers=headers)

    @contextlib.asynccontextmanager
    async def up(self) -> AsyncIterator[None]:
        """Listening."""
        application = web.Application()
        application.router.add_get("/metrics", self.page)
        runner = web.AppRunner(application, access_log=None, shutdown_timeout=0)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", self.port).start()
        try:
            yield
        finally:
            await runner.cleanup()

    async def scraped(self, times: int = 2, seconds: float = 60.0) -> None:
        """Wait until ``times`` more scrapes have been answered."""
        goal = self.scrapes + times
        async with asyncio.timeout(seconds):
            while self.scrapes < goal:
                await asyncio.sleep(0.005)


async def entries_of(client: Client) -> list[FeedEntry]:
    async with client.session.get(f"{client.base}/v1/feed?after=0") as answer:
        return [entry.expanded() for entry in codec.decode_feed(await answer.read())]


def states_of(entries: list[FeedEntry], target: str) -> list[str]:
    return sorted({t.detail for e in entries for t in e.targets if t.target == target})


async def eventually(client: Client, found: Callable[[list[FeedEntry]], bool]) -> list[FeedEntry]:
    """The feed as soon as it holds what is looked for."""
    async with asyncio.timeout(60):
        while not found(entries := await entries_of(client)):
            await asyncio.sleep(0.02)
    return entries


def counted(entries: list[FeedEntry]) -> dict[Outcome, int]:
    sums: dict[Outcome, int] = {}
    for reading in (r for e in entries for r in e.readings):
        for outcome, count in reading.counts.items():
            sums[outcome] = sums.get(outcome, 0) + count
    return sums
