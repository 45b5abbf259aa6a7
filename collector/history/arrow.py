"""Convert the ledger's finished intervals to Arrow tables and Parquet bytes for the history, and back (pure).

The ledger holds a five-minute interval as a numpy array (``Table``) of series ids, flags and counts. The Parquet files
replace each id with the series' dimensions (table, host, operation, …), so that any tool can read them.

Two kinds of Arrow table are built. An interval table has one row for each series and interval. A *roll-up* sums those
rows into groups, either by table or by zone and endpoint.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from collector.history.layout import COUNT_COLUMNS, DIMENSIONS, ROLLUPS
from collector.ledger.columns import COLUMNS, EXCLUDED, RECUSED, Table, regroup
from fivenines_core.wire.counts import OUTCOME_COLUMNS
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.series import Series

Ints = NDArray[np.int64]

INTERVAL_GROUP_ROWS = 32_768
ROLLUP_GROUP_ROWS = 8_192
"""Rows per row group. Rows are sorted, so a query about one table reads only one or two row groups of a file."""


@dataclass(frozen=True, slots=True)
class IntervalSlice:
    """One version of one interval; the first column of ``table`` is a series id (:class:`DimensionCodes`)."""

    start: int
    version: int
    table: Table


class DimensionCodes:
    """Dictionary encoding of the dimensions of all series, so that Arrow columns can be built with numpy alone.

    Each distinct value of a dimension gets an integer code. For example, if series 1 and 3 are in ``az1`` (code 0) and
    series 2 is in ``az2`` (code 1), then ``codes("zone")[1:]`` is ``[0, 1, 0]``. Series ids count from 1. The group
    that a series belongs to in each roll-up is encoded in the same way.
    """

    def __init__(self) -> None:
        self._count = 0
        self._codes: dict[str, list[int]] = {}
        self._values: dict[str, dict[object, int]] = {name: {} for name in (*DIMENSIONS, "zone", "at_node", *ROLLUPS)}
        self._groups: dict[str, list[Series]] = {name: [] for name in ROLLUPS}
        self._arrays: dict[str, Ints] = {}
        self.add_series(())

    def add_series(self, new_series: Iterable[Series]) -> None:
        """Add more series, in order of their ids."""
        self._codes = self._codes or {name: [0] for name in self._values}
        for series in new_series:
            self._count += 1
            at_node = series.vantage is Vantage.SERVER and series.node is not None
            for name in (*DIMENSIONS, "zone"):
                self._append_code(name, getattr(series, name))
            self._append_code("at_node", at_node)
            for kind, by in ROLLUPS.items():
                group = tuple(at_node if name == "at_node" else getattr(series, name) for name in by)
                if self._append_code(kind, group):
                    self._groups[kind].append(series)
        self._arrays = {}

    def _append_code(self, name: str, value: object) -> bool:
        """Append the code of ``value`` to the dimension ``name``; return whether the value is new."""
        known = self._values[name]
        is_new = value not in known
        self._codes[name].append(known.setdefault(value, len(known)))
        return is_new

    def __len__(self) -> int:
        return self._count

    def codes(self, name: str) -> Ints:
        """Return the code of a dimension, or the group of a roll-up, indexed by series id."""
        if name not in self._arrays:
            self._arrays[name] = np.array(self._codes[name], dtype=np.int64)
        return self._arrays[name]

    def zones(self) -> list[str]:
        """Return all zones, indexed by code."""
        return [str(zone) for zone in self._values["zone"]]

    def group_codes(self, kind: str, name: str) -> Ints:
        """Return the code of a dimension for each group of the roll-up ``kind``."""
        key = f"{kind}.{name}"
        if key not in self._arrays:
            index = ROLLUPS[kind].index(name)
            values = self._values[name]
            codes = [values[group[index]] for group in self._values[kind]]  # type: ignore[index]
            self._arrays[key] = np.array(codes, dtype=np.int64)
        return self._arrays[key]

    def at_node(self, kind: str) -> NDArray[np.bool_]:
        """Return for each group of the roll-up ``kind`` whether it was counted at a storage node."""
        index = ROLLUPS[kind].index("at_node")
        return np.array([bool(group[index]) for group in self._values[kind]], dtype=np.bool_)  # type: ignore[index]

    def ranks(self, kind: str | None = None) -> Ints:
        """Return the position of each series (or group of the roll-up ``kind``) in a file's sort order."""
        key = f"rank.{kind}"
        if key not in self._arrays:
            names = DIMENSIONS if kind is None else ROLLUPS[kind]
            keys = [
                self._rank_values(name)[self.codes(name) if kind is None else self.group_codes(kind, name)]
                for name in names
            ]
            order = np.lexsort(keys[::-1])
            ranks = np.empty(len(order), dtype=np.int64)
            ranks[order] = np.arange(len(order))
            self._arrays[key] = ranks
        return self._arrays[key]

    def _rank_values(self, name: str) -> Ints:
        """Return the sort position of each value of a dimension, indexed by code."""
        values = ["" if value is None else str(value) for value in self._values[name]] or [""]
        positions = np.empty(len(values), dtype=np.int64)
        positions[np.argsort(np.array(values))] = np.arange(len(values))
        return positions

    def column(self, name: str, codes: Ints) -> pa.Array:
        """Convert codes to a dictionary-encoded string column; None becomes null."""
        values = [None if value is None else str(value) for value in self._values[name]]
        if None in values:
            null_code = values.index(None)
            indices = pa.array(codes.astype(np.int32), mask=codes == null_code)
            values[null_code] = ""
        else:
            indices = pa.array(codes.astype(np.int32))
        return pa.DictionaryArray.from_arrays(indices, pa.array(values, pa.string()))


