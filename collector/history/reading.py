"""Query the Parquet history, the long-term store of the ledger's request counts (shell).

It serves the rows of one five-minute interval, totals over a time span, and availability counts. Totals come from
roll-ups. Availability comes from a SQLite index of the roll-ups where possible.

A *manifest* lists the files of one hour or day, and the *catalog* holds all manifests. A *roll-up* is a file whose
counts are already summed by resource, or by zone and check. :mod:`collector.history.plan` chooses the files to read.
Each of its *reads* names a manifest and the versions of intervals that are wanted from it. A read is ``whole`` if the
manifest's files hold nothing else.

A ``kind`` of totals says by which dimensions counts are summed; ``layout.SUMMED`` has those, and ``KINDS`` the counts
that are added up. A manifest's files have kinds too, and each kind of totals is read from one of them:

| Kind of totals                                        | Kind of files                             |
|-------------------------------------------------------|-------------------------------------------|
| ``tables``, ``cells`` (the ``ROLLUPS``)               | the same, of a day or of an hour          |
| ``slots``                                             | the same, of an hour                      |
| ``checks``, ``latency``, ``locations``, ``hosts``     | ``intervals``, with a row for each series |
"""

import logging
import math
import sqlite3
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from collector.history import arrow, layout, manifest
from collector.history.footers import FooterCache
from collector.history.index import HistoryIndex
from collector.history.layout import ROLLUPS
from collector.history.manifest import Manifest, ManifestError
from collector.history.plan import ManifestCatalog, PlannedRead
from collector.history.storage import HistoryStorage
from collector.history.sums import split_by_selection, table_to_totals
from collector.ledger.arrow_arrays import from_numpy, split_dictionary_column, to_numpy
from collector.ledger.availability import PartialCounts, choose_rollup, sum_partial_counts
from collector.ledger.columns import Table
from collector.ledger.file import HistoryUnavailable
from collector.ledger.total_grouping import failing_traffic
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import KINDS, Totals, merge_totals

logger = logging.getLogger("collector.history")

READERS = 4
"""The number of files read at a time; reading waits more for the disk or bucket than for the CPU."""
CACHED_FILES_MAX, CACHED_FILE_BYTES_MAX = 8, 32 * 1024 * 1024
RETRY_SECONDS = 10.0

_COLUMNS = {kind: (*by, "start", "version", "recused", "excluded", *KINDS[kind]) for kind, by in layout.SUMMED.items()}


