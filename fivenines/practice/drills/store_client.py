"""A minimal DynamoDB client for drills: it never retries, and reports which replica responded and when (shell)."""

import json
import time
from dataclasses import dataclass
from typing import Any

import aiohttp

from canary.dynamodb.signature import Signer
from fivenines.practice.demo.signing import signed_headers
from fivenines_core.io.http_client import http_session, tcp_connector

TIMEOUT_SECONDS = 3.0
"""Longer than a router's own timeout. A request without a response by then has an unknown outcome."""


@dataclass(frozen=True, slots=True)
class StoreResponse:
    """The outcome of one request.

    ``status`` is 0 if no response arrived; ``sent`` then says whether the request may have reached the store.
    ``reason`` is a human-readable error message.
    """

    status: int
    sent: bool
    body: dict[str, Any]
    reason: str
    partition: str | None
    replica: str | None
    at: float
    """The time at which the request ended, in monotonic seconds."""

    @property
    def error(self) -> str:
        """The short name of the error, or ""."""
        return str(self.body.get("__type", "")).rpartition("#")[2]


class DrillStoreClient:
    """Sends signed requests to the routers' plain HTTP endpoints."""

    def __init__(self, session: aiohttp.ClientSession, access_key_id: str, secret: str, region: str) -> None:
        self._session = session
        self._signer = Signer(access_key_id, secret, region)

    async def request(self, url: str, operation: str, parameters: dict[str, Any]) -> StoreResponse:
        """Send one request to the router at ``http://address:port``. Network errors are returned, not raised."""
        body = json.dumps(parameters).encode()
        headers = signed_headers(self._signer, operation, body, host=url.removeprefix("http://"), at=time.time())
        try:
            async with self._session.post(url, data=body, headers=headers) as reply:
                content = await reply.json(content_type=None)
        except aiohttp.ClientConnectorError as error:
            return _no_response(error, sent=False)
        except (aiohttp.ClientError, TimeoutError, OSError, ValueError) as error:
            return _no_response(error, sent=True)
        response_body = content if isinstance(content, dict) else {}
        return StoreResponse(
            status=reply.status,
            sent=True,
            body=response_body,
            reason="" if reply.status == 200 else f"{reply.status} {response_body.get('message', '')}",
            partition=reply.headers.get("x-partition"),
            replica=reply.headers.get("x-replica"),
            at=time.monotonic(),
        )


def create_session() -> aiohttp.ClientSession:
    """Create an HTTP session for :class:`DrillStoreClient`."""
    timeout = aiohttp.ClientTimeout(total=TIMEOUT_SECONDS)
    return http_session(timeout=timeout, connector=tcp_connector(limit=0, keepalive_timeout=10.0))


def _no_response(error: Exception, *, sent: bool) -> StoreResponse:
    return StoreResponse(
        status=0,
        sent=sent,
        body={},
        reason=str(error) or type(error).__name__,
        partition=None,
        replica=None,
        at=time.monotonic(),
    )
