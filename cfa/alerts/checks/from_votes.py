"""Create the alerts of checks and fill them in, for the outage, chronic and location rules (pure).

``votes`` holds the service's recent results. ``failure.example`` holds a failed probe's details.
"""

from collections.abc import Iterable

from cfa.alerts.model.alert import Alert, AlertKind
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.target import TargetKey, locations_needed
from cfa.detectors.checks.votes import ServiceVotes
from fivenines_core.model.inventory import UNLISTED_CHECK
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.scope import Scope

MAX_SAMPLE_SECONDS = 300.0
"""The most downtime that one failed probe stands for, unless all of the service's checks run less often than this.

Otherwise one failure of a daily check would count as a day of downtime, although the frequent checks succeeded.
"""


def new_alert(votes: ServiceVotes, kind: AlertKind, started_at: float, location: str = "") -> Alert:
    """Return a new alert whose counts include the recent failures since ``started_at``.

    If a ``location`` is given, only the failures seen from there are counted.
    """
    severity: Severity = "page" if kind == "outage" else "ticket"
    alert = Alert(service=votes.service.name, kind=kind, started_at=started_at, location=location, severity=severity)
    # An outage starts when the last location of the quorum fails. The others' failures come a moment earlier.
    counted_from = started_at - 1.0
    for failure in votes.recent_failures:
        is_own = not location or failure.location == location
        if is_own and failure.example.at >= counted_from:
            alert.counts.add_failure(failure)
    return alert


def add_target(votes: ServiceVotes, alert: Alert, key: TargetKey) -> None:
    """Add a target to an alert's list of failing targets."""
    if key in alert.targets:
        return
    target = votes.results.get(key)
    # The alert's downtime is recorded under the check, address and zone that all of its targets have in common.
    alert.downtime.widen_scope(key.check, key.address, target.zone if target else None)
    set_targets(votes, alert, [*alert.targets, key])


def sample(votes: ServiceVotes, alert: Alert, failures: Iterable[FailedProbe]) -> None:
    """Estimate the downtime of an alert in which only some probes fail, by adding these failures to it.

    Each failure stands for the time until the next probe: 60 s for a check that runs once a minute, or 30 s if
    that check has two addresses. Only planned probes count, those on the regular schedule; retries do not.
    """
    shortest_interval = min((check.interval_seconds for check in votes.service.checks.values()), default=0.0)
    max_seconds = max(shortest_interval, MAX_SAMPLE_SECONDS)
    for failure in failures:
        target = votes.results.get(failure.target)
        if not failure.is_planned or target is None or failure.example.at < alert.started_at:
            continue
        check = votes.service.checks.get(failure.target.check, UNLISTED_CHECK)
        seconds = min(check.interval_seconds, max_seconds) / check.address_count
        quorum = locations_needed(target.voters, votes.service.quorum)
        # These seconds become downtime only as far as ``quorum`` locations have seen as much.
        alert.downtime.sample(failure.target.check, failure.location, failure.example.at, seconds, quorum)


def set_targets(votes: ServiceVotes, alert: Alert, keys: list[TargetKey]) -> None:
    """Replace an alert's failing targets, unless none would be left."""
    if not keys or keys == alert.targets:
        return
    alert.targets = keys
    # Computing the scope is costly, so an alert that has not fired yet keeps its first scope until it fires.
    if alert.has_fired or not alert.scope:
        update_scope(votes, alert)


def update_scope(votes: ServiceVotes, alert: Alert) -> None:
    """Set an alert's scope: the narrowest address, check, zone or service that holds its failing targets.

    The scope of a ``location`` alert is that location, under the key ``observer_zone``.
    """
    if alert.kind == "location":
        alert.scope = Scope(location=alert.location)
        return
    failing = set(alert.targets)
    # Targets whose first failure is not yet confirmed count too, or a total outage would first page for one address.
    if alert.kind == "outage":
        failing |= {key for key, target in votes.suspects.items() if target.is_undecided}
    alert.scope = votes.results.scope_of(failing)


def fire(votes: ServiceVotes, alert: Alert, reason: str) -> None:
    """Make an alert notify."""
    alert.fire(reason)
    update_scope(votes, alert)
