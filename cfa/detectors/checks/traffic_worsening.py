"""Decide when failing traffic is worse than the latest page of its service said (pure).

It is when the service's failed share reaches half, or a tenth and five times what was paged, and when half of a further
part fails. :mod:`cfa.incidents.worsening` then treats that like a further check that is down.
"""

from collections.abc import Sequence

import msgspec

from cfa.detectors.checks.chronic import WORSE_FACTOR, WORSE_SHARE
from cfa.detectors.checks.traffic_report import WHOLE, TrafficFailure
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.worsening import FORGET_SECONDS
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
    count: int = 0
    further_part_at: Timestamp = NEVER
    followed_at: Timestamp = NEVER

    def follow(self, failures: Sequence[TrafficFailure], told_at: float, now: float) -> None:
        """Compare a tick's failures with what is known."""
        self.told_at = max(self.told_at, told_at)
        # What held at the previous tick is still known, even if the engine was away or the clock has jumped since.
        oldest = min(now - FORGET_SECONDS, self.followed_at)
        self.known = {part: each for part, each in self.known.items() if each.reached_at >= oldest}
        self.followed_at = now
        # The whole comes first. If it has got worse, its parts are no further news.
        failing = sorted((each for each in failures if each.is_failing), key=lambda each: each.part != WHOLE)
        if fresh := self._new_beside_stale(failing):
            self._record_news(fresh, now)
        for failure in failing:
            self._follow(failure, now)

    def _new_beside_stale(self, failing: Sequence[TrafficFailure]) -> TrafficFailure | None:
        """Return a failure that would have its own page, had a source without counts not kept the alert open."""
        current = [failure for failure in failing if not failure.is_stale]
        are_all_new = all(failure.worked_at > self.told_at for failure in current)
        if len(current) == len(failing) or not are_all_new:
            return None
        return next((failure for failure in current if failure.severity == "page"), None)

    def _record_news(self, failure: TrafficFailure, now: float) -> None:
        self.count += 1
        self.told_at = now
        self.known[failure.part] = _Known(failure.share, now, news_at=now, number=self.count)

    def _follow(self, failure: TrafficFailure, now: float) -> None:
        known = self.known.setdefault(failure.part, _Known(0.0, now))
        if failure.is_stale:
            known.reached_at = now
        elif self._is_catching_up(failure):
            # After the first sight, ``share`` may include a rise that has come since the page.
            known.share = max(known.share or failure.share, failure.held_share)
        elif self._is_news(failure, known.share, now):
            self._record_news(failure, now)
            if failure.part != WHOLE:
                self.further_part_at = now
        if not is_much_worse(known.share, failure.share):
            known.reached_at = now

    def _is_catching_up(self, failure: TrafficFailure) -> bool:
        """Return whether the counts may only show how things were at the last page."""
        # A part may have worked only at the start of its last good count.
        since, until = failure.first_count
        if failure.worked_at - (until - since) > self.told_at:
            return False
        # A small tenant's failure takes long to prove. It is no news if most requests were known to fail.
        whole = self.known.get(WHOLE)
        if failure.part != WHOLE and whole is not None and whole.share >= WORSE_SHARE:
            return True
        had_begun = failure.is_new and failure.since <= self.told_at
        return failure.worked_at <= self.told_at and (had_begun or failure.held_since <= self.told_at)

    def _is_news(self, failure: TrafficFailure, known_share: float, now: float) -> bool:
        if failure.severity != "page" or not is_much_worse(failure.held_share, known_share):
            return False
        if failure.part == WHOLE:
            return True
        return failure.held_share >= WORSE_SHARE and now - self.further_part_at >= FURTHER_PART_SECONDS

    def as_failures(self) -> list[TotalFailure]:
        """Return the worsenings that still hold, each under a name of its own."""
        holding = [each for each in self.known.values() if each.number and each.reached_at == self.followed_at]
        return [
            TotalFailure(f"traffic {each.number}", since=each.news_at, worked_at=each.news_at, has_lasted=True)
            for each in holding
        ]
