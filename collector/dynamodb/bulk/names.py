"""Validate a "names" frame, the message in which a sender of bulk counters declares its series (pure).

To keep messages small, a sender refers to each series by a number. It first sends a names frame that says, for example,
"number 7 is table ``orders``, zone ``az1``, operation ``write``". The whole frame is checked before anything is stored.

A series is split into its table name and its *shape*, the tuple of all its other dimensions.

The frame has a row for each series and a column for each dimension. A column lists its distinct ``texts``, and has a
*code* for each row: 0 means no value, and k means ``texts[k - 1]``. If ``codes`` is None, all rows are alike: they have
the column's only text, or no value if it has no text.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from collector.dynamodb.bulk.dictionary import DIMENSIONS, SeriesDictionary, Shape, find_invalid_dimension, make_keys
from collector.dynamodb.bulk.rejections import BulkRejectedError, BulkRejectionReason
from collector.ingest.shape import TEXT_LENGTH_MAX
from fivenines_core.dynamodb.column_batch import NUMBER_MAX, Frame, Names, Texts
from fivenines_core.wire.categories import Level, Source


@dataclass(frozen=True, slots=True)
class SeriesDefinitions:
    """A validated names frame: row ``k`` is the series of ``tables[table_codes[k]]`` and ``shapes[shape_codes[k]]``."""

    tables: tuple[str, ...]
    table_codes: NDArray[np.uint32]
    shapes: tuple[Shape, ...]
    shape_codes: NDArray[np.intp]

    def keys(self, dictionary: SeriesDictionary) -> NDArray[np.uint64]:
        """Return the dictionary key of each row, interning new tables and shapes."""
        tables = np.array(dictionary.tables.intern(self.tables), np.uint64)
        shapes = np.array(dictionary.shapes.intern(self.shapes), np.uint64)
        return make_keys(tables[self.table_codes], shapes[self.shape_codes])

    def is_known(self, dictionary: SeriesDictionary) -> bool:
        """Return whether all rows already have series ids."""
        tables, shapes = dictionary.tables.number_of, dictionary.shapes.number_of
        if not all(table in tables for table in self.tables) or not all(shape in shapes for shape in self.shapes):
            return False
        return dictionary.count_missing(self.keys(dictionary)) == 0


def check(frame: Frame, header: Names) -> SeriesDefinitions:
    """Validate a names frame and return its series definitions; raises :class:`BulkRejectedError`."""
    numbers = frame.numbers
    if len(numbers) and (int(numbers.max()) >= NUMBER_MAX or not bool(np.all(numbers[1:] > numbers[:-1]))):
        raise BulkRejectedError(
            BulkRejectionReason.NOT_ASCENDING, f"numbers: strictly ascending and below {NUMBER_MAX} only"
        )
    columns = {column.dimension: column for column in frame.columns}
    if len(columns) < len(frame.columns):
        raise BulkRejectedError(BulkRejectionReason.UNKNOWN_DIMENSION, "columns: a dimension appears twice")
    for column in frame.columns:
        _check_column(column)
    table = columns.pop("table", None)
    if table is None or not _has_value_in_every_row(table, len(numbers)):
        raise BulkRejectedError(BulkRejectionReason.UNKNOWN_DIMENSION, "column 'table': every series needs a table")
    codes = np.zeros(len(numbers), np.uint32) if table.codes is None else table.codes - np.uint32(1)
    shapes, shape_codes = _extract_shapes(columns, header, len(numbers))
    for shape in shapes:
        _check_shape(shape, header)
    return SeriesDefinitions(table.texts, codes, shapes, shape_codes)


def _has_value_in_every_row(column: Texts, row_count: int) -> bool:
    if not column.texts:
        return False
    if column.codes is None or row_count == 0:
        return True
    return int(column.codes.min()) != 0  # the code 0 means no value


def _check_column(column: Texts) -> None:
    name = column.dimension[:40]
    if name != "table" and name not in DIMENSIONS:
        raise BulkRejectedError(
            BulkRejectionReason.UNKNOWN_DIMENSION, f"column {name!r}: is not one of table, {', '.join(DIMENSIONS)}"
        )
    longest = max(map(len, column.texts), default=0)
    if longest > TEXT_LENGTH_MAX or "" in column.texts:
        raise BulkRejectedError(
            BulkRejectionReason.TEXT_LENGTH, f"column {name!r}: texts of 1 to {TEXT_LENGTH_MAX} characters only"
        )
    if not all(map(str.isprintable, column.texts)):
        raise BulkRejectedError(BulkRejectionReason.NOT_PRINTABLE, f"column {name!r}: a text holds control characters")


def _check_shape(shape: Shape, header: Names) -> None:
    invalid_dimension = find_invalid_dimension(shape)
    if invalid_dimension is not None:
        value = shape[DIMENSIONS.index(invalid_dimension)]
        raise BulkRejectedError(
            BulkRejectionReason.UNKNOWN_DIMENSION, f"column {invalid_dimension!r}: {value!r} is not an allowed value"
        )
    host = shape[DIMENSIONS.index("host")]
    if shape[DIMENSIONS.index("vantage")] == Source.CANARY and host != header.host:
        raise BulkRejectedError(
            BulkRejectionReason.FOREIGN_HOST,
            f"column 'host': {host!r}: a canary may report only its own host, which is {header.host!r}",
        )


def _extract_shapes(columns: dict[str, Texts], header: Names, count: int) -> tuple[tuple[Shape, ...], NDArray[np.intp]]:
    """Return the distinct shapes, and the index of each row's shape."""
    defaults: dict[str, str | None] = {"host": header.host, "zone": header.zone, "level": Level.ATTEMPT.value}
    # ``combined`` gives two rows the same number if they agree in all columns so far. ``rows`` holds the first row with
    # each number. At the start all rows agree, so it holds only row 0, or nothing if the frame is empty.
    combined = np.zeros(count, np.int64)
    rows = np.zeros(min(count, 1), np.int64)
    for column in columns.values():
        if column.codes is not None:
            combined = combined * (len(column.texts) + 1) + column.codes
            # Reduce to ranks after each column: the product of all columns' value counts may not fit in 64 bits.
            _, rows, combined = np.unique(combined, return_index=True, return_inverse=True)
    choices: list[list[str | None]] = []
    for name in DIMENSIONS:
        dimension_column = columns.get(name)
        default = defaults.get(name)
        if dimension_column is None:
            choices.append([default] * len(rows))
        elif dimension_column.codes is None:
            choices.append([dimension_column.texts[0] if dimension_column.texts else default] * len(rows))
        else:
            texts = (default, *dimension_column.texts)
            choices.append([texts[code] for code in dimension_column.codes[rows].tolist()])
    return tuple(zip(*choices, strict=True)), combined.astype(np.intp)
