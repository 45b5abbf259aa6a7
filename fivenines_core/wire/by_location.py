"""The response of the alarm engine's ``GET /v1/by-location``: availability and latency from each location (pure)."""

import msgspec


class LocationFigures(msgspec.Struct, frozen=True, kw_only=True):
    """One location's planned probes of one service, or of all. None means that nothing was measured.

    ``assigned`` is false if the configuration gives the location no such check; it may have run one earlier. The
    percentiles are those of good probes, estimated from histogram buckets.
    """

    location: str
    assigned: bool = True
    good: int = 0
    bad: int = 0
    availability: float | None = None
    p50_ms: float | None = None
    p99_ms: float | None = None


class ByLocation(msgspec.Struct, frozen=True, kw_only=True):
    """Each location's figures from ``start`` until ``at``, worst first. ``service`` is None for all services together.

    ``locations`` is None while the first counts are ``loading``, and if no collector provides them. ``ledgers_missing``
    names the collectors whose counts are lacking.
    """

    at: float
    start: int
    range: str
    service: str | None = None
    locations: tuple[LocationFigures, ...] | None = None
    loading: bool = False
    ledgers_missing: tuple[str, ...] = ()

    @property
    def probing(self) -> list[LocationFigures]:
        """The locations that are to probe, or did so in this time."""
        return [row for row in self.locations or () if row.assigned or row.availability is not None]

    @property
    def others(self) -> list[str]:
        """The names of the locations that have nothing to do with the service."""
        return [row.location for row in self.locations or () if not row.assigned and row.availability is None]
