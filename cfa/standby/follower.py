"""Replicate the active alarm engine's database to the standby by polling its ``/v1/changes`` endpoint (shell).

``position`` says how far this copy has got: ``source`` is the id of the database that it follows, or "" if it follows
none, and ``seq`` is the last change applied. In a response, ``store`` is the id of the peer's database, and each row
begins with its change's number. The *epoch* grows whenever another engine becomes the active one.
"""

import asyncio
import logging
import time
from collections.abc import Callable

import aiohttp
import msgspec

from cfa.config.destinations import Pair
from cfa.state.database import EngineDatabase
from cfa.state.replica_rows import Changes, ReplicaPosition, Row
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session, read_within
from fivenines_core.io.secret_file import bearer_header

logger = logging.getLogger("cfa.pair.follower")

WAIT_SECONDS = 1.0
"""How long the peer may hold a request open while it has no changes."""
CONNECT_TIMEOUT_SECONDS = 1.0
RESPONSE_TIMEOUT_SECONDS = 5.0
"""The time that a request may take on top of that wait."""
PAUSE_AFTER_ERROR_SECONDS = 0.3
PAUSE_AFTER_NOTHING_NEWER_SECONDS = 0.2
MAX_RESPONSE_BYTES = 64 * 1024 * 1024
MAX_COPY_BYTES = 1024 * 1024 * 1024
ESTIMATED_ROW_BYTES = 1024


class ReplicationClient:
    """The standby's replication client. A full copy is applied atomically, so a partial one is never used."""

    def __init__(
        self, pair: Pair, database: EngineDatabase, *, monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self._pair = pair
        self._database = database
        self._monotonic = monotonic
        tls = client_tls(pair.ca_file) if pair.ca_file else None
        self._session = http_session(tls)
        self._started_at = monotonic()
        self.synced_at: float | None = None
        """Monotonic time at which the peer last responded and had nothing newer left to send."""
        self.is_peer_active = False
        """Whether the peer was the active engine at that time."""
        self.problem: str | None = None

    def ready_to_lead(self, timeout_seconds: float) -> bool:
        """Return whether this engine has synced with its peer, or has waited long enough for it."""
        return self.synced_at is not None or self._monotonic() - self._started_at > timeout_seconds

    @property
    def lag_seconds(self) -> float | None:
        """Seconds since the last complete sync; None before the first."""
        return None if self.synced_at is None else self._monotonic() - self.synced_at

    async def run(self) -> None:
        """Replicate until cancelled, retrying after errors."""
        while True:
            try:
                await self.sync()
                self.problem = None
            except (TimeoutError, aiohttp.ClientError, OSError, msgspec.DecodeError, ValueError) as error:
                if self.problem is None:
                    logger.warning("cannot copy the other alarm engine's state: %s", error)
                self.problem = str(error) or type(error).__name__
                await asyncio.sleep(PAUSE_AFTER_ERROR_SECONDS)

    async def sync(self) -> None:
        """Fetch and apply the new changes, or a full copy if the peer's database is not the one replicated so far."""
        position = await self._database.run(self._database.position)
        if position.source:
            changes = await self._fetch_changes(position.seq, wait=WAIT_SECONDS)
        else:
            changes = await self._fetch_changes(0, wait=0.0)
        # Both engines may be standbys, as after a start. Within one epoch, only the active one's data is taken.
        is_newer = changes.epoch > position.epoch or (changes.active and changes.epoch == position.epoch)
        if not is_newer:
            # This counts as synced too: the peer has nothing that this copy needs before it may lead.
            await asyncio.sleep(PAUSE_AFTER_NOTHING_NEWER_SECONDS)
        elif changes.store == position.source and position.seq >= changes.pruned:
            # It is the same database, and its log still has every deletion that this copy lacks.
            await self._fetch_and_apply(changes, full_copy=False)
        else:
            # A full copy starts at change 0. If no database was followed so far, ``changes`` starts there already.
            logger.info("copying the other alarm engine's state")
            if position.source:
                changes = await self._fetch_more(changes, after=0)
            await self._fetch_and_apply(changes, full_copy=True)
        self.synced_at = self._monotonic()
        self.is_peer_active = changes.active

    async def _fetch_and_apply(self, changes: Changes, *, full_copy: bool) -> None:
        """Fetch all remaining changes, then apply them in one transaction.

        Applying only some could store a snapshot without the notifications that were committed with it.
        """
        rows = list(changes.rows)
        size = 0
        while changes.rows and _last_number(changes.rows) < changes.newest:
            changes = await self._fetch_more(changes, after=_last_number(changes.rows))
            rows += changes.rows
            size += ESTIMATED_ROW_BYTES * len(changes.rows)
            if size > MAX_COPY_BYTES:
                raise ValueError("the other alarm engine's state is too large")
        if rows or full_copy:
            last_applied = _last_number(rows) if rows else changes.newest
            position = ReplicaPosition(source=changes.store, seq=last_applied, epoch=changes.epoch)
            await self._database.run(
                self._database.apply_changes, rows, position, full_copy=full_copy, version=changes.version
            )

    async def _fetch_more(self, earlier: Changes, *, after: int) -> Changes:
        """Fetch another batch from the database that ``earlier`` came from. Raises ValueError if that is gone."""
        changes = await self._fetch_changes(after, wait=0.0)
        if changes.store != earlier.store:
            raise ValueError("the other alarm engine's database was replaced while it was being copied")
        return changes

    async def _fetch_changes(self, after: int, *, wait: float) -> Changes:
        url = f"{self._pair.peer.rstrip('/')}/v1/changes"
        query = {"after": str(after), "wait": f"{wait:g}", "name": self._pair.name}
        timeout = aiohttp.ClientTimeout(total=wait + RESPONSE_TIMEOUT_SECONDS, connect=CONNECT_TIMEOUT_SECONDS)
        headers = bearer_header(self._pair.token_file)
        async with self._session.get(
            url, params=query, headers=headers, timeout=timeout, allow_redirects=False
        ) as response:
            body = await read_within(response, MAX_RESPONSE_BYTES)
            if body is None:
                raise ValueError("the other alarm engine's answer is too large")
            if response.status != 200:
                raise ValueError(f"HTTP {response.status} {body[:100].decode(errors='replace')}")
            return msgspec.msgpack.decode(body, type=Changes)

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._session.close()


def _last_number(rows: list[Row]) -> int:
    """Return the sequence number of the last of these changes."""
    number, *_ = rows[-1]
    return number
