"""Add up the scrapes of a service part by part, so that each part needs a reading of its own only rarely (pure)."""

from collections import defaultdict
from collections.abc import Container

from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import OUTCOMES, WIDTH, merge
from fivenines_core.wire.series import PartReadings, Reading, Series
from fivenines_core.wire.traffic import OTHER


class PartSums:
    """The sums of several :class:`PartReadings`. The readings that it gives have this ``series`` and time."""

    def __init__(self, series: Series, at: int) -> None:
        self.series = series
        self.at = at
        self._counts: defaultdict[Outcome, dict[str, int]] = defaultdict(dict)
        self._latency: dict[str, tuple[int, ...]] = {}

    @property
    def parts(self) -> set[str]:
        """The parts that have a count."""
        return set(self._latency).union(*self._counts.values())

    def add(self, parts: PartReadings) -> None:
        """Add one scrape."""
        for outcome, counts in parts.counts.items():
            sums = self._counts[outcome]
            for part, count in counts.items():
                sums[part] = sums.get(part, 0) + count
        for part, buckets in parts.latency.items():
            self._add_latency(part, buckets)

    def _add_latency(self, part: str, buckets: tuple[int, ...]) -> None:
        earlier = self._latency.get(part)
        self._latency[part] = merge(earlier, buckets) if earlier else buckets

    def keep_only(self, kept: Container[str]) -> None:
        """Move the counts of all further parts to ``other``."""
        further = {part for part in self.parts if part not in kept and part != OTHER}
        for counts in self._counts.values():
            for part in further.intersection(counts):
                counts[OTHER] = counts.get(OTHER, 0) + counts.pop(part)
        for part in further.intersection(self._latency):
            self._add_latency(OTHER, self._latency.pop(part))

    def vectors(self) -> dict[str, list[int]]:
        """Return each part's count vector: its outcomes, followed by its latency buckets."""
        vectors: defaultdict[str, list[int]] = defaultdict(lambda: [0] * WIDTH)
        for part, buckets in self._latency.items():
            for column, count in enumerate(buckets, len(OUTCOMES)):
                vectors[part][column] = count
        for outcome, counts in self._counts.items():
            column = OUTCOMES.index(outcome)
            for part, count in counts.items():
                vectors[part][column] = count
        return vectors

    def readings(self) -> list[Reading]:
        """Return a reading for each part."""
        return PartReadings(series=self.series, at=self.at, counts=dict(self._counts), latency=self._latency).readings()