class History:
    """Thread-safe reader of a history. It keeps the manifests in memory; :meth:`refresh` loads new ones.

    A reader that makes one pass over a ``span`` of time loads only the manifests of its days, and caches no footers.
    """

    def __init__(
        self, storage: HistoryStorage, index: HistoryIndex | None = None, *, span: tuple[int, int] | None = None
    ) -> None:
        self.storage = storage
        self._index = index
        self.catalog = ManifestCatalog()
        """Queries read it without the lock, so it must never lack a manifest that it had and that is still valid."""
        self._lock = threading.Lock()
        self._file_cache: dict[str, pa.Table] = {}
        self._footers = FooterCache() if span is None else FooterCache(0)
        self._span = span
        self._is_loaded = False
        self._last_failure: tuple[float, str] | None = None
        self._readers = ThreadPoolExecutor(READERS, thread_name_prefix="history")
        # A query about one resource must not wait for the files of a whole report.
        self._quick_readers = ThreadPoolExecutor(READERS, thread_name_prefix="history-quick")

    def close(self) -> None:
        """Wait for running reads, then close the index."""
        for readers in (self._readers, self._quick_readers):
            readers.shutdown(wait=True, cancel_futures=True)
        if self._index is not None:
            self._index.close()

    def ensure_loaded(self) -> None:
        """Load the manifests unless already loaded; raises as :meth:`refresh`.

        A recent failure is raised without a retry.
        """
        if self._is_loaded:
            return
        if self._last_failure is not None:
            failed_at, cause = self._last_failure
            if time.monotonic() - failed_at < RETRY_SECONDS:
                raise HistoryUnavailable(cause)
        try:
            self.refresh()
        except (HistoryUnavailable, ManifestError) as error:
            self._last_failure = (time.monotonic(), str(error))
            raise

    def load_from_index(self) -> None:
        """Load the manifests cached in the index, so that the first query need not wait for :meth:`refresh`."""
        try:
            bodies = self._use_index(HistoryIndex.manifests) or {}
            cached = {path: manifest.decode(body) for path, body in bodies.items()}
        except ManifestError as error:
            logger.warning("the history is read again, because its index holds a damaged manifest: %s", error)
            return
        with self._lock:
            for path, cached_manifest in cached.items():
                self.catalog.add(path, cached_manifest)
            self._is_loaded = bool(cached)

    def index_next(self, ledger: str) -> bool:
        """Index one more manifest's files, newest first; if none is left, prune the index and return False.

        Raises as :meth:`refresh`.
        """
        indexed = self._use_index(HistoryIndex.files)
        if indexed is None:
            return False
        self.ensure_loaded()
        # The index has one sum for all intervals of a manifest, so it is of use only for a whole read.
        all_reads = self.catalog.plan_rollups(ledger, first=0, end=math.inf, max_version=None, leave=frozenset())
        wanted = {read.manifest.digest: read for read in all_reads if read.whole}
        missing = [read for digest, read in wanted.items() if digest not in indexed]
        if missing:
            newest = max(missing, key=lambda read: read.manifest.start).manifest
            counts_by_selection = self.read_selection_counts(newest)
            self._use_index(lambda index: index.add_counts(newest, counts_by_selection))
        elif obsolete := indexed - wanted.keys():
            self._use_index(lambda index: index.forget(obsolete))
        return bool(missing)

    def _use_index[T](self, work: Callable[[HistoryIndex], T]) -> T | None:
        """Run ``work`` on the index; return None if there is none.

        An index that fails is discarded, and rebuilt at the next start. The files hold the same data.
        """
        index = self._index  # another thread may discard it meanwhile
        if index is None:
            return None
        try:
            return work(index)
        except sqlite3.Error as error:
            logger.error("the history's index is not used until the next start, so queries read the files: %s", error)  # noqa: TRY400
            index.discard()
            self._index = None
            return None

    def read_selection_counts(self, source: Manifest) -> dict[str, list[PartialCounts]]:
        """Read a manifest's roll-ups and return the availability counts of each resource, zone and check in them.

        The keys are those of the index, which :func:`collector.history.layout.selection_key` makes.
        """
        counts: dict[str, list[PartialCounts]] = {}
        for kind in ROLLUPS:
            everything = PlannedRead(source, {}, whole=True)
            tables = [self._read(file.path, _COLUMNS[kind], {}, everything) for file in source.files_of_kind(kind)]
            for totals in (table_to_totals(kind, table) for table in tables if table.num_rows):
                counts |= split_by_selection(totals)
        return counts

    def refresh(self) -> None:
        """Load new manifests, and forget those whose files retention removed.

        Raises :class:`collector.history.storage.HistoryUnavailable`, or
        :class:`collector.history.manifest.ManifestError`.
        """
        with self._lock:
            paths = set(self._list_manifests())
            # When retention deletes the files of ``NAME.json``, it leaves that manifest, and adds ``NAME.removed.json``.
            markers = {path for path in paths if path.endswith(".removed.json")}
            expired = {marker.removesuffix(".removed.json") + ".json" for marker in markers}
            loaded = set(self.catalog.manifests)
            gone = expired | (loaded - paths)
            new = sorted(path for path in paths - markers - gone - loaded if path.endswith(".json"))
            read_all = map if self.storage.is_local else self._readers.map  # threads only slow small local reads down
            bodies = dict(zip(new, read_all(self.storage.read, new), strict=True))
            # A damaged manifest must raise before the catalog changes. The index only gets those that are still new.
            decoded = {path: manifest.decode(body) for path, body in bodies.items()}
            if gone & loaded:
                self.catalog = self.catalog.without(gone)
            for path, new_manifest in decoded.items():
                self.catalog.add(path, new_manifest)
            if new or gone:
                self._use_index(lambda index: index.update_manifests(bodies, gone))
            self._is_loaded = True

    def _list_manifests(self) -> list[str]:
        paths = self.storage.list("manifests")
        if self._span is None:
            return paths
        # A path such as ``manifests/date=2026-11-24/13-LEDGER-1.json`` has its date in a form that sorts as text.
        first, last = map(layout.format_date, self._span)
        return [path for path in paths if first <= path.partition("date=")[2][: len(first)] <= last]

    def add(self, written: Manifest) -> None:
        """Add a manifest that this process has just written."""
        path = written.path
        with self._lock:
            if path not in self.catalog.manifests:
                self.catalog.add(path, written)
                self._use_index(lambda index: index.update_manifests({path: written.encode()}))

    def read_interval(self, ledger: str, start: int, version: int) -> tuple[list[Series], Table]:
        """Return one stored version of an interval: its series, and a table whose first column indexes them."""
        zones: dict[str, pa.Table] = {}
        for read in self.catalog.plan_hours(ledger, {start: version}):
            for file in read.manifest.files_of_kind("intervals"):
                table = self._read_whole_file(file.path)
                table = arrow.filter_rows(table, _mask_wanted_rows(table, read)) if table.num_rows else table
                if table.num_rows:
                    zones[layout.parse_zone(file.path)] = table
        return arrow.to_ledger_table(zones)

    def _read_whole_file(self, path: str) -> pa.Table:
        """Read a whole file. The last few small ones are cached, because the next interval is usually requested too."""
        with self._lock:
            if path in self._file_cache:
                return self._file_cache[path]
        with self.storage.open(path) as source:
            table = pq.ParquetFile(source).read(use_threads=False)
        if table.nbytes <= CACHED_FILE_BYTES_MAX:
            with self._lock:
                if len(self._file_cache) >= CACHED_FILES_MAX:
                    self._file_cache.pop(next(iter(self._file_cache)))
                self._file_cache[path] = table
        return table

    def totals(
        self,
        kind: str,
        start: float,
        end: float,
        *,
        ledgers: Iterable[str] | None = None,
        version: int | None = None,
        where: Mapping[str, str] | None = None,
        leave: frozenset[int] = frozenset(),
    ) -> Totals:
        """Return the sums of the intervals that begin in ``[start, end)``, over all ``ledgers``.

        ``where`` filters by dimensions of the roll-up, and does not apply to slots. ``version`` is the highest version
        to read. ``leave`` has the starts of intervals to skip, because the caller reads them from the ledger.
        """
        reads = [
            read
            for ledger in (self.catalog.ledgers() if ledgers is None else ledgers)
            for read in self.catalog.plan_rollups(ledger, interval_of(start), end, version, leave)
        ]
        if kind == "slots":  # they have hourly files only
            return self._sum_rollups(kind, self._by_hour(reads), {})
        if kind in ROLLUPS:
            return self._sum_rollups(kind, reads, where or {})
        return self._sum_series(kind, reads, where or {})

    def _by_hour(self, reads: Sequence[PlannedRead]) -> list[PlannedRead]:
        """Replace the reads of whole days by those of their hours."""
        return [hour for read in reads for hour in self.catalog.plan_hours(read.manifest.ledger, read.wanted)]

    def read_partial_counts(
        self,
        ledger: str,
        start: float,
        end: float,
        *,
        version: int | None,
        where: Mapping[str, str],
        leave: frozenset[int],
    ) -> list[PartialCounts]:
        """Return one ledger's partial availability counts for ``where``, over intervals beginning in ``[start, end)``.

        They come from the index; files that it does not cover are read directly.
        """
        first = interval_of(start)
        reads = self.catalog.plan_rollups(ledger, first, end, version, leave)
        # The index finds a manifest by the start of its hour or day, which may lie up to a day before ``first``.
        indexed = self._use_index(lambda index: index.read_partial_counts(where, first - DAY_SECONDS, end)) or {}
        unindexed = [read for read in reads if not read.whole or read.manifest.digest not in indexed]
        from_index = [counts for read in reads if read.whole for counts in indexed.get(read.manifest.digest, ())]
        if not unindexed:
            return from_index
        totals = self._sum_rollups(choose_rollup(where), unindexed, where)
        return from_index + sum_partial_counts(totals)

    def _sum_rollups(self, kind: str, reads: Sequence[PlannedRead], where: Mapping[str, str]) -> Totals:
        jobs = [(file.path, read) for read in reads for file in read.manifest.files_of_kind(kind)]
        readers = self._quick_readers if where else self._readers
        read_all = readers.map if len(jobs) > 1 else map

        def read_file(job: tuple[str, PlannedRead]) -> pa.Table:
            path, read = job
            return self._read(path, _COLUMNS[kind], where, read)

        tables = list(read_all(read_file, jobs))
        non_empty = [table for table in tables if table.num_rows]
        if not non_empty:
            return Totals.empty(kind)
        return merge_totals([table_to_totals(kind, pa.concat_tables(non_empty).unify_dictionaries())])

    def _sum_series(self, kind: str, reads: Sequence[PlannedRead], where: Mapping[str, str]) -> Totals:
        """Sum the per-series files, for the kinds of totals that have no roll-up.

        These files are large, so each is reduced to its sums as soon as it has been read.
        """
        # These files lack ``zone`` and ``at_node``. The first comes from the file's path, and the second from ``node``.
        by_place = "zone" in layout.SUMMED[kind]
        columns = [name for name in _COLUMNS[kind] if name not in ("zone", "at_node")]
        if by_place:
            columns.append("node")

        def sum_file(job: tuple[str, PlannedRead]) -> Totals:
            path, read = job
            table = self._read(path, columns, where, read)
            if not table.num_rows:
                return Totals.empty(kind)
            table = arrow.add_place_columns(table, layout.parse_zone(path)) if by_place else table
            totals = merge_totals([table_to_totals(kind, table)])
            if kind == "hosts":  # this kind says where real requests failed, and has no other rows
                return failing_traffic(totals)
            return totals

        jobs = [(file.path, read) for read in self._by_hour(reads) for file in read.manifest.files_of_kind("intervals")]
        return merge_totals([Totals.empty(kind), *self._readers.map(sum_file, jobs)])

    def build_day_rollups(self, ledger: str, day: int) -> dict[str, pa.Table]:
        """Combine the newest versions of a day from its hourly roll-ups, sorted for writing."""
        by_kind = {}
        starts = range(day, day + DAY_SECONDS, INTERVAL_SECONDS)
        wanted = {start: version for start in starts if (version := self.catalog.newest_version(ledger, start))}
        for kind, by in ROLLUPS.items():
            reads = self.catalog.plan_hours(ledger, wanted)
            tables = [
                self._read(part.path, None, {}, read) for read in reads for part in read.manifest.files_of_kind(kind)
            ]
            combined = pa.concat_tables(tables).unify_dictionaries().combine_chunks()
            by_kind[kind] = combined.take(from_numpy(arrow.argsort_rows(combined, (*by, "start", "version"))))
        return by_kind

    def _read(
        self, path: str, columns: Iterable[str] | None, where: Mapping[str, str], planned_read: PlannedRead
    ) -> pa.Table:
        """Read the wanted rows of a file, skipping row groups that cannot contain any."""
        names = list(columns) if columns is not None else None
        with self.storage.open(path) as source:
            footer = self._footers.get(path, source)
            groups = footer.find_row_groups(where)
            table = pq.ParquetFile(source, metadata=footer.metadata).read_row_groups(
                groups, columns=names, use_threads=False
            )
        for name, value in where.items():
            codes, values = split_dictionary_column(table[name])
            table = arrow.filter_rows(table, codes == (values.index(value) if value in values else -1))
        if not planned_read.whole and table.num_rows:
            table = arrow.filter_rows(table, _mask_wanted_rows(table, planned_read))
        return table


def _mask_wanted_rows(table: pa.Table, planned_read: PlannedRead) -> NDArray[np.bool_]:
    """Return a mask of the rows that belong to a wanted interval at its wanted version."""
    starts = np.array(sorted(planned_read.wanted), dtype=np.int64)
    versions = np.array([planned_read.wanted[start] for start in starts.tolist()], dtype=np.int64)
    row_starts = arrow.read_starts(table)
    # Look up each row's start among the wanted ones. One that is not there gets a neighbour's index, and fails below.
    index = np.minimum(np.searchsorted(starts, row_starts), len(starts) - 1)
    mask: NDArray[np.bool_] = (starts[index] == row_starts) & (versions[index] == to_numpy(table["version"]))
    return mask
