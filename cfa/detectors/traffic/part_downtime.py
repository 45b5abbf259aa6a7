"""Measure the downtime of each part that an outage names, in the same way as that of the service (pure).

A part is *named* once the test has found its own failure. It is charged the failed share of its own requests, from its
first to its last failing count, however few they are.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise

import msgspec

from cfa.detectors.traffic.count_table import CountTable
from cfa.detectors.traffic.failure import Failure
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.subjects import Subjects
from cfa.statistics.spans import Span, Stretch
from cfa.uptime.counted_downtime import KnownTimes, MeasuredFailure, RecentCounts
from fivenines_core.wire.marks import Timestamp

MAX_NAMED_PARTS = 256
MAX_STRETCHES = 32
"""An outage is stored again at each tick, so its parts and the stretches of each are limited."""


class _PartMeter(MeasuredFailure, kw_only=True):
    """The downtime of one open failure of a part."""

    found_at: Timestamp

    def follow(self, failure: Failure, table: CountTable, known: KnownTimes, now: float) -> None:
        counts = RecentCounts()
        for count in table.tallies(self.unsettled_since):
            counts.add((count.since, count.until), count.good, count.bad)
        _, failed_until = failure.counted.last_failing
        self.until = max(self.unsettled_since, failed_until)
        self.measure(counts, known, now)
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
        subjects: Subjects,
        totally_down: Sequence[Span],
        by_quicker_source: Mapping[str, Sequence[Stretch]],
        now: float,
    ) -> None:
        """Take in a tick."""
        table = subjects.history.table()
        failures = dict(subjects.failures)
        if whole := failures.get(WHOLE):
            failures |= dict.fromkeys(sorted(whole.parts & subjects.history.columns.keys()), whole)
        for part, meter in list(self.meters.items()):
            is_over = part not in failures or failures[part].found_at != meter.found_at
            if is_over:
                self.ended[part] = _condensed([*self.ended[part], *meter.stretches])
                del self.meters[part]
        for part, failure in failures.items():
            has_room = part in self.ended or len(self.ended) < MAX_NAMED_PARTS
            if part != WHOLE and has_room:
                known = KnownTimes(totally_down, by_quicker_source.get(part, ()))
                self._meter(part, failure).follow(failure, table.select(subjects.history.columns[part]), known, now)

    def _meter(self, part: str, failure: Failure) -> _PartMeter:
        if part not in self.meters:
            earlier = self.ended.setdefault(part, [])
            charged_until = earlier[-1].end if earlier else self.since
            failed_from, _ = failure.counted.first_failing
            # What failed before the oldest tick that is still kept is left to the scattered failures.
            since = max(charged_until, failed_from)
            self.meters[part] = _PartMeter(found_at=failure.found_at, since=since)
        return self.meters[part]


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
