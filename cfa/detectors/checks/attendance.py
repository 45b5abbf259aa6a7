"""Follow which canary hosts and locations are reporting, because only the living vote (pure).

Times are those at which the collector received a report. While nothing at all arrives, the collector or the whole
machine is away, and that time counts against nobody.
"""

import msgspec

from cfa.config.policy import BLIND_SECONDS

GAP_SECONDS = 5.0
"""Canaries report every second, so a longer silence means that they or the collector were away."""
RECONNECT_SECONDS = 15.0
"""The time that a canary gets after a gap to report again, and to deliver its spool."""


class Attendance(msgspec.Struct):
    """The latest report of each of the ``hosts`` and ``locations``, and of any of them (``reported_at``).

    Each location has reported without a gap since its ``resumed_at``. ``watched_since`` is the end of the latest gap in
    the whole feed.
    """

    reported_at: float = 0.0
    watched_since: float = 0.0
    hosts: dict[str, float] = {}
    locations: dict[str, float] = {}
    resumed_at: dict[str, float] = {}

    def record_report(self, host: str, location: str, at: float) -> None:
        """Record that a host has reported."""
        if (gap := at - self.reported_at) > GAP_SECONDS:
            self.watched_since = at if self.reported_at else 0.0
            self.hosts = {name: seen_at + gap for name, seen_at in self.hosts.items()}
            self.locations = {name: seen_at + gap for name, seen_at in self.locations.items()}
        if at - self.locations.get(location, 0.0) > GAP_SECONDS:
            self.resumed_at[location] = at
        self.reported_at = self.hosts[host] = self.locations[location] = at

    def forget_silent(self) -> None:
        """Forget those that are silent, such as replaced containers."""
        self.hosts = {name: at for name, at in self.hosts.items() if self.is_host_living(name)}
        self.locations = {name: at for name, at in self.locations.items() if self.is_living(name)}
        self.resumed_at = {name: at for name, at in self.resumed_at.items() if name in self.locations}

    def is_living(self, location: str) -> bool:
        """Return whether one of a location's hosts has reported recently."""
        return self.reported_at - self.locations.get(location, 0.0) <= BLIND_SECONDS

    def is_host_living(self, host: str) -> bool:
        """Return whether a host has reported recently."""
        return self.reported_at - self.hosts.get(host, 0.0) <= BLIND_SECONDS

    def unbroken_seconds(self, location: str, since: float = 0.0) -> float:
        """Return for how long after ``since`` a location had reported without a gap at its latest report."""
        return self.locations.get(location, 0.0) - max(since, self.watched_since, self.resumed_at.get(location, 0.0))

    def is_caught_up(self, location: str) -> bool:
        """Return whether a location has reported for so long that no result can be left in its spool."""
        return self.unbroken_seconds(location) >= RECONNECT_SECONDS

    def is_reconnecting(self, at: float) -> bool:
        """Return whether a gap in the feed has just ended, so that overdue results may still be on their way."""
        return 0 <= at - self.watched_since < RECONNECT_SECONDS
