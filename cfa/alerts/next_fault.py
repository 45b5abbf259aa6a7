"""Notice when the failure that a page was about has given way to another one (pure).

Tenant elm fails, and somebody acknowledges the page. Just as elm recovers, the load balancer begins to drop requests.
Had that begun a minute later, it would have had its own page. It must not go without one because the alert never ended
in between. The same holds if the alert is open only because something that failed can no longer be read.
"""

import msgspec

from cfa.detectors.traffic.report import NEGLIGIBLE, Spread, TrafficFailure, TrafficReport
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import TrafficSource

SETTLE_SECONDS = 10.0
"""Counts from this long after a page still describe its failure."""
CONFIRM_SECONDS = 5.0
"""A later count must show the same, because sources and replicas report the end of a failure at different times."""
MIN_FAILURES = 10


class _PagedSpread(msgspec.Struct, frozen=True):
    """The places that failed and that worked at the page. One without requests is in neither list."""

    failing: list[str]
    failed_share: float
    working: list[str]

    @classmethod
    def of(cls, spread: Spread) -> "_PagedSpread":
        limit = NEGLIGIBLE * spread.share_in(spread.requests)
        failing = [place for place in spread.requests if spread.share_in([place]) > limit]
        working = [place for place in spread.requests if spread.share_in([place]) <= limit]
        return cls(failing, spread.share_in(failing), working)

    def has_moved_to(self, spread: Spread) -> bool:
        """Return whether the failing places are much better, and most failures are now in those that worked."""
        are_much_better = spread.share_in(self.failing) < self.failed_share / 2
        new_failures = spread.failures_in(self.working)
        return are_much_better and new_failures >= max(MIN_FAILURES, spread.failures_in(self.failing))


class PagedFault(msgspec.Struct):
    """The failure of traffic that people were last told about."""

    spreads: dict[str, _PagedSpread] = {}
    seen_by: set[TrafficSource] = set()
    have_worked: set[TrafficSource] = set()
    """The sources that have seen it, and those that have worked since. What the latter see next is another fault."""
    replaced_at: Timestamp | None = None
    """The end of the first count that has shown another fault in its place."""

    def follow(self, report: TrafficReport, told_at: float) -> TrafficFailure | None:
        """Take in a tick's report. Return a failure that has replaced this one, if it deserves a page."""
        self._follow_sources(report, told_at)
        # Checks page within seconds, when not every tenant and replica has counted a failure yet.
        is_catching_up = all(each.failed_after <= told_at + SETTLE_SECONDS for each in report.failures)
        for name, spread in report.spreads.items():
            if is_catching_up or name not in self.spreads:
                self.spreads[name] = _PagedSpread.of(spread)
        has_moved = any(self.spreads[name].has_moved_to(spread) for name, spread in report.spreads.items())
        failing = {each.source for each in report.failures if not each.is_stale} - report.working_sources
        with_new_fault = failing if has_moved else failing & self.have_worked
        if not with_new_fault:
            self.replaced_at = None

        for failure in report.failures:
            is_serious = failure.has_failed_in_tick and failure.deserves_page_now
            if failure.source not in with_new_fault or not is_serious:
                continue
            if self.replaced_at is None:
                _, self.replaced_at = failure.last_count
            if failure.until >= self.replaced_at + CONFIRM_SECONDS:
                return failure
        return None

    def _follow_sources(self, report: TrafficReport, told_at: float) -> None:
        older = {failure.source for failure in report.failures if not failure.began_after(told_at)}
        # A source whose counts of the paged failure arrive late has only seemed to work.
        self.have_worked -= older - self.seen_by
        self.seen_by |= older
        if self.seen_by:
            self.have_worked |= report.working_sources
