"""The ledger's background maintenance: seal finished intervals, delete expired rows, thin out failures (shell).

It also *settles* slots: once an interval gets no more counts, its slots are kept only where many requests failed.
Each ``while await self._writer.work(…)`` repeats a short job until it is done, so that batches are written in between.
"""

import asyncio
import logging
import math
import time
from collections.abc import Callable
from functools import partial

from collector.config import CollectorConfig
from collector.ingest.metrics import Metrics
from collector.ledger.ledger import Ledger
from collector.ledger.retention_clock import RetentionClock
from collector.ledger.slot_tables import QuietIntervals, settle
from collector.ledger.thinning import Thinning
from collector.ledger.writer import LedgerWriter, StorageUnavailableError
from fivenines_core.wire.interval import interval_of

logger = logging.getLogger("collector")

ROUND_SECONDS = 2.0
RESEAL_SECONDS = 60.0
"""Late data is gathered for this long before it is sealed into a new version."""
DELETE_BATCH_ROWS = 500
"""The number of rows deleted at a time, so that the writer is never blocked for long."""
SUMMARY_BATCH_SERIES = 1_000
"""The number of new series that are prepared for sealing at a time, for the same reason."""
SETTLE_SECONDS = 0.1
"""Slots are settled for this long at a time, for the same reason."""
DELETE_BATCHES_PER_ROUND = 20
"""Enough to delete rows faster than a collector can take them in."""
DELETE_SECONDS = 300.0
"""Old rows are deleted this often, because every deletion is a commit."""

STREAM_SECONDS = 86400.0
"""The retention of the last point of a metric stream that has stopped."""

_OLD_STREAMS = "DELETE FROM streams WHERE stream IN (SELECT stream FROM streams WHERE at_ns < ? ORDER BY at_ns LIMIT ?)"
# Each statement comes with the setting for its retention. ?1 is the oldest time to keep, and ?2 the limit on rows.
# ``unobserved`` is deleted by whole intervals of many rows each, hence its lower limit. ``fates`` has routers' reports.
_RETENTION_DELETES: tuple[tuple[str, str], ...] = (
    (
        "feed_retention_seconds",
        (
            "DELETE FROM feed WHERE cursor < (SELECT max(cursor) FROM feed)"  # the newest stays: it carries received_at over a restart
            " AND cursor IN (SELECT cursor FROM (SELECT cursor, received_at FROM feed ORDER BY cursor LIMIT ?2) WHERE received_at < ?1)"
        ),
    ),
    (
        "failure_retention_seconds",
        "DELETE FROM failures WHERE id IN (SELECT id FROM failures WHERE at < ?1 ORDER BY at LIMIT ?2)",
    ),
    (
        "failure_retention_seconds",
        "DELETE FROM fates WHERE id IN (SELECT id FROM fates WHERE at < ?1 ORDER BY at LIMIT ?2)",
    ),
    (
        "interval_retention_seconds",
        "DELETE FROM sealed WHERE rowid IN (SELECT rowid FROM sealed WHERE start < ?1 ORDER BY start LIMIT ?2)",
    ),
    (
        "interval_retention_seconds",
        "DELETE FROM slots WHERE rowid IN (SELECT rowid FROM slots WHERE start < ?1 ORDER BY start LIMIT ?2)",
    ),
    (
        "interval_retention_seconds",
        "DELETE FROM recent_slots WHERE id IN (SELECT id FROM recent_slots WHERE start < ?1 ORDER BY start LIMIT ?2)",
    ),
    (
        "interval_retention_seconds",
        "DELETE FROM unobserved WHERE start IN (SELECT DISTINCT start FROM unobserved WHERE start < ?1 LIMIT ?2 / 100)",
    ),
    (
        "interval_retention_seconds",
        "DELETE FROM health_spans WHERE id IN (SELECT id FROM health_spans WHERE until < ?1 ORDER BY id LIMIT ?2)",
    ),
)


