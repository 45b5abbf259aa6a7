"""Give SQLite real files that have checksums and obey injected disk faults, through a virtual file system (shell).

A database has three files: its pages, SQLite's own write-ahead *log*, and our *mark*, which records how much of that
log was durable at the latest checkpoint. :mod:`cluster.storage.page_checksums` explains the checksums and the mark.

The files are based on SQLite's ``unix-excl`` file system. It keeps the log's index in memory, where the disk cannot
damage it. The connections of one process share the index, and no other process can open the database meanwhile.
"""

import contextlib
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw

from cluster.storage.page_checksums import (
    PAGE_BYTES,
    LogLayer,
    LogProgress,
    PageLayer,
    damaged_frames,
    damaged_pages,
    inspect,
    torn_mark,
)

BASE = "unix-excl"
_DATABASE_HEADER_BYTES = 100


class DatabaseFiles:
    """The state that the open files of one database share: its log's progress, and the disk's faults.

    ``blank`` is the contents of an empty database, of which only the header is used. ``refuse_if_full`` and
    ``slow_down`` apply the injected faults; ``slow_down`` takes the seconds that an fsync really took.
    """

    def __init__(
        self, path: Path, blank: bytes, *, refuse_if_full: Callable[[], None], slow_down: Callable[[float], None]
    ) -> None:
        self.path, self.header = path, blank[:_DATABASE_HEADER_BYTES]
        self._refuse_if_full, self.slow_down = refuse_if_full, slow_down
        self._mark = path.with_name(f"{path.name}-mark")
        self.log = path.with_name(f"{path.name}-wal")
        self.is_log_name_durable = False
        """True once the log's directory entry has been fsynced."""
        mark = _read(self._mark)
        progress = inspect(_read(self.log) or b"", mark)
        if progress is None:
            # The log is obsolete, because all of it was copied into the database file. Remove the mark first, because a
            # mark without a log would look like damage.
            for unneeded in (self._mark, self.log):
                unneeded.unlink()
                fsync_directory(path.parent)
        self.progress = progress or LogProgress()
        with contextlib.suppress(OSError):
            self._repair_torn_writes(torn_mark(mark))

    def _repair_torn_writes(self, is_mark_torn: bool) -> None:
        """Clean up the writes that a crash left half done (*torn*): cut off the log's tail, and rewrite the mark.

        The database is usable without this, but might not be if a later fault added to the damage.
        """
        if self.log.exists() and self.log.stat().st_size > self.progress.end:
            os.truncate(self.log, self.progress.end)
            fsync_file(self.log)
        if is_mark_torn:
            fsync_file(self.log)
            self.progress.durable = self.progress.frames
            self.keep_mark()

    def check_space(self) -> None:
        """Raise apsw.FullError if a "disk full" fault is injected."""
        try:
            self._refuse_if_full()
        except OSError as error:
            raise apsw.FullError(str(error)) from error

    def keep_mark(self, mark: bytes | None = None) -> None:
        """Write ``mark`` durably, or by default the mark for the log's current state. Raises OSError."""
        new = not self._mark.exists()
        descriptor = os.open(self._mark, os.O_WRONLY | os.O_CREAT, 0o600)
        try:
            os.pwrite(descriptor, mark or self.progress.mark(), 0)
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
        if new:
            fsync_directory(self._mark.parent)

    def damaged_pages(self, first: int, count: int) -> tuple[set[int], bool]:
        """Return the damaged pages among ``count`` from ``first`` (counting from 1), and whether more pages follow."""
        log = _read(self.log) or b""
        try:
            data, more = _read_locked(self.path, (first - 1) * PAGE_BYTES, count * PAGE_BYTES)
        except apsw.Error as error:
            raise OSError(f"{self.path} cannot be read: {error}") from error
        found = damaged_pages(data, first, log, self.progress)
        if first == 1:  # the log is checked once in each pass over the file
            found |= damaged_frames(log, self.progress)
        return found, more


