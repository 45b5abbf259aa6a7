"""Keep one incident for each kind of problem that fivenines has itself, whichever components report it (pure).

Unreadable counters or logs concern a service's own team, so each service has its own incident for them.

Most problems last, such as a full disk. An *event* happens once, such as the repair of a database. An incident has one
*example* for each component that reports the problem, with the component's name in the example's ``check``.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    AlarmState,
    Detection,
    IncidentDetails,
    apply_detection,
    close_incident,
    internal_problem_details,
    open_incident,
    warning_example,
)
from cfa.phrases.internal_problems import INTERNAL_PROBLEM_WORDING
from fivenines_core.wire.incident import BlastRadius, RecoveryEvidence
from fivenines_core.wire.internal_problems import (
    SILENT_SECONDS,
    UNREADABLE_SECONDS,
    InternalProblem,
    InternalProblemKind,
    service_component,
)
from fivenines_core.wire.scope import Scope

OVER, REPORTED, NOT_REPORTED = "trouble_over", "trouble_reported", "trouble_no_longer_reported"
PAGING = frozenset(
    {InternalProblemKind.CANNOT_STORE, InternalProblemKind.OUT_OF_FILES, InternalProblemKind.EVALUATION_FAILED}
)
RECOVERY_SECONDS = 30.0
"""A problem must be over for this long, so that a disk at its limit gives one incident."""
EVENT_SECONDS = 86_400.0
"""The ticket about an event stays open for this long."""
STILL_WATCHED_SECONDS = 600.0
"""A service's counters may be unreadable for this long, as during a deployment."""
UNCHECKED_SECONDS = 150.0
"""The shorter wait for a service without checks. By then it is known whether its other servers can be read."""
UNREPORTED_SECONDS = 900.0
"""After a restart, an incident waits this long for its components to report, and then closes without an all-clear."""
UNREPORTED_BACKUP_SECONDS = 8 * 86_400.0
"""The same wait for a failed backup, because the next one may be due only after a week."""


@dataclass
class _ProblemGroup:
    """The current problems that belong in one incident, and the incidents that they have had."""

    problems: list[InternalProblem] = field(default_factory=list)
    incidents: list[Incident] = field(default_factory=list)


def current(reports: Iterable[InternalProblem], now: float) -> list[InternalProblem]:
    """Return the problems that last, and the recent events, oldest first."""
    lasting = (r for r in reports if not r.is_over and not (r.kind.is_event and now - r.since >= EVENT_SECONDS))
    return sorted(lasting, key=lambda problem: (problem.since, problem.component))


def evaluate(
    reports: Sequence[InternalProblem],
    known: Sequence[Incident],
    *,
    now: float,
    watched_since: float,
    unwatched: Sequence[str] = (),
    unchecked: Sequence[str] = (),
    idle: Sequence[str] = (),
) -> list[IncidentEvent]:
    """Open, update and close the incidents about internal problems.

    ``known`` holds the open incidents, and those closed since the oldest current problem began. An incident that was
    resolved by hand opens again only for a problem that begins later. ``watched_since`` is this engine's start.
    ``unchecked`` names the services without checks, and ``unwatched`` those that have no readable traffic either.
    The ``idle`` ones had no requests when they became unreadable.
    """
    events: list[IncidentEvent] = []
    for (kind, _service), group in _grouped(current(reports, now), known).items():
        incident = next((incident for incident in group.incidents if incident.state == "open"), None)
        problems = [problem for problem in group.problems if _is_due(problem, incident, unchecked, now)]
        unexplained = [problem for problem in problems if not _is_explained(problem, known)]
        if incident is None:
            if any(not _was_resolved(problem, group.incidents) for problem in unexplained):
                signal = AlarmSignal.PAGE if kind in PAGING else AlarmSignal.TICKET
                events += open_incident(Detection(signal, kind.value, now, _details(unexplained, unwatched, idle)))
        elif problems:
            events += _update(incident, unexplained, unwatched, idle, now)
        elif closed := _close(kind, incident, reports, now, watched_since):
            events.append(closed)
    return events


