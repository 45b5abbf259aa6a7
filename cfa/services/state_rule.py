"""Decide the state of one service, in one ordered function (pure).

A service is failing only while it fails, and healthy only on recent results. :mod:`cfa.services.states` gathers the
facts for all services.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from cfa.detectors.checks.status import ServiceStatus
from cfa.incidents.incident import Incident
from cfa.incidents.silence import Mute
from cfa.incidents.source import Source
from cfa.services.open_incidents import OpenIncident, is_note
from fivenines_core.wire.api_services import JobStatus

StateName = Literal["ok", "maintenance", "unknown", "degraded", "failing"]
STATES: tuple[StateName, ...] = ("ok", "maintenance", "unknown", "degraded", "failing")
"""From the best to the worst. A state's index is its value in the metrics."""


class State(NamedTuple):
    """A state, and ``since`` when it has held, if that is known. For ``unknown``, that is the time of the last result."""

    name: StateName
    since: float | None = None


class RecentCounts(NamedTuple):
    """A service's latest probes, or its latest requests if it has never been probed."""

    are_current: bool
    """False if there are none, or if they are too old to show the present."""
    has_success: bool
    last_probe_at: float | None


@dataclass(slots=True, kw_only=True)
class ServiceFacts:
    """Everything that decides one service's state."""

    incidents: Sequence[Incident]
    """Its open and recently closed incidents."""
    open_incidents: Sequence[OpenIncident]
    """The open ones that it has not left, beginning with the worst of those in which it fails."""
    maintenance: Mute | None
    """The window that it is in now: its own, or that of a service that it needs and fails with."""
    is_removed: bool
    """True if it has left the configuration, and no counters arrive for it."""
    only_job: JobStatus | None
    """Its job, if it has neither checks nor counters."""
    has_checks: bool
    checks: ServiceStatus | None
    """What its checks say. None until one of them has a result."""
    do_canaries_report: bool
    do_all_requests_fail: bool
    """True if its servers or customers have counted requests lately, and none has succeeded."""
    counts: RecentCounts


def decide_state(facts: ServiceFacts) -> State:
    """Return a service's state. The first rule that applies decides."""
    if incident := _worst_failure(facts):
        name: StateName = "failing" if incident.severity == "page" else "degraded"
        return State(name, _failing_since(facts, incident))
    if facts.maintenance:
        return State("maintenance", facts.maintenance.starts_at)
    measured = measured_state(facts)
    # Its last results may have been good, but nobody is looking any more.
    if facts.is_removed:
        return State("unknown", measured.since)
    if measured.name == "ok":
        return State("ok", _healthy_since(facts))
    return measured


def measured_state(facts: ServiceFacts) -> State:
    """Return the state by the latest results alone. It is never ``failing``, which takes an incident that pages."""
    if facts.only_job:
        is_alive = facts.only_job.state in ("healthy", "running", "late")
        return State("ok" if is_alive else "unknown")
    if facts.has_checks:
        state = _state_by_checks(facts)
        # Checks may pass while every real request fails. Counters without requests say nothing: it may just be idle.
        if facts.do_all_requests_fail and state.name != "degraded":
            return State("degraded")
        return state
    if not facts.counts.are_current:
        return State("unknown", facts.counts.last_probe_at)
    return State("ok" if facts.counts.has_success else "degraded")


def _state_by_checks(facts: ServiceFacts) -> State:
    checks = facts.checks
    if checks is None:
        return State("unknown", None if facts.counts.are_current else facts.counts.last_probe_at)
    if checks.state == "unknown" or not facts.do_canaries_report:
        return State("unknown", checks.last_result_at)
    if checks.state == "healthy":
        return State("ok")
    # After a return, the alert stays open for ten healthy minutes. The service works meanwhile.
    has_recovered = any(each.recovered_at and each.incident.source is Source.CHECKS for each in facts.open_incidents)
    if checks.state == "firing" and has_recovered:
        return State("ok") if checks.has_recent_result else State("unknown", checks.last_result_at)
    return State("degraded", checks.since)


def _worst_failure(facts: ServiceFacts) -> Incident | None:
    """Return the worst incident in which the service fails now, apart from those that its maintenance accounts for.

    A silence accounts for nothing. It only stops notifications, so the service still shows as failing.
    """
    for each in facts.open_incidents:
        # An incident that it shares with other services is not muted as a whole, although its own part is.
        is_planned = facts.maintenance and (each.incident.muted_by or _is_shared(each.incident))
        if each.fails and not is_planned:
            return each.incident
    return None


def _failing_since(facts: ServiceFacts, incident: Incident) -> float:
    # A shared incident dates from whichever of its services failed first.
    if _is_shared(incident) and facts.checks and facts.checks.since:
        return facts.checks.since
    return incident.first_failure_at


def _is_shared(incident: Incident) -> bool:
    return len(incident.affected) > 1


def _healthy_since(facts: ServiceFacts) -> float | None:
    if at := recovered_in_open_incident_at(facts):
        return at
    ends = [incident.closed_at for incident in facts.incidents if incident.closed_at and not is_note(incident)]
    return max(ends, default=None)


def recovered_in_open_incident_at(facts: ServiceFacts) -> float | None:
    """Return since when a service has worked again, while an incident stays open to absorb flapping."""
    return max((each.recovered_at for each in facts.open_incidents if each.recovered_at), default=None)
