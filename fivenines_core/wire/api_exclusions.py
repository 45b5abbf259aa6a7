"""The requests that exclude an incident, and the preview of what an exclusion changes (pure)."""

import msgspec

from fivenines_core.wire.exclusion import IncidentExclusion


class ExcludeBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request to exclude an incident for some ``services`` and parts, or for all."""

    by: str
    reason: str
    public_reason: str = ""
    services: tuple[str, ...] = ()


class IncidentExclusions(msgspec.Struct, frozen=True, kw_only=True):
    """The exclusions of one incident that are in force."""

    exclusions: tuple[IncidentExclusion, ...]


class Figures(msgspec.Struct, frozen=True, kw_only=True):
    """A line's figures. ``credit_percent`` is None without a contract that has credits."""

    uptime: float | None
    uptime_verdict: str | None
    downtime_seconds: float | None
    credit_percent: float | None = None


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """The change of one service or part in one period. For a ``customer``, it is judged by their contract.

    ``was_sent`` means that the customer has this period's report already, and would need a correction.
    """

    service: str
    period: str
    before: Figures
    after: Figures
    customer: str | None = None
    customer_title: str | None = None
    was_sent: bool = False


class Preview(msgspec.Struct, frozen=True, kw_only=True):
    """All figures that would change, those of customers first. If the incident ``is_open``, its later downtime counts."""

    changes: tuple[Change, ...]
    is_open: bool = False
