"""Define the inputs, other than request counts, that affect incidents about failing tables (pure).

Servers and customers count the failed requests of each database table. Besides those counts, two inputs affect a
table's incident: operator actions, and other incidents that have already paged and may explain the failures.

The counts are evaluated every ten seconds. Each evaluation is a *tick*, identified by its UTC second on the collector's
clock. Every input is stored with the tick at which it took effect, so that replaying the counts after a restart gives
the same result.
"""

from dataclasses import dataclass

import msgspec

from cfa.incidents.incident import Incident
from fivenines_core.model.resources import service_of

MAX_LEAD_SECONDS = 30.0
"""The longest time by which table failures may appear to start before their cause.

Both start times are imprecise: tables are counted in 10 s slots, and canaries probe their targets in turn.
"""
MAX_RATIO_FACTOR = 2.0
"""The factor by which a table's failure ratio may exceed its cause's, since traffic is not spread evenly.

Customers use some routers and partitions more than others.
"""


class PossibleCause(msgspec.Struct, frozen=True, kw_only=True):
    """An incident that has paged and may explain table failures.

    Of all requests for these ``operations`` in the region, at most the fraction ``share`` fails because of it.
    ``resource`` is set if the incident affects only that table or service.
    """

    id: str
    began_at: float
    operations: tuple[str, ...]
    share: float
    resource: str | None = msgspec.field(name="table", default=None)

    def explains(self, incident: Incident) -> bool:
        """Return whether this cause can account for a table incident.

        The incident must not start clearly earlier than the cause, or affect other operations. If the cause names a
        table or service, the incident must be about the same one. Otherwise the incident's failure ratio must not be
        much larger than the cause's: a zone that fails 10 % of all requests explains a table that fails 15 %, but not
        one that fails 90 %.
        """
        if incident.first_failure_at < self.began_at - MAX_LEAD_SECONDS:
            return False
        if not set(incident.operations) <= set(self.operations):
            return False
        if self.resource is None:
            # ``share_low`` is the lower confidence bound of the incident's failure ratio.
            return incident.evidence.share_low <= MAX_RATIO_FACTOR * self.share
        resource = incident.scope.resource
        service_in_resource_name = service_of(resource)  # "shop" for "shop/orders"; None for an ordinary table
        return self.resource in (resource, service_in_resource_name, incident.scope.service)


ActionPosition = tuple[int, float]
"""An operator action's number, and the tick after which it was applied."""
CausesAtTick = tuple[float, tuple[PossibleCause, ...]]
"""A tick, and the causes known from that tick on."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TableInputs:
    """The inputs to store for one or more ticks.

    ``placed`` gives the tick at which each operator action was applied, ``causes`` lists the changes to the set of
    causes, and ``reached`` is the last committed tick.
    """

    placed: tuple[ActionPosition, ...] = ()
    causes: tuple[CausesAtTick, ...] = ()
    reached: float = 0.0
