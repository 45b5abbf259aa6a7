"""Follow one part's failure after the test has found it: how long it lasts, how bad it is, and when it is over (pure).

Times come from what the counts cover, and not from the clock. So a source that cannot be read proves nothing.
"""

import msgspec

from cfa.config.policy import (
    BUDGET_PERIOD_SECONDS,
    MAX_QUIET_SECONDS,
    PAGE_BUDGET_FRACTION,
    PAGE_FAILURE_RATIO,
    TRAFFIC_WAIT_SECONDS,
)
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.count_policy import TICK_SECONDS, TICKET_SECONDS
from cfa.statistics.count_recovery import clear_ratio, shows_recovery
from cfa.statistics.impact import IGNORED_BURST_SECONDS, RESPONSE_SECONDS, FailureTrend, projected_budget_burn
from cfa.statistics.objective import jeffreys_interval
from cfa.uptime.counted_downtime import GAP_SECONDS
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER, Timestamp

QUIET_SECONDS = 20.0
"""The least time without failures that ends a failure."""
MISSING_TO_SEEM_WELL = 5
MISSING_TO_END = 10
"""A part seems well, and its failure can end, once so many expected failures have not come."""
RARE_RECOVERY_CHANCE = 0.001
"""A part with few requests has recovered after a long quiet time, if its successes are this unlikely to be luck."""
MAX_SAMPLE_SECONDS = 60.0
"""A count that covers more than this follows a gap. It does not show how often the counter is read."""
STEADY_FAILURES = 50
"""So many failures give a share to within about a quarter."""
BURST_SECONDS = 2 * TICK_SECONDS
KEPT_TICKS = 18


