"""Publish batches of results to NATS JetStream, which acknowledges them once they are stored (shell).

The message id is the batch's identity, so the server drops a resent batch within its deduplication window, and the
collector drops it after that. Requests to confirm a failure arrive over NATS too. Requires the ``nats`` extra.
"""

import asyncio
import contextlib
import logging
import zlib

lazy from nats.aio.client import Client
lazy from nats.aio.msg import Msg
lazy from nats.errors import ConnectionClosedError, Error, MaxPayloadError, NoRespondersError
lazy from nats.js.client import JetStreamContext
lazy from nats.js.errors import APIError, NoStreamResponseError

from canary.config.transport import JetStreamConfig
from canary.reporting.backlog import BoundBatch
from canary.reporting.confirmation_requests import RETRY_SECONDS, RequestHandler
from canary.reporting.transport import SendResult
from fivenines_core.io.nats_access import connect, require_packages
from fivenines_core.wire.confirmation import SUBJECT, decode_confirmation_requests

logger = logging.getLogger("canary")

CONNECT_TIMEOUT_SECONDS = 1.0
ACK_TIMEOUT_SECONDS = 3.0


def subject_of(host: str, shards: int) -> str:
    """Return the subject for a host's batches. It is fixed, so that one collector sees the host's entire sequence."""
    return f"fivenines.batches.{zlib.crc32(host.encode()) % shards}"


class JetStreamTransport:
    """Sends batches to JetStream. It connects on first use, and again after a lost connection."""

    def __init__(self, config: JetStreamConfig) -> None:
        require_packages(config, "canary.jetstream")
        self.name = f"jetstream:{config.stream}"
        self._config = config
        self._client: Client | None = None
        self._stream: JetStreamContext | None = None

    async def offer(self, bound: BoundBatch) -> SendResult:
        """Publish the batch and wait for the server's acknowledgement."""
        batch, body = bound.batch, bound.body
        try:
            stream = await self._ensure_connection()
        except (Error, OSError) as error:
            logger.debug("%s: %r", self.name, error)
            return SendResult.NOT_TAKEN
        identity = {"Nats-Msg-Id": f"{batch.host}/{batch.boot}/{batch.sequence}"}
        subject = subject_of(batch.host, self._config.shards)
        try:
            await stream.publish(subject, body, timeout=ACK_TIMEOUT_SECONDS, headers=identity)
        except MaxPayloadError:
            logger.exception("%s: the server's max_payload is below %d bytes", self.name, len(body))
            return SendResult.REFUSED
        except (NoStreamResponseError, NoRespondersError, APIError) as error:
            logger.warning("%s did not accept the batch: %r (has a collector created the stream?)", self.name, error)
            return SendResult.NOT_TAKEN
        except (Error, OSError) as error:
            logger.debug("%s: %r", self.name, error)
            return SendResult.IN_DOUBT
        return SendResult.TAKEN

    async def probe(self) -> bool:
        """Return True if a server can be reached."""
        try:
            await self._ensure_connection()
        except Error, OSError:
            return False
        return True

    async def close(self) -> None:
        """Close the connection."""
        if self._client is not None:
            await self._client.close()
            self._client = None

    async def _ensure_connection(self) -> JetStreamContext:
        """Return the JetStream context. Raise if disconnected, so that no batch is left in the client's own buffer."""
        if self._client is None or self._client.is_closed:
            async with asyncio.timeout(2 * CONNECT_TIMEOUT_SECONDS * len(self._config.servers)):
                self._client = await connect(
                    self._config, connect_timeout=CONNECT_TIMEOUT_SECONDS, error_cb=self._log_error
                )
            self._stream = self._client.jetstream()
        if not self._client.is_connected or self._stream is None:
            raise ConnectionClosedError
        return self._stream

    async def _log_error(self, error: Exception) -> None:
        logger.debug("%s: %r", self.name, error)


class JetStreamConfirmationSource:
    """Subscribes to the requests that collectors publish over core NATS, which does not store them."""

    def __init__(self, config: JetStreamConfig) -> None:
        self._config = config

    async def run(self, on_request: RequestHandler) -> None:
        """Subscribe until cancelled, reconnecting after a lost connection."""
        while True:
            try:
                await self._listen(on_request)
            except (Error, OSError) as error:
                logger.debug("cannot fetch confirmation requests from %s: %r", self._config.servers, error)
            await asyncio.sleep(RETRY_SECONDS)

    async def _listen(self, on_request: RequestHandler) -> None:
        closed = asyncio.Event()

        async def on_message(message: Msg) -> None:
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
