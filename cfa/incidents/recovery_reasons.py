"""Name the reasons with which a failure ends when its service works again (pure)."""

from fivenines_core.wire.incident import LEARNED_LATE

RECOVERED = "recovered"
BLIP = "blip"
RECOVERY_REASONS = (RECOVERED, BLIP, LEARNED_LATE)
"""The reasons for an alert's end that mean that the service is up again.

A *blip* ended too soon to page. An outage that was *learned late* was over by the time that its results arrived.
"""
STANDING_ERRORS = "standing_errors"
"""The reason of the ticket for errors that do not page, and for the end of a page that moves there. It is no recovery."""
SLOWER = "slower"
"""The reason of the update to a ticket whose share of slow responses has tripled."""
