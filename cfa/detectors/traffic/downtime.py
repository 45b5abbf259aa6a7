"""Turn one source's counts into downtime: the failed share of the service's requests, minute by minute (pure).

Counts arrive late, so the latest minutes of an outage are computed again at each tick.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

import msgspec

from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.statistics.spans import Span, Stretch, clip
from fivenines_core.wire.marks import NEVER, Timestamp

MINUTE = 60
SETTLED_SECONDS = 240.0
"""No further count is expected for a minute that is this old."""
KEPT_SECONDS = SETTLED_SECONDS + 2 * MINUTE


class _Count(NamedTuple):
    since: Timestamp
    until: Timestamp
    requests: int
    failures: int


class RecentCounts(msgspec.Struct):
    """The counts of the last minutes, all parts together."""

    counts: list[_Count] = []

    def add(self, covered: Span, good: int, bad: int) -> None:
        """Add a count. The parts of one scrape cover the same time, and are joined."""
        since, until = covered
        count = _Count(since, until, good + bad, bad)
        if self.counts and (self.counts[-1].since, self.counts[-1].until) == covered:
            previous = self.counts.pop()
            count = _Count(since, until, previous.requests + count.requests, previous.failures + bad)
        self.counts.append(count)

    def forget_old(self, now: float) -> None:
        """Forget the counts that no outage can need any more."""
        self.counts = [count for count in self.counts if count.until > now - KEPT_SECONDS]

    def between(self, start: float, end: float, totally_down: Sequence[Span] = ()) -> tuple[float, float]:
        """Return the requests and the failures in a time, taking each count to be spread evenly.

        If all checks were ``totally_down`` in a part of a count's time, its failures are taken to be from that part.
        """
        requests = 0.0
        failures = 0.0
        for count in self.counts:
            if count.until <= start or end <= count.since:
                continue
            covered = [(count.since, count.until)]
            failing = clip(totally_down, count.since, count.until) or covered
            requests += count.requests * _fraction_in(covered, start, end)
            failures += count.failures * _fraction_in(failing, start, end)
        return requests, failures


def _fraction_in(spans: Iterable[Span], start: float, end: float) -> float:
    inside = sum(max(0.0, min(until, end) - max(since, start)) for since, until in spans)
    return inside / sum(until - since for since, until in spans)


class TrafficOutage(msgspec.Struct, kw_only=True):
    """The time in which any part failed by one source's counts."""

    id: str
    service: str
    """The name under which it is on record, which a rename leaves as it is."""
    since: Timestamp
    until: Timestamp = NEVER
    is_lone_client: bool = False
    is_reported: bool = False
    """True once it has deserved a page or a ticket, or was part of an alert. Only then is it put on record."""
    incident: str | None = None
    settled: DowntimeMeter = msgspec.field(default_factory=DowntimeMeter)
    settled_until: Timestamp = NEVER
    unsettled: list[Stretch] = []
    idle_share: float = 0.0
    """The share of the latest settled minute. It stands for a following minute without requests."""

    @property
    def stretches(self) -> tuple[Stretch, ...]:
        """Its downtime so far."""
        if self.is_lone_client:
            return (Stretch(self.since, self.until, share=0.0),)
        return (*self.settled.ended, *self.unsettled)

    def measure(self, counts: RecentCounts, totally_down: Sequence[Span], now: float) -> None:
        """Bring the downtime up to ``until``."""
        start = max(self.since, self.settled_until)
        edges = {start, self.until, *range(int(start) + MINUTE, int(self.until), MINUTE)}
        edges.update(at for span in clip(totally_down, start, self.until) for at in span)
        share = self.idle_share
        self.unsettled = []
        for since, until in pairwise(sorted(edges)):
            requests, failures = counts.between(since, until, totally_down)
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
