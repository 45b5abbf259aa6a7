"""The times and the incidents that an operator has taken out of the figures (pure)."""

import msgspec


class LedgerExclusion(msgspec.Struct, frozen=True):
    """One entry of the collector's ``GET /v1/exclusions``."""

    id: int
    start: float
    end: float
    where: dict[str, str]
    in_force: bool
    who: str = ""
    reason: str = ""


class IncidentExclusion(msgspec.Struct, frozen=True, kw_only=True):
    """An incident whose downtime up to ``at`` does not count.

    ``service`` is the service or part to which this applies, or None if it applies to all. Later downtime counts, so
    that a relapse is never excluded unseen. ``incident`` may be the id of an outage.
    """

    incident: str
    service: str | None
    at: float
    by: str
    reason: str
    public_reason: str = ""
