"""The wired alarm engine with real destinations on loopback, driven second by second on virtual clocks."""

import asyncio
import contextlib
import sqlite3
from collections import defaultdict

from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from cfa import process
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.state.database import EngineDatabase
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry, Health
from tests.cfa.detectors.checks.story import Story
from tests.cfa.shell_world import running, serving
from tests.cfa.world import START

LOCATION, HOST = "az1", "az1-canary-1"


class SteppedFeed:
    """A feed in memory. ``idle`` is set while the engine has committed everything and waits for more."""

    def __init__(self):
        self.entries, self.idle, self.more = [], asyncio.Event(), asyncio.Event()

    async def read(self, after, *, limit, wait_seconds):
        """Return the entries after a cursor, once there are any."""
        while after >= len(self.entries):
            self.more.clear()
            self.idle.set()
            await self.more.wait()
        return self.entries[after : after + limit]


class Site:
    """``elapsed`` is the monotonic clock, and ``second`` the time of day, which a test may step.

    ``got`` has the bodies that each address accepted, and ``times`` when. Those in ``away`` answer 503, and their
    attempts' times are in ``refused``. ``faults`` names what the barrier has caught.
    """

    def __init__(self, folder):
        self.folder, self.elapsed, self.second = folder, 0, 0
        self.got, self.times, self.refused, self.keys = (defaultdict(list) for _ in range(4))
        self.away, self.faults, self.feed = set(), [], SteppedFeed()
        self.stack, self._engine_stack = contextlib.AsyncExitStack(), contextlib.AsyncExitStack()

    async def start(self, services, destinations, **settings):
        """Start the engine. A destination is a webhook at its name, unless it has a ``kind`` or is ``at`` another."""
        app = web.Application()
        app.router.add_post("/{name}", self._receive)
        url = await self.stack.enter_async_context(serving(app))
        self.stack.push_async_callback(self._engine_stack.aclose)
        listed = [_destination(url, name, **own) for name, own in destinations.items()]
        self.story = Story(services, cfa={"destinations": listed, **settings})
        self.config = self.story.config.cfa.model_copy(update={"data_dir": self.folder})
        await self._boot()
        await self.run(5)

    async def _receive(self, request):
        name = request.match_info["name"]
        if name in self.away:
            self.refused[name].append(self.elapsed)
            return web.Response(status=503)
        self.got[name].append(await request.json())
        self.times[name].append(self.elapsed)
        self.keys[name].append(request.headers.get("Idempotency-Key"))
        return web.Response()

    def _now(self):
        return START + self.second + 0.5

    async def _boot(self):
        async def open_feed(*_):
            return self.feed

        ports = process.Ports(
            collectors=open_feed,
            internal_problems=lambda *_: {},
            clock=self._now,
            monotonic=lambda: float(self.elapsed),
        )
        self.database = self._engine_stack.enter_context(EngineDatabase(self.folder / "cfa.sqlite"))
        self.alarm = await self._engine_stack.enter_async_context(process.build(self.config, self.database, ports))
        self.alarm.engine.evaluator.faults.handler = lambda name, _: self.faults.append(name)
        self._outbox = self.alarm.jobs["outbox"].__self__
        self._outbox.jitter = lambda: 0.0
        self._workers = [self._outbox.build_worker(each) for each in self._outbox._destinations]
        self.feed.idle.clear()
        await self._engine_stack.enter_async_context(running(self.alarm.engine.run()))
        await asyncio.wait_for(self.feed.idle.wait(), 60)

    async def restart(self, *, is_killed=False):
        """Stop the engine and start it again. One that is killed saves no last snapshot."""
        self.alarm.engine.saver.has_unsaved_events = is_killed
        await self._engine_stack.aclose()
        await self._boot()

    async def back_up(self):
        """Copy the database, and note how far the collector's feed had come."""
        await self._engine_stack.aclose()
        _copy(self.folder / "cfa.sqlite", self.folder / "backup.sqlite")
        self._backed_up = len(self.feed.entries)
        await self._boot()

    async def restore(self):
        """Put the backup's database and feed in place, as ``fivenines restore`` does, and start on them."""
        await self._engine_stack.aclose()
        _copy(self.folder / "backup.sqlite", self.folder / "cfa.sqlite")
        del self.feed.entries[self._backed_up :]
        with EngineDatabase(self.folder / "cfa.sqlite") as database:
            database.mark_restored(self._now())
        await self._boot()

    async def run(self, seconds, *failing):
        """Let time pass, with a probe of each service every second."""
        for _ in range(seconds):
            self.skip(1)
            await self.report(self.second, *failing)

    def skip(self, seconds):
        """Let time pass without any result."""
        self.second, self.elapsed = self.second + seconds, self.elapsed + seconds

    async def report(self, second, *failing):
        """Feed the results of one second, and do everything that is due."""
        at = self._now()
        entry = FeedEntry(
            cursor=len(self.feed.entries) + 1,
            received_at=at,
            host=HOST,
            zone=LOCATION,
            source=Source.CANARY,
            readings=tuple(self.story.readings(second, LOCATION, self.rule(failing))),
            health=(Health(host=HOST, zone=LOCATION, at=at, untrusted=False),),
        )
        self.feed.entries.append(entry)
        self.feed.idle.clear()
        self.feed.more.set()
        await asyncio.wait_for(self.feed.idle.wait(), 60)
        await self.alarm.jobs["dispatch"].__self__.poll()
        await self._deliver()

    def rule(self, failing):
        """Return which probes fail. Each of ``failing`` is a service, or a rule of its own."""
        return lambda probe: any(each(probe) if callable(each) else each == probe.service for each in failing)

    async def _deliver(self):
        """Take the workers' turns here, so that no delivery is in flight when a test looks or the clock moves."""
        attempts = None
        while attempts != (attempts := sum(self._outbox.outcomes.values())):
            pending = await self.database.run(self.database.pending_counts)
            for worker in (each for each in self._workers if each._destination.name in pending):
                async with asyncio.TaskGroup() as deliveries:
                    await worker.start_due(deliveries)

    async def act(self, kind, subject, **fields):
        """Apply an operator's action."""
        result = await self.alarm.engine.act(OperatorAction(kind=kind, by="ada", object_id=subject, **fields))
        assert isinstance(result, RecordedAction), result
        await self._deliver()

    async def get(self, path):
        """Return the API's answer. An application can be served once."""
        async with TestClient(TestServer(self.alarm.app)) as client:
            return await (await client.get(path)).json()

    def received(self, name):
        """Return a webhook's messages as "KIND SERVICES", without those about fivenines itself."""
        about_services = (body for body in self.got[name] if body["incident"]["services"])
        return [f"{body['notify']} {','.join(sorted(body['incident']['services']))}" for body in about_services]

    def events(self, name, prefix=""):
        """Return the action and the key of each event that a PagerDuty destination got, if its key has the prefix."""
        events = ((body["event_action"], body["dedup_key"]) for body in self.got[name])
        return [(action, key) for action, key in events if key.startswith(prefix)]

    def incident_id(self, name):
        """Return the incident of a webhook's first message."""
        return self.got[name][0]["incident"]["id"]


def _destination(url, name, *, at=None, kind="webhook", **own):
    key = {"routing_key": "k" * 32} if kind == "pagerduty" else {}
    return {"name": name, "kind": kind, "url": f"{url}/{at or name}", "broken_after_seconds": 1e6, **key, **own}


def _copy(source, target):
    with contextlib.closing(sqlite3.connect(source)) as one, contextlib.closing(sqlite3.connect(target)) as other:
        one.backup(other)


def text_of(body):
    """Return the text of a webhook's message."""
    return body["commonAnnotations"]["description"]
