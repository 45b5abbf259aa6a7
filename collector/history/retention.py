"""Background upkeep of the Parquet history: export sealed hours, write daily roll-ups, delete expired files (shell)."""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from collector.config import CollectorConfig
from collector.history import bookkeeping, layout
from collector.history.arrow import Dimensions
from collector.history.index import Index
from collector.history.layout import DAY_SECONDS, HOUR_SECONDS
from collector.history.manifest import HistoryUnavailable, Manifest, ManifestError
from collector.history.reading import History
from collector.history.store import open_store
from collector.history.writing import HistoryWriter
from collector.ingest.metrics import Metrics
from collector.ledger.age import Age
from collector.ledger.file import database_of, identity, read_series
from collector.ledger.ledger import Ledger
from collector.ledger.writer import StorageUnavailableError, Writer
from fivenines_core.wire.interval import INTERVAL_SECONDS

logger = logging.getLogger("collector.history")

ROUND_SECONDS, BETWEEN_SECONDS = 5.0, 0.05
GATHER_SECONDS = 600.0
"""Late versions of an hour wait this long, so that several are exported together."""
BITE = 24
"""The number of sealed rows deleted or restored at a time; each is up to a few megabytes."""
REMOVED_AT_ONCE = 24

T = TypeVar("T")


def open_history(config: CollectorConfig, index: Index | None = None) -> History | None:
    """Open the configured history, or return None if it is disabled. Raises ValueError for an invalid address."""
    if not config.history.enabled:
        return None
    url = config.history.url or str(config.data_dir / "history")
    store = open_store(url, endpoint_url=config.history.endpoint_url, region=config.history.region)
    return History(store, index)


