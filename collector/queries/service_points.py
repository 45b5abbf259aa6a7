"""Compute the points of the console's graphs: request counts summed by service and time step (shell).

A step is the time span that one point covers. Each step is read once for all services and cached. The cache entry
carries the step's *revision*, a number that grows whenever the ledger's counts for the step are corrected. A step that
is still receiving counts has no revision and is always read again.
"""

import asyncio
import zlib
from collections import defaultdict
from collections.abc import AsyncIterator, Collection
from functools import lru_cache, partial
from typing import NamedTuple

import numpy as np
from msgspec.structs import replace

from collector.ledger.columns import sum_tables
from collector.queries.ledger import LedgerReader
from fivenines_core.model.location_counts import GOOD_AND_BAD, WIDTH, location_counts, service_and_location
from fivenines_core.model.resources import owner_of, service_of, service_of_key
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Source
from fivenines_core.wire.counts import BUCKETS, OUTCOMES
from fivenines_core.wire.service_points import ALL_SERVICES, SOURCES, STORE, Point
from fivenines_core.wire.totals import TotalKey, Totals

CACHED_STEPS_MAX = 2_000
"""The number of steps whose sums are cached; the console's fixed time ranges together have about 850."""
CACHED_PARTS_MAX = 32
_ALL_LOCATIONS = "all_locations"
"""The kind ``locations`` summed over all services. It is cached apart, so that reading it stays cheap with thousands."""
_WIDTHS = {"tables": 2, "left_out": 1, "cells": 2, "latency": BUCKETS, "locations": WIDTH, _ALL_LOCATIONS: WIDTH}
"""The number of counts in a point of each kind. Two are the good and the bad requests."""
_KINDS_BY_PART = ("tables", "left_out", "latency")
_LEDGER_KINDS = {_ALL_LOCATIONS: "locations", "left_out": "tables"}
_LEFT_OUT = np.array([[outcome.is_excluded for outcome in OUTCOMES]], np.int64)
"""Multiplying counts by outcome with this row gives the requests that are neither good nor bad."""


_LINE_NUMBER = 0
_KEY_COLUMNS = 2
"""A step's sums begin with the columns of the line's number and of the source."""


class _Line(NamedTuple):
    name: str
    location: str


