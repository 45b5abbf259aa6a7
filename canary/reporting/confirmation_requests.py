"""Receive a collector's requests to repeat a probe that failed for another canary (shell).

Repeating the probe from this zone confirms or contradicts the failure. The requests arrive by HTTP long polling, or
through :mod:`canary.reporting.jetstream`.
"""

import asyncio
import contextlib
import logging
import ssl
from collections.abc import Callable
from typing import Protocol

from canary.client.response import MalformedHttp
from canary.reporting.collector_link import CollectorLink, Dial, dial_directly
from fivenines_core.wire.confirmation import ConfirmationRequest, decode_confirmation_requests

logger = logging.getLogger("canary")

WAIT_SECONDS = 20.0
RESPONSE_TIMEOUT_SECONDS = 3.0
RETRY_SECONDS = 2.0
"""The delay before retrying a collector that does not respond or does not support confirmation requests."""

type RequestHandler = Callable[[ConfirmationRequest], None]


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
        self._url = url
        self._link = CollectorLink(url, token, dial or dial_directly(url, tls, RESPONSE_TIMEOUT_SECONDS))

    async def run(self, on_request: RequestHandler) -> None:
        """Poll until cancelled, reconnecting after errors."""
        while True:
            try:
                await self._listen(on_request)
            except (OSError, MalformedHttp, ValueError) as error:
                logger.debug("cannot fetch confirmation requests from %s: %r", self._url, error)
            await asyncio.sleep(RETRY_SECONDS)

    async def _listen(self, on_request: RequestHandler) -> None:
        await self._link.connect()
        with contextlib.closing(self._link):
            query = ""
            while True:
                response = await self._link.request(f"/v1/asks{query}", RESPONSE_TIMEOUT_SECONDS + WAIT_SECONDS)
                if response.status != 200:
                    raise ValueError(f"status {response.status}")
                page = decode_confirmation_requests(response.body)
                for request in page.asks:
                    on_request(request)
                query = f"?after={page.after}&wait={WAIT_SECONDS:g}"
