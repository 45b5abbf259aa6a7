"""Queries of the bulk counters: one table's intervals, totals by table, pages of series, and senders (shell).

A sealed interval is read from its Parquet file. An open one is read from memory, and reported as version 0.

The queries run on their own thread while the writer keeps adding counts. An increment that is being added at that
moment is either seen fully or not at all.
"""

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.dictionary import DIMENSIONS, SeriesDictionary, build_series, make_keys, split_keys
from collector.dynamodb.bulk.senders import count_missing, newest_of
from collector.dynamodb.bulk.storage import CounterStorage
from fivenines_core.dynamodb.column_batch import PLACES, encode_names
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.totals import TotalKey, Totals, key_of

PAGE_MAX = 65_536


def read_intervals(storage: CounterStorage, start: float, end: float, table: str) -> list[IntervalRow]:
    """Return a table's rows for the intervals that begin in ``[start, end)``.

    Each comes from the interval's newest sealed version or, if there is none, from the counts so far (version 0).
    """
    first = interval_of(start)
    ids = storage.admission.dictionary.find_table_ids(table)
    if not len(ids):
        return []
    sealed = storage.sealed.starts(first, end)
    open_starts = set(storage.admission.open_intervals) | set(storage.sealing)
    rows = []
    for at in sorted({*sealed, *(s for s in open_starts if first <= s < end)}):
        if at in storage.sealed.newest:
            version, counts, counted_ids = storage.sealed.read_rows(at, ids)
        else:
            version, counts, counted_ids = 0, _read_unsealed(storage, at, ids), ids
        rows += _build_rows(storage, at, version, counts, counted_ids)
    return rows


def read_totals(storage: CounterStorage, start: float, end: float) -> Totals:
    """Return every table's outcome counts, summed over the intervals that begin in ``[start, end)``.

    There is one row for each ``TotalKey`` (a table with its source and operation). The rows have version 0 if any of
    the intervals is still open.
    """
    first = interval_of(start)
    combined = IntervalCounts()
    version = 1
    for at in {*storage.admission.open_intervals, *storage.sealing, *storage.sealed.newest}:
        if not first <= at < end:
            continue
        if at in storage.sealed.newest:
            combined.merge(storage.sealed.read_outcomes(at))
            continue
        for unsealed in _unsealed_counts(storage, at):
            combined.merge(IntervalCounts(dict(unsealed.columns)))
            version = 0
    keys, counts = _sum_by_total_key(combined, storage.admission.dictionary)
    size = len(keys)
    return Totals(
        kind="tables",
        keys=keys,
        key=np.arange(size),
        start=np.full(size, first),
        version=np.full(size, version),
        counts=counts,
    )


def _sum_by_total_key(
    by_series: IntervalCounts, dictionary: SeriesDictionary
) -> tuple[tuple[TotalKey, ...], NDArray[np.int64]]:
    """Sum the series that have the same ``TotalKey``. Return those keys, and the sums indexed by ``[outcome, key]``.

    There may be millions of series, so no key is built for each. A series is a table and a *shape*, which is all its
    other dimensions. Each shape gives a *base key*, a ``TotalKey`` without its table, and series are grouped by the
    numbers of their table and their base key.
    """
    used = by_series.used_ids()
    tables, shapes = split_keys(dictionary.keys(0, len(dictionary))[used])
    base_key_numbers: dict[TotalKey, int] = {}
    base_key_of_shape = [
        base_key_numbers.setdefault(key_of("tables", build_series(shape, "")), len(base_key_numbers))
        for shape in dictionary.shapes.values
    ]
    # ``make_keys`` packs two numbers into one, and ``split_keys`` unpacks them again.
    group_of_series = make_keys(tables, np.array(base_key_of_shape)[shapes])
    distinct, row_of_series = np.unique(group_of_series, return_inverse=True)
    counts = np.zeros((len(OUTCOMES), len(distinct)), np.int64)
    by_column = by_series.select(used)
    base_keys = list(base_key_numbers)
    for outcome, sums in zip(OUTCOMES, counts, strict=True):
        np.add.at(sums, row_of_series, by_column.get(outcome, 0))
    table_and_base_key = zip(*split_keys(distinct), strict=True)
    keys = tuple(
        replace(base_keys[base_key_number], resource=dictionary.tables.values[table])
        for table, base_key_number in table_and_base_key
    )
    return keys, counts


def _unsealed_counts(storage: CounterStorage, start: int) -> list[IntervalCounts]:
    """Return an interval's counts in memory. While it is being sealed, late counts are kept apart from the others."""
    both = (storage.admission.open_intervals.get(start), storage.sealing.get(start))
    return [counts for counts in both if counts is not None]


def _read_unsealed(storage: CounterStorage, start: int, ids: NDArray[np.uint32]) -> dict[str, NDArray[np.int64]]:
    total = {column: np.zeros(len(ids), np.int64) for column in PLACES}
    for unsealed in _unsealed_counts(storage, start):
        for column, counts in unsealed.select(ids).items():
            total[column] += counts
    return total


def _build_rows(
    storage: CounterStorage, start: int, version: int, counts: dict[str, NDArray[np.int64]], ids: NDArray[np.uint32]
) -> list[IntervalRow]:
    zeros = np.zeros(len(ids), np.int64)
    columns = [counts.get(column, zeros).tolist() for column in PLACES]
    rows = []
    for number, *row_counts in zip(ids.tolist(), *columns, strict=True):
        if any(row_counts):
            latency = tuple(row_counts[len(OUTCOMES) :])
            outcomes = {outcome: count for outcome, count in zip(OUTCOMES, row_counts, strict=False) if count}
            series = storage.admission.dictionary.series(number)
            rows.append(
                IntervalRow(
                    series=series,
                    start=start,
                    version=version,
                    counts=outcomes,
                    latency=latency if any(latency) else (),
                )
            )
    return rows


def encode_series_page(storage: CounterStorage, first: int, limit: int) -> bytes:
    """Encode up to ``limit`` series from id ``first`` on as a names frame with the collector's ids."""
    dictionary = storage.admission.dictionary
    keys = dictionary.keys(first, first + min(limit, PAGE_MAX))
    tables, shapes = split_keys(keys)
    page_shapes = [dictionary.shapes.values[shape] for shape in shapes.tolist()]
    columns = [(name, [shape[index] for shape in page_shapes]) for index, name in enumerate(DIMENSIONS)]
    names = [dictionary.tables.values[table] for table in tables.tolist()]
    numbers = np.arange(first, first + len(keys), dtype=np.uint32)
    # A names frame needs a sender's host, zone and boot id, for which these are placeholders.
    return encode_names(("collector", "collector", "collector"), numbers, [("table", names), *columns])


def list_senders(storage: CounterStorage) -> list[dict[str, object]]:
    """Return each known sender with its received and missing batches, and the number of counts that it dropped."""
    return [
        {
            "host": sender.host, "zone": sender.zone, "boot": sender.boot, "last_at": sender.last_at, "newest": newest_of(sender.seen),
            "missing": count_missing(sender.seen), "seen": sender.seen[-100:], "dropped": sender.dropped,
        }
        for sender in list(storage.admission.senders.by_name.values())
    ]  # fmt: skip
