"""Another region's writes do not arrive in a global table: this region serves its customers, so it is a ticket (pure)."""

from cfa.detectors.rules.endpoint_ticket import EndpointTicket, Said
from cfa.incidents.incident import BlastRadius
from cfa.incidents.lifecycle import Details
from fivenines_core.wire.observation import Level, Outcome
from fivenines_core.wire.series import FeedEntry, service_of

FRESH_SECONDS = 6.0
"""Canaries repeat their warning every two seconds. A success so long after the last one ends it; no data never does."""


class Stale(Said):
    """``sources``: the regions whose heartbeats are old."""

    sources: str


class StaleReplicas(EndpointTicket[Stale]):
    """The detector over the warnings of probes that succeed, by table."""

    key, reason, over = "stale_replicas", "replica_stale", "replica_fresh_again"
    settle_seconds = 15.0
    """A region that has just started catches up first."""
    forget_seconds, kind = 86_400.0, Stale

    def take(self, entry: FeedEntry) -> None:
        """Warnings, and successes without one."""
        at = entry.received_at
        for reading in entry.readings:
            for one in reading.failures:
                if one.reason == self.reason:
                    known = self.said.get(one.table)
                    self.said[one.table] = Stale(known.since if known else at, at, one.detail or "another region")
        for reading in entry.readings if self.said else ():
            known = self.said.get(reading.series.table)
            is_good = reading.series.level is Level.ATTEMPT and reading.counts.get(Outcome.SUCCESS)
            if known and is_good and at - known.at > FRESH_SECONDS:
                self._is_well(reading.series.table)

    def _details(self, told: dict[str, Stale]) -> Details:
        service, *others = {service_of(table, "") for table in told}
        which = ", ".join(f"from {one.sources} in {table}" for table, one in told.items())
        return Details(
            scope={"service": service} if service and not others else {"region": self._region},
            operations=(),
            side="server",
            first_failure_at=min(one.since for one in told.values()),
            summary=f"no recent writes {which}; replication lags, or that region or its canaries are down",
            reasons={self.reason: len(told)},
            blast_radius=BlastRadius(tables=tuple(told)),
        )
