"""The console's HTTP client for the alarm engine (shell).

Responses are cached, so each path is fetched at most twice a second however many browsers are open.
"""

import asyncio
import logging
import time
from collections import OrderedDict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

import aiohttp
import msgspec

from dashboards.console.wording import capital
from fivenines_core.io.http_client import read_within
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.secret_file import read_token
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.api_monitoring import EnginePair, Monitoring
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.ping import PING_PATH, PingRequest

logger = logging.getLogger("dashboards")

FRESH_SECONDS = 0.5
TIMEOUT_SECONDS = 2.0
LONG_TIMEOUT_SECONDS = 30.0
"""The timeout for actions and history queries, which wait for a disk."""
COMPUTING_TIMEOUT_SECONDS = 300.0
"""The timeout for requests that may have the figures of all customers computed."""
PING_TIMEOUT_SECONDS = 8.0
VISITOR_TIMEOUT_SECONDS = 8.0
BODY_BYTES_MAX = 16 * 1024 * 1024
PATHS_MAX = 64


class Unavailable(Exception):
    """The alarm engine gave no usable response. The message is a sentence to show to the user."""


class NotFound(Unavailable):
    """There is no such service, incident or report."""


class Standby(Unavailable):
    """This alarm engine is the standby of an active/standby pair, and only the active engine has data."""

    def __init__(self, pair: EnginePair) -> None:
        super().__init__(f"Alarm engine {pair.name} stands by; {pair.holder or 'none'} is active")
        self.active_console = pair.peer_console or None


@dataclass(frozen=True, slots=True)
class EngineResponse:
    """A response from the alarm engine. If there was none, ``status`` is 0 and ``problem`` gives the reason."""

    status: int
    body: bytes
    problem: str | None = None

    def failure_reason(self) -> str:
        """Say why a request has failed, if possible in the alarm engine's words."""
        try:
            refusal = msgspec.json.decode(self.body, type=dict[str, object])
            return str(refusal.get("detail") or refusal["error"])
        except msgspec.DecodeError, KeyError:
            return self.problem or f"HTTP {self.status}"


class _Request(NamedTuple):
    """A request, with the monotonic time at which it began."""

    began_at: float
    task: asyncio.Task[EngineResponse]


