"""Sum up a service's latest results for the services that depend on it (pure).

If shop needs db, and db is under maintenance, :mod:`cfa.incidents.followers` uses this summary of db to decide whether
the maintenance explains a failure of shop. The summary comes from the results themselves, because db may have no
incident yet.
"""

from math import inf

from cfa.alerts.per_service.extent import wide_failures
from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.detectors.checks.target import Target
from cfa.detectors.checks.vote import Timing
from cfa.detectors.traffic.model.report import WHOLE
from cfa.incidents.followers import NeededService
from fivenines_core.wire.marks import NEVER

TRAFFIC_LAG_SECONDS = 30.0
"""The time that a failure takes to show in the counts of a service without checks."""


def as_needed(monitor: ServiceMonitor) -> NeededService:
    """Return when a service last failed, when it was last healthy, and how long a new failure may take to show.

    The failures are the start and end of each target's latest outage. The service was last healthy at the oldest of its
    checks' latest successes.
    """
    failures = []
    healthy_at_by_check: dict[str, float] = {}
    lag_seconds = 0.0
    for key, target in monitor.results.targets():
        timing = monitor.results.timing(key.check)
        if target.down_until != NEVER:
            failures.append((target.down_from, _end_of_failure(target, timing)))
        good_at = max((vote.good_at for vote in target.votes.values()), default=NEVER)
        healthy_at_by_check[key.check] = max(good_at, healthy_at_by_check.get(key.check, NEVER))
        # A target must fail twice before it counts as down. The first result takes up to overdue_seconds, and the
        # second up to another interval and timeout.
        lag_seconds = max(lag_seconds, timing.overdue_seconds + timing.interval_seconds + timing.timeout_seconds)

    joint = monitor.joint
    if joint.last_outage:
        failures.append(joint.last_outage)
    # Failing traffic counts if half of the requests fail. The first counts of a failure are partly healthy, so a
    # failure of the whole that is not yet due may still turn out to be that wide, and counts too.
    may_be_wide = [failure for failure in joint.failures if failure.part == WHOLE and not failure.is_due]
    for failure in (*wide_failures(monitor), *may_be_wide):
        failures.append((failure.since, inf if failure.is_failing else failure.until))
    has_checks = bool(healthy_at_by_check)
    has_traffic = bool(monitor.votes.service.part_labels)  # it has an entry for each configured source of traffic
    if has_traffic and not has_checks:
        lag_seconds = TRAFFIC_LAG_SECONDS
    return NeededService(failures, min(healthy_at_by_check.values(), default=NEVER), lag_seconds)


def _end_of_failure(target: Target, timing: Timing) -> float:
    """Return when a target's latest outage ended: at its recovery, or when its last failure is too old to count.

    For a target that is still down and still probed, that time lies in the future.
    """
    unknown_from = target.down_until + timing.unknown_seconds
    if target.is_down:
        return unknown_from
    return min(target.up_since or target.down_until, unknown_from)
