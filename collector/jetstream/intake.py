"""Consume batches of results from NATS JetStream, as an alternative to receiving them over HTTP (shell).

A message is acknowledged only after its batch is durable in the ledger. The stream is a work queue, so the NATS server
deletes a message once it is acknowledged. The stream is divided into shards, and the server allows only one consumer
per shard, so no two collectors store the same batch. If a crash causes a batch to be redelivered, the ledger recognises
the duplicate by its sequence number.

This module needs the optional dependency ``nats``.
"""

import asyncio
import contextlib
import logging
import secrets
import time
from collections.abc import Callable
from pathlib import Path

import msgspec
lazy from nats.aio.client import Client
lazy from nats.aio.msg import Msg
lazy from nats.errors import Error
lazy from nats.errors import TimeoutError as Nothing
lazy from nats.js.api import (
    AckPolicy,
    ConsumerConfig,
    DeliverPolicy,
    DiscardPolicy,
    RetentionPolicy,
    StorageType,
    StreamConfig,
)
lazy from nats.js.client import JetStreamContext
lazy from nats.js.errors import NotFoundError

from collector.config.jetstream import JetStreamIntakeConfig
from collector.ingest.batch import LATE_SECONDS, Duplicate, RejectedError
from collector.ingest.metrics import Metrics
from collector.ingest.submission import WriteResult
from collector.jetstream.message import admit
from collector.ledger.writer import BusyError, LedgerWriter, StorageUnavailableError
from fivenines_core.io.durable_files import make_folder, replace_durably
from fivenines_core.io.nats_access import connect, require_packages
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import SUBJECT, ConfirmationRequests

logger = logging.getLogger("collector")

FETCH_MESSAGES = 64
FETCH_SECONDS = 2.0
ACK_WAIT_SECONDS = 30.0
RETRY_SECONDS = 1.0
DUPLICATE_WINDOW_SECONDS = 600.0
RECONNECT_SECONDS = 0.2
CONFIRMATIONS_QUEUED_MAX = 64


