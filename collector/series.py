"""Public import path for series, readings and batches: re-exports :mod:`fivenines_core.wire.series` (pure)."""

# ruff: noqa: F401

from dataclasses import dataclass

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Connection, Level, OperationClass, Source
from fivenines_core.wire.series import (
    COLLECTOR,
    COVERED_SECONDS_MAX,
    DURABILITY_GAUGES,
    PUSHED_DOUBT_SECONDS,
    PUSHED_ROLE,
    CutOff,
    FeedEntry,
    Health,
    Instances,
    PartReadings,
    Reading,
    RequestFate,
    ScrapeState,
    ServerState,
    TrafficTimes,
    Unobserved,
    seconds_covered,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Series:
    """The dimensions of a count, for programs that send bulk counters.

    It is :class:`fivenines_core.wire.series.Series` with the fields' stored names, which such programs use as keywords.
    """

    vantage: Source
    host: str
    zone: str
    operation: OperationClass
    table: str
    endpoint: str | None = None
    connection: Connection | None = None
    partition: str | None = None
    router: str | None = None
    router_zone: str | None = None
    node: str | None = None
    node_zone: str | None = None
    level: Level = Level.ATTEMPT
    software_version: str | None = None
