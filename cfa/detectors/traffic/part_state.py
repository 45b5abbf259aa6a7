"""Say how the requests of one part are doing now, whatever happens to the others (pure)."""

from typing import Literal

from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import UNREAD_SECONDS
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.statistics.count_policy import VANISHED_SECONDS
from cfa.statistics.paging_limits import DEAD_FAILURES, DOWN_SHARE

type PartFault = Literal["failing", "degraded", "unknown"]
"""``failing`` deserves a page, or is down. ``degraded`` is milder, has only just begun, or is not proven for this part."""
MIN_FAILURES_IN_A_ROW = 2
DEAD_SECONDS = 900.0
"""A part that keeps failing is taken to be down for this long after its latest failed request."""


def fault_of(traffic: ServiceTraffic, part: str, now: float) -> PartFault | None:
    """Return the worst fault of a part by any source, or None if it has none."""
    counting = [source for source in traffic.sources.values() if part in source.tracked.history.columns]
    faults = {_own_fault(source, part, now) for source in counting}
    if "failing" in faults:
        return "failing"
    # If only a single client fails, the part still works for everybody else.
    if part in traffic.lone_client.failures and traffic.lone_client.failures[part].is_failing:
        return "degraded"
    if "degraded" in faults or _may_share_general_failure(traffic, part):
        return "degraded"
    # A part that is locked out has no failed request, and nothing shows that it works.
    if part in traffic.stops.lock_outs.announced_parts:
        return "unknown"
    # One readable source that sees no fault is enough.
    return "unknown" if faults == {"unknown"} else None


def _own_fault(source: SourceTraffic, part: str, now: float) -> PartFault | None:
    """Judge a part by one source: by its open or suspected failure, its standing errors, or its latest requests."""
    tracked = source.tracked
    whole = tracked.failures.get(WHOLE)
    failure = tracked.failures.get(part) or tracked.suspects.get(part)
    if whole and part in whole.parts:  # a part that only fails like the others shares the whole's failure
        failure = whole
    if failure and failure.is_failing:
        return "failing" if failure.is_due else "degraded"
    standing = tracked.standing.get(part)
    if standing and standing.is_failing and now - standing.failed_at <= DEAD_SECONDS:
        return "failing" if standing.recent_share >= DOWN_SHARE else "degraded"
    has_unread = any(writer.unread_since for writer in source.writers.by_name.values())
    is_unreadable = has_unread and now - source.writers.read_at > UNREAD_SECONDS
    return _fault_by_latest_requests(source, part, now) or ("unknown" if is_unreadable else None)


def _fault_by_latest_requests(source: SourceTraffic, part: str, now: float) -> PartFault | None:
    """Judge a part that has had only failures of late. With few requests, it takes minutes to meet the paging rule."""
    # A run is the part's failed requests in a row. ``in_outages`` counts those of failures that have ended.
    run = source.tracked.runs.by_part.get(part)
    if run is None:
        return None
    # While the whole is only suspected, the run may be a blip, unless the part is muted or always fails.
    tracked = source.tracked
    outside_whole = tracked.muted | tracked.set_aside()
    has_just_begun = WHOLE in tracked.suspects and part not in outside_whole
    if run.is_dead and now - run.at <= DEAD_SECONDS and not has_just_begun:
        return "failing"
    if run.count - run.in_outages >= MIN_FAILURES_IN_A_ROW and now - run.at <= VANISHED_SECONDS:
        return "degraded"
    # The part's requests have stopped after many failures, so nothing shows whether it has recovered.
    return "unknown" if run.count >= DEAD_FAILURES else None


def _may_share_general_failure(traffic: ServiceTraffic, part: str) -> bool:
    """Return whether the service fails as a whole, and the source that sees it has no sign that this part works.

    The part may be idle, or the source may be a balancer that knows no tenants.
    """
    for name, source in traffic.sources.items():
        whole = source.tracked.failures.get(WHOLE)
        # An echo looks general to this source, but the other source has traced it to a few parts.
        if whole is None or name in traffic.echoes:
            continue
        if whole.is_due and whole.is_failing and part not in whole.spared:
            return True
    return False
