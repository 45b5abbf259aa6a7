"""Store slots in the ledger's file, and read them (shell).

Nobody knows which slots are worth keeping before an interval's last counts are in. So each commit appends all its slots
to the table ``recent_slots``, as one *piece* for each source and interval. To *settle* an interval is to add up its
pieces, and move what is worth keeping to the table ``slots``. Readers get the same answer before and after.

A *sheet* has the slots of one source in one interval, with a row for the whole service and one for each part. A piece
is a packed sheet. A row is worth keeping if it has a minute in which at least ``kept_share`` of the requests failed.
"""

import sqlite3
import zlib
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import msgspec
import numpy as np

from collector.ledger.file import damage_error
from collector.ledger.slot_sums import Sheet, Sheets, SlotSeries, totals_of
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.slots import BOOKED_FAILED, FAILED_SLOTS
from fivenines_core.wire.totals import Totals

QUIET_SECONDS = 1800.0
"""An interval is settled when it has had no new counts for so much of the collector's running time.

Its age says nothing: after a stop, a log's backlog may still bring the failing half of an interval that is hours old.
"""
RECENT_BYTES_MAX = 64 * 1024 * 1024
"""If the pieces take more than this, the intervals that have been quiet the longest are settled early."""
MANY_PARTS = 1_000
"""From this many parts on, a piece is compressed lightly, which takes a fraction of the time."""

_PIECE = msgspec.msgpack.Decoder(tuple[list[str], list[int], list[list[int]]])
"""The names of the parts, the numbers of the columns that are not all zero, and those columns."""
_SOURCE = msgspec.json.Decoder(SlotSeries)


class _Kept(NamedTuple):
    """The rows that are worth keeping, as two pieces, because most readers need only the service's own row."""

    own: bytes
    parts: bytes


def store_sheets(database: sqlite3.Connection, sheets: Sheets) -> None:
    """Append a piece for each sheet. Call this in the transaction that stores their counts."""
    for (start, source), sheet in sheets.items():
        has_failures = bool(sheet.counts[FAILED_SLOTS].any() or sheet.counts[BOOKED_FAILED].any())
        row = (start, msgspec.json.encode(source).decode(), has_failures, _pack(list(sheet.rows), sheet.counts))
        database.execute("INSERT INTO recent_slots VALUES (NULL, ?, ?, ?, ?)", row)


def settle(database: sqlite3.Connection, start: int, kept_share: float) -> None:
    """Drop an interval's slots that are not worth keeping; call this within a transaction."""
    for (source,) in database.execute("SELECT DISTINCT source FROM recent_slots WHERE start = ?", (start,)).fetchall():
        kept = _select_kept(database, start, source, kept_share)
        database.execute("DELETE FROM slots WHERE start = ? AND source = ?", (start, source))
        if kept:
            database.execute("INSERT INTO slots VALUES (?, ?, ?, ?)", (start, source, *kept))
    database.execute("DELETE FROM recent_slots WHERE start = ?", (start,))


class QuietIntervals:
    """Finds the intervals to settle. It stores nothing, so each start of the collector begins the wait again."""

    def __init__(self) -> None:
        self._seen_at: dict[int, float] = {}
        """When each interval's newest piece was first seen, by the piece's id."""

    def find(self, database: sqlite3.Connection, now: float) -> list[int]:
        """Return the starts of the intervals to settle. ``now`` is the time of a monotonic clock.

        An interval that still has unsealed counts, in the table ``running``, is left alone.
        """
        newest_first = database.execute(
            "SELECT start, max(id), sum(length(body)) FROM recent_slots GROUP BY start"
            " HAVING NOT EXISTS (SELECT 1 FROM running WHERE running.start = recent_slots.start) ORDER BY max(id) DESC"
        ).fetchall()
        self._seen_at = {piece: self._seen_at.get(piece, now) for _, piece, _ in newest_first}
        starts = []
        total_bytes = 0
        for start, piece, size in newest_first:
            total_bytes += size
            if now - self._seen_at[piece] >= QUIET_SECONDS or total_bytes > RECENT_BYTES_MAX:
                starts.append(start)
        return starts


