"""Keep one incident for each kind of trouble that fivenines has itself, whichever components report it (pure).

Unreadable counters or logs concern a service's own team, so each service has its own incident for them.

Most troubles last, such as a full disk. An *event* happens once, such as the repair of a database. An incident has one
*example* for each component that reports the trouble, with the component's name in the example's ``endpoint``.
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
from cfa.phrases.troubles import TROUBLE_WORDING
from fivenines_core.wire.incident import BlastRadius, RecoveryEvidence
from fivenines_core.wire.troubles import UNREADABLE_SECONDS, Trouble, TroubleKind, service_component, service_in

OVER, REPORTED, NOT_REPORTED = "trouble_over", "trouble_reported", "trouble_no_longer_reported"
PAGING = frozenset({TroubleKind.CANNOT_STORE, TroubleKind.OUT_OF_FILES, TroubleKind.EVALUATION_FAILED})
RECOVERY_SECONDS = 30.0
"""A trouble must be over for this long, so that a disk at its limit gives one incident."""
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
class _TroubleGroup:
    """The current troubles that belong in one incident, and the incidents that they have had."""

    troubles: list[Trouble] = field(default_factory=list)
    incidents: list[Incident] = field(default_factory=list)


def current(reports: Iterable[Trouble], now: float) -> list[Trouble]:
    """Return the troubles that last, and the recent events, oldest first."""
    lasting = (r for r in reports if not r.is_over and not (r.kind.is_event and now - r.since >= EVENT_SECONDS))
    return sorted(lasting, key=lambda trouble: (trouble.since, trouble.component))


def evaluate(
    reports: Sequence[Trouble],
    known: Sequence[Incident],
    *,
    now: float,
    watched_since: float,
    unwatched: Sequence[str] = (),
    unchecked: Sequence[str] = (),
    idle: Sequence[str] = (),
) -> list[IncidentEvent]:
    """Open, update and close the incidents about troubles.

    ``known`` holds the open incidents, and those closed since the oldest current trouble began. An incident that was
    resolved by hand opens again only for a trouble that begins later. ``watched_since`` is this engine's start.
    ``unchecked`` names the services without checks, and ``unwatched`` those that have no readable traffic either.
    The ``idle`` ones had no requests when they became unreadable.
    """
    events: list[IncidentEvent] = []
    for (kind, _service), group in _grouped(current(reports, now), known).items():
        incident = next((incident for incident in group.incidents if incident.state == "open"), None)
        troubles = [trouble for trouble in group.troubles if _is_due(trouble, incident, unchecked, now)]
        unexplained = [trouble for trouble in troubles if not _is_explained(trouble, known)]
        if incident is None:
            if any(not _was_resolved(trouble, group.incidents) for trouble in unexplained):
                signal = AlarmSignal.PAGE if kind in PAGING else AlarmSignal.TICKET
                events += open_incident(Detection(signal, kind.value, now, _details(unexplained, unwatched, idle)))
        elif troubles:
            events += _update(incident, unexplained, unwatched, idle, now)
        elif closed := _close(kind, incident, reports, now, watched_since):
            events.append(closed)
    return events


def _grouped(
    troubles: Iterable[Trouble], known: Iterable[Incident]
) -> dict[tuple[TroubleKind, str | None], _TroubleGroup]:
    """Sort troubles and their incidents by their kind and, if they have one, their service."""
    groups: dict[tuple[TroubleKind, str | None], _TroubleGroup] = defaultdict(_TroubleGroup)
    for incident in known:
        if incident.trouble:
            groups[incident.trouble, incident.scope.get("service")].incidents.append(incident)
    for trouble in troubles:
        # Up to 0.4.0, all services shared one ticket. If that is still open, it keeps those that it names.
        shared = groups[trouble.kind, None].incidents
        is_shared = any(each.state == "open" and _is_named_in(trouble, each) for each in shared)
        groups[trouble.kind, None if is_shared else _service_of(trouble)].troubles.append(trouble)
    return groups


def _service_of(trouble: Trouble) -> str | None:
    return service_in(trouble.component) if trouble.kind is TroubleKind.COUNTERS_UNREADABLE else None


def _is_due(trouble: Trouble, incident: Incident | None, unchecked: Sequence[str], now: float) -> bool:
    """Return whether a trouble belongs in an incident by now. ``incident`` is the open one of its kind."""
    if trouble.kind is not TroubleKind.COUNTERS_UNREADABLE:
        return True
    if incident and _is_named_in(trouble, incident):
        return True
    wait_seconds = UNCHECKED_SECONDS if _service_of(trouble) in unchecked else STILL_WATCHED_SECONDS
    return now - _began_at(trouble) >= wait_seconds


def _began_at(trouble: Trouble) -> float:
    if trouble.kind is TroubleKind.COUNTERS_UNREADABLE:
        # The collector reports this trouble only after ``UNREADABLE_SECONDS``, so it began that much earlier.
        return trouble.since - UNREADABLE_SECONDS
    return trouble.since


def _was_resolved(trouble: Trouble, incidents: Iterable[Incident]) -> bool:
    """Return whether an incident about this trouble was closed while it lasted."""
    return any(trouble.since <= (each.closed_at or 0.0) and _is_named_in(trouble, each) for each in incidents)


def _is_named_in(trouble: Trouble, incident: Incident) -> bool:
    return any(example.endpoint == trouble.component for example in incident.examples)


def _components_of(service: str) -> set[str]:
    return {service_component(service, "servers"), service_component(service, "clients")}


def _left_unwatched(troubles: Iterable[Trouble], unwatched: Sequence[str]) -> set[str]:
    """Return the services that are ``unwatched`` because of these troubles."""
    return _unreadable_services(troubles).intersection(unwatched)


def _unreadable_services(troubles: Iterable[Trouble]) -> set[str]:
    return {service for trouble in troubles if (service := _service_of(trouble))}


def _is_explained(trouble: Trouble, incidents: Iterable[Incident]) -> bool:
    """Return True if the trouble is that of a service that has paged already, for its checks or for a crash."""
    return any(
        trouble.component in _components_of(affected.service)
        for incident in incidents
        if (incident.state, incident.severity, incident.category) == ("open", "page", "availability")
        for affected in incident.affected
        if affected.checks or (affected.traffic and affected.traffic.stop_kind == "crash")
    )


def _update(
    incident: Incident, troubles: Sequence[Trouble], unwatched: Sequence[str], idle: Sequence[str], now: float
) -> list[IncidentEvent]:
    """Update an open incident if there is news.

    News is a further component or report, a further service that is left unwatched, or that a service which the
    incident calls idle is no longer so.
    """
    named_at = {example.endpoint: example.at for example in incident.examples}
    has_new_report = any(
        trouble.component not in named_at or _is_further_report(trouble, named_at[trouble.component])
        for trouble in troubles
    )
    called_unwatched = incident.blast_radius.tables if incident.finding == "monitoring_blind" else ()
    has_new_unwatched = bool(_left_unwatched(troubles, unwatched) - set(called_unwatched))
    is_no_longer_idle = incident.finding == "service_idle" and bool(_unreadable_services(troubles) - set(idle))
    if not (has_new_report or has_new_unwatched or is_no_longer_idle):
        return []
    details = _details(troubles, unwatched, idle)
    reporting = {trouble.component for trouble in troubles}
    details["examples"] = (*details["examples"], *(e for e in incident.examples if e.endpoint not in reporting))
    if is_no_longer_idle:  # without a new finding, the incident would keep "service_idle"
        details.setdefault("finding", "unknown")
    details["scope"] = incident.scope
    details["first_failure_at"] = incident.first_failure_at
    _, events = apply_detection(incident, AlarmState.ALARM, Detection(AlarmSignal.NEWS, "scope_changed", now, details))
    return events


def _is_further_report(trouble: Trouble, named_since: float) -> bool:
    # A restarted collector dates its unreadable counters anew, which is no news.
    is_news = trouble.kind.notifies_each_report and trouble.kind is not TroubleKind.COUNTERS_UNREADABLE
    return is_news and trouble.since > named_since


def _close(
    kind: TroubleKind, incident: Incident, reports: Sequence[Trouble], now: float, watched_since: float
) -> IncidentEvent | None:
    """Close an incident without a current trouble, if it is time. It is an all-clear only if every component says so."""
    if kind.is_event:
        has_expired = all(now - example.at >= EVENT_SECONDS for example in incident.examples)
        return close_incident(incident, now, REPORTED) if has_expired else None
    # In a report that a trouble is over, ``since`` is its end.
    over_since = {report.component: report.since for report in reports if report.kind is kind}
    if kind is TroubleKind.COUNTERS_UNREADABLE:  # another service's reports must not hold this ticket open
        over_since = {
            each.endpoint: over_since[each.endpoint] for each in incident.examples if each.endpoint in over_since
        }
    if all(example.endpoint in over_since for example in incident.examples):
        return _close_as_over(incident, over_since, now)
    timeout = UNREPORTED_BACKUP_SECONDS if kind is TroubleKind.BACKUP_FAILED else UNREPORTED_SECONDS
    has_timed_out = now - max(watched_since, incident.opened_at) >= timeout
    return close_incident(incident, now, NOT_REPORTED) if has_timed_out else None


def _close_as_over(incident: Incident, over_since: dict[str, float], now: float) -> IncidentEvent | None:
    """Close an incident once the recovery of each component has lasted. That wait is no part of its duration."""
    # ``abs`` allows for a clock that was set back.
    if any(abs(now - at) < RECOVERY_SECONDS for at in over_since.values()):
        return None
    ended_at = max((over_since[example.endpoint] for example in incident.examples), default=now)
    recovery = RecoveryEvidence.reported_end(ended_at, quiet_seconds=RECOVERY_SECONDS)
    return close_incident(replace(incident, recovery=recovery), now, OVER)


def _details(troubles: Sequence[Trouble], unwatched: Sequence[str], idle: Sequence[str]) -> IncidentDetails:
    """Return an incident's details, with one example for each component."""
    first = troubles[0]
    summary = f"{TROUBLE_WORDING[first.kind].title}: " + "; ".join(f"{t.component}: {t.detail}" for t in troubles)
    details = internal_problem_details({"trouble": first.kind.value}, _began_at(first), summary)
    if service := _service_of(first):
        details["scope"]["service"] = service
    details["examples"] = tuple(warning_example(t.since, "internal_error", t.component, t.detail) for t in troubles)
    services = _left_unwatched(troubles, unwatched)
    details["blast_radius"] = BlastRadius(tables=tuple(sorted(services or _unreadable_services(troubles))))
    if services:
        details["finding"] = "monitoring_blind"  # it then also goes where the service's pages go
    elif service in idle:
        details["finding"] = "service_idle"  # it then keeps to the team's hours
    return details