class AlarmEngineClient:
    """An alarm engine client with a small cache. Concurrent callers for one path share one request."""

    def __init__(self, url: str, session: aiohttp.ClientSession, token_file: Path | None = None) -> None:
        self._token_file = token_file
        self._url = url.rstrip("/")
        self._session = session
        self._cache: OrderedDict[str, _Request] = OrderedDict()
        """The latest request for each path."""

    async def get(self, path: str, timeout_seconds: float = TIMEOUT_SECONDS) -> EngineResponse:
        """Return the response to ``GET path``, cached for :data:`FRESH_SECONDS`. Never raise or exceed the timeout."""
        now = time.monotonic()
        entry = self._cache.get(path)
        if entry is None or (entry.task.done() and now - entry.began_at > FRESH_SECONDS):
            entry = _Request(now, asyncio.create_task(self._fetch(path, timeout_seconds)))
            self._cache[path] = entry
            self._cache.move_to_end(path)
            self._evict()
        # A caller that is cancelled must not cancel the request that others share.
        return await asyncio.shield(entry.task)

    async def read[PayloadT](
        self, path: str, kind: type[PayloadT], timeout_seconds: float = TIMEOUT_SECONDS
    ) -> PayloadT:
        """Fetch ``path`` and decode the response as ``kind``. Raises :class:`Unavailable`."""
        response = await self.get(path, timeout_seconds)
        try:
            return decode(response, kind, path)
        except Unavailable:
            if response.problem is None:
                await self._raise_if_standby()
            raise

    async def read_computed[PayloadT](self, path: str, kind: type[PayloadT]) -> PayloadT:
        """Like :meth:`read`, for figures that are computed on request. A refusal is raised in the engine's words."""
        response = await self.get(path, COMPUTING_TIMEOUT_SECONDS)
        if response.status in (400, 404):
            raise NotFound(capital(response.failure_reason()))
        if response.status != 200:
            raise Unavailable(capital(response.failure_reason()))
        return decode(response, kind, path)

    async def read_optional[PayloadT](self, path: str, kind: type[PayloadT]) -> PayloadT | None:
        """Like :meth:`read`, for a part that a page can do without: return None if it is unavailable."""
        try:
            return decode(await self.get(path), kind, path)
        except Unavailable:
            return None

    async def _raise_if_standby(self) -> None:
        """Raise :class:`Standby` if the engine is a standby. Check ``/ready`` first, as ``/v1/status`` may be large."""
        # A standby gives "follows NAME" as its reason for not being ready.
        if b'"follows ' in (await self.get("/ready")).body:
            pair = decode(await self.get("/v1/status"), Monitoring, "/v1/status").delivery.pair
            if pair is not None:
                raise Standby(pair)

    async def send_action(
        self, method: str, path: str, body: object, authorization: str, timeout_seconds: float = LONG_TIMEOUT_SECONDS
    ) -> EngineResponse:
        """Send a request with the operator's token or session, never the console's read token. Raises :class:`Unavailable`.

        The ``Origin`` header marks the request as coming from a web page. Otherwise an alarm engine without a token
        would trust the console as a local program.
        """
        headers = {"Authorization": authorization, "Origin": "null"}
        async with self._request(method, path, headers, timeout_seconds, body) as response:
            if response.ok and method != "GET":
                # Drop the finished responses, so that the next page shows the change.
                self._cache = OrderedDict(
                    (cached_path, entry) for cached_path, entry in self._cache.items() if not entry.task.done()
                )
            return EngineResponse(response.status, await response.read())

    async def call[PayloadT](
        self, method: str, path: str, body: object, authorization: str, kind: type[PayloadT]
    ) -> PayloadT:
        """Like :meth:`send_action`, but decode the response, and raise the engine's refusal as ``RequestRejected``."""
        response = await self.send_action(method, path, msgspec.to_builtins(body), authorization)
        if response.status != 200:
            await self._raise_if_standby()
        if 400 <= response.status < 500:
            with suppress(msgspec.DecodeError, KeyError):
                refusal = msgspec.json.decode(response.body, type=dict[str, str])
                raise RequestRejected(response.status, refusal["error"], refusal["detail"])
        return decode(response, kind, path)

    async def send_ping(self, ping: PingRequest) -> EngineResponse:
        """Forward a job's ping. Raises :class:`Unavailable`."""
        async with self._request("POST", PING_PATH, {}, PING_TIMEOUT_SECONDS, msgspec.to_builtins(ping)) as response:
            return EngineResponse(response.status, await response.read())

    async def send_for_visitor(self, path: str, body: object) -> EngineResponse:
        """Post a status page visitor's form with the console's read token. This never raises, or clears the cache."""
        fields = msgspec.to_builtins(body)
        try:
            async with self._request("POST", path, self._read_headers(), VISITOR_TIMEOUT_SECONDS, fields) as response:
                return EngineResponse(response.status, await response.read())
        except Unavailable as problem:
            return EngineResponse(0, b"", str(problem))

    @asynccontextmanager
    async def stream(self, path: str, timeout_seconds: float) -> AsyncIterator[aiohttp.ClientResponse]:
        """Open ``GET path`` as an unread, uncached response. Raises :class:`Unavailable`."""
        async with self._request("GET", path, self._read_headers(), timeout_seconds) as response:
            if response.status == 401:
                raise Unavailable("The alarm engine needs its read token in console.cfa_token_file")
            if response.status == 421:
                raise Unavailable("The alarm engine needs the name of console.cfa in its allowed_hosts")
            yield response

    async def close(self) -> None:
        """Cancel the requests in progress."""
        tasks = [task for _, task in self._cache.values()]
        await cancel_and_wait(*tasks)

    def _read_headers(self) -> dict[str, str]:
        try:
            return {"Authorization": f"Bearer {read_token(self._token_file)}"} if self._token_file else {}
        except (OSError, ValueError) as error:
            raise Unavailable("The file of console.cfa_token_file cannot be read") from error

    def _evict(self) -> None:
        """Evict the oldest finished requests until the cache is within ``PATHS_MAX``."""
        finished_paths = [path for path, request in self._cache.items() if request.task.done()]
        for path in finished_paths:
            if len(self._cache) <= PATHS_MAX:
                return
            del self._cache[path]

    async def _fetch(self, path: str, timeout_seconds: float) -> EngineResponse:
        """Fetch a path once, without retrying, and return any failure as a response with ``problem`` set."""
        try:
            async with self.stream(path, timeout_seconds) as response:
                body = await read_within(response, BODY_BYTES_MAX)
                if body is None:
                    return EngineResponse(0, b"", "The alarm engine's response is too large")
                return EngineResponse(response.status, body)
        except Unavailable as problem:
            return EngineResponse(0, b"", str(problem))

    @asynccontextmanager
    async def _request(
        self, method: str, path: str, headers: dict[str, str], timeout_seconds: float, body: object = None
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        try:
            async with (
                asyncio.timeout(timeout_seconds),
                self._session.request(method, self._url + path, headers=headers, json=body) as response,
            ):
                yield response
        except TimeoutError as error:
            raise Unavailable(f"The alarm engine did not respond within {timeout_seconds:.0f} s") from error
        except (aiohttp.ClientError, OSError) as error:
            logger.info("alarm engine unreachable: %s", error)
            raise Unavailable(f"Cannot reach the alarm engine at {without_secrets(self._url)}") from error


def decode[PayloadT](response: EngineResponse, kind: type[PayloadT], path: str) -> PayloadT:
    """Decode the response to a request for ``path``. Raises :class:`Unavailable`."""
    if response.status == 404:
        raise NotFound(f"The alarm engine does not know {unquote(path.partition('?')[0])}")
    if response.status != 200:
        raise Unavailable(response.problem or f"The alarm engine responded with HTTP {response.status}")
    try:
        return _parse(response.body, kind)
    except msgspec.DecodeError as error:
        raise Unavailable(f"The alarm engine's response is not understood: {error}") from error


def _parse[PayloadT](body: bytes, kind: type[PayloadT]) -> PayloadT:
    """Decode a response. If that fails, read its incidents one by one, so that an odd one does not hide the others."""
    try:
        return msgspec.json.decode(body, type=kind, strict=False)
    except msgspec.ValidationError as error:
        logger.info("unexpected value in the alarm engine's response: %s", error)
    return read(msgspec.json.decode(body), kind)
