"""Decide when failing traffic is worse than the latest page of its service said (pure).

It is when the service's failed share reaches half, or a tenth and five times what was paged, when half of a further
part fails, and when the paged failure has given way to another (:mod:`~cfa.alerts.next_fault`).
:mod:`cfa.incidents.worsening` then treats that like a further check that is down.
"""

import msgspec

from cfa.alerts.chronic import WORSE_FACTOR, WORSE_SHARE
from cfa.alerts.next_fault import PagedFault
from cfa.detectors.traffic.report import WHOLE, TrafficFailure, TrafficReport
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.worsening import CATCHING_UP_SECONDS, FORGET_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

MIN_WORSE_SHARE = 0.1
CHANCE_FACTOR = 1.25
"""A share that wanders from 48 % to 51 % has not got worse."""
FURTHER_PART_SECONDS = 1_800.0
"""The least time between two further parts that make an alert worse."""


def is_much_worse(share: float, known_share: float) -> bool:
    """Return whether a share of failed requests is news to somebody who knows of another."""
    reaches_half = known_share < WORSE_SHARE <= share and share >= CHANCE_FACTOR * known_share
    return reaches_half or share >= max(MIN_WORSE_SHARE, WORSE_FACTOR * known_share)


class _Known(msgspec.Struct):
    """The share of a part that people know to fail, and when it last came near that."""

    share: float
    reached_at: Timestamp
    news_at: Timestamp = NEVER
    """When it made the alert worse, if it did."""
    number: int = 0
    """Its number among the alert's worsenings."""


class TrafficWorsening(msgspec.Struct):
    """The failed shares that an alert's messages have reported so far, by part."""

    told_at: Timestamp = NEVER
    """The time of the alert's latest page, or of its latest worsening."""
    known: dict[str, _Known] = {}
    paged: PagedFault = msgspec.field(default_factory=PagedFault)
    count: int = 0
    further_parts: list[str] = []
    """The parts that have gone down since the first page, in order. Each is worth an update, even if not a page."""
    further_part_at: Timestamp = NEVER
    followed_at: Timestamp = NEVER

    def follow(self, report: TrafficReport, told_at: float, now: float) -> None:
        """Compare a tick's failures with what is known."""
        if told_at > self.told_at:
            self._start_comparing_at(told_at)
        # What held at the previous tick is still known, even if the engine was away or the clock has jumped since.
        oldest = min(now - FORGET_SECONDS, self.followed_at)
        self.known = {part: each for part, each in self.known.items() if each.reached_at >= oldest}
        self.followed_at = now
        if successor := self.paged.follow(report, self.told_at):
            self.known = {}
            self._record_news(successor, now)
        failing = [each for each in report.failures if each.is_failing and not each.end_reason]
        # The whole comes first. If it has got worse, its parts are no further news.
        for failure in sorted(failing, key=lambda each: each.part != WHOLE):
            self._follow(failure, now)

    def _start_comparing_at(self, at: float) -> None:
        self.told_at = at
        self.paged = PagedFault()

    def _record_news(self, failure: TrafficFailure, now: float) -> None:
        self.count += 1
        self._start_comparing_at(now)
        self.known[failure.part] = _Known(failure.share, now, news_at=now, number=self.count)

    def _follow(self, failure: TrafficFailure, now: float) -> None:
        known = self.known.setdefault(failure.part, _Known(0.0, now))
        if failure.is_stale:
            known.reached_at = now
        elif self._is_catching_up(failure):
            # After the first sight, ``share`` may include a rise that has come since the page.
            known.share = max(known.share or failure.share, failure.held_share)
        elif failure.severity == "page" and is_much_worse(failure.held_share, known.share):
            if failure.part == WHOLE:
                self._record_news(failure, now)
            elif failure.held_share >= WORSE_SHARE:
                self._record_further_part(failure, now)
        if not is_much_worse(known.share, failure.share):
            known.reached_at = now

    def _is_catching_up(self, failure: TrafficFailure) -> bool:
        """Return whether the counts may only show how things were at the last page."""
        if failure.began_after(self.told_at):
            return False
        # A small tenant's failure takes long to prove. It is no news if most requests were known to fail.
        whole = self.known.get(WHOLE)
        if failure.part != WHOLE and whole is not None and whole.share >= WORSE_SHARE:
            return True
        # Counts may be missing around the page, and a new ``part`` setting shows parts that have failed all along.
        first_counted_at, _ = failure.first_count
        visible_at = self.told_at if failure.part == WHOLE else failure.split_at
        may_have_begun = failure.is_new and first_counted_at <= visible_at + CATCHING_UP_SECONDS
        return failure.worked_at <= self.told_at and (may_have_begun or failure.held_since <= self.told_at)

    def _record_further_part(self, failure: TrafficFailure, now: float) -> None:
        # A small tenant may show a general failure one sample later than the others. The next sample tells.
        if failure.first_count == failure.last_count:
            return
        if failure.part not in self.further_parts:
            self.further_parts.append(failure.part)
        if now - self.further_part_at >= FURTHER_PART_SECONDS:
            self.further_part_at = now
            self._record_news(failure, now)

    def as_failures(self) -> list[TotalFailure]:
        """Return the worsenings that still hold, each under a name of its own."""
        holding = [each for each in self.known.values() if each.number and each.reached_at == self.followed_at]
        return [
            TotalFailure(f"traffic {each.number}", since=each.news_at, worked_at=each.news_at, has_lasted=True)
            for each in holding
        ]
