"""Public import path for series, readings and batches: re-exports :mod:`fivenines_core.wire.series` (pure)."""

from dataclasses import dataclass

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS as LATENCY_BOUNDS_MS  # noqa: PLC0414
from fivenines_core.wire.categories import Connection, Level, OperationClass, Source
from fivenines_core.wire.series import *  # noqa: F403


@dataclass(frozen=True, slots=True, kw_only=True)
class Series:  # type: ignore[no-redef]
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
