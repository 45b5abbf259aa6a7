"""Read rows straight from the pages of a damaged SQLite file, which SQLite itself gives up on (pure).

The format is described at https://www.sqlite.org/fileformat2.html. Every table is a B-tree. If an inner page is
damaged, the pages below it are still readable, but no tree leads to them: they are *orphans*.
"""

import struct
from collections.abc import Callable, Iterator

Value = int | float | str | bytes | None
Row = list[Value]

_INDEX_INNER, _TABLE_INNER, _INDEX_LEAF, _TABLE_LEAF = 2, 5, 10, 13
_FILE_HEADER_BYTES = 100
_FIRST_TRUNK_AT = 32
"""The file's header comes first on page 1. At this offset it has the first page of the list of free pages."""
_CELL_COUNT_AT, _RIGHTMOST_CHILD_AT = 3, 8
_LEAF_HEADER_BYTES, _INNER_HEADER_BYTES = 8, 12
"""The layout of the header of a tree's page. The offsets of its cells follow the header."""
# A record gives each value a type: 0 is NULL, 1 to 6 are integers, 7 is a float, and 8 and 9 are the constants 0 and 1.
# From 12 on, the type encodes the length of a blob (even) or of a text (odd).
_FLOAT, _FIRST_BLOB = 7, 12
_VALUE_BYTES = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8, _FLOAT: 8}
_CONSTANTS = {8: 0, 9: 1}
_UNREADABLE = (ValueError, IndexError, struct.error)


class Pages:
    """The pages of one file. ``read`` returns a page by its number, or fewer bytes if it is missing."""

    def __init__(self, read: Callable[[int], bytes], count: int, size: int) -> None:
        self._read, self._count, self._size = read, count, size
        self._visited: set[int] = set()
        self.faults = 0
        """The number of pages and rows that could not be read so far."""

    def walk(self, root: int) -> list[int]:
        """Return the readable pages of the tree that starts at ``root``."""
        found, waiting = [], [root]
        while waiting:
            number = waiting.pop()
            try:
                if number in self._visited:
                    raise ValueError("two trees share a page")
                page, kind, cells = self._parse(number)
                if kind in (_INDEX_INNER, _TABLE_INNER):
                    waiting += [_integer(page, _header_start(number) + _RIGHTMOST_CHILD_AT, 4)]
                    waiting += [_integer(page, cell, 4) for cell in reversed(cells)]
            except _UNREADABLE:
                self.faults += 1
                continue
            self._visited.add(number)
            found.append(number)
        return found

    def orphans(self) -> list[int]:
        """Return the pages that are neither free nor in a tree that has been walked."""
        free: set[int] = set()
        # The free list is a chain of trunk pages. Each holds the next trunk, a count, and that many free pages.
        trunk = _integer(self._read(1), _FIRST_TRUNK_AT, 4)
        while 0 < trunk <= self._count and trunk not in free:
            page = self._read(trunk)
            leaves = min(_integer(page, 4, 4), self._size // 4 - 2)
            free |= {trunk, *(_integer(page, 8 + 4 * index, 4) for index in range(leaves))}
            trunk = _integer(page, 0, 4)
        return sorted(set(range(2, self._count + 1)) - self._visited - free)

    def rows(self, number: int) -> Iterator[tuple[int | None, Row]]:
        """Yield the readable rows of a page with their row ids, which indexes and tables without row id lack."""
        try:
            page, kind, cells = self._parse(number)
        except _UNREADABLE:
            return
        if kind == _TABLE_INNER:  # its cells hold no rows
            return
        for cell in cells:
            try:
                # A cell of an inner page begins with the four-byte number of its child.
                length, offset = _varint(page, cell + 4 if kind == _INDEX_INNER else cell)
                rowid, offset = _varint(page, offset) if kind == _TABLE_LEAF else (None, offset)
                yield rowid, _decode_record(self._read_payload(page, offset, length, kind))
            except _UNREADABLE:
                self.faults += 1

    def _parse(self, number: int) -> tuple[bytes, int, tuple[int, ...]]:
        """Return a page's bytes, its kind, and the offsets of its cells, which are the entries of the tree."""
        page = self._read(number) if 0 < number <= self._count else b""
        start = _header_start(number)
        if len(page) < self._size or page[start] not in (_INDEX_INNER, _TABLE_INNER, _INDEX_LEAF, _TABLE_LEAF):
            raise ValueError("not a page of a tree")
        kind = page[start]
        header_end = start + (_INNER_HEADER_BYTES if kind in (_INDEX_INNER, _TABLE_INNER) else _LEAF_HEADER_BYTES)
        cell_count = _integer(page, start + _CELL_COUNT_AT, 2)
        return page, kind, struct.unpack_from(f">{cell_count}H", page, header_end)

    def _read_payload(self, page: bytes, offset: int, length: int, kind: int) -> bytes:
        # These are SQLite's formulas for how much of a row stays on its page. The rest is in a chain of overflow pages.
        local_max = self._size - 35 if kind == _TABLE_LEAF else (self._size - 12) * 64 // 255 - 23
        if length <= local_max:
            return page[offset : offset + length]
        local_min = (self._size - 12) * 32 // 255 - 23
        local = local_min + (length - local_min) % (self._size - 4)
        local = local if local <= local_max else local_min
        payload = bytearray(page[offset : offset + local])
        following = _integer(page, offset + local, 4)
        chain: set[int] = set()
        while len(payload) < length:
            if not 0 < following <= self._count or following in chain:
                raise ValueError("the chain of overflow pages is broken")
            chain.add(following)
            overflow = self._read(following)
            payload += overflow[4:]
            following = _integer(overflow, 0, 4)
        return bytes(payload[:length])


def _header_start(number: int) -> int:
    return _FILE_HEADER_BYTES if number == 1 else 0


def _integer(data: bytes, offset: int, size: int) -> int:
    return int.from_bytes(data[offset : offset + size])


def _varint(data: bytes, offset: int) -> tuple[int, int]:
    """Return a variable-length integer and the offset after it. The ledger has none that needs the ninth byte."""
    value = 0
    for index in range(offset, offset + 8):
        value = value << 7 | data[index] & 0x7F
        if data[index] < 0x80:
            return value, index + 1
    raise ValueError("an integer is too large")


def _decode_record(payload: bytes) -> Row:
    header_end, offset = _varint(payload, 0)
    row: Row = []
    position = header_end
    while offset < header_end:
        kind, offset = _varint(payload, offset)
        size = (kind - _FIRST_BLOB) // 2 if kind >= _FIRST_BLOB else _VALUE_BYTES.get(kind, 0)
        data = payload[position : position + size]
        position += size
        if kind >= _FIRST_BLOB:
            row.append(data.decode() if kind % 2 else data)
        elif kind == _FLOAT:
            row.append(struct.unpack(">d", data)[0])
        else:
            row.append(int.from_bytes(data, signed=True) if size else _CONSTANTS.get(kind))
    if position != len(payload):
        raise ValueError("the record's length is wrong")
    return row
