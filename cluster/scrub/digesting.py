"""A storage replica's part in a scrub: compute digests of its items, and return rows to the leader (shell).

The leader writes a *marker* to the log, so that all replicas digest the same state. A replica opens a snapshot of its
items in the event loop, exactly when it applies the marker. The node's worker reads that snapshot in pieces so small
that neither an fsync nor the event loop waits long. Only the newest digest of each group is kept.
"""

import asyncio
import logging
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

import apsw

from cluster.contract.messages import (
    DigestIs,
    Position,
    PrintsAre,
    Refused,
    Row,
    RowIs,
    WhatDigest,
    WhatPrints,
    WhatRow,
)
from cluster.contract.store import ErrorKind
from cluster.replica.group import HostedGroup
from cluster.replication.roles import Kept
from cluster.scrub.digest import Digester, before, bucket_of, print_of
from cluster.storage.group_commit import GroupCommit
from cluster.storage.snapshot_reader import SnapshotReader
from cluster.storage.table import ItemTable, TableDamaged

logger = logging.getLogger("cluster")

PIECE_BYTES = 32 * 1024
"""The size of one piece. It takes less than a millisecond, during which the event loop may have to wait."""
PAUSE_SECONDS = 0.002
"""The pause between two pieces."""
LOOK_SECONDS = 0.02
"""The polling interval while a request waits for a log entry to be applied."""
ANSWER_SECONDS = 0.5
"""If a digest is not finished this long before the request's deadline, the reply says so."""
ROW_ANSWER_SECONDS = 0.2
"""A lagging replica stops waiting to catch up this long before the deadline, so that its row arrives in time."""
PRINTS_BYTES = 256 * 1024
"""The size of the rows that are read for one page of fingerprints."""


@dataclass(slots=True)
class _Damage:
    """The worker's report to the event loop that the item table cannot be read."""

    reason: str


class _Reading:
    """A reader that the event loop may close while the worker uses it."""

    def __init__(self, reader: SnapshotReader) -> None:
        self._reader, self._lock, self._open = reader, threading.Lock(), True

    def rows(self, group: str, after: Position | None, size: int) -> tuple[tuple[Row, ...], Position | None] | _Damage:
        """Call :meth:`SnapshotReader.rows`. This runs in the worker."""
        with self._lock:
            if not self._open:
                return (), None
            try:
                return self._reader.rows(group, after, size)
            except TableDamaged as error:
                return _Damage(str(error))

    def close(self) -> None:
        """Close the reader, waiting at most for one piece to be read."""
        with self._lock:
            if self._open:
                self._open = False
                self._reader.close()


@dataclass(slots=True)
class _DigestJob:
    lsn: int
    reading: _Reading
    task: asyncio.Task[DigestIs | None]


