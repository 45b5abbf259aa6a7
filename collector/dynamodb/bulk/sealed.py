"""Write and read finished five-minute intervals of bulk counters as Parquet files (shell).

A file is never changed: if counts arrive late, the interval is written again as a new file with the next *version*
number.

Files are named ``sealed/<start>-v<version>-<cursor>.parquet``, where the cursor is the number of the last log entry
included. They spell out each series' dimensions, so that any tool can read them. Rows are sorted by series id in row
groups of 32,768. A query about one table can therefore use the row groups' statistics to skip most of the file.
"""

import re
from collections import OrderedDict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.dictionary import DIMENSIONS, SeriesDictionary, split_keys
from collector.ledger.arrow_arrays import from_numpy, from_strings, to_numpy
from collector.ledger.grouping import renumbered
from fivenines_core.dynamodb.column_batch import PLACES
from fivenines_core.io.durable_files import make_folder, replacing
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.counts import OUTCOMES

ROW_GROUP = 32_768
OPEN_FILES_MAX = 512
"""The number of files whose Parquet metadata is cached. The files themselves do not stay open."""
COLUMN_OF = dict(
    zip(
        PLACES,
        (*OUTCOMES, *(f"latency_le_{bound:g}_ms" for bound in LATENCY_BOUNDS_MS), "latency_over_ms"),
        strict=True,
    )
)
"""The Parquet column name of each outcome and latency bucket, the same as in the ledger's history."""
SEALED_NAME = re.compile(r"(\d+)-v(\d+)-(\d+)\.parquet")
"""A sealed file's name: the interval's start, the version, and the number of the last log entry included."""


@dataclass(frozen=True, slots=True)
class SealedFile:
    """The file of one version of an interval; it includes all counts up to the feed cursor ``through``."""

    start: int
    version: int
    through: int
    path: Path


