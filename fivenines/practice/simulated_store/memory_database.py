"""Run SQLite on in-memory files, so that a simulated disk can lose or corrupt its data (shell).

A database has three files: the main file, SQLite's write-ahead log (``-wal``), and the store's own ``-mark`` file,
which records how much of that log is durable. Reads and writes pass through the same checksum code as on a real disk.

SQLite's locks and its WAL index need a real file, so each database also has an empty one that is never written to.
"""

import atexit
import contextlib
import errno
import itertools
import shutil
import tempfile
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import apsw

from cluster.storage.database_files import BASE
from cluster.storage.page_checksums import (
    LogLayer,
    LogProgress,
    PageLayer,
    damaged_frames,
    damaged_pages,
    inspect,
    torn_mark,
)
from fivenines.practice.simulated_store.memory_files import MemoryDirectory, MemoryFile

PAGE_BYTES = 4096
_SQLITE_HEADER_BYTES = 100
_numbers = itertools.count(1)
_LOCK_FLAGS = apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_CREATE | apsw.SQLITE_OPEN_MAIN_DB


@cache
def _lock_folder() -> Path:
    folder = Path(tempfile.mkdtemp(prefix="simulated-locks-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


class MemoryDatabase:
    """The in-memory files of one open database.

    ``blank`` is the content of an empty database, which supplies the file header. ``grow`` is called before each write,
    and ``step`` before any other change to a file. Both may raise OSError to simulate a disk fault.

    ``progress`` says how many of the WAL's entries, which SQLite calls frames, are valid, and how many are durable.
    """

    def __init__(
        self, name: str, directory: MemoryDirectory, blank: bytes, *, grow: Callable[[], None], step: Callable[[], None]
    ) -> None:
        self.name, self.directory = name, directory
        self.header = blank[:_SQLITE_HEADER_BYTES]
        self._grow, self.step = grow, step
        self.main = directory.files[name]
        self.lock_file = _lock_folder() / str(next(_numbers))
        log, mark = (self._read_file(suffix) for suffix in ("-wal", "-mark"))
        progress = inspect(log or b"", mark)
        if progress is None:  # the WAL is not needed, and must be removed
            for suffix in ("-mark", "-wal"):
                self.step()
                del directory.files[f"{name}{suffix}"]
                directory.sync()
        self.progress = progress or LogProgress()
        with contextlib.suppress(OSError):
            self._repair_after_crash(torn_mark(mark))
        self.vfs = _Vfs(f"memory-{next(_numbers)}", self)

    def _repair_after_crash(self, torn: bool) -> None:
        """Cut off the WAL's invalid tail and rewrite a torn mark file, as ``cluster.storage.database_files`` does."""
        if len(self._read_file("-wal") or b"") > self.progress.end:
            self.step()
            self.file("-wal").truncate(self.progress.end)
            self.sync("-wal")
        if torn:
            self.sync("-wal")
            self.progress.durable = self.progress.frames
            self.keep_mark()

    def _read_file(self, suffix: str) -> bytes | None:
        file = self.directory.files.get(f"{self.name}{suffix}")
        return None if file is None else bytes(file.data)

    def connect(self, flags: int) -> apsw.Connection:
        """Open a connection to the database."""
        return apsw.Connection(self.name, flags=flags, vfs=self.vfs.name)

    def check_writable(self) -> None:
        """Raise apsw.FullError or apsw.IOError if SQLite's next write must fail."""
        try:
            self._grow()
        except OSError as error:
            raise (apsw.FullError if error.errno == errno.ENOSPC else apsw.IOError)(str(error)) from error

    def file(self, suffix: str) -> MemoryFile:
        """Return the database's file with this suffix, creating it if necessary."""
        return self.directory.files.setdefault(f"{self.name}{suffix}", MemoryFile())

    def sync(self, suffix: str) -> None:
        """Make a file and its name durable."""
        self.step()
        self.file(suffix).sync()
        self.directory.sync()

    def keep_mark(self, mark: bytes | None = None) -> None:
        """Durably write the mark file, which records how much of the WAL is durable."""
        self.step()
        self.file("-mark").write(mark or self.progress.mark(), 0)
        self.sync("-mark")

    def damaged_pages(self, first: int, count: int) -> tuple[set[int], bool]:
        """Return the damaged pages among ``count`` pages from ``first``, and whether more pages follow."""
        log = bytes(self.file("-wal").data)
        start, end = (first - 1) * PAGE_BYTES, (first - 1 + count) * PAGE_BYTES
        damaged = damaged_pages(self.main.read(end - start, start), first, log, self.progress)
        if first == 1:  # the WAL is checked once, with the first pages
            damaged = damaged | damaged_frames(log, self.progress)
        return damaged, len(self.main.data) > end

    def close(self) -> None:
        """Delete the lock file; no further connections may be opened."""
        self.lock_file.unlink(missing_ok=True)


class _Vfs(apsw.VFS):
    """A SQLite virtual file system that opens the files of one in-memory database."""

    def __init__(self, name: str, database: MemoryDatabase) -> None:
        super().__init__(name, BASE)
        self.name, self._database = name, database

    def xFullPathname(self, name: str) -> str:  # noqa: N802 (SQLite's name)
        return name

    def xAccess(self, pathname: str, flags: int) -> bool:  # noqa: N802, ARG002 (SQLite's name)
        return pathname in self._database.directory.files

    def xDelete(self, filename: str, syncdir: bool) -> None:  # noqa: N802, ARG002 (SQLite's name)
        raise apsw.IOError(f"SQLite may not delete {filename}")

    def xOpen(self, name: Any, flags: list[int]) -> Any:  # noqa: N802 (SQLite's name)
        # ``flags`` holds the requested flags, and then those with which the file was opened, which this method sets.
        if flags[0] & apsw.SQLITE_OPEN_MAIN_DB:
            flags[1] = flags[0]
            return _PageFile(self._database)
        if flags[0] & apsw.SQLITE_OPEN_WAL:
            flags[1] = flags[0]
            return _LogFile(self._database)
        raise apsw.CantOpenError(f"{name} is not a file of a simulated database")


class _InMemory:
    """The access to a file's bytes, which the main file and the WAL file share."""

    _database: MemoryDatabase
    _file: MemoryFile

    def raw_read(self, amount: int, offset: int) -> bytes:
        return self._file.read(amount, offset)

    def raw_write(self, data: bytes, offset: int) -> None:
        self._database.check_writable()
        self._file.write(data, offset)

    def xFileSize(self) -> int:  # noqa: N802 (SQLite's name)
        return len(self._file.data)

    def xTruncate(self, newsize: int) -> None:  # noqa: N802 (SQLite's name)
        self._database.step()
        self._file.truncate(newsize)


class _PageFile(_InMemory, PageLayer, apsw.VFSFile):
    """The main database file, under the page checksum layer."""

    def __init__(self, database: MemoryDatabase) -> None:
        apsw.VFSFile.__init__(self, BASE, str(database.lock_file), [_LOCK_FLAGS, 0])
        self._database, self._file, self.header = database, database.main, database.header
        self.before_checkpoint = database.keep_mark

    def xSync(self, flags: int) -> None:  # noqa: N802, ARG002 (SQLite's name)
        self._database.step()
        self._file.sync()

    def xFileControl(self, op: int, ptr: int) -> bool:  # noqa: N802 (SQLite's name)
        self.about_to_copy(op)  # writes the mark file if ``op`` announces a checkpoint
        # Ignore size hints, which would grow the real lock file.
        return op in (apsw.SQLITE_FCNTL_SIZE_HINT, apsw.SQLITE_FCNTL_CHUNK_SIZE) or super().xFileControl(op, ptr)


class _LogFile(_InMemory, LogLayer):
    """The database's WAL file, under the log checksum layer."""

    def __init__(self, database: MemoryDatabase) -> None:
        super().__init__()
        self._database, self.progress, self._file = database, database.progress, database.file("-wal")

    def keep_mark(self, mark: bytes) -> None:
        try:
            self._database.keep_mark(mark)
        except OSError as error:
            raise apsw.IOError(f"the log cannot be restarted: {error}") from error

    def xSync(self, flags: int) -> None:  # noqa: N802, ARG002 (SQLite's name)
        self._database.step()
        self._file.sync()
        self._database.directory.sync()
        self.progress.synced(self.progress.salts, self.progress.frames)

    def xFileControl(self, op: int, ptr: int) -> bool:  # noqa: N802, ARG002 (SQLite's name)
        return False

    def xClose(self) -> None:  # noqa: N802 (SQLite's name)
        """Do nothing: no real file is open."""

    def xLock(self, level: int) -> None:  # noqa: N802 (SQLite's name)
        """Do nothing: SQLite locks only the main file."""

    xUnlock = xLock  # noqa: N815 (SQLite's name)

    def xCheckReservedLock(self) -> bool:  # noqa: N802 (SQLite's name)
        return False

    def xSectorSize(self) -> int:  # noqa: N802 (SQLite's name)
        return 4096

    def xDeviceCharacteristics(self) -> int:  # noqa: N802 (SQLite's name)
        return 0
