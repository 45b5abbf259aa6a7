"""Add up the counts of services' requests in slots of ten seconds, and select those that are worth keeping (pure).

A *source* is a service as its servers or its clients count it, on all hosts. Its *sheet* for an interval has a row for
each part, and one for the whole service. The columns (:mod:`fivenines_core.wire.slots`) hold thousandths of a request:

* The good and the failed requests in each of the interval's slots. A sample is spread evenly over the time it covers.
* The *booked* requests, which the five-minute counts have in this interval. They can differ from the sum of the slots,
  because a sample is booked in the interval in which it ends, while its first slots may lie in the one before.
* The failures from *late* samples, which cover more than ``GAP_SECONDS``, so that their times are only an estimate.

A row is *worth keeping* if it has a minute in which at least ``kept_share`` of the requests failed, or books the
failures of such a minute in the interval before. For any other row, the five-minute counts give the same figure.
"""

import contextlib
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping
from itertools import compress
from typing import NamedTuple

import numpy as np

from fivenines_core.model.late_counts import GAP_SECONDS, portions
from fivenines_core.model.resources import counted_name, owner_of, service_of, trusted_readings, without_owner
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import BAD, Level, OperationClass, Outcome, Source
from fivenines_core.wire.interval import BAD_MINUTE_SHARE, INTERVAL_SECONDS, interval_of
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import FeedEntry, PartReadings, Reading, Series
from fivenines_core.wire.slots import (
    BOOKED_FAILED,
    BOOKED_GOOD,
    FAILED_SLOTS,
    GOOD_SLOTS,
    LATE_FAILED,
    ONE_REQUEST,
    SLOT_COLUMNS,
    SLOT_SECONDS,
    are_worth_keeping,
)
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import UNSPLIT

LATE_ROWS_MAX = 60_000
"""One late count is spread over at most so many rows: a day for 200 parts, or half an hour for 10,000."""
WHOLE_SERVICE = ""
"""The name of the service's own row among those of its parts."""
_FAILURES = {Source.SERVER: frozenset({Outcome.SERVER_FAULT, Outcome.WRONG_ANSWER}), Source.CUSTOMER: BAD}


class SlotSeries(NamedTuple):
    """The dimensions that the rows of a service and of its parts share."""

    service: str
    source: Source
    level: Level
    operation: OperationClass

    def key_of(self, part: str) -> TotalKey:
        """Return the key of a part's rows in totals."""
        resource = str(Part(self.service, part))
        return TotalKey(source=self.source, level=self.level, operation=self.operation, resource=resource)


class Sheet:
    """The slots of one source in one interval. ``rows`` has each part's index in ``counts``."""

    def __init__(self) -> None:
        self.rows: dict[str, int] = {WHOLE_SERVICE: 0}
        self._counts = np.zeros((len(SLOT_COLUMNS), 1), np.int64)

    @property
    def counts(self) -> Ints:
        """The counts, indexed by ``[column, row]``."""
        return self._counts[:, : len(self.rows)]

    def find_rows(self, parts: Collection[str]) -> Ints:
        """Return the row of each part, and add those that are missing."""
        with contextlib.suppress(KeyError):  # usually none is missing, and this way takes half the time
            return np.fromiter(map(self.rows.__getitem__, parts), np.int64, len(parts))
        rows = np.array([self.rows.setdefault(part, len(self.rows)) for part in parts], np.int64)
        room = self._counts.shape[1]
        if len(self.rows) > room:
            larger = np.zeros((len(SLOT_COLUMNS), max(len(self.rows), 2 * room)), np.int64)
            larger[:, :room] = self._counts
            self._counts = larger
        return rows

    def add(self, parts: Collection[str], counts: Ints) -> None:
        """Add a row of counts for each of these parts."""
        rows = self.find_rows(parts)
        self.counts[:, rows] += counts

    def add_sample(self, parts: Collection[str], columns: Mapping[int, Ints]) -> None:
        """Add some columns to the rows of these parts, and their sums to the service's own row."""
        rows = self.find_rows(parts)
        for number, counts in columns.items():
            column = self._counts[number]
            column[rows] += counts
            column[self.rows[WHOLE_SERVICE]] += counts.sum()

    def worth_keeping(self, kept_share: float) -> Sheet | None:
        """Return the service's own row and the parts that are worth keeping, or None if no row is."""
        is_kept = are_worth_keeping(self.counts, kept_share)
        if UNSPLIT in self.rows:  # the only part of a service without parts, whose own row says the same
            is_kept[self.rows[UNSPLIT]] = False
        if not is_kept.any():
            return None
        is_kept[self.rows[WHOLE_SERVICE]] = True
        kept = Sheet()
        kept.add(list(compress(self.rows, is_kept)), self.counts[:, is_kept])
        return kept


