"""The interface through which a storage node uses files, and its implementation for a real disk (shell).

File names are relative to the node's own directory, with ``/`` between folder and file. Except for statements on an
open database, every call blocks, and so should run in the node's :class:`~cluster.storage.worker.Worker` thread.
"""

import errno
import itertools
import os
import time
from contextlib import closing
from pathlib import Path
from typing import Protocol

import apsw

from cluster.storage.database_files import DatabaseFiles, Vfs, fsync_directory, fsync_file

__all__ = ["Disk", "DiskFaults", "RealDisk", "checkpoint_and_close", "fsync_directory", "set_aside"]

_vfs_numbers = itertools.count(1)


class DiskFaults(Protocol):
    """The disk faults that a drill or a test has injected."""

    def fsync_factor(self, component: str) -> float:
        """Return the factor by which an fsync is slowed down; 1.0 is normal."""
        ...

    def disk_full(self, component: str) -> bool:
        """Return True if the disk is full."""
        ...


class Disk(Protocol):
    """A real or simulated disk. On failure, file operations raise OSError, and database operations apsw.Error."""

    def names(self, folder: str) -> list[str]:
        """Return the sorted names of the files in ``folder``, if it exists. "" is the node's own directory."""
        ...

    def read(self, name: str) -> bytes:
        """Return the whole file; raises FileNotFoundError."""
        ...

    def append(self, name: str, data: bytes) -> None:
        """Append ``data``, creating the file if necessary. A failure may leave part of the data there."""
        ...

    def sync(self, name: str) -> float:
        """Fsync the file and its name, and return the seconds taken. After a failure its contents are unknown."""
        ...

    def truncate(self, name: str, size: int) -> None:
        """Cut the file off at ``size``; not durable before :meth:`sync`."""
        ...

    def replace(self, name: str, data: bytes) -> None:
        """Make the file hold ``data``: all or nothing, durable on return."""
        ...

    def rename(self, old: str, new: str) -> None:
        """Give a file another name; durable on return."""
        ...

    def remove(self, name: str) -> None:
        """Remove a file if it is there; durable on return."""
        ...

    def database(self, name: str, blank: bytes) -> apsw.Connection:
        """Open a database with page checksums for reading and writing.

        If it does not exist, it is created with the contents ``blank``.

        Raises :class:`~cluster.storage.page_checksums.DatabaseDamaged` if data that was durable has been lost.
        """
        ...

    def reader(self, name: str) -> apsw.Connection:
        """Open a read-only connection to a database that is already open. Its reads do not wait for the writer."""
        ...

    def sync_database(self, name: str) -> float:
        """Fsync the committed transactions, and return the seconds taken. The database may be in use meanwhile."""
        ...

    def checkpoint(self, name: str) -> None:
        """Copy SQLite's own log into the database file. The database may be in use meanwhile."""
        ...

    def damaged_pages(self, name: str, first: int, count: int) -> tuple[set[int], bool]:
        """Return the damaged pages among ``count`` from ``first`` (counting from 1), and whether more pages follow.

        The database may be in use meanwhile, but :meth:`checkpoint` must not be running.
        """
        ...

    def close(self) -> None:
        """Close the files. Database connections must be closed by whoever opened them."""
        ...


def set_aside(disk: Disk, name: str) -> str:
    """Durably rename a closed, damaged database so that an operator can inspect it, and return the new name."""
    taken = set(disk.names(""))
    candidates = (f"{name}.damaged-{number}" for number in itertools.count(1))
    aside = next(candidate for candidate in candidates if candidate not in taken)
    # Move the log first and the mark file last. After a crash in between, the mark shows that the log is missing.
    for suffix in ("-wal", "", "-mark"):
        if f"{name}{suffix}" in taken:
            disk.rename(f"{name}{suffix}", f"{aside}{suffix}")
    return aside


def checkpoint_and_close(connection: apsw.Connection) -> None:
    """Run a passive checkpoint on a connection that was opened for it."""
    with closing(connection):
        connection.config(apsw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1)
        connection.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchall()


