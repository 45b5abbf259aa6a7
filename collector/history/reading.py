"""Questions to the history: one interval as it was sealed, sums from the roll-ups, or what the index says of one subject (shell)."""

import logging
import math
import sqlite3
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from collector.history import arrow, layout, manifest
from collector.history.footers import Footers
from collector.history.index import Index
from collector.history.layout import DAY_SECONDS, ROLLUPS, kind_of
from collector.history.manifest import HistoryUnavailable, Manifest, ManifestError
from collector.history.plan import Known, Reading
from collector.history.store import Store
from collector.history.sums import by_subject, totals_of
from collector.ledger.availability import Share, shares
from collector.ledger.columns import Table
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import KINDS, Totals, merged

logger = logging.getLogger("collector.history")

READERS = 4
"""Files read at a time: they wait for a disk or a bucket more than for a core."""
KEPT_MAX, KEPT_BYTES_MAX = 8, 32 * 1024 * 1024
AGAIN_SECONDS = 10.0

_COLUMNS = {kind: (*by, "start", "version", "recused", "excluded", *KINDS[kind]) for kind, by in layout.SUMMED.items()}

T = TypeVar("T")


class History:
    """Knows the manifests; :meth:`refresh` looks for new ones. May be used from several threads."""

    def __init__(self, store: Store, index: Index | None = None) -> None:
        self.store = store
        self._index = index
        self.known = Known()
        self._seen: set[str] = set()
        self._lock = threading.Lock()
        self._kept: dict[str, pa.Table] = {}
        self._footers = Footers()
        self._is_known = False
        self._unknown: tuple[float, str] | None = None
        self._readers = ThreadPoolExecutor(READERS, thread_name_prefix="history")
        # A question about one table must not wait for the files of a whole report.
        self._quick_readers = ThreadPoolExecutor(READERS, thread_name_prefix="history-quick")

    def close(self) -> None:
        """Wait for what is being read."""
        for readers in (self._readers, self._quick_readers):
            readers.shutdown(wait=True, cancel_futures=True)
        if self._index is not None:
            self._index.close()

    def know(self) -> None:
        """Read the manifests, if that was never done; raises as :meth:`refresh`. A store that failed just now is not asked again."""
        if self._is_known:
            return
        if self._unknown is not None and time.monotonic() - self._unknown[0] < AGAIN_SECONDS:
            raise HistoryUnavailable(self._unknown[1])
        try:
            self.refresh()
        except (HistoryUnavailable, ManifestError) as error:
            self._unknown = (time.monotonic(), str(error))
            raise

    def recall(self) -> None:
        """Know what the index knows: a question that comes first need not wait for the manifests. :meth:`refresh` brings what is new."""
        try:
            kept = {path: manifest.decode(body) for path, body in (self._ask_index(Index.manifests) or {}).items()}
        except ManifestError as error:
            logger.warning("the history is read anew, its index holds a damaged manifest: %s", error)
            return
        with self._lock:
            for path, one in kept.items():
                self.known.add(path, one)
            self._seen |= set(kept)
            self._is_known = bool(kept)

    def index_next(self, ledger: str) -> bool:
        """Take one more file into the index, the newest first, or let go of those that answer nothing any more; False: all is done.

        Raises as :meth:`refresh`.
        """
        have = self._ask_index(Index.files)
        if have is None:
            return False
        self.know()
        wanted = {
            one.manifest.digest: one for one in self.known.rollups(ledger, 0, math.inf, None, frozenset()) if one.whole
        }
        missing = [one for digest, one in wanted.items() if digest not in have]
        if missing:
            newest = max(missing, key=lambda one: one.manifest.start).manifest
            said = self.said_by(newest)
            self._ask_index(lambda index: index.learn(newest, said))
        elif old := have - wanted.keys():
            self._ask_index(lambda index: index.forget(old))
        return bool(missing)

    def _ask_index(self, work: Callable[[Index], T]) -> T | None:
        """None without an index. One that fails is done without, and made anew at the next start: files say the same."""
        if self._index is None:
            return None
        try:
            return work(self._index)
        except sqlite3.Error as error:
            logger.error("the history's index is given up until the next start, questions read files: %s", error)  # noqa: TRY400
            self._index.discard()
            self._index = None
            return None

    def said_by(self, one: Manifest) -> dict[str, list[Share]]:
        """What the files of a manifest say of everything that can be asked about."""
        found: dict[str, list[Share]] = {}
        for kind in ROLLUPS:
            everything = Reading(one, {}, whole=True)
            tables = [self._read(part.path, _COLUMNS[kind], {}, everything) for part in one.of_kind(kind)]
            for totals in (totals_of(kind, table) for table in tables if table.num_rows):
                found |= by_subject(totals)
        return found

    def refresh(self) -> None:
        """Take in the manifests that are new, and forget those whose files retention removed.

        Raises :class:`collector.history.store.HistoryUnavailable`, or :class:`collector.history.manifest.ManifestError`.
        """
        with self._lock:
            paths = set(self.store.list("manifests"))
            removed = {path for path in paths if path.endswith(".removed.json")}
            gone = {path.removesuffix(".removed.json") + ".json" for path in removed} | (self._seen - paths)
            if gone & self._seen:
                self.known, self._seen = Known(), set()
            new = sorted(path for path in paths - removed - gone - self._seen if path.endswith(".json"))
            bodies = dict(zip(new, self._readers.map(self.store.read, new), strict=True))
            for path, body in bodies.items():
                self.known.add(path, manifest.decode(body))
            self._seen |= set(new)
            if new or gone:
                self._ask_index(lambda index: index.keep_manifests(bodies, gone))
            self._is_known = True

    def add(self, one: Manifest) -> None:
        """A manifest that was just written by this process."""
        naming = layout.day_manifest if one.seconds == DAY_SECONDS else layout.hour_manifest
        path = naming(one.start, one.ledger, one.number)
        with self._lock:
            if path not in self._seen:
                self.known.add(path, one)
                self._seen.add(path)
                self._ask_index(lambda index: index.keep_manifests({path: one.encode()}))

    def interval(self, ledger: str, start: int, version: int) -> tuple[list[Series], Table]:
        """A version as it was sealed: series, and a table whose first column is an index into them."""
        zones: dict[str, pa.Table] = {}
        for one in self.known.hours(ledger, {start: version}):
            for part in one.manifest.of_kind("intervals"):
                table = self._whole(part.path)
                table = arrow.pick(table, _is_wanted(table, one)) if table.num_rows else table
                if table.num_rows:
                    zones[layout.zone_of(part.path)] = table
        return arrow.series_and_table(zones)

    def _whole(self, path: str) -> pa.Table:
        """A whole file; the last few that are not large are kept, for who asks for an interval asks for the next one, too."""
        with self._lock:
            if path in self._kept:
                return self._kept[path]
        with self.store.open(path) as source:
            table = pq.ParquetFile(source).read(use_threads=False)
        if table.nbytes <= KEPT_BYTES_MAX:
            with self._lock:
                if len(self._kept) >= KEPT_MAX:
                    self._kept.pop(next(iter(self._kept)))
                self._kept[path] = table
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
        """Sums of the intervals that begin in ``[start, end)``, of all ``ledgers`` together; ``where``: dimensions of the roll-up."""
        readings = [
            one
            for ledger in (self.known.ledgers() if ledgers is None else ledgers)
            for one in self.known.rollups(ledger, interval_of(start), end, version, leave)
        ]
        return self._latency(readings, where or {}) if kind == "latency" else self._totals(kind, readings, where or {})

    def shares(
        self,
        ledger: str,
        start: float,
        end: float,
        *,
        version: int | None,
        where: Mapping[str, str],
        leave: frozenset[int],
    ) -> list[Share]:
        """What one ledger's intervals that begin in ``[start, end)`` say of one subject; files that the index does not know are read."""
        first = interval_of(start)
        readings = self.known.rollups(ledger, first, end, version, leave)
        known = self._ask_index(lambda index: index.shares(where, first - DAY_SECONDS, end)) or {}
        rest = [one for one in readings if not one.whole or one.manifest.digest not in known]
        found = [share for one in readings if one.whole for share in known.get(one.manifest.digest, ())]
        return found + (shares(self._totals(kind_of(where), rest, where)).get(0, []) if rest else [])

    def _totals(self, kind: str, readings: Sequence[Reading], where: Mapping[str, str]) -> Totals:
        jobs = [(part.path, one) for one in readings for part in one.manifest.of_kind(kind)]
        readers = self._quick_readers if where else self._readers
        tables = list(readers.map(lambda job: self._read(job[0], _COLUMNS[kind], where, job[1]), jobs))
        found = [table for table in tables if table.num_rows]
        if not found:
            return Totals.empty(kind)
        return merged([totals_of(kind, pa.concat_tables(found).unify_dictionaries())])

    def _latency(self, readings: Iterable[Reading], where: Mapping[str, str]) -> Totals:
        """From the files of every series: no roll-up has latencies. They are large, so each is added up as soon as it is read."""

        def summed(job: tuple[str, Reading]) -> Totals:
            table = self._read(job[0], _COLUMNS["latency"], where, job[1])
            return merged([totals_of("latency", table)]) if table.num_rows else Totals.empty("latency")

        hours = [hour for one in readings for hour in self.known.hours(one.manifest.ledger, one.wanted)]
        jobs = [(part.path, one) for one in hours for part in one.manifest.of_kind("intervals")]
        return merged([Totals.empty("latency"), *self._readers.map(summed, jobs)])

    def day_rollups(self, ledger: str, day: int) -> dict[str, pa.Table]:
        """The newest versions of a day out of the hours' roll-ups, in the order of a file."""
        found = {}
        wanted = {s: self.known.newest(ledger, s) for s in range(day, day + DAY_SECONDS, INTERVAL_SECONDS)}
        for kind, by in ROLLUPS.items():
            readings = self.known.hours(ledger, {s: v for s, v in wanted.items() if v})
            tables = [self._read(part.path, None, {}, one) for one in readings for part in one.manifest.of_kind(kind)]
            whole = pa.concat_tables(tables).unify_dictionaries().combine_chunks()
            found[kind] = whole.take(arrow.order_of(whole, (*by, "start", "version")))
        return found

    def _read(self, path: str, columns: Iterable[str] | None, where: Mapping[str, str], wanted: Reading) -> pa.Table:
        """The rows of a file that are wanted; row groups that cannot have any are not read."""
        names = list(columns) if columns is not None else None
        with self.store.open(path) as source:
            footer = self._footers.of(path, source)
            groups = footer.groups(where)
            table = pq.ParquetFile(source, metadata=footer.metadata).read_row_groups(
                groups, columns=names, use_threads=False
            )
        for name, value in where.items():
            codes, known = arrow.codes_of(table[name])
            table = arrow.pick(table, codes == (known.index(value) if value in known else -1))
        if not wanted.whole and table.num_rows:
            table = arrow.pick(table, _is_wanted(table, wanted))
        return table


def _is_wanted(table: pa.Table, wanted: Reading) -> NDArray[np.bool_]:
    """Rows whose interval is wanted, at the version that is."""
    starts = np.array(sorted(wanted.wanted), dtype=np.int64)
    versions = np.array([wanted.wanted[start] for start in starts.tolist()], dtype=np.int64)
    mine = arrow.starts_of(table)
    place = np.minimum(np.searchsorted(starts, mine), len(starts) - 1)
    found: NDArray[np.bool_] = (starts[place] == mine) & (versions[place] == arrow.numbers(table["version"]))
    return found
