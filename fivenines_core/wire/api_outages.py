"""The outages of a service or a part, from ``GET /v1/outages`` (pure)."""

import msgspec

from fivenines_core.wire.api_parts import PartOutage
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.part import ServiceOrPart, parse_name
from fivenines_core.wire.recorded_times import RecordedTime


class Outage(PartOutage, frozen=True, kw_only=True):
    """A stretch of downtime. Its ``id`` can be excluded like an incident's. It has ``parts`` if it spared the others."""

    id: str
    parts: tuple[str, ...] = ()
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0


class Outages(msgspec.Struct, frozen=True, kw_only=True):
    """The outages of a service or a part from ``since`` to ``until``, newest first.

    With ``scattered_seconds`` they add up to ``downtime_seconds``, which is null if that time was not watched.
    ``exclusions`` are those that were made of these outages, or of their incidents. ``gaps`` are the silences in which
    the service usually has requests, and ``recorded`` has what operators have recorded for it or its parts in this time.
    ``has_parts`` is true for a service that is divided into tenants or routes.
    """

    service: str
    since: float
    until: float
    time_zone: str
    downtime_seconds: float | None
    scattered_seconds: float
    outages: list[Outage]
    exclusions: list[IncidentExclusion]
    gaps: list[tuple[float, float]] = []
    left_out_gaps: list[tuple[float, float]] = []
    """Those of the gaps in which requests did arrive, but only left-out ones, such as with 403."""
    recorded: list[RecordedTime] = []
    has_parts: bool = False

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that it is about."""
        return parse_name(self.service)
