"""The services of a world, as the canaries' HTTP client meets them in place of a TCP connection."""

import asyncio
import re
from collections import Counter
from collections.abc import Callable
from contextlib import contextmanager
from functools import partial
from random import Random
from unittest.mock import patch

from canary.client import attempt
from canary.client.response import Response
from tests.worlds.playing.processes import PROCESS
from tests.worlds.record import Hit, Record
from tests.worlds.world import FIRST_TARGET, OUTAGES, RETRY_AFTER_SECONDS, Event

RESPONSE_SECONDS = 0.02
STATUSES = {"ok": 200, "error": 500, "busy": 503}


class Services:
    """Answers each request as its service does at that moment, and records it."""

    def __init__(self, record: Record, now: Callable[[], float]) -> None:
        self._record, self._now = record, now
        world = record.world
        self._services = {each.name: each for each in world.services}
        troubles = (*OUTAGES, "cut", "overload")
        self._troubles = {each.name: world.happenings(troubles, each.name) for each in world.services}
        self._answered_once = set()
        self._planned_probes: Counter[tuple[Event, str, str]] = Counter()
        """How many planned probes each location has sent to each target of a flaky service."""
        self._random = Random(f"overload {world.seed}")
        self._owed_timeouts = dict.fromkeys(self._services, 0.0)
        self._failing = {each.name: asyncio.Event() for each in world.services}

    @contextmanager
    def listening(self):
        """Take the connections of all canaries."""

        async def connect(_loop, _host, port):
            return _Connection(partial(self._respond, port))

        with patch.object(attempt, "connect", connect):
            yield

    async def next_failure(self, service: str) -> None:
        """Wait for the next request that a service fails."""
        self._failing[service].clear()
        await self._failing[service].wait()

    async def _respond(self, port: int, request: str) -> Response:
        revision = re.search(r"X-Revision: (\d+)", request, re.IGNORECASE)
        service, _, extra = request.split()[1].removeprefix("/").partition("/")
        if extra == "healthy":
            await asyncio.sleep(RESPONSE_SECONDS)
            return Response(STATUSES["ok"], {})
        at, location = self._now(), PROCESS.get()
        target = extra or (FIRST_TARGET if port == self._services[service].port else f":{port}")
        answer = self._answer(service, at, location, target)
        self._record.hits.append(Hit(at, service, location, answer, target, int(revision[1]) if revision else 0))
        if answer != "ok":
            self._failing[service].set()
        if answer == "hang":
            await asyncio.Event().wait()  # until the canary's own deadline
        await asyncio.sleep(RESPONSE_SECONDS)
        return Response(STATUSES[answer], {"retry-after": str(RETRY_AFTER_SECONDS)} if answer == "busy" else {})

    def _answer(self, service: str, at: float, location: str, target: str) -> str:
        ongoing = (each for each in self._troubles[service] if each.at <= at < each.end)
        event = next((each for each in ongoing if target in each.failing_targets(self._services[service])), None)
        if event is None:
            return "ok"
        if event.kind == "cut":
            return "error" if location == event.location else "ok"
        if event.kind == "flaky":
            return self._flaky_answer(event, at, location, target)
        if event.kind == "overload":
            return self._overloaded_answer(event)
        if event.kind == "last_gasp" and (request := (event, location, target)) not in self._answered_once:
            self._answered_once.add(request)
            return "ok"
        return "hang" if event.kind == "last_gasp" else event.kind

    def _overloaded_answer(self, event: Event) -> str:
        """Let a share of the probes hang. They do so irregularly, but without a lull that would be a recovery."""
        self._owed_timeouts[event.subject] += event.share
        if event.share < 1 and self._owed_timeouts[event.subject] < self._random.uniform(0.5, 1.0):
            return "ok"
        self._owed_timeouts[event.subject] -= 1
        return "hang"

    def _flaky_answer(self, event: Event, at: float, location: str, target: str) -> str:
        """Fail one in so many planned probes, and no retry. A planned probe comes an interval after an earlier one."""
        previous_at = at - self._services[event.subject].every
        is_planned = any(
            (hit.service, hit.location, hit.target) == (event.subject, location, target)
            for hit in self._record.hits
            if abs(hit.at - previous_at) < 0.001
        )
        if not is_planned:
            return "ok"
        self._planned_probes[event, location, target] += 1
        one_in = event.one_in[int(location.removeprefix("az")) - 1]
        return "error" if self._planned_probes[event, location, target] % one_in == 0 else "ok"


class _Connection:
    chain = ()

    def __init__(self, respond) -> None:
        self._respond = respond

    async def request(self, message: bytes, *_) -> Response:
        return await self._respond(message.decode())

    def abort(self) -> None:
        pass
