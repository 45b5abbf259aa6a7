"""List the stages that can keep an alert's page from waking somebody, in the order in which they apply (pure).

The stages begin when a detector asks for a page, and end when a destination's message is chosen. Whether a failure
deserves a page at all is decided before them, in :mod:`cfa.alerts`. After them, :mod:`cfa.delivery` still
paces the messages, and a pager rings only once for one failure.
"""

from collections.abc import Mapping
from enum import Enum, auto


class PageStage(Enum):
    """The stages, from the first to the last."""

    # These mute the alert for as long as they apply. If it still fails afterwards, it pages. See ``review.py``.
    OWN_MUTE = auto()
    """A silence or a maintenance window covers all that fails."""
    EXPLAINING_INCIDENT = auto()
    """Another incident has paged for the same failed requests."""
    WINDOW_OF_NEEDED = auto()
    """A service that this one needs is down for maintenance."""

    # These hold back one page, for all destinations. See ``review.py``.
    AWAITED_CAUSE = auto()
    """It waits a moment, because tables that the service needs are about to page for the same outage."""
    AWAITED_PROBES = auto()
    """It waits a moment, because probes are about to locate the fault."""
    ACKNOWLEDGED_RETURN = auto()
    """The service fails again, and somebody has acknowledged that already."""

    # These replace the page with an update, for one destination. See ``cfa/delivery/planning/comparison.py``.
    EARLIER_PAGE = auto()
    """The service outlasts its cause, but the destination has an unanswered page for the service itself."""
    SHARED_PAGE = auto()
    """The destination was paged for another service that failed together with this one."""
    PAGE_FOR_CAUSE = auto()
    """The destination was paged for a service that this one needs."""
    SHORT_RETURN = auto()
    """The service fails again soon after its recovery, and has not stayed down yet."""


def in_order[Rule](rules: Mapping[PageStage, Rule]) -> list[tuple[PageStage, Rule]]:
    """Return some stages with their rules, in the order of the list."""
    return [(stage, rules[stage]) for stage in PageStage if stage in rules]
