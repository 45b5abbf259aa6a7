"""Cache the time series behind the console's graphs, and refresh them in the background (shell).

The series come from database queries that can be slow. A page waits briefly for a series that is missing or stale, and
never for a routine refresh, so graphs do not hold up the current state.

What happens when a page asks for a series depends on its age. After ``REFRESH_SECONDS`` it is reloaded in the
background, after ``STALE_SECONDS`` the page also waits for that, and after ``CURRENT_SECONDS`` it is not shown.
"""

import asyncio
import math
import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from copy import replace
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import urlencode

from msgspec.structs import asdict

from dashboards.console.ages import CURRENT_SECONDS
from dashboards.console.engine_client import LONG_TIMEOUT_SECONDS, AlarmEngineClient, Unavailable
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.api_history import Graph, History, Series
from fivenines_core.wire.interval import INTERVAL_SECONDS

REFRESH_SECONDS = 4.0
"""A series is reloaded in the background at most this often, or four times as often while it has no data."""
STALE_SECONDS = 10.0
"""A page waits for the reload of a series that is older than this."""
EXPIRY_SECONDS = 300.0
"""A series that no page has had reloaded for this long is dropped."""
WAIT_SECONDS = 1.5
"""Pages wait for a series until this long after its load began."""
STEPS_MIN = 40
"""A series whose data fills fewer steps is fetched again for just that time, which gives shorter steps."""
SHORTEST_STEP_SECONDS = 10
CLOSE_UP_SECONDS = 4 * HOUR_SECONDS
"""The longest time for which the alarm engine gives uptime in steps under five minutes."""


@dataclass(frozen=True, slots=True)
class HistoryQuery:
    """The parameters of ``GET /v1/history``: a named ``range``, or a ``start`` with an optional ``end``.

    ``source`` asks for the real requests that ``servers`` or ``clients`` have counted. ``only="uptime"`` leaves out
    counts and latencies, which allows shorter steps.
    """

    range: str | None = None
    start: int | None = None
    end: int | None = None
    by_location: bool = False
    source: str | None = None
    only: str | None = None

    @property
    def is_drawn_large(self) -> bool:
        """True around an incident and in a service's details. Lists of services have no room for shorter steps."""
        return self.start is not None or self.by_location

    def path(self, names: Sequence[str]) -> str:
        """Return the request for these services."""
        by = "location" if self.by_location else None
        values = {"range": self.range, "start": self.start, "end": self.end, "by": by, "source": self.source}
        values["only"] = self.only
        query = {"service": names} | {name: value for name, value in values.items() if value}
        return f"/v1/history?{urlencode(query, doseq=True)}"


class _Refresh(NamedTuple):
    """A load of some series, with the monotonic time at which it began."""

    began_at: float
    task: asyncio.Task[None]


