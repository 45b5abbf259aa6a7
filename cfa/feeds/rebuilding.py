"""Rebuild approximate feed entries from stored counts, for periods that the feed no longer retains (pure).

The counts come from the ledger, which keeps them for each series and five-minute interval.

Failures that were stored with full details keep their own time and details. Results that were only counted (successes,
and customer and server failures without details) are spread evenly over their interval in two-second steps. The rebuilt
feed therefore does not show bursts or host silences within an interval, or exactly when a server began to fail.

The feed usually begins within an interval. The ledger's counts of that interval include those that the feed still has,
so only the rest is rebuilt, and it is spread over the time before the feed begins.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from math import inf
from typing import Any

from msgspec import structs

from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import FailureRow, HealthSpan, IntervalRow
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import FeedEntry, Health, Reading, Series

STEP_SECONDS = 2
_STEPS = INTERVAL_SECONDS // STEP_SECONDS
_STRIDE = 61
"""The difference between the phases of two series. It shares no factor with ``_STEPS``, so all phases get used."""
type _Counts = dict[Outcome, int]


def _make_entry(at: float, host: str, zone: str, source: Source, **fields: Any) -> FeedEntry:
    return FeedEntry(cursor=0, received_at=at, host=host, zone=zone, source=source, **fields)


class RetainedFeed:
    """The oldest entries that the feed still has. What they count is replayed as it is, and must not be rebuilt too."""

    def __init__(self, renames: Renames) -> None:
        self._renames = renames
        self.entries: list[FeedEntry] = []
        self._readings: dict[int, list[Reading]] = defaultdict(list)

    @property
    def begins_at(self) -> float:
        """The time at which the oldest entry was received. An empty feed never begins."""
        return self.entries[0].received_at if self.entries else inf

    def extend(self, entries: Iterable[FeedEntry]) -> None:
        """Add the feed's next entries."""
        for entry in entries:
            self.entries.append(entry)
            # The feed keeps the names that services had at the time, but the ledger reports their current ones.
            for reading in self._renames.entry(entry).expanded().readings:
                self._readings[interval_of(reading.at)].append(reading)

    def readings_in(self, start: int) -> Sequence[Reading]:
        """Return the readings that the ledger counts in the interval at ``start``."""
        return self._readings.get(start, ())


def rebuild_interval(
    start: int,
    rows: Sequence[IntervalRow],
    failures: Sequence[FailureRow],
    spans: Iterable[HealthSpan],
    feed: RetainedFeed,
) -> list[FeedEntry]:
    """Return the entries of the interval at ``start`` that ``feed`` lacks.

    They are in time order, and have cursor 0; see :class:`EntrySequencer`.
    """
    end = min(start + INTERVAL_SECONDS, feed.begins_at)
    counts: dict[Series, _Counts] = defaultdict(dict)
    for row in rows:
        for outcome, count in row.counts.items():
            counts[row.series][outcome] = counts[row.series].get(outcome, 0) + count
    for reading in feed.readings_in(start):
        _subtract(reading, counts)
    entries = [_failure_entry(failure, counts) for failure in failures if failure.received_at < feed.begins_at]
    entries += [_health_entry(span) for span in spans if start <= span.since < end]
    entries += _spread_counts(start, end, counts)
    return sorted(entries, key=lambda entry: entry.received_at)


def _subtract(reading: Reading, counts: dict[Series, _Counts]) -> None:
    """Subtract a reading from its series' ``counts``, which may lack the feed's newest readings."""
    remaining = counts.get(structs.replace(reading.series, software_version=None), {})  # the ledger keeps no versions
    for outcome, count in remaining.items():
        remaining[outcome] = max(0, count - reading.counts.get(outcome, 0))


def _failure_entry(row: FailureRow, counts: dict[Series, _Counts]) -> FeedEntry:
    """Return the entry for a detailed failure, and subtract that failure from its series' ``counts``."""
    observation = row.observation
    series = _series_of(row, counts)
    remaining = counts.get(series, {})
    if remaining.get(observation.outcome, 0) > 0:
        remaining[observation.outcome] -= 1
    reading = Reading(series=series, at=int(observation.at), counts={observation.outcome: 1}, failures=(observation,))
    return _make_entry(max(row.received_at, observation.at), row.host, row.zone, row.source, readings=(reading,))


def _series_of(row: FailureRow, counts: dict[Series, _Counts]) -> Series:
    """Return the counted series that best matches a failure, or else one built from the failure's own fields."""
    observation = row.observation
    wanted = (row.host, row.source, observation.operation, observation.resource)
    matches = [
        series
        for series, remaining in counts.items()
        if (series.host, series.source, series.operation, series.resource) == wanted
        and remaining.get(observation.outcome, 0) > 0
    ]
    details = (observation.check, observation.connection, observation.partition, observation.address)

    def details_in_common(series: Series) -> int:
        of_series = (series.check, series.connection, series.partition, series.address)
        return sum(own == other for own, other in zip(of_series, details, strict=True))

    if matches:
        return max(matches, key=details_in_common)
    return Series(
        source=row.source, host=row.host, zone=row.zone, operation=observation.operation, resource=observation.resource,
        check=observation.check, connection=observation.connection, partition=observation.partition,
        address=observation.address, address_zone=observation.address_zone,
        node=observation.node, node_zone=observation.node_zone,
    )  # fmt: skip


def _health_entry(span: HealthSpan) -> FeedEntry:
    health = Health(host=span.host, zone=span.zone, at=span.since, untrusted=span.untrusted, reasons=span.reasons)
    return _make_entry(span.since, span.host, span.zone, Source.CANARY, health=(health,))


def _spread_counts(start: int, end: float, counts: dict[Series, _Counts]) -> list[FeedEntry]:
    """Spread the counts evenly from ``start`` to ``end``, as one entry per step and host."""
    steps = max(1, int((end - start) // STEP_SECONDS))
    entries = []
    hosts: dict[tuple[str, str, Source], list[tuple[Series, _Counts, int]]] = defaultdict(list)
    for number, (series, remaining) in enumerate(counts.items()):
        # Without a phase, all series with low counts would report in the same steps.
        phase = (number * _STRIDE % _STEPS) * steps // _STEPS
        hosts[series.host, series.zone, series.source].append((series, remaining, phase))
    for step in range(steps):
        at = start + step * STEP_SECONDS
        for (host, zone, source), host_series in hosts.items():
            readings = tuple(
                Reading(series=series, at=at, counts=step_counts)
                for series, remaining, phase in host_series
                if (step_counts := _counts_for_step(remaining, step, steps, phase))
            )
            if readings:
                entries.append(_make_entry(at + 1.0, host, zone, source, readings=readings))
    return entries


def _counts_for_step(counts: _Counts, step: int, steps: int, phase: int) -> _Counts:
    """Return one step's portion of the counts, rounded so that the portions of all steps add up exactly.

    Three results in 150 steps fall into every 50th step. A ``phase`` above 0 moves them to earlier steps.
    """
    portions = {}
    for outcome, count in counts.items():
        before_step = (count * step + phase) // steps
        after_step = (count * (step + 1) + phase) // steps
        if after_step != before_step:
            portions[outcome] = after_step - before_step
    return portions


class EntrySequencer:
    """Assigns increasing cursors and non-decreasing times to entries from any source, as a feed guarantees."""

    def __init__(self) -> None:
        self._cursor = 0
        self._at = 0.0

    def next(self, entry: FeedEntry) -> FeedEntry:
        """Return the entry with the next cursor."""
        self._cursor += 1
        self._at = max(self._at, entry.received_at)
        return structs.replace(entry, cursor=self._cursor, received_at=self._at)
