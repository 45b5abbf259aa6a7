"""Keep a day of one source's counts by part, ever more coarsely as they age (pure).

A *count* holds one writer's requests of some time, with a *column* for each part. New counts wait in ``arriving`` until
the next tick. As they age, ``condense`` joins those of the same period into one.

With samples every ten seconds, that leaves about thirty counts for each writer, and as many older ones that no longer
name a writer. In each count, a part's number mostly takes one or two bytes.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from math import ceil, inf
from typing import Self

import msgspec
import numpy as np

from cfa.detectors.traffic.counts.sample_counts import SampleCounts
from cfa.detectors.traffic.model.count_table import Array, CountTable, Origin
from cfa.detectors.traffic.model.report import WHOLE, Samples
from fivenines_core.model.spans import Span
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER

MAX_PARTS = 2 * HIGHEST_PARTS_MAX
"""Further parts count as ``other``. Scraped sources have fewer, so this limits only what is pushed."""
CONDENSE_SECONDS = 60.0
ORIGIN_SECONDS = 960
"""A count keeps its origin, and its statuses by part, for so long."""
_PRECISION_BY_AGE = ((DAY_SECONDS + 7_200, DAY_SECONDS), (3_900, 7_200), (960, 300), (360, 60), (150, 20), (60, 10))
"""Pairs of age and period, in seconds. Counts that are older than the age are joined into one for each period.

For example, counts that are over 360 seconds old are joined by the minute, and after 960 seconds by five minutes.
"""


class _Packed(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One number for each part, by column, in the smallest type that fits. Columns beyond ``data`` are zero."""

    total: int = 0
    number_type: str = "u1"
    data: bytes = b""

    @classmethod
    def of(cls, numbers: Array) -> Self:
        total = int(numbers.sum())
        if not total:
            return cls()
        number_type = np.min_scalar_type(int(numbers.max()))
        return cls(total, number_type.str, numbers.astype(number_type).tobytes())

    def add_to(self, sums: Array) -> None:
        if self.total:
            numbers = np.frombuffer(self.data, self.number_type)
            sums[: len(numbers)] += numbers

    def at(self, column: int | None) -> int:
        """Return the number in a column, or without one, the total."""
        if column is None:
            return self.total
        return int(np.frombuffer(self.data, self.number_type)[column : column + 1].sum())


class Count(msgspec.Struct, array_like=True):
    """A count as it is stored: a :class:`SampleCounts` with its numbers packed by column, and its origin."""

    since: Timestamp
    until: Timestamp
    requests: _Packed
    failed: _Packed
    refused: _Packed = _Packed()
    origin: Origin = Origin()
    statuses: dict[str, _Packed] = {}
    refusals: dict[str, int] = {}
    refusals_by_part: dict[str, _Packed] = {}