class Housekeeper:
    """Runs a maintenance round every two seconds; a step that fails is retried in the next round."""

    def __init__(
        self, config: CollectorConfig, writer: LedgerWriter, metrics: Metrics, *, clock: Callable[[], float] = time.time
    ) -> None:
        self._config = config
        self._writer = writer
        self._metrics = metrics
        self._clock = clock
        self._retention_clock = RetentionClock(writer.status.received_at)
        self._quiet_intervals = QuietIntervals()
        self._resealed_at = 0.0
        self._sealed_for: tuple[int, int] | None = None
        """The number of commits and the due interval at the last sealing."""
        self._deleted_at = -math.inf
        self._gaps_since: int | None = 0
        """The earliest interval that may have a missing neighbour; None if there are no gaps."""

    async def run(self) -> None:
        """Run maintenance rounds until cancelled."""
        while True:
            try:
                await self._run_round(self._clock())
            except StorageUnavailableError:
                pass  # the writer has logged it
            except Exception:
                logger.exception("housekeeping failed; batches are still accepted")
            await asyncio.sleep(ROUND_SECONDS)

    async def _run_round(self, at: float) -> None:
        if not self._writer.status.healthy:
            return
        config = self._config
        # Nothing becomes due unless the file changes, an interval ends, or late data has waited long enough.
        state = (self._writer.commits, interval_of(at - config.seal_after_seconds))
        is_late_data_due = at - self._resealed_at >= RESEAL_SECONDS
        if state != self._sealed_for or is_late_data_due:
            while await self._writer.work(prepare_summaries):
                pass
            await self._seal(at)
            self._sealed_for = state
        # With a short retention, rows are deleted more often, so that they outlive it by at most a tenth.
        pause = min(DELETE_SECONDS, config.feed_retention_seconds / 10, config.failure_retention_seconds / 10)
        if abs(at - self._deleted_at) >= pause:
            await self._delete(at)
            now = asyncio.get_running_loop().time()
            settle_some = partial(
                settle_slots, quiet=self._quiet_intervals, now=now, kept_share=self._config.kept_share
            )
            while await self._writer.work(settle_some):
                pass

    async def _delete(self, at: float) -> None:
        delete = partial(delete_expired, config=self._config, at=self._retention_clock.now(at, time.monotonic()))
        for _ in range(DELETE_BATCHES_PER_ROUND):
            if await self._writer.work(delete) < DELETE_BATCH_ROWS:
                self._deleted_at = at
                break
        # Failures are thinned out only once all expired rows are gone, which may free enough space already.
        if self._deleted_at == at:
            thin = partial(thin_failures, thinning=Thinning(self._config.failure_bytes_max))
            while await self._writer.work(thin):
                pass

    async def _seal(self, at: float) -> None:
        """Seal the due intervals one at a time, so that batches are written in between.

        Each is sealed at most once, because a backlog that is still arriving reopens it at once.
        """
        is_late_data_due = at - self._resealed_at >= RESEAL_SECONDS
        work = partial(Ledger.seal, at=at, after_seconds=self._config.seal_after_seconds, reopened=is_late_data_due)
        since = 0
        while sealed := await self._writer.work(partial(work, since=since)):
            for start, version in sealed:
                since = start + 1
                self._metrics.sealed.labels("first" if version == 1 else "reopened").inc()
                logger.info("interval %d sealed as version %d", start, version)
                if version == 1:
                    self._gaps_since = start if self._gaps_since is None else min(self._gaps_since, start)
        await self._fill_gaps(at)
        if is_late_data_due:
            self._resealed_at = at

    async def _fill_gaps(self, at: float) -> None:
        """Seal empty versions for intervals that got no data, for example because this collector was down."""
        if self._gaps_since is None:
            return
        while filled := await self._writer.work(partial(Ledger.fill_gaps, since=self._gaps_since, at=at)):
            self._metrics.sealed.labels("empty").inc(filled)
        self._gaps_since = None


def prepare_summaries(ledger: Ledger) -> bool:
    """Do a part of the next sealing's work if there are many new series; return whether there were.

    A sealed interval is also stored as a summary with fewer dimensions. This looks up each new series' place in that.
    """
    if ledger.series_registry.unmapped_count < SUMMARY_BATCH_SERIES:
        return False
    with ledger.transaction():
        ledger.series_registry.map_next(SUMMARY_BATCH_SERIES)
    return True


def settle_slots(ledger: Ledger, *, quiet: QuietIntervals, now: float, kept_share: float) -> bool:
    """Drop the healthy slots of some intervals that get no more counts; return whether there is more to do."""
    deadline = time.monotonic() + SETTLE_SECONDS
    with ledger.transaction() as database:
        for start in quiet.find(database, now):
            settle(database, start, kept_share)
            if time.monotonic() > deadline:
                return True
    return False


def thin_failures(ledger: Ledger, *, thinning: Thinning) -> bool:
    """Do one step of a pass over the failures; return whether there is more to do."""
    with ledger.transaction() as database:
        return thinning.step(database)


def delete_expired(ledger: Ledger, *, config: CollectorConfig, at: float) -> int:
    """Delete a limited number of rows that are past their retention; return how many."""
    deleted = 0
    with ledger.transaction() as database:
        for setting, statement in _RETENTION_DELETES:
            deleted += database.execute(statement, (at - getattr(config, setting), DELETE_BATCH_ROWS)).rowcount
        deleted += database.execute(_OLD_STREAMS, (int((at - STREAM_SECONDS) * 1e9), DELETE_BATCH_ROWS)).rowcount
        # Remember a sender for as long as a batch that it resends could still be accepted.
        deleted += database.execute("DELETE FROM senders WHERE last_at < ?", (at - 2 * config.late_seconds,)).rowcount
    return deleted
