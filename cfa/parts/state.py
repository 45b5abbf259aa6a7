"""Decide the state of one part of a service: that of the service's checks, or of the part's own requests (pure)."""

from cfa.engine.evaluator import Evaluator
from cfa.services.state_rule import STATES, ServiceFacts, StateName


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


def _state_by_checks(evaluator: Evaluator, facts: ServiceFacts) -> StateName:
    if facts.checks is None or not facts.checks.has_recent_result or not facts.do_canaries_report:
        return "unknown"
    alerts = evaluator.alerts.failing_alerts(facts.service)
    # An outage is due once it has fired, and a lasting low rate of failures from the start.
    due = [alert for alert in alerts if alert.has_fired or alert.kind != "outage"]
    if any(alert.severity == "page" for alert in due):
        return "failing"
    return "degraded" if alerts else "ok"
