"""Compute the points of the console's graphs: request counts summed by service and time step (shell).

A step is the time span that one point covers. Each step is read once for all services and cached. The cache entry
carries the step's *revision*, a number that grows whenever the ledger's counts for the step are corrected. A step that
is still receiving counts has no revision and is always read again.
"""

import asyncio
import zlib
from collections.abc import Collection

import numpy as np

from collector.ledger.columns import sum_tables
from collector.queries.ledger import LedgerReader
from fivenines_core.model.subject import service_of
from fivenines_core.wire.counts import BUCKETS, OUTCOMES
from fivenines_core.wire.observation import Outcome, Vantage
from fivenines_core.wire.service_points import SOURCES, STORE, Point
from fivenines_core.wire.totals import Ints, TotalKey, Totals

CACHED_STEPS_MAX = 2_000
"""The number of steps whose sums are cached; the console's fixed time ranges together have about 850."""
HOUR = 3600
_GOOD_AND_BAD = np.array(
    [[outcome is Outcome.SUCCESS for outcome in OUTCOMES], [outcome.is_bad for outcome in OUTCOMES]], np.int64
)


class ServicePoints:
    """Reads graph points from the ledger, and caches the sums of each step.

    A step's sums are an integer array whose columns are the line number, the source (an index into ``SOURCES``, such as
    canary attempts) and the counts. A *line* is a service, or for the ``kind`` ``cells`` a check at one location. The
    counts are latency buckets if ``kind`` is ``latency``, and otherwise good and bad requests.
    """

    def __init__(self, reader: LedgerReader) -> None:
        self._reader = reader
        self._line_numbers: dict[tuple[str, str], int] = {}
        self._cache: dict[tuple[str, int, int], tuple[int | None, bytes]] = {}
        self._lock = asyncio.Lock()

    async def read(self, kind: str, services: Collection[str], starts: range) -> list[Point]:
        """Return the points of the given services; a step without counts has none."""
        points, wanted, lines, known = [], set(services), {}, 0
        for start, revision in (await self._reader.revisions(starts)).items():
            async with self._lock:
                sums = await self._read_sums(kind, start, min(start + starts.step, starts.stop), revision)
            if known < len(self._line_numbers):
                known = len(self._line_numbers)
                lines = {number: line for line, number in self._line_numbers.items() if line[0] in wanted}
            points += [
                Point(lines[number][0], source, start, counts, lines[number][1])
                for number, source, *counts in sums[:, np.isin(sums[0], list(lines))].T.tolist()
                if any(counts)
            ]
        return points

    async def _read_sums(self, kind: str, start: int, end: int, revision: int | None) -> Ints:
        if revision is None and end - start > HOUR:  # only its last hour is still open
            revisions = await self._reader.revisions(range(start, end, HOUR))
            hours = [
                await self._read_sums(kind, at, min(at + HOUR, end), hour_revision)
                for at, hour_revision in revisions.items()
            ]
            return await asyncio.to_thread(sum_tables, hours)
        cached = self._cache.pop((kind, start, end), None)
        if cached is None or revision is None or cached[0] != revision:
            cached = revision, await asyncio.to_thread(self._pack_sums, await self._reader.totals(kind, start, end))
        self._cache[kind, start, end] = cached
        if len(self._cache) > CACHED_STEPS_MAX:
            del self._cache[next(iter(self._cache))]
        return np.frombuffer(zlib.decompress(cached[1]), np.int64).reshape(
            2 + (BUCKETS if kind == "latency" else 2), -1
        )

    def _pack_sums(self, totals: Totals) -> bytes:
        """Sum ``totals`` by line and source, and compress the result for the cache."""
        lines_and_sources = (
            np.array([self._get_line_and_source(totals.kind, key) for key in totals.keys], np.int64)
            .reshape(-1, 2)[totals.key]
            .T
        )
        rows = np.concatenate(
            [lines_and_sources, totals.counts if totals.kind == "latency" else _GOOD_AND_BAD @ totals.counts]
        )
        return zlib.compress(sum_tables([rows[:, lines_and_sources[0] >= 0]]).tobytes(), 1)

    def _get_line_and_source(self, kind: str, key: TotalKey) -> tuple[int, int]:
        """Return the key's line number and source index; both are -1 for counts that no graph shows."""
        if key.recused or key.excluded or key.at_node or (key.vantage, key.level) not in SOURCES:
            return -1, -1
        if kind != "cells":
            line = service_of(key.table or "", key.operation) or STORE, ""
        elif key.vantage is Vantage.CANARY:
            line = key.endpoint or "", key.zone or ""
        else:
            return -1, -1
        return self._line_numbers.setdefault(line, len(self._line_numbers)), SOURCES.index((key.vantage, key.level))
