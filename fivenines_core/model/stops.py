"""Tell requests that have stopped from requests that fail, for everything that shows an incident (pure)."""

from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.traffic import FailingTraffic


def is_mere_stop(*affected: AffectedService) -> bool:
    """Return whether the requests of these services have stopped, and nothing is known to have failed."""
    return bool(affected) and all(
        each.only_traffic and each.only_traffic.has_stopped and not each.downtime_seconds for each in affected
    )


def still_counting(stop: FailingTraffic) -> list[str]:
    """Return the sources that count requests during the stop of another."""
    return [name for name in stop.healthy_sources if name != "checks"]
