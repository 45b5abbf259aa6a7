"""Sum up a service's latest results for those that need it, whether or not it has an incident yet (pure)."""

from math import inf

from cfa.detectors.checks.monitor import ServiceMonitor
from cfa.incidents.followers import NeededService


def as_needed(monitor: ServiceMonitor) -> NeededService:
    """Return each target's latest failure, which ends with a good result or when nobody probes it any more."""
    failures, healthy_at, lag = [], dict[str, float](), 0.0
    for (check, _), target in monitor.results.targets():
        timing = monitor.results.timing(check)
        if target.down_until:
            up_since = inf if target.is_down else target.up_since or target.down_until
            failures.append((target.down_from, min(up_since, target.down_until + timing.unknown_seconds)))
        healthy_at[check] = max([healthy_at.get(check, 0.0), *(vote.good_at for vote in target.votes.values())])
        lag = max(lag, timing.overdue_seconds + timing.interval_seconds + timing.timeout_seconds)  # it must fail twice
    return NeededService(failures, min(healthy_at.values(), default=0.0), lag)
