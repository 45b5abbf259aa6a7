"""Nobody watches a service, because its store refuses the canaries themselves: an expired key, a wrong clock (pure).

That is no outage, and a green console would be a lie. A ticket for whoever looks after the monitoring names the reason.
"""

from cfa.detectors.rules.endpoint_ticket import EndpointTicket, Said
from cfa.incidents.lifecycle import Details
from cfa.incidents.share import time_of_day
from fivenines_core.wire.observation import Level, OperationClass
from fivenines_core.wire.own_faults import OWN_FAULTS
from fivenines_core.wire.series import FeedEntry


class Refused(Said):
    """An endpoint of which nothing but refusals is heard."""

    reason: str


class RefusedCanaries(EndpointTicket[Refused]):
    """The detector over what the canaries could not ask. A key may be refused for a moment while it is being changed."""

    key, reason, over = "refused_canaries", "canaries_refused", "canaries_accepted_again"
    settle_seconds, forget_seconds, kind = 10.0, 300.0, Refused

    def take(self, entry: FeedEntry) -> None:
        """An attempt of any canary that came to anything says that the endpoint is watched; but tables are listed without the canaries' own."""
        heard = {
            reading.series.endpoint
            for reading in entry.readings
            if reading.series.level is Level.ATTEMPT and reading.series.operation is not OperationClass.CONTROL
        }
        for one in entry.unobserved:
            if one.reason in OWN_FAULTS and one.endpoint not in heard:
                known = self.said.get(one.endpoint)
                since = known.since if known else entry.received_at
                self.said[one.endpoint] = Refused(since, entry.received_at, one.reason)
        for endpoint in heard & self.said.keys():
            if endpoint is not None:
                self._is_well(endpoint)

    def _details(self, told: dict[str, Refused]) -> Details:
        since = min(one.since for one in told.values())
        clock = time_of_day(since)
        why = "; ".join(f"{name}: {OWN_FAULTS[one.reason]}" for name, one in told.items())
        return Details(
            scope={"endpoint": next(iter(told))} if len(told) == 1 else {"region": self._region},
            category="monitoring",
            finding="monitoring_blind",
            operations=(),
            side="client",
            first_failure_at=since,
            summary=f"nobody watches {', '.join(told)} since {clock} UTC: {why}",
        )
