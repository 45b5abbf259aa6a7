"""Turn one source's counts into downtime: the failed share of the service's requests, minute by minute (pure).

Counts arrive late, so the latest minutes of an outage are computed again at each tick of ten seconds.

A *count* is the increase of a counter between two samples, so its requests were made at unknown moments in between. Its
failures are spread evenly over that time, unless another source knows better. Suppose that half of a minute's requests
have failed, and all checks were down for its first 30 s. The failures are then dated to those 30 s. Spread over the
minute, they would add 15 s beside the outage of the checks.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

import msgspec

from cfa.statistics.spans import Span, Stretch, clip, length, union
from cfa.uptime.ended_stretches import EndedStretches
from fivenines_core.wire.marks import NEVER, Timestamp

MINUTE = 60
SAME_FAULT_FACTOR = 1.5
"""If one source sees up to this many times the other's share, both see the same fault."""
GAP_SECONDS = 70.0
"""A count that covers more than this follows missed samples."""
JOINED_SECONDS = 10.0
"""The precision to which the times of counts matter."""
MIN_REQUESTS_THROUGHOUT = 10
"""If a count has this many requests and no success, no part of its time was healthy."""
SETTLED_SECONDS = 240.0
"""No further count is expected for a minute that is this old."""
KEPT_SECONDS = SETTLED_SECONDS + 2 * MINUTE


class KnownTimes(NamedTuple):
    """The times of a failure by other sources, which are more exact than a source's own counts."""

    totally_down: Sequence[Span] = ()
    """The times in which all checks were down everywhere."""
    by_quicker_source: Sequence[Stretch] = ()

    def edges(self, start: float, end: float) -> set[float]:
        """Return the moments in a period at which a failure is known to have begun or ended."""
        spans = [*self.totally_down, *union(stretch.span for stretch in self.by_quicker_source)]
        return {at for span in spans for at in span if start < at < end}


_NOTHING_KNOWN = KnownTimes()


class _Count(NamedTuple):
    since: Timestamp
    until: Timestamp
    requests: int
    failures: int

    def failing_times(self, known: KnownTimes) -> list[Span]:
        """Return the times from which its failures are taken to be."""
        # A tenant may have been down for long when the checks begin to fail too.
        has_failed_throughout = self.failures == self.requests and self.requests >= MIN_REQUESTS_THROUGHOUT
        if has_failed_throughout and self.until - self.since <= GAP_SECONDS:
            return [(self.since, self.until)]

        down = clip(known.totally_down, self.since, self.until)
        seconds = self.until - self.since
        downtime_seconds = seconds * self.failures / self.requests
        # A count across a pause of fivenines also has the failures of a time in which no check ran.
        have_checks_missed_some = seconds > GAP_SECONDS and downtime_seconds > length(down) + JOINED_SECONDS
        if down and not have_checks_missed_some:
            return down

        # Spread over the whole count, a failure that a quicker source has timed would be charged beside itself.
        quicker = [each for each in known.by_quicker_source if each.start < self.until and self.since < each.end]
        seen = [Stretch(max(each.start, self.since), min(each.end, self.until), each.share) for each in quicker]
        if seen and downtime_seconds <= SAME_FAULT_FACTOR * sum(stretch.seconds for stretch in seen):
            return [stretch.span for stretch in seen]
        return [(self.since, self.until)]

    def joined_with(self, other: "_Count") -> "_Count":
        return _Count(
            since=min(self.since, other.since),
            until=max(self.until, other.until),
            requests=self.requests + other.requests,
            failures=self.failures + other.failures,
        )


class RecentCounts(msgspec.Struct):
    """The counts of the last minutes, all parts together."""

    counts: list[_Count] = []

    def add(self, covered: Span, good: int, bad: int) -> None:
        """Add a count. The parts of one scrape cover the same time, and are joined."""
        since, until = covered
        count = _Count(since, until, good + bad, bad)
        if self.counts and (self.counts[-1].since, self.counts[-1].until) == covered:
            count = self.counts.pop().joined_with(count)
        self.counts.append(count)

    def condense(self, outage: "MeasuredFailure | None", now: float) -> None:
        """Forget the counts that no outage can need any more, and join those whose exact times do not matter."""
        old_until = now - KEPT_SECONDS
        # If failures are rare, an open outage may yet be prolonged over many healthy minutes.
        needed_from = min(old_until, outage.unsettled_since) if outage else old_until
        kept: list[_Count] = []
        for count in self.counts:
            if count.until <= needed_from:
                continue
            joined = kept[-1].joined_with(count) if kept else count
            is_healthy_moment = not joined.failures and joined.until - joined.since <= JOINED_SECONDS
            if kept and (is_healthy_moment or joined.until <= old_until):
                kept[-1] = joined
            else:
                kept.append(count)
        self.counts = kept

    def between(self, start: float, end: float, known: KnownTimes = _NOTHING_KNOWN) -> tuple[float, float]:
        """Return the requests and the failures in a time, taking each count to be spread evenly.

        If a failure is ``known`` to lie in a part of a count's time, its failures are taken to be from that part.
        """
        requests = 0.0
        failures = 0.0
        for count in self.counts:
            if count.until <= start or end <= count.since:
                continue
            covered = [(count.since, count.until)]
            requests += count.requests * _fraction_in(covered, start, end)
            failures += count.failures * _fraction_in(count.failing_times(known), start, end)
        return requests, failures


def _fraction_in(spans: Iterable[Span], start: float, end: float) -> float:
    inside = sum(max(0.0, min(until, end) - max(since, start)) for since, until in spans)
    return inside / sum(until - since for since, until in spans)


class MeasuredFailure(msgspec.Struct, kw_only=True):
    """The downtime of a service, or of one part, between its first and its last failing count."""

    since: Timestamp
    until: Timestamp = NEVER
    settled: EndedStretches = msgspec.field(default_factory=EndedStretches)
    settled_until: Timestamp = NEVER
    unsettled: list[Stretch] = []
    idle_share: float = 0.0
    """The share of the latest settled minute. It stands for a following minute without requests."""

    @property
    def stretches(self) -> tuple[Stretch, ...]:
        """Its downtime so far."""
        return (*self.settled.ended, *self.unsettled)

    @property
    def unsettled_since(self) -> float:
        """The time from which its downtime may still change."""
        return max(self.since, self.settled_until)

    def measure(self, counts: RecentCounts, known: KnownTimes, now: float) -> None:
        """Bring the downtime up to ``until``."""
        start = self.unsettled_since
        edges = {start, self.until, *range(int(start) + MINUTE, int(self.until), MINUTE)}
        edges |= known.edges(start, self.until)
        share = self.idle_share
        self.unsettled = []
        for since, until in pairwise(sorted(edges)):
            requests, failures = counts.between(since, until, known)
            if requests:
                share = min(1.0, failures / requests)
            stretch = Stretch(float(since), float(until), share)
            if until > now - SETTLED_SECONDS:
                self.unsettled += [stretch] if share else []
                continue
            if share:
                self.settled.add(stretch)
            self.settled_until = stretch.end
            self.idle_share = share