class RealDisk:
    """The real files below one directory. ``component`` is the name under which ``faults`` knows this node."""

    def __init__(self, directory: Path, component: str, faults: DiskFaults | None = None) -> None:
        self._directory, self._component, self._faults = directory, component, faults
        self._descriptors: dict[str, int] = {}
        self._unsynced_names: set[str] = set()
        """The new files whose directory entries have not been fsynced yet."""
        self._databases: dict[str, tuple[DatabaseFiles, Vfs]] = {}
        directory.mkdir(parents=True, exist_ok=True)

    # --- files ----------------------------------------------------------------------------------------------------------

    def names(self, folder: str) -> list[str]:
        """See :class:`Disk`."""
        path = self._directory / folder
        if not path.is_dir():
            return []
        prefix = f"{folder}/" if folder else ""
        return sorted(prefix + child.name for child in path.iterdir() if child.is_file())

    def read(self, name: str) -> bytes:
        """See :class:`Disk`."""
        return (self._directory / name).read_bytes()

    def append(self, name: str, data: bytes) -> None:
        """See :class:`Disk`."""
        self._refuse_if_full()
        descriptor = self._descriptor(name)
        view = memoryview(data)
        while view:
            view = view[os.write(descriptor, view) :]

    def sync(self, name: str) -> float:
        """See :class:`Disk`."""
        started = time.perf_counter()
        os.fsync(self._descriptor(name))
        if name in self._unsynced_names:
            self._sync_folder(name)
            self._unsynced_names.discard(name)
        self._slow_down(time.perf_counter() - started)
        return time.perf_counter() - started

    def truncate(self, name: str, size: int) -> None:
        """See :class:`Disk`."""
        os.ftruncate(self._descriptor(name), size)

    def replace(self, name: str, data: bytes) -> None:
        """See :class:`Disk`."""
        draft = f"{name}.draft"
        (self._directory / draft).unlink(missing_ok=True)
        try:
            self.append(draft, data)
            os.fsync(self._descriptor(draft))
        except OSError:
            self._close_file(draft)
            (self._directory / draft).unlink(missing_ok=True)
            raise
        self.rename(draft, name)

    def rename(self, old: str, new: str) -> None:
        """See :class:`Disk`."""
        self._close_file(old)
        self._close_file(new)
        (self._directory / old).rename(self._directory / new)
        self._sync_folder(new)

    def remove(self, name: str) -> None:
        """See :class:`Disk`."""
        self._close_file(name)
        path = self._directory / name
        if path.exists():
            path.unlink()
            self._sync_folder(name)

    def _descriptor(self, name: str) -> int:
        descriptor = self._descriptors.get(name)
        if descriptor is None:
            path = self._directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists():
                self._unsynced_names.add(name)
            descriptor = self._descriptors[name] = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        return descriptor

    def _close_file(self, name: str) -> None:
        self._unsynced_names.discard(name)
        if (descriptor := self._descriptors.pop(name, None)) is not None:
            os.close(descriptor)

    def _sync_folder(self, name: str) -> None:
        fsync_directory((self._directory / name).parent)

    def _refuse_if_full(self) -> None:
        if self._faults and self._faults.disk_full(self._component):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def _slow_down(self, seconds: float) -> None:
        factor = self._faults.fsync_factor(self._component) if self._faults else 1.0
        if factor > 1.0:
            time.sleep((factor - 1.0) * seconds)

    # --- databases ------------------------------------------------------------------------------------------------------

    def database(self, name: str, blank: bytes) -> apsw.Connection:
        """See :class:`Disk`."""
        if not (self._directory / name).exists():
            # An earlier database may have left SQLite's log, or our mark file, which records how much of that log is
            # durable. Neither must be applied to the new database.
            self.remove(f"{name}-wal")
            self.remove(f"{name}-mark")
            self.replace(name, blank)
        files = DatabaseFiles(
            self._directory / name, blank, refuse_if_full=self._refuse_if_full, slow_down=self._slow_down
        )
        # SQLite registers virtual file systems by name for the whole process, so each needs a name of its own.
        vfs = f"disk-{next(_vfs_numbers)}"
        self._databases[name] = files, Vfs(vfs, files)
        return self._connect(name, apsw.SQLITE_OPEN_READWRITE)

    def reader(self, name: str) -> apsw.Connection:
        """See :class:`Disk`."""
        return self._connect(name, apsw.SQLITE_OPEN_READONLY)

    def _connect(self, name: str, flags: int) -> apsw.Connection:
        files, vfs = self._databases[name]
        return apsw.Connection(str(files.path), flags=flags, vfs=vfs.name)

    def sync_database(self, name: str) -> float:
        """See :class:`Disk`."""
        files, _ = self._databases[name]
        started = time.perf_counter()
        if files.log.exists():
            fsync_file(files.log)
            if not files.is_log_name_durable:
                self._sync_folder(name)
                files.is_log_name_durable = True
        self._slow_down(time.perf_counter() - started)
        return time.perf_counter() - started

    def checkpoint(self, name: str) -> None:
        """See :class:`Disk`."""
        checkpoint_and_close(self._connect(name, apsw.SQLITE_OPEN_READWRITE))

    def damaged_pages(self, name: str, first: int, count: int) -> tuple[set[int], bool]:
        """See :class:`Disk`."""
        files, _ = self._databases[name]
        damaged, more = files.damaged_pages(first, count)
        if damaged:
            # The log may have restarted during the read, so report only what a second read confirms.
            damaged_again, _ = files.damaged_pages(first, count)
            damaged &= damaged_again
        return damaged, more

    def close(self) -> None:
        """See :class:`Disk`."""
        for name in list(self._descriptors):
            self._close_file(name)
