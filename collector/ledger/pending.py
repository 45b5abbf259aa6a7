"""Accepted results that are not in the ledger's file yet, summed up so that one commit stores them cheaply (pure).

Counts are held in two forms. A *count vector* has one series' count of each outcome, followed by its latency buckets.
A service's scrapes may have thousands of parts, so they are kept as ``PartSums``, which need no series for each part.
To *settle* such sums is to turn them into vectors.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import NamedTuple

import msgspec
from msgspec import structs

from collector.ingest.sequence import Ranges
from collector.ingest.submission import Bookmark, LastPoint
from collector.ingest.uplink import NO_UPLINK
from collector.ledger.health_spans import HealthSpanRow
from collector.ledger.part_sums import PartSums
from collector.ledger.slot_sums import SlotSums, seconds_to_spread
from fivenines_core.model.late_counts import GAP_SECONDS, by_interval
from fivenines_core.model.resources import is_untrusted
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome
from fivenines_core.wire.counts import OUTCOMES, WIDTH
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import CutOff, FeedEntry, PartReadings, Reading, Series, Unobserved

FEED_BYTES_MAX = 16 * 1024 * 1024
FAILURE_BYTES_MAX = 16 * 1024 * 1024
ROWS_MAX = 200_000
MEMORY_FULL = "collector_full"
"""The reason for counts that were dropped from memory while the ledger could not be written."""

_COLUMN = {outcome: index for index, outcome in enumerate(OUTCOMES)}
_ROW_OVERHEAD_BYTES = 200


class FeedRow(NamedTuple):
    """A feed entry; ``body`` is its compressed JSON."""

    cursor: int
    received_at: float
    body: bytes


class FailureRow(NamedTuple):
    """A failed attempt; ``observation`` is its JSON."""

    at: float
    host: str
    zone: str
    source: str
    received_at: float
    untrusted: bool
    observation: bytes


class UnobservedKey(NamedTuple):
    """The interval and the dimensions by which probes without a usable result are counted."""

    start: int
    host: str
    zone: str
    check: str
    connection: str
    operation: str
    reason: str


class SpanKey(NamedTuple):
    """A span of a host's health without its end, which grows."""

    host: str
    zone: str
    since: float
    untrusted: bool
    reasons: tuple[str, ...]


class Record(msgspec.Struct, frozen=True, array_like=True):
    """One accepted submission, as the journal stores it.

    ``body`` is its compressed feed entry, and the other fields hold what that entry lacks.

    A batch has a ``boot``, which is its sender's process run, and ``seen`` has the numbers of all batches received from
    that run. A scrape has neither. ``span`` is the period of health that the host's report has begun or extended.
    ``points`` are the last data points of a client's metrics. If the entry announces a cut-off, ``retracted`` are the
    stored failures that it has caused.
    """

    cursor: int
    at: float
    body: bytes
    untrusted: bool = False
    boot: str | None = None
    seen: Ranges = ()
    span: HealthSpanRow | None = None
    unobserved: tuple[Unobserved, ...] = ()
    points: tuple[LastPoint, ...] = ()
    retracted: tuple[Reading, ...] = ()
    bookmarks: tuple[Bookmark, ...] = ()


type Admitted = tuple[Record, FeedEntry]


@dataclass(frozen=True, slots=True)
class FeedTail:
    """All feed entries after the cursor ``after``. ``rows`` only grows, so any thread may read it."""

    after: int
    rows: list[FeedRow] = field(default_factory=list)

    def select(self, after: int, limit: int) -> list[FeedRow]:
        """Return up to ``limit`` entries after a cursor."""
        first = bisect_right(self.rows, after, key=attrgetter("cursor"))
        return self.rows[first : first + limit]


