"""Build the details of a ticket from problems of one kind (pure)."""

from collections.abc import Sequence

from cfa.detectors.fleet.assessment import FleetAssessment, Problem
from cfa.incidents.fleet_reasons import FleetReason
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.source import DetectorKind
from cfa.phrases.locations import headline
from fivenines_core.model.formatting import time_of_day
from fivenines_core.wire.incident import BlastRadius, FailureExample
from fivenines_core.wire.scope import Scope

MAX_EXAMPLES = 20
_STOPS_ALL_PROBES = (FleetReason.SILENT, FleetReason.NEVER_REPORTED, FleetReason.UNTRUSTED, FleetReason.CLOCK_WRONG)


def ticket_details(problems: Sequence[Problem], region: str, assessment: FleetAssessment, at: float) -> IncidentDetails:
    """Return a ticket's details. Each location has an example, whose ``host`` is the location's name.

    The blast radius holds the services with a check that nobody probes because of these problems.
    """
    problems = sorted(problems, key=lambda problem: (problem.location, problem.check))
    reason = problems[0].reason
    since = min(problem.since for problem in problems)
    # Each location's first problem is always shown. Further ones follow as far as there is room.
    first_by_location: dict[str, Problem] = {}
    for problem in problems:
        first_by_location.setdefault(problem.location, problem)
    others = [problem for problem in problems if problem is not first_by_location[problem.location]]
    shown = [*first_by_location.values(), *others][: max(MAX_EXAMPLES, len(first_by_location))]
    locations = sorted(first_by_location.keys() - {""})
    checks = sorted({problem.check for problem in problems} - {""})
    if reason in _STOPS_ALL_PROBES:
        services = {service for name in locations for service in assessment.unwatched(at, name).values()}
    else:
        services = {service for check, service in assessment.unwatched(at).items() if check in checks}
    return IncidentDetails(
        source=DetectorKind.LOCATIONS,
        scope=Scope(location=locations[0]) if len(locations) == 1 else Scope(region=region),
        category="monitoring",
        finding="monitoring_blind" if services else "canaries_in_trouble",
        operations=(),
        side="client",
        first_failure_at=since,
        summary=f"{headline(reason, locations, checks)}, since {time_of_day(since)} UTC",
        examples=tuple(map(_example, shown)),
        checks=tuple(checks),
        blast_radius=BlastRadius(resources=tuple(sorted(services))),
    )


def _example(problem: Problem) -> FailureExample:
    return FailureExample(
        at=problem.since,
        host=problem.location,
        reason=problem.reason.value,
        check=problem.check,
        operation="",
        detail=problem.detail or None,
    )
