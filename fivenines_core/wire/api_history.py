"""Graphs of services (pure)."""

from collections.abc import Iterable

import msgspec

from fivenines_core.wire.deployment import Deployment

OF_PART = "part"
"""The ``source`` of the graph of a tenant or route, which has only ``uptime`` and ``downtime_seconds``."""


class IncidentSpan(msgspec.Struct, frozen=True, kw_only=True):
    """The time span of an incident. ``end`` is None while it is open; only then can it have ``recovered_at``."""

    id: str = ""
    severity: str = "page"
    start: float
    end: float | None = None
    recovered_at: float | msgspec.UnsetType | None = msgspec.UNSET


class LocationCounts(msgspec.Struct, frozen=True, kw_only=True):
    """The probes of one check from one location."""

    location: str
    check: str
    good: int = 0
    bad: int = 0


class Graph(msgspec.Struct, frozen=True, kw_only=True):
    """One service over time.

    A step without attempts is null. ``uptime`` and ``downtime_seconds`` are null for a service without uptime, and their
    steps if unwatched or over 90 days old. ``interval_seconds`` is the time between its probes. ``locations`` is sent
    only on request, and is null if it is unknown. For a service with real traffic, ``sources`` has the uptime by its
    ``checks``, ``servers`` and ``clients`` alone, except in the range ``90d``. ``loading`` is true while the engine is
    still reading a part's counts, so that its empty graph says nothing about its requests. The range ``90d`` has no
    ``deployments``.

    A query with ``source`` gives the real requests that ``servers`` or ``clients`` have counted, in steps of at least
    five minutes, with ``requests_per_second`` and without uptime. A latency of ``latency_max_ms`` means that or more.
    Requests were counted from ``counted_since`` to ``counted_until``, so the first and the last step may be shorter.
    ``refused`` has the requests that got a 4xx or were left out for another reason, and is null for a step without any.
    The 4xx that a counter takes for ``good`` are in it only for the last day.

    A query with ``only=uptime`` gives no counts or latencies, so its steps can be as short as ten seconds at any age.
    With steps under five minutes, ``averaged`` lists any times whose downtime is known only as an average of minutes.
    """

    good: list[int | None] = []
    bad: list[int | None] = []
    uptime: list[float | None] | None = None
    downtime_seconds: list[float | None] | None = None
    uptime_estimated: bool = False
    averaged: list[tuple[float, float]] | msgspec.UnsetType = msgspec.UNSET
    sources: dict[str, list[float | None]] = {}
    p50_ms: list[float | None] = []
    p99_ms: list[float | None] = []
    latency_max_ms: float | None = None
    requests_per_second: list[float | None] = []
    refused: list[int | None] = []
    refused_per_second: list[float | None] = []
    counted_since: float | None = None
    counted_until: float | None = None
    incidents: list[IncidentSpan] = []
    deployments: list[Deployment] = []
    source: str | None = None
    interval_seconds: float | None = None
    loading: bool = False
    locations: list[LocationCounts] | msgspec.UnsetType | None = msgspec.UNSET


class Series(Graph, frozen=True, kw_only=True):
    """A ``Graph`` with the fields that the console fills in from its ``History``."""

    start: float = 0.0
    step: float = 1.0
    is_partial: bool = False
    close_up: Series | None = None
    """The uptime of the same time in shorter steps, without counts or latencies."""

    @property
    def has_uptime(self) -> bool:
        """False for a database, and for times that the alarm engine no longer has in memory."""
        return any(value is not None for value in self.uptime or ())

    @property
    def first_step(self) -> int | None:
        """The index of the first step with attempts, or with an uptime. None if there is none."""
        # The uptime from a log's past reaches further back than the first probe.
        firsts = (_first_known(self.good), _first_known(self.uptime or ()), _first_known(self.refused))
        return min((index for index in firsts if index is not None), default=None)

    @property
    def first_attempt_at(self) -> float | None:
        """The start of the first step with attempts, or None if there is none."""
        return None if (index := _first_known(self.good)) is None else self.start + index * self.step

    @property
    def first_data_at(self) -> float | None:
        """The start of the :attr:`first_step`, or None if there is none."""
        return None if (index := self.first_step) is None else self.start + index * self.step


def _first_known(values: Iterable[float | None]) -> int | None:
    return next((index for index, value in enumerate(values) if value is not None), None)


class History(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/history``."""

    at: float = 0.0
    range: str | None = None
    start: float
    step: float
    ledgers_missing: list[str] = []
    services: dict[str, Graph] = {}
