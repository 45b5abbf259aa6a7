"""Compare the locations' reports with the inventory, to find their problems and to confirm that one is over (pure)."""

from collections.abc import Container, Iterator, Mapping, Set

import msgspec

from cfa.detectors.fleet.location import Location
from cfa.incidents.fleet_reasons import LOCATION_RECOVERED, LOCATION_REMOVED, FleetReason
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.phrases.locations import clock_phrase, faults_phrase, unusable_phrase, unwatched_phrase
from fivenines_core.model.grouping import group_by
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.placement import wanted_locations
from fivenines_core.wire.marks import Timestamp

CLOCK_LIMIT_SECONDS = 5.0


class Problem(msgspec.Struct, frozen=True):
    """A problem of a location, of one check there, or of a check that has no location. ``detail`` is for people."""

    reason: FleetReason
    since: Timestamp
    location: str = ""
    check: str = ""
    detail: str = ""

    @property
    def key(self) -> str:
        """The name under which the problem is tracked."""
        return f"{self.reason} {self.location} {self.check}"


class FleetAssessment:
    """The rules for each problem. A DynamoDB endpoint counts as a check, and as a service of the same name."""

    def __init__(self, inventory: Inventory, locations: Mapping[str, Location]) -> None:
        self._inventory, self._locations = inventory, locations
        self._services = {check: name for name, service in inventory.services.items() for check in service.checks}
        self._services |= {name: name for name in inventory.endpoints if name not in self._services}
        # For each check, ``_wanted`` has the locations that its ``from`` setting names, where empty means all.
        # ``_assigned`` has the configured locations that this selects.
        self._wanted = wanted_locations(inventory) if inventory.locations else {}
        self._assigned = {
            check: tuple(name for name in inventory.locations if not wanted or name in wanted)
            for check, wanted in self._wanted.items()
        }
        self._checks_by_locations = group_by(self._assigned, lambda check: self._assigned[check])

    def problems(self, at: float) -> Iterator[Problem]:
        """Yield the locations' problems at ``at``, however new they are."""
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

    def unwatched_problems(self, at: float, named: Container[str], unsettled: Set[str]) -> Iterator[Problem]:
        """Yield the checks that nobody probes, unless a location's ticket says so or is about to.

        ``named`` holds the services that such tickets already list as unwatched. ``unsettled`` holds the locations
        with a problem that has no ticket yet.
        """
        for check, service in self.unwatched(at).items():
            assigned = self._assigned[check]
            if not assigned or (service not in named and unsettled.isdisjoint(assigned)):
                yield Problem(FleetReason.NO_LOCATION, at, "", check, unwatched_phrase(self._wanted[check], assigned))

    def _reported_problems(self, name: str, location: Location, at: float) -> Iterator[Problem]:
        # A ``joined`` location gets its checks from the centre (the main machine). Any other reads its own file.
        if self.is_up_to_date(name) is False:
            yield Problem(
                FleetReason.OUTDATED if name in self._inventory.joined else FleetReason.FILE_DIFFERS, at, name
            )
        if _has_wrong_clock(location):
            yield Problem(FleetReason.CLOCK_WRONG, at, name, detail=clock_phrase(location.clock_offset or 0.0))
        for check, unusable in location.unusable.items():
            if name in self._assigned.get(check, ()):
                yield Problem(FleetReason.CHECKS_UNUSABLE, at, name, check, unusable_phrase(unusable))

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
        assigned = self._assigned.get(problem.check)
        return assigned is None or (bool(problem.location) and problem.location not in assigned)

    def _is_disproved(self, problem: Problem, location: Location) -> bool:
        """Return whether the location's reports show that a problem is over, and do not merely omit it."""
        match problem.reason:
            case FleetReason.OUTDATED | FleetReason.FILE_DIFFERS:
                return self.is_up_to_date(problem.location) is True
            case FleetReason.CHECKS_UNUSABLE:
                return location.lists_all_unusable
            case FleetReason.UNTRUSTED:
                return not location.faults
            case FleetReason.CLOCK_WRONG:
                # The problem is no longer found, so an offset that is known lies within the limit.
                return location.clock_offset is not None
        return True

    def _runs(self, name: str, check: str, at: float) -> bool:
        location = self._locations.get(name)
        is_current = location is not None and location.is_reporting(at) and self.is_up_to_date(name) is not False
        return is_current and check not in self._not_probed(self._locations[name])

    def _not_probed(self, location: Location) -> set[str]:
        """Return the checks that a location cannot run, and the DynamoDB endpoints if it fails its self-check."""
        return location.cannot_run().union(self._inventory.endpoints if location.faults else ())

    def is_up_to_date(self, name: str) -> bool | None:
        """Return whether a location runs the centre's configuration, or None if that is unknown."""
        return self._locations[name].runs(self._inventory.digests.get(name))

    def assigned_checks(self, name: str) -> int:
        """Return the number of checks that a location is to run."""
        return sum(len(checks) for names, checks in self._checks_by_locations.items() if name in names)

    def unwatched(self, at: float, location: str | None = None) -> dict[str, str]:
        """Return the checks that no location probes now, with their services; optionally only one location's."""
        refused = {name: self._not_probed(each) for name, each in self._locations.items() if each.is_reporting(at)}
        unwatched: list[str] = []
        for names, checks in self._checks_by_locations.items():
            if location is None or location in names:
                # Keep the checks that every reporting location is unable to run. If no location reports, all are kept.
                unwatched += set(checks).intersection(*(refused[name] for name in names if name in refused))
        return {check: self._services[check] for check in sorted(unwatched)}


def _has_wrong_clock(location: Location) -> bool:
    return abs(location.clock_offset or 0.0) > CLOCK_LIMIT_SECONDS
