"""Compute the last 30 days of a service's parts in the running engine, only while somebody asks for them (shell).

Thousands of parts take seconds. So the work is done in the background, in small steps, and its result is kept.
"""

import asyncio
import logging
import time
from collections import Counter
from dataclasses import dataclass
from math import ceil

from cfa.feeds.port import FeedUnavailable
from cfa.services.live import Corrections, LiveUptime
from cfa.services.part_reading import read_part_counts
from cfa.services.part_summary import count_verdicts
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_calculator import PartCalculator, PartUptime, worst_part_first
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.inventory import BUDGET_SECONDS

logger = logging.getLogger("cfa.api")

WAIT_SECONDS = 0.5
"""A request waits at most this long from the start of a computation. After that it gets the previous result."""
MIN_REST_SECONDS = 5.0
REST_SECONDS_PER_PART = 0.03
"""The pause between two computations: five minutes for 10,000 parts."""
KEPT_SECONDS = 1_800.0
"""A result is dropped at this age, which also frees its memory."""
STEP_SECONDS = 0.02
PAUSE_SECONDS = 0.01
"""Work and sleep alternate at this pace. Yielding to the loop alone would starve the threads that store results."""


@dataclass(frozen=True, slots=True)
class Ranking:
    """The figures of a service's parts as of ``at``, the worst first, and the counts behind them."""

    at: float
    lines: list[PartUptime]
    counts: PartCounts
    verdicts: Counter[str]
    """The number of parts with each verdict. It is kept so that a scrape need not go through all lines."""


class LiveParts:
    """The parts of one service. ``problem`` says why the latest computation failed, if it did."""

    def __init__(self, uptime: LiveUptime, service: str) -> None:
        self._uptime = uptime
        self._service = service
        self._ranking: Ranking | None = None
        self._corrections: Corrections = ()
        """The corrections with which the latest computation began."""
        self._refresh = BackgroundRefresh(WAIT_SECONDS)
        self._expiry: asyncio.TimerHandle | None = None
        self.problem: str | None = None

    async def ranking(self) -> Ranking | None:
        """Start a computation if one is due, and return the latest result, or None if there is none yet."""
        await self._uptime.refresh()
        if self._corrections != self._uptime.known_corrections:
            self._refresh.rest(0.0)
        if self._refresh.is_due:
            self._corrections = self._uptime.known_corrections
            self._refresh.start(self._update())
        await self._refresh.wait_briefly()
        return self._ranking

    @property
    def latest(self) -> Ranking | None:
        """The latest result, if there is one. Reading it starts no computation."""
        return self._ranking

    async def renew(self) -> None:
        """Start a computation if one is due, and wait for its end."""
        await self.ranking()
        await self._refresh.wait()

    def calculator(self, counts: PartCounts) -> PartCalculator:
        """Return the parts with these counts, and with the outages and the planned work of this moment."""
        calculator = self._uptime.calculator()
        end = ceil(calculator.at)
        return PartCalculator(calculator, counts, self._service, (end - BUDGET_SECONDS, end))

    async def close(self) -> None:
        """Cancel a computation that is in progress."""
        self._keep(None)
        await self._refresh.close()

    async def _update(self) -> None:
        rest_seconds = MIN_REST_SECONDS
        try:
            ranking = await self._compute()
        except FeedUnavailable as error:
            logger.info("cannot read the ledger for the parts of %s: %s", self._service, error)
            self.problem = "the collector's counts cannot be read"
        except Exception:
            logger.exception("cannot compute the parts of %s", self._service)
            self.problem = "the alarm engine's log says why"
        else:
            self._keep(ranking)
            self.problem = None
            rest_seconds = max(rest_seconds, REST_SECONDS_PER_PART * len(ranking.lines))
        self._refresh.rest(rest_seconds)

    def _keep(self, ranking: Ranking | None) -> None:
        self._ranking = ranking
        if self._expiry:
            self._expiry.cancel()
        if ranking:
            self._expiry = asyncio.get_running_loop().call_later(KEPT_SECONDS, self._keep, None)

    async def _compute(self) -> Ranking:
        ledger = await self._uptime.read_ledger()
        calculator = self._uptime.calculator()
        counts = await read_part_counts(
            ledger, calculator, [self._service], calculator.at - BUDGET_SECONDS, calculator.at
        )
        parts = self.calculator(counts)
        lines = []
        paused_at = time.monotonic()
        for line in parts.uptimes():
            lines.append(line)
            if time.monotonic() - paused_at >= STEP_SECONDS:
                await asyncio.sleep(PAUSE_SECONDS)
                paused_at = time.monotonic()
        _, at = parts.period
        return Ranking(at, sorted(lines, key=worst_part_first), counts, count_verdicts(lines))