def _grouped(
    problems: Iterable[InternalProblem], known: Iterable[Incident]
) -> dict[tuple[InternalProblemKind, str | None], _ProblemGroup]:
    """Sort problems and their incidents by their kind and, if they have one, their service."""
    groups: dict[tuple[InternalProblemKind, str | None], _ProblemGroup] = defaultdict(_ProblemGroup)
    for incident in known:
        if incident.internal_problem:
            groups[incident.internal_problem, incident.scope.service or None].incidents.append(incident)
    for problem in problems:
        # An open ticket of no single service keeps the problems that it names.
        shared = groups[problem.kind, None].incidents
        is_shared = any(each.state == "open" and _is_named_in(problem, each) for each in shared)
        groups[problem.kind, None if is_shared else problem.unreadable_service].problems.append(problem)
    return groups


def _is_due(problem: InternalProblem, incident: Incident | None, unchecked: Sequence[str], now: float) -> bool:
    """Return whether a problem belongs in an incident by now. ``incident`` is the open one of its kind."""
    if problem.kind is not InternalProblemKind.COUNTERS_UNREADABLE:
        return True
    if incident and _is_named_in(problem, incident):
        return True
    wait_seconds = UNCHECKED_SECONDS if problem.unreadable_service in unchecked else STILL_WATCHED_SECONDS
    return now - _began_at(problem) >= wait_seconds


def _began_at(problem: InternalProblem) -> float:
    if problem.kind is InternalProblemKind.COUNTERS_UNREADABLE:
        # The collector reports this problem only after ``UNREADABLE_SECONDS``, so it began that much earlier.
        return problem.since - UNREADABLE_SECONDS
    if problem.kind is InternalProblemKind.NAME_SERVERS_SILENT:
        return problem.since - SILENT_SECONDS
    return problem.since


def _was_resolved(problem: InternalProblem, incidents: Iterable[Incident]) -> bool:
    """Return whether an incident about this problem was closed while it lasted."""
    return any(problem.since <= (each.closed_at or 0.0) and _is_named_in(problem, each) for each in incidents)


def _is_named_in(problem: InternalProblem, incident: Incident) -> bool:
    return any(example.check == problem.component for example in incident.examples)


def _components_of(service: str) -> set[str]:
    return {service_component(service, "servers"), service_component(service, "clients")}


def _left_unwatched(problems: Iterable[InternalProblem], unwatched: Sequence[str]) -> set[str]:
    """Return the services that are ``unwatched`` because of these problems."""
    return _unreadable_services(problems).intersection(unwatched)


def _unreadable_services(problems: Iterable[InternalProblem]) -> set[str]:
    return {service for problem in problems if (service := problem.unreadable_service)}


def _is_explained(problem: InternalProblem, incidents: Iterable[Incident]) -> bool:
    """Return True if the problem is that of a service that has paged already, for its checks or for a crash."""
    return any(
        problem.component in _components_of(affected.service)
        for incident in incidents
        if (incident.state, incident.severity, incident.category) == ("open", "page", "availability")
        for affected in incident.affected
        if affected.checks or (affected.traffic and affected.traffic.stop_kind == "crash")
    )


