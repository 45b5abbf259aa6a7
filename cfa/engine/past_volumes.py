"""Read from the ledger how many requests each source had in the week before the alarm engine followed it (shell).

So traffic that stops can page right after an upgrade, or once the past of a log has been read.
"""

import asyncio
import logging
from collections.abc import Iterator, Sequence

from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.stops.past_volume import PastVolumes
from cfa.detectors.traffic.stops.volume import KEPT_SECONDS, SourceVolume
from cfa.engine.engine import Engine
from cfa.engine.usual_shares import BLOCK_SECONDS, outage_times
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.uptime.own_probes import without_own_probes
from cfa.uptime.recorder import RESEAL_SECONDS
from fivenines_core.io.handover import Timer
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.totals import Totals, merge_totals
from fivenines_core.wire.traffic import TrafficSource

logger = logging.getLogger("cfa.engine")

POLL_SECONDS = 60.0
REPLAY_POLL_SECONDS = 1.0


class PastVolumeReader:
    """A background task. It reads only for a new source, and while a source's past is being added to the ledger."""

    def __init__(self, engine: Engine, ledgers: Sequence[CollectorClient]) -> None:
        self._engine = engine
        self._ledgers = ledgers

    async def run(self) -> None:
        """Run until cancelled."""
        timer = Timer("past volumes", POLL_SECONDS)
        while True:
            await timer.wait()
            # A replay must come to the same results as the run before, which did not have these counts.
            if self._engine.is_replaying:
                await asyncio.sleep(REPLAY_POLL_SECONDS)
                continue
            try:
                if any(self._outdated()):
                    await self._hand_over()
            except FeedUnavailable as error:
                logger.info("cannot read last week's requests yet: %s", error)
            timer.restart()

    def _outdated(self) -> Iterator[tuple[str, TrafficSource, SourceVolume]]:
        """Yield the sources whose past week has to be read, for the first time or again.

        ``past_changed_at`` is when the ledger last got counts from that week. Its queries may take ``RESEAL_SECONDS``
        to show them, so any read before then has to be repeated.
        """
        for service, traffic in self._engine.evaluator.require_traffic().state().services.items():
            for source, flow in traffic.stops.flows.items():
                if flow.volume.past_read_at < flow.volume.past_changed_at + RESEAL_SECONDS:
                    yield service, source, flow.volume

    async def _hand_over(self) -> None:
        """Read the past week, and give each outdated source its requests in the ordinary times of that week."""
        read_at = self._engine.evaluator.feed_at
        end = interval_of(read_at)
        start = end - KEPT_SECONDS
        past = PastVolumes(self._engine.config.inventory.renames)
        for since in range(start, end, BLOCK_SECONDS):
            await asyncio.to_thread(past.add, await self._real_requests(since, min(end, since + BLOCK_SECONDS)))
        for service, source, volume in self._outdated():
            volume.adopt(past.of(service, source, self._ordinary_times(service, start, end)), read_at)
        await self._engine.saver.wait_for_snapshot()

    async def _real_requests(self, since: int, until: int) -> Totals:
        """Return the ledgers' totals of this time, without the probes that the servers have counted as requests."""
        inventory = self._engine.config.inventory
        has_own_probes = any(service.probed_parts for service in inventory.services.values())
        # Only the totals of the kind "checks" keep each check's probes apart, which is needed to subtract them.
        kind = "checks" if has_own_probes else "tables"
        by_ledger = [await ledger.totals(kind, since, until, "large") for ledger in self._ledgers]
        totals = await asyncio.to_thread(merge_totals, by_ledger)
        return await asyncio.to_thread(without_own_probes, totals, inventory, self._engine.evaluator.recorder.watched)

    def _ordinary_times(self, service: str, start: float, end: float) -> list[Span]:
        """Return the times in which a service's requests could be read, and it had no outage as a whole."""
        recorder = self._engine.evaluator.recorder
        names = self._engine.config.inventory.renames.all_names(service)
        readable = union(span for name in names for span in recorder.watched.readable(name, start))
        outages = union(each.span for name in names for each in outage_times(recorder, name) if each.part == WHOLE)
        return subtract(clip(readable, start, end), outages)