class SlotReader:
    """Reads the slots of one file. It adds up an interval's pieces again only if there is a new one."""

    def __init__(self, kept_share: float) -> None:
        self._kept_share = kept_share
        self._recent: dict[int, _Kept | None] = {}
        """What is worth keeping of each source and interval, by the id of its newest piece."""

    def totals(self, database: sqlite3.Connection, first: int, end: float, *, with_parts: bool = True) -> Totals:
        """Return the rows that are worth keeping, of the intervals that begin in ``[first, end)``."""
        database.execute("BEGIN")  # one snapshot, in case an interval is settled meanwhile
        try:
            query = "SELECT start, source, own, CASE WHEN ? THEN parts END FROM slots WHERE start >= ? AND start < ?"
            rows = database.execute(query, (with_parts, first, end))
            settled = {(start, source): _Kept(own, parts) for start, source, own, parts in rows}
            recent = self._read_recent(database, first, end)
        finally:
            database.rollback()
        sheets = {}
        for (start, source), kept in (settled | recent).items():  # a recent sum includes what was settled before
            if kept:
                sheets[start, _SOURCE.decode(source)] = add_up(kept if with_parts else [kept.own])
        return totals_of(sheets)

    def _read_recent(self, database: sqlite3.Connection, first: int, end: float) -> dict[tuple[int, str], _Kept | None]:
        query = "SELECT max(id), start, source FROM recent_slots WHERE start >= ? AND start < ? GROUP BY start, source"
        recent = {}
        for piece, start, source in database.execute(query, (first, end)).fetchall():
            if piece not in self._recent:
                self._recent[piece] = _select_kept(database, start, source, self._kept_share)
            recent[start, source] = self._recent[piece]
        if recent:  # forget the cached sums that have been settled since, or have got a newer piece
            newest = database.execute("SELECT max(id) FROM recent_slots GROUP BY start, source")
            self._recent = {piece: self._recent[piece] for (piece,) in newest if piece in self._recent}
        return recent


def _select_kept(database: sqlite3.Connection, start: int, source: str, kept_share: float) -> _Kept | None:
    """Add a source's recent pieces to the rows that were kept before, and return what is worth keeping now."""
    place = (start, source)
    before = database.execute("SELECT own, parts FROM slots WHERE start = ? AND source = ?", place).fetchone() or ()
    query = "SELECT 1 FROM recent_slots WHERE start = ? AND source = ? AND has_failures LIMIT 1"
    if not before and not database.execute(query, place).fetchone():
        return None
    recent = database.execute("SELECT body FROM recent_slots WHERE start = ? AND source = ?", place)
    sheet = add_up([*before, *(body for (body,) in recent)]).worth_keeping(kept_share)
    if sheet is None:
        return None
    own, *parts = sheet.rows  # the first row is the whole service's
    return _Kept(_pack([own], sheet.counts[:, :1]), _pack(parts, sheet.counts[:, 1:]))


def _pack(parts: Sequence[str], counts: Ints) -> bytes:
    columns = np.flatnonzero(counts.any(axis=1))
    body = msgspec.msgpack.encode((parts, columns.tolist(), counts[columns].tolist()))
    return zlib.compress(body, 6 if len(parts) < MANY_PARTS else 1)


def add_up(pieces: Iterable[bytes]) -> Sheet:
    """Return the sum of pieces. A damaged one raises the same error as a damaged file, which starts a repair."""
    sheet = Sheet()
    for piece in pieces:
        try:
            parts, columns, counts = _PIECE.decode(zlib.decompress(piece))
        except (zlib.error, msgspec.DecodeError) as error:
            raise damage_error(f"a row of slots is damaged: {error}") from error
        if columns:
            rows = sheet.find_rows(parts)
            sheet.counts[np.ix_(np.array(columns), rows)] += np.array(counts, np.int64)
    return sheet
