"""Hold the ledger's counts of services' parts: each one's requests in a period, and its failing intervals (pure).

A *source* is a number, as in :mod:`cfa.uptime.ledger.estimate`. Healthy intervals are not kept, as there are millions.

A *part* is a tenant or a route. A *line* is the number under which one part's counts by one source are kept.
"""

from collections import defaultdict
from collections.abc import Collection
from copy import deepcopy
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.counting import good_and_bad
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES, SourceCounts
from fivenines_core.model.part_detail import small_parts_of
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span, insert, subtract
from fivenines_core.model.subject import part_of, service_of
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.totals import Ints, TotalKey, Totals
from fivenines_core.wire.traffic import UNSPLIT

_UNUSED = -1
_TRAFFIC_SOURCE_OF = {SOURCES[source]: source for source in TRAFFIC_SOURCES}


class PartRequests(NamedTuple):
    """One part's requests by one source: the sums of the period, and arrays with an entry for each failing interval."""

    good: int
    bad: int
    """Like a report's totals, both leave out what the ledger has flagged as excluded."""
    starts: Ints
    requests: Ints
    failed: Ints
    flagged: Ints
    """Those of the failed requests that the ledger has flagged as excluded."""
    worked_before: tuple[int, ...] = ()
    """The starts of failing intervals that are known to have a healthy one between them and the previous."""

    def shares(self) -> SourceCounts:
        """Return the failed shares, as for a service."""
        return SourceCounts.of_requests(self.starts, self.requests, self.failed, self.flagged)


