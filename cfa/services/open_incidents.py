"""Find each service's incidents, and tell whether it still fails in them (pure)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from cfa.detectors.jobs.state import Job
from cfa.detectors.rules.expiring_certificates import CertificateExpiryDetector
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from cfa.services.catalogue import ServiceCatalogue
from fivenines_core.model.stops import is_mere_stop, is_of_whole_service
from fivenines_core.wire.incident import SEVERITY_ORDER, AffectedService


class OpenIncident(NamedTuple):
    """An open incident of one service.

    ``fails`` is false if the service has not yet been down for long enough to page, if it works again, or if the
    incident is only a *note*: one that does not keep the service from working, such as an expiring certificate.
    Nor does a service fail in a ticket for requests that merely stay away.
    """

    incident: Incident
    fails: bool
    recovered_at: float | None


def open_incidents(service: str, incidents: Iterable[Incident], jobs: Mapping[str, Job]) -> list[OpenIncident]:
    """Return the service's open incidents, beginning with those in which it fails.

    An incident about checks has an entry for each service. One that stays open only for other services is left out.
    """
    found = []
    for incident in incidents:
        if incident.state != "open":
            continue
        affected = incident.affected_service(service)
        if affected and affected.state == "recovered":
            continue
        is_pending = affected is not None and affected.state == "pending"
        back_at = affected.recovered_at if affected else recovered_at(incident, jobs)
        is_only_silent = incident.severity != "page" and _do_requests_only_stay_away(incident)
        fails = not is_pending and back_at is None and not is_note(incident) and not is_only_silent
        found.append(OpenIncident(incident, fails, back_at))
    return sorted(found, key=lambda each: not each.fails)


def _do_requests_only_stay_away(incident: Incident) -> bool:
    # A refusal or a crash shows that something is wrong, whereas the callers may have their reasons to stay away.
    kinds = {each.traffic.stop_kind for each in incident.affected if each.traffic}
    return is_mere_stop(*incident.affected) and kinds.isdisjoint(("refusal", "crash"))


def is_note(incident: Incident) -> bool:
    """Return whether the services work despite the incident.

    It is then about a certificate, standing errors, a burn rate, few locations, a lone client, or a stop of only one
    part, writer or source.
    """
    if incident.reason == CertificateExpiryDetector.reason or incident.is_about_standing_errors:
        return True
    if incident.source is not DetectorKind.CHECKS:
        return incident.is_about_burn_rate
    return all(_works_despite(incident, affected) for affected in incident.affected)


def _works_despite(incident: Incident, affected: AffectedService) -> bool:
    """Return whether one service works: neither its traffic nor its checks show a failure that counts."""
    if traffic := affected.traffic:
        if traffic.has_stopped and not is_of_whole_service(traffic):
            return incident.severity != "page"  # several parts that are locked out are an outage
        if not traffic.lone_client:
            return False
        # Only one small client fails, so the checks decide.
        if not affected.checks:
            return True
    is_of_one_location = bool(affected.scope.location)
    # A ticket for occasional failures has no downtime if too few locations see them.
    is_below_quorum = incident.severity == "ticket" and affected.downtime_seconds == 0
    return is_of_one_location or is_below_quorum


def recovered_at(incident: Incident, jobs: Mapping[str, Job]) -> float | None:
    """Return since when everything in an open incident has worked again, or None."""
    if incident.state != "open":
        return None
    if incident.source is DetectorKind.JOB:
        job = jobs.get(incident.scope.service)
        return _job_recovered_at(job) if job else None
    times = []
    for affected in incident.affected:
        if affected.state == "recovered":
            continue
        if affected.recovered_at is None:
            return None
        times.append(affected.recovered_at)
    return max(times, default=None)


def _job_recovered_at(job: Job) -> float | None:
    """Return the first of a job's unbroken successful runs, or None if it fails now."""
    if job.failure:
        return None
    # A job is "confirmed" while nothing has been in doubt since its last success. A run that was excused because
    # fivenines was off breaks the series, and only the last success counts then.
    if not job.state.is_confirmed:
        return job.state.last_success_at
    healthy_spans = job.state.healthy
    first_success_at, _last_success_at = healthy_spans[-1]
    return first_success_at


def worst_first(incidents: Iterable[Incident]) -> list[Incident]:
    """Sort incidents by severity, pages first, and then oldest first. Standing errors come last."""
    return sorted(
        incidents,
        key=lambda incident: (
            incident.is_about_standing_errors,
            -SEVERITY_ORDER.index(incident.severity),
            incident.first_failure_at,
            incident.id,
        ),
    )


def incidents_by_service(
    evaluator: Evaluator, catalogue: ServiceCatalogue, incidents: Iterable[Incident]
) -> dict[int, list[Incident]]:
    """Group incidents by service number, worst first."""
    # An incident from request counters names only its worst resources. The others are taken from the detector's alert,
    # which lists all by the numbers of their series. The catalogue knows the service of each series.
    counter_alerts = evaluator.counters.alerts.open if evaluator.counters else []
    series_numbers = {alert.incident.id: alert.subjects().tolist() for alert in counter_alerts if alert.incident}
    by_service: dict[int, list[Incident]] = {}
    for incident in worst_first(incidents):
        numbers = {catalogue.number(service) for service in catalogue.services_of(incident)}
        numbers |= {catalogue.of_table[series] for series in series_numbers.get(incident.id, ())}
        for number in numbers:
            by_service.setdefault(number, []).append(incident)
    return by_service
