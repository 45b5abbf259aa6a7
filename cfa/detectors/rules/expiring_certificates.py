"""Open a ticket when a check reports that a TLS certificate expires soon, while there is time to renew it (pure)."""

from cfa.detectors.rules.certificate_dates import CertificateDates
from cfa.detectors.rules.warning_ticket import ProbeWarning, WarningTicketDetector
from cfa.incidents.lifecycle import IncidentDetails, warning_example
from cfa.incidents.source import DetectorKind
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.incident import BlastRadius
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.observation import WARNING_REPEAT_SECONDS
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import FeedEntry, Reading

RENEWED_SUCCESSES = 20
"""The consecutive successes without a warning needed to close; another address may still serve the old certificate."""
RENEWED_SECONDS = 2.5 * WARNING_REPEAT_SECONDS
"""The time without a warning that is needed as well, since most successes of a frequent check carry none."""


class CertificateWarning(ProbeWarning):
    """A check's warning that a certificate of ``service`` expires soon. ``ends`` describes when, and sorts by time."""

    service: ServiceName
    ends: str
    renewed: int = 0
    """The successes since that certificate was last reported, at ``warned_at``."""
    warned_at: Timestamp = NEVER
    next_ends: str | None = None
    """A certificate that expires later, if one was reported since then."""

    @property
    def owner(self) -> str:
        """Each service has its own ticket, so that its routes and silences apply."""
        return self.service


class CertificateExpiryDetector(WarningTicketDetector[CertificateWarning]):
    """Keeps a ticket for each service whose checks succeed but warn of an expiring certificate."""

    key, reason, over = "expiring_certificates", "certificate_expires_soon", "certificate_renewed"
    forget_seconds, kind = 86_400.0, CertificateWarning

    def __init__(self, region: str, inventory: Inventory) -> None:
        super().__init__(region, inventory)
        self.dates = CertificateDates(inventory)

    def ingest(self, entry: FeedEntry) -> None:
        """Record a feed entry's certificate warnings, and count successes without one."""
        for reading in entry.readings:
            if reading.failures or reading.series.check in self.warnings:
                self._ingest_reading(reading, entry.received_at)
                self.dates.record(reading, entry.received_at)

    def _ingest_reading(self, reading: Reading, at: float) -> None:
        """Track the certificate that expires first. Once that one is renewed, go on with the next, if there is one."""
        check, location = reading.series.check or "", reading.series.zone
        # ``failures`` also holds the successes that carry a warning.
        warned = (result for result in reading.failures if result.outcome is Outcome.SUCCESS)
        ends = min((result.detail or "" for result in warned if result.reason == self.reason), default=None)
        known = self._warning(check, location)
        if ends is not None and (known is None or ends <= known.ends):
            since = known.since if known else float(reading.at)
            self._warn(check, location, CertificateWarning(since, at, reading.series.resource, ends, warned_at=at))
        elif known is not None:
            known.at, known.next_ends = at, ends or known.next_ends
            known.renewed += reading.counts.get(Outcome.SUCCESS, 0)
            if known.renewed < RENEWED_SUCCESSES or at - known.warned_at < RENEWED_SECONDS:
                return
            if known.next_ends is None:
                self._drop_warning(check, location)
            else:
                later = CertificateWarning(known.since, at, known.service, known.next_ends, warned_at=at)
                self._warn(check, location, later)

    def _details(self, warnings: dict[str, dict[str, CertificateWarning]]) -> IncidentDetails:
        active = {name: min(own.values(), key=lambda w: (w.ends, w.since)) for name, own in warnings.items()}
        services = sorted({warning.service for warning in active.values()})
        descriptions = ", ".join(
            f"{warning.service} (check {name}, {warning.ends})" for name, warning in active.items()
        )
        return IncidentDetails(
            source=DetectorKind.RULE,
            scope=Scope(service=services[0]) if len(services) == 1 else Scope(region=self._region),
            operations=(),
            side="server",
            first_failure_at=min(warning.since for warning in active.values()),
            summary=f"renew the certificate of {descriptions}",
            reasons={self.reason: len(active)},
            examples=tuple(warning_example(w.since, self.reason, name, w.ends) for name, w in active.items()),
            blast_radius=BlastRadius(
                checks=tuple(active), operations=(OperationClass.CHECK.value,), resources=tuple(services)
            ),
        )