class Keeper:
    """Maintains the history one step per round, so that a backlog blocks nobody.

    Failed storage operations are retried.
    """

    def __init__(
        self,
        config: CollectorConfig,
        history: History,
        writer: Writer,
        metrics: Metrics,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._config = config
        self._clock = clock
        self._history = history
        self._writer = writer
        self._metrics = metrics
        self._files = HistoryWriter(history.store)
        self._dimensions = Dimensions()
        self._age = Age(writer.figures.received_at)
        self._adopted = False
        self._database: sqlite3.Connection | None = None
        self._problem = ""

    async def run(self) -> None:
        """Run rounds until cancelled."""
        while True:
            done = False
            try:
                done = await self.round(self._age.now(self._clock(), time.monotonic()))
            except StorageUnavailableError:
                pass  # the writer has logged it
            except Exception:
                logger.exception("the history was not carried on; batches are taken all the same")
            await asyncio.sleep(BETWEEN_SECONDS if done else ROUND_SECONDS)

    async def round(self, at: float) -> bool:
        """Run one round and return whether it did any work. An unavailable history is logged, not raised."""
        try:
            done = await self._round(at)
        except (HistoryUnavailable, ManifestError) as error:
            self._metrics.history_problems.inc()
            if str(error) != self._problem:
                logger.error("the history waits: %s", error)  # noqa: TRY400 (a full disk is no fault of the program)
            self._problem = str(error)
            return False
        self._problem = ""
        return done

    async def _round(self, at: float) -> bool:
        if not self._adopted:
            await self._adopt()
        await self._restore(at)
        manifest = await asyncio.to_thread(self._write_next, at)
        if manifest is not None:
            await self._record(manifest)
            self._metrics.history_files.labels("hour" if manifest.seconds == HOUR_SECONDS else "day").inc()
            return True
        return await self._remove(at) or await self._forget(at) or await self._index_next()

    async def _index_next(self) -> bool:
        name = await self._writer.work(lambda ledger: _on(ledger, identity))
        return await asyncio.to_thread(self._history.index_next, name)

    async def close(self) -> None:
        """Close the read connection to the ledger."""
        if self._database is not None:
            await asyncio.to_thread(self._database.close)

    async def _adopt(self) -> None:
        """Record the manifests that were written to the history, but not noted in the ledger, before a crash."""
        await asyncio.to_thread(self._history.refresh)
        recorded_digests = await self._writer.work(lambda ledger: _on(ledger, bookkeeping.recorded))
        name = await self._writer.work(lambda ledger: _on(ledger, identity))
        unrecorded = [
            m for m in self._history.known.manifests.values() if m.ledger == name and _path(m) not in recorded_digests
        ]
        for manifest in sorted(unrecorded, key=lambda entry: entry.serial):
            await self._record(manifest)
        self._adopted = True
        logger.info("the history has %d manifests", len(self._history.known.manifests))

    async def _record(self, manifest: Manifest) -> None:
        self._history.add(manifest)
        work = partial(bookkeeping.record, path=_path(manifest), manifest=manifest)
        await self._writer.work(lambda ledger: _on(ledger, work))

    def _write_next(self, at: float) -> Manifest | None:
        """Write the next due hour or, if there is none, the next due day's roll-ups. Runs on a worker thread."""
        database = self._reading()
        position = bookkeeping.place(database)
        hour = bookkeeping.hour_due(
            database,
            at,
            seal_after=self._config.seal_after_seconds + INTERVAL_SECONDS,
            gather=GATHER_SECONDS,
            oldest=at - self._config.interval_retention_seconds,
        )
        catalog = self._history.known
        if hour is not None:
            self._dimensions.learn(series for _, series in read_series(database, after=len(self._dimensions)))
            sealed = bookkeeping.sealed_of(database, hour)
            number = catalog.next_number(position.ledger, hour, HOUR_SECONDS)
            manifest = self._files.write_hour(position, hour, number, sealed, self._dimensions, at=at)
            logger.info("hour %d is in the history: %d versions, file %d", hour, len(sealed), number)
            return manifest
        day = next((day for day in catalog.days(position.ledger) if catalog.day_is_due(position.ledger, day)), None)
        if day is None:
            return None
        rollups = self._history.day_rollups(position.ledger, day)
        number = catalog.next_number(position.ledger, day, DAY_SECONDS)
        return self._files.write_day(position, day, number, catalog.newest_of_day(position.ledger, day), rollups, at=at)

    def _reading(self) -> sqlite3.Connection:
        if self._database is None:
            uri = f"{database_of(self._config.data_dir).absolute().as_uri()}?mode=ro"
            self._database = sqlite3.connect(uri, uri=True, isolation_level=None, check_same_thread=False)
            self._database.execute("PRAGMA busy_timeout = 5000")
        return self._database

    async def _restore(self, at: float) -> None:
        """Copy back the versions that resealing needs and only the history has: an exclusion may reach back months."""
        for start, version in (await self._writer.work(Ledger.absent))[:BITE]:
            name = await self._writer.work(lambda ledger: _on(ledger, identity))
            names, table = await asyncio.to_thread(self._history.interval, name, start, version)
            await self._writer.work(partial(_restore, start=start, version=version, names=names, table=table, at=at))

    async def _forget(self, at: float) -> bool:
        before = at - max(
            self._config.history.local_seconds, self._config.late_seconds + self._config.seal_after_seconds
        )
        work = partial(bookkeeping.forget_local, before=before, most=BITE)
        return await self._writer.work(lambda ledger: _on(ledger, work)) > 0

    async def _remove(self, at: float) -> bool:
        """Delete the files of expired manifests. Each manifest stays, as proof that its files existed."""
        before = at - self._config.interval_retention_seconds
        name = await self._writer.work(lambda ledger: _on(ledger, identity))
        manifests = self._history.known.manifests
        expired = [m for m in manifests.values() if m.ledger == name and m.start + m.seconds <= before][
            :REMOVED_AT_ONCE
        ]
        for manifest in expired:
            await asyncio.to_thread(remove_files, self._history, manifest, at)
            work = partial(bookkeeping.removed, path=_path(manifest), at=at)
            await self._writer.work(lambda ledger, work=work: _on(ledger, work))  # type: ignore[misc]
        if expired:
            await asyncio.to_thread(self._history.refresh)
        return bool(expired)


def remove_files(history: History, manifest: Manifest, at: float) -> None:
    """Write the removal marker, then delete the manifest's files."""
    marker = b'{"removed_at": %d, "why": "retention"}\n' % int(at)
    history.store.write(layout.removal(_path(manifest)), marker)
    for part in manifest.parts:
        history.store.delete(part.path)


def _path(manifest: Manifest) -> str:
    naming = layout.day_manifest if manifest.seconds == DAY_SECONDS else layout.hour_manifest
    return naming(manifest.start, manifest.ledger, manifest.number)


def _on(ledger: Ledger, work: Callable[[sqlite3.Connection], T]) -> T:
    with ledger.transaction() as database:
        return work(database)


def _restore(ledger: Ledger, **what: object) -> None:
    if (what["start"], what["version"]) in ledger.absent():
        ledger.restore(**what)  # type: ignore[arg-type]
