"""Read single intervals of the ledger, from its SQLite file or from the Parquet history (shell).

An interval that is still open has version 0. A sealed one has versions from 1, each with a *summary*: the same counts by
fewer dimensions. Everything here runs on the reader's query thread.
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence

import msgspec
import numpy as np

from collector.ledger import columns, rollup
from collector.ledger.columns import ID, Table
from collector.ledger.exclusion import find_excluded_ids, flag_excluded, select_in_force
from collector.ledger.file import (
    HistoryUnavailable,
    read_ledger_name,
    read_series,
)
from collector.ledger.renamed import under_all_names
from collector.ledger.rollup import SeriesGrouping
from collector.ledger.sealing import read_exclusions
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.counts import counts_of, latency_of
from fivenines_core.wire.series import Series
lazy from collector.history.manifest import ManifestError
lazy from collector.history.reading import History

SMALL_SUMMARY_BYTES = 8 * 1024
"""A summary up to this size, a few thousand series, costs less to sum than to query by itself."""
BATCH_ROWS = 65_536
GROUPINGS_MAX = 16
SERIES_LOOKUPS_MAX = 5_000
"""The most series that are looked up individually in an open interval; for more, the whole interval is read."""


class IntervalReader:
    """Reads the intervals of one file. ``series`` has the series that were read so far, by their ids in that file."""

    def __init__(self, history: History | None, renames: Renames) -> None:
        self._history = history
        self._renames = renames
        self.series: dict[int, Series] = {}
        self._groupings: dict[tuple[str, ...], SeriesGrouping] = {}

    def read_rows(
        self,
        database: sqlite3.Connection,
        start: int,
        source: Source | None,
        by: tuple[str, ...] | None,
        max_version: int | None,
    ) -> list[IntervalRow]:
        """Return an interval's rows, summed ``by`` these dimensions if they are given."""
        version, table = self.read_with_exclusions(
            database, start, max_version, summary=rollup.summary_suffices(source, by)
        )
        # Row numbers are ids of series in the file, but indexes into a list for rows that are grouped or from the
        # history.
        series_lookup: Sequence[Series] | Mapping[int, Series] = self.series
        from_history = self._read_from_history(database, start, max_version, version)
        if from_history is not None:
            version, (stored, table) = from_history
            series_lookup = [self._renames.series(series) for series in stored]
        if by is None:
            rows = columns.table_to_rows(table)
        elif from_history is not None:
            rows, series_lookup = rollup.roll_up(series_lookup, table, by)  # type: ignore[arg-type]
        else:
            grouping = self._get_grouping(by)
            rows, series_lookup = grouping.roll_up(table), grouping.names
        return [
            IntervalRow(
                series=series_lookup[number],
                start=start,
                version=version,
                counts=counts_of(row_counts),
                latency=latency_of(row_counts),
                untrusted=bool(flags & columns.UNTRUSTED),
                excluded=bool(flags & columns.EXCLUDED),
            )
            for (number, flags), row_counts in rows.items()
            if source is None or series_lookup[number].source is source
        ]

    def _read_from_history(
        self, database: sqlite3.Connection, start: int, max_version: int | None, version: int
    ) -> tuple[int, tuple[list[Series], Table]] | None:
        """Return the history's version of an interval and its data, if it is newer than the file's ``version``."""
        history = self.load_history(database, start, start + 1)
        if history is None:
            return None
        ledger = read_ledger_name(database)
        history_version = history.catalog.newest_version(ledger, start, max_version)
        if history_version <= version:
            return None
        return history_version, history.read_interval(ledger, start, history_version)

    def list_starts(self, database: sqlite3.Connection, first: int, end: float) -> list[int]:
        """Return the starts of the intervals in the span that the file or the history has."""
        starts = set(list_local_starts(database, first, end))
        history = self.load_history(database, first, end)
        if history is not None:
            starts |= set(history.catalog.starts(read_ledger_name(database), first, end))
        return sorted(starts)

    def load_history(self, database: sqlite3.Connection, first: float, end: float) -> History | None:
        """Return the history with its manifests loaded; raises :class:`HistoryUnavailable` if needed but unreadable."""
        if self._history is not None:
            try:
                self._history.ensure_loaded()
            except (HistoryUnavailable, ManifestError) as error:
                if database.execute(_ONLY_IN_HISTORY, (first, end)).fetchone() is not None:
                    raise HistoryUnavailable(str(error)) from error
        return self._history

    def read_with_exclusions(
        self,
        database: sqlite3.Connection,
        start: int,
        max_version: int | None,
        *,
        summary: bool,
        only: Sequence[int] | None = None,
    ) -> tuple[int, Table]:
        """Return an interval's version and columns, applying exclusions if it is not sealed yet.

        ``summary`` chooses a sealed version's summary. ``only`` has the ids of the series that are needed of an open
        one.
        """
        version, table = _read_columns(database, start, max_version, summary=summary, only=only)
        self.read_new_series(database)
        if not version:
            names = ((number, self.series[number]) for number in np.unique(table[ID]).tolist())
            exclusions = under_all_names(select_in_force(read_exclusions(database)), self._renames)
            table = flag_excluded(table, find_excluded_ids(exclusions, start, names))
        return version, table

    def read_new_series(self, database: sqlite3.Connection) -> None:
        """Read the series that were added since the last call, under the current names of their services."""
        stored = read_series(database, after=len(self.series))
        self.series.update((number, self._renames.series(series)) for number, series in stored)

    def _get_grouping(self, by: tuple[str, ...]) -> SeriesGrouping:
        if by not in self._groupings:
            if len(self._groupings) >= GROUPINGS_MAX:
                self._groupings.clear()
            self._groupings[by] = SeriesGrouping(by)
        self._groupings[by].update(self.series)
        return self._groupings[by]


