"""Convert the ledger's finished intervals to Arrow tables and Parquet bytes for the history, and back (pure).

The Parquet files replace each series id with the series' dimensions (resource, host, operation, …), so that any tool
can read them.

Two kinds of Arrow table are built. An interval table has one row for each series and interval. A roll-up sums those
rows into groups, either by resource or by zone and check. Its *kind* is a key of ``ROLLUPS``, which lists the
dimensions that it keeps. One of them is ``at_node``, which marks requests that a storage node has counted again.

``Table`` is the ledger's numpy array, which is indexed by ``[column, row]``, and ``pa.Table`` is Arrow's.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray
lazy import msgspec

from collector.history.layout import COUNT_COLUMNS, DIMENSIONS, ROLLUPS, SUMMED
from collector.ledger.arrow_arrays import from_numpy, from_strings, split_dictionary_column, to_numpy
from collector.ledger.columns import COLUMNS, EXCLUDED, FIRST_COUNT, FLAG_BITS, ID, UNTRUSTED, Table, regroup
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Source
from fivenines_core.wire.counts import OUTCOME_COLUMNS
from fivenines_core.wire.series import Series
from fivenines_core.wire.slots import SLOT_COLUMNS
from fivenines_core.wire.stored_names import stored_value
from fivenines_core.wire.totals import Totals

INTERVAL_GROUP_ROWS = 32_768
ROLLUP_GROUP_ROWS = 8_192
"""Rows per row group. Rows are sorted, so a query about one resource reads only one or two row groups of a file."""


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
        self._values: dict[str, dict[object, int]] = {name: {} for name in (*DIMENSIONS, "zone", "at_node", *ROLLUPS)}
        """For each dimension, the code of each value. For a roll-up, a value is a group: a tuple of its dimensions."""
        self._codes: dict[str, list[int]] = {name: [0] for name in self._values}
        """For each dimension and roll-up, the code of each series. Index 0 is a placeholder, since ids count from 1."""
        self._arrays: dict[str, Ints] = {}
        """The cached results of :meth:`codes`, :meth:`group_codes` and :meth:`ranks`."""

    def add_series(self, new_series: Iterable[Series]) -> None:
        """Add more series, in order of their ids."""
        for series in new_series:
            self._count += 1
            at_node = series.source is Source.SERVER and series.node is not None
            for name in (*DIMENSIONS, "zone"):
                self._append_code(name, stored_value(series, name))
            self._append_code("at_node", at_node)
            for kind, by in ROLLUPS.items():
                group = tuple(at_node if name == "at_node" else stored_value(series, name) for name in by)
                self._append_code(kind, group)
        self._arrays = {}

    def _append_code(self, name: str, value: object) -> None:
        """Append the code of ``value`` to the dimension ``name``. A new value gets the next free code."""
        known = self._values[name]
        self._codes[name].append(known.setdefault(value, len(known)))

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
        is_at_node = [bool(group[index]) for group in self._values[kind]]  # type: ignore[index]
        return np.array(is_at_node, dtype=np.bool_)

    def ranks(self, kind: str | None = None) -> Ints:
        """Return the position of each series (or group of the roll-up ``kind``) in a file's sort order."""
        key = f"rank.{kind}"
        if key not in self._arrays:
            names = DIMENSIONS if kind is None else ROLLUPS[kind]
            sort_keys = []
            for name in names:
                codes = self.codes(name) if kind is None else self.group_codes(kind, name)
                sort_keys.append(self._rank_values(name)[codes])
            order = np.lexsort(sort_keys[::-1])  # lexsort takes the most significant key last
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
        is_null = codes == values.index(None) if None in values else None
        indices = from_numpy(codes.astype(np.int32), nulls=is_null)
        return pa.DictionaryArray.from_arrays(indices, from_strings([value or "" for value in values]))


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
    zones = dimensions.codes("zone")[interval.table[ID]]
    return IntervalSlice(interval.start, interval.version, interval.table[:, zones == code])


def _build_interval_table(dimensions: DimensionCodes, ledger: str, slices: Sequence[IntervalSlice]) -> pa.Table:
    rows = _merge_slices(slices, dimensions.ranks())
    series_ids = rows.table[ID]
    arrays = {name: dimensions.column(name, dimensions.codes(name)[series_ids]) for name in DIMENSIONS}
    return _assemble_table(arrays, ledger, rows, COUNT_COLUMNS)


def build_rollup_table(dimensions: DimensionCodes, ledger: str, kind: str, slices: Sequence[IntervalSlice]) -> pa.Table:
    """Return the rows of all slices, summed by the roll-up's dimensions."""
    groups = dimensions.codes(kind)
    rolled = []
    for interval in slices:
        without_latency = interval.table[: FIRST_COUNT + len(OUTCOME_COLUMNS)]
        rolled.append(IntervalSlice(interval.start, interval.version, regroup(without_latency, groups)))
    rows = _merge_slices(rolled, dimensions.ranks(kind))
    group_numbers = rows.table[ID]
    arrays = {
        name: dimensions.column(name, dimensions.group_codes(kind, name)[group_numbers])
        for name in ROLLUPS[kind]
        if name != "at_node"
    }
    arrays["at_node"] = from_numpy(dimensions.at_node(kind)[group_numbers])
    return _assemble_table(arrays, ledger, rows, OUTCOME_COLUMNS)