class HistoryCache:
    """The latest series of each service and query that was requested recently."""

    def __init__(self, engine: AlarmEngineClient) -> None:
        self._engine = engine
        self._refreshes: dict[tuple[str, HistoryQuery], _Refresh] = {}
        """The latest load, by service and query."""
        self._series: dict[tuple[str, HistoryQuery], Series] = {}
        self._loaded_at: dict[tuple[str, HistoryQuery], float] = {}

    async def get(self, names: Sequence[str], query: HistoryQuery, wait: float | None = None) -> dict[str, Series]:
        """Return the series by service name, waiting for ``wait`` seconds at most, or ``WAIT_SECONDS`` by default.

        A series is left out if its first load has not finished, or if it is too old, because a graph claims to reach
        until now. If its load has failed, it is returned without any points.
        """
        now = time.monotonic()
        self._drop_expired(now)
        if due := [name for name in names if self._is_due(name, query, now)]:
            task = asyncio.create_task(self._refresh(due, query))
            self._refreshes |= {(name, query): _Refresh(now, task) for name in due}
        stale = [name for name in names if self._age(name, query, now) > STALE_SECONDS]
        if awaited := [self._refreshes[name, query] for name in stale]:
            deadline = max(refresh.began_at for refresh in awaited) + (WAIT_SECONDS if wait is None else wait)
            await asyncio.wait({refresh.task for refresh in awaited}, timeout=max(0.0, deadline - now))
        return {name: self._series[name, query] for name in names if self._age(name, query, now) <= CURRENT_SECONDS}

    async def requests(
        self, name: str, sources: Collection[str], query: HistoryQuery, wait: float | None = None
    ) -> dict[str, Series | None]:
        """Return the real requests of a service or a part by source. A series that is still loading is None."""
        queries = [replace(query, source=source) for source in sources]
        found = await asyncio.gather(*(self.get([name], each, wait) for each in queries))
        return {source: by_name.get(name) for source, by_name in zip(sources, found, strict=True)}

    def _drop_expired(self, now: float) -> None:
        expired = [key for key, refresh in self._refreshes.items() if now - refresh.began_at > EXPIRY_SECONDS]
        for key in expired:
            del self._refreshes[key]
            self._series.pop(key, None)
            self._loaded_at.pop(key, None)

    def _age(self, name: str, query: HistoryQuery, now: float) -> float:
        return now - self._loaded_at.get((name, query), -math.inf)

    def _is_due(self, name: str, query: HistoryQuery, now: float) -> bool:
        refresh = self._refreshes.get((name, query))
        if refresh is None:
            return True
        began_at, task = refresh
        is_empty = self._series.get((name, query), Series()).first_step is None
        return task.done() and now - began_at > (REFRESH_SECONDS / 4 if is_empty else REFRESH_SECONDS)

    async def _refresh(self, names: list[str], query: HistoryQuery) -> None:
        loaded = await self._load(names, query)
        loaded |= await self._zoom_in(loaded, query)
        if query.is_drawn_large:
            loaded = {name: await self._with_close_up(name, series) for name, series in loaded.items()}
        self._series |= {(name, query): series for name, series in loaded.items()}
        self._loaded_at |= {(name, query): time.monotonic() for name in loaded}

    async def _zoom_in(self, coarse: dict[str, Series], query: HistoryQuery) -> dict[str, Series]:
        """Load again, with shorter steps, each series whose data fills only a few steps, and return the improved ones.

        A service that is ten minutes old would be a sliver in a graph of 24 hours, so only the time since its first
        data is asked for. Daily bars stay as they are.
        """
        # Services share a request if their data has the same start and the same source.
        groups: dict[tuple[float, str | None], list[str]] = defaultdict(list)
        for name, series in coarse.items():
            is_short = len(series.good) - (series.first_step or 0) < STEPS_MIN
            if series.first_data_at and is_short and SHORTEST_STEP_SECONDS < series.step < DAY_SECONDS:
                groups[series.first_data_at, series.source].append(name)
        finer = {}
        for (start, _), names in groups.items():
            shorter = HistoryQuery(start=int(start), end=query.end, source=query.source)
            for name, series in (await self._load(names, shorter)).items():
                if series.step < coarse[name].step and _reaches_as_far_back(series, coarse[name]):
                    # The shorter query does not ask for the counts by location, so those of the first are kept.
                    finer[name] = replace(series, locations=coarse[name].locations)
        # Shorter steps show more exactly where the data begins, so zoom in again until no series gets finer.
        if finer:
            finer |= await self._zoom_in(finer, query)
        return finer

    async def _with_close_up(self, name: str, series: Series) -> Series:
        """Add the uptime in shorter steps. Those of five minutes would draw a short outage too early and too shallow."""
        start = series.first_data_at
        end = series.start + len(series.good) * series.step
        if not series.has_uptime or series.step < INTERVAL_SECONDS or start is None or end - start > CLOSE_UP_SECONDS:
            return series
        query = HistoryQuery(start=int(start), end=int(end), only="uptime")
        close_up = (await self._load([name], query)).get(name)
        if close_up is None or not close_up.has_uptime:
            return series
        return replace(series, close_up=replace(close_up, source=series.source, is_partial=series.is_partial))

    async def _load(self, names: Sequence[str], query: HistoryQuery) -> dict[str, Series]:
        try:
            history = await self._engine.read(query.path(names), History, LONG_TIMEOUT_SECONDS)
        except Unavailable:
            history = History(start=0.0, step=1.0)
        series = {}
        for name in names:
            graph = history.services.get(name, Graph())
            if graph.loading:
                continue  # the page says so for a missing series, whereas an empty one means that there were no results
            series[name] = Series(
                **asdict(graph), start=history.start, step=history.step, is_partial=bool(history.ledgers_missing)
            )
        return series


def _reaches_as_far_back(fine: Series, coarse: Series) -> bool:
    """Return whether shorter steps lose nothing. They come from memory, which may begin later than the ledger."""

    def is_kept(fine_at: float | None, coarse_at: float | None) -> bool:
        if coarse_at is None:
            return True
        return fine_at is not None and fine_at < coarse_at + coarse.step

    return is_kept(fine.first_data_at, coarse.first_data_at) and is_kept(fine.first_attempt_at, coarse.first_attempt_at)