class Pending:
    """Rows for each table of the ledger. ``after`` is the cursor of the feed entry that precedes them."""

    def __init__(self, after: int, admitted: Iterable[Admitted] = ()) -> None:
        self.feed = FeedTail(after)
        self.feed_bytes = 0
        self.first_at: float | None = None
        self.vectors: dict[Series, dict[tuple[int, bool], list[int]]] = {}
        """The count vectors by series, and then by the interval's start and whether the host was untrusted."""
        self.part_sums: dict[tuple[Series, int], PartSums] = {}
        """The counts of services' parts that are not in ``vectors``, by series and interval. They are cheaper to store."""
        self.slots = SlotSums()
        self.unobserved: Counter[UnobservedKey] = Counter()
        self.senders: dict[tuple[str, str], tuple[Ranges, float]] = {}
        """By host and boot, the numbers of the received batches and the time of the latest."""
        self.spans: dict[SpanKey, float] = {}
        """The end of each span of health."""
        self.failures: list[FailureRow] = []
        self.points: dict[bytes, LastPoint] = {}
        self.bookmarks: dict[tuple[str, str], Bookmark] = {}
        self.cut_offs: list[CutOff] = []
        self._failure_bytes = self._count_rows = 0
        for record, entry in admitted:
            self.add(record, entry)

    def __bool__(self) -> bool:
        return bool(self.feed.rows or self.unobserved)

    def counts(self) -> dict[Series, dict[tuple[int, bool], list[int]]]:
        """Return all count vectors by series, then by interval and whether the host was untrusted."""
        for series, start in list(self.part_sums):
            self._settle_parts(series, start)
        return self.vectors

    def add(self, record: Record, entry: FeedEntry) -> None:
        """Add one submission."""
        if self.first_at is None:
            self.first_at = record.at
        for reading in entry.readings:
            untrusted = is_untrusted(reading.series, host_is_untrusted=record.untrusted)
            for portion in by_interval(reading):
                self._add_counts(portion, untrusted)
            if reading.failures and record.boot is not None:  # only a batch's failures are stored one by one
                self._add_failures(reading, record.at, untrusted)
        for parts in entry.by_part:
            self._add_parts(parts)
        self.slots.add(entry, host_is_untrusted=record.untrusted)
        self.add_unobserved(entry.host, entry.zone, (*entry.unobserved, *record.unobserved))
        if record.boot is not None:
            self.senders[entry.host, record.boot] = (record.seen, record.at)
        if (span := record.span) is not None:
            key = SpanKey(entry.host, entry.zone, span.since, span.untrusted, span.reasons)
            self.spans[key] = max(span.until, self.spans.get(key, span.until))
        for point in record.points:
            if point.stream not in self.points or point.at_ns > self.points[point.stream].at_ns:
                self.points[point.stream] = point
        for bookmark in record.bookmarks:
            self.bookmarks[bookmark.owner, bookmark.name] = bookmark
        if entry.cut_off is not None:
            self._retract(entry.cut_off, record.retracted)
        self.feed_bytes += len(record.body) + _ROW_OVERHEAD_BYTES
        self.feed.rows.append(FeedRow(entry.cursor, entry.received_at, record.body))

    def add_unobserved(self, host: str, zone: str, rows: Iterable[Unobserved]) -> None:
        """Add probes without a usable result."""
        for row in rows:
            key = UnobservedKey(interval_of(row.at), host, zone, row.check, row.connection, row.operation, row.reason)
            self.unobserved[key] += row.count

    def _retract(self, cut_off: CutOff, readings: Iterable[Reading]) -> None:
        """Turn failures into unobserved probes. They are subtracted like late data, so a sealed interval is reopened."""
        self.cut_offs.append(cut_off)
        for reading in readings:
            series, counts = reading.series, reading.counts
            negated = {outcome: -count for outcome, count in counts.items()}
            self._add_counts(replace(reading, counts=negated), untrusted=False)
            if series.level is Level.ATTEMPT:
                cell = (series.check or "", series.connection or Connection.FRESH, series.operation)
                key = UnobservedKey(interval_of(reading.at), series.host, series.zone, *cell, NO_UPLINK)
                self.unobserved[key] += sum(counts.values())

    def _add_parts(self, parts: PartReadings) -> None:
        series = structs.replace(parts.series, software_version=None)  # the ledger does not store the version
        follows_missed_scrapes = parts.covered_seconds > GAP_SECONDS
        if follows_missed_scrapes:
            late = replace(parts, series=series, covered_seconds=seconds_to_spread(parts))
            self._add_late_parts(late.readings())
            return
        start = interval_of(parts.at)
        self.part_sums.setdefault((series, start), PartSums(series, start)).add(parts)

    def _add_late_parts(self, readings: list[Reading]) -> None:
        """Spread counts that follow missed scrapes over the intervals that they cover."""
        for reading in readings:
            for portion in by_interval(reading):
                self._add_counts(portion, untrusted=False)

    def _settle_parts(self, series: Series, start: int) -> None:
        """Move the summed counts of a series' parts (tenants or routes) into ``vectors``."""
        for reading in self.part_sums.pop((series, start)).readings():
            self._add_counts(reading, untrusted=False)

    def _add_counts(self, reading: Reading, untrusted: bool) -> None:
        rows = self.vectors.setdefault(reading.series, {})
        key = (interval_of(reading.at), untrusted)
        vector = rows.get(key)
        if vector is None:
            vector = rows[key] = [0] * WIDTH
            self._count_rows += 1
        for outcome, count in reading.counts.items():
            vector[_COLUMN[outcome]] += count
        for column, count in enumerate(reading.latency, len(OUTCOMES)):
            if count:
                vector[column] += count

    def _add_failures(self, reading: Reading, at: float, untrusted: bool) -> None:
        series = reading.series
        for failure in reading.failures:
            if failure.outcome is not Outcome.SUCCESS:  # a success is listed only if it carries a warning
                body = codec.encode(failure)
                row = FailureRow(failure.at, series.host, series.zone, series.source, at, untrusted, body)
                self.failures.append(row)
                self._failure_bytes += len(body) + _ROW_OVERHEAD_BYTES

    def enforce_limits(self) -> None:
        """Bound the memory that is used while nothing can be committed.

        The feed, the failures and the counts each have a limit. Beyond it, the older half of the feed or of the counts
        is dropped, or the details of every second failure.
        """
        while self.feed_bytes > FEED_BYTES_MAX and len(self.feed.rows) > 1:
            half = len(self.feed.rows) // 2
            self.feed = FeedTail(self.feed.rows[half - 1].cursor, self.feed.rows[half:])
            self.feed_bytes = sum(len(body) + _ROW_OVERHEAD_BYTES for _, _, body in self.feed.rows)
        if self._failure_bytes > FAILURE_BYTES_MAX:
            self.failures = self.failures[::2]
            self._failure_bytes = sum(len(row.observation) + _ROW_OVERHEAD_BYTES for row in self.failures)
        self._settle_earlier_parts()
        if self._count_rows + len(self.unobserved) > ROWS_MAX:
            self._drop_older_counts()

    def _settle_earlier_parts(self) -> None:
        """Keep only each series' latest sums in ``part_sums``, so that the others count towards the limit on rows."""
        latest_starts = dict(self.part_sums.keys())  # the keys are pairs of series and start, and the last one wins
        for series, start in list(self.part_sums):
            if start != latest_starts[series]:
                self._settle_parts(series, start)

    def _drop_older_counts(self) -> None:
        """Replace the rows of the older half of the intervals by one count of unobserved probes for each host."""
        starts = sorted(
            {start for rows in self.vectors.values() for start, _ in rows} | {key.start for key in self.unobserved}
        )
        last_dropped = starts[len(starts) // 2]
        dropped: Counter[tuple[str, str]] = Counter()
        for key in [key for key in self.unobserved if key.start <= last_dropped]:
            dropped[key.host, key.zone] += self.unobserved.pop(key)
        for series, rows in self.vectors.items():
            for old in [(start, untrusted) for start, untrusted in rows if start <= last_dropped]:
                attempts = sum(rows.pop(old)[: len(OUTCOMES)])
                dropped[series.host, series.zone] += attempts if series.level is Level.ATTEMPT else 0
                self._count_rows -= 1
        for place in [(start, source) for start, source in self.slots.sheets if start <= last_dropped]:
            del self.slots.sheets[place]
        self.vectors = {series: rows for series, rows in self.vectors.items() if rows}
        for (host, zone), count in (+dropped).items():  # the plus keeps only positive counts
            # The sum belongs to no single check, so its ``check`` is empty and the next two are mere placeholders.
            key = UnobservedKey(starts[0], host, zone, "", Connection.FRESH, OperationClass.CHECK, MEMORY_FULL)
            self.unobserved[key] = count


def has_failure(entry: FeedEntry) -> bool:
    """Return whether the entry's ``readings`` count anything but successes, or it retracts failures."""
    outcomes = (outcome for reading in entry.readings for outcome, count in reading.counts.items() if count)
    return entry.cut_off is not None or any(outcome is not Outcome.SUCCESS for outcome in outcomes)


def has_failing_part(entry: FeedEntry) -> bool:
    """Return whether the entry's ``by_part`` counts anything but successes."""
    return any(outcome is not Outcome.SUCCESS for parts in entry.by_part for outcome in parts.counts)
