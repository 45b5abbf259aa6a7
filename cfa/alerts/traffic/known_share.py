"""Remember how bad a page said that a failure was, and notice when it has become clearly worse (pure).

A failure's ``level`` has its latest requests, and the ``share`` of them that failed. That share is also measured at the
start and the end of their time: ``at_least`` is the lowest of the three, and ``at_most`` the highest. A writer is
*lost* if it has stopped delivering counts.
"""

from collections.abc import Collection

import msgspec

from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import RequestSums, sum_of
from cfa.detectors.traffic.model.report import Level, PageTime, TrafficFailure, TrafficReport
from cfa.statistics.shares import evidence_of_difference, is_clearly_worse
from fivenines_core.wire.marks import NEVER, Timestamp


class _Better(msgspec.Struct):
    """Since a time, a failure has been milder than its page said, with at most this ``share`` of so many ``requests``."""

    since: Timestamp
    share: float
    requests: float


class KnownShare(msgspec.Struct):
    """How bad people know a failure to be.

    It starts from what the page said: that this ``share`` of so many ``requests`` failed in the time ``shown``.
    ``by_writer`` has each writer's requests in that time. ``share`` rises if late counts show that the failure was worse
    at the time of the page, and falls after a lasting improvement.
    """

    share: float = 1.0
    requests: float = 0.0
    shown: tuple[Timestamp, Timestamp] = (NEVER, NEVER)
    by_writer: dict[str, RequestSums] = {}
    delivered: set[str] = set()
    """The writers that are known to have delivered all of that time."""
    lowest_of_rest: float = 1.0
    """The lowest share that the other writers have had since a failing one was lost."""
    better: list[_Better] = []
    """The milder periods that have not yet lasted for long enough to lower ``share``. All reach up to the present.

    Each has a later start and a lower share than the one before it.
    """

    def is_exceeded(self, failure: TrafficFailure, report: TrafficReport, known_until: float) -> bool:
        """Take in a tick, and return whether the failure is clearly worse. Counts up to ``known_until`` are no news."""
        level = failure.level
        _, shown_until = self.shown
        # For a while after the page, slow writers may still deliver counts of the time that it described.
        if level.until - shown_until < thresholds.BETTER_SECONDS:
            self._add_late_counts(report.review_page_time(failure.series, self.shown, self.delivered))
        if level.since <= known_until:  # this is still what the page was about
            self.share = max(self.share, level.at_least)
            self.requests = max(self.requests, level.requests)
            return False
        lost = report.lost_writers.get(failure.source, set())
        # The share may fall only because a failing writer is lost, which is no improvement.
        if level.requests and not lost:
            self._follow_improvement(level)
        # A lost writer that was failing keeps the alert open. If the others recover, their next fault is news.
        is_failing_writer_lost = any(self.by_writer.get(name, RequestSums()).share >= failure.limit for name in lost)
        if not is_failing_writer_lost:
            self.lowest_of_rest = 1.0
        elif level.requests:
            self.lowest_of_rest = min(self.lowest_of_rest, level.at_most)

        has_too_few_failures = level.share * level.requests < thresholds.RECENT_FAILURES
        if has_too_few_failures or level.at_least < failure.limit:  # ``limit`` is the lowest share that is a failure
            return False
        # The present share is only that of the writers that are left, so it is compared with what is known of those.
        known_share = min(self._share_without(lost), self.lowest_of_rest)
        evidence = evidence_of_difference(level.share, level.requests, known_share, self.requests)
        return bool(is_clearly_worse(level.at_least, known_share) and evidence >= thresholds.GROWN_EVIDENCE)

    def _add_late_counts(self, page_time: PageTime) -> None:
        """Take in what slow writers have shown of the page's time since it was sent."""
        self.by_writer = page_time.by_writer
        self.delivered = page_time.delivered
        self.share = max(self.share, float(sum_of(self.by_writer.values()).share))

    def _share_without(self, lost: Collection[str]) -> float:
        """Return the share that the page would have given without the ``lost`` writers.

        If two equal writers failed 80 % and 0 %, the page gave 40 %. Without the healthy one, that becomes 80 %.
        """
        of_all = sum_of(self.by_writer.values())
        of_rest = sum_of([sums for name, sums in self.by_writer.items() if name not in lost])
        if not of_all.failed or not of_rest.requests:
            return self.share
        return min(1.0, float(self.share * of_rest.share / of_all.share))

    def _follow_improvement(self, level: Level) -> None:
        """Lower ``share`` to the highest of the last ten minutes, if the failure has stayed below it for so long.

        After a page for 80 %, five minutes at 40 % and then 20 % lower it to 40 % at minute 10, and to 20 % at 15.
        """
        if level.at_most >= self.share:
            self.better = []
            return
        # Periods that were at least as mild as the present merge into it. Their time has had at most its share.
        since = level.since
        while self.better and self.better[-1].share <= level.at_most:
            since = self.better.pop().since
        self.better.append(_Better(since, level.at_most, level.requests))
        while self.better and level.until - self.better[0].since >= thresholds.BETTER_SECONDS:
            lasting = self.better.pop(0)
            self.share = lasting.share
            self.requests = lasting.requests
