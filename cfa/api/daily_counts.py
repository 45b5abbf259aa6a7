"""Read each published service's good and bad attempts by local day from the collectors' ledgers (shell).

The ledgers can be slow, so they are read in the background and never delay the current state for long.

A ledger returns *points*, each with one service's counts in one time step.
"""

import asyncio
import logging
import ssl
import time
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from cfa.api.ledger_points import LEDGER_TIMEOUT_SECONDS, decode_points
from cfa.api.public.days import Calendar, CountsByDay
from cfa.config import CfaConfig
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.wire.service_points import STORE, Point

logger = logging.getLogger("cfa.api")

REFRESH_SECONDS = 10.0
WAIT_SECONDS = 1.0


class DailyCounts:
    """A cache of daily counts. ``store_name`` is the name of the service for tables that belong to no other."""

    def __init__(self, config: CfaConfig, store_name: str, tls: ssl.SSLContext | None) -> None:
        self._config, self._store_name, self._tls = config, store_name, tls
        self._counts: dict[str, CountsByDay] = {}
        self.counted_at: dict[str, float] = {}
        """By service, the time of day until which its counts reach."""
        self._requested_at: dict[str, float] = {}
        self._refresh = BackgroundRefresh(WAIT_SECONDS)

    async def get(self, names: Collection[str], calendar: Calendar, at: float) -> Mapping[str, CountsByDay]:
        """Return the latest counts by service, waiting briefly for a refresh that is due. ``at`` is the time of day."""
        now = time.monotonic()
        due = [name for name in names if now - self._requested_at.get(name, -REFRESH_SECONDS) >= REFRESH_SECONDS]
        if due and self._refresh.is_due:
            self._requested_at |= dict.fromkeys(due, now)
            self._refresh.start(self._load(due, calendar, at))
            await self._refresh.wait_briefly()
        return self._counts

    async def close(self) -> None:
        """Cancel a refresh that is in progress."""
        await self._refresh.close()

    async def _load(self, names: Sequence[str], calendar: Calendar, at: float) -> None:
        """Replace the counts of these services with the sum of all readable ledgers; keep them if there is none."""
        # The ledgers know the store's service as ``STORE``, whatever name it is shown under.
        by_ledger_name = {STORE if name == self._store_name else name: name for name in names}
        results = await asyncio.gather(*(self._read(url, by_ledger_name, calendar) for url in self._config.ledger_urls))
        if all(result is None for result in results):
            return
        points: dict[str, list[Point]] = {name: [] for name in names}
        for point in (point for result in results for point in result or ()):
            points[by_ledger_name[point.service]].append(point)
        self._counts |= {name: _sum_by_day(own, calendar) for name, own in points.items()}
        self.counted_at |= dict.fromkeys(names, at)

    async def _read(self, url: str, names: Collection[str], calendar: Calendar) -> list[Point] | None:
        client = CollectorClient(url, self._config.collector_token_file, self._tls)
        points: list[Point] = []
        query: dict[str, Any] = {"kind": "tables", "service": list(names)}
        try:
            for days in calendar.ranges():
                query |= {"start": days.start, "end": days.stop, "step": days.step}
                points += await client.fetch("/v1/points", query, LEDGER_TIMEOUT_SECONDS, decode_points)
        except FeedUnavailable as error:
            logger.info("cannot read the status page's history: %s", error)
            return None
        finally:
            await client.close()
        return points


def _sum_by_day(points: Sequence[Point], calendar: Calendar) -> CountsByDay:
    """Sum one service's points. Only the best source counts: canaries if there are any, otherwise request counters."""
    # A point's source is an index into a list that has the best source first.
    source = min((point.source for point in points), default=None)
    counts: dict[int, tuple[int, int]] = {}
    for point in points:
        if point.source == source:
            day = calendar.midnight_before(point.start)
            good, bad = counts.get(day, (0, 0))
            # A point's counts begin with the good and the bad attempts.
            counts[day] = (good + point.counts[0], bad + point.counts[1])
    return counts
