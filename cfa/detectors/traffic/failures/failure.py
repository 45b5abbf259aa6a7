"""Follow one subject's failure: how long it lasts, and when it is over (pure).

Times come from what the counts cover, and not from the clock. So a source that cannot be read proves nothing.

A *subject* is a *part* of a service (a tenant or a route), or the service as a *whole*. A *count* holds its requests
between two samples of a counter, and a *share* is the fraction that failed. *Evidence* is a log likelihood ratio.
"""

from collections.abc import Sequence
from math import log

import msgspec

from cfa.config.policy import MAX_QUIET_SECONDS
from cfa.detectors.traffic.model.tally import Tally, total
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.count_recovery import clear_ratio, rules_out
from cfa.statistics.impact import IGNORED_BURST_SECONDS
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.shares import evidence_against, is_clearly_worse
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

QUIET_SECONDS = 20.0
"""The least time without failures that ends a failure."""
MISSING_TO_SEEM_WELL = 5
MISSING_TO_END = 10
"""A subject seems well, and its failure can end, once so many expected failures have not come."""
RARE_RECOVERY_EVIDENCE = 7.0
"""A subject with few requests has recovered after a long quiet time, if luck explains that once in a thousand."""
RECOVERY_EVIDENCE = 10.0
"""The evidence needed for a recovery, which is about that of ten expected failures that did not come.

Less would not do, because a failure just above its limit has healthy moments by chance.
"""
MAX_ASSUMED_SHARE = 0.95
"""Even if every request has failed, a single success does not show that the failure is over."""
MAX_STRAY_FAILURES = 3
STRAY_FRACTION = 0.1
"""Up to ``MAX_STRAY_FAILURES`` do not continue a failure, if they are at most this fraction of those expected."""
RECENT_FAILURES = 50
"""The number of failed requests behind ``recent_share``, which makes it accurate to about a quarter."""


