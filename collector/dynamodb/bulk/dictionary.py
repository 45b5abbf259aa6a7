"""Map the millions of series of the bulk counters to integer ids, using little memory (pure).

As a Python object, a series takes half a kilobyte; here it takes tens of bytes.

Each series is split into its table name and its *shape*, the tuple of all its other dimensions. Each distinct name and
shape is stored once and given a number. A series is then a single 64-bit *key*, ``table << 32 | shape``. The keys are
kept sorted, so a binary search finds one series or all series of a table. Ids count from 0 in order of registration and
never change.

Table names are looked up in a Python dict, whose randomised hashes prevent deliberate collisions.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.categories import Connection, Level, OperationClass, Source
from fivenines_core.wire.series import Series

DIMENSIONS: tuple[str, ...] = (
    "vantage", "host", "zone", "operation", "endpoint", "connection", "partition", "router", "router_zone", "node",
    "node_zone", "level",
)  # fmt: skip
"""The dimensions of a shape, in order: all those of :class:`~fivenines_core.wire.series.Series` except the table."""

Shape = tuple[str | None, ...]
type Ids = NDArray[np.uint32]
type Keys = NDArray[np.uint64]

_ENUM_BY_DIMENSION = {"vantage": Source, "operation": OperationClass, "connection": Connection, "level": Level}
REQUIRED = frozenset({"vantage", "host", "zone", "operation", "level"})


@dataclass(slots=True)
class InternTable:
    """Distinct values, numbered in order of first appearance."""

    number_of: dict[Any, int] = field(default_factory=dict)
    values: list[Any] = field(default_factory=list)

    def intern(self, values: Iterable[Any]) -> list[int]:
        """Return the numbers of ``values``, assigning the next free number to each new one."""
        numbers = []
        for value in values:
            number = self.number_of.get(value)
            if number is None:
                number = self.number_of[value] = len(self.values)
                self.values.append(value)
            numbers.append(number)
        return numbers

    def truncate(self, size: int) -> None:
        """Forget all but the first ``size`` values."""
        for value in self.values[size:]:
            del self.number_of[value]
        del self.values[size:]


class SeriesDictionary:
    """The registered series, with lookup by id, by key and by table."""

    def __init__(self) -> None:
        self.tables = InternTable()
        self.shapes = InternTable()
        self._key_of = np.empty(1024, np.uint64)  # by id; only the first ``len(self)`` are valid
        self._size = 0
        # Sorted keys and their ids, replaced together: a reader on another thread sees both old or both new.
        self._index: tuple[Keys, Ids] = (np.empty(0, np.uint64), np.empty(0, np.uint32))

    def __len__(self) -> int:
        return self._size

    def count_missing(self, keys: Keys) -> int:
        """Return how many distinct ``keys`` have no id yet."""
        return len(np.unique(keys[self.find(keys) < 0]))

    def register(self, keys: Keys) -> Ids:
        """Return the ids of ``keys``, assigning the next ids to new series in order of appearance."""
        distinct, firsts, inverse = np.unique(keys, return_index=True, return_inverse=True)
        ids = self.find(distinct)
        is_new = ids < 0
        new = np.flatnonzero(is_new)
        in_order_of_appearance = new[np.argsort(firsts[new])]
        ids[in_order_of_appearance] = np.arange(self._size, self._size + len(new))
        self._append(distinct[is_new], ids[is_new].astype(np.uint32))
        return ids.astype(np.uint32)[inverse]

    def find(self, keys: Keys) -> NDArray[np.int64]:
        """Return the ids of ``keys``, with -1 for unknown ones."""
        known, ids = self._index
        if not len(known):
            return np.full(len(keys), -1, np.int64)
        positions = np.minimum(np.searchsorted(known, keys), len(known) - 1)
        return np.where(known[positions] == keys, ids[positions].astype(np.int64), -1)

    def _append(self, keys: Keys, ids: Ids) -> None:
        """Insert ``keys``, which must be sorted, new and distinct, with the next free ``ids``."""
        after = self._size + len(keys)
        if after > len(self._key_of):
            self._key_of = np.concatenate([self._key_of, np.empty(max(after, len(self._key_of)), np.uint64)])
        self._key_of[ids] = keys
        known, known_ids = self._index
        positions = np.searchsorted(known, keys)
        self._index = (np.insert(known, positions, keys), np.insert(known_ids, positions, ids))
        self._size = after

    def keys(self, first: int, end: int) -> Keys:
        """Return the keys of the ids ``first`` to ``end - 1``, as a view."""
        return self._key_of[first : min(end, self._size)]

    def find_table_ids(self, table: str) -> Ids:
        """Return the ids of a table's series; empty if there are none."""
        number = self.tables.number_of.get(table)
        if number is None:
            return np.empty(0, np.uint32)
        known, ids = self._index
        low, high = np.searchsorted(known, np.array([number << 32, (number + 1) << 32], np.uint64))
        return np.sort(ids[low:high])

    def series(self, number: int) -> Series:
        """Return the series with this id."""
        key = int(self._key_of[number])
        return build_series(self.shapes.values[key & 0xFFFFFFFF], self.tables.values[key >> 32])


def make_keys(tables: NDArray[Any], shapes: NDArray[Any]) -> Keys:
    """Combine table numbers and shape numbers into series keys."""
    keys: Keys = (tables.astype(np.uint64) << np.uint64(32)) | shapes.astype(np.uint64)
    return keys


def split_keys(keys: Keys) -> tuple[Ids, Ids]:
    """Split series keys into table numbers and shape numbers."""
    return (keys >> np.uint64(32)).astype(np.uint32), (keys & np.uint64(0xFFFFFFFF)).astype(np.uint32)


def build_series(shape: Sequence[str | None], table: str) -> Series:
    """Build a :class:`Series` from a shape and a table name."""
    return msgspec.convert(dict(zip(DIMENSIONS, shape, strict=True)) | {"table": table}, Series)


def find_invalid_dimension(shape: Shape) -> str | None:
    """Return the first dimension of ``shape`` whose value is missing or not allowed; None if all are valid."""
    for name, value in zip(DIMENSIONS, shape, strict=True):
        if value is None:
            if name in REQUIRED:
                return name
        elif name in _ENUM_BY_DIMENSION and value not in tuple(_ENUM_BY_DIMENSION[name]):
            return name
    return None
