"""The alarm engine, asked over HTTP at most once per half second however many browsers look (shell)."""

import asyncio
import logging
import time
from collections import OrderedDict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar
from urllib.parse import unquote

import aiohttp
import msgspec

from dashboards.console.payloads import Monitoring, Pair
from fivenines_core.io.secret_file import token_in
from fivenines_core.io.validation_errors import without_secrets

logger = logging.getLogger("dashboards")
Kind = TypeVar("Kind", bound=msgspec.Struct)

FRESH_SECONDS = 0.5
PATIENCE_SECONDS = 2.0
LONG_PATIENCE_SECONDS = 30.0
"""For actions and histories, which wait for a disk."""
BODY_BYTES_MAX = 16 * 1024 * 1024
PATHS_MAX = 64


class Unavailable(Exception):
    """The alarm engine gave no usable answer; the message is a sentence for people."""


class NotFound(Unavailable):
    """There is no such service, incident or report."""


class Standby(Unavailable):
    """The other alarm engine of a pair has the figures."""

    def __init__(self, pair: Pair) -> None:
        super().__init__(f"Alarm engine {pair.name} stands by; {pair.holder or 'none'} is active")
        self.active_console = pair.peer_console


@dataclass(frozen=True, slots=True)
class Answer:
    """What the judgement answered; ``problem`` is set, and ``status`` 0, when it did not."""

    status: int
    body: bytes
    problem: str | None = None


class Judgement:
    """A client with a small cache; concurrent askers of one path share one request."""

    def __init__(self, url: str, session: aiohttp.ClientSession, token_file: Path | None = None) -> None:
        self._token_file = token_file
        self._url = url.rstrip("/")
        self._session = session
        self._asked: OrderedDict[str, tuple[float, asyncio.Task[Answer]]] = OrderedDict()

    async def get(self, path: str, patience: float = PATIENCE_SECONDS) -> Answer:
        """The answer to ``GET path``, at most :data:`FRESH_SECONDS` old; never raises, never takes longer than the patience."""
        now = time.monotonic()
        known = self._asked.get(path)
        if known is None or (known[1].done() and now - known[0] > FRESH_SECONDS):
            known = (now, asyncio.create_task(self._fetch(path, patience)))
            self._asked[path] = known
            self._asked.move_to_end(path)
            self._forget()
        return await asyncio.shield(known[1])

    async def read(self, path: str, kind: type[Kind], patience: float = PATIENCE_SECONDS) -> Kind:
        """The answer as a value; raises :class:`Unavailable`."""
        answer = await self.get(path, patience)
        try:
            return _decoded(answer, kind, path)
        except Unavailable:
            if answer.problem is None:
                await self._raise_if_standby()
            raise

    async def _raise_if_standby(self) -> None:
        """``/ready`` is asked first, because the status of an active alarm engine may be large."""
        if b'"follows ' in (await self.get("/ready")).body:
            pair = _decoded(await self.get("/v1/status"), Monitoring, "/v1/status").delivery.pair
            if pair is not None:
                raise Standby(pair)

    async def act(self, method: str, path: str, body: object, authorization: str) -> Answer:
        """An action with the operator's own token, never the console's; raises :class:`Unavailable`.

        ``Origin`` marks it as a web page's. An alarm engine without a token would otherwise trust the console as a local program.
        """
        headers = {"Authorization": authorization, "Origin": "null"}
        async with self._request(method, path, headers, LONG_PATIENCE_SECONDS, body) as response:
            if response.ok:
                self._asked = OrderedDict((p, asked) for p, asked in self._asked.items() if not asked[1].done())
            return Answer(response.status, await response.read())

    @asynccontextmanager
    async def stream(self, path: str, patience: float) -> AsyncIterator[aiohttp.ClientResponse]:
        """``GET path``, unread and uncached; raises :class:`Unavailable`."""
        try:
            headers = {"Authorization": f"Bearer {token_in(self._token_file)}"} if self._token_file else {}
        except (OSError, ValueError) as error:
            raise Unavailable("The file of console.cfa_token_file cannot be read") from error
        async with self._request("GET", path, headers, patience) as response:
            if response.status == 401:
                raise Unavailable("The alarm engine needs its read token in console.cfa_token_file")
            yield response

    async def close(self) -> None:
        """Cancel what is under way."""
        tasks = [task for _, task in self._asked.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _forget(self) -> None:
        """Keep the cache small: the paths asked longest ago go, unless under way."""
        for path in [p for p, (_, task) in self._asked.items() if task.done()]:
            if len(self._asked) <= PATHS_MAX:
                return
            del self._asked[path]

    async def _fetch(self, path: str, patience: float) -> Answer:
        """One request, one try."""
        try:
            async with self.stream(path, patience) as response:
                body = bytearray()
                async for chunk in response.content.iter_any():
                    body += chunk
                    if len(body) > BODY_BYTES_MAX:
                        return Answer(0, b"", "The alarm engine's answer is too large")
                return Answer(response.status, bytes(body))
        except Unavailable as problem:
            return Answer(0, b"", str(problem))

    @asynccontextmanager
    async def _request(
        self, method: str, path: str, headers: dict[str, str], patience: float, body: object = None
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        try:
            async with (
                asyncio.timeout(patience),
                self._session.request(method, self._url + path, headers=headers, json=body) as response,
            ):
                yield response
        except TimeoutError as error:
            raise Unavailable(f"The alarm engine did not answer within {patience:.0f} s") from error
        except (aiohttp.ClientError, OSError) as error:
            logger.info("alarm engine unreachable: %s", error)
            raise Unavailable(f"Cannot reach the alarm engine at {without_secrets(self._url)}") from error


def _decoded(answer: Answer, kind: type[Kind], path: str) -> Kind:
    if answer.status == 404:
        raise NotFound(f"The alarm engine does not know {unquote(path.partition('?')[0])}")
    if answer.status != 200:
        raise Unavailable(answer.problem or f"The alarm engine answered {answer.status}")
    try:
        return msgspec.json.decode(answer.body, type=kind, strict=False)
    except msgspec.DecodeError as error:
        raise Unavailable(f"The alarm engine's answer is not understood: {error}") from error
