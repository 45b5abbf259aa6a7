"""Background task that moves the ledger's older counts from SQLite into the Parquet history (shell).

It exports each finished hour, writes roll-ups for each finished day, deletes exported rows from SQLite, deletes expired
files and updates the history's index. An interval that is corrected after its export is exported again.

A *manifest* lists the files of one hour or day. It is written to the history first, and then *recorded* in the ledger.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable
from functools import partial

from collector.config import CollectorConfig
from collector.history import bookkeeping, layout
from collector.history.arrow import DimensionCodes
from collector.history.index import HistoryIndex
from collector.history.manifest import Manifest, ManifestError, decode
from collector.history.reading import History
from collector.history.storage import open_storage
from collector.history.writing import HistoryWriter
from collector.ingest.metrics import Metrics
from collector.ledger.columns import Table
from collector.ledger.file import HistoryUnavailable, database_path, read_ledger_name, read_series
from collector.ledger.ledger import Ledger
from collector.ledger.retention_clock import RetentionClock
from collector.ledger.writer import LedgerWriter, StorageUnavailableError
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Series

logger = logging.getLogger("collector.history")

ROUND_SECONDS, BETWEEN_SECONDS = 5.0, 0.05
"""The usual pause between rounds, and the short one after a round that exported, deleted or indexed something."""
GATHER_SECONDS = 600.0
"""Late versions of an hour wait this long, so that several are exported together."""
ROWS_PER_ROUND = 24
"""The number of sealed (finalised) ledger rows deleted or restored at a time; each is up to a few megabytes."""
REMOVED_AT_ONCE = 24
"""The number of expired manifests whose files are deleted in one round."""


def open_history(
    config: CollectorConfig, index: HistoryIndex | None = None, *, span: tuple[int, int] | None = None
) -> History | None:
    """Open the configured history, or return None if it is disabled. Raises ValueError for an invalid address."""
    if not config.history.enabled:
        return None
    url = config.history.url or str(config.data_dir / "history")
    storage = open_storage(url, endpoint_url=config.history.endpoint_url, region=config.history.region)
    return History(storage, index, span=span)


class HistoryMaintainer:
    """Maintains the history in small steps, one per round, so that a backlog does not hold up other writes.

    Failed storage operations are retried.
    """

    def __init__(
        self,
        config: CollectorConfig,
        history: History,
        writer: LedgerWriter,
        metrics: Metrics,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._config = config
        self._clock = clock
        self._history = history
        self._writer = writer
        self._metrics = metrics
        self._history_writer = HistoryWriter(history.storage)
        self._dimensions = DimensionCodes()
        self._retention_clock = RetentionClock(writer.status.received_at)
        self._has_adopted_manifests = False
        self._database: sqlite3.Connection | None = None
        self._problem = ""

    async def run(self) -> None:
        """Run rounds until cancelled."""
        while True:
            done = False
            try:
                done = await self.run_round(self._retention_clock.now(self._clock(), time.monotonic()))
            except StorageUnavailableError:
                pass  # the writer has logged it
            except Exception:
                logger.exception("writing the history failed; batches are still accepted")
            await asyncio.sleep(BETWEEN_SECONDS if done else ROUND_SECONDS)

    async def run_round(self, at: float) -> bool:
        """Run one round and return whether it exported, deleted or indexed anything.

        A round that only restores intervals to SQLite returns False. An unavailable history is logged, not raised.
        """
        try:
            done = await self._run_next_step(at)
        except (HistoryUnavailable, ManifestError) as error:
            self._metrics.history_problems.inc()
            if str(error) != self._problem:
                logger.error("writing the history is postponed: %s", error)  # noqa: TRY400 (a full disk is no fault of the program)
            self._problem = str(error)
            return False
        self._problem = ""
        return done

    async def _run_next_step(self, at: float) -> bool:
        if not self._has_adopted_manifests:
            await self._finish_interrupted_removals(at)
            await self._adopt_unrecorded_manifests()
        await self._restore_needed_versions(at)
        manifest = await asyncio.to_thread(self._write_next, at)
        if manifest is not None:
            await self._record(manifest)
            self._metrics.history_files.labels("hour" if manifest.seconds == HOUR_SECONDS else "day").inc()
            return True
        return await self._remove_expired(at) or await self._delete_local_copies(at) or await self._index_next()

    async def _in_transaction[T](self, work: Callable[[sqlite3.Connection], T]) -> T:
        def run(ledger: Ledger) -> T:
            with ledger.transaction() as database:
                return work(database)

        return await self._writer.work(run)

    async def _index_next(self) -> bool:
        name = await self._in_transaction(read_ledger_name)
        return await asyncio.to_thread(self._history.index_next, name)

    async def close(self) -> None:
        """Close the read connection to the ledger."""
        if self._database is not None:
            await asyncio.to_thread(self._database.close)

    async def _adopt_unrecorded_manifests(self) -> None:
        """Record the manifests that were written to the history, but not noted in the ledger, before a crash."""
        await asyncio.to_thread(self._history.refresh)
        recorded_digests = await self._in_transaction(bookkeeping.read_manifest_digests)
        name = await self._in_transaction(read_ledger_name)
        own = (manifest for manifest in self._history.catalog.manifests.values() if manifest.ledger == name)
        unrecorded = [manifest for manifest in own if manifest.path not in recorded_digests]
        for manifest in sorted(unrecorded, key=lambda entry: entry.serial):
            await self._record(manifest)
        self._has_adopted_manifests = True
        logger.info("the history has %d manifests", len(self._history.catalog.manifests))

    async def _record(self, manifest: Manifest) -> None:
        self._history.add(manifest)
        work = partial(bookkeeping.record_manifest, path=manifest.path, manifest=manifest)
        await self._in_transaction(work)

    def _unexported_until(self, at: float) -> float:
        """Return a time such that only the hours that begin after it are exported.

        Earlier counts have expired, or are the demo's sample, which stays local because a history may be shared.
        """
        return max(at - self._config.interval_retention_seconds, self._config.sample_until or 0)

    def _write_next(self, at: float) -> Manifest | None:
        """Write the next due hour or, if there is none, the next due day's roll-ups. Runs on a worker thread."""
        database = self._get_read_connection()
        position = bookkeeping.next_chain_position(database)
        hour = bookkeeping.find_hour_to_export(
            database,
            at,
            seal_after=self._config.seal_after_seconds + INTERVAL_SECONDS,
            gather=GATHER_SECONDS,
            oldest=self._unexported_until(at),
        )
        catalog = self._history.catalog
        if hour is not None:
            self._dimensions.add_series(series for _, series in read_series(database, after=len(self._dimensions)))
            sealed = bookkeeping.read_unexported(database, hour, self._config.kept_share)
            number = catalog.next_number(position.ledger, hour, HOUR_SECONDS)
            manifest = self._history_writer.write_hour(position, hour, number, sealed, self._dimensions, at=at)
            logger.info("hour %d is in the history: %d versions, file %d", hour, len(sealed), number)
            return manifest
        day = next((day for day in catalog.days(position.ledger) if catalog.day_is_due(position.ledger, day)), None)
        if day is None:
            return None
        rollups = self._history.build_day_rollups(position.ledger, day)
        number = catalog.next_number(position.ledger, day, DAY_SECONDS)
        return self._history_writer.write_day(
            position, day, number, catalog.newest_of_day(position.ledger, day), rollups, at=at
        )

    def _get_read_connection(self) -> sqlite3.Connection:
        if self._database is None:
            self._database = connect_read_only(database_path(self._config.data_dir))
        return self._database

    async def _restore_needed_versions(self, at: float) -> None:
        """Copy intervals that need a new version back from the history into SQLite.

        An operator may exclude a time span from the statistics months later, when its rows have already left SQLite.
        """
        for start, version in (await self._writer.work(Ledger.find_versions_to_restore))[:ROWS_PER_ROUND]:
            name = await self._in_transaction(read_ledger_name)
            series_list, table = await asyncio.to_thread(self._history.read_interval, name, start, version)
            await self._writer.work(
                partial(_restore_if_needed, start=start, version=version, names=series_list, table=table, at=at)
            )

    async def _delete_local_copies(self, at: float) -> bool:
        """Delete old rows from SQLite that are also in the history; return whether any were deleted."""
        # A row stays at least while late data can arrive, because the next version is built on it.
        before = at - max(
            self._config.history.local_seconds, self._config.late_seconds + self._config.seal_after_seconds
        )
        work = partial(bookkeeping.delete_exported, before=before, limit=ROWS_PER_ROUND)
        return await self._in_transaction(work) > 0

    async def _remove_expired(self, at: float) -> bool:
        """Delete the files of expired manifests. Each manifest stays, as proof that its files existed."""
        before = at - self._config.interval_retention_seconds
        name = await self._in_transaction(read_ledger_name)
        manifests = self._history.catalog.manifests
        expired = [each for each in manifests.values() if each.ledger == name and each.start + each.seconds <= before]
        for manifest in expired[:REMOVED_AT_ONCE]:
            await self._remove(manifest, at)
        if expired:
            await asyncio.to_thread(self._history.refresh)
        return bool(expired)

    async def _finish_interrupted_removals(self, at: float) -> None:
        """Delete the files that a crash left behind a removal marker. The catalog no longer has their manifests."""
        storage = self._history.storage
        stored = set(await asyncio.to_thread(storage.list, "manifests"))
        kept = await self._in_transaction(bookkeeping.read_kept_manifests)
        for path in kept:
            if path in stored and layout.removal_marker_path(path) in stored:
                manifest = decode(await asyncio.to_thread(storage.read, path))
                await self._remove(manifest, at)

    async def _remove(self, manifest: Manifest, at: float) -> None:
        await asyncio.to_thread(remove_files, self._history, manifest, at)
        work = partial(bookkeeping.record_removal, path=manifest.path, at=at)
        await self._in_transaction(work)


def remove_files(history: History, manifest: Manifest, at: float) -> None:
    """Delete a manifest's files. A marker is written first, so that a crash cannot make them look lost."""
    marker = b'{"removed_at": %d, "why": "retention"}\n' % int(at)
    history.storage.write(layout.removal_marker_path(manifest.path), marker)
    for file in manifest.parts:
        history.storage.delete(file.path)


def _restore_if_needed(
    ledger: Ledger, *, start: int, version: int, names: list[Series], table: Table, at: float
) -> None:
    """Restore a version, unless the ledger has ceased to need it while it was read from the history."""
    if (start, version) in ledger.find_versions_to_restore():
        ledger.restore(start=start, version=version, names=names, table=table, at=at)
