"""Send batches of results to one collector over a persistent HTTP connection (shell)."""

import logging
import ssl
from collections.abc import Callable

from canary.client.response import MalformedHttp, Response
from canary.reporting.backlog import BoundBatch
from canary.reporting.collector_link import CollectorLink, Dial, dial_directly
from canary.reporting.transport import SendResult
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.error_body import error_in

logger = logging.getLogger("canary")

CONNECT_TIMEOUT_SECONDS = 1.0
POST_TIMEOUT_SECONDS = 3.0
MIN_BYTES_PER_SECOND = 32_768
"""A large batch gets more time, or a backlog could never be sent over a slow link."""
BATCH_HEADERS = "Content-Type: application/json\r\nDurability: relaxed\r\n"
"""With relaxed durability, successes need not be synced before the response."""
REJECTION_STATUSES = frozenset({400, 413, 422})
NOT_STORED_ERRORS = frozenset({"busy", "unauthorized", "revoked", "wrong_location"})
"""Error codes that guarantee the batch was not stored. After ``storage_unavailable`` it may still have been."""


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
        self.name = without_secrets(url)
        self._link = CollectorLink(url, token, dial or dial_directly(url, tls, CONNECT_TIMEOUT_SECONDS))
        self._last_status = 200

    async def offer(self, bound: BoundBatch) -> SendResult:
        """POST the batch. If no connection can be opened, it is certainly not stored."""
        try:
            await self._link.connect()
        except OSError as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.NOT_TAKEN
        timeout_seconds = POST_TIMEOUT_SECONDS + len(bound.body) / MIN_BYTES_PER_SECOND
        try:
            response = await self._link.request("/v1/batches", timeout_seconds, bound.body, BATCH_HEADERS)
        except (OSError, MalformedHttp) as error:
            logger.debug("collector %s: %r", self.name, error)
            return SendResult.IN_DOUBT
        return self._interpret(response)

    async def probe(self) -> bool:
        """Return True if the collector's ``/ready`` responds with 200."""
        try:
            await self._link.connect()
            return (await self._link.request("/ready", POST_TIMEOUT_SECONDS)).status == 200
        except OSError, MalformedHttp:
            return False

    async def close(self) -> None:
        """Close the persistent connection."""
        self._link.close()

    def _interpret(self, response: Response) -> SendResult:
        previous, self._last_status = self._last_status, response.status
        if response.status == 200:
            return SendResult.TAKEN
        text = response.body.decode(errors="replace")
        if response.status != previous or response.status in REJECTION_STATUSES:  # one line for a whole outage
            logger.warning("collector %s answered %d: %.200s", self.name, response.status, text)
        if response.status in REJECTION_STATUSES:
            return SendResult.REFUSED
        return SendResult.NOT_TAKEN if error_in(text) in NOT_STORED_ERRORS else SendResult.IN_DOUBT
