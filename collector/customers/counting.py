"""Counts of customers' attempts and calls, second by second, until they are handed on (pure)."""

from dataclasses import dataclass, field
from typing import NamedTuple

from collector.customers.directory import Who
from collector.ingest.submission import LastPoint
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.observation import Connection, Level, Observation, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Reading, Series, Unobserved

FAILURES_KEPT = 200
"""Whole failures that one customer may hand on at a time; their counts are complete all the same."""
METRICS = "metrics"
"""As what the receivers of metrics tell what is unobserved."""
READINGS_MAX = 5_000
"""Readings of one customer in a batch; more of them make another batch."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Meaning:
    """What a metric's point counts, and for whom. ``outcome`` None: a word that nobody has explained to us."""

    customer: str
    zone: str
    table: str
    operation: OperationClass
    level: Level
    outcome: Outcome | None
    endpoint: str | None = None


@dataclass(slots=True)
class _Cell:
    counts: dict[Outcome, int] = field(default_factory=dict)
    unclear: int = 0
    latency: list[int] | None = None
    failures: list[Observation] = field(default_factory=list)
    points: list[LastPoint] = field(default_factory=list)


class Portion(NamedTuple):
    """Counts of one customer for one batch, what is unobserved, and the last points of the metric streams that they came from."""

    customer: str
    zone: str
    readings: tuple[Reading, ...]
    unobserved: tuple[Unobserved, ...] = ()
    points: tuple[LastPoint, ...] = ()


def series_of(who: Who, operation: OperationClass, level: Level, endpoint: str | None = None) -> Series:
    """The series of a customer's count."""
    return Series(
        vantage=Vantage.CUSTOMER,
        host=who.name,
        zone=who.zone,
        operation=operation,
        table=who.table,
        endpoint=endpoint,
        level=level,
    )


class Counting:
    """What was heard since the last :meth:`drain`. ``unkept`` counts failures whose details were let go."""

    def __init__(self) -> None:
        self._cells: dict[tuple[Series, int], _Cell] = {}
        self._kept: dict[str, int] = {}
        self.unkept = 0

    def add(
        self,
        series: Series,
        at: int,
        outcome: Outcome,
        count: int = 1,
        *,
        bucket: int | None = None,
        failure: Observation | None = None,
    ) -> None:
        """Count; ``bucket``: the place of a success's latency; ``failure``: the attempt, whole."""
        cell = self._cells.get((series, at))
        if cell is None:
            cell = self._cells[series, at] = _Cell()
        cell.counts[outcome] = cell.counts.get(outcome, 0) + count
        if bucket is not None:
            self.measure(series, at, bucket, count)
        if failure is not None:
            self._keep(cell, series.host, failure)

    def measure(self, series: Series, at: int, bucket: int, count: int) -> None:
        """Latencies of ``count`` successes."""
        cell = self._cells.setdefault((series, at), _Cell())
        if cell.latency is None:
            cell.latency = [0] * BUCKETS
        cell.latency[bucket] += count

    def miss(self, series: Series, at: int, count: int) -> None:
        """Requests of which nobody knows how they ended: neither good nor bad, but unobserved."""
        self._cells.setdefault((series, at), _Cell()).unclear += count

    def remember(self, series: Series, at: int, point: LastPoint) -> None:
        """The stream's point that was counted as ``series``; nothing when it added nothing."""
        cell = self._cells.get((series, at))
        if cell is not None:
            cell.points.append(point)

    def _keep(self, cell: _Cell, host: str, failure: Observation) -> None:
        kept = self._kept.get(host, 0)
        if kept >= FAILURES_KEPT:
            self.unkept += 1
            return
        self._kept[host] = kept + 1
        cell.failures.append(failure)

    def __len__(self) -> int:
        return len(self._cells)

    def drain(self) -> list[Portion]:
        """All that was counted, which is forgotten here."""
        by_customer: dict[tuple[str, str], list[tuple[Series, int, _Cell]]] = {}
        for (series, at), cell in self._cells.items():
            by_customer.setdefault((series.host, series.zone), []).append((series, at, cell))
        self._cells, self._kept = {}, {}
        return [
            _portion(who, counted[start : start + READINGS_MAX])
            for who, counted in by_customer.items()
            for start in range(0, len(counted), READINGS_MAX)
        ]


def _portion(who: tuple[str, str], counted: list[tuple[Series, int, _Cell]]) -> Portion:
    readings = tuple(
        Reading(
            series=series,
            at=at,
            counts=cell.counts,
            latency=tuple(cell.latency or ()),
            failures=tuple(cell.failures),
        )
        for series, at, cell in counted
    )
    unobserved = tuple(
        Unobserved(
            endpoint=METRICS,
            connection=Connection.POOLED,
            operation=series.operation,
            at=at,
            count=cell.unclear,
            reason="unknown_outcome",
        )
        for series, at, cell in counted
        if cell.unclear
    )
    return Portion(*who, readings, unobserved, tuple(point for _, _, cell in counted for point in cell.points))
