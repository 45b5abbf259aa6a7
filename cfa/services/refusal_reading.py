"""Read what is needed to find the gaps of single tenants (shell).

The intervals in which a tenant had only refusals are read with those in which it had failures. Few tenants have enough
of them for a gap (:mod:`cfa.uptime.tenant_gaps`). Only for those are the times around them read, and other days.
"""

from collections.abc import Iterable, Sequence

import numpy as np

from cfa.services.chunks import split
from cfa.services.ledgers import LedgerSource
from cfa.services.run_reading import DETAILED_CHUNK_SECONDS
from cfa.statistics.counting import good_and_bad, left_out
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.gap_edges import Gaps
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.downtime import Array, spans_of
from cfa.uptime.service_gaps import compared_time
from cfa.uptime.tenant_gaps import TenantTraffic, suspicious_starts
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals
from fivenines_core.wire.part import Part
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import OTHER


async def read_tenant_gaps(
    counts: PartCounts, ledger: LedgerSource, calculator: UptimeCalculator, tenants: Iterable[Part], period: Span
) -> dict[Part, Gaps]:
    """Return the gaps of those ``tenants`` that may have any. ``counts`` must be those of the period."""
    # The part ``other`` is no tenant, and has the requests for all hosts that scanners have made up.
    starts = {part: suspicious_starts(*counts.refusals_of(part)) for part in tenants if part.name != OTHER}
    suspects = [part for part, own in starts.items() if own.size]
    if not suspects:
        return {}
    table = _TenantTable(counts, suspects, *compared_time(period, calculator.at))
    gaps = {}
    for part in suspects:
        traffic = table.traffic_of(part, starts[part], calculator.traffic(part.service).readable)
        while (unread := traffic.unread()).size:
            await table.read(ledger, unread)
        gaps[part] = traffic.gaps()
    return gaps


class _TenantTable:
    """The requests of some tenants at all sources, with a row for each interval and a column for each tenant.

    The ledger always answers for all tenants, so what is read for one is kept for the others.
    """

    def __init__(self, counts: PartCounts, tenants: Sequence[Part], start: int, end: int) -> None:
        self._counts = counts
        self._start = start
        self._end = end
        self._columns = {part: column for column, part in enumerate(tenants)}
        intervals = self._row_of(end)
        self._is_read = np.zeros(intervals, np.bool_)
        self._has_success = np.zeros((intervals, len(tenants)), np.bool_)
        self._refused = np.zeros((intervals, len(tenants)), np.int32)

    def traffic_of(self, part: Part, suspicious: Array, readable: Sequence[Span]) -> TenantTraffic:
        """Return a view of a tenant's column, which further reads fill in.

        It leaves out the days before and after the service's ``readable`` times, which would seem to have no success.
        """
        known = union([*readable, *spans_of(suspicious)])
        start, end = whole_intervals(max(known[0][0], self._start), min(known[-1][1], self._end))
        rows = slice(self._row_of(start), self._row_of(end))
        column = self._columns[part]
        numbers = (suspicious[(start <= suspicious) & (suspicious < end)] - start) // INTERVAL_SECONDS
        return TenantTraffic(
            start, self._has_success[rows, column], self._refused[rows, column], self._is_read[rows], numbers
        )

    async def read(self, ledger: LedgerSource, starts: Array) -> None:
        """Read the chunks that have the intervals with these starts."""
        wanted = set((starts // DETAILED_CHUNK_SECONDS).tolist())
        for since, until in split(self._start, self._end, DETAILED_CHUNK_SECONDS):
            if since // DETAILED_CHUNK_SECONDS in wanted:
                self._add(await ledger.totals("tables", since, until, "all"))
                self._is_read[self._row_of(since) : self._row_of(until)] = True

    def _add(self, totals: Totals) -> None:
        parts = map(self._counts.part_of, totals.keys)
        column_of_keys = np.array([self._columns.get(part, -1) if part else -1 for part in parts], np.int64)
        totals = totals.take(column_of_keys[totals.key] >= 0)
        cells = ((totals.start - self._start) // INTERVAL_SECONDS, column_of_keys[totals.key])
        good, _ = good_and_bad(totals)
        np.logical_or.at(self._has_success, cells, good > 0)
        np.add.at(self._refused, cells, left_out(totals).astype(np.int32))

    def _row_of(self, at: int) -> int:
        return (at - self._start) // INTERVAL_SECONDS
