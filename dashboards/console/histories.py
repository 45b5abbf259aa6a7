"""Cache the time series behind the console's graphs, and refresh them in the background (shell).

The series come from database queries that can be slow. With the cache, they never delay the display of current state.
"""

import asyncio
import time
from collections.abc import Sequence
from urllib.parse import urlencode

import msgspec

from dashboards.console.engine_client import LONG_TIMEOUT_SECONDS, AlarmEngineClient, Unavailable
from dashboards.console.payloads import History, Series

REFRESH_SECONDS = 5.0
EXPIRY_SECONDS = 300.0
WAIT_SECONDS = 0.05


class HistoryCache:
    """The latest series of each service and time range that was requested recently."""

    def __init__(self, engine: AlarmEngineClient) -> None:
        self._engine = engine
        self._refreshes: dict[tuple[str, str], tuple[float, asyncio.Task[None]]] = {}
        self._series: dict[tuple[str, str], Series] = {}

    async def get(self, names: Sequence[str], span: str, wait: float = WAIT_SECONDS) -> dict[str, Series]:
        """Return the series by service name. One that is still loading is missing; one that failed has no points."""
        now = time.monotonic()
        for key in [key for key, (at, _) in self._refreshes.items() if now - at > EXPIRY_SECONDS]:
            del self._refreshes[key]
            self._series.pop(key, None)
        if due := [name for name in names if self._is_due(name, span, now)]:
            task = asyncio.create_task(self._refresh(due, span))
            self._refreshes |= {(name, span): (now, task) for name in due}
        if loading := {self._refreshes[name, span][1] for name in names if (name, span) not in self._series}:
            await asyncio.wait(loading, timeout=wait)
        return {name: self._series[name, span] for name in names if (name, span) in self._series}

    def _is_due(self, name: str, span: str, now: float) -> bool:
        refresh = self._refreshes.get((name, span))
        return refresh is None or (refresh[1].done() and now - refresh[0] > REFRESH_SECONDS)

    async def _refresh(self, names: list[str], span: str) -> None:
        query = urlencode({"service": names, "range": span}, doseq=True)
        try:
            history = await self._engine.read(f"/v1/history?{query}", History, LONG_TIMEOUT_SECONDS)
        except Unavailable:
            history = History(start=0.0, step=1.0)
        for name in names:
            series = history.services.get(name, Series())
            self._series[name, span] = msgspec.structs.replace(
                series, start=history.start, step=history.step, is_partial=bool(history.ledgers_missing)
            )
