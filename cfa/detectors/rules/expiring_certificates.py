"""Open a ticket when a check reports that a TLS certificate expires soon, while there is time to renew it (pure)."""

from cfa.detectors.rules.endpoint_ticket import EndpointTicketDetector, EndpointWarning
from cfa.incidents.incident import BlastRadius
from cfa.incidents.lifecycle import IncidentDetails, warning_example
from fivenines_core.wire.observation import OperationClass, Outcome
from fivenines_core.wire.series import FeedEntry, Reading

RENEWED_SUCCESSES = 20
"""The consecutive successes without a warning needed to close; another address may still serve the old certificate."""


class CertificateWarning(EndpointWarning):
    """A check's warning that the certificate of ``service`` expires soon; ``ends`` describes when."""

    service: str
    ends: str
    renewed: int = 0
    """The successes without the warning since it was last reported."""


class CertificateExpiryDetector(EndpointTicketDetector[CertificateWarning]):
    """Keeps one ticket for all checks that succeed but warn of an expiring certificate."""

    key, reason, over = "expiring_certificates", "certificate_expires_soon", "certificate_renewed"
    forget_seconds, kind = 86_400.0, CertificateWarning

    def ingest(self, entry: FeedEntry) -> None:
        """Record a feed entry's certificate warnings, and count successes without one."""
        for reading in entry.readings:
            if reading.failures or reading.series.endpoint in self.warnings:
                self._ingest_reading(reading, entry.received_at)

    def _ingest_reading(self, reading: Reading, at: float) -> None:
        check = reading.series.endpoint or ""
        ends = [
            result.detail or ""
            for result in reading.failures
            if result.reason == self.reason and result.outcome is Outcome.SUCCESS
        ]
        known = self.warnings.get(check)
        if ends:
            since = known.since if known else float(reading.at)
            self.warnings[check] = CertificateWarning(since, at, reading.series.table, min(ends))
        elif known is not None:
            known.at, known.renewed = at, known.renewed + reading.counts.get(Outcome.SUCCESS, 0)
            if known.renewed >= RENEWED_SUCCESSES:
                self._mark_healthy(check)

    def _details(self, active: dict[str, CertificateWarning]) -> IncidentDetails:
        services = sorted({warning.service for warning in active.values()})
        descriptions = ", ".join(
            f"{warning.service} (check {name}, {warning.ends})" for name, warning in active.items()
        )
        return IncidentDetails(
            scope={"service": services[0]} if len(services) == 1 else {"region": self._region},
            operations=(),
            side="server",
            first_failure_at=min(warning.since for warning in active.values()),
            summary=f"renew the certificate of {descriptions}",
            reasons={self.reason: len(active)},
            examples=tuple(warning_example(w.since, self.reason, name, w.ends) for name, w in active.items()),
            blast_radius=BlastRadius(
                endpoints=tuple(active), operations=(OperationClass.CHECK.value,), tables=tuple(services)
            ),
        )
