"""A certificate ends soon: customers are served, so it is a ticket, while there is time to renew it (pure)."""

from cfa.detectors.rules.endpoint_ticket import EndpointTicket, Said
from cfa.incidents.incident import BlastRadius
from cfa.incidents.lifecycle import Details
from fivenines_core.wire.observation import OperationClass, Outcome
from fivenines_core.wire.series import FeedEntry, Reading

RENEWED_SUCCESSES = 20
"""So many attempts in a row without the warning: an address may be left that still shows the old certificate."""


class Expiring(Said):
    """What a check says of a certificate: of whose, and when it ends."""

    service: str
    ends: str
    renewed: int = 0
    """Successes without the warning since the last with it."""


class ExpiringCertificates(EndpointTicket[Expiring]):
    """The detector over the warnings of checks that succeed."""

    key, reason, over = "expiring_certificates", "certificate_expires_soon", "certificate_renewed"
    forget_seconds, kind = 86_400.0, Expiring

    def take(self, entry: FeedEntry) -> None:
        """Warnings, and successes without one."""
        for reading in entry.readings:
            if reading.failures or reading.series.endpoint in self.said:
                self._hear(reading, entry.received_at)

    def _hear(self, reading: Reading, at: float) -> None:
        check = reading.series.endpoint or ""
        ends = [
            one.detail or "" for one in reading.failures if one.reason == self.reason and one.outcome is Outcome.SUCCESS
        ]
        known = self.said.get(check)
        if ends:
            since = known.since if known else float(reading.at)
            self.said[check] = Expiring(since, at, reading.series.table, min(ends))
        elif known is not None:
            known.at, known.renewed = at, known.renewed + reading.counts.get(Outcome.SUCCESS, 0)
            if known.renewed >= RENEWED_SUCCESSES:
                self._is_well(check)

    def _details(self, told: dict[str, Expiring]) -> Details:
        services = sorted({one.service for one in told.values()})
        which = ", ".join(f"{one.service} (check {name}, {one.ends})" for name, one in told.items())
        return Details(
            scope={"service": services[0]} if len(services) == 1 else {"region": self._region},
            operations=(),
            side="server",
            first_failure_at=min(one.since for one in told.values()),
            summary=f"renew the certificate of {which}",
            reasons={self.reason: len(told)},
            blast_radius=BlastRadius(
                endpoints=tuple(told), operations=(OperationClass.CHECK.value,), tables=tuple(services)
            ),
        )
