"""Decide the state of one part of a service: that of the service's checks, or of the part's own requests (pure)."""

from collections.abc import Iterable, Iterator, Sequence

from cfa.engine.evaluator import Evaluator
from cfa.services.state_rule import STATES, ServiceFacts, StateName
from cfa.uptime.record import FailingTime
from cfa.uptime.rows import DowntimeRow


def part_state(evaluator: Evaluator, facts: ServiceFacts, part: str, *, has_requests: bool) -> StateName:
    """Return a part's state, without regard to maintenance. ``facts`` are those of its service."""
    if facts.stopped_since:
        return "unknown"
    state: StateName
    if facts.has_checks:
        state = _state_by_checks(evaluator, facts)
    else:
        state = "ok" if facts.counts.are_current else "unknown"
    if not has_requests:
        # Its name may be misspelt, so passing checks say nothing about it.
        return "unknown" if state == "ok" else state
    fault = evaluator.traffic.fault_of_part(facts.service, part) if evaluator.traffic else None
    if fault is None and _has_stopped_alone(evaluator, facts.service, part):
        fault = "unknown"
    # The worse of the two states counts.
    if fault and STATES.index(fault) > STATES.index(state):
        return fault
    return state


def _has_stopped_alone(evaluator: Evaluator, service: str, part: str) -> bool:
    """Return whether a part's good requests are missing while the others are served."""
    if evaluator.traffic is None or not evaluator.traffic.has_counted(service, part):
        return False
    stop = evaluator.traffic.stop_for_ticket(service)
    return stop is not None and stop.description.only_part == part


def uncounted_outages(times: Iterable[FailingTime], counted: Sequence[DowntimeRow]) -> Iterator[DowntimeRow]:
    """Yield the failures that go on, but have no downtime because the ledger's counts are late or out of reach."""
    for time in times:
        is_counted = any(row.incident == time.incident and row.ended_at > time.started_at for row in counted)
        if time.is_ongoing and not time.lone_client and not is_counted:
            yield DowntimeRow(
                service=time.service,
                kind="outage",
                began_at=time.started_at,
                ended_at=time.ended_at,
                downtime_seconds=0.0,
                planned_downtime_seconds=0.0,
                incident=time.incident,
                summary="requests have failed",
                is_ongoing=True,
                seen_by=(time.source,),
            )


def _state_by_checks(evaluator: Evaluator, facts: ServiceFacts) -> StateName:
    if facts.checks is None or not facts.checks.has_recent_result or not facts.do_canaries_report:
        return "unknown"
    alerts = evaluator.alerts.current.failing_alerts(facts.service)
    # An outage is due once it has fired, and a lasting low rate of failures from the start.
    due = [alert for alert in alerts if alert.has_fired or alert.kind != "outage"]
    if any(alert.severity == "page" for alert in due):
        return "failing"
    return "degraded" if alerts else "ok"
