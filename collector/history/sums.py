"""Convert the history's roll-up files to totals, and compute availability counts from them (pure).

A *selection* is something whose availability can be queried, such as ``{"table": "orders"}`` or ``{"zone": "az1"}``. It
can be a resource, a zone, a check, a zone and check together, or everything.
"""

import msgspec
import numpy as np
import pyarrow as pa

from collector.history.arrow import read_starts
from collector.history.layout import SUMMED, selection_key
from collector.ledger.arrow_arrays import split_dictionary_column, to_numpy
from collector.ledger.availability import PartialCounts, compute_partial_counts
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.stored_names import stored_value
from fivenines_core.wire.totals import KINDS, TotalKey, Totals

SELECTIONS: dict[str, tuple[tuple[str, ...], ...]] = {
    "tables": (("table",),),
    "cells": (("zone", "endpoint"), ("zone",), ("endpoint",), ()),
}
"""For each roll-up, the sets of dimensions by which availability can be queried; the empty set means everything."""


def split_by_selection(totals: Totals) -> dict[str, list[PartialCounts]]:
    """Return the partial availability counts of each selection in ``totals``."""
    by_selection: dict[str, list[PartialCounts]] = {}
    for names in SELECTIONS[totals.kind]:
        filters = [{name: stored_value(key, name) for name in names} for key in totals.keys]
        selections = ["" if None in where.values() else selection_key(where) for where in filters]
        numbers = {selection: number for number, selection in enumerate(sorted(set(selections) - {""}))}
        by_number = compute_partial_counts(totals, [numbers.get(selection, -1) for selection in selections])
        by_selection |= {selection: by_number[number] for selection, number in numbers.items() if number in by_number}
    return by_selection


def table_to_totals(kind: str, table: pa.Table) -> Totals:
    """Convert an Arrow table to totals row by row, without summing rows that have equal keys."""
    table = table.combine_chunks()
    names = (*SUMMED[kind], "recused", "excluded")
    # Each row's dimensions become the digits of one mixed-radix integer, so that np.unique can find the distinct keys.
    combined = np.zeros(table.num_rows, dtype=np.int64)
    values: list[list[object]] = []
    for name in names:
        codes, distinct_values = _encode_column(table[name])
        combined = combined * len(distinct_values) + codes
        values.append(distinct_values)
    distinct, key = np.unique(combined, return_inverse=True)
    keys = _decode_keys(names, values, distinct)
    counts = np.array([to_numpy(table[name]) for name in KINDS[kind]], dtype=np.int64)
    return Totals(
        kind, keys, key.astype(np.int64), read_starts(table), to_numpy(table["version"]).astype(np.int64), counts
    )


def _encode_column(column: pa.ChunkedArray) -> tuple[Ints, list[object]]:
    """Return a column's integer codes and the value of each code; the last value may be None."""
    if pa.types.is_boolean(column.type):
        return to_numpy(column).astype(np.int64), [False, True]
    codes, values = split_dictionary_column(column)
    return codes, [*values, None]


def _decode_keys(names: tuple[str, ...], values: list[list[object]], combined: Ints) -> tuple[TotalKey, ...]:
    """Convert integers that each combine one code per column back to the keys that they stand for."""
    codes = np.unravel_index(combined, [len(column_values) for column_values in values])
    columns = [
        [column_values[code] for code in column_codes.tolist()]
        for column_values, column_codes in zip(values, codes, strict=True)
    ]
    return tuple(msgspec.convert(dict(zip(names, row, strict=True)), TotalKey) for row in zip(*columns, strict=True))
