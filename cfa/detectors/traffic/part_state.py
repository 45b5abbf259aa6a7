"""Say how the requests of one part are doing now, whatever happens to the others (pure)."""

from itertools import takewhile
from typing import Literal

from cfa.detectors.traffic.describe import is_general_failure
from cfa.detectors.traffic.hosts import UNREAD_SECONDS
from cfa.detectors.traffic.part import PartTraffic
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.detectors.traffic.source import SourceTraffic
from cfa.statistics.count_policy import VANISHED_SECONDS
from fivenines_core.wire.marks import NEVER

PartFault = Literal["failing", "degraded", "unknown"]
"""``failing`` deserves a page. ``degraded`` is milder, has only just begun, or is not proven for this part."""
MIN_FAILURES_IN_A_ROW = 2


def fault_of(traffic: ServiceTraffic, part: str, now: float) -> PartFault | None:
    """Return the worst fault of a part by any source, or None if it has none."""
    faults = {_own_fault(source, part) for source in traffic.sources.values()}
    if "failing" in faults:
        return "degraded" if traffic.lone_client.name else "failing"
    if "degraded" in faults or _may_share_general_failure(traffic, part):
        return "degraded"
    counting = [source for source in traffic.sources.values() if part in source.parts]
    if any(_have_latest_requests_failed(source, part, now) for source in counting):
        return "degraded"
    readable = [source for source in counting if not _is_unreadable(source, now)]
    is_seen_to_work = any(not _has_given_up(source.parts[part]) for source in readable)
    if counting and not is_seen_to_work:
        return "unknown"
    return None


def _have_latest_requests_failed(source: SourceTraffic, name: str, now: float) -> bool:
    """Return whether a part has had only failures of late. With few requests, it takes minutes to prove an outage."""
    part = source.parts[name]
    without_success = takewhile(lambda tick: not tick.good, reversed(part.history))
    is_recent = now - part.requested_at <= VANISHED_SECONDS
    return is_recent and sum(tick.bad for tick in without_success) >= MIN_FAILURES_IN_A_ROW


def _has_given_up(part: PartTraffic) -> bool:
    """Return whether a part has made no request since its failure, so that nothing shows a recovery."""
    return part.failed_at != NEVER and part.failed_at == part.requested_at


def _is_unreadable(source: SourceTraffic, now: float) -> bool:
    return bool(source.hosts.unread_since) and now - source.hosts.read_at > UNREAD_SECONDS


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
    return is_general_failure(traffic.sources)


def _has_worked_meanwhile(source: SourceTraffic, name: str) -> bool:
    part = source.parts.get(name)
    whole = source.parts[WHOLE].failure
    if part is None or whole is None:
        return False
    has_latest_tick_failed = part.failure is None and any(tick.bad for tick in part.history[-1:])
    return part.requested_at > whole.found_at and not has_latest_tick_failed
