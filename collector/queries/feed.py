"""Read the feed, the ordered log of accepted batches that the alarm engine follows (shell)."""

import asyncio
import contextlib
import sqlite3
import zlib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from collector.ledger.file import (
    damage_error,
    is_damage,
    is_disk_failure,
)
from collector.ledger.pending import FeedTail
from collector.queries.reading_thread import ReadingThread

FEED_BYTES_MAX = 4 * 1024 * 1024
REPAIR_WAIT_SECONDS = 10.0
"""An unreadable feed is skipped once the newer entries that wait in memory span more than this time."""


class FeedReader:
    """Reads the feed on its own thread, so that a long report does not delay the alarm engine."""

    def __init__(self, path: Path, feed_tail: Callable[[], FeedTail] | None) -> None:
        """``feed_tail`` returns the entries that the writer in this process has not committed yet."""
        self._path = path
        self._feed_tail = feed_tail
        self._thread = ReadingThread(path, "ledger-feed")

    def close(self) -> None:
        """Wait for the running read and close the connection."""
        self._thread.close()

    async def read(self, after: int, limit: int) -> tuple[int | None, list[bytes]]:
        """Return the oldest retained position (None if the feed is empty) and the encoded entries after ``after``.

        The entries are limited by count and by bytes.
        """
        if self._feed_tail is None:
            return await self._thread.run(lambda db: _read_feed(db, after, limit))
        tail = self._feed_tail()  # before the file is read, so that an entry that is committed meanwhile is in either
        if after < tail.after:  # the tail's entries follow the cursor ``tail.after``, so earlier ones are in the file
            loop = asyncio.get_running_loop()
            oldest, entries = await loop.run_in_executor(
                self._thread.executor, self._read_stored_feed, after, limit, tail
            )
            # If the file gave no entries, go on with those in memory.
            if entries:
                return oldest, entries
        rows = tail.select(after, limit)
        return max(after, tail.after) + 1, _unpack_entries(body for _, _, body in rows)

    def _read_stored_feed(self, after: int, limit: int, tail: FeedTail) -> tuple[int | None, list[bytes]]:
        """Read the feed from the file. An unreadable part is skipped once newer entries wait, so that alarms go on."""
        try:
            try:
                return _read_feed(self._thread.connection(), after, limit, tail)
            except sqlite3.OperationalError as error:
                if not is_disk_failure(error):
                    raise
                uri = f"{self._path.absolute().as_uri()}?immutable=1"  # on a full disk, the WAL cannot be opened
                with contextlib.closing(sqlite3.connect(uri, uri=True)) as database:
                    return _read_feed(database, after, limit, tail)
        except sqlite3.DatabaseError as error:
            waiting_seconds = tail.rows[-1].received_at - tail.rows[0].received_at if tail.rows else 0.0
            if waiting_seconds > REPAIR_WAIT_SECONDS and (is_damage(error) or is_disk_failure(error)):
                return None, []
            raise


def _read_feed(
    database: sqlite3.Connection, after: int, limit: int, tail: FeedTail | None = None
) -> tuple[int | None, list[bytes]]:
    """Read a page that begins in the file. It continues in ``tail``, since readers take a short page for the last."""
    (oldest,) = database.execute("SELECT min(cursor) FROM feed").fetchone()
    query = "SELECT cursor, body FROM feed WHERE cursor > ? ORDER BY cursor LIMIT ?"

    def bodies(rows: Iterable[tuple[int, bytes]]) -> Iterator[bytes]:
        last, count = after, 0
        for last, body in rows:  # noqa: B007 -- the tail continues after the last cursor
            count += 1
            yield body
        if tail is not None and count:
            yield from (body for _, _, body in tail.select(last, limit - count))

    with contextlib.closing(database.execute(query, (after, limit))) as rows:
        return oldest, _unpack_entries(bodies(rows))


def _unpack_entries(bodies: Iterable[bytes]) -> list[bytes]:
    entries: list[bytes] = []
    size = 0
    for body in bodies:
        try:
            entry = zlib.decompress(body)
        except zlib.error as error:
            raise damage_error(f"a feed entry is damaged: {error}") from error
        size += len(entry)
        if entries and size > FEED_BYTES_MAX:
            break
        entries.append(entry)
    return entries
