"""Open a ticket when a store rejects the canaries themselves, as with an expired key or a wrong clock (pure).

That is not an outage, but the service is unmonitored and a green console would mislead. The ticket names the reason.
"""

from cfa.detectors.rules.warning_ticket import ProbeWarning, WarningTicketDetector
from cfa.incidents.lifecycle import IncidentDetails, warning_example
from cfa.incidents.source import DetectorKind
from fivenines_core.model.formatting import join_names, time_of_day
from fivenines_core.wire.categories import Level, OperationClass
from fivenines_core.wire.own_faults import NO_NAME_SERVER, OUT_OF_FILES, OWN_FAULTS
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import FeedEntry

SPOOLED_SECONDS = 3.0
"""A report of a missing network that took longer than this was spooled, and its arrival shows that the network is back."""


class RejectionWarning(ProbeWarning):
    """A warning that all of a check's requests from a location are rejected, with the reason."""

    reason: str


class RejectedCanariesDetector(WarningTicketDetector[RejectionWarning]):
    """Keeps one ticket for all checks whose probes are rejected, ignoring brief rejections during a key rotation."""

    key, reason, over = "refused_canaries", "canaries_refused", "canaries_accepted_again"
    settle_seconds, forget_seconds, kind = 10.0, 300.0, RejectionWarning

    def ingest(self, entry: FeedEntry) -> None:
        """Record rejected probes, and clear this location's warning of each check for which it got a real result.

        Control operations such as listing tables do not clear a warning, because they succeed even if the canaries' own
        table is missing.
        """
        responding = {
            reading.series.check
            for reading in entry.readings
            if reading.series.level is Level.ATTEMPT and reading.series.operation is not OperationClass.CONTROL
        }
        for unobserved in entry.unobserved:
            if unobserved.reason in (OUT_OF_FILES, NO_NAME_SERVER):  # each is reported as an internal problem
                continue
            is_back = unobserved.reason == "no_network" and entry.received_at - unobserved.at > SPOOLED_SECONDS
            if unobserved.reason in OWN_FAULTS and unobserved.check not in responding and not is_back:
                previous = self._warning(unobserved.check, entry.zone)
                since = previous.since if previous else entry.received_at
                self._warn(unobserved.check, entry.zone, RejectionWarning(since, entry.received_at, unobserved.reason))
        for check in responding & self.warnings.keys():
            if check is not None and self._warning(check, entry.zone):
                self._drop_warning(check, entry.zone)

    def _details(self, warnings: dict[str, dict[str, RejectionWarning]]) -> IncidentDetails:
        active = {name: min(own.values(), key=lambda warning: warning.since) for name, own in warnings.items()}
        # An example names the locations only if some of the configured ones are not rejected.
        places = {name: join_names(sorted(own)) for name, own in warnings.items() if set(own) < self._locations}
        since = min(warning.since for warning in active.values())
        clock = time_of_day(since)
        reasons = "; ".join(f"{name}: {OWN_FAULTS[warning.reason]}" for name, warning in active.items())
        return IncidentDetails(
            source=DetectorKind.RULE,
            scope=Scope(check=next(iter(active))) if len(active) == 1 else Scope(region=self._region),
            category="monitoring",
            finding="monitoring_blind",
            operations=(),
            side="client",
            first_failure_at=since,
            summary=f"monitoring of {', '.join(active)} stopped at {clock} UTC: {reasons}",
            examples=tuple(warning_example(w.since, w.reason, name, places.get(name)) for name, w in active.items()),
        )