def build_interval_tables(
    dimensions: DimensionCodes, ledger: str, slices: Sequence[IntervalSlice]
) -> dict[str, pa.Table]:
    """Return one table for each zone with the rows of all slices, sorted by dimensions, then time and version."""
    by_zone: dict[str, pa.Table] = {}
    for code, zone in enumerate(dimensions.zones()):
        pieces = [_select_zone(dimensions, interval, code) for interval in slices]
        if any(piece.table.shape[1] for piece in pieces):
            by_zone[zone] = _build_interval_table(dimensions, ledger, pieces)
    return by_zone


def _select_zone(dimensions: DimensionCodes, interval: IntervalSlice, code: int) -> IntervalSlice:
    return IntervalSlice(
        interval.start, interval.version, interval.table[:, dimensions.codes("zone")[interval.table[0]] == code]
    )


def _build_interval_table(dimensions: DimensionCodes, ledger: str, slices: Sequence[IntervalSlice]) -> pa.Table:
    rows = _merge_slices(slices, dimensions.ranks())
    series_ids = rows.table[0]
    arrays = {name: dimensions.column(name, dimensions.codes(name)[series_ids]) for name in DIMENSIONS}
    return _assemble_table(arrays, ledger, rows, COUNT_COLUMNS)


def build_rollup_table(dimensions: DimensionCodes, ledger: str, kind: str, slices: Sequence[IntervalSlice]) -> pa.Table:
    """Return the rows of all slices, summed by the roll-up's dimensions."""
    groups = dimensions.codes(kind)
    rolled = [
        IntervalSlice(interval.start, interval.version, regroup(interval.table[: 2 + len(OUTCOME_COLUMNS)], groups))
        for interval in slices
    ]
    rows = _merge_slices(rolled, dimensions.ranks(kind))
    group_numbers = rows.table[0]
    arrays = {
        name: dimensions.column(name, dimensions.group_codes(kind, name)[group_numbers])
        for name in ROLLUPS[kind]
        if name != "at_node"
    }
    arrays["at_node"] = pa.array(dimensions.at_node(kind)[group_numbers])
    return _assemble_table(arrays, ledger, rows, OUTCOME_COLUMNS)


