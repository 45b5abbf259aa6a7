"""Compute the points of the console's graphs: counts summed by service and time step (shell).

A step is read once for all services and cached; it is read again only when its intervals change.
"""

import asyncio
import zlib
from collections.abc import Collection

import numpy as np

from collector.ledger.columns import total
from collector.queries.ledger import Reader
from fivenines_core.wire.counts import BUCKETS, OUTCOMES
from fivenines_core.wire.observation import Outcome
from fivenines_core.wire.series import service_of
from fivenines_core.wire.service_points import SOURCES, STORE, Point
from fivenines_core.wire.totals import Ints, TotalKey, Totals

KEPT_MOST = 1_000
"""The number of steps whose sums are cached; the console's time ranges together have about 600."""
HOUR = 3600
_GOOD_AND_BAD = np.array(
    [[outcome is Outcome.SUCCESS for outcome in OUTCOMES], [outcome.is_bad for outcome in OUTCOMES]], np.int64
)


class ServicePoints:
    """Cache of sums by step, in the ledger's column layout with service and source in place of series and flags."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self._numbers: dict[str, int] = {}
        self._kept: dict[tuple[str, int, int], tuple[int | None, bytes]] = {}
        self._turn = asyncio.Lock()

    async def read(self, kind: str, services: Collection[str], starts: range) -> list[Point]:
        """Return the points of the given services; a step without counts has none."""
        points = []
        for start, revision in (await self._reader.revisions(starts)).items():
            async with self._turn:
                sums = await self._sums(kind, start, min(start + starts.step, starts.stop), revision)
            names = {self._numbers[name]: name for name in services if name in self._numbers}
            rows = sums[:, np.isin(sums[0], list(names))].T.tolist()
            points += [Point(names[number], source, start, counts) for number, source, *counts in rows if any(counts)]
        return points

    async def _sums(self, kind: str, start: int, end: int, revision: int | None) -> Ints:
        if revision is None and end - start > HOUR:  # only its last hour is still open
            revisions = await self._reader.revisions(range(start, end, HOUR))
            hours = [
                await self._sums(kind, at, min(at + HOUR, end), hour_revision)
                for at, hour_revision in revisions.items()
            ]
            return await asyncio.to_thread(total, hours)
        cached = self._kept.pop((kind, start, end), None)
        if cached is None or revision is None or cached[0] != revision:
            cached = revision, await asyncio.to_thread(self._packed, await self._reader.totals(kind, start, end))
        self._kept[kind, start, end] = cached
        if len(self._kept) > KEPT_MOST:
            del self._kept[next(iter(self._kept))]
        return np.frombuffer(zlib.decompress(cached[1]), np.int64).reshape(
            2 + (BUCKETS if kind == "latency" else 2), -1
        )

    def _packed(self, totals: Totals) -> bytes:
        owners = np.array([self._owner(key) for key in totals.keys], np.int64).reshape(-1, 2)[totals.key].T
        rows = np.concatenate([owners, totals.counts if totals.kind == "latency" else _GOOD_AND_BAD @ totals.counts])
        return zlib.compress(total([rows[:, owners[0] >= 0]]).tobytes(), 1)

    def _owner(self, key: TotalKey) -> tuple[int, int]:
        """Return the key's service number and source index; both are -1 for counts that no graph shows."""
        if key.recused or key.excluded or key.at_node or (key.vantage, key.level) not in SOURCES:
            return -1, -1
        service = service_of(key.table or "", key.operation) or STORE
        return self._numbers.setdefault(service, len(self._numbers)), SOURCES.index((key.vantage, key.level))