type Sheets = dict[tuple[int, SlotSeries], Sheet]
"""Sheets by the start of their interval and their source."""


class SlotSums:
    """The slots of all that was added. Counts that are not about a service's real requests are ignored."""

    def __init__(self) -> None:
        self.sheets: Sheets = defaultdict(Sheet)

    def add(self, entry: FeedEntry, *, host_is_untrusted: bool = False) -> None:
        """Add all counts of a feed entry."""
        self.add_readings(trusted_readings(entry.readings, host_is_untrusted=host_is_untrusted))
        for parts in entry.by_part:
            self.add_parts(parts)

    def add_readings(self, readings: Iterable[Reading]) -> None:
        """Add readings of single parts. Those that cover the same time are spread together, which is faster."""
        samples: defaultdict[tuple[SlotSeries, Outcome, int, int], Counter[str]] = defaultdict(Counter)
        for reading in readings:
            series = reading.series
            if is_traffic(series) and service_of(series.resource, series.operation):
                part = without_owner(counted_name(series)) or UNSPLIT
                for outcome, count in reading.counts.items():
                    samples[_source_of(series), outcome, reading.at, reading.covered_seconds][part] += count
        for (source, outcome, at, seconds), by_part in samples.items():
            self._spread(source, outcome, at, seconds, by_part)

    def add_parts(self, parts: PartReadings) -> None:
        """Add one scrape of a service."""
        if is_traffic(parts.series):
            seconds = seconds_to_spread(parts)
            for outcome, by_part in parts.counts.items():
                self._spread(_source_of(parts.series), outcome, parts.at, seconds, by_part)

    def add_totals(self, totals: Totals) -> None:
        """Add rows of slots as they are, so a service's own rows must be among them. No row may occur twice."""
        # ``totals.keys`` has the distinct combinations of dimensions, and ``totals.key`` each row's index among them.
        sources = [_source_of(key) for key in totals.keys]
        parts = [without_owner(key.resource or "") for key in totals.keys]
        rows_by_sheet: defaultdict[tuple[int, SlotSeries], dict[str, int]] = defaultdict(dict)
        for row, (start, key) in enumerate(zip(totals.start.tolist(), totals.key.tolist(), strict=True)):
            rows_by_sheet[start, sources[key]][parts[key]] = row
        for place, rows in rows_by_sheet.items():
            self.sheets[place].add(rows, totals.counts[:, list(rows.values())])

    def _spread(self, source: SlotSeries, outcome: Outcome, at: int, seconds: int, by_part: Mapping[str, int]) -> None:
        """Add the counts of one sample, which covers the ``seconds`` up to and including ``at``."""
        is_failure = outcome in _FAILURES[source.source]
        if not is_failure and outcome is not Outcome.SUCCESS:
            return
        requests = np.fromiter(by_part.values(), np.int64, len(by_part))
        for start, columns in _divide(requests, at + 1 - seconds, at + 1, are_failures=is_failure).items():
            self.sheets[start, source].add_sample(by_part, columns)

    def worth_keeping(self, kept_share: float) -> Sheets:
        """Return the rows that are worth keeping."""
        return {place: kept for place, sheet in self.sheets.items() if (kept := sheet.worth_keeping(kept_share))}

    def totals(self, kept_share: float = BAD_MINUTE_SHARE) -> Totals:
        """Return the rows that are worth keeping, as the ledger answers. ``totals_of(sums.sheets)`` gives all rows."""
        return totals_of(self.worth_keeping(kept_share))


