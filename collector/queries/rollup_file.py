"""Keep each finished hour's reduced counts of parts in a file beside the ledger (shell).

The file is only a cache. What is missing, outdated or damaged in it is computed from the ledger again.
"""

import contextlib
import sqlite3
import zlib
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from collector.ledger.columns import Table
from collector.ledger.file import is_damage
from collector.migrations.rollups import unpack_rollup
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.packed_integers import pack_columns

FILE_NAME = "part-rollups.db"
_SCHEMA = """
CREATE TABLE IF NOT EXISTS hours (hour INTEGER PRIMARY KEY, contents TEXT NOT NULL, sealed_at REAL NOT NULL);
CREATE TABLE IF NOT EXISTS rollups (detail TEXT, hour INTEGER, body BLOB NOT NULL, PRIMARY KEY (detail, hour));
"""


class Revision(NamedTuple):
    """What an hour's roll-up was made from.

    ``contents`` is a text that names the sealed versions of its intervals. ``sealed_at`` is when the latest was sealed,
    or None once they are only in the Parquet history.
    """

    contents: str
    sealed_at: float | None

    def matches(self, stored: Revision | None) -> bool:
        """Return whether a stored hour is up to date. After a restore, the same versions may have been sealed anew."""
        return stored is not None and stored.contents == self.contents and self.sealed_at in (None, stored.sealed_at)


class RollupFile:
    """The file. Only the collector writes it, and any process may read it."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / FILE_NAME
        self._is_damaged = False

    def revisions(self) -> dict[int, Revision]:
        """Return the stored hours. A damaged file is deleted, so this is for the writer."""
        rows = self._select("SELECT * FROM hours")
        if self._is_damaged:
            self._path.unlink(missing_ok=True)
            self._is_damaged = False
            return {}
        return {hour: Revision(*revision) for hour, *revision in rows}

    def read(self, detail: PartDetail, hour: int, revision: Revision) -> Table | None:
        """Return an hour's dated table, or None unless it is stored and up to date."""
        query = "SELECT body, contents, sealed_at FROM hours JOIN rollups USING (hour) WHERE detail = ? AND hour = ?"
        for body, *stored in self._select(query, detail, hour):
            if revision.matches(Revision(*stored)):
                try:
                    return unpack_rollup(body)
                except ValueError, zlib.error:
                    self._is_damaged = True
        return None

    def write(self, hour: int, revision: Revision, tables: Mapping[PartDetail, Table], oldest_hour: int) -> None:
        """Store an hour, and delete those before ``oldest_hour``. Raises ``sqlite3.Error``."""
        rows = [(detail, hour, pack_columns(table)) for detail, table in tables.items()]
        with contextlib.closing(sqlite3.connect(self._path)) as database, database:
            database.executescript(_SCHEMA)
            database.execute("INSERT OR REPLACE INTO hours VALUES (?, ?, ?)", (hour, *revision))
            database.executemany("INSERT OR REPLACE INTO rollups VALUES (?, ?, ?)", rows)
            database.execute("DELETE FROM hours WHERE hour < ?", (oldest_hour,))
            for detail in tables:
                database.execute("DELETE FROM rollups WHERE detail = ? AND hour < ?", (detail, oldest_hour))

    def _select(self, query: str, *values: object) -> list[sqlite3.Row]:
        try:
            with contextlib.closing(connect_read_only(self._path)) as database:
                return database.execute(query, values).fetchall()
        except sqlite3.Error as error:
            self._is_damaged |= is_damage(error)
            return []
