"""Keep what the uptime of many parts needs from the ledger, in little memory (pure).

That is each part's sums, and the intervals in which it had failures or only left-out requests. Its counts by one
source are a *line*, and a source is given as a key of ``TRAFFIC_SOURCES``.

A run of failures is *lasting* if it has enough failures, spread over enough minutes, hours or days
(:mod:`cfa.uptime.requests.runs`). The time between its failures then counts as downtime too.
"""

import zlib
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from copy import copy, deepcopy
from math import inf
from typing import NamedTuple

import numpy as np

from cfa.statistics.counting import good_and_bad, left_out
from cfa.uptime.ledger.edge_walk import Summed
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.ledger.part_successes import ALWAYS, PartSuccesses
from cfa.uptime.ledger.request_rows import UNUSED, Counted, request_rows, rows_by_line, successful_intervals
from cfa.uptime.requests.counts import NO_SLOTS, IntervalSums, Requests, Slots, in_order
from cfa.uptime.requests.downtime import Array, spans_of
from cfa.uptime.requests.runs import LASTING_UNITS, failed_slots
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span, clip
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.part import SUM_OF_PARTS, Part
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.slots import SLOTS_PER_INTERVAL
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import UNSPLIT

_TRAFFIC_SOURCE_OF = {SOURCES[source]: source for source in TRAFFIC_SOURCES}
_PACKED_SUMS = np.dtype([("starts", "u4"), ("good", "u4"), ("failed", "u4")])
_PACKED_REFUSALS = np.dtype([("starts", "u4"), ("refused", "u4")])
_PACKED_SLOTS = np.dtype(
    [("starts", "u4"), ("good", "f4", SLOTS_PER_INTERVAL), ("failed", "f4", SLOTS_PER_INTERVAL), ("is_late", "?")]
)


class PartSums(NamedTuple):
    """A part's requests in the period. Like a report's totals, they leave out what the ledger has flagged as excluded."""

    good: int
    bad: int