class CountHistory(msgspec.Struct):
    """The counts of one source, in the order of their ends."""

    columns: dict[str, int] = {}
    """The column of each part in a :class:`CountTable`, in ascending order."""
    counts: list[Count] = []
    arriving: list[Count] = []
    """The counts since the last tick. They are not among the others yet."""
    condensed_at: Timestamp = NEVER

    @property
    def since(self) -> float:
        """The start of the earliest count, or infinity."""
        return min((count.since for count in self.counts), default=inf)

    @property
    def until(self) -> float:
        """The end of the latest count."""
        return self.counts[-1].until if self.counts else NEVER

    @property
    def failed_after(self) -> float:
        """The start of the latest count that has a failed request."""
        return max((count.since for count in self.counts if count.failed.total), default=NEVER)

    def column_of(self, part: str) -> int:
        """Return a part's column, which is added if it is new."""
        if part not in self.columns and len(self.columns) >= MAX_PARTS:
            part = OTHER
        return self.columns.setdefault(part, len(self.columns))

    def mask(self, parts: Iterable[str]) -> Array:
        """Return for each column whether it is that of one of these parts."""
        mask = np.zeros(len(self.columns), bool)
        mask[[self.columns[part] for part in parts if part in self.columns]] = True
        return mask

    def parts_in(self, mask: Array) -> list[str]:
        """Return the parts whose column is marked."""
        names = list(self.columns)
        return [names[column] for column in np.flatnonzero(mask).tolist()]

    # --- Adding ---

    def add(self, sample: SampleCounts, origin: Origin, *, is_late: bool = False) -> None:
        """Add a sample to ``arriving``. A late one is no news for the next tick, and goes straight into ``counts``."""
        count = Count(
            *sample.covered,
            requests=self._packed(sample.requests),
            failed=self._packed(sample.failures),
            refused=self._packed(sample.refused),
            origin=origin,
            statuses={status: self._packed(by_part) for status, by_part in sample.statuses.items()},
            refusals=dict(sample.refusals),
            refusals_by_part={
                status: self._packed(self._known(each)) for status, each in sample.refusals_by_part.items()
            },
        )
        counts = self.counts if is_late else self.arriving
        first = bisect_left(counts, count.until, key=_end)
        end = bisect_right(counts, count.until, key=_end)
        # Pushed counts come part by part, so there may already be one with the same time and origin.
        for index in range(first, end):
            if (counts[index].since, counts[index].origin) == (count.since, origin):
                counts[index] = self._joined([counts[index], count])
                return
        counts.insert(end, count)

    def _known(self, by_part: Mapping[str, int]) -> Mapping[str, int]:
        """Leave out the parts that have had nothing but 4xx in a log. A scanner's hosts must not become columns."""
        if by_part.keys() <= self.columns.keys():
            return by_part
        return {part: count for part, count in by_part.items() if part in self.columns}

    def _packed(self, by_part: Mapping[str, int]) -> _Packed:
        if not by_part:
            return _Packed()
        try:
            columns = np.fromiter(map(self.columns.__getitem__, by_part), np.intp)
        except KeyError:  # a part is new, which is rare
            columns = np.fromiter(map(self.column_of, by_part), np.intp)
        return _Packed.of(np.bincount(columns, weights=np.fromiter(by_part.values(), float)))

    def take_arriving(self) -> CountTable:
        """Move the ``arriving`` counts into ``counts``, and return a table of only those."""
        arrived = self.arriving
        self.arriving = []
        self.counts = sorted([*self.counts, *arrived], key=_end)
        return self._table_of(arrived)

    # --- Reading ---

    def failed_since(self, at: float) -> int:
        """Return the failed requests of all parts in the counts that end after a time."""
        return sum(count.failed.total for count in self.after(at))

    def statuses_since(self, at: float, is_included: Array) -> Counter[str]:
        """Return some parts' failed requests by status, in the counts that end after a time."""
        by_status: dict[str, list[_Packed]] = {}
        for count in self.after(at):
            for status, failed in count.statuses.items():
                by_status.setdefault(status, []).append(failed)
        totals = Counter({status: int(self._sum(rows)[is_included].sum()) for status, rows in by_status.items()})
        return +totals  # the plus drops the statuses without any

    def served_between(self, start: float, end: float) -> float:
        """Return the requests of a time that were not refused. For the last minutes, this is quicker than a table."""
        return sum(fraction * (count.requests.total - count.refused.total) for count, fraction in self._in(start, end))

    def refusals_between(self, start: float, end: float) -> dict[str, float]:
        """Return the requests of a time that got a 4xx, by status."""
        by_status: dict[str, float] = {}
        for count, fraction in self._in(start, end):
            for status, requests in count.refusals.items():
                by_status[status] = by_status.get(status, 0.0) + fraction * requests
        return by_status

    def served_by_part(self, start: float, end: float) -> Array:
        """Return for each column the requests that were not refused, in the counts that end in a time."""
        counts = [count for count in self.after(start) if count.until <= end]
        served: Array = self._sum(count.requests for count in counts) - self._sum(count.refused for count in counts)
        return served

    def refusals_by_part(self, start: float) -> Array:
        """Return for each column the 4xx that were not deliberate, in the counts that end after a time."""
        return self._sum(refused for count in self.after(start) for refused in count.refusals_by_part.values())

    def refusal_tables(self) -> dict[str, Array]:
        """Return those 4xx by status, each with the rows and columns of :meth:`table`."""
        statuses = dict.fromkeys(status for count in self.counts for status in count.refusals_by_part)
        tables = {status: np.zeros((len(self.counts), len(self.columns)), np.float32) for status in statuses}
        for row, count in enumerate(self.counts):
            for status, refused in count.refusals_by_part.items():
                refused.add_to(tables[status][row])
        return tables

    def _in(self, start: float, end: float) -> Iterator[tuple[Count, float]]:
        """Yield the counts that reach into a time, each with the fraction of it that does."""
        for count in self.after(start):
            if count.since < end:
                yield count, (min(end, count.until) - max(start, count.since)) / (count.until - count.since)

    def after(self, at: float) -> list[Count]:
        """Return the counts that end after a time."""
        return self.counts[bisect_right(self.counts, at, key=_end) :]

    def table(self) -> CountTable:
        """Return all counts."""
        return self._table_of(self.counts)

    def good_and_bad(self, starts: Sequence[float]) -> Array:
        """Return the requests that did not fail, and those that did, since each time: ``[start, column, 0 or 1]``."""
        table = self.table()
        sums = [table.between(start, inf) for start in starts]
        by_start = [np.column_stack([each.requests - each.failed, each.failed]) for each in sums]
        return np.array(np.rint(by_start), np.int64)

    def totals(self, part: str = WHOLE) -> CountTable:
        """Return the counts of one part, or of all as one series. That is much quicker than :meth:`table`."""
        column = self.columns.get(part)  # None for the whole, and for a part that a new setting has dissolved in it
        rows = [(count.requests.at(column), count.failed.at(column), count.refused.at(column)) for count in self.counts]
        return _with_times(self.counts, np.array(rows, float).reshape(-1, 3).T)

    def samples(self, counts: Sequence[Count], part: str) -> Samples:
        """Return a part's requests in some of the counts. ``WHOLE`` has those of all parts."""
        column = None if part == WHOLE else self.columns[part]
        rows = [(count.since, count.until, count.requests.at(column), count.failed.at(column)) for count in counts]
        since, until, requests, failed = np.array(rows, float).T
        return Samples(since, until, requests - failed, failed)

    def _table_of(self, counts: Sequence[Count]) -> CountTable:
        numbers = np.zeros((3, len(counts), len(self.columns)), np.float32)
        for count, requests, failed, refused in zip(counts, *numbers, strict=True):
            count.requests.add_to(requests)
            count.failed.add_to(failed)
            count.refused.add_to(refused)
        return _with_times(counts, numbers)

    # --- Forgetting ---

    def keep_parts(self, is_kept: Array) -> None:
        """Forget all parts but the marked ones."""

        def kept(numbers: _Packed) -> _Packed:
            return _Packed.of(self._sum([numbers])[is_kept])

        for count in (*self.counts, *self.arriving):
            count.requests = kept(count.requests)
            count.failed = kept(count.failed)
            count.refused = kept(count.refused)
            count.statuses = {status: kept(failed) for status, failed in count.statuses.items()}
            count.refusals_by_part = {status: kept(refused) for status, refused in count.refusals_by_part.items()}
        self.columns = {part: column for column, part in enumerate(self.parts_in(is_kept))}

    def condense(self, apart: Sequence[Span], lone_clients: Collection[str], unjudged: Span) -> None:
        """Join the counts whose exact times no longer matter, and forget those older than a day.

        * ``apart`` are the times of outages. No counts are joined across the start or the end of one, and all counts
          since the earliest are kept, however old they are.
        * ``lone_clients`` are small clients that fail alone. Their old counts still name the client.
        * ``unjudged`` is a time whose counts came late, and have yet to be judged. Those keep their exact times.
        """
        latest = self.until
        if latest - self.condensed_at < CONDENSE_SECONDS:
            return
        self.condensed_at = latest
        unjudged_since, unjudged_until = unjudged
        starts = sorted(start for start, _ in apart)
        ends = sorted(end for _, end in apart)
        groups: dict[Hashable, list[Count]] = {}
        for count in self.after(min([latest - DAY_SECONDS, *starts])):
            if latest - count.until > ORIGIN_SECONDS:
                is_lone = count.origin.client in lone_clients and not count.origin.was_answered
                count.origin = Origin(client=count.origin.client) if is_lone else Origin()
                count.statuses = {}
                count.refusals_by_part = {}
            # Two counts have the same ``edges_before`` only if no outage starts or ends between them.
            edges_before = bisect_left(starts, count.until) + bisect_right(ends, count.since)
            period = (
                (count.since, count.until)
                if unjudged_since < count.until <= unjudged_until
                else _period_of(count, latest)
            )
            groups.setdefault((period, count.origin, edges_before), []).append(count)
        self.counts = sorted(map(self._joined, groups.values()), key=_end)

    def _joined(self, counts: Sequence[Count]) -> Count:
        if len(counts) == 1:
            return counts[0]
        refusals = Counter[str]()
        for count in counts:
            refusals.update(count.refusals)
        return Count(
            since=min(count.since for count in counts),
            until=max(count.until for count in counts),
            requests=self._added([count.requests for count in counts]),
            failed=self._added([count.failed for count in counts]),
            refused=self._added([count.refused for count in counts]),
            origin=counts[0].origin,
            statuses=self._added_by_status([count.statuses for count in counts]),
            refusals=dict(refusals),
            refusals_by_part=self._added_by_status([count.refusals_by_part for count in counts]),
        )

    def _added_by_status(self, rows: Sequence[Mapping[str, _Packed]]) -> dict[str, _Packed]:
        statuses = dict.fromkeys(status for row in rows for status in row)
        return {status: self._added([row.get(status, _Packed()) for row in rows]) for status in statuses}

    def _added(self, rows: Sequence[_Packed]) -> _Packed:
        return _Packed.of(self._sum(rows)) if any(row.total for row in rows) else _Packed()

    def _sum(self, rows: Iterable[_Packed]) -> Array:
        sums = np.zeros(len(self.columns))
        for row in rows:
            row.add_to(sums)
        return sums


def _end(count: Count) -> float:
    return count.until


def _with_times(counts: Sequence[Count], numbers: Array) -> CountTable:
    """Return the table of some counts, whose ``numbers`` are their requests, the failed ones and the refused ones."""
    indexes: dict[Origin, int] = {}
    origin = np.array([indexes.setdefault(count.origin, len(indexes)) for count in counts], int)
    since = np.array([count.since for count in counts])
    until = np.array([count.until for count in counts])
    requests, failed, refused = numbers
    return CountTable(since, until, requests, failed, refused, origin, tuple(indexes))


def _period_of(count: Count, latest: float) -> Span:
    """Return the period whose counts this one is joined with."""
    for age, precision in _PRECISION_BY_AGE:
        if latest - count.until > age:
            end = ceil(count.until / precision) * precision
            return end - precision, end
    return count.since, count.until
