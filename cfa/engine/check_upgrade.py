"""Move open incidents about checks from the scan to the detector for checks, for snapshots up to version 10 (pure).

Each keeps its id, its acknowledgement and its recipients. It is neither resolved nor paged again.
"""

from dataclasses import replace

import msgspec
import numpy as np

from cfa.detectors.checks.alert import NO_ADDRESS, Alert, AlertKind, AlertState, Failure, TargetKey
from cfa.detectors.store.alert import ProbeAlert
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident, alerts_of
from cfa.statistics.cube import AttemptPath
from fivenines_core.model.subject import Subject, is_check
from fivenines_core.wire.incident import FailureExample


def move_check_incidents(evaluator: EvaluatorState) -> None:
    """Hand over the scan's open incidents in which only checks failed, and clear the scan's evidence about checks."""
    paths = evaluator.statistics.cube.paths
    scan = evaluator.require_tables().alerts
    if not any(is_check(path.operation) for path in paths):
        return
    for old in list(scan.open):
        failures = {paths[index]: count for index, count in old.tally.failed_places.items()}
        is_only_about_checks = bool(failures) and all(is_check(path.operation) for path in failures)
        if old.incident is not None and is_only_about_checks:
            scan.open.remove(old)
            alerts = _to_alerts(evaluator, old, old.incident, failures)
            _update_triage(evaluator, evaluator.checks.adopt(old.incident, alerts))
    is_still_open = np.zeros(evaluator.statistics.evidence.size, np.bool_)
    is_still_open[[alert.node for alert in scan.open]] = True
    evaluator.statistics.evidence.reset(is_still_open)
    scan.forget_candidates()


def _update_triage(evaluator: EvaluatorState, incident: Incident) -> None:
    """Give each service of an adopted incident the page, acknowledgement and mutes that the whole had."""
    triaged = evaluator.triage.incidents.get(incident.id)
    if triaged is None:
        return
    whole = replace(triaged.view(incident), alerts=())
    triaged.alerts = list(alerts_of(whole))
    triaged.incident = incident


def _to_alerts(
    evaluator: EvaluatorState, old: ProbeAlert, incident: Incident, failures: dict[AttemptPath, int]
) -> list[Alert]:
    """Return one alert for each service, and mark each target that failed as down until it has a good result."""
    last_failure_at = old.tally.last_failure_at
    stored_examples = msgspec.convert(old.tally.examples, list[FailureExample], from_attributes=True)
    examples = {example.endpoint: example for example in stored_examples}
    main_reason = max(incident.reasons, key=lambda reason: incident.reasons[reason], default="failed")

    alerts: dict[str, Alert] = {}
    for path, count in failures.items():
        subject = Subject(path.table, path.endpoint or path.table, path.router, path.router_zone, path.observer_zone)
        key = TargetKey(subject.check, subject.address or NO_ADDRESS)
        example = examples.get(subject.check) or FailureExample(
            at=last_failure_at, host=path.host, reason=main_reason, endpoint=subject.check, operation=path.operation
        )
        failure = Failure(key, subject.location, is_planned=True, is_wrong_response=False, phase=None, example=example)

        alert = alerts.setdefault(subject.service, _firing_alert(subject.service, incident))
        alert.counts.add_failure(failure, count)
        alert.counts.last_failure_at = last_failure_at
        if key not in alert.targets:
            alert.targets.append(key)

        results = evaluator.checks.monitor(subject.service).results
        results.record_failure(subject, path.host, last_failure_at)
        if alert.kind == "outage" and (target := results.get(key)):
            target.is_down = True
            target.down_from = last_failure_at
            target.down_until = last_failure_at

    for alert in alerts.values():
        if len(alerts) == 1:
            alert.scope = incident.scope  # another scope would be announced as a change
        else:
            evaluator.checks.monitor(alert.service).votes.update_scope(alert)
    return sorted(alerts.values(), key=lambda alert: alert.service)


def _firing_alert(service: str, incident: Incident) -> Alert:
    location = incident.scope.get("observer_zone", "")
    kind: AlertKind
    if location:
        kind = "location"
    elif incident.severity == "page":
        kind = "outage"
    else:
        kind = "chronic"
    return Alert(
        service=service,
        kind=kind,
        started_at=incident.first_failure_at,
        location=location,
        severity=incident.severity,
        state=AlertState.FIRING,
        has_fired=True,
        reason=incident.reason,
    )