def _divide(requests: Ints, since: int, until: int, *, are_failures: bool) -> dict[int, dict[int, Ints]]:
    """Spread each part's requests evenly over a time. Return them by the interval's start, and then by column.

    For example, 3 requests from second 295 to second 310 give 1,000 thousandths to the last slot of the first interval,
    and 2,000 to the first slot of the next. All 3,000 are booked in the latter.
    """
    slot_columns, booked_column = (FAILED_SLOTS, BOOKED_FAILED) if are_failures else (GOOD_SLOTS, BOOKED_GOOD)
    seconds = until - since
    thousandths = requests * ONE_REQUEST
    by_start: defaultdict[int, dict[int, Ints]] = defaultdict(dict)
    remaining = thousandths
    for slot in range(since - since % SLOT_SECONDS, until, SLOT_SECONDS):
        # The last slot takes all that remains, so rounding loses nothing.
        counts = remaining
        if (elapsed := slot + SLOT_SECONDS - since) < seconds:
            remaining = thousandths - thousandths * elapsed // seconds
            counts = counts - remaining
        start = interval_of(slot)
        by_start[start][slot_columns.start + (slot - start) // SLOT_SECONDS] = counts
    if seconds <= GAP_SECONDS:
        by_start[interval_of(until - 1)][booked_column] = thousandths
        return by_start
    # The sample is late. So far, ``by_start`` has only slots, so their sum is each interval's late failures.
    if are_failures:
        for columns in by_start.values():
            columns[LATE_FAILED] = np.sum(list(columns.values()), axis=0)
    # Book it as the five-minute counts do, which divide it among its intervals in whole requests.
    for portion in portions(since, until):
        whole = np.rint(requests * portion.before_end) - np.rint(requests * portion.before_start)
        by_start[portion.interval][booked_column] = whole.astype(np.int64) * ONE_REQUEST
    return by_start


def totals_of(sheets: Sheets) -> Totals:
    """Return all rows of the sheets. Slots have no versions, so each row has version 0."""
    if not sheets:
        return Totals.empty("slots")
    numbers: dict[tuple[SlotSeries, str], int] = {}
    key = []
    starts = []
    for (start, source), sheet in sheets.items():
        key += [numbers.setdefault((source, part), len(numbers)) for part in sheet.rows]
        starts += [start] * len(sheet.rows)
    keys = tuple(source.key_of(part) for source, part in numbers)
    counts = np.concatenate([sheet.counts for sheet in sheets.values()], axis=1)
    versions = np.zeros(len(key), np.int64)
    return Totals("slots", keys=keys, key=np.array(key), start=np.array(starts), version=versions, counts=counts)


def seconds_to_spread(parts: PartReadings) -> int:
    """Return the time over which a scrape's counts are spread: all that it covers, unless that makes too many rows."""
    if parts.covered_seconds <= GAP_SECONDS:
        return parts.covered_seconds
    names = set(parts.latency).union(*parts.counts.values())
    return min(parts.covered_seconds, LATE_ROWS_MAX * INTERVAL_SECONDS // max(1, len(names)))


def is_traffic(series: Series) -> bool:
    """Return whether a series counts real requests. A storage node only counts its routers' requests again."""
    return series.source is Source.CUSTOMER or (series.source is Source.SERVER and series.node is None)


def _source_of(counted: Series | TotalKey) -> SlotSeries:
    return SlotSeries(owner_of(counted.resource or ""), counted.source, counted.level, counted.operation)
