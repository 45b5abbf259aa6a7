"""Cache the time series behind the console's graphs, and refresh them in the background (shell).

This way a slow ledger query never delays the display of the current state.
"""

import asyncio
import time
from collections.abc import Sequence
from urllib.parse import urlencode

import msgspec

from dashboards.console.payloads import History, Series
from dashboards.console.upstream import LONG_PATIENCE_SECONDS, Judgement, Unavailable

REFRESH_SECONDS = 5.0
KEPT_SECONDS = 300.0
WAIT_SECONDS = 0.05


class Histories:
    """The latest series of each service and time range that was requested recently."""

    def __init__(self, judgement: Judgement) -> None:
        self._judgement = judgement
        self._asked: dict[tuple[str, str], tuple[float, asyncio.Task[None]]] = {}
        self._known: dict[tuple[str, str], Series] = {}

    async def of(self, names: Sequence[str], span: str, wait: float = WAIT_SECONDS) -> dict[str, Series]:
        """Return the series by service name. One that is still loading is missing; one that failed has no points."""
        now = time.monotonic()
        for key in [key for key, (at, _) in self._asked.items() if now - at > KEPT_SECONDS]:
            del self._asked[key]
            self._known.pop(key, None)
        if due := [name for name in names if self._is_due(name, span, now)]:
            task = asyncio.create_task(self._refresh(due, span))
            self._asked |= {(name, span): (now, task) for name in due}
        if loading := {self._asked[name, span][1] for name in names if (name, span) not in self._known}:
            await asyncio.wait(loading, timeout=wait)
        return {name: self._known[name, span] for name in names if (name, span) in self._known}

    def _is_due(self, name: str, span: str, now: float) -> bool:
        refresh = self._asked.get((name, span))
        return refresh is None or (refresh[1].done() and now - refresh[0] > REFRESH_SECONDS)

    async def _refresh(self, names: list[str], span: str) -> None:
        query = urlencode({"service": names, "range": span}, doseq=True)
        try:
            history = await self._judgement.read(f"/v1/history?{query}", History, LONG_PATIENCE_SECONDS)
        except Unavailable:
            history = History(start=0.0, step=1.0)
        for name in names:
            series = history.services.get(name, Series())
            self._known[name, span] = msgspec.structs.replace(
                series, start=history.start, step=history.step, is_partial=bool(history.ledgers_missing)
            )
