"""Move open incidents about checks from the scan to the detector for checks, for snapshots up to version 10 (pure).

Each keeps its id, its acknowledgement and its recipients. It is neither resolved nor paged again.
"""

from dataclasses import replace

import msgspec
import numpy as np

from cfa.detectors.checks.alert import Alert, AlertKind, AlertState, Failure
from cfa.detectors.store.alert import ProbeAlert
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident, alerts_of
from cfa.statistics.cube import AttemptPath
from fivenines_core.model.subject import Subject, is_check
from fivenines_core.wire.incident import FailureExample


def move_check_incidents(evaluator: EvaluatorState) -> None:
    """Hand over the scan's open incidents in which only checks failed, and clear the scan's evidence about checks."""
    paths, scan = evaluator.statistics.cube.paths, evaluator.require_tables().alerts
    if not any(is_check(path.operation) for path in paths):
        return
    for old in list(scan.open):
        failed = {paths[index]: count for index, count in old.tally.failed_places.items()}
        if old.incident is not None and failed and all(is_check(path.operation) for path in failed):
            scan.open.remove(old)
            incident = evaluator.checks.adopt(old.incident, _alerts_of(evaluator, old, old.incident, failed))
            if triaged := evaluator.triage.incidents.get(incident.id):
                triaged.incident, triaged.alerts = incident, list(alerts_of(replace(triaged.view(incident), alerts=())))
    keep = np.zeros(evaluator.statistics.evidence.size, np.bool_)
    keep[[alert.node for alert in scan.open]] = True
    evaluator.statistics.evidence.reset(keep)
    scan.forget_candidates()


def _alerts_of(
    evaluator: EvaluatorState, old: ProbeAlert, incident: Incident, failed: dict[AttemptPath, int]
) -> list[Alert]:
    """Return one alert for each service, and mark each target that failed as down until it has a good result."""
    location, last_at = incident.scope.get("observer_zone", ""), old.tally.last_failure_at
    kind: AlertKind = "location" if location else "outage" if incident.severity == "page" else "chronic"
    examples = {
        example.endpoint: example
        for example in msgspec.convert(old.tally.examples, list[FailureExample], from_attributes=True)
    }
    reason, alerts = max(incident.reasons, key=incident.reasons.__getitem__, default="failed"), dict[str, Alert]()
    for path, count in failed.items():
        subject = Subject(path.table, path.endpoint or path.table, path.router, path.router_zone, path.observer_zone)
        key, monitor = (subject.check, subject.address or ""), evaluator.checks.monitor(subject.service)
        alert = alerts.setdefault(
            subject.service,
            Alert(
                service=subject.service,
                kind=kind,
                started_at=incident.first_failure_at,
                location=location,
                severity=incident.severity,
                state=AlertState.FIRING,
                has_fired=True,
                reason=incident.reason,
            ),
        )
        example = examples.get(subject.check) or FailureExample(
            at=last_at, host=path.host, reason=reason, endpoint=subject.check, operation=path.operation
        )
        alert.counts.add_failure(
            Failure(key, subject.location, is_planned=True, is_wrong_response=False, phase=None, example=example), count
        )
        alert.counts.last_failure_at = last_at
        alert.targets += [key] if key not in alert.targets else []
        monitor.results.record_failure(subject, path.host, last_at)
        if kind == "outage" and (target := monitor.results.get(key)):
            target.is_down, target.down_from, target.down_until = True, last_at, last_at
    for alert in alerts.values():
        evaluator.checks.monitor(alert.service).votes.update_scope(alert)
        alert.scope = incident.scope if len(alerts) == 1 else alert.scope
    return sorted(alerts.values(), key=lambda alert: alert.service)