class ServicePoints:
    """Reads graph points from the ledger, and caches the sums of each step.

    A step's sums are an integer array whose columns are the line number, the source (an index into ``SOURCES``, such as
    canary attempts) and the counts. A *line* is a service, or for the ``kind`` ``cells`` a check at one location, or
    for ``locations`` a service at one location. The counts are those of :class:`Point`.

    The sums of all services leave out their parts, of which there may be thousands. So a part that is asked for, such
    as ``api/acme``, gets an instance of its own, which reads only that ``part``.
    """

    def __init__(self, reader: LedgerReader, part: str | None = None) -> None:
        self._reader = reader
        self._part = part
        self._of_part = lru_cache(CACHED_PARTS_MAX)(partial(ServicePoints, reader))
        """A function that returns a part's own instance."""
        self._line_numbers: dict[_Line, int] = {}
        self._cache: dict[tuple[str, int, int], tuple[int | None, bytes]] = {}
        """The revision and the compressed sums of each step, by kind, start and end."""
        self._lock = asyncio.Lock()

    async def read(self, kind: str, services: Collection[str], starts: range) -> list[Point]:
        """Return the points of the given services or parts; a step without counts has none."""
        if kind == "locations":
            return await self._read_locations(services, starts)
        # ``service_of`` gives a service only for the name of a part.
        parts = set(filter(service_of, services)) if kind in _KINDS_BY_PART else set()
        points = []
        if whole := set(services) - parts:
            points += await self.read_lines(kind, whole, starts)
        for part in parts:
            of_service = await self._of_part(part).read_lines(kind, [owner_of(part)], starts)
            points += [replace(point, service=part) for point in of_service]
        return points

    async def read_lines(self, kind: str, services: Collection[str], starts: range) -> list[Point]:
        """Return the points of these services in this instance's own sums."""
        return [point async for points in self._read_steps(kind, services, starts) for point in points]

    async def _read_locations(self, services: Collection[str], starts: range) -> list[Point]:
        """Return each location's sums over all steps: for each of ``services``, or else for all services together."""
        sums: dict[tuple[str, str], Ints] = defaultdict(lambda: np.zeros(WIDTH, np.int64))
        kind, wanted = ("locations", services) if services else (_ALL_LOCATIONS, [ALL_SERVICES])
        async for points in self._read_steps(kind, wanted, starts):
            for point in points:
                sums[point.service, point.location] += point.counts
        return [
            Point(service=name, source=0, start=starts.start, counts=counts.tolist(), location=location)
            for (name, location), counts in sums.items()
        ]

    async def _read_steps(self, kind: str, services: Collection[str], starts: range) -> AsyncIterator[list[Point]]:
        """Yield the points of these services, one step at a time."""
        wanted = set(services)
        wanted_lines = {}
        known_line_count = 0
        for start, revision in (await self._reader.revisions(starts)).items():
            async with self._lock:
                sums = await self._read_sums(kind, start, min(start + starts.step, starts.stop), revision)
            # Reading a step may have numbered new lines.
            if known_line_count < len(self._line_numbers):
                known_line_count = len(self._line_numbers)
                wanted_lines = {
                    number: line for line, number in list(self._line_numbers.items()) if line.name in wanted
                }
            is_wanted = np.isin(sums[_LINE_NUMBER], list(wanted_lines))
            yield [
                Point(wanted_lines[number].name, source, start, counts, wanted_lines[number].location)
                for number, source, *counts in sums[:, is_wanted].T.tolist()
                if any(counts)
            ]
            await asyncio.sleep(0)  # a cached step awaits nothing, and batches must not wait for a hundred of them

    async def _read_sums(self, kind: str, start: int, end: int, revision: int | None) -> Ints:
        if revision is None and end - start > HOUR_SECONDS:  # split an open step, so that its finished hours are cached
            revisions = await self._reader.revisions(range(start, end, HOUR_SECONDS))
            hours = [
                await self._read_sums(kind, at, min(at + HOUR_SECONDS, end), hour_revision)
                for at, hour_revision in revisions.items()
            ]
            return await asyncio.to_thread(sum_tables, hours)
        # The entry is put back at the end, so the first one is always the least recently used.
        cached_revision, packed = self._cache.pop((kind, start, end), (None, b""))
        if revision is None or cached_revision != revision:
            packed = await asyncio.to_thread(_compress_sum, await self._read_chunks(kind, start, end))
        self._cache[kind, start, end] = (revision, packed)
        if len(self._cache) > CACHED_STEPS_MAX:
            del self._cache[next(iter(self._cache))]
        return np.frombuffer(zlib.decompress(packed), np.int64).reshape(_KEY_COLUMNS + _WIDTHS[kind], -1)

    async def _read_chunks(self, kind: str, start: int, end: int) -> list[Ints]:
        """Return a step's sums in pieces. Six hours of 30 locations with 1,000 services would take 400 MB at once."""
        ledger_kind = _LEDGER_KINDS.get(kind, kind)
        seconds = HOUR_SECONDS if ledger_kind == "locations" else end - start
        chunks = []
        where = {"table": self._part} if self._part else None
        for at in range(start, end, seconds):
            totals = await self._reader.totals(ledger_kind, at, min(at + seconds, end), "large", where=where)
            chunks.append(await asyncio.to_thread(self._sum_by_line, kind, totals))
        return chunks

    def _sum_by_line(self, kind: str, totals: Totals) -> Ints:
        """Sum totals by line and source. Those two are looked up once for each key, and then given to all its rows."""
        of_keys = np.array([self._get_line_and_source(kind, key) for key in totals.keys], np.int64)
        lines_and_sources = of_keys.reshape(-1, _KEY_COLUMNS)[totals.key].T
        if totals.kind == "locations":
            counts = location_counts(totals)
        elif kind == "left_out":
            counts = _LEFT_OUT @ totals.counts
        else:
            counts = totals.counts if kind == "latency" else GOOD_AND_BAD @ totals.counts
        rows = np.concatenate([lines_and_sources, counts])
        return sum_tables([rows[:, lines_and_sources[_LINE_NUMBER] >= 0]])

    def _get_line_and_source(self, kind: str, key: TotalKey) -> tuple[int, int]:
        """Return the key's line number and source index; both are -1 for counts that no graph shows."""
        # Left out are untrusted canaries, excluded times, and storage nodes, which repeat their routers' counts.
        if key.untrusted or key.excluded or key.at_node or (key.source, key.level) not in SOURCES:
            return -1, -1
        if (line := _line_of(kind, key)) is None:
            return -1, -1
        return self._line_numbers.setdefault(line, len(self._line_numbers)), SOURCES.index((key.source, key.level))


def _compress_sum(chunks: list[Ints]) -> bytes:
    return zlib.compress(sum_tables(chunks).tobytes(), 1)


def _line_of(kind: str, key: TotalKey) -> _Line | None:
    if kind in _KINDS_BY_PART:
        return _Line(service_of_key(key) or STORE, location="")
    if kind == "cells":
        return _Line(key.check or "", key.zone or "") if key.source is Source.CANARY else None
    if not (line := service_and_location(key)):
        return None
    service, location = line
    return _Line(ALL_SERVICES if kind == _ALL_LOCATIONS else service, location)
