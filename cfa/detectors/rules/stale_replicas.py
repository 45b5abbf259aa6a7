"""Open a ticket when another region's writes stop arriving in a global (multi-region) table (pure).

Canaries in each region write heartbeats to the table, and warn when another region's heartbeat is old. This does not
page, because the local region still serves its customers.
"""

from cfa.detectors.rules.warning_ticket import ProbeWarning, WarningTicketDetector
from cfa.incidents.lifecycle import IncidentDetails, warning_example
from cfa.incidents.source import DetectorKind
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.incident import BlastRadius
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import FeedEntry

FRESH_SECONDS = 6.0
"""A success at least this long after the last warning clears that warning.

Canaries repeat the warning every 2 s while it applies. A lack of results does not count as recovery.
"""


class StaleReplicaWarning(ProbeWarning):
    """A warning that a table's replica is stale; ``sources`` names the regions whose heartbeats are old."""

    sources: str


class StaleReplicaDetector(WarningTicketDetector[StaleReplicaWarning]):
    """Keeps one ticket for all tables whose probes succeed but warn of a stale replica."""

    key, reason, over = "stale_replicas", "replica_stale", "replica_fresh_again"
    settle_seconds = 15.0
    """The delay before opening, which lets a region that has just started catch up."""
    forget_seconds, kind = 86_400.0, StaleReplicaWarning

    def ingest(self, entry: FeedEntry) -> None:
        """Record a feed entry's stale-replica warnings, and clear tables that succeed without one."""
        at = entry.received_at
        for reading in entry.readings:
            for result in reading.failures:
                if result.reason == self.reason:
                    previous = self._warning(result.resource, entry.zone)
                    since = previous.since if previous else at
                    sources = result.detail or "another region"
                    self._warn(result.resource, entry.zone, StaleReplicaWarning(since, at, sources))
        if not self.warnings:
            return
        for reading in entry.readings:
            previous = self._warning(reading.series.resource, entry.zone)
            is_good = reading.series.level is Level.ATTEMPT and reading.counts.get(Outcome.SUCCESS)
            if previous and is_good and at - previous.at > FRESH_SECONDS:
                self._drop_warning(reading.series.resource, entry.zone)

    def _details(self, warnings: dict[str, dict[str, StaleReplicaWarning]]) -> IncidentDetails:
        active = {table: min(own.values(), key=lambda warning: warning.since) for table, own in warnings.items()}
        service, *others = {service_of(table) for table in active}
        descriptions = ", ".join(f"from {warning.sources} in {table}" for table, warning in active.items())
        return IncidentDetails(
            source=DetectorKind.RULE,
            scope=Scope(service=service) if service and not others else Scope(region=self._region),
            operations=(),
            side="server",
            first_failure_at=min(warning.since for warning in active.values()),
            summary=f"no recent writes {descriptions}; replication lags, or that region or its canaries are down",
            reasons={self.reason: len(active)},
            examples=tuple(warning_example(w.since, self.reason, name, w.sources) for name, w in active.items()),
            blast_radius=BlastRadius(resources=tuple(active)),
        )
