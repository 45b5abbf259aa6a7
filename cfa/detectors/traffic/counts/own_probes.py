"""Take fivenines' own probes of a route off the servers' counts, so that they do not dilute real failures (pure)."""

import msgspec

from fivenines_core.model.spans import Span
from fivenines_core.wire.marks import Timestamp

WAIT_SECONDS = 130.0
"""The time for which a probe waits for its count: a minute between two samples, and a minute of delay."""
LATE_SECONDS = 10.0
"""A probe's result may arrive after the count that includes it, and is then taken off the next."""


class _Probes(msgspec.Struct, array_like=True):
    at: Timestamp
    good: int
    bad: int


class OwnProbes(msgspec.Struct, array_like=True):
    """The probes of one route that have not yet been taken off a count, the oldest first."""

    waiting: list[_Probes] = []

    def add(self, at: float, good: int, bad: int) -> None:
        """Note probes that a server has answered."""
        self.waiting.append(_Probes(at, good, bad))
        while self.waiting[0].at < at - WAIT_SECONDS:
            del self.waiting[0]

    def good_in(self, covered: Span) -> int:
        """Return the successful probes of a time that are still waiting."""
        since, until = covered
        return sum(probes.good for probes in self.waiting if since <= probes.at < until)

    def take_off(self, good: int, bad: int, covered: Span, probes_max: int | None = None) -> tuple[int, int]:
        """Return a count, less the probes that it may include, which are at most ``probes_max``."""
        since, until = covered
        room = good + bad if probes_max is None else probes_max
        # The newest come first. Those that a restarted server never reported then expire, and erase no real successes.
        for probes in reversed(self.waiting):
            if since - LATE_SECONDS <= probes.at < until:
                own_good = min(good, probes.good, room)
                own_bad = min(bad, probes.bad, room - own_good)
                room -= own_good + own_bad
                good -= own_good
                bad -= own_bad
                probes.good -= own_good
                probes.bad -= own_bad
        self.waiting = [probes for probes in self.waiting if probes.good or probes.bad]
        return good, bad
