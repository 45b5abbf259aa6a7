"""Decide how long a service must be down before it pages, and up before it resolves (pure).

The alarm engine waits this long, and canaries time a retry to fall on the moment at which the wait ends.
"""

from typing import Literal

from fivenines_core.model.inventory import MonitoredService

STRICT_OBJECTIVE, STRICT_SECONDS = 0.99999, 2.0
LOOSE_OBJECTIVE, LOOSE_SECONDS = 0.999, 45.0
USUAL_SECONDS, AFTER_SHORT_OUTAGE_SECONDS = 3.0, 30.0
RECOVERY_SECONDS = 10.0
"""A recovery is confirmed by a second good result, from a probe that started this long after the first."""
DOWNTIME_WINDOW_SECONDS = 600.0
"""Outages within this time add up towards ``page_after``."""
SHORT_OUTAGE_SECONDS = 120.0
"""An outage is *short* if it lasts less than this."""

PageAfterReason = Literal["configured", "objective", "recent_short_outage"]


def page_after(service: MonitoredService, *, had_short_outage: bool) -> tuple[float, PageAfterReason]:
    """Return the wait in seconds, and the reason for it.

    Between 99.9 % and 99.999 %, a service that recently had a short outage waits longer. One that restarts every day
    therefore wakes somebody only once, and one that never fails briefly keeps its fast page.
    """
    if service.page_after_seconds is not None:
        return service.page_after_seconds, "configured"
    objective = round(service.objective, 12)
    if objective >= STRICT_OBJECTIVE:
        return STRICT_SECONDS, "objective"
    if objective <= LOOSE_OBJECTIVE:
        return LOOSE_SECONDS, "objective"
    return (AFTER_SHORT_OUTAGE_SECONDS, "recent_short_outage") if had_short_outage else (USUAL_SECONDS, "objective")


def possible_waits(service: MonitoredService) -> tuple[float, ...]:
    """Return every wait that may be in force, shortest first. A canary does not know the service's history."""
    return tuple(sorted({page_after(service, had_short_outage=had)[0] for had in (False, True)}))
