"""Query items in SQLite, and verify them against their checksums (shell).

A row's position, or *place*, is (hash of the partition key, partition key, sort key); sorting by it gives *ring order*.
A parameter ``number`` is a replication group's id in SQLite. ``numeric`` means that the sort key is a number; negative
numbers do not sort as their bytes do, and are read through an index (:mod:`cluster.storage.number_order`).

A connection is typed Any: APSW types every column as whatever SQLite may hold, and the schema is known here.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import chain, takewhile
from typing import Any

import apsw

from cluster.contract.messages import Position, Row
from cluster.contract.store import WHOLE_RING, Bounds, ItemKey, Segment
from cluster.storage import system_rows
from cluster.storage.number_order import ABOVE_NEGATIVES, INDEX, IS_NEGATIVE, RANK, is_negative, rank
from cluster.storage.page_checksums import PageDamaged
from cluster.storage.records import item_checksum

PAGE_BYTES = 1024 * 1024
"""A range or a page of a scan ends after so many bytes of items, as DynamoDB's does."""
HALF_RING = 1 << 63
"""SQLite's integers are signed: ring position p is stored as p - 2⁶³, which keeps the order."""
ROW_OVERHEAD_BYTES = 64
"""An allowance for a row's other fields and its encoding, when its size in a message is estimated."""
DAMAGE = (PageDamaged, apsw.CorruptError, apsw.NotADBError, apsw.IOError)
"""The errors that SQLite raises for a damaged file."""

_GET = "SELECT checksum, lsn, body FROM items WHERE grp = ? AND hash = ? AND pk = ? AND sk = ?"
_PAGE = "SELECT hash, pk, sk, lsn, checksum, body FROM items WHERE grp = ? AND (hash, pk, sk) > (?, ?, ?) ORDER BY hash, pk, sk"
type _Stored = tuple[int, bytes, bytes, int, int, bytes]
"""The columns of ``_PAGE``."""
type _Collection = tuple[int, int, bytes]
"""What the items of one partition key share, as it is stored: group number, signed hash, partition key."""
type _Edge = tuple[bytes, bool]
"""A sort key at which a range ends, and whether the range includes it."""


class CorruptItem(Exception):
    """A stored item, the one at ``place``, does not match its checksum."""

    def __init__(self, place: Position) -> None:
        super().__init__("a stored item does not match its checksum")
        self.place = place


@dataclass(frozen=True, slots=True)
class Page:
    """Stored items, and whether there are further ones."""

    bodies: tuple[bytes, ...]
    more: bool


def item(db: Any, number: int, hash_: int, key: ItemKey) -> bytes | None:
    """Return one item of group ``number``; raises :class:`CorruptItem`."""
    pk, sk = key.partition_key, key.sort_key
    row = db.execute(_GET, (number, hash_ - HALF_RING, pk, sk)).fetchone()
    if row is None:
        return None
    checksum, lsn, body = row
    if item_checksum(pk, sk, body, lsn) != checksum:
        raise CorruptItem((hash_, pk, sk))
    return body  # type: ignore[no-any-return]


def span(
    db: Any,
    number: int,
    hash_: int,
    partition_key: bytes,
    bounds: Bounds,
    *,
    numeric: bool,
    forward: bool,
    limit: int | None,
    after: bytes | None,
) -> Page:
    """Return items of one partition key in the order of sort keys; raises :class:`CorruptItem`."""
    collection = (number, hash_ - HALF_RING, partition_key)
    lower = [] if bounds.lower is None else [(bounds.lower, bounds.lower_inclusive)]
    upper = [] if bounds.upper is None else [(bounds.upper, bounds.upper_inclusive)]
    if after is not None:
        (lower if forward else upper).append((after, False))
    if not numeric:
        return _page(_between(db, collection, lower, upper, forward=forward), limit)
    negative = _between(db, collection, lower, upper, forward=forward, negative=True)
    others = _between(db, collection, [*lower, (ABOVE_NEGATIVES, False)], upper, forward=forward)
    return _page(chain(negative, others) if forward else chain(others, negative), limit)


def _between(
    db: Any, collection: _Collection, lower: list[_Edge], upper: list[_Edge], *, forward: bool, negative: bool = False
) -> Iterator[_Stored]:
    """Yield the rows within all edges in byte order, or with ``negative`` only negative numbers, in numeric order."""
    source = f"items INDEXED BY {INDEX} WHERE {IS_NEGATIVE} AND" if negative else "items WHERE"
    column = RANK if negative else "sk"
    encode: Callable[[bytes], Any] = rank if negative else bytes
    terms, values = "grp = ? AND hash = ? AND pk = ?", list(collection)
    # SQLite uses only one lower and one upper bound to search an index, so pass it the tightest of each.
    if lower:
        value, exclusive = max((encode(key), not inclusive) for key, inclusive in lower)
        terms += f" AND {column} {'>' if exclusive else '>='} ?"
        values.append(value)
    if upper:
        value, inclusive = min((encode(key), inclusive) for key, inclusive in upper)
        terms += f" AND {column} {'<=' if inclusive else '<'} ?"
        values.append(value)
    order = "ASC" if forward else "DESC"
    # Only constants above enter the statement; every value is bound.
    query = f"SELECT hash, pk, sk, lsn, checksum, body FROM {source} {terms} ORDER BY {column} {order}"  # noqa: S608
    yield from db.execute(query, values)


