"""Pods behind one host name, and the real scraper reading them at its usual interval, in virtual time."""

import asyncio
import contextlib
import json
import random
import socket
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from types import SimpleNamespace

import aiohttp
import msgspec
from prometheus_client import CollectorRegistry

from collector.config import CollectorConfig
from collector.ingest.metrics import Metrics
from collector.ingest.submission import ScrapeSubmission
from collector.scrape.checkpoint_files import CheckpointFiles
from collector.scrape.network import Network
from collector.scrape.scraper import Scraper
from fivenines.config import parse
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.series import FeedEntry, ScrapeState

TARGET = "api/pods.test:9090"
EPOCH = 1_800_000_000
LONG_AGO = EPOCH - 86_400.25
"""Without CPU time on its page, a process is recognised at another address only by a start time with a fraction."""
SETTLE_SECONDS = 6
"""Long enough for a lookup and two scrapes."""
STATUSES = {Outcome.SUCCESS: 200, Outcome.SERVER_FAULT: 500}


def settings(scrape: str = "pods.test:9090", bad: str = 'code=~"5.."') -> CollectorConfig:
    counters = {"scrape": scrape, "total": "requests_total", "bad": bad}
    return parse(json.dumps({"services": {"api": {"counters": counters}}}), "test.yaml").collector


class Pod:
    """A process with its requests by status. Without ``started_at``, its page has no start time."""

    def __init__(self, started_at: float | None, earlier_requests: int = 0) -> None:
        self.started_at = started_at
        self.counts = Counter({200: earlier_requests, 500: 0})

    def page(self) -> str:
        """Return the metrics page."""
        lines = [f'requests_total{{code="{status}"}} {count}' for status, count in self.counts.items()]
        if self.started_at is not None:
            lines.append(f"process_start_time_seconds {self.started_at}")
        return "\n".join([*lines, ""])


def old_pods(number: int) -> list[Pod]:
    """Return pods that started long ago, each at its own time."""
    return [Pod(LONG_AGO + 60 * index, earlier_requests=5000 + 100 * index) for index in range(number)]


class Feed:
    """Stands in for the ledger's writer."""

    def __init__(self) -> None:
        self.entries: list[FeedEntry] = []

    async def submit(self, submission: ScrapeSubmission) -> None:
        """Keep a submission's counts."""
        cursor = len(self.entries) + 1
        self.entries.append(
            FeedEntry(
                cursor=cursor, received_at=EPOCH, host="", zone="", source=Source.SERVER, by_part=submission.by_part
            )
        )

    async def read(self, after: int, limit: int) -> tuple[None, list[bytes]]:
        """Return the entries after a cursor."""
        return None, [msgspec.json.encode(entry) for entry in self.entries[after : after + limit]]

    def by_server(self) -> dict[str, Counter[int]]:
        """Return the requests by the server's name and status."""
        sums: dict[str, Counter[int]] = {}
        for entry in self.entries:
            for parts in entry.by_part:
                for outcome, by_part in parts.counts.items():
                    sums.setdefault(parts.series.host, Counter())[STATUSES[outcome]] += sum(by_part.values())
        return sums

    def total(self) -> Counter[int]:
        """Return the requests by status."""
        return sum(self.by_server().values(), Counter())


class _Session:
    """Fetches the page of a random one of the pods at an address."""

    timeout = aiohttp.ClientTimeout()

    def __init__(self, pods_at: dict[str, list[Pod]], addresses: tuple[str, ...]) -> None:
        self._pods_at = pods_at
        self._addresses = addresses
        self._random = random.Random(repr(addresses))

    @contextlib.asynccontextmanager
    async def get(self, _url: str, **_options: object) -> AsyncIterator[SimpleNamespace]:
        await asyncio.sleep(0.003)
        pods = next(filter(None, map(self._pods_at.get, self._addresses)), None)
        if pods is None:
            raise ConnectionResetError

        async def chunks() -> AsyncIterator[bytes]:
            yield self._random.choice(pods).page().encode()

        yield SimpleNamespace(status=200, headers={}, content=SimpleNamespace(iter_any=chunks))


