"""Push the collector's counts to one Prometheus remote-write receiver, retrying until they are accepted (shell).

:mod:`collector.export.batches` groups the entries into frames, each of which gives the running totals at one timestamp.
:mod:`collector.export.position` saves the progress: the last frame accepted (``told``) and the frames in flight
(``sending``).
"""

import asyncio
import base64
import contextlib
import logging
import math
import random
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import msgspec
lazy from pyarrow import compress  # 30 MB that few collectors need

from collector.config.remote_write import RemoteWriteConfig
from collector.export.batches import EntryArrival, Frame, SamplePacker, WriteBatch, plan_frames
from collector.export.message import HEADERS
from collector.export.metrics import RemoteWriteMetrics
from collector.export.position import PositionFile
from collector.export.retry import SendResult, classify_status, wait_seconds
from collector.ledger.running_totals import CELLS_MAX, ChangedKeys
from collector.ledger.writer import LedgerWriter
from collector.queries.ledger import LedgerReader
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session, proxy_of, read_start, tcp_connector
from fivenines_core.io.secret_file import read_secret, read_token
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.series import FeedEntry

logger = logging.getLogger("collector")

ENTRIES_MAX = 500
SAMPLES_MAX = 200_000
"""The approximate number of samples in one round, which bounds the memory used per receiver."""
SHUTDOWN_TIMEOUT_SECONDS = 1.0
"""The time allowed for sending staleness markers when the collector stops."""
WARN_INTERVAL_SECONDS = 60.0
"""The minimum time between log warnings about a failing receiver."""
_ERROR_BODY_BYTES_MAX = 300
"""The number of bytes of an error response that are read for the log."""


@dataclass(frozen=True, slots=True)
class ReceiverResponse:
    """A receiver's response. ``status`` is None if there was none, and ``detail`` then gives the reason."""

    status: int | None
    detail: str = ""
    retry_after: str | None = None


class RemoteWriteClient:
    """The HTTP client for one receiver. Credential files are read for each request, so tokens can be rotated."""

    def __init__(self, config: RemoteWriteConfig) -> None:
        self._config = config
        files = (config.ca_file, config.client_certificate_file, config.client_key_file)
        self._session = http_session(
            timeout=aiohttp.ClientTimeout(total=config.timeout_seconds),
            connector=tcp_connector(
                client_tls(*files) if config.url.startswith("https:") else None, limit=config.shards
            ),
            auto_decompress=False,
        )
        self._compress = compress

    async def close(self) -> None:
        """Close all connections."""
        await self._session.close()

    async def post(self, body: bytes) -> ReceiverResponse:
        """Send one request, without retrying. Raises ``OSError`` if a credentials file cannot be read."""
        headers = {"User-Agent": "fivenines", **self._config.headers, **HEADERS, **self._credentials()}
        compressed = self._compress(body, codec="snappy", asbytes=True)  # the block format, which remote write requires
        try:
            async with self._session.post(
                self._config.url,
                data=compressed,
                headers=headers,
                allow_redirects=False,
                proxy=proxy_of(self._config.url),
            ) as response:
                error_body = b"" if response.status < 300 else await read_start(response, _ERROR_BODY_BYTES_MAX)
                moved = (
                    f"moved to {response.headers['Location']}: change url. " if "Location" in response.headers else ""
                )
                detail = moved + error_body.decode("utf-8", "replace").strip()
                return ReceiverResponse(response.status, detail, response.headers.get("Retry-After"))
        except TimeoutError:
            return ReceiverResponse(None, "no answer in time")
        except (aiohttp.ClientError, OSError) as error:
            return ReceiverResponse(None, without_secrets(str(error)) or type(error).__name__)

    def _credentials(self) -> dict[str, str]:
        config = self._config
        if config.bearer_token_file is not None:
            return {"Authorization": f"Bearer {read_token(config.bearer_token_file)}"}
        if config.username is not None and config.password_file is not None:
            encoded = base64.b64encode(f"{config.username}:{read_secret(config.password_file)}".encode()).decode()
            return {"Authorization": f"Basic {encoded}"}
        return {}


