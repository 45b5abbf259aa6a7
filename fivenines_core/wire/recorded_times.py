"""The times that an operator has recorded as downtime or as idle, and the requests that do so (pure)."""

from typing import Literal

import msgspec

from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.part import ServiceOrPart, parse_name

RecordedKind = Literal["downtime", "idle"]
"""``downtime`` counts like an outage of the checks. ``idle`` changes no figure, and only says that a time is no gap."""


class RecordedTime(msgspec.Struct, frozen=True, kw_only=True):
    """A time that was recorded ``at`` for one service or part. Those that were recorded together share their ``id``.

    Customers see the times and the ``public_reason`` of downtime, and never ``by`` or ``reason``.
    """

    id: str
    kind: RecordedKind
    service: ServiceName
    start: Timestamp
    end: Timestamp
    at: Timestamp
    by: str
    reason: str
    public_reason: str = ""

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that it is about."""
        return parse_name(self.service)


class RecordBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request to record a time. ``services`` has one service, or for downtime some of its parts."""

    by: str
    reason: str
    services: tuple[str, ...]
    start: float
    end: float
    kind: RecordedKind = "downtime"
    public_reason: str = ""


class RecordedTimes(msgspec.Struct, frozen=True, kw_only=True):
    """Recorded times that are in force, the latest first."""

    recorded: tuple[RecordedTime, ...]
