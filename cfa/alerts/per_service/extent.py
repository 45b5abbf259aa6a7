"""Say how much of a service an alert is about: which checks are down everywhere, and whether most requests fail (pure).

A check is *down everywhere* if it is down at all of its addresses. An outage is *wide* if a check is down everywhere, or
half of the requests or probes fail. It can then explain the failure of a service that needs this one.

While real requests fail, the service's alert has ``traffic``, and the alerts of its checks are ``monitor.members``.
"""

from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.detectors.checks.target import NO_ADDRESS, Target, TargetKey
from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.worsening import CATCHING_UP_SECONDS
from fivenines_core.model.spans import Span, whole_second
from fivenines_core.wire.incident import Worsening
from fivenines_core.wire.marks import NEVER

WIDE_SHARE = 0.5
"""A service that fails this share of its requests can explain the failure of one that needs it."""


def total_failures(monitor: ServiceMonitor, alert: Alert, now: float) -> list[TotalFailure]:
    """Return the checks of an outage's alert that are down at all of their addresses."""
    if alert.traffic:
        return [failure for member in monitor.members for failure in total_failures(monitor, member, now)]
    # Without a down_span, the service fails only some of its probes. Two failures in a row are normal then.
    if alert.kind != "outage" or alert.down_span is None:
        return []
    failures = []
    for check in sorted({key.check for key in alert.targets} & monitor.results.checks.keys()):
        deciding = _deciding_targets(monitor, check, now)
        if not deciding or not all(target.is_down for target in deciding):
            continue
        since = max(target.down_since for target in deciding)
        # Unlike ``down_since``, ``down_from`` starts anew after a gap in the results, which proves no downtime.
        proven_from = max(target.down_from for target in deciding)
        until = min(target.down_until for target in deciding)
        worked_at = max((vote.good_at for target in deciding for vote in target.votes.values()), default=NEVER)
        has_lasted = until - proven_from >= monitor.votes.page_after(now)
        failures.append(TotalFailure(check, since, worked_at, has_lasted, seconds=until - proven_from))
    return failures


def latest_worsening(monitor: ServiceMonitor, alert: Alert, now: float) -> Worsening | None:
    """Return the latest check to go down everywhere after the outage's first page was due, or None.

    A check does not count if it may have been down from the start, and was merely probed later than the others.
    """
    can_spread = len(list(monitor.results.targets())) > 1
    if alert.ended_at is not None or not can_spread:
        return None
    began_at = alert.unbroken_since or alert.started_at
    first_page_at = began_at + monitor.votes.page_after(now)
    later = []
    for failure in total_failures(monitor, alert, now):
        was_merely_probed_later = failure.worked_at <= began_at and failure.since <= began_at + CATCHING_UP_SECONDS
        if failure.since > first_page_at and not was_merely_probed_later:
            later.append(failure)
    if not later:
        return None
    latest = max(later, key=lambda failure: failure.since)
    return Worsening(latest.check, latest.since)


def widely_failing_since(monitor: ServiceMonitor, alert: Alert, now: float) -> float | None:
    """Return since when a check has been down everywhere, or half of the requests have failed or been slow, or None."""
    if alert.slowness:
        return None if alert.scope.resource else alert.started_at
    if alert.traffic:
        return _widely_failing_with_traffic(monitor, now)
    if failures := total_failures(monitor, alert, now):
        return min(failure.since for failure in failures)
    targets = [target for check in monitor.results.checks for target in _deciding_targets(monitor, check, now)]
    if alert.down_span is None:
        # The alert's counts are those of its failing targets, each of which fails only some of its probes.
        share_at_each = alert.counts.failures / max(1, alert.counts.attempts)
        failing_targets = len(alert.targets) * share_at_each
        since = alert.unbroken_since or alert.started_at
    else:
        down = [target for target in targets if target.is_down]
        failing_targets = len(down)
        since = max((target.down_since for target in down), default=NEVER)
    return since if targets and failing_targets >= WIDE_SHARE * len(targets) else None


def _widely_failing_with_traffic(monitor: ServiceMonitor, now: float) -> float | None:
    starts = [widely_failing_since(monitor, member, now) for member in monitor.members if member.is_failing]
    starts += [failure.since for failure in wide_failures(monitor) if failure.is_failing]
    return min((since for since in starts if since is not None), default=None)


def wide_failures(monitor: ServiceMonitor) -> list[TrafficFailure]:
    """Return the failures of the sources that see half of the service's requests fail."""
    # The requests of a part whose failure is not yet due are still counted in the whole, and must not count twice.
    failures = [failure for failure in monitor.joint.failures if failure.is_due or failure.part == WHOLE]
    shares: dict[str, float] = {}
    for failure in failures:
        shares[failure.source] = shares.get(failure.source, 0.0) + failure.share_of_all
    return [failure for failure in failures if shares[failure.source] >= WIDE_SHARE]


def totally_down(monitor: ServiceMonitor, now: float) -> list[Span]:
    """Return the latest period in which every check was down at all of its addresses, as a list of one or none."""
    targets = [target for check in monitor.results.checks for target in _deciding_targets(monitor, check, now)]
    if not targets or any(target.down_until == NEVER for target in targets):
        return []
    since = whole_second(max(target.down_since for target in targets))
    until = whole_second(min(_end_of_downtime(target, now) for target in targets))
    # Without a recent result, nobody knows whether the checks were still down.
    overdue_seconds = max(monitor.results.timing(check).overdue_seconds for check in monitor.results.checks)
    until = min(until, *(target.down_until + overdue_seconds for target in targets))
    return [(since, until)] if since < until else []


def _end_of_downtime(target: Target, now: float) -> float:
    """Return when a target came up again, or its last failure if no success has followed, or ``now`` if it is down."""
    if target.is_down:
        return now
    return target.up_since or target.down_until


def _deciding_targets(monitor: ServiceMonitor, check: str, now: float) -> list[Target]:
    """Return the targets that say whether a check works: its addresses in use, or its DNS lookup while that fails."""
    targets = monitor.results.checks[check].targets
    lookup = targets.get(NO_ADDRESS)
    # For a check with one address, this target has all of its results.
    if lookup and (lookup.is_down or len(targets) == 1):
        return [lookup]
    addresses = [address for address in targets if address != NO_ADDRESS]
    return [targets[address] for address in addresses if not monitor.results.is_retired(TargetKey(check, address), now)]
