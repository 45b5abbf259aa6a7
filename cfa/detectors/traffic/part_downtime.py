"""Measure the downtime of each part that an outage names, in the same way as that of the service (pure).

A part is *named* once the test has found its own failure. It is charged the failed share of its own requests, from its
first to its last failing count, however few they are.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

import msgspec

from cfa.detectors.traffic.failure import PartFailure
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.tally import Tally
from cfa.statistics.spans import Span, Stretch
from cfa.uptime.counted_downtime import KnownTimes, MeasuredFailure, RecentCounts
from fivenines_core.wire.marks import Timestamp

MAX_NAMED_PARTS = 1_000
MAX_STRETCHES = 32
"""An outage is stored again at each tick, so its parts and the stretches of each are limited."""


class _PartMeter(MeasuredFailure, kw_only=True):
    """The downtime of one open failure of a part."""

    found_at: Timestamp
    counts: RecentCounts = msgspec.field(default_factory=RecentCounts)
    requests: int = 0
    """The failure's requests that have been added to ``counts``."""

    def follow(self, failure: PartFailure, known: KnownTimes, now: float) -> None:
        for tick in _ticks_after(failure, self.requests):
            for covered, good, bad in _split_at_failures(tick):
                self.counts.add(covered, good, bad)
        self.requests = failure.counted.requests
        _, failed_until = failure.counted.last_failing
        self.until = max(self.unsettled_since, failed_until)
        self.measure(_with_healthy_edges(self.counts, failure), known, now)
        self.counts.condense(self, now)
        self.settled.ended = _condensed(self.settled.ended)


class NamedParts(msgspec.Struct):
    """The parts that one outage of one source has named."""

    outage: str
    since: Timestamp
    """The id and the start of that outage."""
    meters: dict[str, _PartMeter] = {}
    ended: dict[str, list[Stretch]] = {}
    """The downtime of each named part in the failures that are over."""

    def stretches(self) -> dict[str, tuple[Stretch, ...]]:
        """Return the downtime of each part so far."""
        by_part = {part: tuple(stretches) for part, stretches in self.ended.items()}
        for part, meter in self.meters.items():
            by_part[part] += meter.stretches
        return {part: stretches for part, stretches in by_part.items() if stretches}

    def follow(
        self,
        failures: Mapping[str, PartFailure],
        totally_down: Sequence[Span],
        by_quicker_source: Mapping[str, Sequence[Stretch]],
        now: float,
    ) -> None:
        """Take in a tick. ``failures`` are the source's open ones, by part."""
        for part, meter in list(self.meters.items()):
            is_over = part not in failures or failures[part].found_at != meter.found_at
            if is_over:
                self.ended[part] = _condensed([*self.ended[part], *meter.stretches])
                del self.meters[part]
        for part, failure in failures.items():
            has_room = part in self.ended or len(self.ended) < MAX_NAMED_PARTS
            if part != WHOLE and has_room:
                known = KnownTimes(totally_down, by_quicker_source.get(part, ()))
                self._meter(part, failure).follow(failure, known, now)

    def _meter(self, part: str, failure: PartFailure) -> _PartMeter:
        if part not in self.meters:
            earlier = self.ended.setdefault(part, [])
            charged_until = earlier[-1].end if earlier else self.since
            failed_from, _ = failure.counted.first_failing
            # What failed before the oldest tick that is still kept is left to the scattered failures.
            since = max(charged_until, failed_from, failure.recent[0].since)
            self.meters[part] = _PartMeter(found_at=failure.found_at, since=since)
        return self.meters[part]


def _ticks_after(failure: PartFailure, known_requests: int) -> list[Tally]:
    """Return the ticks that a failure has gained since it had so many requests."""
    missing = failure.counted.requests - known_requests
    first = len(failure.recent)
    while missing > 0 and first > 0:
        first -= 1
        missing -= failure.recent[first].requests
    return failure.recent[first:]


def _with_healthy_edges(counts: RecentCounts, failure: PartFailure) -> RecentCounts:
    """Add the good requests that the ticks before and after a failure have counted within its time.

    If replicas are sampled in turn, their counts overlap. On average, half the requests of such an overlap are in the
    healthy tick. Without them, a failure that is sampled once a minute would be charged 20 s too much.
    """
    overlaps = [(failure.counted.since, failure.worked_at)]
    if failure.quiet.requests:
        overlaps.append((failure.quiet.since, failure.counted.until))
    complete = RecentCounts(list(counts.counts))
    for since, until in overlaps:
        good = round(failure.usual_per_second * (until - since) / 2)
        if good > 0:
            complete.add((since, until), good, 0)
    return complete


def _split_at_failures(tick: Tally) -> Iterator[tuple[Span, int, int]]:
    """Yield the time, the good and the bad requests before, during and after a tick's failing counts."""
    if not tick.bad:
        yield (tick.since, tick.until), tick.good, 0
        return
    failed_from, _ = tick.first_failing
    _, failed_until = tick.last_failing
    good_before = min(tick.good, round(tick.per_second * (failed_from - tick.since)))
    good_after = min(tick.good - good_before, round(tick.per_second * (tick.until - failed_until)))
    if good_before:
        yield (tick.since, failed_from), good_before, 0
    yield (failed_from, failed_until), tick.good - good_before - good_after, tick.bad
    if good_after:
        yield (failed_until, tick.until), good_after, 0


def _condensed(stretches: Sequence[Stretch]) -> list[Stretch]:
    """Join the most similar neighbours until ``MAX_STRETCHES`` are left. The downtime stays the same."""
    kept = list(stretches)
    while len(kept) > MAX_STRETCHES:
        costs = [_moved_seconds(first, second) for first, second in pairwise(kept)]
        index = costs.index(min(costs))
        kept[index : index + 2] = [_joined(kept[index], kept[index + 1])]
    return kept


def _joined(first: Stretch, second: Stretch) -> Stretch:
    return Stretch(first.start, second.end, (first.seconds + second.seconds) / (second.end - first.start))


def _moved_seconds(first: Stretch, second: Stretch) -> float:
    """Return the downtime that joining two stretches would date wrongly."""
    share = _joined(first, second).share
    return sum(max(0.0, each.share - share) * (each.end - each.start) for each in (first, second))
