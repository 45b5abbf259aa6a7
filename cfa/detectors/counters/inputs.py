"""Define the bulk counter pipeline's inputs besides its feed: operator actions and related incidents (pure).

Each is stored with the tick (a ten-second evaluation) at which it took effect, so that a replay of the feed gives the
same result. Ticks are UTC seconds on the collector's clock.
"""

from dataclasses import dataclass

import msgspec

from cfa.incidents.incident import Incident
from fivenines_core.wire.series import service_of

MAX_LEAD_SECONDS = 30.0
"""The most that table failures may seem to precede their cause; they use 10 s slots, and canaries probe in turns."""
MAX_RATIO_FACTOR = 2.0
"""The factor by which customers' failure ratio may exceed the cause's; they use routers and partitions unevenly."""


class Cause(msgspec.Struct, frozen=True, kw_only=True):
    """An incident that has paged and may explain table failures.

    ``share`` is the fraction of the region's requests that it fails. ``table`` is set if it affects only that table or
    service.
    """

    id: str
    began_at: float
    operations: tuple[str, ...]
    share: float
    table: str | None = None

    def explains(self, incident: Incident) -> bool:
        """Return whether a table incident fits this cause: no earlier, no other operations and no larger ratio."""
        table = incident.scope.get("table", "")
        matching_names = {None, table, service_of(table, ""), incident.scope.get("service")}
        return (
            incident.first_failure_at >= self.began_at - MAX_LEAD_SECONDS
            and set(incident.operations) <= set(self.operations)
            and self.table in matching_names
            and (self.table is not None or incident.evidence.share_low <= MAX_RATIO_FACTOR * self.share)
        )


ActionPosition = tuple[int, float]
"""An operator action's number, and the tick after which it was applied."""
CausesAtTick = tuple[float, tuple[Cause, ...]]
"""A tick, and the causes known from that tick on."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TableInputs:
    """The action positions (``placed``) and causes of one or more ticks; ``reached`` is the last committed tick."""

    placed: tuple[ActionPosition, ...] = ()
    causes: tuple[CausesAtTick, ...] = ()
    reached: float = 0.0
