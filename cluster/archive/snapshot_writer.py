"""Write periodic snapshots of a group's rows to the archive, and delete objects past their retention (shell)."""

import logging
from collections.abc import Callable

from cluster.archive import segment, snapshot
from cluster.archive.names import Inventory, expired, manifest_key, snapshot_key
from cluster.archive.reading import read_manifest, rebuild, take_inventory
from cluster.archive.reference import Until
from cluster.archive.segment import Place
from cluster.archive.snapshot import Snapshot
from cluster.archive.store import ObjectStore, names
from cluster.contract.messages import Row
from cluster.storage.worker import Worker

logger = logging.getLogger("cluster")

DAY_SECONDS = 86_400.0


class Snapshots:
    """Writes a snapshot after every ``every`` segments of the log.

    ``retention_days`` is how far back a restore must be possible, or None for no limit. ``wall`` returns UTC seconds.
    """

    def __init__(self, worker: Worker, *, every: int, retention_days: float | None, wall: Callable[[], float]) -> None:
        self._worker, self._every, self._retention_days, self._wall = worker, every, retention_days, wall

    async def after_segment(self, store: ObjectStore, group: str, sealed: int, last: int) -> None:
        """Write a snapshot if one is due, now that the leader has archived ``sealed`` segments, up to LSN ``last``."""
        if sealed % self._every:
            return
        reference = await rebuild(store, group, self._worker, Until(lsn=last))
        if reference.lsn == last:
            await self._write(store, reference.snapshot())
            logger.info("archived a snapshot of %s: %d rows at LSN %d", group, len(reference.rows), last)
        await self.expire(store, group)

    async def bridge(self, store: ObjectStore, place: Place, lsn: int, rows: tuple[Row, ...]) -> None:
        """Write a snapshot of the leader's live rows, so that archiving can continue after lost log entries."""
        await self._write(store, Snapshot(place=place, lsn=lsn, at=self._wall(), rows=rows))

    async def _write(self, store: ObjectStore, made: Snapshot) -> None:
        data = await self._worker.run(lambda: snapshot.encode(made))
        key = snapshot_key(made.place.group, made.lsn)
        if await store.put_if_absent(key, data):
            described = segment.encode_manifest(snapshot.manifest(made, data))
            await store.put_if_absent(manifest_key(key), described)

    async def expire(self, store: ObjectStore, group: str) -> int:
        """Delete the objects that no restore within the retention period needs, and return their number."""
        if self._retention_days is None:
            return 0
        horizon = self._wall() - self._retention_days * DAY_SECONDS
        found = await take_inventory(store, group)
        base = await self._last_snapshot_before(store, found, horizon)
        if base is None:
            return 0
        # A restore to the start of the retention period begins at the snapshot ``base``, so only older objects go.
        gone = expired(found, base, await names(store, f"{group}/"))
        for name in gone:
            await store.delete(name)
        return len(gone)

    async def _last_snapshot_before(self, store: ObjectStore, found: Inventory, horizon: float) -> int | None:
        """Return the LSN of the newest snapshot with no change after ``horizon`` (UTC seconds), if there is one."""
        for lsn in reversed(found.snapshots):
            manifest = await read_manifest(store, snapshot_key(found.group, lsn))
            if manifest is not None and (manifest.last_at or 0.0) <= horizon:
                return lsn
        return None