class PartFailure(msgspec.Struct, kw_only=True):
    """An open failure of a part, or of the whole, as one source counts it."""

    found_at: Timestamp
    worked_at: Timestamp = NEVER
    """The part is known to have worked until then."""
    usual_per_second: float = 0.0
    """The rate of its requests before then, or zero if it had none."""
    earlier_seconds: float = 0.0
    """The length of recent failures that were too short to report. They count towards the wait."""
    counted: Tally = Tally()
    """The requests from its first to its latest failing tick."""
    recent: list[Tally] = []
    """The last few of those ticks."""
    quiet: Tally = Tally()
    """The requests since then."""
    worst_burst: int = 0
    """The most failures in ``BURST_SECONDS``. That may be a failover, which is no trend."""
    peak_share: float = 0.0
    severity: Severity = "watch"
    """It is ``watch`` until the failure has lasted, and never falls."""

    @property
    def seconds(self) -> float:
        """The time from its first failure to its latest."""
        counted = self.counted
        _, began_by = counted.first_failing
        failed_after, _ = counted.last_failing
        # If its counts touch each other, all failures may be from one moment, such as a failover between two samples.
        downtime_seconds = counted.share * (counted.until - counted.since)
        if failed_after - began_by < IGNORED_BURST_SECONDS and downtime_seconds < IGNORED_BURST_SECONDS:
            return max(downtime_seconds, failed_after - began_by)
        return max(counted.last_failure_at - counted.first_failure_at, self._lost_seconds)

    @property
    def _lost_seconds(self) -> float:
        """The time that a first sample shows to be lost. If that is most of a minute, no second one is needed."""
        counted = self.counted
        since, until = counted.first_failing
        # After missed samples, the failure may have been over for long.
        if not self.usual_per_second or until - since > GAP_SECONDS:
            return 0.0
        # Each estimate alone may be too high. Retries multiply the failures, a replica that is sampled later has yet
        # to report its successes, and the rate of requests changes during the day.
        by_failures = counted.bad / self.usual_per_second
        by_missing_successes = until - since - counted.good / self.usual_per_second
        by_share = counted.share * (until - since)
        return min(by_failures, by_missing_successes, by_share)

    @property
    def sample_seconds(self) -> float:
        """The time between two samples of the failing counter."""
        spans = [tick.last_failing for tick in self.recent if tick.bad]
        lengths = sorted(until - since for since, until in spans)
        # The longest counts may follow missed samples, so a third of them are left out.
        index = (len(lengths) - 1) * 2 // 3
        return min(lengths[index], MAX_SAMPLE_SECONDS)

    def add(self, tick: Tally, allowed: float) -> bool:
        """Add a tick's requests, and return whether they continue the failure. The objective has ``allowed`` fail."""
        expected_failures = (self.quiet.requests + tick.requests) * self.counted.share
        is_stray_failure = self.quiet.bad + tick.bad == 1 and expected_failures >= MISSING_TO_END
        if is_stray_failure or tick.share <= self._quiet_share(allowed):
            self.quiet += tick
            return False
        if self.quiet.requests:
            self.recent.append(self.quiet)
        self.recent = [*self.recent, tick][-KEPT_TICKS:]
        self.counted += self.quiet + tick
        self.quiet = Tally()
        burst = total(self.recent[-2:])
        # Two ticks may hold the counts of two minutes.
        burst_fraction = min(1.0, BURST_SECONDS / (burst.until - burst.since))
        self.worst_burst = max(self.worst_burst, round(burst_fraction * burst.bad))
        self.peak_share = max(self.peak_share, self.held_share)
        return True

    # --- How bad it is ---

    def _latest_ticks(self) -> list[Tally]:
        """Return the latest ticks that cover half a minute, and a sample of each replica before and after it."""
        oldest = self.counted.until - TRAFFIC_WAIT_SECONDS - self.sample_seconds
        count = 1
        while count < len(self.recent) and self.recent[-count].since > oldest:
            count += 1
        return self.recent[-count:]

    @property
    def latest(self) -> Tally:
        """The requests of the latest ticks. The first and the last are left out, as they may be half healthy."""
        ticks = self._latest_ticks()
        inner = total(ticks[1:-1])
        return inner if inner.bad else total(ticks)

    @property
    def held_share(self) -> float:
        """The share that has failed throughout the latest ticks, so that a single burst does not raise it."""
        ticks = self._latest_ticks()
        # A burst can show in two ticks, which must not be in different halves.
        half = max(1, (len(ticks) - 1) // 2)
        return min(total(ticks[:half]).sure_share, total(ticks[-half:]).sure_share, self.latest.sure_share)

    @property
    def held_since(self) -> float:
        """The time since which ``held_share`` may have failed. The count before those ticks may show it in part."""
        return self._latest_ticks()[0].since - self.sample_seconds

    def judge(self, wait_seconds: float, allowed: float) -> None:
        """Raise the severity, if the failure has lasted for long enough."""
        lasted_seconds = self.earlier_seconds + self.seconds
        if lasted_seconds < wait_seconds or self.severity == "page":
            return
        if self._deserves_page(allowed):
            self.severity = "page"
        elif lasted_seconds >= TICKET_SECONDS:
            self.severity = "ticket"

    def deserves_page_now(self, allowed: float) -> bool:
        """Return whether it has paged, and its latest ticks alone would do so too."""
        return self.severity == "page" and self.held_share >= min(PAGE_FAILURE_RATIO, _paging_share(allowed))

    def _deserves_page(self, allowed: float) -> bool:
        if max(self.counted.sure_share, self.held_share) >= PAGE_FAILURE_RATIO:
            return True
        # Apart from the worst burst, only the lower confidence bound counts, so that chance makes no trend.
        other_requests = self.counted.requests - self.worst_burst
        other_share, _ = jeffreys_interval(self.counted.bad - self.worst_burst, max(1, other_requests))
        trend = FailureTrend(
            failures=self.worst_burst + other_share * other_requests,
            attempts=self.counted.requests,
            tail=0,
            worst=self.worst_burst,
            seconds=self.counted.until - self.counted.since,
        )
        # A steady failure's own share is the better estimate. Without it, a ticket would come just before its page.
        is_steady = self.counted.bad >= STEADY_FAILURES and 2 * self.held_share >= max(
            self.counted.share, self.latest.share
        )
        if is_steady and max(self.counted.share, self.latest.share) >= _paging_share(allowed):
            return True
        # Hours of a mild failure must not dilute a new and severe one.
        has_become_severe = self.severity == "ticket" and self.held_share >= 2 * _paging_share(allowed)
        return has_become_severe or projected_budget_burn(trend, allowed) >= PAGE_BUDGET_FRACTION

    # --- Its end ---

    def _quiet_share(self, allowed: float) -> float:
        """Return the share up to which a tick looks healthy: far less than has failed, and too little to page."""
        if not self.counted.bad:
            return 0.0
        far_less = clear_ratio(max(self.counted.share, self.peak_share))
        return max(allowed, min(far_less, _paging_share(allowed)) / 2)

    @property
    def _quiet_seconds(self) -> float:
        _, failed_until = self.counted.last_failing
        return self.quiet.until - failed_until

    @property
    def _expected_share(self) -> float:
        """The share that would fail if nothing had changed since the latest ticks."""
        return self.latest.share if self.latest.bad >= MISSING_TO_END else self.counted.share

    @property
    def is_failing(self) -> bool:
        """False once the part seems to work again, although that has yet to be confirmed."""
        missing_failures = self.quiet.requests * self._expected_share
        return missing_failures < MISSING_TO_SEEM_WELL or self._quiet_seconds < TICK_SECONDS + self.sample_seconds

    def has_recovered(self, allowed: float) -> bool:
        """Return whether the requests since the last failing tick show that the failure is over."""
        # Prometheus reports each replica once in its interval, and the healthy ones in between.
        if self._quiet_seconds < max(QUIET_SECONDS, 2 * self.sample_seconds):
            return False
        share = self._expected_share
        quiet = self.quiet
        if self._quiet_seconds >= MAX_QUIET_SECONDS and (1 - share) ** quiet.good <= RARE_RECOVERY_CHANCE:
            is_within_objective = quiet.share <= allowed
            if is_within_objective:
                return True
        return quiet.requests * share >= MISSING_TO_END and shows_recovery(quiet.bad, quiet.requests, share)


def _paging_share(allowed: float) -> float:
    """Return the share of failures that would spend enough of the budget for a page before anybody could act."""
    return PAGE_BUDGET_FRACTION * allowed * BUDGET_PERIOD_SECONDS / (TRAFFIC_WAIT_SECONDS + RESPONSE_SECONDS)
