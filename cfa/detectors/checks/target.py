"""Decide from the locations' latest results whether one check at one address, a *target*, is down (pure).

Each location has one vote, its latest result, which holds until the next one or until it is too old. Results are
ordered by the time at which their probes started. Failures carry exact times, but successes only their whole second,
so a second with both counts as neither up nor down. If the hosts of one location disagree, the one that succeeds has
the vote: it shows that the location can reach the target.
"""

from collections.abc import Collection
from dataclasses import dataclass
from math import floor

import msgspec

from fivenines_core.wire.series import CutOff

GRACE_SECONDS = 3.0
"""The time that a result may take from the end of its probe to the alarm engine."""
RECONNECT_SECONDS = 15.0
"""The time that canaries get to report again after the collector or the alarm engine was away."""


@dataclass(frozen=True, slots=True)
class Timing:
    """The time between two probes of a target from one location, and the timeout of each."""

    interval_seconds: float
    timeout_seconds: float

    @property
    def overdue_seconds(self) -> float:
        """The age at which a result should have been replaced by the next."""
        return self.interval_seconds + self.timeout_seconds + GRACE_SECONDS

    @property
    def unknown_seconds(self) -> float:
        """The age at which a result says nothing about the present."""
        return 3 * self.interval_seconds + self.timeout_seconds + GRACE_SECONDS


class Vote(msgspec.Struct, array_like=True, gc=False):
    """One location's latest results for a target. A time of 0 means never.

    ``failing_since`` is the start of the latest run of failures, and ``up_since`` that of the latest run of successes.
    The location has had results without a gap since ``resumed_at``. ``host`` gave the latest result, and ``hosts`` holds
    each host's own results if the location has several.
    """

    host: str
    good_at: float = 0.0
    failed_at: float = 0.0
    failing_since: float = 0.0
    up_since: float = 0.0
    resumed_at: float = 0.0
    hosts: "dict[str, Vote] | None" = None

    @property
    def last_at(self) -> float:
        """The time of the latest result."""
        return max(self.good_at, self.failed_at)

    @property
    def is_down(self) -> bool:
        """True if the latest result is a failure."""
        return self.good_at < floor(self.failed_at)

    @property
    def is_up(self) -> bool:
        """True if the latest result is a success."""
        return self.good_at > self.failed_at

    @property
    def members(self) -> "Collection[Vote]":
        """The results of each of the location's hosts."""
        return self.hosts.values() if self.hosts else (self,)

    def member(self, host: str, at: float, timing: Timing) -> "Vote":
        """Return a host's own results, to record one of this time in them. Hosts that have gone are forgotten."""
        hosts = self.hosts or {self.host: msgspec.structs.replace(self)}
        own = hosts.setdefault(host, Vote(host))
        hosts = {
            name: each for name, each in hosts.items() if each is own or at - each.last_at <= timing.unknown_seconds
        }
        self.hosts = hosts if len(hosts) > 1 else None
        return own

    def outvotes(self, failing: "Vote", timing: Timing) -> bool:
        """Return whether another host has succeeded since this one began to fail, and is not overdue."""
        since = max(failing.failing_since, failing.failed_at - timing.overdue_seconds)
        return any(other is not failing and other.is_up and other.good_at > since for other in self.members)

    def record_success(self, second: float) -> None:
        """Record a success whose probe started in this whole second."""
        if second > self.good_at:
            if self.good_at <= self.failed_at:
                self.up_since = second
            self.good_at = second

    def record_failure(self, at: float, timing: Timing) -> None:
        """Record a failure. After a time without results it starts a new run: unwatched time is not downtime."""
        if at > self.failed_at:
            if not self.is_down or at - self.failed_at > timing.unknown_seconds:
                self.failing_since = at
            self.failed_at = at
            if at > self.up_since:  # a timeout is reported after the successes that followed it
                self.up_since = self.good_at


class Target(msgspec.Struct, array_like=True):
    """One check at one address, with the votes by location and their latest evaluation.

    ``is_down`` becomes true when enough locations have failed twice in a row, and false only through a good result.
    ``down_from`` and ``down_until`` are the starts of the first and last probe that prove the latest outage.
    ``up_since`` is None unless the target is up. ``voters`` is the number of locations with a recent result.
    ``check_successes`` is the check's count of successes, at any address, when this target had its latest result.
    """

    zone: str | None = None
    votes: dict[str, Vote] = {}
    is_down: bool = False
    down_from: float = 0.0
    down_until: float = 0.0
    up_since: float | None = None
    voters: int = 0
    check_successes: int = 0

    @property
    def last_at(self) -> float:
        """The time of the latest result from any location."""
        return max((vote.last_at for vote in self.votes.values()), default=0.0)

    def is_up_with(self, location: str, second: float) -> bool:
        """Return whether the target is up, and a location's success in this second only repeats its vote."""
        vote = self.votes.get(location)
        return self.up_since is not None and vote is not None and vote.is_up and vote.up_since < second

    def vote_of(self, location: str, host: str) -> Vote:
        """Return a location's vote, creating it if ``host`` gives its first result."""
        vote = self.votes.get(location)
        if vote is None:
            vote = self.votes[location] = Vote(host)
        return vote

    def retract(self, cut_off: CutOff) -> bool:
        """Take back the runs of failures that began in a cut-off, and return whether there were any."""
        votes = [
            each
            for vote in self.votes.values()
            for each in (vote, *(vote.hosts or {}).values())
            if cut_off.covers(each.host, each.failing_since)
        ]
        for vote in votes:
            vote.failing_since = vote.failed_at = vote.failed_at if vote.failed_at >= cut_off.until else 0.0
            vote.resumed_at = max(vote.resumed_at, cut_off.until)
        if votes and self.down_from >= cut_off.since:
            self.is_down, self.down_from, self.down_until = False, 0.0, 0.0
        return bool(votes)

    def evaluate(self, at: float, timing: Timing, quorum: int | None, watched_since: float) -> None:
        """Count the votes as of ``at``. ``watched_since`` is the end of the latest gap in the feed."""
        is_reconnecting = 0 <= at - watched_since < RECONNECT_SECONDS
        # A good result that is overdue does not outvote a failure: its canary may be dead.
        votes = [
            vote
            for vote in self.votes.values()
            if is_reconnecting
            or at - vote.last_at <= (timing.unknown_seconds if vote.is_down else timing.overdue_seconds)
        ]
        self.voters, self.up_since = len(votes), None
        needed = locations_needed(len(votes), quorum)
        down, up = [vote for vote in votes if vote.is_down], [vote for vote in votes if vote.is_up]
        if len(down) >= needed:
            start = sorted(vote.failing_since for vote in down)[needed - 1]
            end = sorted(vote.failed_at for vote in down)[-needed]
            if end > start:
                self.is_down, self.down_from, self.down_until = True, start, end
        elif up and len(up) > len(votes) - needed:
            # Only a location that saw the outage can show that it is over, unless all of those were removed.
            recovered = [vote.up_since for vote in up if vote.failed_at >= self.down_from]
            is_witnessed = any(vote.failed_at >= self.down_from for vote in self.votes.values())
            if recovered or not (self.is_down and is_witnessed):
                enough_since = sorted(vote.up_since for vote in up)[len(votes) - needed]
                self.is_down, self.up_since = False, max(enough_since, min(recovered, default=0.0))


def locations_needed(voters: int, quorum: int | None) -> int:
    """Return how many of the locations with a result must see a failure: ``quorum``, or else most of them."""
    return max(1, min(quorum, voters)) if quorum else voters // 2 + 1
