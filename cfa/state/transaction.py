"""Group writes to the alarm engine's database, whose connection is in autocommit mode (shell)."""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def transaction(database: sqlite3.Connection) -> Iterator[None]:
    """Take the write lock, and commit the block's writes together. If the block raises, they are rolled back."""
    with database:
        database.execute("BEGIN IMMEDIATE")
        yield
