"""The reasons for which a ticket about locations opens and closes (pure)."""

from enum import StrEnum


class FleetReason(StrEnum):
    """A kind of problem with the canaries, and the ``reason`` of its ticket."""

    SILENT = "location_silent"
    NEVER_REPORTED = "location_never_reported"
    OUTDATED = "location_outdated"
    FILE_DIFFERS = "location_file_differs"
    CLOCK_WRONG = "location_clock_wrong"
    UNTRUSTED = "location_untrusted"
    CHECKS_UNUSABLE = "checks_unusable"
    NO_LOCATION = "check_unwatched"


FLEET_REASONS = frozenset(FleetReason)
LOCATION_RECOVERED = "location_recovered"
LOCATION_REMOVED = "location_removed"
