"""The only contact with the alarm engine: start, kill, back up and restore it, and act as an operator or a job."""

import asyncio
import itertools
import json
import sqlite3
import time
from contextlib import AsyncExitStack, closing, contextmanager
from pathlib import Path
from unittest.mock import patch

import msgspec
from aiohttp.test_utils import make_mocked_request
from aiohttp.web import HTTPNotFound

from cfa.delivery.destinations.http import JsonPoster
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.refusal import refusal
from cfa.delivery.sending.build import build_destinations
from cfa.engine.internal_problems import InternalProblemMonitor
from cfa.engine.past_volumes import PastVolumeReader
from cfa.feeds.collector_client import CollectorClient
from cfa.pagerduty.connection import ApiConnection, Response
from cfa.process import Ports, build
from cfa.services.unreadable import idle_services, unchecked_services, unwatched_services
from cfa.state.database import EngineDatabase
from cfa.state.renamed_rows import rename_stored_services
from dashboards.console.incident_buttons import silence_scope
from fivenines.embedded.removed import with_removed
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.responses import RequestRejected
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.ping import Ping
from tests.worlds.playing.processes import Process
from tests.worlds.record import Downtime
from tests.worlds.world import OBJECTIVE

IDLE_TASKS = ("mitigator", "fire-drills", "weekly-report", "retention")
"""No world gives them work, and their polling would take a third of its time."""


@contextmanager
def posts_go_to(receive):
    """Send the destination clients' requests to ``receive(url, body, headers)``, which returns status and wait."""

    def create(poster, url, *_, **__):
        poster.url = url if isinstance(url, str) else url.read_text()

    async def post_bytes(poster, body, headers=None):
        status, wait = await receive(poster.url, body, headers or {})
        if status is None:
            raise DeliveryFailed("no response within 30 s")
        if status != 200:
            raise refusal(status, "", wait)
        return ""

    async def close(_poster):
        pass

    with patch.multiple(JsonPoster, __init__=create, post_bytes=post_bytes, close=close):
        yield


@contextmanager
def questions_go_to(answer):
    """Send the questions for PagerDuty's API to ``answer(url, query)``, which returns status, headers and body."""

    async def get(_connection, url, query, _headers):
        return Response(*await answer(url, query))

    async def close(_connection):
        pass

    with patch.multiple(ApiConnection, __init__=lambda *_: None, get=get, close=close):
        yield


def totals_come_from(ledger):
    """Return a context in which this ledger answers what the engine asks the collector about past counts."""
    return patch.multiple(CollectorClient, totals=ledger.totals, excluded_times=ledger.excluded_times)


def _trouble_monitor(engine, committer) -> InternalProblemMonitor:
    return InternalProblemMonitor(
        INTERNAL_PROBLEMS,
        [],
        committer,
        time.time,
        unwatched_services=lambda: unwatched_services(engine.evaluator),
        unchecked_services=lambda: unchecked_services(engine.evaluator),
        idle_services=lambda: idle_services(engine.evaluator),
    )