def page(
    db: Any, number: int, after: Position | None, limit: int | None, *, numeric: bool, segment: Segment = WHOLE_RING
) -> Page:
    """Return items of a group within ``segment``, in ring order after a position; raises :class:`CorruptItem`."""
    first_hash, last_hash = segment
    start = max(_signed_position(after), _signed_position((first_hash, b"", b"")))
    last = last_hash - HALF_RING
    rows = _numbers_after(db, number, start) if numeric else db.execute(_PAGE, (number, *start))
    return _page(takewhile(lambda row: row[0] <= last, rows), limit)


def _numbers_after(db: Any, number: int, start: Position) -> Iterator[_Stored]:
    """Yield the rows of the query ``_PAGE``, but with each partition key's negative numbers in numeric order."""
    hash_, pk, sk = start
    lower = [(sk, False)]
    while True:
        if is_negative(sk):
            yield from _between(db, (number, hash_, pk), lower, [], forward=True, negative=True)
            sk = ABOVE_NEGATIVES
        for row in db.execute(_PAGE, (number, hash_, pk, sk)):
            if is_negative(row[2]):
                # The negative sort keys of another partition key begin here: switch to the index.
                hash_, pk, sk = row[:3]
                lower = []
                break
            yield row
        else:
            return


def system_places(db: Any, number: int, kind: bytes, after: bytes, limit: int) -> list[Position]:
    """Return the places of at most ``limit`` (-1: all) system rows of one kind, after the sort key ``after``."""
    source = f"items INDEXED BY {system_rows.INDEX} WHERE {system_rows.IS_SYSTEM}"
    query = f"SELECT hash, sk FROM {source} AND grp = ? AND sk > ? AND sk < ? ORDER BY sk LIMIT ?"  # noqa: S608 (constants)
    # System rows hold the store's own state. Their sort keys begin with the kind, a single byte, so the next byte value
    # is the upper bound.
    found = db.execute(query, (number, max(kind, after), bytes([kind[0] + 1]), limit))
    return [(hash_ + HALF_RING, b"", sk) for hash_, sk in found]


def rows_after(db: Any, number: int, after: Position | None) -> Iterator[Row]:
    """Yield a group's rows in ring order after a position, without verifying them."""
    for hash_, pk, sk, lsn, checksum, body in db.execute(_PAGE, (number, *_signed_position(after))):
        yield Row(hash_ + HALF_RING, pk, sk, lsn, checksum, body)


def piece(db: Any, number: int, after: Position | None) -> tuple[tuple[Row, ...], bool]:
    """Return about 1 MB of rows after a position, and whether there are more; raises :class:`CorruptItem`."""
    found: list[Row] = []
    size = 0
    for row in rows_after(db, number, after):
        if size >= PAGE_BYTES:
            return tuple(found), True
        found.append(verified(row))
        size += size_of(row)
    return tuple(found), False


def slice_after(db: Any, number: int, after: Position | None, most_rows: int, most_bytes: int) -> list[Row]:
    """Return rows after a position, up to the one that reaches a limit; not verified."""
    found, size = [], 0
    for row in rows_after(db, number, after):
        found.append(row)
        size += size_of(row)
        if len(found) >= most_rows or size >= most_bytes:
            break
    return found


def place_of(row: Row) -> Position:
    """Return the position at which a row is stored."""
    return row.hash, row.partition_key, row.sort_key


def stored(db: Any, number: int, place: Position) -> Row | None:
    """Return the row at a place as it is stored; not verified."""
    hash_, pk, sk = place
    row = db.execute(_GET, (number, hash_ - HALF_RING, pk, sk)).fetchone()
    if row is None:
        return None
    checksum, lsn, body = row
    return Row(hash_, pk, sk, lsn, checksum, body)


def sound(row: Row) -> bool:
    """Return True if a row matches its checksum."""
    return item_checksum(row.partition_key, row.sort_key, row.body, row.lsn) == row.checksum


def verified(row: Row) -> Row:
    """Return the row if it matches its checksum, or raise :class:`CorruptItem`."""
    if not sound(row):
        raise CorruptItem(place_of(row))
    return row


def size_of(row: Row) -> int:
    """Return the row's approximate size in a message."""
    return len(row.body) + len(row.partition_key) + len(row.sort_key) + ROW_OVERHEAD_BYTES


def _signed_position(after: Position | None) -> Position:
    if not after:
        return -HALF_RING, b"", b""
    hash_, pk, sk = after
    return hash_ - HALF_RING, pk, sk


def _page(rows: Iterator[_Stored], limit: int | None) -> Page:
    bodies: list[bytes] = []
    size = 0
    for hash_, pk, sk, lsn, checksum, body in rows:
        if not pk:  # a system row, which customers must not see
            continue
        if size >= PAGE_BYTES or (limit is not None and len(bodies) >= limit):
            return Page(tuple(bodies), more=True)
        verified(Row(hash_ + HALF_RING, pk, sk, lsn, checksum, body))
        bodies.append(body)
        size += len(body)
    return Page(tuple(bodies), more=False)
