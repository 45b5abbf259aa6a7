"""The services of a world, as the canaries' HTTP client meets them in place of a TCP connection."""

import asyncio
import re
from collections.abc import Callable
from contextlib import contextmanager
from unittest.mock import patch

from canary.client import attempt
from canary.client.response import Response
from tests.worlds.processes import PROCESS
from tests.worlds.record import Hit, Record
from tests.worlds.world import OUTAGES, RETRY_AFTER_SECONDS

RESPONSE_SECONDS = 0.02
STATUSES = {"ok": 200, "error": 500, "busy": 503}


class Services:
    """Answers each request as its service does at that moment, and records it."""

    def __init__(self, record: Record, now: Callable[[], float]) -> None:
        self._record, self._now = record, now
        world = record.world
        self._troubles = {each.name: world.happenings((*OUTAGES, "cut"), each.name) for each in world.services}
        self._answered_once = set()
        self._failing = {each.name: asyncio.Event() for each in world.services}

    @contextmanager
    def listening(self):
        """Take the connections of all canaries."""

        async def connect(*_):
            return _Connection(self._respond)

        with patch.object(attempt, "connect", connect):
            yield

    async def next_failure(self, service: str) -> None:
        """Wait for the next request that a service fails."""
        self._failing[service].clear()
        await self._failing[service].wait()

    async def _respond(self, request: str) -> Response:
        revision = re.search(r"X-Revision: (\d+)", request, re.IGNORECASE)
        service, _, extra = request.split()[1].removeprefix("/").partition("/")
        if extra == "healthy":
            await asyncio.sleep(RESPONSE_SECONDS)
            return Response(STATUSES["ok"], {})
        at, location = self._now(), PROCESS.get()
        answer = self._answer(service, at, location, is_extra=bool(extra))
        self._record.hits.append(Hit(at, service, location, answer, bool(extra), int(revision[1]) if revision else 0))
        if answer != "ok":
            self._failing[service].set()
        if answer == "hang":
            await asyncio.Event().wait()  # until the canary's own deadline
        await asyncio.sleep(RESPONSE_SECONDS)
        return Response(STATUSES[answer], {"retry-after": str(RETRY_AFTER_SECONDS)} if answer == "busy" else {})

    def _answer(self, service: str, at: float, location: str, *, is_extra: bool) -> str:
        event = next((each for each in self._troubles[service] if each.at <= at < each.end), None)
        if event is None or (is_extra and event.spares_extra_check):
            return "ok"
        if event.kind == "cut":
            return "error" if location == event.location else "ok"
        if event.kind == "last_gasp" and (request := (event, location, is_extra)) not in self._answered_once:
            self._answered_once.add(request)
            return "ok"
        return "hang" if event.kind == "last_gasp" else event.kind


class _Connection:
    chain = ()

    def __init__(self, respond) -> None:
        self._respond = respond

    async def request(self, message: bytes, *_) -> Response:
        return await self._respond(message.decode())

    def abort(self) -> None:
        pass