class EngineProcess(Process):
    """The alarm engine, through all of its runs. Only if it ``tells_troubles`` is an unreadable source a ticket.

    It reads last week's requests only if it is given a ledger with a ``past``.
    """

    def __init__(self, config, feed, *, tells_troubles: bool = False, past=None) -> None:
        super().__init__("engine")
        self._config, self._feed = config, feed
        self._tells_troubles, self._past = tells_troubles, past
        self._path: Path = config.cfa.data_dir / "cfa.sqlite"
        self._reloaded = asyncio.Event()
        self._reloaded.set()
        self._mute_numbers = itertools.count(1)

    async def start(self) -> None:
        """Start from the stored state."""

        async def collectors(*_):
            return self._feed

        ports = Ports(
            collectors=collectors,
            destinations=build_destinations,
            internal_problems=self._background_tasks,
            clock=time.time,
            monotonic=time.monotonic,
        )
        self._stack = AsyncExitStack()
        database = self._stack.enter_context(EngineDatabase(self._path))
        rename_stored_services(self._path, self._config.cfa.inventory.renames)
        self._built = await self._stack.enter_async_context(build(with_removed(self._config), database, ports))
        for name in IDLE_TASKS:
            self._built.jobs.pop(name, None)
        self._spawn(self._built.run())

    def _background_tasks(self, engine, _database, committer, _stack) -> dict:
        tasks = {}
        if self._tells_troubles:
            tasks["troubles"] = _trouble_monitor(engine, committer).run
        if self._past:
            tasks["past-volumes"] = PastVolumeReader(engine, [self._past]).run
        return tasks

    def backup(self) -> bytes:
        """Return what is committed to the state database at this moment."""
        copy = self._path.with_name("copy")
        with closing(sqlite3.connect(self._path)) as source, closing(sqlite3.connect(copy)) as target:
            source.backup(target)
        return copy.read_bytes()

    async def stop(self) -> None:
        """Stop as by SIGTERM. Raises what ended it earlier."""
        async with self._stack:
            await self._cancel()

    async def kill(self) -> None:
        """Stop as by kill -9: whatever the engine writes while it unwinds is discarded."""
        state = self.backup()
        await self.stop()
        self._path.write_bytes(state)

    async def stop_for_reload(self) -> None:
        """Stop, and hold pings and requests until ``start_with``."""
        self._reloaded.clear()
        await self.stop()

    async def start_with(self, config) -> None:
        """End a reload."""
        self._config = config
        await self.start()
        self._reloaded.set()

    def restore(self, backup: bytes) -> None:
        """Replace the state of the stopped engine, as ``fivenines restore`` does."""
        self._path.write_bytes(backup)
        with EngineDatabase(self._path) as database:
            if hasattr(database, "mark_restored"):  # release 7a433890, on which the worlds are calibrated, has none
                database.mark_restored(time.time())

    async def is_reachable(self) -> bool:
        """Wait for the end of a reload or a pause, as the console does, and return whether the engine runs."""
        await self._reloaded.wait()
        await self.unpaused()
        return self.is_running

    async def ping(self, job: str, ping: Ping) -> bool:
        """Pass on a job's ping, and return whether the engine has stored it within a second."""
        if not await self.is_reachable():
            return False
        try:
            return await asyncio.wait_for(self._built.engine.pings.submit(job, ping), 1.0)
        except TimeoutError:
            return False

    async def read_ledger(self) -> None:
        """Let the engine read the five-minute counts, as a request for the figures does."""
        if self.is_running and self._unpaused.is_set():
            await self._built.api.services.uptime.refresh()

    async def part_downtime(self, service: str) -> dict[str, float]:
        """Return the downtime of each of a service's parts, as the console lists it."""
        if not (self.is_running and self._unpaused.is_set()):
            return {}
        response = await self._request("GET", f"/v1/services/{service}/parts")
        return {each["part"]: each["downtime_seconds"] or 0.0 for each in response["parts"]}

    async def downtime(self, service: str, epoch: float) -> Downtime:
        """Return all of a service's downtime, with times from ``epoch``. A stopped engine gives what it last knew."""
        uptime = self._built.api.services.uptime
        if self.is_running and self._unpaused.is_set():
            await uptime.record(time.time())  # this reads the maintenance windows, as a request for the figures does
        calculator = uptime.calculator()
        timeline, period = calculator.timeline(service), (calculator.record.since, calculator.at)
        stretches = [(start - epoch, end - epoch, share) for start, end, share in timeline.stretches(*period)]
        figures = timeline.uptime(*period, OBJECTIVE)
        return Downtime(
            figures.downtime_seconds or 0.0,
            stretches,
            figures.watched_seconds,
            figures.uptime,
            period_seconds=calculator.at - calculator.record.since,
            verdict=figures.uptime_verdict,
        )

    async def incident(self, name: str) -> dict | None:
        """Return an incident as the console gets it."""
        return await self._request("GET", f"/v1/incidents/{name}")

    async def act(self, kind: str, incident: dict, **fields) -> bool:
        """Acknowledge or resolve an incident, and return whether that was accepted."""
        return await self._request("POST", f"/v1/incidents/{incident['id']}/{kind}", **fields) is not None

    async def mute(self, kind: str, scope: dict, seconds: float, **fields) -> str | None:
        """Add a ``silence`` or a ``maintenance`` window. Return its path, or None if it was not accepted."""
        path = "/v1/silences" if kind == "silence" else "/v1/maintenance"
        name = f"{kind[0]}-{next(self._mute_numbers)}"
        response = await self._request("POST", path, scope=scope, for_seconds=seconds, id=name, **fields)
        return None if response is None else f"{path}/{name}"

    async def end_mute(self, path: str) -> bool:
        """End a silence or a window early, and return whether that was accepted."""
        return await self._request("DELETE", f"{path}?by=ada") is not None

    async def press_silence(self, incident: dict, seconds: float) -> str | None:
        """Send what the console's Silence button sends."""
        return await self.mute("silence", silence_scope(msgspec.convert(incident, Incident)), seconds)

    async def _request(self, method: str, path: str, **fields) -> dict | None:
        """Call a route as an operator. Return its response, or None if the engine is away or rejects the request."""
        if not await self.is_reachable():
            return None
        app = self._built.app
        request = make_mocked_request(method, path, {"Content-Type": "application/json"}, app=app)
        request._read_bytes = json.dumps({"by": "ada", **fields}).encode()
        request._match_info = await app.router.resolve(request)
        try:
            response = await asyncio.wait_for(request.match_info.handler(request), 1.0)
        except RequestRejected, HTTPNotFound, TimeoutError:  # a restore may have lost the incident
            return None
        return json.loads(response.body) if response.status < 300 else None
