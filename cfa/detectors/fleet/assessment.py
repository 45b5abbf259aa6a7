"""Compare the locations' reports with the inventory, to find their problems and to confirm that one is over (pure)."""

from collections.abc import Iterator, Mapping

import msgspec

from cfa.detectors.fleet.location import Location
from cfa.incidents.fleet_reasons import LOCATION_RECOVERED, LOCATION_REMOVED, FleetReason
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.messages.locations import clock_phrase, faults_phrase, missing_locations_phrase, unusable_phrase
from fivenines_core.model.inventory import Inventory

CLOCK_LIMIT_SECONDS = 5.0


class Problem(msgspec.Struct, frozen=True):
    """A problem of a location, of one check there, or of a check that has no location. ``detail`` is for people.

    ``service`` is that of the check, if the inventory lists it.
    """

    reason: FleetReason
    since: float
    location: str = ""
    check: str = ""
    service: str = ""
    detail: str = ""

    @property
    def key(self) -> str:
        """The name under which the problem is tracked."""
        return f"{self.reason} {self.location} {self.check}"


class FleetAssessment:
    """The rules for each problem. ``removed`` has the key ``endpoint=NAME`` for each removed check or endpoint."""

    def __init__(self, inventory: Inventory, removed: Mapping[str, float], locations: Mapping[str, Location]) -> None:
        self._inventory, self._removed, self._locations = inventory, removed, locations
        self._services = {check: name for name, service in inventory.services.items() for check in service.checks}
        self._assigned: dict[str, tuple[str, ...]] = {}
        self._checks_by_locations: dict[tuple[str, ...], list[str]] = {}
        for service in inventory.services.values() if inventory.locations else ():
            for name, check in service.checks.items():
                self._assigned[name] = inventory.locations_of(check)
                self._checks_by_locations.setdefault(self._assigned[name], []).append(name)

    def problems(self, at: float) -> Iterator[Problem]:
        """Yield the problems that exist at ``at``, however new they are."""
        is_clock_wrong = any(_has_wrong_clock(each) for each in self._locations.values() if each.is_reporting(at))
        for name, location in self._locations.items():
            if location.seen_at is None:
                yield Problem(FleetReason.NEVER_REPORTED, location.added_at, name)
            elif not location.is_reporting(at):
                yield Problem(FleetReason.SILENT, location.seen_at, name)
            else:
                yield from self._reported_problems(name, location, at)
                # Canaries compare their clocks, so one wrong clock can make another host distrust itself too.
                if location.faults and not (is_clock_wrong and location.faults == ("clock_offset",)):
                    yield Problem(FleetReason.UNTRUSTED, at, name, detail=faults_phrase(location.faults))
        for check in self._checks_by_locations.get((), ()):
            service = self._services[check]
            detail = missing_locations_phrase(self._inventory.services[service].checks[check].locations)
            yield Problem(FleetReason.NO_LOCATION, at, "", check, service, detail)

    def _reported_problems(self, name: str, location: Location, at: float) -> Iterator[Problem]:
        if self.is_up_to_date(name) is False:
            yield Problem(
                FleetReason.OUTDATED if name in self._inventory.joined else FleetReason.FILE_DIFFERS, at, name
            )
        if _has_wrong_clock(location):
            yield Problem(FleetReason.CLOCK_WRONG, at, name, detail=clock_phrase(location.clock_offset or 0.0))
        for check, unusable in location.unusable.items():
            if name in self._assigned.get(check, (name,)):
                service = self._services.get(check, "")
                yield Problem(FleetReason.CHECKS_UNUSABLE, at, name, check, service, unusable_phrase(unusable))

    def end_reason(self, problem: Problem, at: float) -> str | None:
        """Return why a problem that is no longer found has ended, or None if nothing shows that it has."""
        location = self._locations.get(problem.location)
        if problem.location and location is None:
            return LOCATION_REMOVED
        if problem.check and self._is_withdrawn(problem):
            return NO_LONGER_WATCHED
        if location is None:
            is_over = any(self._runs(name, problem.check, at) for name in self._assigned[problem.check])
        else:
            is_over = location.is_reporting(at) and self._is_disproved(problem, location)
        return LOCATION_RECOVERED if is_over else None

    def _is_withdrawn(self, problem: Problem) -> bool:
        """Return whether a problem's check was removed, or is no longer assigned to its location."""
        if problem.check in self._assigned:
            return bool(problem.location) and problem.location not in self._assigned[problem.check]
        return bool(problem.service) or f"endpoint={problem.check}" in self._removed

    def _is_disproved(self, problem: Problem, location: Location) -> bool:
        match problem.reason:
            case FleetReason.OUTDATED | FleetReason.FILE_DIFFERS:
                return self.is_up_to_date(problem.location) is True
            case FleetReason.CHECKS_UNUSABLE:
                return location.lists_all_unusable
            case FleetReason.UNTRUSTED:
                return not location.faults
            case FleetReason.CLOCK_WRONG:
                return location.clock_offset is not None
        return True

    def _runs(self, name: str, check: str, at: float) -> bool:
        is_current = self._is_probing(name, at) and self.is_up_to_date(name) is not False
        return is_current and check not in self._locations[name].cannot_run()

    def _is_probing(self, name: str, at: float) -> bool:
        location = self._locations.get(name)
        return location is not None and location.is_reporting(at) and not location.faults

    def is_up_to_date(self, name: str) -> bool | None:
        """Return whether a location runs the centre's configuration, or None if that is unknown."""
        return self._locations[name].runs(self._inventory.digests.get(name))

    def assigned_checks(self, name: str) -> int:
        """Return the number of checks that a location is to run."""
        return sum(len(checks) for names, checks in self._checks_by_locations.items() if name in names)

    def unwatched(self, at: float, location: str | None = None) -> dict[str, str]:
        """Return the checks that no location probes now, with their services; optionally only one location's."""
        refused = {name: each.cannot_run() for name, each in self._locations.items() if self._is_probing(name, at)}
        unwatched: list[str] = []
        for names, checks in self._checks_by_locations.items():
            if location is None or location in names:
                unwatched += set(checks).intersection(*(refused[name] for name in names if name in refused))
        return {check: self._services[check] for check in sorted(unwatched)}


def _has_wrong_clock(location: Location) -> bool:
    return abs(location.clock_offset or 0.0) > CLOCK_LIMIT_SECONDS