class RemoteWriteSender:
    """Exports to one receiver. Its queue is the on-disk feed, kept for ``feed_retention_seconds`` across restarts."""

    def __init__(
        self,
        config: RemoteWriteConfig,
        *,
        folder: Path,
        ledger: str,
        reader: LedgerReader,
        writer: LedgerWriter,
        metrics: RemoteWriteMetrics,
        published_parts: tuple[str, ...],
        clock: Callable[[], float] = time.time,
    ) -> None:
        """Create the sender.

        ``ledger`` is the name of this collector's database. It is sent as the label ``collector``, so that two
        collectors never send the same series. ``published_parts`` are the tenants or routes that a status page or a
        report names, and which always get series of their own.
        """
        self._labels = {"collector": ledger, **config.labels}
        self._config, self._reader, self._writer, self._metrics, self._clock = config, reader, writer, metrics, clock
        self._published_parts = published_parts
        start = 0 if config.backfill else writer.status.newest
        self._position_file = PositionFile(folder / "remote_write" / f"{config.name}.db", start=start)
        self._packer = self._new_packer()
        self._is_resending = bool(self._position_file.position.sending)
        """True while the frames in flight are left over from before a restart or a failed round."""
        self._warned_at = 0.0
        metrics.init_receiver(config.name)
        metrics.behind.labels(config.name).set_function(self._entries_behind)

    async def run(self) -> None:
        """Push until cancelled."""
        client = RemoteWriteClient(self._config)
        try:
            while True:
                try:
                    has_more = await self._run_round(client)
                except Exception:
                    logger.exception("remote write to %s failed; it is tried again", self._config.name)
                    self._metrics.failures.labels(self._config.name).inc()
                    self._packer = self._new_packer()
                    self._is_resending = bool(self._position_file.position.sending)
                    has_more = False
                if not has_more:
                    await self._pause()
        finally:
            await self._send_stale_markers(client)
            await client.close()
            self._position_file.close()

    async def _send_stale_markers(self, client: RemoteWriteClient) -> None:
        """Mark all series as stale at shutdown, unless samples are still in flight. A restart resumes the series."""
        position = self._position_file.position
        if position.sending or not position.told.at_ms:
            return
        batches = self._packer.stale_markers(position.told.at_ms + 1)
        with contextlib.suppress(TimeoutError, OSError):
            async with asyncio.timeout(SHUTDOWN_TIMEOUT_SECONDS):
                await asyncio.gather(*(client.post(batch.body()) for batch in batches))

    def _new_packer(self) -> SamplePacker:
        config = self._config
        return SamplePacker(
            self._position_file.load_totals(CELLS_MAX),
            external=self._labels.items(),
            step_ms=round(config.step_seconds * 1000),
            samples_max=config.samples_per_request,
        )

    async def _pause(self) -> None:
        """Sleep until the current step ends, so that its entries are read only once."""
        step = self._config.step_seconds
        await asyncio.sleep(step - self._clock() % step + 0.02)

    async def _run_round(self, client: RemoteWriteClient) -> bool:
        """Read entries, plan frames, send them and record the progress. Return True if more entries are waiting."""
        entries, more = await self._read(self._position_file.position.told.cursor)
        position = self._position_file.position  # read after the feed, because skipping a gap changes the position
        frames = position.sending or self._plan(position.told, entries, more=more)
        # Frames that were in flight are sent again unchanged, which needs all their entries.
        while position.sending and entries and entries[-1].cursor < frames[-1].cursor:
            following, more = await self._read(entries[-1].cursor)
            entries += following
        # One step may have more entries than one read returns, as when canaries send their backlog. A frame needs all.
        next_frame_at = position.told.at_ms / 1000 + self._config.step_seconds
        while more and not frames and self._clock() >= next_frame_at:
            following, more = await self._read(entries[-1].cursor)
            entries += following
            frames = self._plan(position.told, entries, more=more)
        if not frames:
            return False
        batches, changed = await asyncio.to_thread(self._prepare, position.told, frames, entries)
        await self._send_all(client, batches)
        await asyncio.to_thread(self._position_file.mark_sent, frames[-1], self._packer.totals, changed)
        self._is_resending = False
        self._metrics.last_sent_timestamp.labels(self._config.name).set(frames[-1].at_ms / 1000)
        return more

    async def _read(self, after: int) -> tuple[list[FeedEntry], bool]:
        """Return the entries after a cursor, and True if more follow. Skip entries that the feed no longer holds."""
        newest, issued = self._writer.status.newest, self._writer.status.issued
        oldest, bodies = await self._reader.feed.read(after, ENTRIES_MAX)
        # A cursor beyond all that were issued is from another ledger. One before the oldest entry has expired.
        if after > issued or (oldest is not None and after < oldest - 1):
            await asyncio.to_thread(self._skip_gap, after, 0 if oldest is None else oldest - 1)
            return await self._read(self._position_file.position.told.cursor)
        entries = await asyncio.to_thread(lambda: [msgspec.json.decode(body, type=FeedEntry) for body in bodies])
        return entries, bool(entries) and entries[-1].cursor < newest

    def _skip_gap(self, after: int, cursor: int) -> None:
        """Count and skip entries that expired from the feed. The totals continue without them."""
        lost = max(0, cursor - after)
        logger.error("remote write to %s: %d feed entries expired before they were sent", self._config.name, lost)
        self._metrics.gaps.labels(self._config.name).inc()
        self._metrics.gap_entries.labels(self._config.name).inc(lost)
        self._position_file.skip_to(cursor)
        self._is_resending = False

    def _plan(self, last_sent: Frame, entries: list[FeedEntry], *, more: bool) -> tuple[Frame, ...]:
        arrivals = [EntryArrival(entry.cursor, math.ceil(entry.received_at * 1000)) for entry in entries]
        return plan_frames(
            last_sent,
            arrivals,
            now_ms=int(self._clock() * 1000),
            step_ms=round(self._config.step_seconds * 1000),
            more=more,
            # A cell (one set of labels) has up to 20 samples in a frame: 7 counters and 13 buckets.
            max_frames=max(1, SAMPLES_MAX // (20 * len(self._packer.totals.cells) + 1)),
        )

    def _prepare(
        self, last_sent: Frame, frames: tuple[Frame, ...], entries: list[FeedEntry]
    ) -> tuple[list[WriteBatch], ChangedKeys]:
        """Record the frames on disk before anything is sent, then pack them into batches."""
        if not self._position_file.position.sending:
            self._position_file.mark_sending(frames, self._published_parts)
        # Frames that are sent again must have the same values, so they use the published parts that were saved with
        # them. Otherwise a part that a reload has published would no longer add to the series `other`, which could then
        # be lower than the receiver has it already. Prometheus would take that for a reset, and count it all once more.
        self._packer.totals.set_published_parts(self._position_file.position.published_parts)
        return self._packer.pack(last_sent, frames, entries)

    async def _send_all(self, client: RemoteWriteClient, batches: list[WriteBatch]) -> None:
        """Send the batches, ``shards`` at a time. Each series is in only one batch, so the order does not matter."""
        semaphore = asyncio.Semaphore(self._config.shards)

        async def send_limited(batch: WriteBatch) -> None:
            async with semaphore:
                await self._send(client, batch)

        async with asyncio.TaskGroup() as group:
            for batch in batches:
                group.create_task(send_limited(batch))

    async def _send(self, client: RemoteWriteClient, batch: WriteBatch) -> None:
        """Send a batch until it is accepted or rejected. If it is rejected, send each timestamp separately."""
        if await self._post_with_retries(client, batch):
            return
        by_timestamp = batch.split_by_time()
        for single in by_timestamp:
            # A batch with only one timestamp has just been rejected as it is, and is not posted again.
            if len(by_timestamp) == 1 or not await self._post_with_retries(client, single):
                self._count_rejected(single)

    def _count_rejected(self, batch: WriteBatch) -> None:
        """Count rejected samples. Those that are sent again count as ``repeated``, since the receiver may have them."""
        result = "repeated" if self._is_resending else "refused"
        self._metrics.samples.labels(self._config.name, result).inc(batch.samples)

    async def _post_with_retries(self, client: RemoteWriteClient, batch: WriteBatch) -> bool:
        """Post until the receiver decides. Return True if the batch was accepted, False if permanently rejected."""
        body = batch.body()
        attempt = 0
        while True:
            reply = await client.post(body)
            result = classify_status(reply.status)
            self._metrics.requests.labels(self._config.name, result.value).inc()
            self._metrics.up.labels(self._config.name).set(int(result is not SendResult.AGAIN))
            if result is SendResult.SENT:
                self._metrics.samples.labels(self._config.name, "sent").inc(batch.samples)
                return True
            self._warn(reply, result)
            if result is SendResult.REFUSED:
                return False
            attempt += 1
            await asyncio.sleep(self._backoff_seconds(attempt, reply))

    def _backoff_seconds(self, attempt: int, reply: ReceiverResponse) -> float:
        return wait_seconds(
            attempt,
            first=self._config.first_wait_seconds,
            longest=self._config.longest_wait_seconds,
            jitter=random.random(),
            retry_after=reply.retry_after,
            at=self._clock(),
        )

    def _warn(self, reply: ReceiverResponse, result: SendResult) -> None:
        now = time.monotonic()
        if now - self._warned_at >= WARN_INTERVAL_SECONDS or not self._warned_at:
            self._warned_at = now
            logger.warning(
                "remote write to %s: %s %s: %s", self._config.name, result.value, reply.status or "", reply.detail
            )

    def _entries_behind(self) -> float:
        return float(max(0, self._writer.status.newest - self._position_file.position.told.cursor))