class SealedIntervals:
    """The sealed files in a folder; reads use the newest version of each interval."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        make_folder(folder)
        self.newest: dict[int, SealedFile] = {}
        self._metadata: OrderedDict[Path, Any] = OrderedDict()
        for path in sorted(folder.glob("*.draft")):
            path.unlink()
        for path in folder.glob("*.parquet"):
            if match := SEALED_NAME.fullmatch(path.name):
                self._add(SealedFile(int(match[1]), int(match[2]), int(match[3]), path))

    def _add(self, sealed: SealedFile) -> None:
        if sealed.start not in self.newest or self.newest[sealed.start].version < sealed.version:
            self.newest[sealed.start] = sealed

    @property
    def through(self) -> dict[int, int]:
        """The feed cursor up to which each interval is sealed, by interval start."""
        return {start: sealed.through for start, sealed in list(self.newest.items())}

    def write(self, start: int, late: IntervalCounts, through: int, dictionary: SeriesDictionary) -> SealedFile:
        """Write the interval's next version, the previous one plus ``late``; durable on return.

        ``late`` holds the counts that no version has yet, which for version 1 are all of them. ``through`` is the
        cursor of the last log entry included.
        """
        before = self.newest.get(start)
        counts = IntervalCounts()
        counts.merge(late)
        if before is not None:
            counts.merge(_read_counts(before.path))
        version = before.version + 1 if before else 1
        path = self._folder / f"{start}-v{version}-{through}.parquet"
        with replacing(path) as file:
            pq.write_table(
                build_arrow_table(start, version, counts, dictionary), file, compression="zstd",
                row_group_size=ROW_GROUP, use_dictionary=[*DIMENSIONS, "table"], write_statistics=["series"],
            )  # fmt: skip
        sealed = SealedFile(start, version, through, path)
        self._add(sealed)
        return sealed

    def starts(self, first: int, end: float) -> list[int]:
        """Return the starts of the sealed intervals that begin in ``[first, end)``."""
        return sorted(start for start in list(self.newest) if first <= start < end)

    def read_rows(
        self, start: int, ids: NDArray[np.uint32]
    ) -> tuple[int, dict[str, NDArray[np.int64]], NDArray[np.uint32]]:
        """Return an interval's newest version, its counts by column, and the series ids that these belong to.

        Only the series in ``ids``, which must ascend, are read. Those without counts are left out.
        """
        sealed = self.newest[start]
        with pq.ParquetFile(sealed.path, metadata=self._get_metadata(sealed.path)) as file:
            groups = _find_row_groups(file.metadata, ids)
            column_names = _list_count_columns(file)
            columns = ["series", *(COLUMN_OF[place] for place in column_names)]
            table = file.read_row_groups(groups, columns=columns, use_threads=False)
        series = to_numpy(table["series"])
        is_requested = np.isin(series, ids)
        counts = {place: to_numpy(table[COLUMN_OF[place]])[is_requested] for place in column_names}
        return sealed.version, counts, series[is_requested]

    def read_outcomes(self, start: int) -> IntervalCounts:
        """Read the outcome counts of every series in one interval, without latencies."""
        return _read_counts(self.newest[start].path, OUTCOMES)

    def _get_metadata(self, path: Path) -> Any:
        if path not in self._metadata:
            self._metadata[path] = pq.read_metadata(path)
            if len(self._metadata) > OPEN_FILES_MAX:
                self._metadata.popitem(last=False)
        return self._metadata[path]

    def forget(self, before: float) -> None:
        """Delete the intervals that began before this time."""
        for path in self._folder.glob("*.parquet"):
            match = SEALED_NAME.fullmatch(path.name)
            if match and int(match[1]) < before:
                path.unlink(missing_ok=True)
                self.newest.pop(int(match[1]), None)


def build_arrow_table(
    start: int, version: int, interval_counts: IntervalCounts, dictionary: SeriesDictionary
) -> pa.Table:
    """Return an interval as an Arrow table: series id, start, version, the dimensions by name, and the counts."""
    used = interval_counts.used_ids()
    tables, shapes = split_keys(dictionary.keys(0, len(dictionary))[used])
    columns: dict[str, Any] = {
        "series": from_numpy(used.astype(np.uint32)),
        "start": from_numpy(np.full(len(used), start, np.int64)),
        "version": from_numpy(np.full(len(used), version, np.int32)),
        "table": _to_string_column(tables, dictionary.tables.values),
    }
    for index, name in enumerate(DIMENSIONS):
        columns[name] = _to_dictionary_column(shapes, [shape[index] for shape in dictionary.shapes.values])
    return pa.table(
        columns | {COLUMN_OF[place]: from_numpy(counts) for place, counts in interval_counts.select(used).items()}
    )


def _to_string_column(codes: NDArray[np.uint32], texts: list[str]) -> pa.Array:
    """Return a plain string column; dictionary-encoded, every row group would hold the names of all tables."""
    used, indexes = renumbered(codes)
    return from_strings([texts[code] for code in used.tolist()]).take(from_numpy(indexes))


def _to_dictionary_column(codes: NDArray[np.uint32], texts: list[str | None]) -> pa.DictionaryArray:
    """Return a dictionary-encoded column of the ``texts`` that ``codes`` select.

    ``texts`` may have repeats and None, while the column's dictionary has each used text once. For the texts "a", None,
    "a", "b" and the codes 3, 2, 1, 0, the dictionary is "a", "b" and the indices are 1, 0, null, 0.
    """
    used = np.flatnonzero(np.bincount(codes, minlength=len(texts)))
    distinct: dict[str, int] = {}
    index_by_code = np.full(len(texts) + 1, -1, np.int32)  # -1 stands for null
    for code in used.tolist():
        text = texts[code]
        if text is not None:
            index_by_code[code] = distinct.setdefault(text, len(distinct))
    indices = index_by_code[codes]
    return pa.DictionaryArray.from_arrays(from_numpy(indices, nulls=indices < 0), from_strings(list(distinct)))


def _read_counts(path: Path, wanted: tuple[str, ...] = PLACES) -> IntervalCounts:
    with pq.ParquetFile(path) as file:
        column_names = [place for place in _list_count_columns(file) if place in wanted]
        read = file.read(columns=["series", *(COLUMN_OF[place] for place in column_names)], use_threads=False)
    series = to_numpy(read["series"])
    size = int(series[-1]) + 1 if len(series) else 0
    counts = IntervalCounts()
    for place in column_names:
        counts.add(place, series, to_numpy(read[COLUMN_OF[place]]), size)
    return counts


def _list_count_columns(file: Any) -> list[str]:
    return [place for place in PLACES if COLUMN_OF[place] in file.schema_arrow.names]


def _find_row_groups(metadata: Any, ids: NDArray[np.uint32]) -> list[int]:
    """Return the row groups whose range of series ids includes any of ``ids``."""
    groups = []
    for n in range(metadata.num_row_groups):
        statistics = metadata.row_group(n).column(0).statistics
        # ``ids[low]`` is the first id that is not below the group's range.
        low, high = np.searchsorted(ids, [statistics.min, statistics.max])
        if low < len(ids) and (low < high or ids[low] <= statistics.max):
            groups.append(n)
    return groups
