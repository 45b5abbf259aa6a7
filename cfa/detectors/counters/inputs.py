"""What comes to the lane of tables from outside its feed, each at a tick, so that reading the feed again finds the same (pure).

Ticks are UTC seconds on the collector's clock.
"""

from dataclasses import dataclass

import msgspec

from cfa.incidents.incident import Incident
from fivenines_core.wire.series import service_of

BEFORE_SECONDS = 30.0
"""Tables may seem to fail so much earlier than their cause: their times are those of ten-second slots, and canaries ask by turns."""
SHARE_TIMES = 2.0
"""Customers may suffer so many times what canaries found for everybody: they are not spread evenly over routers and partitions."""


class Cause(msgspec.Struct, frozen=True, kw_only=True):
    """An incident that people were paged for. ``share``: of all requests of the region it lets fail; ``table``: it is of this one, or of this service, alone."""

    id: str
    began_at: float
    operations: tuple[str, ...]
    share: float
    table: str | None = None

    def explains(self, incident: Incident) -> bool:
        """Whether an incident of tables is no more than this lets expect: not earlier, no other operations, no larger share."""
        table = incident.scope.get("table", "")
        own = {None, table, service_of(table, ""), incident.scope.get("service")}
        return (
            incident.first_failure_at >= self.began_at - BEFORE_SECONDS
            and set(incident.operations) <= set(self.operations)
            and self.table in own
            and (self.table is not None or incident.evidence.share_low <= SHARE_TIMES * self.share)
        )


Place = tuple[int, float]
"""An operator's action by its number, and the tick that it comes after."""
Causes = tuple[float, tuple[Cause, ...]]
"""A tick, and the causes that are known from then on."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TableInputs:
    """What came at one tick or at several; ``reached`` is the last tick that was committed."""

    placed: tuple[Place, ...] = ()
    causes: tuple[Causes, ...] = ()
    reached: float = 0.0
