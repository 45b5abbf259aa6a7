"""Find each service's incidents, and tell whether it still fails in them (pure)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from cfa.detectors.jobs.state import Job
from cfa.detectors.rules.expiring_certificates import CertificateExpiryDetector
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import SEVERITY_ORDER, Incident
from cfa.services.catalogue import ServiceCatalogue


class OpenIncident(NamedTuple):
    """An open incident of one service. ``fails`` is false for a note, before its ``page_after``, and after recovery."""

    incident: Incident
    fails: bool
    recovered_at: float | None


def open_incidents(service: str, incidents: Iterable[Incident], jobs: Mapping[str, Job]) -> list[OpenIncident]:
    """Return the open incidents that the service has not left, beginning with those in which it fails."""
    found = []
    for incident in (each for each in incidents if each.state == "open"):
        part = next((part for part in incident.affected if part.service == service), None)
        state, back_at = (part.state, part.recovered_at) if part else ("failing", recovered_at(incident, jobs))
        if state != "recovered":
            found.append(OpenIncident(incident, state == "failing" and not (back_at or is_note(incident)), back_at))
    return sorted(found, key=lambda each: not each.fails)


def is_note(incident: Incident) -> bool:
    """Return whether the services work despite the incident: it is about a certificate or a minority of locations."""
    is_of_location = bool(incident.affected) and all(
        "observer_zone" in part.scope or (incident.severity == "ticket" and part.downtime_seconds == 0)
        for part in incident.affected
    )
    return is_of_location or incident.reason == CertificateExpiryDetector.reason


def recovered_at(incident: Incident, jobs: Mapping[str, Job]) -> float | None:
    """Return since when everything in an open incident has worked again, or None."""
    if incident.state != "open":
        return None
    if incident.job and (job := jobs.get(incident.scope.get("service", ""))):
        if job.failure:
            return None
        return job.state.healthy[-1][0] if job.state.is_confirmed else job.state.last_success_at
    times = [part.recovered_at or 0.0 for part in incident.affected if part.state != "recovered"]
    return max(times) if times and all(times) else None


def worst_first(incidents: Iterable[Incident]) -> list[Incident]:
    """Sort incidents by severity, pages first, and then oldest first."""
    return sorted(
        incidents,
        key=lambda incident: (-SEVERITY_ORDER.index(incident.severity), incident.first_failure_at, incident.id),
    )


def incidents_by_service(
    evaluator: Evaluator, catalogue: ServiceCatalogue, incidents: Iterable[Incident]
) -> dict[int, list[Incident]]:
    """Group incidents by service number, worst first.

    An incident from request counters names only its worst tables. The others are taken from the detector's alert.
    """
    alerts = evaluator.counters.alerts.open if evaluator.counters else ()
    subjects_by_incident = {alert.incident.id: alert.subjects().tolist() for alert in alerts if alert.incident}
    by_service: dict[int, list[Incident]] = {}
    for incident in worst_first(incidents):
        named = map(catalogue.number, catalogue.services_of(incident))
        for number in {
            *named,
            *(catalogue.of_subject[subject] for subject in subjects_by_incident.get(incident.id, ())),
        }:
            by_service.setdefault(number, []).append(incident)
    return by_service
