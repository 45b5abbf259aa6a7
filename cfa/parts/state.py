"""Decide the state of one part of a service: that of the service's checks, or of the part's own requests (pure)."""

from typing import TYPE_CHECKING

from cfa.engine.evaluator import Evaluator
from cfa.services.state_rule import STATES, ServiceFacts, StateName

if TYPE_CHECKING:
    from cfa.detectors.traffic.subjects import Subjects


def part_state(evaluator: Evaluator, facts: ServiceFacts, part: str, *, has_requests: bool) -> StateName:
    """Return a part's state, without regard to maintenance. ``facts`` are those of its service."""
    state: StateName
    if facts.has_checks:
        state = _state_by_checks(evaluator, facts)
    else:
        state = "ok" if facts.counts.are_current else "unknown"
    if not has_requests:
        # Its name may be misspelt, so passing checks say nothing about it.
        return "unknown" if state == "ok" else state
    fault = evaluator.traffic.fault_of_part(facts.service, part) if evaluator.traffic else None
    if fault and STATES.index(fault) > STATES.index(state):
        return fault
    return state


def is_counted(evaluator: Evaluator, service: str, part: str) -> bool:
    """Return whether the detector has seen requests of a part. It knows of them before the ledger is read."""
    return any(part in subjects.history.columns for subjects in _subjects_of(evaluator, service))


def has_own_failure(evaluator: Evaluator, service: str, part: str) -> bool:
    """Return whether a part has a failure of its own, from which it has not recovered for long enough."""
    return any(part in subjects.failures for subjects in _subjects_of(evaluator, service))


def _subjects_of(evaluator: Evaluator, service: str) -> list["Subjects"]:
    traffic = evaluator.traffic.state().services.get(service) if evaluator.traffic else None
    return [source.subjects for source in traffic.sources.values()] if traffic else []


def _state_by_checks(evaluator: Evaluator, facts: ServiceFacts) -> StateName:
    if facts.checks is None or not facts.checks.has_recent_result or not facts.do_canaries_report:
        return "unknown"
    alerts = evaluator.alerts.failing_alerts(facts.service)
    # An outage is due once it has fired, and a lasting low rate of failures from the start.
    due = [alert for alert in alerts if alert.has_fired or alert.kind != "outage"]
    if any(alert.severity == "page" for alert in due):
        return "failing"
    return "degraded" if alerts else "ok"
