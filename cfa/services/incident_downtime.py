"""Compute what incidents have cost by the uptime's rows, only while somebody looks at them (shell).

An incident with thousands of tenants takes seconds. So the work is done in the background, in small steps.
"""

import asyncio
import logging
import time
from dataclasses import dataclass, field
from math import ceil

from cfa.feeds.port import FeedUnavailable
from cfa.services.live import LiveUptime
from cfa.services.live_parts import PAUSE_SECONDS, STEP_SECONDS
from cfa.services.part_reading import read_part_counts
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.of_incident import hit_parts, outages_of
from cfa.uptime.part_calculator import PartCalculator, divided_services
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.late_counts import MAX_UNREAD_SECONDS
from fivenines_core.wire.api_incidents import HitPart, IncidentOutage

logger = logging.getLogger("cfa.api")

WAIT_SECONDS = 1.0
"""A page that keeps asking waits at most this long from the start of a computation, and then gets the previous result."""
PATIENT_SECONDS = 8.0
"""Any other request waits for so long."""
REST_FACTOR = 10
"""The pause between two computations is so many times the CPU time of the last one."""
KEPT_SECONDS = 60.0
"""A result is dropped if nobody has asked for it for so long after its pause."""


@dataclass(slots=True)
class IncidentDowntime:
    """An incident's outages, the oldest first, and the parts that they hit, the worst first."""

    outages: list[IncidentOutage] = field(default_factory=list)
    parts: list[HitPart] = field(default_factory=list)
    refresh: BackgroundRefresh = field(default_factory=lambda: BackgroundRefresh(WAIT_SECONDS))


class IncidentDowntimes:
    """The downtime of the incidents that have been asked for lately."""

    def __init__(self, uptime: LiveUptime) -> None:
        self._uptime = uptime
        self._kept: dict[str, IncidentDowntime] = {}
        self._paused_at = 0.0

    async def of(self, incident: str, services: list[str], *, is_patient: bool) -> IncidentDowntime:
        """Start a computation if one is due, and return the latest result. It is empty while there is none."""
        self._kept = {
            name: kept for name, kept in self._kept.items() if not kept.refresh.has_been_due_for(KEPT_SECONDS)
        }
        downtime = self._kept.setdefault(incident, IncidentDowntime())
        if downtime.refresh.is_due:
            downtime.refresh.start(self._update(downtime, incident, services))
        if is_patient:
            await downtime.refresh.wait(PATIENT_SECONDS)
        else:
            await downtime.refresh.wait_briefly()
        return downtime

    async def close(self) -> None:
        """Cancel the computations that are in progress."""
        for kept in self._kept.values():
            await kept.refresh.close()

    async def _update(self, downtime: IncidentDowntime, incident: str, services: list[str]) -> None:
        began = time.thread_time()
        outages: list[IncidentOutage] = []
        parts: list[HitPart] = []
        try:
            outages, parts = await self._compute(incident, services)
        except FeedUnavailable as error:  # without the requests' counts, the downtime would be too low
            logger.info("cannot read the ledger for the downtime of %s: %s", incident, error)
        except Exception:
            logger.exception("cannot compute the downtime of %s", incident)
        downtime.outages = outages
        downtime.parts = parts
        downtime.refresh.rest(REST_FACTOR * (time.thread_time() - began))

    async def _compute(self, incident: str, services: list[str]) -> tuple[list[IncidentOutage], list[HitPart]]:
        await self._uptime.refresh()
        if any(map(self._uptime.calculator().counts_traffic, services)):
            await self._uptime.read_ledger()
        calculator = self._uptime.calculator()
        divided = divided_services(calculator.inventory)
        outages = []
        parts = []
        for service in map(calculator.inventory.renames.name, services):
            own = outages_of(calculator, incident, service)
            outages += own
            if own and service in divided:
                parts += await self._parts(calculator, incident, own)
            await self._pause_if_due()
        outages.sort(key=lambda outage: outage.began_at)
        parts.sort(key=lambda part: (-part.downtime_seconds, -part.failed_requests, part.part))
        return outages, parts

    async def _parts(self, calculator: UptimeCalculator, incident: str, outages: list[IncidentOutage]) -> list[HitPart]:
        service = outages[0].service
        # A tenant's own failures may begin a little earlier than the service's outage, or end later.
        start = outages[0].began_at - MAX_UNREAD_SECONDS
        end = min(max(outage.ended_at for outage in outages) + MAX_UNREAD_SECONDS, ceil(calculator.at))
        counts = await read_part_counts(await self._uptime.read_ledger(), calculator, [service], start, end)
        parts = []
        for part in hit_parts(PartCalculator(calculator, counts, service, (start, end)), incident, outages):
            if part:
                parts.append(part)
            await self._pause_if_due()
        return parts

    async def _pause_if_due(self) -> None:
        if time.monotonic() - self._paused_at >= STEP_SECONDS:
            await asyncio.sleep(PAUSE_SECONDS)
            self._paused_at = time.monotonic()
