"""Sum up a service's latest results for those that need it, whether or not it has an incident yet (pure)."""

from cfa.detectors.checks.monitor import ServiceMonitor
from cfa.detectors.checks.target import Target
from cfa.detectors.checks.vote import Timing
from cfa.incidents.followers import NeededService
from fivenines_core.wire.marks import NEVER


def as_needed(monitor: ServiceMonitor) -> NeededService:
    """Return each target's latest failure, which ends with a good result or when nobody probes it any more."""
    failures = []
    healthy_at_by_check: dict[str, float] = {}
    lag_seconds = 0.0
    for key, target in monitor.results.targets():
        timing = monitor.results.timing(key.check)
        if target.down_until != NEVER:
            failures.append((target.down_from, _end_of_failure(target, timing)))
        good_at = max((vote.good_at for vote in target.votes.values()), default=NEVER)
        healthy_at_by_check[key.check] = max(good_at, healthy_at_by_check.get(key.check, NEVER))
        # A target must fail twice before it counts as down.
        lag_seconds = max(lag_seconds, timing.overdue_seconds + timing.interval_seconds + timing.timeout_seconds)
    return NeededService(failures, min(healthy_at_by_check.values(), default=NEVER), lag_seconds)


def _end_of_failure(target: Target, timing: Timing) -> float:
    unknown_from = target.down_until + timing.unknown_seconds
    if target.is_down:
        return unknown_from
    return min(target.up_since or target.down_until, unknown_from)