@dataclass(frozen=True, slots=True)
class _SortedRows:
    """The rows of several slices in a file's order, with the interval start and version of each row."""

    table: Table
    starts: Ints
    versions: Ints


def _merge_slices(slices: Sequence[IntervalSlice], ranks: Ints) -> _SortedRows:
    """Merge slices, which must be ordered by time and version, and sort by rank, time and version with one key."""
    slice_indices = np.repeat(np.arange(len(slices)), [interval.table.shape[1] for interval in slices])
    table = np.concatenate([interval.table for interval in slices], axis=1)
    order = np.argsort(ranks[table[0]] * len(slices) + slice_indices, kind="stable")
    sorted_slice_indices = slice_indices[order]
    starts = np.array([interval.start for interval in slices], dtype=np.int64)[sorted_slice_indices]
    versions = np.array([interval.version for interval in slices], dtype=np.int64)[sorted_slice_indices]
    return _SortedRows(table[:, order], starts, versions)


def _assemble_table(arrays: dict[str, pa.Array], ledger: str, rows: _SortedRows, counts: Sequence[str]) -> pa.Table:
    flags = rows.table[1]
    arrays["start"] = pa.array((rows.starts * 1000).astype("datetime64[ms]"), pa.timestamp("ms", "UTC"))
    arrays["version"] = pa.array(rows.versions.astype(np.int32))
    arrays["recused"] = pa.array((flags & RECUSED) > 0)
    arrays["excluded"] = pa.array((flags & EXCLUDED) > 0)
    for index, name in enumerate(counts):
        arrays[name] = pa.array(rows.table[2 + index])
    source = pa.array(np.zeros(len(flags), dtype=np.int32))
    arrays["ledger"] = pa.DictionaryArray.from_arrays(source, pa.array([ledger], pa.string()))
    return pa.table(arrays)


def encode(table: pa.Table, *, group_rows: int) -> bytes:
    """Encode a table as a Parquet file."""
    sink = pa.BufferOutputStream()
    with pq.ParquetWriter(sink, table.schema, compression="zstd", compression_level=1) as writer:
        for first in range(0, table.num_rows or 1, group_rows):
            columns = [_shrink_dictionary(column, group_rows) for column in table.slice(first, group_rows).columns]
            writer.write_table(pa.Table.from_arrays(columns, schema=table.schema))
    return bytes(sink.getvalue())


def _shrink_dictionary(column: pa.ChunkedArray, group_rows: int) -> pa.ChunkedArray:
    """Reduce a large dictionary to the values in use, because each row group stores its column's whole dictionary."""
    is_large = pa.types.is_dictionary(column.type) and any(
        len(chunk.dictionary) > group_rows for chunk in column.chunks
    )
    return column.cast(pa.string()).dictionary_encode() if is_large else column


def sum_count_columns(table: pa.Table) -> dict[str, int]:
    """Return the sum of each count column."""
    names = [name for name in COUNT_COLUMNS if name in table.column_names]
    return {name: int(table[name].to_numpy().sum(dtype=np.int64)) if table.num_rows else 0 for name in names}


def to_numpy(column: pa.ChunkedArray | pa.Array) -> NDArray[Any]:
    """Return a numeric or boolean column without nulls as a numpy array, read straight from its buffer.

    pyarrow's own ``to_numpy`` imports pandas on its first call, which would delay the first query by half a second.
    """
    array = _combine_chunks(column)
    data = array.buffers()[1]
    if pa.types.is_boolean(array.type):
        return _unpack_bits(data, array)
    dtype = np.dtype(np.int64 if pa.types.is_timestamp(array.type) else str(array.type))
    return (
        np.frombuffer(data, dtype, count=len(array), offset=array.offset * dtype.itemsize)
        if len(array)
        else np.zeros(0, dtype)
    )


