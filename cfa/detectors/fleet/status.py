"""Build the body of ``GET /v1/locations`` from the fleet detector's state (pure)."""

from collections.abc import Sequence
from typing import Literal

from cfa.detectors.fleet.assessment import Problem
from cfa.detectors.fleet.detector import FleetDetector
from cfa.incidents.fleet_reasons import FleetReason
from cfa.phrases.locations import problem_sentence
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.fleet import Fleet, LocationProblem, LocationStatus

SETTLE_SECONDS = 10.0
_TRANSIENT = (FleetReason.OUTDATED, FleetReason.FILE_DIFFERS, FleetReason.CLOCK_WRONG, FleetReason.UNTRUSTED)
"""These are listed only after :data:`SETTLE_SECONDS`, because a reload or one slow batch causes them for a moment."""


def fleet_status(detector: FleetDetector, inventory: Inventory, at: float) -> Fleet:
    """Return the state of every location at ``at``, including problems that have no ticket yet."""
    problems: dict[str, list[Problem]] = {name: [] for name in inventory.locations}
    for problem in detector.assessment.problems(at):
        if problem.reason not in _TRANSIENT or detector.lasted(problem, at) >= SETTLE_SECONDS:
            problems[problem.location].append(problem)
    locations = (_status(detector, name, problems[name], at, inventory) for name in inventory.locations)
    unwatched = tuple(detector.assessment.unwatched(at))
    return Fleet(at=at, locations=tuple(locations), unwatched=unwatched, digests=dict(inventory.digests))


def _status(
    detector: FleetDetector, name: str, problems: Sequence[Problem], at: float, inventory: Inventory
) -> LocationStatus:
    joined = name in inventory.joined
    location, assigned = detector.locations.get(name), detector.assessment.assigned_checks(name)
    if location is None or location.seen_at is None:
        return LocationStatus(name=name, state="waiting", joined=joined, assigned_checks=assigned)
    state: Literal["ok", "silent", "problem"] = "problem" if problems else "ok"
    reports, offset = location.reports, location.clock_offset
    return LocationStatus(
        name=name,
        state=state if location.is_reporting(at) else "silent",
        joined=joined,
        last_seen_at=location.seen_at,
        hosts=tuple(sorted(location.hosts)),
        version=", ".join(sorted({report.version for report in reports})) or None,
        checks=min((report.checks for report in reports), default=None),
        assigned_checks=assigned,
        up_to_date=detector.assessment.is_up_to_date(name),
        clock_offset_seconds=None if offset is None else round(offset, 3),
        unusable=tuple(location.unusable.values()),
        problems=tuple(
            LocationProblem(each.reason.value, problem_sentence(each.reason, name, each.check, each.detail, inventory))
            for each in problems
        ),
    )