class Digests:
    """One node's digests. It calls ``condemn`` if the item table is damaged, so that the node replaces it."""

    def __init__(
        self,
        node: str,
        *,
        items: ItemTable,
        log: GroupCommit,
        groups: Mapping[str, HostedGroup],
        condemn: Callable[[str], None],
    ) -> None:
        self._node, self._items, self._log, self._groups, self._condemn = node, items, log, groups, condemn
        self._newest: dict[str, _DigestJob] = {}
        self._readings: dict[_Reading, None] = {}
        """The open snapshots. The dict serves as an ordered set."""
        self._closed = False

    # --- digests --------------------------------------------------------------------------------------------------------

    def marked(self, group: str, lsn: int) -> None:
        """Start a digest of ``group``, whose log is applied exactly up to the marker at ``lsn``."""
        if self._closed:
            return
        old = self._newest.pop(group, None)
        if old is not None:
            old.task.cancel()
            self._release(old.reading)
        reading = self._open_snapshot()
        if reading is not None:
            task = asyncio.get_running_loop().create_task(self._compute(group, lsn, reading))
            self._newest[group] = _DigestJob(lsn, reading, task)

    def _open_snapshot(self) -> _Reading | None:
        try:
            reading = _Reading(self._items.snapshot_reader())
        except apsw.Error as error:
            logger.warning("%s: cannot read its items from disk: %s", self._node, error)
            return None
        except TableDamaged as error:
            self._condemn(str(error))
            return None
        self._readings[reading] = None
        return reading

    def _release(self, reading: _Reading) -> None:
        reading.close()
        self._readings.pop(reading, None)

    async def _compute(self, group: str, lsn: int, reading: _Reading) -> DigestIs | None:
        digester, after = Digester(), None
        try:
            while True:
                found = await self._log.in_worker(partial(_digest_piece, digester, reading, group, after))
                if isinstance(found, _Damage):
                    self._condemn(found.reason)
                    return None
                if found is None:
                    return digester.digest(lsn)
                after = found
                await asyncio.sleep(PAUSE_SECONDS)
        finally:
            self._release(reading)

    async def digest(self, question: WhatDigest, until: float) -> DigestIs | Refused:
        """Return the digest at the requested marker. ``until`` is the deadline, on the event loop's clock."""
        if not await self._wait_until_applied(question.group, question.lsn, until):
            return self._refused(question.group)
        # ``anew`` means that the leader reuses an old marker. Read the rows again: they may have been damaged since.
        if question.anew and self._items.applied(question.group) == question.lsn:
            self.marked(question.group, question.lsn)
        job = self._newest.get(question.group)
        if job is None or job.lsn != question.lsn:
            return Refused(ErrorKind.UNAVAILABLE, f"{self._node} has no digest of {question.group} at {question.lsn}")
        wait_seconds = max(0.0, until - ANSWER_SECONDS - asyncio.get_running_loop().time())
        await asyncio.wait([job.task], timeout=wait_seconds)
        if not job.task.done():
            return Refused(ErrorKind.TIMEOUT, "the digest is not finished yet")
        digest = None if job.task.cancelled() else job.task.result()
        return digest or Refused(ErrorKind.UNAVAILABLE, "the digest was given up")

    async def _wait_until_applied(self, group: str, lsn: int, until: float) -> bool:
        """Wait until ``group`` has applied ``lsn``. Return False on a timeout, or if its items are not on this node."""
        while self._holds(group):
            if self._items.applied(group) >= lsn:
                return True
            if asyncio.get_running_loop().time() > until:
                return False
            await asyncio.sleep(LOOK_SECONDS)
        return False

    def _holds(self, group: str) -> bool:
        hosted = self._groups.get(group)
        return hosted is not None and hosted.kept is Kept.ITEMS

    def _refused(self, group: str) -> Refused:
        return Refused(ErrorKind.UNAVAILABLE, f"{self._node} does not have the requested items of {group}")

    # --- rows -----------------------------------------------------------------------------------------------------------

    async def prints(self, question: WhatPrints) -> PrintsAre | Refused:
        """Return one page of the current fingerprints of the rows in a bucket, which is a range of key hashes."""
        reading = self._open_snapshot() if self._holds(question.group) and not self._closed else None
        if reading is None:
            return self._refused(question.group)
        try:
            after = question.after or before(question.bucket)
            found = await self._log.in_worker(partial(reading.rows, question.group, after, PRINTS_BYTES))
        finally:
            self._release(reading)
        if isinstance(found, _Damage):
            self._condemn(found.reason)
            return self._refused(question.group)
        rows, following = found
        # The read may have run on into later buckets, in which case this bucket has no more pages.
        inside = [row for row in rows if bucket_of(row.hash) == question.bucket]
        return PrintsAre(tuple(map(print_of, inside)), more=following is not None and len(inside) == len(rows))

    async def row(self, question: WhatRow, until: float) -> RowIs | Refused:
        """Return one row as it is stored, and the applied LSN, even if this replica does not catch up in time."""
        await self._wait_until_applied(question.group, question.at_least, until - ROW_ANSWER_SECONDS)
        if not self._holds(question.group):
            return self._refused(question.group)
        try:
            applied = self._items.applied(question.group)
            return RowIs(self._items.stored(question.group, question.place), applied)
        except TableDamaged as error:
            self._condemn(str(error))
            return self._refused(question.group)

    def close(self) -> None:
        """Cancel all digests, close their snapshots, and accept no more."""
        self._closed = True
        for job in self._newest.values():
            job.task.cancel()
        for reading in list(self._readings):
            self._release(reading)


def _digest_piece(
    digester: Digester, reading: _Reading, group: str, after: Position | None
) -> Position | _Damage | None:
    """Add the next piece to the digest. Return the position to continue after, or None at the end."""
    found = reading.rows(group, after, PIECE_BYTES)
    if isinstance(found, _Damage):
        return found
    rows, following = found
    digester.take(rows)
    return following
