"""Send batches of results to one collector over a persistent HTTP connection (shell)."""

import asyncio
import json
import logging
import ssl
from collections.abc import Callable
from time import monotonic
from urllib.parse import urlsplit

from canary.client.connection import HttpConnection
from canary.client.response import MalformedHttp, Response
from canary.reporting.backlog import BoundBatch
from canary.reporting.dialing import Dial, dial_directly
from canary.reporting.older_collectors import NEWER_FIELDS, refused_field, without_fields
from canary.reporting.transport import SendResult
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.codec import encode_batch

logger = logging.getLogger("canary")

CONNECT_TIMEOUT_SECONDS = 1.0
POST_TIMEOUT_SECONDS = 3.0
MIN_BYTES_PER_SECOND = 32_768
"""A large batch gets more time, or a backlog could never be sent over a slow link."""
REJECTION_STATUSES = frozenset({400, 413, 422})
NOT_STORED_ERRORS = frozenset({"busy", "unauthorized", "revoked", "wrong_location"})
"""Error codes that guarantee the batch was not stored. After ``storage_unavailable`` it may still have been."""
OLD_COLLECTOR_SECONDS = 300.0
"""How long batches are sent without a field after a collector of an older version has refused it."""


class HttpTransport:
    """The HTTP transport to one collector. ``name`` is its URL.

    ``tls`` is used for https URLs. ``token`` and ``tls`` are called on each use, because their files may change.
    ``dial`` replaces the direct connection with ``tls``.
    """

    def __init__(
        self,
        url: str,
        token: Callable[[], str | None],
        tls: Callable[[], ssl.SSLContext] | None = None,
        dial: Dial | None = None,
    ) -> None:
        parts = urlsplit(url)
        self.name = without_secrets(url)
        self._dial = dial or dial_directly(url, tls, CONNECT_TIMEOUT_SECONDS)
        self._token = token
        path = parts.path.rstrip("/")
        self._post_head = (
            f"POST {path}/v1/batches HTTP/1.1\r\nHost: {parts.netloc}\r\nContent-Type: application/json\r\n"
            "Durability: relaxed\r\n"  # successes need not be synced before the response
        )
        self._ready_head = f"GET {path}/ready HTTP/1.1\r\nHost: {parts.netloc}\r\n"
        self._connection: HttpConnection | None = None
        self._refused_at: dict[str, float] = {}
        self._last_status = 200

    async def offer(self, bound: BoundBatch) -> SendResult:
        """POST the batch. If no connection can be opened, it is certainly not stored."""
        try:
            connection = await self._ensure_connection()
        except OSError as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.NOT_TAKEN
        omitted = [name for name, at in self._refused_at.items() if monotonic() - at < OLD_COLLECTOR_SECONDS]
        body = encode_batch(without_fields(bound.batch, omitted)) if omitted else bound.body
        request = f"{self._post_head}{bearer(self._token())}Content-Length: {len(body)}\r\n\r\n".encode() + body
        try:
            async with asyncio.timeout(POST_TIMEOUT_SECONDS + len(body) / MIN_BYTES_PER_SECOND):
                response = await self._send(connection, request)
        except (OSError, MalformedHttp) as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.IN_DOUBT
        refused = refused_field(response.body) if response.status == 400 else None
        if refused is not None and refused not in omitted:
            logger.warning("collector %s is too old to store %s; upgrade it", self.name, NEWER_FIELDS[refused])
            self._refused_at[refused] = monotonic()
            return await self.offer(bound)
        return self._interpret(response)

    async def probe(self) -> bool:
        """Return True if the collector's ``/ready`` responds with 200."""
        try:
            connection = await self._ensure_connection()
            async with asyncio.timeout(POST_TIMEOUT_SECONDS):
                request = f"{self._ready_head}{bearer(self._token())}\r\n".encode()
                return (await self._send(connection, request)).status == 200
        except (OSError, MalformedHttp):
            return False

    async def close(self) -> None:
        """Close the persistent connection."""
        self._abort()

    def _interpret(self, response: Response) -> SendResult:
        previous, self._last_status = self._last_status, response.status
        if response.status == 200:
            return SendResult.TAKEN
        text = response.body.decode(errors="replace")
        if response.status != previous or response.status in REJECTION_STATUSES:  # one line for a whole outage
            logger.warning("collector %s answered %d: %.200s", self.name, response.status, text)
        if response.status in REJECTION_STATUSES:
            return SendResult.REFUSED
        return SendResult.NOT_TAKEN if _error_code(text) in NOT_STORED_ERRORS else SendResult.IN_DOUBT

    async def _ensure_connection(self) -> HttpConnection:
        """Return the open connection, or a new one. Raises OSError."""
        if self._connection is not None and self._connection.usable:
            return self._connection
        self._abort()
        self._connection = await self._dial()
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


def bearer(token: str | None) -> str:
    """Return the ``Authorization`` header line, or an empty string without a token."""
    return f"Authorization: Bearer {token}\r\n" if token else ""


def _error_code(text: str) -> str:
    try:
        document = json.loads(text)
    except ValueError:
        return ""
    return str(document.get("error", "")) if isinstance(document, dict) else ""
