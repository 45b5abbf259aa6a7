"""Open a SQLite file for reading, whether or not its owner is running (shell)."""

import os
import sqlite3
from pathlib import Path


def connect_read_only(path: Path) -> sqlite3.Connection:
    """Return a connection that cannot write, and does not block the writer. Raises ``sqlite3.Error``.

    Even a reader creates the write-ahead log's files if they are missing. In a folder where it may not, such as a
    backup, their absence shows that nobody is writing, and the file is read as immutable.
    """
    is_frozen = not os.access(path.parent, os.W_OK) and not Path(f"{path}-wal").exists()
    uri = f"{path.absolute().as_uri()}?mode=ro&immutable={int(is_frozen)}"
    database = sqlite3.connect(uri, uri=True, isolation_level=None, check_same_thread=False)
    database.execute("PRAGMA busy_timeout = 5000")
    return database
