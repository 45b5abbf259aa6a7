"""The HTTP and JetStream transports behind one interface, with a real nats-server."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from canary.config.transport import JetStreamConfig
from canary.reporting.backlog import BoundBatch
from canary.reporting.http import HttpTransport
from canary.reporting.jetstream import JetStreamTransport
from canary.reporting.transport import SendResult, Transport
from collector.config import CollectorConfig
from collector.config.jetstream import JetStreamIntakeConfig
from fivenines_core.wire.codec import Batch, encode
from tests.collector.samples import Client, running
from tests.dashboards.peers import program
from tests.ports import free_port

WAYS = ("http", "jetstream")


class Nats:
    """A nats-server with JetStream on disk that can be killed and started again."""

    def __init__(self, folder: Path) -> None:
        self.port = free_port()
        self.url = f"nats://127.0.0.1:{self.port}"
        self._folder = folder
        self._binary = program("nats-server", "/usr/sbin/nats-server")
        self._process: asyncio.subprocess.Process | None = None

    async def start(self) -> None:
        """Until it listens."""
        arguments = ("-a", "127.0.0.1", "-p", str(self.port), "-js", "-sd", str(self._folder / "nats"))
        quiet = asyncio.subprocess.DEVNULL
        self._process = await asyncio.create_subprocess_exec(self._binary, *arguments, stdout=quiet, stderr=quiet)
        async with asyncio.timeout(20):
            while True:
                with contextlib.suppress(OSError):
                    _, writer = await asyncio.open_connection("127.0.0.1", self.port)
                    writer.close()
                    return
                await asyncio.sleep(0.02)

    async def kill(self) -> None:
        """Kill -9."""
        if self._process is not None and self._process.returncode is None:
            self._process.kill()
            await self._process.wait()


@dataclass
class TransportRig:
    """One transport, and the collector at its other end, which may be stopped."""

    name: str
    config: CollectorConfig
    transport: Transport
    nats: Nats | None

    @contextlib.asynccontextmanager
    async def collector(self) -> AsyncIterator[Client]:
        """The collector, running."""
        async with running(self.config) as client:
            yield client

    async def offer(self, batch: Batch) -> SendResult:
        """Until somebody answers: at the start, the stream is not there yet."""
        bound = BoundBatch(self.transport.name, batch, encode(batch))
        async with asyncio.timeout(20):
            while (answer := await self.transport.offer(bound)) in (SendResult.NOT_TAKEN, SendResult.IN_DOUBT):
                await asyncio.sleep(0.05)
        return answer


@contextlib.asynccontextmanager
async def transport_rig(name: str, folder: Path, **changes: Any) -> AsyncIterator[TransportRig]:
    """``http`` or ``jetstream``; the collector is started by :meth:`Way.collector`."""
    nats = None
    if name == "jetstream":
        nats = Nats(folder)
        await nats.start()
        changes["jetstream"] = JetStreamIntakeConfig(servers=(nats.url,))
    config = CollectorConfig(port=free_port(), data_dir=folder / "collector", **changes)
    transport: Transport = (
        JetStreamTransport(JetStreamConfig(servers=(nats.url,)))
        if nats
        else HttpTransport(f"http://127.0.0.1:{config.port}", lambda: None)
    )
    try:
        yield TransportRig(name, config, transport, nats)
    finally:
        await transport.close()
        if nats is not None:
            await nats.kill()


async def until(true: Callable[[], Any], seconds: float = 20.0) -> None:
    """Wait for an answer that is true."""
    async with asyncio.timeout(seconds):
        while not await true():
            await asyncio.sleep(0.05)
