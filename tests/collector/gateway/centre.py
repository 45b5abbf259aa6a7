"""A running gateway, and a client that dials it as a canary does."""

import asyncio
import contextlib
import secrets
import time
from pathlib import Path

import aiohttp

from collector.config.gateway import GatewayConfig
from collector.gateway import process
from collector.gateway.boards import AssignmentBoard, Workload
from collector.gateway.folder import GatewayFolder
from collector.gateway.upstream import CollectorAddress
from fivenines_core.wire import codec
from fivenines_core.wire.assignment import AssignedProbe, Assignment
from tests.ports import free_port


class Centre:
    """A gateway's settings, folder and assignments."""

    def __init__(self, state_dir: Path, collector_url: str, token_file=None, port=None, **settings):
        self.port = port or free_port()
        self.config = GatewayConfig(listen=f"127.0.0.1:{self.port}", **settings)
        self.url = f"{'https' if self.config.tls else 'http'}://127.0.0.1:{self.port}"
        self.state_dir, self.collector = state_dir, CollectorAddress(collector_url, token_file)
        self.folder, self.board = GatewayFolder(state_dir / "gateway"), AssignmentBoard()

    def add(self, name, *checks):
        """Register a location with these checks, and return its secret."""
        secret = secrets.token_urlsafe(24)
        self.folder.update_registry(lambda registry: registry.with_secret(name, secret, time.time()))
        self.assign(name, *checks)
        return secret

    def remove(self, name):
        """Revoke a location."""
        self.folder.update_registry(lambda registry: registry.without(name, time.time()))

    def assign(self, name, *checks):
        """Publish a location's checks, each a service of its own, and the endpoint of the sample batches."""
        targets = (
            *(AssignedProbe(check, check, is_check=True) for check in checks),
            AssignedProbe("standard", None, is_check=False),
        )
        digest = "+".join(("digest", *checks))
        assignment = Assignment(location=name, digest=digest, settings={"checks": checks}, targets=targets)
        self.board.publish({**self.board.workloads, name: Workload(assignment, frozenset(checks))}, ("local",))

    @contextlib.asynccontextmanager
    async def running(self):
        """Run the gateway during the block."""
        ready = asyncio.Event()
        task = asyncio.create_task(process.run(self.config, self.state_dir, self.collector, self.board, ready))
        task.add_done_callback(lambda _: ready.set())
        await ready.wait()
        if task.done():
            await task
        try:
            async with aiohttp.ClientSession() as self.session:
                yield self
        finally:
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task

    async def request(self, method, path, secret, **options):
        """Return the status and JSON of a response."""
        headers = {"Authorization": f"Bearer {secret}"} if secret else {}
        async with self.session.request(method, self.url + path, headers=headers, ssl=False, **options) as response:
            return response.status, await response.json()

    async def get(self, path, secret, **params):
        """Send a GET with these query parameters."""
        return await self.request("GET", path, secret, params=params)

    async def post(self, batch, secret):
        """Send a batch."""
        body = batch if isinstance(batch, bytes) else codec.encode(batch)
        return await self.request("POST", "/v1/batches", secret, data=body)

    async def until_held(self, signal):
        """Wait until a poll waits for ``signal``."""
        await until(lambda: signal._event._waiters)


async def until(condition):
    async with asyncio.timeout(60):
        while not (result := condition()):
            await asyncio.sleep(0.01)
    return result
