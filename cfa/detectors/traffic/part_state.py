"""Say how the requests of one part are doing now, whatever happens to the others (pure)."""

from typing import Literal

from cfa.detectors.checks.traffic_report import WHOLE
from cfa.detectors.traffic.describe import failing_parts
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.detectors.traffic.source import SourceTraffic

PartFault = Literal["failing", "degraded"]
"""``failing`` deserves a page. ``degraded`` is milder, has only just begun, or is not proven for this part."""


def fault_of(traffic: ServiceTraffic, part: str) -> PartFault | None:
    """Return the worst fault of a part by any source, or None if it has none."""
    faults = {_own_fault(source, part) for source in traffic.sources.values()}
    if "failing" in faults:
        return "degraded" if traffic.lone_client.name else "failing"
    if "degraded" in faults or _may_share_general_failure(traffic, part):
        return "degraded"
    return None


def _own_fault(source: SourceTraffic, name: str) -> PartFault | None:
    part = source.parts.get(name)
    if part is None:
        return None
    failure = part.failure
    if part.is_waiting and part.failed_at == part.requested_at:
        # There is no room to follow its failure, so the whole stands for it.
        failure = source.parts[WHOLE].failure
        if failure is None:
            return "degraded"
    if failure is None or not (failure.is_failing or source.misses_failing_host(failure)):
        return None
    return "failing" if failure.severity == "page" else "degraded"


def _may_share_general_failure(traffic: ServiceTraffic, part: str) -> bool:
    """Return whether the service fails as a whole, and the source that sees it has no sign that this part works.

    The part may be idle, or the source may be a balancer that knows no tenants.
    """
    if traffic.lone_client.name:
        return False
    down = [source for source in traffic.sources.values() if _own_fault(source, WHOLE) == "failing"]
    if all(_has_worked_meanwhile(source, part) for source in down):
        return False
    return all(WHOLE in failing_parts(source) for source in traffic.sources.values() if source.failures)


def _has_worked_meanwhile(source: SourceTraffic, name: str) -> bool:
    part = source.parts.get(name)
    whole = source.parts[WHOLE].failure
    if part is None or whole is None:
        return False
    has_latest_tick_failed = part.failure is None and any(tick.bad for tick in part.history[-1:])
    return part.requested_at > whole.found_at and not has_latest_tick_failed
