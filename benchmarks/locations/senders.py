"""Connect the simulated locations to a real gateway, as joined canaries connect (shell)."""

import asyncio
import contextlib
import itertools
import ssl
import time

import aiohttp
import msgspec

from benchmarks.locations.fleet import CHECKS, Location
from canary.reporting.http import POST_TIMEOUT_SECONDS
from canary.reporting.reporter import PAUSE_SECONDS
from fivenines_core.model.join_token import JoinToken
from fivenines_core.model.release import __version__
from fivenines_core.wire.assignment import ASSIGNMENT_PATH, AssignmentUpdate
from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.confirmation import decode_confirmation_requests
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.scenario import EPOCH

WAIT_SECONDS = 20
TICK_SECONDS = 0.01


async def follow_real_time(clock: VirtualClock) -> None:
    """Run the locations' probes when they are due, until cancelled."""
    while True:
        clock.run(time.time() - EPOCH)
        await asyncio.sleep(TICK_SECONDS)


class Sender:
    """One location's three connections: for its batches, its assignment and the confirmation requests.

    ``responses`` holds the time of each batch and how long it took to be accepted. ``retries`` counts repeats.
    """

    def __init__(self, location: Location, url: str, token: JoinToken, tls: ssl.SSLContext) -> None:
        self.location = location
        self.responses: list[tuple[float, float]] = []
        self.retries = 0
        self._session = aiohttp.ClientSession(
            url, connector=aiohttp.TCPConnector(ssl=tls), headers={"Authorization": f"Bearer {token.secret}"}
        )

    async def run(self) -> None:
        """Run until cancelled."""
        async with self._session, asyncio.TaskGroup() as tasks:
            for work in (self._send_batches, self._follow_assignment, self._follow_confirmation_requests):
                tasks.create_task(work())

    async def _send_batches(self) -> None:
        spool, has_results = self.location.spool, asyncio.Event()
        self.location.on_results = has_results.set
        while True:
            has_results.clear()
            if (bound := spool.next(began := time.time())) is None:
                await has_results.wait()
                continue
            pauses = itertools.chain(PAUSE_SECONDS, itertools.repeat(PAUSE_SECONDS[-1]))
            while not await self._post(bound.body):
                self.retries += 1
                await asyncio.sleep(next(pauses))
            spool.acknowledge()
            self.responses.append((began, time.time() - began))

    async def _post(self, body: bytes) -> bool:
        """Return False if the batch must be sent again."""
        try:
            async with asyncio.timeout(POST_TIMEOUT_SECONDS), self._session.post("/v1/batches", data=body) as response:
                text = await response.text()
        except aiohttp.ClientError, OSError:
            return False
        if response.status not in (200, 503):
            raise ValueError(f"the centre refused a batch of {self.location.name}: {text}")
        return response.status == 200

    async def _follow_assignment(self) -> None:
        digest = ""
        while True:
            body = await self._poll(f"{ASSIGNMENT_PATH}?digest={digest}")
            if assignment := msgspec.json.decode(body, type=AssignmentUpdate).assignment:
                digest = assignment.digest
                self.location.report = CanaryReport(version=__version__, digest=digest, checks=CHECKS)

    async def _follow_confirmation_requests(self) -> None:
        query = "?"
        while True:
            page = decode_confirmation_requests(await self._poll(f"/v1/asks{query}"))
            query = f"?after={page.after}"
            for request in page.asks:
                self.location.canary.confirm(request)

    async def _poll(self, path: str) -> bytes:
        while True:
            with contextlib.suppress(aiohttp.ClientConnectionError):
                async with self._session.get(f"{path}&wait={WAIT_SECONDS}", raise_for_status=True) as response:
                    return await response.read()
            await asyncio.sleep(PAUSE_SECONDS[-1])
