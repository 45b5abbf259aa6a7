"""Decide when a location that alone cannot reach a service gets a ticket, and when that ticket ends (pure).

A ``Vote`` holds the latest results for a target, either of a whole location or of one of its hosts.

The ticket opens once one of the location's hosts has failed for the service's ``page_after``, but at least 30 s, while
the service works elsewhere. It ends once the recovery is confirmed on all of the location's hosts.

Throughout, ``votes`` holds all results of the one service. ``from_votes`` creates and updates alerts from them.
"""

import msgspec

from cfa.alerts.checks import from_votes
from cfa.alerts.model.alert import Alert, Signal
from cfa.detectors.checks.target import Target, TargetKey
from cfa.detectors.checks.vote import Timing, Vote
from cfa.detectors.checks.votes import ServiceVotes
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED

MIN_LOCATION_SECONDS = 30.0


class LocationRule(msgspec.Struct, array_like=True):
    """One service's alerts by location."""

    alerts: dict[str, Alert] = {}

    def follow_target(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> None:
        """Open or continue an alert for each location with a host that fails at a target that is up."""
        # Unless the service is known to work elsewhere, the failure is an outage, or may yet become one.
        is_target_up = not target.is_down and target.up_since is not None
        if not is_target_up:
            return
        for location, vote in target.votes.items():
            for host in vote.host_votes:
                if host.is_down:
                    self._follow_host(votes, key, target, location, host, now=now)

    def _follow_host(
        self, votes: ServiceVotes, key: TargetKey, target: Target, location: str, host: Vote, *, now: float
    ) -> None:
        """Add a failing host to its location's alert, and fire the alert once the host has failed for long enough."""
        # The host's failures do not count if they came during an outage, or before an operator resolved the ticket.
        outage_ended_at = target.down_until
        dealt_with_until = votes.history.counted_from  # by a page, or by an operator
        since = max(host.failing_since, outage_ended_at, dealt_with_until)
        if host.failed_at <= since:
            return
        # A failure that is reported long after it happened says nothing about the present.
        if not votes.is_current(key.check, host.failed_at, now):
            return
        if location not in self.alerts:
            self.alerts[location] = from_votes.new_alert(votes, kind="location", started_at=since, location=location)
        alert = self.alerts[location]
        from_votes.add_target(votes, alert, key)
        alert.signal(Signal.DOWN)  # a new alert becomes pending, which notifies nobody yet

        has_lasted = host.failed_at - since >= max(MIN_LOCATION_SECONDS, votes.page_after(now))
        if alert.has_fired or not has_lasted:
            return
        # After a gap in reporting, other locations may have failures that they have yet to deliver. Only a recent
        # success shows that the service works elsewhere.
        timing = votes.results.timing(key.check)
        recent_from = max(since, now - timing.overdue_seconds)
        if not _has_succeeded(target, since=recent_from):
            return
        is_still_reporting = votes.environment.attendance.is_host_living
        another_host_succeeds = target.votes[location].outvotes(host, timing, is_still_reporting)
        if another_host_succeeds:
            # The remark appears in the ticket, and points to the host rather than to the whole location.
            alert.note = f"host {host.host} fails, but another host in {location} succeeds"
        from_votes.fire(votes, alert, reason="minority_of_locations")

    def evaluate(self, votes: ServiceVotes, now: float) -> list[Alert]:
        """End the alerts that are over, and return them."""
        ended = []
        for location, alert in list(self.alerts.items()):
            _end_if_over(votes, alert, now)
            if alert.ended_at is not None:
                del self.alerts[location]
                ended.append(alert)
        return ended


def _has_succeeded(target: Target, since: float) -> bool:
    """Return whether the latest result of any location is a success from ``since`` or later."""
    return any(vote.is_up and vote.good_at >= since for vote in target.votes.values())


def _end_if_over(votes: ServiceVotes, alert: Alert, now: float) -> None:
    """End a location's alert if its hosts have recovered, or no longer probe the failing targets."""
    targets = votes.targets(alert.targets)
    hosts: list[tuple[Vote, Timing]] = []
    for key, target in targets.items():
        if vote := target.votes.get(alert.location):
            hosts += [(host, votes.results.timing(key.check)) for host in vote.host_votes]
    if not hosts:
        alert.close(NO_LONGER_WATCHED, now)
        return

    alert.is_failing = not all(host.is_up for host, _ in hosts)
    up_since = max(host.up_since for host, _ in hosts)
    if alert.has_fired:
        attendance = votes.environment.attendance  # which hosts and locations are reporting, and since when
        if all(host.is_confirmed_up(timing, now, alert.location, attendance) for host, timing in hosts):
            alert.end(Signal.RECOVERED, up_since, reason=RECOVERED)
        return
    # Nobody has been told yet. If the other locations now fail too, this one was merely the first to see an outage.
    has_become_outage = any(target.is_down for target in targets.values())
    if has_become_outage or not alert.is_failing:
        alert.end(Signal.UP, up_since, reason=RECOVERED)  # UP ends an alert that has not fired
