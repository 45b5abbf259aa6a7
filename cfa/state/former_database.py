"""Read the alarm engine's database that a restore is about to replace (shell).

The file may be missing or damaged, and is never changed. It may also have nothing to do with the backup, as when a new
machine was started once before the restore. So a row that it lacks was deleted on purpose only if it *continues* the
backup's database, and has lost nothing since.
"""

import contextlib
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cfa.state.salvage import REPAIRED_AT, UNREADABLE, readable_rows
from cfa.state.version import VERSION, version_of
from fivenines_core.model.secret_digest import secret_digest

NO_STATE = "there was no former state"
DAMAGED = "the former state is damaged"
UNRELATED = "nothing shows that the former state continues this backup"


class NotKnown(Exception):
    """The former state cannot tell what has happened since the backup. The message says why."""


@dataclass(frozen=True)
class BackedUp:
    """The database in a backup. It is known by its ``signing_key``, which only a restore replaces.

    ``received_at`` is the time of the last results that it has evaluated.
    """

    signing_key: str
    received_at: float
    taken_at: float

    @property
    def meta_key(self) -> str:
        """The key under which a database that was restored from this backup has ``taken_at``."""
        return f"restored_from:{secret_digest(self.signing_key)}"


class FormerDatabase:
    """Reads a database that continues the backup's."""

    def __init__(self, database: sqlite3.Connection, backed_up: BackedUp) -> None:
        """Raise :class:`NotKnown` if it is another database, or one that cannot be understood."""
        self._db = database
        self._backed_up = backed_up
        if version_of(database) > VERSION:
            raise NotKnown("a newer fivenines wrote the former state")
        # SQLite does not notice a damaged value. All real ones are times or small numbers.
        plausible = "typeof(key) = 'text' AND value BETWEEN 0 AND 1e15"
        self.meta: dict[str, float] = dict(database.execute(f"SELECT key, value FROM meta WHERE {plausible}"))  # noqa: S608 -- a constant
        if not self._continues_backup():
            raise NotKnown(UNRELATED if self.is_whole("signing_keys") else DAMAGED)

    def _continues_backup(self) -> bool:
        backed_up = self._backed_up
        if self.meta.get("received_at", 0.0) < backed_up.received_at:  # it is older, like a standby that was off
            return False
        is_same_database = (backed_up.signing_key,) in self.rows("signing_keys", "key")
        # People try one backup, and then the one before it.
        is_from_later_backup = self.meta.get(backed_up.meta_key, 0.0) >= backed_up.taken_at
        return is_same_database or is_from_later_backup

    def rows(self, table: str, *columns: str) -> Iterator[tuple[Any, ...]]:
        """Yield these columns of the rows that can be read. The first must be the table's key."""
        return readable_rows(self._db, table, list(columns), columns[0])

    def is_whole(self, table: str) -> bool:
        """Return whether a table has lost no row since the backup. One that does not exist has never had any."""
        if self.meta.get(REPAIRED_AT, 0.0) >= self._backed_up.taken_at:
            return False
        try:
            if self._db.execute("SELECT 1 FROM sqlite_master WHERE name = ?", (table,)).fetchone() is None:
                return True
            return self._db.execute(f"PRAGMA integrity_check({table})").fetchall() == [("ok",)]
        except UNREADABLE:
            return False

    def require_whole(self, table: str) -> None:
        """Raise :class:`NotKnown` if a table may have lost rows."""
        if not self.is_whole(table):
            raise NotKnown(DAMAGED)


@contextlib.contextmanager
def open_former(path: Path, backed_up: BackedUp) -> Iterator[FormerDatabase]:
    """Open the database of a stopped alarm engine. Raises :class:`NotKnown`."""
    if not path.exists():
        raise NotKnown(NO_STATE)
    # ``immutable`` keeps SQLite from creating any file, but would also make it ignore an existing write-ahead log.
    has_log = Path(f"{path}-wal").exists()
    with contextlib.ExitStack() as stack:
        try:
            database = sqlite3.connect(f"{path.as_uri()}?mode=ro&immutable={int(not has_log)}", uri=True)
            stack.callback(database.close)
            former = FormerDatabase(database, backed_up)
        except UNREADABLE as error:
            raise NotKnown(f"the former state cannot be read ({error})") from error
        yield former
