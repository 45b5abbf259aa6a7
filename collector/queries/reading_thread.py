"""A thread with its own read-only connection to the ledger's file (shell)."""

import asyncio
import sqlite3
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from collector.migrations.ledger import show_as_migrated
from fivenines_core.io.read_only_database import connect_read_only


class ReadingThread:
    """Runs one query at a time. When a repair has replaced the file, it calls ``on_new_file`` and opens the new one."""

    def __init__(self, path: Path, name: str, on_new_file: Callable[[], None] = lambda: None) -> None:
        self._path = path
        self._on_new_file = on_new_file
        self.executor = ThreadPoolExecutor(1, thread_name_prefix=name)
        self._connection: sqlite3.Connection | None = None
        self._inode = 0

    def close(self) -> None:
        """Wait for the running query and close the connection."""
        self.executor.shutdown(wait=True, cancel_futures=True)
        if self._connection is not None:
            self._connection.close()

    async def run[T](self, work: Callable[[sqlite3.Connection], T]) -> T:
        """Call ``work`` on this thread, with the connection."""
        return await asyncio.get_running_loop().run_in_executor(self.executor, self._run, work)

    def _run[T](self, work: Callable[[sqlite3.Connection], T]) -> T:
        database = self.connection()
        show_as_migrated(database)
        return work(database)

    async def fetch(self, query: str, values: tuple[Any, ...]) -> list[tuple[Any, ...]]:
        """Return all rows of a query."""
        return await self.run(lambda db: db.execute(query, values).fetchall())

    def connection(self) -> sqlite3.Connection:
        """Return the connection, opening it if necessary. Call this only on this thread."""
        try:
            inode = self._path.stat().st_ino
        except OSError:
            inode = self._inode
        if self._connection is not None and inode != self._inode:
            self._connection.close()
            self._connection = None
            self._on_new_file()
        if self._connection is None:
            self._inode = inode
            self._connection = connect_read_only(self._path)
        return self._connection
