"""Decide from the locations' latest results whether one check at one address, a *target*, is down (pure).

Each location has one vote (:mod:`cfa.detectors.checks.vote`). A target goes down when a quorum of the locations, by
default a majority, have failed twice in a row. It comes up again only through good results: silence changes nothing.
"""

from collections.abc import Collection, Iterable, Mapping
from math import floor
from typing import NamedTuple, Self

import msgspec

from cfa.detectors.checks.attendance import Attendance
from cfa.detectors.checks.vote import Timing, Vote
from fivenines_core.model.resources import ProbedTarget
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.series import CutOff

NO_ADDRESS = ""
"""The placeholder for a result without an address.

A check with a single address gives none in its results. For a check with several, only a failed DNS lookup has none.
"""


class TargetKey(NamedTuple):
    """The name of a *target*: one check at one address."""

    check: str
    address: str

    @classmethod
    def of(cls, probed: ProbedTarget) -> Self:
        """Return the target that a result is about."""
        return cls(probed.check, probed.address or NO_ADDRESS)


class Target(msgspec.Struct, array_like=True):
    """One check at one address, with the votes by location and the result of their latest count."""

    zone: str | None = None
    votes: dict[str, Vote] = {}
    is_down: bool = False
    down_from: Timestamp = NEVER
    """The start of the first probe that proves its latest outage."""
    down_until: Timestamp = NEVER
    """The start of the last probe that proves that outage."""
    up_since: Timestamp | None = None
    """The time since which the target has been up; None unless it is up."""
    voters: int = 0
    """The number of locations that took part in the latest count: those that report and have a recent result."""
    check_successes: int = 0
    """The check's count of successes, at any address, when this target had its latest result.

    :mod:`cfa.detectors.checks.results` sets it. If the check's count runs far ahead, this address is no longer probed.
    """
    is_confirmed_up: bool = False
    """True if enough locations have a second good result, so that an alert may resolve."""
    is_outvoted: bool = False
    """True if so many locations reach the target that any failures must be due to the network, not to the service."""
    outvoted_until: Timestamp = NEVER
    """The latest time at which ``is_outvoted`` was known to be true. Downtime is counted from then at the earliest."""
    went_down_at: Timestamp = NEVER
    """The start of its latest outage. Unlike ``down_from``, it stays the same through a gap in the results."""

    @property
    def down_since(self) -> float:
        """The start of its latest outage."""
        return self.went_down_at or self.down_from

    @property
    def adds_downtime(self) -> bool:
        """True while it is down, unless other locations have reached it meanwhile."""
        return self.is_down and not self.is_outvoted

    @property
    def last_at(self) -> float:
        """The time of the latest result from any location."""
        return max((vote.last_at for vote in self.votes.values()), default=NEVER)

    @property
    def is_undecided(self) -> bool:
        """True if it has votes but is not up: it is down, or has just failed."""
        return self.up_since is None and self.voters > 0

    def has_recovered(self, seconds: float, now: float) -> bool:
        """Return whether it is confirmed up, and has been up for this long."""
        return self.is_confirmed_up and self.up_since is not None and now - self.up_since >= seconds

    def is_up_with(self, location: str, second: float) -> bool:
        """Return whether the target is up, and the location's run of successes began before ``second``.

        A success from that location in that second then only repeats what its vote already says.
        """
        vote = self.votes.get(location)
        if self.up_since is None or vote is None:
            return False
        return vote.is_up and vote.up_since < second

    def has_overtaken_run(self, location: str) -> bool:
        """Return whether a location's latest run of failures was over before it could be counted as an outage.

        Probes that hang are reported at their timeout. If the hang is shorter than that, the recovery is reported first.
        """
        vote = self.votes[location]
        return vote.is_up and vote.failing_since > self.down_until

    def has_one_ended_run(self, location: str, second: float) -> bool:
        """Return whether a location has failed without a break from this whole second until its recovery.

        That is no partial failure, although the timeouts of such a run arrive between later successes.
        """
        vote = self.votes.get(location)
        return vote is not None and vote.is_up and floor(vote.failing_since) <= second <= vote.failed_at

    def vote_of(self, location: str, host: str) -> Vote:
        """Return a location's vote, creating it if ``host`` gives its first result."""
        if location not in self.votes:
            self.votes[location] = Vote(host)
        return self.votes[location]

    def retract(self, cut_off: CutOff) -> bool:
        """Take back the runs of failures that began in a cut-off, and return whether there were any.

        A cut-off is a time in which the central fivenines machine had lost its own network, so that the failures seen
        by the canary hosts on that machine say nothing about the target.
        """
        has_retracted = False
        for location_vote in self.votes.values():
            # A location with several canary hosts also keeps a separate vote for each of them.
            own_votes_of_hosts = (location_vote.hosts or {}).values()
            for vote in (location_vote, *own_votes_of_hosts):
                if cut_off.covers(vote.host, vote.failing_since):
                    vote.retract(cut_off.until)
                    has_retracted = True
        if has_retracted and self.down_from >= cut_off.since:
            self.is_down = False
            self.down_from = NEVER
            self.down_until = NEVER
        return has_retracted

    # --- Counting the votes ---

    def evaluate(self, at: float, timing: Timing, quorum: int | None, attendance: Attendance) -> None:
        """Count the votes as of ``at``. If they prove neither up nor down, ``is_down`` stays as it is.

        Only the living locations vote: those that, according to ``attendance``, have reported recently.
        """
        # After a time in which no results arrived at all, every vote is old. The old votes still count until the
        # canaries have had time to reconnect and to send the results that they queued meanwhile.
        is_reconnecting = attendance.is_reconnecting(at)
        votes = {
            location: vote
            for location, vote in self.votes.items()
            if attendance.is_living(location) and (is_reconnecting or vote.holds(timing, at))
        }
        down = [vote for vote in votes.values() if vote.is_down]
        up = {location: vote for location, vote in votes.items() if vote.is_up}
        needed_down = locations_needed(len(votes), quorum)
        needed_up = max(1, len(votes) - needed_down + 1)  # so many that the rest cannot be a quorum

        self.voters = len(votes)
        self.up_since = None
        self.is_confirmed_up = False
        self.is_outvoted = len(up) >= needed_up  # the locations that reach the target outvote any that fail
        if self.is_outvoted:
            self.outvoted_until = nth_latest((vote.good_at for vote in up.values()), needed_up)

        if len(down) >= needed_down:
            self._count_down(down, needed_down, quorum)
        elif len(up) >= needed_up and (not self.is_down or self._can_end_outage(up.values())):
            self._count_up(up, needed_up)
            self._count_last_timeouts(quorum)
            # A location confirms its recovery with a second good result, some seconds after the first.
            confirmed = [vote for name, vote in up.items() if vote.is_confirmed_up(timing, at, name, attendance)]
            self.is_confirmed_up = len(confirmed) >= needed_up and self._can_end_outage(confirmed)

    def _count_down(self, down: Collection[Vote], needed: int, quorum: int | None) -> None:
        """Mark the target as down if ``needed`` locations were failing at the same time.

        A single failure from each location is not enough, because it covers no length of time.
        """
        # From ``start`` to ``end``, at least ``needed`` of the locations' runs of failures overlap.
        start = nth_earliest((vote.failing_since for vote in down), needed)
        end = nth_latest((vote.failed_at for vote in down), needed)
        if end <= start:
            return
        # Each location times its retries from its own first failure, so the overlap understates the outage. If one
        # location fails at seconds 0 and 3, and another at 1 and 4, the overlap is 2 s, but both saw an outage of 3 s.
        own_seconds = nth_latest((vote.failed_at - vote.failing_since for vote in down), needed)
        down_until = max(end, start + own_seconds)
        # When one location recovers, its place in the quorum may go to the older failure of a location that has just
        # stopped reporting. That must not shorten the outage that was already proven.
        if self.is_down:
            down_until = max(down_until, self.down_until)
        self.went_down_at = min(self.down_since, start) if self.is_down else start
        self.is_down = True
        self.down_from = start
        self.down_until = down_until

        # Other locations may have reached the target during this outage, and then stopped reporting. If the failing
        # locations would be no quorum with those votes included, the outage adds no downtime.
        reaching = [vote for vote in self.votes.values() if vote.is_up and vote.good_at > self.down_from]
        needed_with_reaching = locations_needed(len(down) + len(reaching), quorum)
        if len(down) < needed_with_reaching:
            self.is_outvoted = True
            self.outvoted_until = self.down_until

    def _count_up(self, up: Mapping[str, Vote], needed: int) -> None:
        """Mark the target as up, and set ``up_since``.

        That is the time by which ``needed`` locations were up, but no earlier than the first recovery of a location
        that saw the outage. Locations that never failed have been up all along, and would date the recovery too early.
        """
        enough_up_since = nth_earliest((vote.up_since for vote in up.values()), needed)
        recoveries = [vote.up_since for vote in up.values() if self._saw_outage(vote)]
        self.is_down = False
        self.up_since = max(enough_up_since, min(recoveries, default=NEVER))

    def _count_last_timeouts(self, quorum: int | None) -> None:
        """Move ``down_until`` on to the failures of the latest outage that were reported after it had ended."""
        probing = [vote for vote in self.votes.values() if vote.last_at >= self.down_from]
        failed = [vote for vote in probing if self._saw_outage(vote) and vote.failing_since <= self.down_until]
        needed = locations_needed(len(probing), quorum)
        if len(failed) >= needed:
            self.down_until = max(self.down_until, nth_latest((vote.failed_at for vote in failed), needed))

    def _can_end_outage(self, up: Collection[Vote]) -> bool:
        """Return whether one of the ``up`` votes saw the outage, or no location that saw it has a vote any more.

        Suppose that Paris and Tokyo saw the outage and then stopped reporting. Good results from Ohio, which never
        failed, do not show that the outage is over.
        """
        if not any(self._saw_outage(vote) for vote in self.votes.values()):
            return True
        return any(self._saw_outage(vote) for vote in up)

    def _saw_outage(self, vote: Vote) -> bool:
        return vote.failed_at >= self.down_from


def locations_needed(voters: int, quorum: int | None) -> int:
    """Return how many of the locations with a result must see a failure: ``quorum``, or else most of them."""
    if quorum:
        return max(1, min(quorum, voters))
    return voters // 2 + 1


def nth_earliest(times: Iterable[float], n: int) -> float:
    """Return the time by which ``n`` of these times had come."""
    return sorted(times)[n - 1]


def nth_latest(times: Iterable[float], n: int) -> float:
    """Return the ``n``-th latest of these times; with ``n`` = 1, the latest."""
    return sorted(times)[-n]