class PartCounts:
    """The counts of the parts of some ``services``. ``only`` limits them to some parts."""

    def __init__(self, services: Collection[str], renames: Renames, only: Collection[Part] | None = None) -> None:
        self.services = services
        self.read_at = inf
        """The counts lack the requests after this time."""
        self.total_outages: dict[tuple[str, int], list[Span]] = {}
        """By service and source, the runs that count for every part."""
        self._only = only
        self._renames = renames
        self._lines: dict[str, dict[str, dict[int, int]]] = defaultdict(lambda: defaultdict(dict))
        """By service, part and source, the number of a line, which indexes the arrays and lists below."""
        self._line_of_key: dict[TotalKey, int] = {}
        self._sums = np.zeros((3, 0), np.int64)
        """A row each for the good, the bad and the excluded requests."""
        self._first_counted_at = np.zeros(0)
        self._failing: list[bytearray] = []
        """Each line's failing intervals that have no slots, as ``_PACKED_SUMS``. Arrays would take far more memory."""
        self._refusals: dict[int, bytearray] = defaultdict(bytearray)
        """By line, the intervals with left-out requests and no success, as ``_PACKED_REFUSALS``."""
        self._slots: list[list[bytes]] = []
        """Each line's intervals with slots, as compressed chunks of ``_PACKED_SLOTS``."""
        self._slots_without_success = np.zeros(0)
        """By line, the number of slots in which all requests failed. With few of them, it can have no lasting run."""
        self.successes = PartSuccesses()

    @property
    def line_count(self) -> int:
        """The number of lines so far."""
        return len(self._failing)

    def copy(self) -> PartCounts:
        """Return a copy, to which further chunks can be added."""
        # The keys never change, and there may be tens of thousands. So deepcopy is told that these are copied already.
        copied = {id(self._line_of_key): copy(self._line_of_key), id(self._renames): self._renames}
        return deepcopy(self, copied)

    def includes(self, part: Part) -> bool:
        """Return whether the counts of a part are kept."""
        return self._only is None or part in self._only

    def parts_of(self, service: str) -> Collection[str]:
        """Return the parts that had requests in the period."""
        return [part for part in self._lines[service] if self.sums_of(service, part)]

    def sums_of(self, service: str, part: str) -> dict[int, PartSums]:
        """Return a part's requests in the period, by each source that has counted some."""
        by_source = {}
        for source, line in self._lines[service].get(part, {}).items():
            good, bad, excluded = self._sums[:, line].tolist()
            if good or bad or excluded:
                by_source[source] = PartSums(good, bad)
        return by_source

    def all_requests_of(self, part: Part) -> dict[int, int]:
        """Return the number of a part's requests in the period, excluded or not, by source."""
        lines = self._lines[part.service].get(part.name, {})
        return {source: int(self._sums[:, line].sum()) for source, line in lines.items()}

    def requests_of(self, service: str, part: str) -> dict[int, Requests]:
        """Return a part's failing intervals, by source."""
        return {source: self.requests_of_line(line) for source, line in self._lines[service].get(part, {}).items()}

    def failing_parts(self, service: str, source: int) -> Iterator[tuple[str, Requests]]:
        """Yield each part that has failures at a source."""
        for part, lines in self._lines[service].items():
            if source in lines and (self._failing[lines[source]] or self._slots[lines[source]]):
                yield part, self.requests_of_line(lines[source])

    def requests_of_line(self, line: int) -> Requests:
        """Return a line's failing intervals."""
        rows = np.frombuffer(self._failing[line], _PACKED_SUMS)
        sums = IntervalSums(*(rows[name].astype(float) for name in IntervalSums._fields))
        slots = NO_SLOTS
        if self._slots[line]:
            rows = np.frombuffer(b"".join(map(zlib.decompress, self._slots[line])), _PACKED_SLOTS)
            slots = in_order([Slots(rows["starts"].astype(float), rows["good"], rows["failed"], rows["is_late"])])
        return Requests(in_order([sums]), slots, worked=self.successes.possible(line))

    def refusals_of(self, part: Part) -> tuple[Array, Array]:
        """Return the starts of the intervals in which a source refused a part and saw no success, and their refusals."""
        lines = self._lines[part.service].get(part.name, {}).values()
        rows = np.frombuffer(b"".join(self._refusals.get(line, b"") for line in lines), _PACKED_REFUSALS)
        return rows["starts"].astype(np.int64), rows["refused"].astype(np.int64)

    def first_counted_at(self, part: Part) -> float:
        """Return the time of a part's first counts to within a day, or infinity if it has none."""
        lines = self._lines[part.service].get(part.name, {}).values()
        return min((float(self._first_counted_at[line]) for line in lines), default=inf)

    def parts_in_a_silence(self, service: str, period: Span) -> Iterator[str]:
        """Yield the parts without any request in a period that lies within one of their lasting runs."""
        idle_lines = np.flatnonzero(~self._sums.any(axis=0))
        may_be_down = set(self.lines_with_many_failures()).intersection(idle_lines)
        for part, lines in self._lines[service].items():
            if any(clip(self.lasting_runs(line), *period) for line in may_be_down.intersection(lines.values())):
                yield part

    def lasting_runs(self, line: int) -> list[Span]:
        """Return a line's lasting runs as they would be without any excuse or unreadable time."""
        requests = self.requests_of_line(line)
        return failed_slots(requests.by_slot(requests.detailed_intervals, ALWAYS), requests.worked, ALWAYS).lasting()

    def lines_with_many_failures(self) -> list[int]:
        """Return the lines that have enough slots without a success for a lasting run."""
        lines: list[int] = np.flatnonzero(self._slots_without_success >= LASTING_UNITS).tolist()
        return lines

    # --- Adding ---

    def add_sums(self, span: Span, totals: Totals) -> Summed:
        """Add totals that hold all requests of a ``span`` in the period, and return each line's sums for that span.

        The totals may have a row for each interval, or be summed already.
        """
        summed = self.by_line(span, totals)
        self.successes.add_sums(span, summed.good)

        lines = self._lines_of(totals)[totals.key]
        totals = totals.take(lines != UNUSED)
        lines = lines[lines != UNUSED]
        good, bad = good_and_bad(totals)
        is_excluded = np.array([key.excluded for key in totals.keys], np.bool_)[totals.key]
        rows = (good * ~is_excluded, bad * ~is_excluded, (good + bad) * is_excluded)
        for sums, counts in zip(self._sums, rows, strict=True):
            np.add.at(sums, lines, counts)
        np.minimum.at(self._first_counted_at, lines, totals.start)
        return summed

    def by_line(self, span: Span, totals: Totals) -> Summed:
        """Return each line's requests in totals that hold all of a time."""
        lines = self._lines_of(totals)[totals.key]
        is_used = lines != UNUSED
        good, bad = (np.bincount(lines[is_used], each[is_used], self.line_count) for each in good_and_bad(totals))
        return Summed.of(span, good, bad)

    def add_failing(self, counted: Counted, only: Collection[int] | None = None) -> None:
        """Add counts that hold at least the intervals in which each part has failed, for all lines or ``only`` some."""
        # These two calls give each new key its line.
        self._lines_of(counted.totals)
        self._lines_of(counted.slots)
        if only is None:  # otherwise they lie far from the period
            self._add_refusals(counted.totals)
        line_of = self._line_of_key
        if only is not None:
            line_of = {key: line for key, line in line_of.items() if line in only}
        rows = request_rows(counted, line_of, line_of_slots=line_of)
        # The columns are packed into one record for each interval, and each line keeps the bytes of its own records.
        records = np.rec.fromarrays(list(rows.sums), _PACKED_SUMS).data
        for line, rows_of_line in rows_by_line(rows.line_of_sums):
            self._failing[line] += records[rows_of_line]
        records = np.rec.fromarrays(list(rows.slots), _PACKED_SLOTS).data
        for line, rows_of_line in rows_by_line(rows.line_of_slots):
            self._slots[line].append(zlib.compress(records[rows_of_line], level=1))

        has_only_failures = (rows.slots.failed > 0) & (rows.slots.good == 0)
        np.add.at(self._slots_without_success, rows.line_of_slots, has_only_failures.sum(axis=1))
        # If an interval without slots has no success, then none of its slots has one.
        np.add.at(self._slots_without_success, rows.line_of_sums[rows.sums.good == 0], SLOTS_PER_INTERVAL)

    def _add_refusals(self, totals: Totals) -> None:
        totals = totals.take((left_out(totals) > 0) & (totals.counts[OUTCOMES.index(Outcome.SUCCESS)] == 0))
        if not totals.key.size:
            return
        lines = self._lines_of(totals)[totals.key]
        order = lines.argsort()
        records = np.rec.fromarrays([totals.start[order], left_out(totals)[order]], _PACKED_REFUSALS).data
        for line, rows_of_line in rows_by_line(lines[order]):
            if line != UNUSED:
                self._refusals[line] += records[rows_of_line]

    def add_intervals(self, span: Span, totals: Totals, unknown: Mapping[int, Sequence[Span]]) -> None:
        """Note which of the lines' ``unknown`` times had no success, given all counts of a ``span``."""
        self._lines_of(totals)  # gives each new key its line
        successes = successful_intervals(totals, self._line_of_key)
        for line, own in unknown.items():
            if inside := clip(own, *span):
                self.successes.add_intervals(line, inside, spans_of(successes.get(line, np.zeros(0))))

    # --- Lines ---

    def _lines_of(self, totals: Totals) -> Array:
        """Return the line of each key, and make room for the new ones."""
        lines = list(map(self._line_of_key.get, totals.keys))
        if None in lines:
            self._line_of_key |= {key: self._line_of(key) for key in totals.keys if key not in self._line_of_key}
            lines = list(map(self._line_of_key.get, totals.keys))
        if new_lines := self.line_count - self._sums.shape[1]:
            self._sums = np.pad(self._sums, ((0, 0), (0, new_lines)))
            self._first_counted_at = np.pad(self._first_counted_at, (0, new_lines), constant_values=inf)
            self._slots_without_success = np.pad(self._slots_without_success, (0, new_lines))
        return np.array(lines, np.int64)

    def part_of(self, key: TotalKey) -> Part | None:
        """Return the part whose requests a key counts, or None if its counts are not wanted."""
        stored = key.part
        if stored is None or (key.source, key.level) not in _TRAFFIC_SOURCE_OF or key.untrusted or key.at_node:
            return None
        part = self._renames.of(stored)
        # These are no real parts: all requests of an undivided service, and a sum of parts.
        is_a_sum = part.name in (UNSPLIT, SUM_OF_PARTS)
        if is_a_sum or part.service not in self.services or not self.includes(part):
            return None
        return part

    def _line_of(self, key: TotalKey) -> int:
        """Return a key's line, which is added if it is new, or ``UNUSED`` if its counts are not wanted."""
        part = self.part_of(key)
        if part is None:
            return UNUSED
        source = _TRAFFIC_SOURCE_OF[key.source, key.level]
        lines = self._lines[part.service][part.name]
        if source not in lines:
            lines[source] = self.line_count
            self._failing.append(bytearray())
            self._slots.append([])
            self.successes.add_line(lines[source])
        return lines[source]
