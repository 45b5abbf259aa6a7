"""Send batches of results to one collector over a persistent HTTP connection (shell)."""

import asyncio
import json
import logging
import math
import ssl
from collections.abc import Callable
from dataclasses import replace
from time import monotonic
from urllib.parse import urlsplit

import msgspec

from canary.client.connection import HttpConnection, open_http, open_tcp
from canary.client.response import MalformedHttp, Response
from canary.reporting.backlog import BoundBatch
from canary.reporting.transport import SendResult
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.codec import Batch, encode_batch

logger = logging.getLogger("canary")

CONNECT_TIMEOUT_SECONDS = 1.0
POST_TIMEOUT_SECONDS = 3.0
REJECTION_STATUSES = frozenset({400, 413, 422})
NOT_STORED_ERRORS = frozenset({"busy", "unauthorized"})
"""Error codes that guarantee the batch was not stored. After ``storage_unavailable`` it may still have been."""
OLD_COLLECTOR_SECONDS = 300.0
"""How long failures are sent without their attributes after a collector of an older version has refused those."""


class HttpTransport:
    """The HTTP transport to one collector. ``name`` is its URL.

    ``tls`` is used for https URLs. ``token`` and ``tls`` are called on each use, because their files may change.
    """

    def __init__(
        self, url: str, token: Callable[[], str | None], tls: Callable[[], ssl.SSLContext] | None = None
    ) -> None:
        parts = urlsplit(url)
        self.name = without_secrets(url)
        self._host = parts.hostname or "127.0.0.1"
        self._port = parts.port or (443 if parts.scheme == "https" else 80)
        self._tls = tls if parts.scheme == "https" else None
        self._token = token
        path = parts.path.rstrip("/")
        self._post_head = (
            f"POST {path}/v1/batches HTTP/1.1\r\nHost: {parts.netloc}\r\nContent-Type: application/json\r\n"
        )
        self._ready_request = f"GET {path}/ready HTTP/1.1\r\nHost: {parts.netloc}\r\n\r\n".encode()
        self._connection: HttpConnection | None = None
        self._attributes_refused_at = -math.inf

    async def offer(self, bound: BoundBatch) -> SendResult:
        """POST the batch. If no connection can be opened, it is certainly not stored."""
        try:
            connection = await self._ensure_connection()
        except OSError as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.NOT_TAKEN
        body = bound.body if self._accepts_attributes else encode_batch(_without_attributes(bound.batch))
        request = f"{self._post_head}{bearer(self._token())}Content-Length: {len(body)}\r\n\r\n".encode() + body
        try:
            async with asyncio.timeout(POST_TIMEOUT_SECONDS):
                response = await self._send(connection, request)
        except (OSError, MalformedHttp) as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.IN_DOUBT
        if self._accepts_attributes and response.status == 400 and b"unknown field `attributes`" in response.body:
            logger.warning("collector %s is too old to store response excerpts; upgrade it", self.name)
            self._attributes_refused_at = monotonic()
            return await self.offer(bound)
        return self._interpret(response)

    @property
    def _accepts_attributes(self) -> bool:
        return monotonic() - self._attributes_refused_at >= OLD_COLLECTOR_SECONDS

    async def probe(self) -> bool:
        """Return True if the collector's ``/ready`` responds with 200."""
        try:
            connection = await self._ensure_connection()
            async with asyncio.timeout(POST_TIMEOUT_SECONDS):
                return (await self._send(connection, self._ready_request)).status == 200
        except (OSError, MalformedHttp):
            return False

    async def close(self) -> None:
        """Close the persistent connection."""
        self._abort()

    def _interpret(self, response: Response) -> SendResult:
        if response.status == 200:
            return SendResult.TAKEN
        text = response.body.decode(errors="replace")
        logger.warning("collector %s answered %d: %.200s", self.name, response.status, text)
        if response.status in REJECTION_STATUSES:
            return SendResult.REFUSED
        return SendResult.NOT_TAKEN if _error_code(text) in NOT_STORED_ERRORS else SendResult.IN_DOUBT

    async def _ensure_connection(self) -> HttpConnection:
        """Return the open connection, or a new one. Raises OSError."""
        if self._connection is not None and self._connection.usable:
            return self._connection
        self._abort()
        async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
            loop = asyncio.get_running_loop()
            addresses = await loop.getaddrinfo(self._host, self._port, type=1)
            sock = await open_tcp(loop, str(addresses[0][4][0]), self._port)
            self._connection = await open_http(loop, sock, None if self._tls is None else self._tls(), self._host)
        return self._connection

    async def _send(self, connection: HttpConnection, request: bytes) -> Response:
        try:
            return await connection.request(request)
        except BaseException:
            self._abort()
            raise

    def _abort(self) -> None:
        if self._connection is not None:
            self._connection.abort()
            self._connection = None


def _without_attributes(batch: Batch) -> Batch:
    readings = tuple(
        replace(reading, failures=tuple(replace(failure, attributes=None) for failure in reading.failures))
        for reading in batch.readings
    )
    return msgspec.structs.replace(batch, readings=readings)


def bearer(token: str | None) -> str:
    """Return the ``Authorization`` header line, or an empty string without a token."""
    return f"Authorization: Bearer {token}\r\n" if token else ""


def _error_code(text: str) -> str:
    try:
        document = json.loads(text)
    except ValueError:
        return ""
    return str(document.get("error", "")) if isinstance(document, dict) else ""
