"""A small SQLite index that speeds up availability queries on the Parquet history (shell).

The history's files are listed in *manifests*, one for each hour or day written. For each manifest, the index stores the
summed counts of every *selection*: a resource, zone or check whose availability can be queried. A query about 30 days
then reads thirty adjacent rows and opens no Parquet file.

Everything here is derived from the history's files: missing entries are rebuilt from them, and a damaged index is
discarded. The manifests themselves are cached here too, so that a starting collector need not read a thousand small
files.
"""

import contextlib
import logging
import sqlite3
import threading
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import msgspec

from collector.history.layout import selection_key
from collector.history.manifest import Manifest
from collector.ledger.availability import PartialCounts

logger = logging.getLogger("collector.history")

FILE_NAME = "history-index.db"
VERSION = 1
_TABLES = (
    "CREATE TABLE manifests (path TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID",
    # The indexed files, by the digest of their manifest.
    "CREATE TABLE files (digest TEXT PRIMARY KEY, start INTEGER NOT NULL) WITHOUT ROWID",
    # The rows of a selection (such as a resource or a zone) are adjacent, ordered by time.
    "CREATE TABLE shares (subject TEXT, start INTEGER, digest TEXT, body BLOB NOT NULL, PRIMARY KEY (subject, start, digest)) WITHOUT ROWID",
    f"PRAGMA user_version = {VERSION}",
)
_COUNTS_DECODER = msgspec.json.Decoder(list[PartialCounts])


class HistoryIndex:
    """The thread-safe index: one connection writes, one reads, and neither waits for the other.

    A file found damaged on opening is recreated. Methods raise ``sqlite3.Error`` on disk errors or damage found later.
    """

    def __init__(self, folder: Path) -> None:
        self._path = folder / FILE_NAME
        try:
            self._write_connection = _open_database(self._path)
        except sqlite3.OperationalError:  # locked, disk full or no permission: discarding it would not help
            raise
        except sqlite3.DatabaseError as error:
            logger.warning("%s is rebuilt from the history: %s", self._path, error)
            self.discard()
            self._write_connection = _open_database(self._path)
        self._read_connection = _open_database(self._path)
        self._write_lock, self._read_lock = threading.Lock(), threading.Lock()

    def close(self) -> None:
        """Close both connections."""
        with self._write_lock, self._read_lock:
            self._write_connection.close()
            self._read_connection.close()

    def discard(self) -> None:
        """Delete the index's files, so that it starts empty when it is next opened."""
        for path in self._path.parent.glob(f"{FILE_NAME}*"):
            path.unlink(missing_ok=True)  # several queries may find the damage at once

    # --- manifests --------------------------------------------------------------------------------------------------------

    def manifests(self) -> dict[str, bytes]:
        """Return the cached manifests by path."""
        with self._read_lock:
            return dict(self._read_connection.execute("SELECT path, body FROM manifests").fetchall())

    def update_manifests(self, new: Mapping[str, bytes], gone: Iterable[str] = ()) -> None:
        """Cache the ``new`` manifests and delete those in ``gone``."""
        with self._transaction() as database:
            database.executemany("INSERT OR REPLACE INTO manifests VALUES (?, ?)", new.items())
            database.executemany("DELETE FROM manifests WHERE path = ?", ((path,) for path in gone))

    # --- counts per file ----------------------------------------------------------------------------------------------

    def files(self) -> set[str]:
        """Return the digests of the manifests whose files are indexed."""
        with self._read_lock:
            return {digest for (digest,) in self._read_connection.execute("SELECT digest FROM files")}

    def add_counts(self, manifest: Manifest, counts_by_selection: Mapping[str, Sequence[PartialCounts]]) -> None:
        """Store the partial availability counts of a manifest's files, by selection."""
        rows = (
            (selection, manifest.start, manifest.digest, msgspec.json.encode(counts))
            for selection, counts in counts_by_selection.items()
        )
        with self._transaction() as database:
            database.executemany("INSERT OR REPLACE INTO shares VALUES (?, ?, ?, ?)", rows)
            database.execute("INSERT OR REPLACE INTO files VALUES (?, ?)", (manifest.digest, manifest.start))

    def forget(self, digests: Collection[str]) -> None:
        """Delete the entries of files that are no longer needed. This scans the whole index, so pass many at once."""
        marks = ", ".join("?" * len(digests))
        with self._transaction() as database:
            database.execute(f"DELETE FROM shares WHERE digest IN ({marks})", tuple(digests))  # noqa: S608
            database.execute(f"DELETE FROM files WHERE digest IN ({marks})", tuple(digests))  # noqa: S608

    def read_partial_counts(self, where: Mapping[str, str], start: float, end: float) -> dict[str, list[PartialCounts]]:
        """Return the counts for ``where`` in each indexed file that begins in ``[start, end)``, by manifest digest.

        The list is empty for a file that has no such counts.
        """
        span = (start, end)
        with self._read_lock:
            self._read_connection.execute("BEGIN")  # one snapshot: a concurrent delete affects both queries or neither
            try:
                files = self._read_connection.execute(
                    "SELECT digest FROM files WHERE start >= ? AND start < ?", span
                ).fetchall()
                query = "SELECT digest, body FROM shares WHERE subject = ? AND start >= ? AND start < ?"
                rows = self._read_connection.execute(query, (selection_key(where), *span)).fetchall()
            finally:
                self._read_connection.execute("COMMIT")
        empty_by_digest: dict[str, list[PartialCounts]] = {digest: [] for (digest,) in files}
        return empty_by_digest | {digest: _COUNTS_DECODER.decode(body) for digest, body in rows}

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        with self._write_lock:
            self._write_connection.execute("BEGIN IMMEDIATE")
            try:
                yield self._write_connection
            except BaseException:
                self._write_connection.rollback()  # after a full disk, SQLite has done so already
                raise
            self._write_connection.execute("COMMIT")


def _open_database(path: Path) -> sqlite3.Connection:
    database = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
    try:
        database.execute("PRAGMA busy_timeout = 5000")
        database.execute("PRAGMA journal_mode = WAL")
        database.execute("PRAGMA synchronous = NORMAL")
        _make_tables(database)
    except BaseException:
        database.close()
        raise
    return database


def _make_tables(database: sqlite3.Connection) -> None:
    (version,) = database.execute("PRAGMA user_version").fetchone()
    if version == 0:
        database.executescript(";\n".join(("BEGIN", *_TABLES, "COMMIT")))
    elif version != VERSION:
        raise sqlite3.DatabaseError(f"it has version {version}, but this program writes {VERSION}")
