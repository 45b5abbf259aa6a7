"""Decide when a location that alone cannot reach a service gets a ticket, and when that ends (pure).

It opens once one of the location's hosts has failed for ``page_after``, but at least 30 s, while the service works
elsewhere. It ends once the recovery is confirmed on all of the location's hosts.
"""

import msgspec

from cfa.detectors.checks.alert import RECOVERED, Alert, Signal, TargetKey
from cfa.detectors.checks.target import Target
from cfa.detectors.checks.votes import ServiceVotes
from cfa.incidents.removal import NO_LONGER_WATCHED

MIN_LOCATION_SECONDS = 30.0


class LocationRule(msgspec.Struct, array_like=True):
    """One service's alerts by location."""

    alerts: dict[str, Alert] = {}

    def follow_target(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> None:
        """Apply the votes on a target, which have just been counted."""
        if target.is_down or target.up_since is None:
            return
        timing, is_living = votes.results.timing(key[0]), votes.environment.attendance.is_host_living
        failing = [(name, host) for name, vote in target.votes.items() for host in vote.members if host.is_down]
        for location, host in failing:
            since = max(host.failing_since, target.down_until, votes.history.counted_from)
            if host.failed_at <= since or not votes.is_current(key[0], host.failed_at, now):
                continue
            alert = self.alerts[location] = self.alerts.get(location) or votes.new_alert("location", since, location)
            votes.add_target(alert, key)
            alert.signal(Signal.DOWN)
            is_due = not alert.has_fired and host.failed_at - since >= max(MIN_LOCATION_SECONDS, votes.page_after(now))
            if is_due and _has_succeeded(target, max(since, now - timing.overdue_seconds)):
                if target.votes[location].outvotes(host, timing, is_living):
                    alert.note = f"host {host.host} fails, but another host in {location} succeeds"
                votes.fire(alert, "minority_of_locations")

    def evaluate(self, votes: ServiceVotes, now: float) -> list[Alert]:
        """End the alerts that are over, and return them."""
        return [self.alerts.pop(name) for name, alert in list(self.alerts.items()) if _end_if_over(votes, alert, now)]


def _has_succeeded(target: Target, since: float) -> bool:
    """Return whether a location has succeeded meanwhile. After a gap, the others' failures may still be spooled."""
    return any(vote.is_up and vote.good_at >= since for vote in target.votes.values())


def _end_if_over(votes: ServiceVotes, alert: Alert, now: float) -> bool:
    targets = votes.targets(alert.targets)
    hosts = [
        (host, votes.results.timing(check))
        for (check, _), target in targets.items()
        if (vote := target.votes.get(alert.location))
        for host in vote.members
    ]
    alert.is_failing = not all(host.is_up for host, _ in hosts)
    up_since = max((host.up_since for host, _ in hosts), default=now)
    if not hosts:
        alert.close(NO_LONGER_WATCHED, now)
    elif not alert.has_fired:
        if not alert.is_failing or any(target.is_down for target in targets.values()):
            alert.end(Signal.UP, up_since, RECOVERED)
    elif all(host.is_confirmed_up(timing, now, alert.location, votes.environment.attendance) for host, timing in hosts):
        alert.end(Signal.RECOVERED, up_since, RECOVERED)
    return alert.ended_at is not None