class PartCounts:
    """The counts of the parts of some ``services``. Add chunks in order of time.

    ``only`` limits them to some parts, which are named like ``api/acme``.
    """

    def __init__(self, services: Collection[str], renames: Renames, only: Collection[str] | None = None) -> None:
        self.services = services
        self._only = only
        self._renames = renames
        self._lines: dict[str, dict[str, dict[int, int]]] = defaultdict(lambda: defaultdict(dict))
        """By service, part and source, the number of a *line*, which indexes ``_sums`` and ``_failing``."""
        self._line_of_key: dict[TotalKey, int] = {}
        self._sums = np.zeros((3, 0), np.int64)
        """A row each for the good, the bad and the excluded requests."""
        self._first_counted_at = np.zeros(0)
        self._failing: list[bytearray] = []
        """By line, each failing interval's start, requests, failures and flagged failures, packed as 32-bit integers.

        Thousands of small arrays would take far more memory.
        """
        self._worked_before: dict[int, tuple[int, ...]] = {}
        self._without_success: dict[int, list[Span]] = {}
        """By line, the times in which it is known to have had no successful request."""
        self._active: dict[float, NDArray[np.bool_]] = {}
        """Whether each line had requests in each period that was passed to :meth:`add_activity`, by its start."""

    def copy(self) -> "PartCounts":
        """Return a copy, to which further chunks can be added."""
        copied = PartCounts(self.services, self._renames, self._only)
        copied._lines = deepcopy(self._lines)
        copied._line_of_key = dict(self._line_of_key)
        copied._first_counted_at = self._first_counted_at.copy()
        copied._sums = self._sums.copy()
        copied._failing = [line.copy() for line in self._failing]
        copied._worked_before = dict(self._worked_before)
        copied._without_success = deepcopy(self._without_success)
        copied._active = dict(self._active)
        return copied

    def includes(self, name: str) -> bool:
        """Return whether the counts of a part such as ``api/acme`` are kept."""
        return self._only is None or name in self._only

    def parts_of(self, service: str) -> Collection[str]:
        """Return the parts that have any counts."""
        return self._lines[service].keys()

    def requests_of(self, service: str, part: str) -> dict[int, PartRequests]:
        """Return a part's requests by each source that has counted some."""
        by_source = {}
        for source, line in self._lines[service].get(part, {}).items():
            good, bad, excluded = self._sums[:, line].tolist()
            failing = np.frombuffer(self._failing[line], np.uint32).reshape(-1, 4).T.astype(np.int64)
            starts, requests, failed, flagged = failing
            if good or bad or excluded or failing.size:
                by_source[source] = PartRequests(
                    good, bad, starts, requests, failed, flagged, self._worked_before.get(line, ())
                )
        return by_source

    def first_counted_at(self, service: str, part: str) -> float:
        """Return the time of a part's first counts to within a day, or infinity if it has none."""
        lines = self._lines[service].get(part, {}).values()
        return min((float(self._first_counted_at[line]) for line in lines), default=np.inf)

    def add_sums(self, totals: Totals) -> None:
        """Add totals that hold all requests of a period, either interval by interval or already summed."""
        totals, lines = self._own_rows(totals)
        good, bad = good_and_bad(totals)
        is_excluded = np.array([key.excluded for key in totals.keys], np.bool_)[totals.key]
        rows = (good * ~is_excluded, bad * ~is_excluded, (good + bad) * is_excluded)
        for sums, counts in zip(self._sums, rows, strict=True):
            np.add.at(sums, lines, counts)
        np.minimum.at(self._first_counted_at, lines, totals.start)

    def add_failing(self, totals: Totals) -> None:
        """Add totals that hold at least the intervals in which each part has failed."""
        totals, lines = self._own_rows(totals)
        if not lines.size:
            return
        good, bad = good_and_bad(totals)
        flagged = bad * np.array([key.excluded for key in totals.keys])[totals.key]
        # A line may have several rows in one interval, such as its excluded and its other requests.
        intervals = totals.start // INTERVAL_SECONDS
        cells = lines * (intervals.max() + 1) + intervals
        _, first_rows, cell_of_rows = np.unique(cells, return_index=True, return_inverse=True)
        requests, failed, excluded = (np.bincount(cell_of_rows, counts) for counts in (good + bad, bad, flagged))
        failing = np.column_stack([totals.start[first_rows], requests, failed, excluded])[failed > 0].astype(np.uint32)
        failing_lines, firsts, sizes = np.unique(lines[first_rows][failed > 0], return_index=True, return_counts=True)
        for line, first, size in zip(failing_lines.tolist(), firsts.tolist(), sizes.tolist(), strict=True):
            self._failing[line] += failing[first : first + size].tobytes()

    # --- What the failing intervals do not show ---

    def _sums_by_line(self, totals: Totals) -> Ints:
        """Return a row of the good and a row of the bad requests."""
        lines = np.array([self._line_of_key.get(key, _UNUSED) for key in totals.keys], np.int64)[totals.key]
        is_used = lines != _UNUSED
        sums = [np.bincount(lines[is_used], counts[is_used], len(self._failing)) for counts in good_and_bad(totals)]
        return np.array(sums, np.int64)

    def add_activity(self, since: float, totals: Totals) -> None:
        """Note which parts have requests in ``totals``, the sums of a period that begins at ``since``."""
        self._active[since] = self._sums_by_line(totals).sum(axis=0) > 0

    def was_active(self, service: str, part: str, since: float) -> bool:
        """Return whether a part had requests in the period that :meth:`add_activity` noted under ``since``.

        An outage that began after the counts were read has no such period. The latest period is then used.
        """
        if not self._active:
            return False
        is_active = self._active[since if since in self._active else max(self._active)]
        return any(line < len(is_active) and is_active[line] for line in self._lines[service].get(part, {}).values())

    def add_dead_time(self, span: Span, totals: Totals) -> None:
        """Note which parts have only failures in ``totals``, the sums of ``span``."""
        good, bad = self._sums_by_line(totals)
        for line in np.flatnonzero((bad > 0) & (good == 0)).tolist():
            insert(self._without_success.setdefault(line, []), *span)

    def line_of(self, service: str, part: str, source: int) -> int:
        """Return the number under which a part's counts by one source are kept."""
        return self._lines[service][part][source]

    def may_have_worked(self, line: int, gap: Span) -> bool:
        """Return whether nothing rules out a success in a gap between two failing intervals."""
        return bool(subtract([gap], self._without_success.get(line, ())))

    def add_gap(self, gap: tuple[int, int], lines: Collection[int], totals: Totals) -> None:
        """Note whether some lines have a success in the sums of a gap between two of their failing intervals."""
        good, _ = self._sums_by_line(totals)
        start, end = gap
        for line in lines:
            if good[line]:
                self._worked_before[line] = (*self._worked_before.get(line, ()), end)
            else:
                insert(self._without_success.setdefault(line, []), start, end)

    # --- Lines ---

    def _own_rows(self, totals: Totals) -> tuple[Totals, Ints]:
        """Return the rows that belong to a line, and the line of each."""
        self._line_of_key |= {key: self._line_of(key) for key in totals.keys if key not in self._line_of_key}
        new_lines = len(self._failing) - self._sums.shape[1]
        self._sums = np.pad(self._sums, ((0, 0), (0, new_lines)))
        self._first_counted_at = np.pad(self._first_counted_at, (0, new_lines), constant_values=np.inf)
        lines = np.array([self._line_of_key[key] for key in totals.keys], np.int64)[totals.key]
        return totals.take(lines != _UNUSED), lines[lines != _UNUSED]

    def _line_of(self, key: TotalKey) -> int:
        service = self._renames.name(service_of(key.table or "") or "")
        part = part_of(key.table or "")
        source = _TRAFFIC_SOURCE_OF.get((key.vantage, key.level))
        # These are no real parts: all requests of an undivided service, and the sum of a service's small parts.
        is_a_sum = part == UNSPLIT or key.table == small_parts_of(key.table or "")
        if service not in self.services or is_a_sum or source is None or key.recused or key.at_node:
            return _UNUSED
        if not self.includes(f"{service}/{part}"):
            return _UNUSED
        lines = self._lines[service][part]
        if source not in lines:
            lines[source] = len(self._failing)
            self._failing.append(bytearray())
        return lines[source]