class Cluster:
    """``listed`` are the name's addresses, ``pods_at`` those that respond, and ``served`` is the truth by status."""

    def __init__(self, loop: asyncio.AbstractEventLoop, folder: Path) -> None:
        self.listed: list[str] = []
        self.pods_at: dict[str, list[Pod]] = {}
        self.lookup_fails = False
        self.lookup_seconds = 0.001
        self.served = Counter[int]()
        self.feed = Feed()
        self._loop = loop
        self._folder = folder
        self._random = random.Random(0)

    def now(self) -> float:
        """Return the virtual time of day. Like a real one, it is not a whole second."""
        return EPOCH + 0.25 + self._loop.time()

    def add(self, address: str, *pods: Pod) -> None:
        """List an address. With several pods, it is a load balancer's."""
        self.listed.append(address)
        self.pods_at[address] = list(pods)

    def add_each(self, pods: list[Pod], prefix: str = "192.0.2.") -> None:
        """Give each pod an address, counting from 1."""
        for number, pod in enumerate(pods, start=1):
            self.add(f"{prefix}{number}", pod)

    def remove(self, address: str) -> None:
        """Take an address off the list, and let it stop responding."""
        self.listed.remove(address)
        del self.pods_at[address]

    def start_collector(self, config: CollectorConfig | None = None) -> None:
        """Start a scraper with the checkpoints of the last one, and wait for its first scrapes."""
        config = config or settings()
        network = SimpleNamespace(
            addresses=Network(config.scrape_timeout_seconds, look_up=self._look_up).addresses, session=self._session
        )
        checkpoints = CheckpointFiles(
            self._folder, "ledger", lambda: len(self.feed.entries), self.feed.read, NO_RENAMES
        )
        metrics = Metrics(CollectorRegistry())
        self._scraper = Scraper(config, self.feed, metrics, network, clock=self.now, checkpoints=checkpoints)
        self._scraping = self._loop.create_task(self._scraper.run())
        self.wait()

    def stop_collector(self) -> None:
        """Stop the scraper, which saves nothing on its way out."""
        self._scraping.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            self._loop.run_until_complete(self._scraping)

    def wait(self, seconds: float = SETTLE_SECONDS) -> None:
        """Let time pass without requests."""
        self._loop.run_until_complete(asyncio.sleep(seconds))

    def serve(self, pods: list[Pod], seconds: int = 10) -> None:
        """Let each pod serve about twenty requests a second, of which some fail."""
        for _ in range(2 * seconds):
            for pod in pods:
                requests = {200: self._random.randint(5, 15), 500: self._random.randint(0, 1)}
                pod.counts.update(requests)
                self.served.update(requests)
            self.wait(0.5)

    def counted(self, after_seconds: float = SETTLE_SECONDS) -> Counter[int]:
        """Wait for the last requests to be scraped, and return all stored ones by status."""
        self.wait(after_seconds)
        return self.feed.total()

    def state(self) -> ScrapeState:
        """Return the target's published state."""
        (state,) = self._scraper.states()
        return state

    def names(self) -> dict[str, str]:
        """Return the published name of each server, by address."""
        return {server.address: server.name for server in self.state().servers}

    async def _look_up(self, _host: str) -> list[str]:
        await asyncio.sleep(self.lookup_seconds)
        if self.lookup_fails or not self.listed:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return self._random.sample(self.listed, len(self.listed))  # name servers vary the order

    def _session(self, _url: str = "", addresses: tuple[str, ...] = ()) -> contextlib.nullcontext[_Session]:
        return contextlib.nullcontext(_Session(self.pods_at, addresses))


@contextlib.contextmanager
def virtual_cluster(folder: Path) -> Iterator[Cluster]:
    """Yield an empty cluster, whose time passes only within its methods."""
    with asyncio.Runner(loop_factory=NetworkedLoop) as runner:
        cluster = Cluster(runner.get_loop(), folder / "scraped")
        yield cluster
        cluster.stop_collector()
