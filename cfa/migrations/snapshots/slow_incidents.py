"""Give the open incidents about services' slow responses to the services' own alerts (pure).

Up to version 18, the detector for tables kept them. Each keeps its id and its acknowledgement.
"""

from cfa.alerts.model.alert import Alert
from cfa.detectors.slow.report import MOSTLY_SLOW, SLOW, Counts, Finding, SlowReport, TimingSource, Where
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident
from cfa.migrations.snapshots.regrouping import regroup
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.part import SUM_OF_PARTS, Part


def move_slow_incidents(evaluator: EvaluatorState) -> None:
    """Move each incident to the first of its services that still has a latency objective."""
    objectives = {owner_of(name): name for name in sorted(evaluator.config.slow_services, reverse=True)}
    for triaged in list(evaluator.triage.incidents.values()):
        incident = triaged.incident
        if (incident.state, incident.category) != ("open", "latency") or incident.severity == "watch":
            continue
        names = (incident.scope.service, incident.scope.resource, *incident.blast_radius.resources)
        if service := next((owner_of(name) for name in names if owner_of(name) in objectives), None):
            regroup(evaluator, incident, [_to_alert(evaluator, incident, service, objectives[service])])


def _to_alert(evaluator: EvaluatorState, incident: Incident, service: str, objective_name: str) -> Alert:
    """Open a finding in the detector, which the next responses keep up or end, and return the service's alert."""
    monitor = evaluator.alerts.monitors.of(service)
    if monitor.slow.alert:
        return monitor.slow.alert
    now = evaluator.feed_at
    evidence = incident.evidence
    counts = Counts(incident.first_failure_at, now, total=max(1, evidence.attempts), slow=max(1, evidence.failures))
    reason = MOSTLY_SLOW if incident.severity == "page" else SLOW
    finding = Finding(reason, found_at=now, counts=counts, first_share=counts.share, latest=Counts(now, now, 0, 0))
    responses = evaluator.require_slowness().responses_of(objective_name)
    source = _source_of(incident, service)
    responses.source(source).reset_counts(now)
    responses.source(source).finding = finding

    alert = Alert(
        service=service,
        kind="slow",
        severity=incident.severity,
        started_at=incident.first_failure_at,
        scope=incident.scope,
        signs=["slow"],
        slowness=SlowReport(finding, responses.limit_ms, (source,), Where(examples=incident.examples)),
        announced_share=counts.share,
    )
    alert.fire(incident.reason)
    monitor.slow.alert = alert
    evaluator.alerts.monitors.active[service] = monitor
    return alert


def _source_of(incident: Incident, service: str) -> TimingSource:
    """Return a source that has found the service slow. Checks counted as clients, and only they could page."""
    are_checks_slow = str(Part(service, SUM_OF_PARTS)) in incident.blast_radius.resources
    if are_checks_slow and (incident.severity == "page" or incident.side == "client"):
        return "checks"
    return "clients" if incident.side == "client" else "servers"