class JetStreamIntake:
    """Consumes each of this collector's shards in a task, and reconnects as needed.

    Raises ``ValueError`` without nats-py.
    """

    def __init__(
        self,
        config: JetStreamIntakeConfig,
        writer: LedgerWriter,
        metrics: Metrics,
        *,
        data_dir: Path,
        late_seconds: float = LATE_SECONDS,
        clock: Callable[[], float] = time.time,
    ) -> None:
        require_packages(config, "collector.jetstream")
        self._config = config
        self._writer = writer
        self._metrics = metrics
        self._late_seconds = late_seconds
        self._clock = clock
        self._consumer_name = f"ledger-{load_consumer_id(data_dir)}"
        self._last_warning = ""
        self._confirmations: asyncio.Queue[ConfirmationRequests] = asyncio.Queue(CONFIRMATIONS_QUEUED_MAX)

    def queue_confirmations(self, requests: ConfirmationRequests) -> None:
        """Queue confirmation requests for publishing to canaries; they are dropped while the server is unreachable."""
        with contextlib.suppress(asyncio.QueueFull):
            self._confirmations.put_nowait(requests)

    async def run(self) -> None:
        """Consume until cancelled.

        Each connection gets a new client, because nats-py would keep reusing an old token.
        """
        while True:
            client = await self._connect()
            try:
                async with asyncio.TaskGroup() as group:
                    publishing = group.create_task(self._publish_confirmations(client))
                    await asyncio.gather(*(self._consume(client, shard) for shard in self._config.mine))
                    publishing.cancel()
            finally:
                await client.close()

    async def _publish_confirmations(self, client: Client) -> None:
        while True:
            requests = await self._confirmations.get()
            if client.is_connected:
                try:
                    await client.publish(SUBJECT, msgspec.json.encode(requests))
                except (Error, OSError) as error:
                    logger.debug("cannot publish confirmation requests: %r", error)

    async def _connect(self) -> Client:
        """Connect, retrying until a server accepts the connection."""
        while True:
            try:
                return await connect(self._config, connect_timeout=2, error_cb=self._log_error)
            except OSError as error:
                self._warn_once(str(error))
                await asyncio.sleep(RECONNECT_SECONDS)

    async def _log_error(self, error: Exception) -> None:
        logger.debug("NATS: %r", error)

    def _warn_once(self, text: str) -> None:
        """Log a warning unless it repeats the previous one."""
        if text != self._last_warning:
            logger.warning("%s", text)
        self._last_warning = text

    async def _consume(self, client: Client, shard: int) -> None:
        """Consume one shard, retrying after errors, until the client is closed."""
        stream = client.jetstream()
        while not client.is_closed:
            try:
                await self._ensure_stream(stream)
                await self._fetch_all(stream, shard)
            except (Error, OSError) as error:
                self._warn_once(f"shard {shard} of {self._config.stream}: {error!r}")
                await asyncio.sleep(RETRY_SECONDS)

    async def _ensure_stream(self, stream: JetStreamContext) -> None:
        with contextlib.suppress(NotFoundError):
            await stream.stream_info(self._config.stream)
            return
        await stream.add_stream(
            StreamConfig(
                name=self._config.stream,
                subjects=["fivenines.batches.*"],
                retention=RetentionPolicy.WORK_QUEUE,
                storage=StorageType.FILE,
                discard=DiscardPolicy.NEW,
                max_bytes=self._config.max_bytes,
                num_replicas=self._config.replicas,
                duplicate_window=DUPLICATE_WINDOW_SECONDS,
            )
        )

    async def _fetch_all(self, stream: JetStreamContext, shard: int) -> None:
        """Fetch and ingest the shard's messages until an error occurs."""
        subscription = await stream.pull_subscribe(
            f"fivenines.batches.{shard}",
            durable=f"{self._consumer_name}-{shard}",
            stream=self._config.stream,
            config=ConsumerConfig(
                deliver_policy=DeliverPolicy.ALL,
                ack_policy=AckPolicy.EXPLICIT,
                ack_wait=ACK_WAIT_SECONDS,
                max_ack_pending=16 * FETCH_MESSAGES,
            ),
        )
        try:
            while True:
                try:
                    messages = await subscription.fetch(FETCH_MESSAGES, timeout=FETCH_SECONDS)
                except Nothing:
                    await subscription.consumer_info()  # raises when server, stream or consumer are gone
                    continue
                self._last_warning = ""
                await asyncio.gather(*map(self._ingest_message, messages))
        finally:
            with contextlib.suppress(Exception):
                await subscription.unsubscribe()

    async def _ingest_message(self, message: Msg) -> None:
        """Store one message's batch durably, then acknowledge the message."""
        try:
            admitted = admit(message.data, at=self._clock(), late_seconds=self._late_seconds)
        except RejectedError as rejection:
            logger.error("a message of the stream is not a batch and is dropped: %s", rejection)  # noqa: TRY400
            self._metrics.count_rejection(rejection.reason)
            await message.term()
            return
        try:
            result = await self._writer.submit(admitted.batch, size=len(message.data))
        except BusyError, StorageUnavailableError:
            await message.nak(RETRY_SECONDS)
            return
        if admitted.refused is not None and not isinstance(result, Duplicate):
            self._metrics.count_rejection(admitted.refused)
        else:
            self._count_result(admitted.batch, result)
        await message.ack()

    def _count_result(self, batch: Batch, result: WriteResult) -> None:
        if isinstance(result, RejectedError):
            logger.error("a batch of %s is lost: %s", batch.host, result)
            self._metrics.count_rejection(result.reason)
        else:
            self._metrics.count_batch(batch, result)


def load_consumer_id(data_dir: Path) -> str:
    """Return this ledger's random id, created on first use, so that no other ledger resumes its stream consumer."""
    path = data_dir / "identity"
    if not path.exists():
        make_folder(data_dir)
        replace_durably(path, [f"{secrets.token_hex(6)}\n".encode()])
    return path.read_text(encoding="ascii").strip()