def build_slot_table(ledger: str, slots: Totals) -> pa.Table:
    """Return totals of the kind ``slots`` as a table."""
    arrays = {}
    for name in SUMMED["slots"]:
        # ``slots.keys`` has the distinct combinations of dimensions, and ``slots.key`` each row's index among them.
        values: dict[str, int] = {}
        codes = np.array([values.setdefault(stored_value(key, name), len(values)) for key in slots.keys], np.int32)
        arrays[name] = pa.DictionaryArray.from_arrays(from_numpy(codes[slots.key]), from_strings(list(values)))
    no_flags = np.zeros_like(slots.key)
    rows = _SortedRows(np.vstack([slots.key, no_flags, slots.counts]), slots.start, slots.version)
    return _assemble_table(arrays, ledger, rows, SLOT_COLUMNS)


@dataclass(frozen=True, slots=True)
class _SortedRows:
    """The rows of several slices in a file's order, with the interval start and version of each row."""

    table: Table
    starts: Ints
    versions: Ints


def _merge_slices(slices: Sequence[IntervalSlice], ranks: Ints) -> _SortedRows:
    """Merge slices, which must be ordered by time and version, and sort their rows by rank and then by slice.

    ``ranks`` has the sort position of each id in the slices' first column (:meth:`DimensionCodes.ranks`).
    """
    slice_indices = np.repeat(np.arange(len(slices)), [interval.table.shape[1] for interval in slices])
    table = np.concatenate([interval.table for interval in slices], axis=1)
    order = np.argsort(ranks[table[ID]] * len(slices) + slice_indices, kind="stable")
    sorted_slice_indices = slice_indices[order]
    starts = np.array([interval.start for interval in slices], dtype=np.int64)[sorted_slice_indices]
    versions = np.array([interval.version for interval in slices], dtype=np.int64)[sorted_slice_indices]
    return _SortedRows(table[:, order], starts, versions)


def _assemble_table(arrays: dict[str, pa.Array], ledger: str, rows: _SortedRows, counts: Sequence[str]) -> pa.Table:
    flags = rows.table[FLAG_BITS]
    arrays["start"] = from_numpy(rows.starts * 1000, kind=pa.timestamp("ms", "UTC"))
    arrays["version"] = from_numpy(rows.versions.astype(np.int32))
    arrays["recused"] = from_numpy((flags & UNTRUSTED) > 0)
    arrays["excluded"] = from_numpy((flags & EXCLUDED) > 0)
    for index, name in enumerate(counts):
        arrays[name] = from_numpy(rows.table[FIRST_COUNT + index])
    source = from_numpy(np.zeros(len(flags), dtype=np.int32))
    arrays["ledger"] = pa.DictionaryArray.from_arrays(source, from_strings([ledger]))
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
    names = [name for name in (*COUNT_COLUMNS, *SLOT_COLUMNS) if name in table.column_names]
    return {name: int(to_numpy(table[name]).sum(dtype=np.int64)) if table.num_rows else 0 for name in names}


def filter_rows(table: pa.Table, rows: NDArray[np.bool_]) -> pa.Table:
    """Return the rows that a boolean mask selects."""
    return table.take(from_numpy(np.flatnonzero(rows)))


def add_place_columns(table: pa.Table, zone: str) -> pa.Table:
    """Add to one zone's per-series rows the two columns that only roll-ups store: ``zone`` and ``at_node``."""
    nodes, node_names = split_dictionary_column(table["node"])
    sources, source_names = split_dictionary_column(table["vantage"])
    is_server = np.array([name == Source.SERVER for name in source_names])[sources]
    zones = pa.DictionaryArray.from_arrays(from_numpy(np.zeros(table.num_rows, np.int32)), from_strings([zone]))
    # A null has the code after the last name, so any lower code means that the row names a node.
    at_node = from_numpy(is_server & (nodes < len(node_names)))
    return table.append_column("zone", zones).append_column("at_node", at_node)


def read_starts(table: pa.Table) -> Ints:
    """Return the ``start`` column as UTC epoch seconds."""
    starts: Ints = to_numpy(table["start"]) // 1000
    return starts


def to_ledger_table(tables: Mapping[str, pa.Table]) -> tuple[list[Series], Table]:
    """Convert Arrow tables by zone to a list of series and a ledger table whose first column is an index into it."""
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
            to_numpy(zone_table["recused"]).astype(np.int64) * UNTRUSTED + to_numpy(zone_table["excluded"]) * EXCLUDED
        )
        pieces.append(np.array([ids, flags, *(to_numpy(zone_table[name]) for name in COUNT_COLUMNS)], dtype=np.int64))
    table = np.concatenate(pieces, axis=1) if pieces else np.zeros((COLUMNS, 0), dtype=np.int64)
    return list(index_by_series), table


def argsort_rows(table: pa.Table, names: Sequence[str]) -> Ints:
    """Return the indices that sort a table by the columns ``names``, with strings alphabetical and null first."""
    keys: list[NDArray[np.int64]] = []
    for name in names:
        if pa.types.is_dictionary(table[name].type):
            codes, texts = split_dictionary_column(table[name])
            ranks = np.zeros(len(texts) + 1, dtype=np.int64)
            if texts:  # null has the last code, which keeps the rank 0
                ranks[np.argsort(np.array(texts))] = np.arange(1, len(texts) + 1)
            keys.append(ranks[codes])
        else:
            keys.append(to_numpy(table[name]).astype(np.int64))
    return np.lexsort(keys[::-1])
