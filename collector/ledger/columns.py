"""Pack, unpack and sum the counts of a five-minute interval as compressed integer columns (pure).

An interval has thousands of series with small, mostly zero counts: stored by row that is megabytes of overhead a day,
by column a few tens of kilobytes. The columns are little-endian 64-bit integers: series id, flags, then ``WIDTH``
counts; ``array`` and numpy read them alike. All operations use numpy, to handle intervals of a million series.
"""

import zlib
from collections.abc import Iterable, Mapping

import numpy as np

from collector.ledger.grouping import firsts_of_runs
from fivenines_core.wire.counts import OUTCOMES, WIDTH, CountVector

type RowKey = tuple[int, int]
"""The key of a row, ``(series id, flags)``. The flags are a bit mask of :data:`UNTRUSTED` and :data:`EXCLUDED`.

Rows of different flags are never added up.
"""

UNTRUSTED = 1
"""Flag of counts from a host that had declared itself untrusted: they are stored but not used."""
EXCLUDED = 2
"""Flag of counts that an exclusion removes from all statistics: they are kept separately and stay visible."""
FLAGS = 4
"""The number of flag combinations; ``series id * FLAGS + flags`` is a row's key as a single integer."""

Table = np.ndarray[tuple[int, int], np.dtype[np.int64]]
"""An array of shape ``(COLUMNS, number of ledger rows)``: ``table[ID]``, ``table[FLAG_BITS]`` and ``table[COUNTS]``."""
ID, FLAG_BITS, FIRST_COUNT = range(3)
COUNTS = slice(FIRST_COUNT, None)
COLUMNS = FIRST_COUNT + WIDTH
_OUTCOME_COLUMNS = FIRST_COUNT + len(OUTCOMES)
_VALUE_BYTES = 8
LARGE_ROWS = 50_000
"""From this many rows on, a table is compressed lightly, so that the writer is not blocked for seconds."""


def rows_to_table(rows: Mapping[RowKey, CountVector]) -> Table:
    """Return ``rows``, sorted by key, as a table."""
    ordered = sorted(rows)
    return np.array([(*key, *rows[key]) for key in ordered], dtype=np.int64).reshape(-1, COLUMNS).T.copy()


def pack_table(table: Table) -> bytes:
    """Compress a table whose rows are sorted by key, as :func:`sum_tables` returns them."""
    level = 6 if table.shape[1] < LARGE_ROWS else 1
    return zlib.compress(np.ascontiguousarray(table, dtype="<i8").tobytes(), level)


def unpack_table(body: bytes) -> Table:
    """Decompress a packed table; raises ValueError if ``body`` is damaged."""
    try:
        flat = np.frombuffer(zlib.decompress(body), dtype="<i8")
    except (zlib.error, ValueError) as error:
        raise ValueError(f"a sealed interval is damaged: {error}") from error
    if len(flat) % COLUMNS:
        raise ValueError(f"a sealed interval holds {len(flat)} integers, not a multiple of {COLUMNS}")
    return flat.astype(np.int64, copy=False).reshape(COLUMNS, -1)


class OutcomeUnpacker:
    """Unpacks consecutive intervals without their latency buckets, which take most of the time to decompress.

    At a fixed probe rate, intervals without failures have the same outcomes. Decompression stops as soon as it has
    produced exactly the outcomes of an interval whose checksum was verified. Any other is unpacked and verified in full.
    """

    def __init__(self) -> None:
        # Both hold the bytes of the id, flag and outcome columns. ``_latest`` is from the last interval that was
        # unpacked in full. ``_usual`` is what lets decompression stop early. It changes only when two full unpackings
        # in a row agree, so that a single interval with failures does not displace it.
        self._usual = self._latest = b""

    def unpack(self, body: bytes) -> Table:
        """Return the series ids, flags and outcome counts; raises ValueError if ``body`` is damaged."""
        stream = zlib.decompressobj()
        try:
            data = stream.decompress(body, max_length=len(self._usual))  # at first that is 0, which means no limit
            is_usual = bool(data) and data == self._usual and not stream.eof
            if not is_usual:
                data += stream.decompress(stream.unconsumed_tail) + stream.flush()
        except zlib.error as error:
            raise ValueError(f"a sealed interval is damaged: {error}") from error
        if not is_usual:
            if not stream.eof or len(data) % (_VALUE_BYTES * COLUMNS):
                raise ValueError("a sealed interval is damaged: it is incomplete")
            data = data[: len(data) // COLUMNS * _OUTCOME_COLUMNS]
            if data == self._latest and _shows_its_size(data):
                self._usual = data
            self._latest = data
        return np.frombuffer(data, dtype="<i8").reshape(_OUTCOME_COLUMNS, -1)


def _shows_its_size(outcome_bytes: bytes) -> bool:
    """Return whether only a table with the same number of rows can begin with these id, flag and outcome columns.

    That number is not stored. But the ids rise and are followed by the flags, which are below ``FLAGS``. If the last id
    is higher than that, the first drop in value marks the end of the ids. An id has at most ``FLAGS`` rows, so more than
    ``FLAGS * FLAGS`` rows make sure of it.
    """
    row_bytes = _VALUE_BYTES * _OUTCOME_COLUMNS
    return len(outcome_bytes) > row_bytes * FLAGS * FLAGS


def sum_tables(tables: Iterable[Table]) -> Table:
    """Sum tables by ``(series id, flags)``, sorted by that key. Order and grouping of the inputs do not matter."""
    all_tables = list(tables)
    non_empty = [table for table in all_tables if table.shape[1]]
    if not non_empty:
        return np.zeros((all_tables[0].shape[0] if all_tables else COLUMNS, 0), dtype=np.int64)
    combined = np.concatenate(non_empty, axis=1)
    keys = combined[ID] * FLAGS + combined[FLAG_BITS]
    order = np.argsort(keys, kind="stable")
    in_order = combined.take(order, axis=1)
    firsts = firsts_of_runs(keys[order])
    if len(firsts) == len(order):
        return in_order
    sums = np.add.reduceat(in_order[COUNTS], firsts, axis=1)
    return np.concatenate([in_order[:FIRST_COUNT].take(firsts, axis=1), sums])


def table_to_rows(table: Table) -> dict[RowKey, CountVector]:
    """Return a table's rows by key."""
    return {(row[ID], row[FLAG_BITS]): tuple(row[COUNTS]) for row in table.T.tolist()}


def regroup(table: Table, group_of: np.ndarray[tuple[int], np.dtype[np.int64]]) -> Table:
    """Return ``table`` summed by group; ``group_of`` maps each series id to its group."""
    return sum_tables([renumber(table, group_of)])


def renumber(table: Table, numbers: np.ndarray[tuple[int], np.dtype[np.int64]]) -> Table:
    """Return ``table`` with each id replaced by that element of ``numbers``."""
    return np.concatenate([[numbers[table[ID]]], table[FLAG_BITS:]])