def _update(
    incident: Incident, problems: Sequence[InternalProblem], unwatched: Sequence[str], idle: Sequence[str], now: float
) -> list[IncidentEvent]:
    """Update an open incident if there is news.

    News is a further component or report, a further service that is left unwatched, or that a service which the
    incident calls idle is no longer so.
    """
    named_at = {example.check: example.at for example in incident.examples}
    has_new_report = any(
        problem.component not in named_at or _is_further_report(problem, named_at[problem.component])
        for problem in problems
    )
    called_unwatched = incident.blast_radius.resources if incident.finding == "monitoring_blind" else ()
    has_new_unwatched = bool(_left_unwatched(problems, unwatched) - set(called_unwatched))
    is_no_longer_idle = incident.finding == "service_idle" and bool(_unreadable_services(problems) - set(idle))
    if not (has_new_report or has_new_unwatched or is_no_longer_idle):
        return []
    details = _details(problems, unwatched, idle)
    reporting = {problem.component for problem in problems}
    details["examples"] = (*details["examples"], *(e for e in incident.examples if e.check not in reporting))
    if is_no_longer_idle:  # without a new finding, the incident would keep "service_idle"
        details.setdefault("finding", "unknown")
    details["scope"] = incident.scope
    details["first_failure_at"] = incident.first_failure_at
    _, events = apply_detection(incident, AlarmState.ALARM, Detection(AlarmSignal.NEWS, "scope_changed", now, details))
    return events


def _is_further_report(problem: InternalProblem, named_since: float) -> bool:
    # A restarted collector dates its unreadable counters anew, which is no news.
    is_news = problem.kind.notifies_each_report and problem.kind is not InternalProblemKind.COUNTERS_UNREADABLE
    return is_news and problem.since > named_since


def _close(
    kind: InternalProblemKind, incident: Incident, reports: Sequence[InternalProblem], now: float, watched_since: float
) -> IncidentEvent | None:
    """Close an incident without a current problem, if due. It is an all-clear only if every component says so."""
    if kind.is_event:
        has_expired = all(now - example.at >= EVENT_SECONDS for example in incident.examples)
        return close_incident(incident, now, REPORTED) if has_expired else None
    # In a report that a problem is over, ``since`` is its end.
    over_since = {report.component: report.since for report in reports if report.kind is kind}
    if kind is InternalProblemKind.COUNTERS_UNREADABLE:  # another service's reports must not hold this ticket open
        over_since = {each.check: over_since[each.check] for each in incident.examples if each.check in over_since}
    if all(example.check in over_since for example in incident.examples):
        return _close_as_over(incident, over_since, now)
    timeout = UNREPORTED_BACKUP_SECONDS if kind is InternalProblemKind.BACKUP_FAILED else UNREPORTED_SECONDS
    has_timed_out = now - max(watched_since, incident.opened_at) >= timeout
    return close_incident(incident, now, NOT_REPORTED) if has_timed_out else None


def _close_as_over(incident: Incident, over_since: dict[str, float], now: float) -> IncidentEvent | None:
    """Close an incident once the recovery of each component has lasted. That wait is no part of its duration."""
    # ``abs`` allows for a clock that was set back.
    if any(abs(now - at) < RECOVERY_SECONDS for at in over_since.values()):
        return None
    ended_at = max((over_since[example.check] for example in incident.examples), default=now)
    recovery = RecoveryEvidence.reported_end(ended_at, quiet_seconds=RECOVERY_SECONDS)
    return close_incident(replace(incident, recovery=recovery), now, OVER)


def _details(problems: Sequence[InternalProblem], unwatched: Sequence[str], idle: Sequence[str]) -> IncidentDetails:
    """Return an incident's details, with one example for each component."""
    first = problems[0]
    summary = f"{INTERNAL_PROBLEM_WORDING[first.kind].title}: " + "; ".join(
        f"{t.component}: {t.detail}" for t in problems
    )
    details = internal_problem_details(Scope(internal_problem=first.kind.value), _began_at(first), summary)
    if service := first.unreadable_service:
        details["scope"]["service"] = service
    details["examples"] = tuple(warning_example(t.since, "internal_error", t.component, t.detail) for t in problems)
    services = _left_unwatched(problems, unwatched)
    details["blast_radius"] = BlastRadius(resources=tuple(sorted(services or _unreadable_services(problems))))
    if services:
        details["finding"] = "monitoring_blind"  # it then also goes where the service's pages go
    elif service in idle:
        details["finding"] = "service_idle"  # it then keeps to the team's hours
    return details