_ONLY_IN_HISTORY = (
    "SELECT 1 FROM exports WHERE start >= ? AND start < ? AND NOT EXISTS (SELECT 1 FROM sealed"
    " WHERE sealed.start = exports.start AND sealed.version = exports.version) LIMIT 1"
)
"""Query for a version in the span that is in the history and no longer in the file."""


def version_limit(max_version: int | None) -> int:
    """Return the highest version that a query may read. None allows every version."""
    return 2**31 if max_version is None else max_version


def list_local_starts(database: sqlite3.Connection, first: int, end: float) -> list[int]:
    """Return the starts of the file's intervals in the span, reading only the first row of each open one."""
    # The table ``running`` has a row for each series of each open interval. The recursion jumps from one start to the
    # next, where DISTINCT would read all those rows.
    query = (
        "WITH RECURSIVE open (start) AS (SELECT min(start) FROM running WHERE start >= ?1"
        " UNION ALL SELECT (SELECT min(start) FROM running WHERE start > open.start) FROM open WHERE open.start IS NOT NULL)"
        " SELECT start FROM sealed WHERE start >= ?1 AND start < ?2 UNION SELECT start FROM open WHERE start < ?2 ORDER BY 1"
    )
    return [start for (start,) in database.execute(query, (first, end))]


def take_small_summaries(
    database: sqlite3.Connection, remaining: dict[int, int], kind: str
) -> Iterator[list[tuple[int, int, Table]]]:
    """Yield the start, version and counts of the sealed intervals whose summary is small, in batches.

    ``remaining`` has the wanted versions by start. Those that are yielded are removed from it.
    """
    query = (
        "SELECT start, version, summary FROM sealed WHERE start BETWEEN ? AND ? AND length(summary) <= ? ORDER BY start"
    )
    # The other kinds need no latency buckets, which take most of the time to decompress.
    unpack = columns.unpack_table if kind in ("latency", "locations") else columns.OutcomeUnpacker().unpack
    batch, rows = [], 0
    for start, version, summary in database.execute(
        query, (min(remaining, default=0), max(remaining, default=0), SMALL_SUMMARY_BYTES)
    ):
        if remaining.get(start) == version:
            del remaining[start]
            counts = unpack(summary)
            batch.append((start, version, counts))
            rows += counts.shape[1]
        if rows >= BATCH_ROWS:
            yield batch
            batch, rows = [], 0
    if batch:
        yield batch


def _read_columns(
    database: sqlite3.Connection,
    start: int,
    max_version: int | None,
    *,
    summary: bool,
    only: Sequence[int] | None = None,
) -> tuple[int, Table]:
    """Return the newest sealed version up to ``max_version`` and its columns, else the running counts as version 0."""
    database.execute("BEGIN")  # one snapshot: an interval that is sealed meanwhile is seen before or after, not between
    try:
        sealed = database.execute(
            "SELECT version, CASE ? WHEN 1 THEN summary ELSE body END FROM sealed WHERE start = ? AND version <= ?"
            " ORDER BY version DESC LIMIT 1",
            (summary, start, version_limit(max_version)),
        ).fetchone()
        if sealed:
            version, body = sealed
            return version, columns.unpack_table(body)
        if max_version in (None, 0):
            return 0, _read_unsealed_table(database, start, only)
        return 0, columns.sum_tables([])
    finally:
        database.rollback()


def _read_unsealed_table(database: sqlite3.Connection, start: int, only: Sequence[int] | None = None) -> Table:
    """Return the running counts of an interval that is not sealed yet; ``only`` limits the series that are needed."""
    if only is None or len(only) > SERIES_LOOKUPS_MAX:
        rows = database.execute("SELECT * FROM running WHERE start = ?", (start,)).fetchall()
    else:
        query = "SELECT running.* FROM json_each(?) AS one CROSS JOIN running ON running.start = ? AND running.series = one.value"
        rows = database.execute(query, (msgspec.json.encode(only).decode(), start)).fetchall()
    return columns.sum_tables([np.array([row[1:] for row in rows], dtype=np.int64).reshape(-1, columns.COLUMNS).T])
