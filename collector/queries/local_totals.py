"""Sum the intervals that are *local*: in the ledger's SQLite file, and not left to the Parquet history (shell).

Everything here runs on the reader's query thread.
"""

import math
import sqlite3
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from collector.ledger.columns import Table
from collector.ledger.file import (
    read_ledger_name,
)
from collector.ledger.renamed import under_current_names
from collector.ledger.slot_tables import SlotReader
from collector.ledger.total_grouping import TotalGrouping, failing_traffic
from collector.queries.intervals import IntervalReader, list_local_starts, take_small_summaries, version_limit
from collector.queries.part_rollups import PartRollups
from collector.queries.part_series import has_failures
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.renames import Renames
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.packed_integers import pack_columns, unpack_columns
from fivenines_core.wire.totals import KINDS, UNSEALED, Totals, merge_totals

CACHED_SUMS_MAX = 600
"""The number of sealed intervals whose sums are cached: two days for one kind of totals, or one day for two kinds."""
CACHED_SUMS_BYTES_MAX = 64 * 1024 * 1024
"""The limit on their packed size. Unpacked, one day of 10,000 tenants would take over 400 MB."""
_NEWEST = "SELECT start, max(version) FROM sealed WHERE start >= ? AND start < ? AND version <= ? GROUP BY start"


class LocalTotals:
    """Computes the totals of one file, and caches the sums of its large sealed intervals."""

    def __init__(self, folder: Path, intervals: IntervalReader, renames: Renames, kept_share: float) -> None:
        self._intervals = intervals
        self._renames = renames
        self._slots = SlotReader(kept_share)
        self._sum_cache: dict[tuple[str, int, int], bytes] = {}
        """The packed sums by kind, start and version, in the order in which they were added."""
        self._total_groupings = {kind: TotalGrouping(kind) for kind in KINDS}
        self.part_rollups = PartRollups(folder, intervals)

    def read(
        self,
        database: sqlite3.Connection,
        kind: str,
        first: int,
        end: float,
        *,
        max_version: int | None,
        where: Mapping[str, str],
        parts: PartDetail = "all",
    ) -> tuple[str, frozenset[int], Totals]:
        """Return the ledger's name, the starts of the intervals to read from SQLite, and their totals.

        The caller reads all other intervals from the history.
        """
        ledger = read_ledger_name(database)
        history = self._intervals.load_history(database, first, end)
        if kind == "slots":
            # Exported slots stay in the file. The history adds only what a repair or an older backup has lost.
            slots = self._slots.totals(database, first, end, with_parts=parts != "large")
            return ledger, frozenset(slots.start.tolist()), under_current_names([slots], self._renames)
        local_versions = dict.fromkeys(list_local_starts(database, first, end), UNSEALED)
        local_versions.update(database.execute(_NEWEST, (first, end, version_limit(max_version))))
        if history is not None:
            # Leave an interval to the history if that has the same version or a newer one. For an interval that is
            # unsealed here, any version in the history is enough.
            for start, version in list(local_versions.items()):
                in_history = history.catalog.newest_version(ledger, start, None if version == UNSEALED else max_version)
                if in_history and in_history >= version:
                    del local_versions[start]
        self._intervals.read_new_series(database)
        if kind == "hosts":
            return ledger, frozenset(local_versions), self._sum_hosts(database, local_versions)
        # A query that does not need every part's counts can use the hourly roll-ups.
        if parts in self.part_rollups.details():
            starts = range(first, math.ceil(end), INTERVAL_SECONDS)
            return ledger, *self.part_rollups.totals(database, kind, parts, starts, local_versions)
        totals = self._sum_intervals(database, kind, local_versions, max_version, where)
        return ledger, frozenset(local_versions), totals

    def _sum_intervals(
        self,
        database: sqlite3.Connection,
        kind: str,
        versions: Mapping[int, int],
        max_version: int | None,
        where: Mapping[str, str],
    ) -> Totals:
        """Return the totals of intervals in the file. ``versions`` has the sealed version of each, or ``UNSEALED``.

        Small sealed intervals are summed many at a time. Large ones are summed one by one, and then cached.
        """
        if not versions:
            return Totals.empty(kind)
        grouping = self._total_groupings[kind]
        remaining = dict(versions)
        # The series are read after the versions, so none that those versions refer to is missing.
        self._intervals.read_new_series(database)
        grouping.update(self._intervals.series)
        batches = [grouping.sum_intervals(batch) for batch in take_small_summaries(database, remaining, kind)]
        series_ids = grouping.find_series_ids(where) if where and remaining else None
        batches += [self._sum_interval(database, kind, start, max_version, series_ids) for start in sorted(remaining)]
        return grouping.build_totals(batches, where)

    def _sum_hosts(self, database: sqlite3.Connection, starts: Iterable[int]) -> Totals:
        """Return the totals of the kind ``hosts``. The summaries do not suffice, because they name no client."""
        grouping = self._total_groupings["hosts"]
        sums = [Totals.empty("hosts")]
        for start in starts:
            version, table = self._intervals.read_with_exclusions(database, start, None, summary=False)
            if has_failures(table).any():
                grouping.update(self._intervals.series)
                summed = grouping.sum_intervals([(start, version, table)])
                sums.append(failing_traffic(grouping.build_totals([summed], {})))
        return merge_totals(sums)

    def _sum_interval(
        self, database: sqlite3.Connection, kind: str, start: int, max_version: int | None, only: Sequence[int] | None
    ) -> Table:
        """Sum one interval by the groups of ``kind``. If it is not sealed yet, ``only`` limits the series read."""
        newest = database.execute(_NEWEST, (start, start + 1, version_limit(max_version))).fetchone()
        _, sealed_version = newest or (start, UNSEALED)
        key = (kind, start, sealed_version)
        if key in self._sum_cache:
            return unpack_columns(self._sum_cache[key])
        version, table = self._intervals.read_with_exclusions(database, start, max_version, summary=True, only=only)
        self._total_groupings[kind].update(self._intervals.series)
        summed = self._total_groupings[kind].sum_intervals([(start, version, table)])
        if version != UNSEALED:
            self._sum_cache[kind, start, version] = pack_columns(summed)
            size = sum(map(len, self._sum_cache.values()))
            while len(self._sum_cache) > CACHED_SUMS_MAX or size > CACHED_SUMS_BYTES_MAX:
                size -= len(self._sum_cache.pop(next(iter(self._sum_cache))))
        return summed
