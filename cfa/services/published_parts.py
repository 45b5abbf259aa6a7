"""Keep the last 90 days of counts of the parts that status pages show (shell).

All but the last day is *settled*. It is read once a day, and again if an exclusion changes or old counts arrive.
"""

import asyncio
import logging
import time
from collections.abc import Collection
from math import inf
from typing import NamedTuple

from cfa.feeds.port import FeedUnavailable
from cfa.services.live import LOOK_BACK_SECONDS, LiveUptime
from cfa.services.part_reading import add_period
from cfa.services.run_reading import RunReader, read_silences
from cfa.uptime.ledger.part_counts import PartCounts
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.part import Part

logger = logging.getLogger("cfa.api")

WAIT_SECONDS = 1.0
"""A request waits at most this long from the start of a read. After that it gets the previous counts."""
MIN_REST_SECONDS = 10.0
REST_FACTOR = 20
"""The pause after a read is this many times as long as reading the unsettled counts took."""
IDLE_REFRESH_SECONDS = 300.0
KEPT_SECONDS = 1_800.0
"""Older counts are not used, because the failures since then would be missing from the figures."""


class _Settled(NamedTuple):
    """The ``counts`` up to the midnight ``until``, as they were at ``read_at`` and with the ledger's ``exclusions``."""

    until: float
    exclusions: list[LedgerExclusion]
    counts: PartCounts
    read_at: float


class PublishedCounts:
    """The counts of some ``parts``."""

    def __init__(self, uptime: LiveUptime, parts: Collection[Part]) -> None:
        self._uptime = uptime
        self._parts = parts
        self._settled: _Settled | None = None
        self._counts: PartCounts | None = None
        self._refresh = BackgroundRefresh(WAIT_SECONDS)
        self._read_at = -inf
        """When the latest read ended, by the monotonic clock."""
        self.counted_at: float | None = None
        """The Unix time up to which the latest counts reach."""

    async def get(self) -> PartCounts | None:
        """Start a read if one is due, and return the latest counts, or None if there are no recent ones."""
        if not self._parts:
            return None
        if self._refresh.is_due:
            self._refresh.start(self._update())
        await self._refresh.wait_briefly()
        return self._counts if time.monotonic() - self._read_at < KEPT_SECONDS else None

    async def keep_current(self) -> None:
        """Read now and then until cancelled. A customer's page has few visitors, and the first must get figures too."""
        while True:
            await self.get()
            await asyncio.sleep(MIN_REST_SECONDS if self._counts is None else IDLE_REFRESH_SECONDS)

    async def close(self) -> None:
        """Cancel a read that is in progress."""
        await self._refresh.close()

    async def _update(self) -> None:
        seconds = 0.0
        try:
            seconds = await self._read()
        except FeedUnavailable as error:
            logger.info("cannot read the ledger for the parts on status pages: %s", error)
        except Exception:
            logger.exception("cannot count the parts on status pages")
        self._refresh.rest(max(MIN_REST_SECONDS, REST_FACTOR * seconds))

    async def _read(self) -> float:
        """Replace the counts, and return the seconds that the unsettled ones took."""
        ledger = await self._uptime.read_ledger()
        exclusions = await ledger.excluded_times()
        calculator = self._uptime.calculator()
        until = (calculator.at - LOOK_BACK_SECONDS) // DAY_SECONDS * DAY_SECONDS
        if self._settled and self._uptime.counts_valid_until(self._settled.read_at) < until:
            self._settled = None  # old counts have arrived since
        if self._settled is None or self._settled.until != until or self._settled.exclusions != exclusions:
            settled = PartCounts({part.service for part in self._parts}, calculator.inventory.renames, only=self._parts)
            inside = await add_period(settled, ledger, calculator, calculator.record.since, until)
            await RunReader(settled, ledger, calculator, inside).read_earlier()
            await read_silences(settled, ledger)
            self._settled = _Settled(until, exclusions, settled, calculator.at)

        started_at = time.monotonic()
        counts = self._settled.counts.copy()
        await add_period(counts, ledger, calculator, until, calculator.at)
        await read_silences(counts, ledger)
        self._counts = counts
        self.counted_at = calculator.at
        self._read_at = time.monotonic()
        return self._read_at - started_at
