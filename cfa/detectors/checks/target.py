"""Decide from the locations' latest results whether one check at one address, a *target*, is down (pure).

Each location has one vote, its latest result, which holds until the next one. It lapses while the location is silent,
and when the next result is overdue. Results are ordered by the time at which their probes started. Failures carry exact
times, but successes only their whole second, so a second with both counts as neither up nor down. If the hosts of one
location disagree, the one that succeeds has the vote: it shows that the location can reach the target.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from math import floor

import msgspec

from cfa.detectors.checks.attendance import RECONNECT_SECONDS, Attendance
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.wire.series import CutOff

GRACE_SECONDS = 3.0
"""The time that a result may take from the end of its probe to the alarm engine."""


@dataclass(frozen=True, slots=True)
class Timing:
    """The time between two probes of a target from one location, and the timeout of each.

    With ``has_limited_retries``, a good result may be the last one until the next planned probe.
    """

    interval_seconds: float
    timeout_seconds: float
    has_limited_retries: bool = False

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
    The location has had results without a gap since ``resumed_at``, and last succeeded before that at ``paused_at``.
    ``host`` gave the latest result, and ``hosts`` holds each host's own results if the location has several.
    """

    host: str
    good_at: float = 0.0
    failed_at: float = 0.0
    failing_since: float = 0.0
    up_since: float = 0.0
    resumed_at: float = 0.0
    hosts: "dict[str, Vote] | None" = None
    paused_at: float = 0.0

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

    def holds(self, timing: Timing, at: float) -> bool:
        """Return whether the vote is recent enough. A location that cannot probe must not outvote one that fails."""
        return at - self.last_at <= (timing.unknown_seconds if self.is_down else timing.overdue_seconds)

    def is_confirmed_up(self, timing: Timing, at: float, location: str, attendance: Attendance) -> bool:
        """Return whether a second good result, from a probe that started ten seconds later, has followed the first.

        The canary reports it only after the probes between the two have ended. With limited retries one good result is
        enough, once the location has reported for as long as a retry, and its repeat after a restart, take to time out.
        """
        if not (self.is_up and self.holds(timing, at)):
            return False
        if not self.failed_at or self.good_at - self.up_since >= RECOVERY_SECONDS:
            return True
        wait = max(RECONNECT_SECONDS, RECOVERY_SECONDS + 2 * timing.timeout_seconds + GRACE_SECONDS)
        return timing.has_limited_retries and attendance.unbroken_seconds(location, self.up_since) >= wait

    def member(self, host: str, at: float, timing: Timing) -> "Vote":
        """Return a host's own results, to record one of this time in them. Hosts that have gone are forgotten."""
        hosts = self.hosts or {self.host: msgspec.structs.replace(self)}
        own = hosts.setdefault(host, Vote(host))
        hosts = {
            name: each for name, each in hosts.items() if each is own or at - each.last_at <= timing.unknown_seconds
        }
        self.hosts = hosts if len(hosts) > 1 else None
        return own

    def outvotes(self, failing: "Vote", timing: Timing, is_living: Callable[[str], bool]) -> bool:
        """Return whether another living host has succeeded since this one began to fail, and is not overdue."""
        since = max(failing.failing_since, failing.failed_at - timing.overdue_seconds)
        others = (other for other in self.members if other is not failing and is_living(other.host))
        return any(other.is_up and other.good_at > since for other in others)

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
    ``up_since`` is None unless the target is up. ``voters`` is the number of locations whose vote holds.
    ``is_confirmed_up`` means that enough of them have a second good result, so that an alert may resolve.
    ``check_successes`` is the check's count of successes, at any address, when this target had its latest result.
    ``is_outvoted`` means that enough locations have reached it during the failures, as last known at ``outvoted_until``.
    """

    zone: str | None = None
    votes: dict[str, Vote] = {}
    is_down: bool = False
    down_from: float = 0.0
    down_until: float = 0.0
    up_since: float | None = None
    voters: int = 0
    check_successes: int = 0
    is_confirmed_up: bool = False
    is_outvoted: bool = False
    outvoted_until: float = 0.0

    @property
    def adds_downtime(self) -> bool:
        """True while it is down, unless that rests on a broken path: the others are silent, or cannot end the alert."""
        return self.is_down and not self.is_outvoted

    @property
    def last_at(self) -> float:
        """The time of the latest result from any location."""
        return max((vote.last_at for vote in self.votes.values()), default=0.0)

    @property
    def is_undecided(self) -> bool:
        """True if it has votes but is not up: it is down, or has just failed."""
        return self.up_since is None and self.voters > 0

    def has_recovered(self, seconds: float, now: float) -> bool:
        """Return whether it is confirmed up, and has been up for this long."""
        return self.is_confirmed_up and self.up_since is not None and now - self.up_since >= seconds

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

    def evaluate(self, at: float, timing: Timing, quorum: int | None, attendance: Attendance) -> None:
        """Count the votes of the living locations as of ``at``. If they prove nothing, ``is_down`` stays as it is."""
        is_reconnecting = attendance.is_reconnecting(at)
        votes = {
            location: vote
            for location, vote in self.votes.items()
            if attendance.is_living(location) and (is_reconnecting or vote.holds(timing, at))
        }
        self.voters, self.up_since, self.is_confirmed_up = len(votes), None, False
        needed_down = locations_needed(len(votes), quorum)
        needed_up = max(1, len(votes) - needed_down + 1)
        down = [vote for vote in votes.values() if vote.is_down]
        up = {location: vote for location, vote in votes.items() if vote.is_up}
        self.is_outvoted = len(up) >= needed_up
        if self.is_outvoted:
            self.outvoted_until = sorted(vote.good_at for vote in up.values())[-needed_up]
        if len(down) >= needed_down:
            if downtime := _proven_downtime(down, needed_down):
                self.is_down, (self.down_from, self.down_until) = True, downtime
                reaching = [vote for vote in self.votes.values() if vote.is_up and vote.good_at > self.down_from]
                if len(down) < locations_needed(len(down) + len(reaching), quorum):
                    self.is_outvoted, self.outvoted_until = True, self.down_until
        elif self.is_outvoted and (not self.is_down or self._can_end_outage(up.values())):
            enough_since = sorted(vote.up_since for vote in up.values())[needed_up - 1]
            recovered = [vote.up_since for vote in up.values() if vote.failed_at >= self.down_from]
            self.is_down, self.up_since = False, max(enough_since, min(recovered, default=0.0))
            confirmed = [
                vote for location, vote in up.items() if vote.is_confirmed_up(timing, at, location, attendance)
            ]
            self.is_confirmed_up = len(confirmed) >= needed_up and self._can_end_outage(confirmed)

    def _can_end_outage(self, up: Collection[Vote]) -> bool:
        """Return whether one of these locations saw the outage, or else all that saw it were removed."""
        witnesses = [vote for vote in self.votes.values() if vote.failed_at >= self.down_from]
        return not witnesses or any(vote.failed_at >= self.down_from for vote in up)


def _proven_downtime(down: Collection[Vote], needed: int) -> tuple[float, float] | None:
    """Return the start and end of a time in which ``needed`` locations were failing together, if there is one.

    It lasts at least as long as each of them has failed, because each times its retries from its own first failure.
    """
    start = sorted(vote.failing_since for vote in down)[needed - 1]
    end = sorted(vote.failed_at for vote in down)[-needed]
    own_seconds = sorted(vote.failed_at - vote.failing_since for vote in down)[-needed]
    return (start, max(end, start + own_seconds)) if end > start else None


def locations_needed(voters: int, quorum: int | None) -> int:
    """Return how many of the locations with a result must see a failure: ``quorum``, or else most of them."""
    return max(1, min(quorum, voters)) if quorum else voters // 2 + 1
