"""Move open incidents about checks from the scan to the detector for checks, for snapshots up to version 10 (pure).

The scan (``evaluator.store_probes``) is the detector that searches for the scope of failed DynamoDB probes. Up to
snapshot version 10 it handled the checks of services too, which now have their own alerts (``evaluator.alerts``). A
moved incident keeps its id, its acknowledgement and its recipients. It is neither resolved nor paged again.

The scan counts failures by *path*: the canary host, the check, the address and the other dimensions of a probe. In
the path of a check, ``resource`` is the service, and ``observer_zone`` the canary's location.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from cfa.alerts.checks.from_votes import update_scope
from cfa.alerts.model.alert import Alert, AlertKind, AlertState
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.target import NO_ADDRESS, TargetKey
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.alert_status import KnownDownCheck
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from cfa.migrations.snapshots.regrouping import regroup
from cfa.statistics.cube import AttemptPath
from fivenines_core.model.resources import ProbedTarget, is_check
from fivenines_core.wire.incident import FailureExample

if TYPE_CHECKING:
    from cfa.engine.dynamodb_wiring import ProbeAlert


def move_check_incidents(evaluator: EvaluatorState) -> None:
    """Hand over the scan's open incidents in which only checks failed, and clear the scan's evidence about checks."""
    paths = evaluator.statistics.cube.paths
    scan = evaluator.require_store_probes().alerts
    if not any(is_check(path.operation) for path in paths):
        return
    for old in list(scan.open):
        # ``failed_places`` holds the old alert's number of failures on each path, by the index of the path.
        failures = {paths[index]: count for index, count in old.tally.failed_places.items()}
        is_only_about_checks = bool(failures) and all(is_check(path.operation) for path in failures)
        if old.incident is not None and is_only_about_checks:
            scan.open.remove(old)
            alerts = _to_alerts(evaluator, old, old.incident, failures)
            regroup(evaluator, old.incident, [_adopt(evaluator, alert) for alert in alerts])
    _take_failures_as_known(evaluator)
    # The scan keeps a score, its evidence, for each scope; ``node`` is a scope's index. Failed checks have raised these
    # scores, so clear all but those of the alerts that stay, and drop the candidates for new alerts.
    is_still_open = np.zeros(evaluator.statistics.evidence.size, np.bool_)
    is_still_open[[alert.node for alert in scan.open]] = True
    evaluator.statistics.evidence.reset(keep=is_still_open)
    scan.forget_candidates()


def _adopt(evaluator: EvaluatorState, alert: Alert) -> Alert:
    """Give an alert to its service's monitor, and return it, or the open one that it was merged into."""
    monitor = evaluator.alerts.monitors.of(alert.service)
    rules = monitor.stored()
    if alert.kind == "location":
        kept = rules.location.alerts.setdefault(alert.location, alert)
    else:
        rule = rules.outage if alert.kind == "outage" else rules.chronic
        kept = rule.alert or alert
        rule.alert = kept
    kept.targets += [key for key in alert.targets if key not in kept.targets]
    monitor.votes.suspects |= monitor.votes.targets(alert.targets)
    return kept


def _take_failures_as_known(evaluator: EvaluatorState) -> None:
    """Mark all checks that are down as known to their service's alert.

    A check may have paged in an incident of its own. Triage would otherwise take it for news, and page again.
    """
    for triaged in evaluator.triage.incidents.values():
        if triaged.incident.source is not DetectorKind.CHECKS:
            continue
        alerts = []
        for alert in triaged.alerts:
            targets = evaluator.alerts.monitors.of(alert.service).results.targets()
            down_checks = sorted({key.check for key, target in targets if target.is_down})
            alerts.append(replace(alert, known_failures=tuple(map(KnownDownCheck, down_checks))))
        triaged.alerts = alerts


def _to_alerts(
    evaluator: EvaluatorState, old: ProbeAlert, incident: Incident, failures: dict[AttemptPath, int]
) -> list[Alert]:
    """Return one new alert for each service in ``failures``, and record those failures in the detector for checks.

    In an outage, each failed target (one check at one address) is marked as down until it has a good result.
    """
    last_failure_at = old.tally.last_failure_at
    stored_examples = msgspec.convert(old.tally.examples, list[FailureExample], from_attributes=True)
    example_by_check = {example.check: example for example in stored_examples}
    failures_by_reason = incident.reasons
    main_reason = max(failures_by_reason, key=lambda reason: failures_by_reason[reason], default="failed")

    alerts: dict[str, Alert] = {}
    for path, count in failures.items():
        probed = ProbedTarget(
            service=path.resource,
            check=path.check or path.resource,
            address=path.address,
            zone=path.address_zone,
            location=path.observer_zone,
        )
        key = TargetKey(probed.check, probed.address or NO_ADDRESS)
        example = example_by_check.get(probed.check) or FailureExample(
            at=last_failure_at, host=path.host, reason=main_reason, check=probed.check, operation=path.operation
        )
        # The old counts lack these details, so each failure is taken for an ordinary one of a scheduled probe.
        failure = FailedProbe(
            key, probed.location, is_planned=True, is_wrong_response=False, phase=None, example=example
        )

        alert = alerts.setdefault(probed.service, _firing_alert(probed.service, incident))
        alert.counts.add_failure(failure, count)
        alert.counts.last_failure_at = last_failure_at
        if key not in alert.targets:
            alert.targets.append(key)

        results = evaluator.alerts.monitors.of(probed.service).results
        results.record_failure(probed, path.host, last_failure_at)
        if alert.kind == "outage" and (target := results.get(key)):
            target.is_down = True
            target.down_from = last_failure_at
            target.down_until = last_failure_at

    # A single service keeps the incident's scope, because a newly computed one might differ and be announced as a
    # change. With several services, each gets the scope of its own failing targets.
    for alert in alerts.values():
        if len(alerts) == 1:
            alert.scope = incident.scope
        else:
            update_scope(evaluator.alerts.monitors.of(alert.service).votes, alert)
    return sorted(alerts.values(), key=lambda alert: alert.service)


def _firing_alert(service: str, incident: Incident) -> Alert:
    """Return an alert that has already fired, of the kind that fits the old incident.

    An incident about one canary location gives a ``location`` alert, and any other page an ``outage`` alert. The rest
    become ``chronic`` alerts, which are about a low failure rate that lasts.
    """
    location = incident.scope.location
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
