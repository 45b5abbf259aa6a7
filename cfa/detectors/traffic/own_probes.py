"""Take fivenines' own probes of a route off the servers' counts, so that they do not dilute real failures (pure)."""

import msgspec

from fivenines_core.wire.marks import Timestamp

WAIT_SECONDS = 130.0
"""The time for which a probe waits for its count: a minute between two samples, and a minute of delay."""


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

    def take_off(self, good: int, bad: int, until: float) -> tuple[int, int]:
        """Return a count that ends at ``until``, less the probes that it may include."""
        for probes in self.waiting:
            if until - WAIT_SECONDS <= probes.at < until:
                own_good = min(good, probes.good)
                own_bad = min(bad, probes.bad)
                good -= own_good
                bad -= own_bad
                probes.good -= own_good
                probes.bad -= own_bad
        self.waiting = [probes for probes in self.waiting if probes.good or probes.bad]
        return good, bad