def split_dictionary_column(column: pa.ChunkedArray) -> tuple[Ints, list[str]]:
    """Return a dictionary column's codes and values; null gets the code after the last value."""
    array = _combine_chunks(column)
    values: list[str] = array.dictionary.to_pylist()
    indices = array.indices
    codes = to_numpy(indices).astype(np.int64)
    if indices.null_count:
        codes[~_unpack_bits(indices.buffers()[0], indices)] = len(values)
    return codes, values


def filter_rows(table: pa.Table, rows: NDArray[np.bool_]) -> pa.Table:
    """Return the rows that a boolean mask selects."""
    indices = np.flatnonzero(rows).astype(np.int64)
    return table.take(pa.Array.from_buffers(pa.int64(), len(indices), [None, pa.py_buffer(indices)]))


def _combine_chunks(column: pa.ChunkedArray | pa.Array) -> pa.Array:
    array = column.combine_chunks() if isinstance(column, pa.ChunkedArray) else column
    return array.chunk(0) if isinstance(array, pa.ChunkedArray) else array


def _unpack_bits(data: Any, array: pa.Array) -> NDArray[np.bool_]:
    if not len(array):
        return np.zeros(0, np.bool_)
    bits = np.unpackbits(np.frombuffer(data, np.uint8), bitorder="little")
    return bits[array.offset : array.offset + len(array)].astype(np.bool_)


def read_starts(table: pa.Table) -> Ints:
    """Return the ``start`` column as UTC epoch seconds."""
    starts: Ints = to_numpy(table["start"]) // 1000
    return starts


def to_ledger_table(tables: Mapping[str, pa.Table]) -> tuple[list[Series], Table]:
    """Convert Arrow tables by zone to a list of series and a ledger table whose first column is an index into it."""
    import msgspec  # noqa: PLC0415

    index_by_series: dict[Series, int] = {}
    pieces: list[Table] = []
    for zone, zone_table in tables.items():
        columns = [zone_table[name].to_pylist() for name in DIMENSIONS]
        ids = np.empty(zone_table.num_rows, dtype=np.int64)
        seen: dict[tuple[object, ...], int] = {}
        for index, values in enumerate(zip(*columns, strict=True)):
            if values not in seen:
                series = msgspec.convert({**dict(zip(DIMENSIONS, values, strict=True)), "zone": zone}, Series)
                seen[values] = index_by_series.setdefault(series, len(index_by_series))
            ids[index] = seen[values]
        flags = (
            zone_table["recused"].to_numpy().astype(np.int64) * RECUSED + zone_table["excluded"].to_numpy() * EXCLUDED
        )
        pieces.append(np.array([ids, flags, *(zone_table[name].to_numpy() for name in COUNT_COLUMNS)], dtype=np.int64))
    table = np.concatenate(pieces, axis=1) if pieces else np.zeros((COLUMNS, 0), dtype=np.int64)
    return list(index_by_series), table


def argsort_rows(table: pa.Table, names: Sequence[str]) -> Ints:
    """Return the indices that sort a table by the columns ``names``, with strings alphabetical and null first."""
    keys: list[NDArray[np.int64]] = []
    for name in names:
        column = table[name].combine_chunks()
        if pa.types.is_dictionary(column.type):
            texts = column.dictionary.to_pylist()
            ranks = np.empty(len(texts) + 1, dtype=np.int64)
            ranks[np.argsort(np.array(texts or [""]))[: len(texts)]] = np.arange(1, len(texts) + 1)
            ranks[-1] = 0
            codes = column.indices.fill_null(len(texts)).to_numpy(zero_copy_only=False)
            keys.append(ranks[codes])
        else:
            keys.append(column.cast(pa.int64()).to_numpy(zero_copy_only=False))
    return np.lexsort(keys[::-1])
