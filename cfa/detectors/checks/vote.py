"""Keep one location's latest results for one check at one address, which are its *vote* (pure).

The votes of all locations decide whether that target is down (:mod:`cfa.detectors.checks.target`). A vote holds until
the next result. It lapses while the location is silent, and when the next result is overdue.

Results are ordered by the time at which their probes started. Failures carry exact times, but successes only their
whole second, so a second with both counts as neither up nor down. If the hosts of one location disagree, the one that
succeeds has the vote: it shows that the location can reach the target.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from math import floor

import msgspec

from cfa.config.policy import GRACE_SECONDS
from cfa.detectors.checks.attendance import RECONNECT_SECONDS, Attendance
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp


@dataclass(frozen=True, slots=True)
class Timing:
    """The time between two probes of a target from one location, and the timeout of each.

    A canary probes once in every interval, and adds retries to confirm a failure or a recovery. With
    ``has_limited_retries``, as for a check that writes data, a good result may not be followed by such a retry.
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
        # This is ``overdue_seconds`` plus two more intervals, so three results in a row are missing.
        return 3 * self.interval_seconds + self.timeout_seconds + GRACE_SECONDS


class Vote(msgspec.Struct, array_like=True, gc=False):
    """The latest results of one location, or of one of its hosts."""

    host: str
    """The host that gave the latest result."""
    good_at: Timestamp = NEVER
    """The whole second in which the latest successful probe started."""
    failed_at: Timestamp = NEVER
    """The start of the latest failed probe."""
    failing_since: Timestamp = NEVER
    """The start of the latest run of failures."""
    up_since: Timestamp = NEVER
    """The start of the latest run of successes."""
    resumed_at: Timestamp = NEVER
    """The end of the latest gap in the results.

    :mod:`cfa.detectors.checks.results` records the gap here and in ``paused_at``. :mod:`cfa.alerts.checks.late`
    reads both, to tell whether this location was watching at the time of a result that arrives late.
    """
    hosts: dict[str, Vote] | None = None
    """Each host's own results, if the location has several."""
    paused_at: Timestamp = NEVER
    """The last success before the gap that ended at ``resumed_at``."""

    @property
    def last_at(self) -> float:
        """The time of the latest result."""
        return max(self.good_at, self.failed_at)

    @property
    def is_down(self) -> bool:
        """True if the latest result is a failure."""
        # ``good_at`` is a whole second. A failure at 10.7 is not known to be later than a success in second 10.
        return self.good_at < floor(self.failed_at)

    @property
    def is_up(self) -> bool:
        """True if the latest result is a success."""
        return self.good_at > self.failed_at

    def holds(self, timing: Timing, at: float) -> bool:
        """Return whether the vote is recent enough to count."""
        # A success lapses sooner than a failure. A location that cannot probe must not outvote one that fails.
        max_age = timing.unknown_seconds if self.is_down else timing.overdue_seconds
        return at - self.last_at <= max_age

    def is_confirmed_up(self, timing: Timing, at: float, location: str, attendance: Attendance) -> bool:
        """Return whether the location has succeeded for ``RECOVERY_SECONDS`` since its last failure, or never failed.

        That takes two good results, from probes that started at least ``RECOVERY_SECONDS`` apart. The canary reports
        the later one only after the probes between the two have ended, so no failure between them can still arrive.
        """
        if not self.is_up or not self.holds(timing, at):
            return False
        if self.failed_at == NEVER or self.good_at - self.up_since >= RECOVERY_SECONDS:
            return True
        if not timing.has_limited_retries:
            return False
        # With limited retries there may be no second probe. One good result is then enough, once the location has gone
        # on reporting for so long that a failed retry would have arrived. The wait allows for two timeouts, because a
        # canary that restarts during a retry repeats it.
        wait = max(RECONNECT_SECONDS, RECOVERY_SECONDS + 2 * timing.timeout_seconds + GRACE_SECONDS)
        return attendance.unbroken_seconds(location, self.up_since) >= wait

    # --- Recording ---

    def record_success(self, second: float) -> None:
        """Record a success whose probe started in this whole second."""
        if second <= self.good_at:
            return
        if not self.is_up:
            self.up_since = second
        self.good_at = second

    def record_failure(self, at: float, timing: Timing) -> None:
        """Record a failure whose probe started at ``at``."""
        if at <= self.failed_at:
            return
        # After a time without results a new run begins, because unwatched time is not downtime.
        follows_gap = at - self.failed_at > timing.unknown_seconds
        continues_run = self.is_down or self._was_overtaken_by_recovery(at, timing)
        if not continues_run or follows_gap:
            self.failing_since = at
        self.failed_at = at
        # A failure interrupts a run of successes that began before it, even if it is reported late. For example, probes
        # succeed at seconds 0 and 20, and then one from second 10 times out. The run now begins at 20, and not at 0.
        if at > self.up_since:
            self.up_since = self.good_at

    def _was_overtaken_by_recovery(self, at: float, timing: Timing) -> bool:
        """Return whether a probe started between the latest run of failures and the success that has ended that run.

        Such a probe hung, and was reported only at its timeout. The failure before it may have come late too, and
        moved ``up_since`` past other successes. So the two must be too close for a planned probe to lie between them.
        """
        is_next_probe = at - self.failed_at < 1.5 * timing.interval_seconds
        return is_next_probe and self.is_up and at < self.up_since

    def retract(self, until: float) -> None:
        """Forget the failures before ``until``, which were due to the canary's own loss of network.

        If the latest failure is at ``until`` or later, it is real, and begins a new run of failures.
        """
        if self.failed_at < until:
            self.failed_at = NEVER
        self.failing_since = self.failed_at
        self.resumed_at = max(self.resumed_at, until)  # the time without a network counts as a gap in the results

    # --- Locations with several hosts ---

    @property
    def host_votes(self) -> Collection[Vote]:
        """The results of each of the location's hosts."""
        return self.hosts.values() if self.hosts else (self,)

    def is_shared_with_other_hosts(self, host: str) -> bool:
        """Return whether any other host than this one has results in the vote."""
        return bool(self.hosts) or self.host != host

    def host_vote(self, host: str, at: float, timing: Timing) -> Vote:
        """Return the separate vote of ``host``, in which the caller records that host's result from time ``at``.

        The votes of hosts without a recent result are dropped.
        """
        # While the location had only one host, the vote itself was that host's. ``replace`` makes a copy of it.
        hosts = self.hosts or {self.host: msgspec.structs.replace(self)}
        own = hosts.setdefault(host, Vote(host))
        current = {
            name: vote for name, vote in hosts.items() if vote is own or at - vote.last_at <= timing.unknown_seconds
        }
        self.hosts = current if len(current) > 1 else None  # a single host needs no separate vote
        return own

    def outvotes(self, failing: Vote, timing: Timing, is_living: Callable[[str], bool]) -> bool:
        """Return whether another host of this location has a recent success since the host ``failing`` began to fail.

        ``failing`` is one of :attr:`host_votes`. Only the hosts that still report count, as told by ``is_living``.
        """
        # The success must be from after the failures began, and must not have been overdue at the latest failure.
        overdue_before = failing.failed_at - timing.overdue_seconds
        since = max(failing.failing_since, overdue_before)
        others = (other for other in self.host_votes if other is not failing and is_living(other.host))
        return any(other.is_up and other.good_at > since for other in others)
