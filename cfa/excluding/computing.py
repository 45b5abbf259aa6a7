"""List outages and preview corrections for the running engine, in a child process and one at a time (shell)."""

import asyncio
from collections.abc import Callable, Sequence

import msgspec

from cfa.engine.engine import Engine
from cfa.excluding.preview import Proposal
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.actions import ON_RECORDED_TIMES, OperatorAction
from cfa.incidents.exclusions import after_action
from cfa.incidents.recorded_times import recorded_after
from cfa.reports.generating.customers import record_for_contracts
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.model.period import Period
from cfa.services.live import LiveUptime
from fivenines_core.io.responses import RequestRejected
from fivenines_core.model.late_counts import MAX_UNREAD_SECONDS
from fivenines_core.model.outage_id import OutageTime
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_exclusions import Change


class Computer:
    """Computes lists of outages and previews for the API. A failure raises :class:`RequestRejected`.

    ``was_sent`` takes the names of a customer and of a period, and says whether that report has been sent.
    """

    def __init__(self, engine: Engine, uptime: LiveUptime, was_sent: Callable[[str, str], bool]) -> None:
        self._engine = engine
        self._uptime = uptime
        self._was_sent = was_sent
        self._computing = asyncio.Lock()

    async def outages(self, asked: OutageTime) -> bytes:
        """Return the outages of a time as JSON."""
        return await self._compute("outages", asked, asked.start)

    async def silent_services(self, start: float, end: float) -> list[str]:
        """Return the services whose logs have no request in a time."""
        return msgspec.json.decode(await self._compute("silent", (start, end), start), type=list[str])

    async def changes(self, action: OperatorAction, times: Sequence[OutageTime]) -> tuple[Change, ...]:
        """Return the figures that an action would change. ``times`` are those that it is about."""
        if not times:
            return ()
        try:
            proposal = await self._proposal(action, times)
        except FeedUnavailable as error:
            raise _not_computed(error) from error
        changes = msgspec.json.decode(await self._compute("preview", proposal, proposal.start), type=list[Change])
        return tuple(
            msgspec.structs.replace(each, was_sent=bool(each.customer and self._was_sent(each.customer, each.period)))
            for each in changes
        )

    async def _proposal(self, action: OperatorAction, times: Sequence[OutageTime]) -> Proposal:
        now = self._engine.now()
        exclusions = await self._uptime.incident_exclusions()
        recorded = await self._uptime.recorded_times()
        if action.kind in ON_RECORDED_TIMES:
            recorded = recorded_after(recorded, action, now)
        else:
            exclusions = after_action(exclusions, action, now)
        # The time is widened, because a late count or a short outage may reach into another period.
        return Proposal(
            services=frozenset(each.about.service for each in times),
            start=min(each.start for each in times) - MAX_UNREAD_SECONDS,
            end=max(each.end for each in times) + MAX_UNREAD_SECONDS,
            of_incidents=exclusions,
            of_ledger=await self._uptime.ledger_exclusions(),
            recorded_times=recorded,
        )

    async def _compute(self, job: str, asked: Proposal | OutageTime | Span, start: float) -> bytes:
        """Run one of :mod:`cfa.excluding.jobs`, for a time that begins at ``start``."""
        config = self._engine.config
        first_day = Period.containing(start, "day", config.report_zone)
        async with self._computing:
            record = await record_for_contracts(config, first_day, self._uptime.record)
            try:
                encoded: bytes = await run_in_child(
                    job, asked, config, record, self._engine.now(), program="cfa.excluding.jobs"
                )
            except ReportFailed as error:
                raise _not_computed(error) from error
        return encoded


def _not_computed(error: Exception) -> RequestRejected:
    return RequestRejected(502, "not_computed", f"the figures cannot be computed: {error}")
