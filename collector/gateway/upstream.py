"""The gateway's client of its collector: batches, readiness and confirmation requests (shell).

The response to a batch decides what the canary does with it, so each failure is mapped with care. ``busy`` means
"certainly not stored", after which the canary may send the results to another collector. ``collector_unavailable``
means "perhaps stored", after which it sends them only here. Only the collector's own verdict makes it drop them.
"""

import asyncio
import math
import ssl
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import msgspec
from aiohttp import web

from collector.gateway.quiet_log import QuietLog
from collector.ingest.batch import RejectionReason
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.secret_file import read_token
from fivenines_core.wire.confirmation import ConfirmationRequests, decode_confirmation_requests

RESPONSE_SECONDS = 10.0
READY_CACHE_SECONDS = 0.5
"""``/ready`` needs no token, so the collector is asked at most this often."""
CONFIRMATION_WAIT_SECONDS = 20.0
_VERDICTS = frozenset(reason.value for reason in RejectionReason)


@dataclass(frozen=True, slots=True)
class CollectorAddress:
    """The collector's URL, the file with its write token, and the TLS context for an https URL."""

    url: str
    token_file: Path | None = None
    tls: ssl.SSLContext | None = None


class _Reply(msgspec.Struct):
    status: str = ""
    error: str = ""


class Upstream:
    """Sends requests to the collector through ``session``."""

    def __init__(self, address: CollectorAddress, session: aiohttp.ClientSession) -> None:
        self._address, self._session = address, session
        self._log = QuietLog()
        self._ready, self._ready_until = False, -math.inf
        self._ready_lock = asyncio.Lock()

    async def forward_batch(self, body: bytes) -> web.Response:
        """Return the collector's verdict on a batch. Raises :class:`RequestRejected` with 503 if there is none."""
        try:
            status, text = await self._request("/v1/batches", RESPONSE_SECONDS, body)
        except aiohttp.ClientConnectorError as error:
            raise self._unavailable("busy", f"cannot be reached: {error}") from error
        except (aiohttp.ClientError, OSError) as error:
            raise self._unavailable("collector_unavailable", f"did not respond: {error!r}") from error
        reply = _decode_reply(text)
        if status == 401:
            raise self._unavailable("busy", "refuses the gateway's token; check collector.token_file")
        is_stored = status == 200 and reply.status in ("accepted", "duplicate")
        is_rejected = status != 200 and reply.error in _VERDICTS
        if is_stored or is_rejected:
            return web.Response(body=text, status=status, content_type="application/json")
        raise self._unavailable("collector_unavailable", f"responded with status {status}: {text[:100]!r}")

    def _unavailable(self, code: str, problem: str) -> RequestRejected:
        self._log.warning(code, f"the collector {self._address.url} {problem}")
        return RequestRejected(503, code, "the centre cannot store results now; its log has the cause")

    async def is_ready(self) -> bool:
        """Return True if the collector can store batches."""
        loop = asyncio.get_running_loop()
        async with self._ready_lock:
            if loop.time() >= self._ready_until:
                try:
                    self._ready = (await self._request("/ready", 2.0))[0] == 200
                except aiohttp.ClientError, OSError:
                    self._ready = False
                self._ready_until = loop.time() + READY_CACHE_SECONDS
            return self._ready

    async def confirmation_requests(self, after: int) -> ConfirmationRequests | None:
        """Wait for the collector's confirmation requests after that number; return None if the request fails."""
        path = f"/v1/asks?after={after}&wait={CONFIRMATION_WAIT_SECONDS:g}"
        try:
            status, text = await self._request(path, CONFIRMATION_WAIT_SECONDS + RESPONSE_SECONDS)
            return decode_confirmation_requests(text) if status == 200 else None
        except aiohttp.ClientError, OSError, ValueError:
            return None

    async def _request(self, path: str, seconds: float, body: bytes | None = None) -> tuple[int, bytes]:
        address, headers = self._address, {"Content-Type": "application/json", "Durability": "relaxed"}
        if address.token_file is not None:
            headers["Authorization"] = f"Bearer {read_token(address.token_file)}"
        async with (
            asyncio.timeout(seconds),
            self._session.request(
                "GET" if body is None else "POST",
                address.url + path,
                data=body,
                headers=headers,
                ssl=address.tls or True,
                allow_redirects=False,
            ) as response,
        ):
            return response.status, await response.read()


def _decode_reply(text: bytes) -> _Reply:
    try:
        return msgspec.json.decode(text, type=_Reply)
    except ValueError:
        return _Reply()