class Vfs(apsw.VFS):
    """Opens the files of one database. It needs APSW, because ``sqlite3`` cannot put a layer below SQLite."""

    def __init__(self, name: str, files: DatabaseFiles) -> None:
        super().__init__(name, BASE)
        self.name, self._files = name, files

    def xOpen(self, name: Any, flags: list[int]) -> apsw.VFSFile:  # noqa: N802 (SQLite's name)
        """See apsw.VFS."""
        if flags[0] & apsw.SQLITE_OPEN_MAIN_DB:
            return _PageFile(self._files, name, flags)
        if flags[0] & apsw.SQLITE_OPEN_WAL:
            return _LogFile(self._files, name, flags)
        return apsw.VFSFile(BASE, name, flags)


class _PageFile(PageLayer, apsw.VFSFile):
    def __init__(self, files: DatabaseFiles, name: Any, flags: list[int]) -> None:
        apsw.VFSFile.__init__(self, BASE, name, flags)
        self._files, self.header, self.before_checkpoint = files, files.header, files.keep_mark

    def raw_read(self, amount: int, offset: int) -> bytes:
        return apsw.VFSFile.xRead(self, amount, offset)

    def raw_write(self, data: bytes, offset: int) -> None:
        self._files.check_space()
        apsw.VFSFile.xWrite(self, data, offset)

    def xFileControl(self, op: int, ptr: int) -> bool:  # noqa: N802 (SQLite's name)
        # SQLite announces a checkpoint through this call, and the mark must be written before it copies any page.
        self.about_to_copy(op)
        return super().xFileControl(op, ptr)

    def xSync(self, flags: int) -> None:  # noqa: N802 (SQLite's name)
        started = time.perf_counter()
        super().xSync(flags)
        self._files.slow_down(time.perf_counter() - started)


class _LogFile(LogLayer, apsw.VFSFile):
    # An injected slow fsync does not apply here. After the log restarts, SQLite fsyncs it once in the event loop, not
    # in the worker. A real disk only delays that now and then, but the fault would stall the whole loop.
    def __init__(self, files: DatabaseFiles, name: Any, flags: list[int]) -> None:
        apsw.VFSFile.__init__(self, BASE, name, flags)
        LogLayer.__init__(self)
        self._files, self.progress = files, files.progress

    def keep_mark(self, mark: bytes) -> None:
        try:
            self._files.keep_mark(mark)
        except OSError as error:
            raise apsw.IOError(f"the log cannot be restarted: {error}") from error

    def raw_read(self, amount: int, offset: int) -> bytes:
        return apsw.VFSFile.xRead(self, amount, offset)

    def raw_write(self, data: bytes, offset: int) -> None:
        self._files.check_space()
        apsw.VFSFile.xWrite(self, data, offset)

    def xSync(self, flags: int) -> None:  # noqa: N802 (SQLite's name)
        # Note the log's generation (its salts) and length first: what is written during the fsync may not be durable.
        salts, frames = self.progress.salts, self.progress.frames
        super().xSync(flags)
        self.progress.synced(salts, frames)


def _read(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def _read_locked(path: Path, offset: int, length: int) -> tuple[bytes, bool]:
    """Return a part of a database file that is in use, and whether more follows.

    Closing any descriptor of a file drops all of the process's locks on it (fcntl(2)). So the file is opened through
    SQLite, which keeps the descriptor for as long as it holds a lock.
    """
    file = apsw.VFSFile(BASE, str(path), [apsw.SQLITE_OPEN_MAIN_DB | apsw.SQLITE_OPEN_READONLY, 0])
    try:
        remaining = file.xFileSize() - offset
        if remaining <= 0:
            return b"", False
        return file.xRead(min(length, remaining), offset), remaining > length
    finally:
        file.xClose()


def fsync_directory(path: Path) -> None:
    """Make creations, renames and removals in ``path`` durable."""
    fsync_file(path)


def fsync_file(path: Path) -> None:
    """Make all writes to ``path`` durable, whichever descriptor they were made through."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