class Failure(msgspec.Struct, kw_only=True):
    """An open failure of a part, or of the whole, as one source counts it."""

    found_at: Timestamp
    limit: float
    """The lowest share that would have met the paging rule when the failure began."""
    sample_seconds: float
    """The time between two samples of its source."""
    usual_share: float = 0.0
    counted: Tally = Tally()
    """The requests from its first to its latest failing count."""
    dating_seconds: float = 0.0
    """The length of the count within which its start was estimated."""
    recent_share: float = 0.0
    """The share of about the latest ``RECENT_FAILURES``."""
    quiet: Tally = Tally()
    """The requests since its latest failing count."""
    failed_at: Timestamp = NEVER
    """The latest tick that began or continued it."""
    traced_to: Timestamp = NEVER
    """The time since which its subject has done about this badly. That may be long before it met the paging rule."""
    worked_at: Timestamp = NEVER
    """The latest time from which its subject was seen to do clearly better."""
    down_by: Timestamp | None = None
    """The end of the earliest count that mostly failed before it met the paging rule, as a quiet tenant's may."""
    usual_per_second: float = 0.0
    """The rate of the requests just before it, or zero if there were none."""
    is_due: bool = False
    """True once it has lasted for long enough to page."""
    acknowledged_at: Timestamp | None = None
    acknowledged_share: float = 0.0
    """When somebody first acknowledged it at about its present share, and that share."""
    is_out_of_sight: bool = False
    """True if a new ``part`` setting no longer counts its part, which is too small to show in the whole."""
    has_remainder: bool = False
    """True if the requests since its latest failing count would page, were they to go on like that."""
    statuses: dict[str, int] = {}
    """Its failed requests by status, such as ``HTTP 503``."""
    parts: set[str] = set()
    """For the whole, the parts that meet the paging rule too, but only fail like the others."""
    spared: set[str] = set()
    """For the whole, the parts that seem well."""

    @property
    def healthy_share(self) -> float:
        """The share up to which its subject counts as healthy."""
        # The limit rises with the usual share, but for a service only up to 10 %. If 7 % of its requests always fail,
        # it could never get below half of that, so the midpoint is used.
        if self.limit / 3 < self.usual_share < self.limit:
            return (self.usual_share + self.limit) / 2
        return self.limit / 2

    @property
    def standing_share(self) -> float:
        """The share that counts as usual once its page has given way to the ticket for standing errors.

        It is the share that was acknowledged, so that a failure which slowly worsens can page again.
        """
        return self.acknowledged_share or self.counted.share

    def follow_acknowledgement(self, now: float, *, is_acknowledged: bool) -> None:
        """Record when the failure was first acknowledged, and forget that if it has since become clearly worse.

        The flag refers to the alert's latest page. That may be about another failure, so False resets
        nothing.
        """
        if is_clearly_worse(self.recent_share, self.acknowledged_share):
            self.acknowledged_at = None
        if is_acknowledged and self.acknowledged_at is None:
            self.acknowledged_at = now
            self.acknowledged_share = self.recent_share

    @property
    def seconds(self) -> float:
        """The time from its first failure to its latest."""
        counted = self.counted
        _, began_by = counted.first_failing
        failed_after, failed_by = counted.last_failing
        # If the last count spans missed samples, the failure may have ended at its very start.
        if failed_by - failed_after > GAP_SECONDS:
            return max(0.0, failed_after - counted.first_failure_at)
        # If its counts touch each other, all failures may be from one moment, such as a failover between two samples.
        downtime_seconds = counted.share * (counted.until - counted.since)
        if failed_after - began_by < IGNORED_BURST_SECONDS and downtime_seconds < IGNORED_BURST_SECONDS:
            return max(downtime_seconds, failed_after - began_by)
        return max(counted.last_failure_at - counted.first_failure_at, self._lost_seconds)

    @property
    def _lost_seconds(self) -> float:
        """The downtime within the first failing count. If that is long enough, the page needs no second sample."""
        counted = self.counted
        since, until = counted.first_failing
        if not self.usual_per_second:
            return 0.0
        # Each estimate alone may be too high. Retries multiply the failures, a replica that is sampled later has yet
        # to report its successes, and the rate of requests changes during the day.
        by_failures = counted.bad / self.usual_per_second
        by_missing_successes = until - since - counted.good / self.usual_per_second
        by_share = counted.share * (until - since)
        return min(by_failures, by_missing_successes, by_share)

    def add(self, counts: Sequence[Tally]) -> bool:
        """Add the counts of a tick, and return whether they continue the failure."""
        tick = total(counts)
        # Minutes of good requests, as while a failing host is missing, must not hide that it fails again.
        has_clearly_failed = tick.bad >= MISSING_TO_END and tick.share >= self.limit
        has_continued = False
        for count in counts:
            self.quiet += count
            is_above_healthy = has_clearly_failed or self.quiet.share > self.healthy_share
            if is_above_healthy and count.share > self.healthy_share and not self._are_stray_failures():
                self._continue()
                has_continued = True
        return has_continued

    def _are_stray_failures(self) -> bool:
        return self.quiet.bad <= min(MAX_STRAY_FAILURES, STRAY_FRACTION * self._missing_failures)

    @property
    def _missing_failures(self) -> float:
        """The failures that were expected in the quiet time. A success weighs more if nearly all requests had failed."""
        return -log(1 - min(self.recent_share, MAX_ASSUMED_SHARE)) * self.quiet.good

    def _continue(self) -> None:
        """Add the requests since the latest failing count to the failure, and update ``recent_share``."""
        earlier_failures = min(self.counted.bad, RECENT_FAILURES)
        earlier_requests = earlier_failures / self.recent_share if earlier_failures else 0.0
        self.recent_share = (earlier_failures + self.quiet.bad) / (earlier_requests + self.quiet.requests)
        self.counted += self.quiet
        self.quiet = Tally()

    def go_on_above(self, healthy_share: float, now: float) -> None:
        """Continue after a partial repair, with a lower :attr:`healthy_share`."""
        self.limit = min(self.limit, 2 * healthy_share)
        self.failed_at = now
        self._continue()

    # --- Its end ---

    def as_of(self, at: float) -> "Failure":
        """Return the failure without the quiet requests after a time."""
        quiet = self.quiet
        if at >= quiet.until:
            return self
        fraction = max(0.0, at - quiet.since) / (quiet.until - quiet.since)
        earlier = msgspec.structs.replace(quiet, good=round(fraction * quiet.good), until=at)
        return msgspec.structs.replace(self, quiet=earlier)

    @property
    def _quiet_seconds(self) -> float:
        _, failed_until = self.counted.last_failing
        return self.quiet.until - failed_until

    @property
    def is_failing(self) -> bool:
        """False once the subject seems to work again, although that has yet to be confirmed."""
        missing_failures = self._missing_failures - self.quiet.bad
        return missing_failures < MISSING_TO_SEEM_WELL or self._quiet_seconds < TICK_SECONDS + self.sample_seconds

    @property
    def has_recovered(self) -> bool:
        """True if the requests since its latest failing count show that it is over."""
        if self.has_remainder:
            return False
        # Prometheus reports each replica once in its interval, and the healthy ones in between.
        if self._quiet_seconds < max(QUIET_SECONDS, 2 * self.sample_seconds):
            return False
        share = max(self.recent_share, min(self.limit, self.counted.share))
        quiet = self.quiet
        if self._quiet_seconds >= MAX_QUIET_SECONDS:
            # A failure is found at its worst moment, so a few failed requests overstate its share.
            least_share, _ = jeffreys_interval(self.counted.bad, self.counted.requests)
            least_share = min(least_share, share)
            evidence = evidence_against(least_share, quiet.share, quiet.requests)
            if quiet.bad <= 1 and quiet.share < least_share and evidence >= RARE_RECOVERY_EVIDENCE:
                return True
        # The quiet time must be clearly better than the failure, and must also rule out a milder one.
        if evidence_against(share, quiet.share, quiet.requests) < RECOVERY_EVIDENCE:
            return False
        return rules_out(quiet.bad, quiet.requests, max(clear_ratio(share), min(self.limit, share)))
