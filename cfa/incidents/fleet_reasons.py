"""The reasons for which a ticket about locations opens and closes (pure).

A canary either joins the centre and gets its checks from there, or reads its own copy of the configuration file.
"""

from enum import StrEnum


class FleetReason(StrEnum):
    """A kind of problem with the canaries, and the ``reason`` of its ticket."""

    SILENT = "location_silent"
    """The location has stopped reporting."""
    NEVER_REPORTED = "location_never_reported"
    """The location is configured, but has not sent its first report."""
    OUTDATED = "location_outdated"
    """A canary that has joined the centre still runs an old configuration."""
    FILE_DIFFERS = "location_file_differs"
    """A canary's copy of the configuration file differs from the centre's."""
    CLOCK_WRONG = "location_clock_wrong"
    UNTRUSTED = "location_untrusted"
    """The canary's host is unfit to measure, so its results are not trusted."""
    CHECKS_UNUSABLE = "checks_unusable"
    """The canary cannot run a check, for example because a secret is missing."""
    NO_LOCATION = "check_unwatched"
    """No location runs a check."""


FLEET_REASONS = frozenset(FleetReason)
LOCATION_RECOVERED = "location_recovered"
"""The reason for closing a ticket whose problem is over."""
LOCATION_REMOVED = "location_removed"
"""The reason for closing a ticket whose location was removed."""
