"""Tell requests that have stopped from requests that fail, for everything that shows an incident (pure)."""

from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.traffic import FailingTraffic


def is_mere_stop(*affected: AffectedService) -> bool:
    """Return whether the requests of these services have stopped, and nothing is known to have failed."""
    return bool(affected) and all(map(_has_merely_stopped, affected))


def _has_merely_stopped(affected: AffectedService) -> bool:
    stop = affected.only_traffic
    if stop is None or not stop.has_stopped:
        return False
    # While some parts are locked out, the others go on, and their stray errors cost a little downtime.
    return stop.is_limited_to_parts or not affected.downtime_seconds


def still_counting(stop: FailingTraffic) -> list[str]:
    """Return the sources that count requests during the stop of another."""
    return [name for name in stop.healthy_sources if name != "checks"]


def is_of_whole_service(stop: FailingTraffic) -> bool:
    """Return whether a stop casts doubt on the whole service, and not only on some parts, a writer or a source."""
    if stop.only_part or stop.is_limited_to_parts or stop.stop_kind == "lost_writer":
        return False
    # A proxy that has dropped a route refuses the customers, although the servers still count other requests.
    return stop.stop_kind == "refusal" or not still_counting(stop)
