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
    """A line's figures. A contract with credits gives either ``credit_percent`` or ``credit_days``."""

    uptime: float | None
    uptime_verdict: str | None
    downtime_seconds: float | None
    credit_percent: float | None = None
    credit_days: float | None = None


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """The change of one service or part in one period. For a ``customer``, it is judged by their contract.

    ``was_sent`` means that the customer has this period's report already, and would need a correction. If the contract
    combines several services or parts, they are its ``members``.
    """

    service: str
    period: str
    before: Figures
    after: Figures
    customer: str | None = None
    customer_title: str | None = None
    was_sent: bool = False
    members: tuple[str, ...] = ()

    @property
    def has_same_credit(self) -> bool:
        """True if the credit stays as it is, in whichever unit."""
        before, after = self.before, self.after
        return before.credit_percent == after.credit_percent and before.credit_days == after.credit_days


class Preview(msgspec.Struct, frozen=True, kw_only=True):
    """All figures that would change, those of customers first. If the incident ``is_open``, its later downtime counts."""

    changes: tuple[Change, ...]
    is_open: bool = False
