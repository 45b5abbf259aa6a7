"""Read each service's usual shares of failed requests from the ledger, once in the life of the engine's state (shell).

Without them, a route that has always failed would page after an upgrade. Evaluation does not wait for the read.

The usual shares are worked out from half hours. The past week is read backwards in blocks of six hours. One read of a
block's sums shows whether it has requests of a part for which too few half hours are known so far. Only then are its
twelve half hours read one by one.
"""

import asyncio
import logging
import time
from collections.abc import Iterator, Sequence

from cfa.detectors.traffic.failures.past_shares import PastCounts, PastFailure
from cfa.detectors.traffic.failures.usual import HALF_HOUR_SECONDS
from cfa.detectors.traffic.model.report import WHOLE
from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.wire.totals import Totals, merge_totals

logger = logging.getLogger("cfa.engine")

LOOK_BACK_SECONDS = 7 * 86_400
BLOCK_SECONDS = 6 * 3_600
HAND_OVER_SECONDS = 10.0
"""While the reading goes on, the detector gets the result so far this often, because counts can page after 30 s."""
RETRY_SECONDS = 2.0
POLL_SECONDS = 0.1
MIN_OUTAGE_SHARE = 0.03
"""A recorded outage below this share counts as ordinary time."""


class UsualShareReader:
    """A background task for some ``services``. If a restart interrupts it, it begins again."""

    def __init__(self, engine: Engine, ledgers: Sequence[CollectorClient], services: Sequence[str]) -> None:
        self._engine = engine
        self._ledgers = ledgers
        self._services = services

    async def run(self) -> None:
        """Read the half hours from the newest backwards, and return once a snapshot holds the result."""
        counts = PastCounts(self._services, self._engine.config.inventory.renames)
        end = int(self._engine.real_time()) // HALF_HOUR_SECONDS * HALF_HOUR_SECONDS
        handed_over_at = time.monotonic()
        for until in range(end, end - LOOK_BACK_SECONDS, -BLOCK_SECONDS):
            since = until - BLOCK_SECONDS
            block_totals = await self._read(since, until)
            is_block_needed = await asyncio.to_thread(counts.needs, block_totals)
            if not is_block_needed:
                continue
            for start in reversed(range(since, until, HALF_HOUR_SECONDS)):
                await asyncio.to_thread(counts.add, start, await self._read(start, start + HALF_HOUR_SECONDS))
            if time.monotonic() - handed_over_at >= HAND_OVER_SECONDS:
                await self._hand_over(counts, is_complete=False)
                handed_over_at = time.monotonic()
        await self._hand_over(counts, is_complete=True)

    async def _read(self, start: int, end: int) -> Totals:
        """Return each part's counts, summed over this time. Try again until the ledgers answer."""
        has_failed = False
        while True:
            try:
                totals = [await ledger.totals("tables", start, end, "summed") for ledger in self._ledgers]
                if len(totals) == 1:  # merging would only sort them, which is slow with thousands of tenants
                    return totals[0]
                return await asyncio.to_thread(merge_totals, totals)
            except FeedUnavailable as error:
                if not has_failed:
                    logger.info("cannot read the usual shares of failed requests yet: %s", error)
                has_failed = True
                await asyncio.sleep(RETRY_SECONDS)

    async def _hand_over(self, counts: PastCounts, *, is_complete: bool) -> None:
        # A replay must come to the same results as the run before, which did not have these shares.
        while self._engine.is_replaying:
            await asyncio.sleep(POLL_SECONDS)
        evaluator = self._engine.evaluator
        for service in self._services:
            names = evaluator.config.inventory.renames.all_names(service)
            outages = [outage for name in names for outage in outage_times(evaluator.recorder, name)]
            shares = await asyncio.to_thread(counts.usual_shares, service, outages)
            evaluator.require_traffic().adopt_usual_shares(service, shares, is_complete=is_complete)
        await self._engine.saver.wait_for_snapshot()


def outage_times(recorder: UptimeRecorder, service: str) -> Iterator[PastFailure]:
    """Yield the times whose failed requests must not be taken for usual ones."""
    for failing in recorder.failing_times.get(service, {}).values():
        for part, span in failing.parts.items():
            yield PastFailure(failing.source, part, span)
        if not failing.parts and not failing.lone_client and failing.share >= MIN_OUTAGE_SHARE:
            yield PastFailure(failing.source, WHOLE, (failing.started_at, failing.ended_at))
    for outage in recorder.outages.get(service, {}).values():
        serious = [stretch for stretch in outage.stretches if stretch.share >= MIN_OUTAGE_SHARE]
        if serious and not outage.is_blip:
            yield PastFailure("checks", WHOLE, (serious[0].start, serious[-1].end))
