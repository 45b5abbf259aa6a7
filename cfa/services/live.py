"""Keep the running engine's uptime book up to date with maintenance and the ledgers, whenever it is asked for (shell)."""

import asyncio
import logging
import time
from collections.abc import Sequence
from copy import deepcopy
from math import inf

import msgspec

from cfa.detectors.checks.record import MEMORY_SECONDS
from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.maintenance import MaintenanceLog
from cfa.services.book import UptimeBook, UptimeRecord
from cfa.services.estimate import LedgerShares
from cfa.services.ledgers import CombinedLedgers
from cfa.services.planned import excluded_windows
from cfa.services.reading import read_shares
from cfa.state.database import StateStore
from cfa.statistics.spans import Span, clip, subtract, union
from fivenines_core.model.subject import service_of
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

logger = logging.getLogger("cfa.api")

REFRESH_SECONDS, COUNTS_REFRESH_SECONDS = 5.0, 30.0
WAIT_SECONDS = 1.0
UNSEALED_SECONDS = 3 * INTERVAL_SECONDS


class LiveUptime:
    """The source of the book for the API and for reports. A slow ledger delays no request for long."""

    def __init__(self, engine: Engine, store: StateStore, ledgers: Sequence[CollectorClient] = ()) -> None:
        self._engine, self._store, self._ledgers = engine, store, CombinedLedgers(ledgers) if ledgers else None
        self.maintenance = MaintenanceLog()
        self._exclusions: list[LedgerExclusion] = []
        self._shares: LedgerShares | None = None
        self._read: list[Span] = []
        self._read_for: object = None
        """The exclusions and the kinds of service for which the intervals in ``_read`` were read."""
        self._refreshed_at = self._counted_at = -inf
        self._task: asyncio.Task[None] | None = None

    def book(self) -> UptimeBook:
        """Return the last 90 days as of now, and as of the last :meth:`refresh`."""
        at = max(self._engine.now(), self._engine.evaluator.at)
        record = self._record(interval_of(at - MEMORY_SECONDS), at)
        return UptimeBook(self._engine.config.inventory, record, at, self._exclusions, self._shares)

    async def record(self, since: float) -> UptimeRecord:
        """Return a copy of the record from any time on, for a report."""
        await self._read_journal()
        is_in_memory = since >= self._engine.now() - MEMORY_SECONDS
        stored = () if is_in_memory else await self._store.run(self._store.outages, since)
        record = self._record(since, self._engine.now()).with_outages(stored)
        outages = {service: dict(by_id) for service, by_id in record.outages.items()}
        return msgspec.structs.replace(record, outages=outages, watched=deepcopy(record.watched))

    def _record(self, since: float, at: float) -> UptimeRecord:
        windows = excluded_windows(self.maintenance.windows(since, at), self._engine.config.region)
        return UptimeRecord.of(self._engine.evaluator, since, windows)

    async def refresh(self) -> None:
        """Read new maintenance, and wait briefly for a read of the ledgers that is due."""
        await self._read_journal()
        is_due = time.monotonic() - self._refreshed_at >= REFRESH_SECONDS
        if self._ledgers and is_due and (self._task is None or self._task.done()):
            self._refreshed_at, self._task = time.monotonic(), asyncio.create_task(self._read_ledgers(self._ledgers))
        if self._task and not self._task.done():
            await asyncio.wait({self._task}, timeout=self._refreshed_at + WAIT_SECONDS - time.monotonic())

    async def close(self) -> None:
        """Cancel a read that is in progress."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait({self._task})

    async def _read_journal(self) -> None:
        if self.maintenance.applied != self._engine.evaluator.triage.applied:
            journal = await self._store.run(self._store.actions_after, self.maintenance.applied)
            self.maintenance.extend([each for each in journal if each.number > self.maintenance.applied])

    async def _read_ledgers(self, ledgers: CombinedLedgers) -> None:
        try:
            self._exclusions = await ledgers.excluded_times()
            await self._read_counts(ledgers)
        except FeedUnavailable as error:
            logger.info("cannot read the ledger for the services' uptime: %s", error)

    async def _read_counts(self, ledgers: CombinedLedgers) -> None:
        """Read the intervals that are new or may have changed: all for counters, and the unrecorded ones for checks."""
        evaluator, inventory = self._engine.evaluator, self._engine.config.inventory
        checked = {name for name, each in inventory.services.items() if each.checks} | {
            *evaluator.checks.recorder.watched.services
        }
        has_counters = bool({service_of(table) for table in evaluator.counted_tables} - checked - {None})
        read_for = (self._exclusions, has_counters)
        if read_for == self._read_for and time.monotonic() - self._counted_at < COUNTS_REFRESH_SECONDS:
            return
        book, read = self.book(), self._read if read_for == self._read_for else []
        book.shares, start, end = LedgerShares(inventory), book.record.since, interval_of(book.at) + INTERVAL_SECONDS
        needed = [(start, end)] if has_counters else book.unrecorded(start, end) if checked else []
        for since, until in subtract(needed, read):
            await read_shares(book, ledgers, int(since), int(until))
        self._shares = self._shares or LedgerShares(inventory)
        self._shares.keep(start, read[-1][1] if read else start)
        self._shares.merge(book.shares)
        self._read = clip(union([*read, *needed]), start, end - UNSEALED_SECONDS)
        self._read_for, self._counted_at = read_for, time.monotonic()
