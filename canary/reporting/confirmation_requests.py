"""Receive a collector's requests to repeat a probe that failed for another canary (shell).

Repeating the probe from this zone confirms or contradicts the failure. The requests arrive by HTTP long polling or over
NATS.
"""

import asyncio
import contextlib
import logging
import ssl
from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol
from urllib.parse import urlsplit

from canary.client.response import MalformedHttp, Response
from canary.config.transport import JetStreamConfig
from canary.reporting.dialing import Dial, dial_directly
from canary.reporting.http import bearer
from fivenines_core.io.nats_access import connect
from fivenines_core.wire.confirmation import SUBJECT, ConfirmationRequest, decode_confirmation_requests

if TYPE_CHECKING:
    from nats.aio.msg import Msg

logger = logging.getLogger("canary")

WAIT_SECONDS = 20.0
RESPONSE_TIMEOUT_SECONDS = 3.0
RETRY_SECONDS = 2.0
"""The delay before retrying a collector that does not respond or does not support confirmation requests."""

RequestHandler = Callable[[ConfirmationRequest], None]


class ConfirmationSource(Protocol):
    """A source of confirmation requests."""

    async def run(self, on_request: RequestHandler) -> None:
        """Pass each request to ``on_request`` until cancelled, retrying after any failure of the source."""
        ...


class HttpConfirmationSource:
    """Long-polls one collector on a dedicated connection. ``dial`` replaces the direct connection with ``tls``."""

    def __init__(
        self,
        url: str,
        token: Callable[[], str | None],
        tls: Callable[[], ssl.SSLContext] | None,
        dial: Dial | None = None,
    ) -> None:
        parts = urlsplit(url)
        self._url = url
        self._dial = dial or dial_directly(url, tls, RESPONSE_TIMEOUT_SECONDS)
        self._path = f"{parts.path.rstrip('/')}/v1/asks"
        self._token = token
        self._version_and_host = f" HTTP/1.1\r\nHost: {parts.netloc}\r\n"

    async def run(self, on_request: RequestHandler) -> None:
        """Poll until cancelled, reconnecting after errors."""
        while True:
            try:
                await self._listen(on_request)
            except (OSError, MalformedHttp, ValueError) as error:
                logger.debug("no asks of %s: %r", self._url, error)
            await asyncio.sleep(RETRY_SECONDS)

    async def _listen(self, on_request: RequestHandler) -> None:
        connection = await self._dial()
        try:
            after: int | None = None
            while True:
                query = "" if after is None else f"?after={after}&wait={WAIT_SECONDS:g}"
                async with asyncio.timeout(RESPONSE_TIMEOUT_SECONDS + WAIT_SECONDS):
                    response = await connection.request(
                        f"GET {self._path}{query}{self._version_and_host}{bearer(self._token())}\r\n".encode()
                    )
                after = self._dispatch(response, on_request)
        finally:
            connection.abort()

    @staticmethod
    def _dispatch(response: Response, on_request: RequestHandler) -> int:
        if response.status != 200:
            raise ValueError(f"status {response.status}")
        decoded = decode_confirmation_requests(response.body)
        for request in decoded.asks:
            on_request(request)
        return decoded.after


class JetStreamConfirmationSource:
    """Subscribes to the requests that collectors publish over core NATS, which does not store them."""

    def __init__(self, config: JetStreamConfig) -> None:
        self._config = config

    async def run(self, on_request: RequestHandler) -> None:
        """Subscribe until cancelled, reconnecting after a lost connection."""
        from nats.errors import Error  # noqa: PLC0415 - an extra

        while True:
            try:
                await self._listen(on_request)
            except (Error, OSError) as error:
                logger.debug("no asks of %s: %r", self._config.servers, error)
            await asyncio.sleep(RETRY_SECONDS)

    async def _listen(self, on_request: RequestHandler) -> None:
        closed = asyncio.Event()

        async def on_message(message: "Msg") -> None:
            with contextlib.suppress(ValueError):
                for request in decode_confirmation_requests(message.data).asks:
                    on_request(request)

        async def on_closed() -> None:
            closed.set()

        client = await connect(self._config, error_cb=_log_error, closed_cb=on_closed)
        try:
            await client.subscribe(SUBJECT, cb=on_message)
            await closed.wait()
        finally:
            await client.close()


async def _log_error(error: Exception) -> None:
    logger.debug("NATS: %r", error)
