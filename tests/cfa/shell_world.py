"""A scripted evaluator, a collector and a webhook receiver, for tests of the alarm engine's I/O."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import Any, Self

import msgspec
from aiohttp import web

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident, IncidentEvent
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.codec import encode
from fivenines_core.wire.incident import IncidentEvidence, IncidentObservers, TimelineEntry
from fivenines_core.wire.series import FeedEntry, Reading, Series
from fivenines_core.wire.totals import sum_rows

EPOCH = 1_764_000_000.0


def incident(name: str = "one", at: float = EPOCH, **changes: Any) -> Incident:
    """An open page about az1."""
    known: dict[str, Any] = {
        "id": f"i-{name}",
        "severity": "page",
        "scope": {"zone": "az1"},
        "operations": ("read", "write"),
        "side": "both",
        "opened_at": at,
        "first_failure_at": at - 1.5,
        "paged_at": at,
        "reason": "evidence_and_sustained_failure",
        "summary": "az1 fails reads and writes: 96 of 96 attempts",
        "evidence": IncidentEvidence(failures=96, attempts=96, share=1.0, share_low=0.96, share_high=1.0),
        "witnesses": IncidentObservers(bad=("az2-canary-1",), good=("az3-canary-1",)),
        "reasons": {"connect_refused": 80, "http_500": 16},
        "timeline": (TimelineEntry(at=at, event="opened", severity="page", reason="evidence"),),
    }
    return Incident(**{**known, **changes})


def updated(before: Incident, at: float = EPOCH, reason: str = "update") -> Incident:
    """The incident with one more change, which calls for an update."""
    change = TimelineEntry(at=at, event="updated", severity=before.severity, reason=reason)
    return replace(before, timeline=(*before.timeline, change))


def entry(cursor: int, word: str = "calm", name: str = "", *, canary: bool = True) -> FeedEntry:
    """Return an entry whose host is a command: ``trigger``, ``update``, ``resolve`` or ``ticket``, and a name."""
    series = Series(
        source=Source.CANARY,
        host="az1-canary-1",
        zone="az1",
        operation=OperationClass.WRITE,
        resource="canary",
        check="standard",
        connection=Connection.FRESH,
    )
    at = EPOCH + cursor
    return FeedEntry(
        cursor=cursor,
        received_at=at,
        host=f"{word} {name}".strip(),
        zone="az1",
        source=Source.CANARY if canary else Source.SERVER,
        readings=(Reading(series=series, at=int(at), counts={Outcome.SUCCESS: 1}),),
    )


class ScriptedEvaluator(Evaluator):
    """An evaluator that follows the commands in its entries, as deterministically as the real one."""

    def __init__(self, config: CfaConfig) -> None:
        super().__init__(config)
        self.known: dict[str, Incident] = {}
        self.ticks: list[float] = []
        self.steps = 0

    def step(self, entry: FeedEntry) -> list[IncidentEvent]:
        """Opens, updates or closes the incident that the entry names."""
        self.steps += 1
        word, _, name = entry.host.partition(" ")
        at = entry.received_at
        if entry.source is Source.CANARY:
            self.canary_at = at
        if word in ("trigger", "ticket"):
            severity = "page" if word == "trigger" else "ticket"
            self.known[name] = incident(name, at, severity=severity, paged_at=at if word == "trigger" else None)
            return [IncidentEvent(incident=self.known[name], event="opened", at=at, reason=word)]
        if word == "update":
            self.known[name] = updated(self.known[name], at)
            return [IncidentEvent(incident=self.known[name], event="updated", at=at, reason=word)]
        if word == "resolve":
            return [self._close(name, at)]
        return []

    def _close(self, name: str, at: float) -> IncidentEvent:
        self.known[name] = replace(self.known[name], state="closed", closed_at=at, closed_reason="recovered")
        return IncidentEvent(incident=self.known[name], event="closed", at=at, reason="recovered")

    def tick(self, at: float) -> list[IncidentEvent]:
        """Remembers that time passed."""
        self.ticks.append(at)
        return []

    def incidents(self) -> list[Incident]:
        """Return all incidents."""
        return list(self.known.values())

    def snapshot(self) -> bytes:
        """Its incidents."""
        return msgspec.msgpack.encode(self.known)

    @classmethod
    def restore(cls, config: CfaConfig, data: bytes) -> Self:
        """Restore the incidents from a snapshot."""
        self = cls(config)
        try:
            self.known = msgspec.msgpack.decode(data, type=dict[str, Incident])
        except msgspec.DecodeError as error:
            raise ValueError(str(error)) from error
        return self


@dataclass
class FakeCollector:
    """The feed of ``fivenines_core/wire/codec.py`` over a list."""

    entries: list[FeedEntry] = field(default_factory=list)
    oldest: int = 1
    token: str | None = None
    reads: int = 0
    intervals: list[Any] = field(default_factory=list)
    unobserved: list[Any] = field(default_factory=list)
    more: asyncio.Event = field(default_factory=asyncio.Event)

    def append(self, *entries: FeedEntry) -> None:
        """Adds entries and wakes the readers."""
        self.entries += entries
        self.more.set()
        self.more = asyncio.Event()

    async def feed(self, request: web.Request) -> web.Response:
        """``GET /v1/feed``."""
        self.reads += 1
        if self.token and request.headers.get("Authorization") != f"Bearer {self.token}":
            return web.json_response({"error": "unauthorized"}, status=401)
        after = int(request.query["after"])
        if after < self.oldest - 1:
            return web.json_response({"oldest": self.oldest}, status=410)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(float(request.query["wait"])):
                while not self._after(after):
                    await self.more.wait()
        return web.Response(body=encode(self._after(after)[: int(request.query["limit"])]))

    def _after(self, after: int) -> list[FeedEntry]:
        return [one for one in self.entries if one.cursor > after]

    async def totals(self, request: web.Request) -> web.Response:
        """``GET /v1/totals``."""
        start, end = float(request.query["start"]), float(request.query["end"])
        rows = [row for row in self.intervals if start <= row.start < end]
        return web.Response(body=sum_rows(request.query["kind"], rows).encode())

    async def exclusions(self, _: web.Request) -> web.Response:
        """``GET /v1/exclusions``."""
        return web.json_response([])

    async def holes(self, request: web.Request) -> web.Response:
        """``GET /v1/unobserved``."""
        start, end = float(request.query["start"]), float(request.query["end"])
        return web.Response(body=encode([row for row in self.unobserved if start <= row.start < end]))

    def application(self) -> web.Application:
        """The routes."""
        app = web.Application()
        app.router.add_get("/v1/feed", self.feed)
        app.router.add_get("/v1/totals", self.totals)
        app.router.add_get("/v1/unobserved", self.holes)
        app.router.add_get("/v1/exclusions", self.exclusions)
        return app


@dataclass
class Receiver:
    """An HTTP receiver that keeps what it gets, and may refuse or never answer."""

    got: list[dict[str, Any]] = field(default_factory=list)
    headers: list[dict[str, str]] = field(default_factory=list)
    status: int = 200
    hang: bool = False
    attempts: int = 0

    async def take(self, request: web.Request) -> web.Response:
        """Any POST."""
        self.attempts += 1
        if self.hang:
            await asyncio.sleep(60)
        if self.status < 300:
            self.headers.append(dict(request.headers))
            self.got.append(await request.json())
        return web.Response(status=self.status)

    def application(self) -> web.Application:
        """Takes POSTs on every path."""
        app = web.Application()
        app.router.add_post("/{path:.*}", self.take)
        return app


@contextlib.asynccontextmanager
async def serving(app: web.Application, port: int = 0) -> AsyncIterator[str]:
    """The application on loopback; yields its URL."""
    runner = web.AppRunner(app, shutdown_timeout=0.1)
    await runner.setup()
    try:
        site = web.TCPSite(runner, "127.77.7.1", port)
        await site.start()
        name = runner.addresses[0]
        yield f"http://{name[0]}:{name[1]}"
    finally:
        await runner.cleanup()


@contextlib.asynccontextmanager
async def running(coroutine: Awaitable[None]) -> AsyncIterator[asyncio.Task[None]]:
    """The coroutine as a task, cancelled at the end; its failure is the test's."""
    task = asyncio.ensure_future(coroutine)
    try:
        yield task
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def eventually(condition: Callable[[], Any], seconds: float = 10.0) -> Any:
    """Waits until the condition holds (it may be a coroutine function), or fails."""
    async with asyncio.timeout(seconds):
        while True:
            value = condition()
            if asyncio.iscoroutine(value):
                value = await value
            if value:
                return value
            await asyncio.sleep(0.01)
