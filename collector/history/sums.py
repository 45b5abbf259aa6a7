"""Rows of a roll-up as totals, and what they say of each subject that can be asked about (pure)."""

import msgspec
import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from collector.history.arrow import codes_of, numbers, starts_of
from collector.history.layout import SUMMED, subject_of
from collector.ledger.availability import Share, shares
from fivenines_core.wire.totals import KINDS, TotalKey, Totals

Ints = NDArray[np.int64]

SUBJECTS: dict[str, tuple[tuple[str, ...], ...]] = {
    "tables": (("table",),),
    "cells": (("zone", "endpoint"), ("zone",), ("endpoint",), ()),
}
"""By roll-up: the dimensions by which availability is asked for; none: all together."""


def by_subject(totals: Totals) -> dict[str, list[Share]]:
    """What the totals say of each subject."""
    found: dict[str, list[Share]] = {}
    for names in SUBJECTS[totals.kind]:
        wheres = [{name: getattr(key, name) for name in names} for key in totals.keys]
        subjects = ["" if None in where.values() else subject_of(where) for where in wheres]
        numbers = {subject: number for number, subject in enumerate(sorted(set(subjects) - {""}))}
        known = shares(totals, [numbers.get(subject, -1) for subject in subjects])
        found |= {subject: known[number] for subject, number in numbers.items() if number in known}
    return found


def totals_of(kind: str, table: pa.Table) -> Totals:
    """The rows as they are; what has equal keys is not added up yet."""
    table = table.combine_chunks()
    names = (*SUMMED[kind], "recused", "excluded")
    combined = np.zeros(table.num_rows, dtype=np.int64)
    values: list[list[object]] = []
    for name in names:
        codes, known = _codes(table[name])
        combined = combined * len(known) + codes
        values.append(known)
    distinct, key = np.unique(combined, return_inverse=True)
    keys = _keys(names, values, distinct)
    counts = np.array([numbers(table[name]) for name in KINDS[kind]], dtype=np.int64)
    return Totals(
        kind, keys, key.astype(np.int64), starts_of(table), numbers(table["version"]).astype(np.int64), counts
    )


def _codes(column: pa.ChunkedArray) -> tuple[Ints, list[object]]:
    """A column as codes and what they mean; the last one may be None."""
    if pa.types.is_boolean(column.type):
        return numbers(column).astype(np.int64), [False, True]
    codes, known = codes_of(column)
    return codes, [*known, None]


def _keys(names: tuple[str, ...], values: list[list[object]], combined: Ints) -> tuple[TotalKey, ...]:
    codes = np.unravel_index(combined, [len(known) for known in values])
    columns = [[known[code] for code in its.tolist()] for known, its in zip(values, codes, strict=True)]
    return tuple(msgspec.convert(dict(zip(names, row, strict=True)), TotalKey) for row in zip(*columns, strict=True))
