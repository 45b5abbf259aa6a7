"""Client that sends bulk counters to a collector over HTTP, retrying until they are acknowledged (shell).

::

    async with CounterSender("http://127.0.0.1:8081", host="lb-7", zone="az1") as sender:
        series = Series(vantage=Vantage.CUSTOMER, host="shop", zone="az1", operation=OperationClass.WRITE, table="orders")
        number = sender.outgoing.number(series)
        sender.outgoing.add("success", number, 12)
        sender.outgoing.add("timeout", number)
        await sender.flush()
"""

import asyncio
import contextlib
import logging
import time
import uuid
from collections.abc import Callable
from types import TracebackType
from typing import Any, Self

import aiohttp
import msgspec

from collector.dynamodb.bulk.outgoing import Outgoing
from fivenines_core.io.http_client import http_session
from fivenines_core.model.retrying import backoff_seconds

logger = logging.getLogger("collector.sender")

TIMEOUT_SECONDS = 30.0
PAUSE_SECONDS, PAUSE_SECONDS_MAX = 0.1, 10.0


class CounterSender:
    """Sender of counters: count on :attr:`outgoing`, then call :meth:`flush` or :meth:`run`. One task at a time."""

    def __init__(
        self, url: str, *, host: str, zone: str, token: str | None = None, clock: Callable[[], float] = time.time
    ) -> None:
        self.outgoing = Outgoing(host, zone, uuid.uuid4().hex)
        self._url = url.rstrip("/") + "/v1/counters"
        self._headers = {} if token is None else {"Authorization": f"Bearer {token}"}
        self._clock = clock
        self._session: aiohttp.ClientSession | None = None

    async def __aenter__(self) -> Self:
        self._session = http_session(timeout=aiohttp.ClientTimeout(total=TIMEOUT_SECONDS))
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        assert self._session is not None
        await self._session.close()

    async def run(self, every_seconds: float = 10.0) -> None:
        """Send the new counts every ``every_seconds`` until cancelled."""
        # Batches are cut on time even while the collector is down. Otherwise all that is counted meanwhile
        # would be dated at its return.
        async with asyncio.TaskGroup() as tasks:
            sending = tasks.create_task(self._send_batches())
            while True:
                await asyncio.sleep(every_seconds - self._clock() % every_seconds)
                self._cut_batches()
                if sending.done():
                    sending = tasks.create_task(self._send_batches())

    async def flush(self) -> None:
        """Send everything counted so far and wait until it is acknowledged, however long the collector is down."""
        self._cut_batches()
        await self._send_batches()

    def _cut_batches(self) -> None:
        now = self._clock()
        self.outgoing.cut(int(now), sent_at=now)

    async def _send_batches(self) -> None:
        failures = 0
        while (body := self.outgoing.next()) is not None:
            status, response = await self._post(body)
            self.outgoing.handle_response(status, response, at=self._clock())
            if status in (200, 409):
                failures = 0
                continue
            logger.warning("counters were not accepted: %s", self.outgoing.problem)
            failures += 1
            await asyncio.sleep(backoff_seconds(failures, PAUSE_SECONDS, PAUSE_SECONDS_MAX))

    async def _post(self, body: bytes) -> tuple[int, dict[str, Any]]:
        assert self._session is not None, "use it with `async with`"
        try:
            async with self._session.post(
                self._url,
                data=body,
                headers=self._headers,
                allow_redirects=False,  # a redirect may turn the POST into a GET, whose 200 is no acknowledgement
            ) as response:
                payload: dict[str, Any] = {}
                with contextlib.suppress(msgspec.DecodeError):
                    payload = msgspec.json.decode(await response.read(), type=dict[str, Any])
                return response.status, payload
        except (aiohttp.ClientError, OSError, TimeoutError) as error:
            return 0, {"error": "no answer", "detail": str(error)}
