"""Follow which canary hosts and locations are still reporting (pure).

Only the *living* ones, which have reported recently, have a vote on whether a service is down.

Times are those at which the collector received a report. While nothing at all arrives, the collector or the whole
machine is away, and that time does not count as the silence of any host or location.
"""

import msgspec

from cfa.config.policy import BLIND_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

GAP_SECONDS = 5.0
"""Canaries report every second, so a longer silence means that they or the collector were away."""
RECONNECT_SECONDS = 15.0
"""The time that a canary gets after a gap to report again, and to deliver its spool (its queue of unsent results)."""


class Attendance(msgspec.Struct):
    """The times of the canaries' latest reports."""

    reported_at: Timestamp = NEVER
    """The latest report of any host."""
    watched_since: Timestamp = NEVER
    """The end of the latest gap in which no host at all reported."""
    hosts: dict[str, Timestamp] = {}
    """The latest report of each host."""
    locations: dict[str, Timestamp] = {}
    """The latest report of any host at each location."""
    resumed_at: dict[str, Timestamp] = {}
    """The time since which each location has reported without a gap."""

    def record_report(self, host: str, location: str, at: float) -> None:
        """Record that a host has reported."""
        gap = at - self.reported_at
        if gap > GAP_SECONDS and self.reported_at != NEVER:
            # Nobody could report, so every latest report is moved forward by the length of the gap. Otherwise the first
            # location to come back would find that no other is living, and would decide alone.
            self.watched_since = at
            self.hosts = {name: seen_at + gap for name, seen_at in self.hosts.items()}
            self.locations = {name: seen_at + gap for name, seen_at in self.locations.items()}
        location_gap = at - self.locations.get(location, NEVER)
        if location_gap > GAP_SECONDS:
            self.resumed_at[location] = at
        self.reported_at = at
        self.hosts[host] = at
        self.locations[location] = at

    def forget_silent(self) -> None:
        """Forget the hosts and locations that are no longer living, such as replaced containers."""
        self.hosts = {name: at for name, at in self.hosts.items() if self.is_host_living(name)}
        self.locations = {name: at for name, at in self.locations.items() if self.is_living(name)}
        self.resumed_at = {name: at for name, at in self.resumed_at.items() if name in self.locations}

    def is_living(self, location: str) -> bool:
        """Return whether one of a location's hosts has reported recently."""
        return self.reported_at - self.locations.get(location, NEVER) <= BLIND_SECONDS

    def is_host_living(self, host: str) -> bool:
        """Return whether a host has reported recently."""
        return self.reported_at - self.hosts.get(host, NEVER) <= BLIND_SECONDS

    def unbroken_seconds(self, location: str, since: float = NEVER) -> float:
        """Return the length of a location's latest run of reports without a gap, counting only from ``since`` on."""
        unbroken_since = max(since, self.watched_since, self.resumed_at.get(location, NEVER))
        latest_report_at = self.locations.get(location, NEVER)
        return latest_report_at - unbroken_since

    def is_caught_up(self, location: str) -> bool:
        """Return whether a location has reported for so long that no result can be left in its spool."""
        return self.unbroken_seconds(location) >= RECONNECT_SECONDS

    def is_reconnecting(self, at: float) -> bool:
        """Return whether a gap in all reports has just ended, so that overdue results may still be on their way."""
        return 0 <= at - self.watched_since < RECONNECT_SECONDS
