"""A simulated in-memory disk and its I/O worker, with power loss, slow fsyncs and full disks (shell)."""

import asyncio
import contextlib
import errno
import os
import random
from collections.abc import Callable

import apsw

from cluster.storage.disk import DiskFaults, checkpoint_and_close
from fivenines.practice.simulated_store.memory_database import MemoryDatabase
from fivenines.practice.simulated_store.memory_files import MemoryDirectory, MemoryFile

FSYNC_SECONDS = 0.0015
"""The mean of the exponentially distributed fsync time."""
SLOWEST_FSYNC_SECONDS = 0.05


class SimulatedDisk:
    """One node's disk, which survives the node's restarts. Implements ``cluster.storage.disk.Disk``.

    ``rng`` is the only source of randomness: the same seed and the same calls give the same bytes.
    """

    def __init__(self, component: str, faults: DiskFaults | None = None, rng: random.Random | None = None) -> None:
        self._component, self._faults = component, faults
        self._rng = rng or random.Random(component)
        self._directory = MemoryDirectory()
        self._databases: dict[str, MemoryDatabase] = {}
        self._changes_until_failure: int | None = None
        self.off = False
        """True from a power-off until the node that was using the disk is closed."""
        self.current_work: Callable[[], object] | None = None
        """The job that the node's worker is running now, if any."""

    @property
    def in_use(self) -> bool:
        """True while a node has its item table open on this disk."""
        return bool(self._databases)

    # --- fault injection --------------------------------------------------------------------------------------------

    def power_off(self) -> None:
        """Cut the power: unsynced data may be lost and the current job half done. The node must then be closed."""
        if self.off:
            return
        # Half of the time, the job in progress makes up to five of its file changes before the power is gone.
        if self.current_work is not None and self._rng.random() < 0.5:
            self.fail_after(self._rng.randrange(6))
            with contextlib.suppress(OSError, apsw.Error):
                self.current_work()
        # Only close() turns the power on again. Without a node that could be closed, it must come back at once.
        self.off = self.in_use
        self.current_work = None
        self._changes_until_failure = None
        self._directory = self._directory.after_power_off(self._rng)

    def fail_after(self, steps: int | None) -> None:
        """Let ``steps`` more file changes succeed and fail all later ones; None removes the limit."""
        self._changes_until_failure = steps

    def fsync_seconds(self) -> float:
        """Draw the duration of the next fsync."""
        seconds = min(self._rng.expovariate(1.0 / FSYNC_SECONDS), SLOWEST_FSYNC_SECONDS)
        return seconds * (self._faults.fsync_factor(self._component) if self._faults else 1.0)

    # --- files ----------------------------------------------------------------------------------------------------------

    def names(self, folder: str) -> list[str]:
        """Return the sorted names of the files directly in ``folder``."""
        self._check_power()
        prefix = f"{folder}/" if folder else ""
        names = (name for name in self._directory.files if name.startswith(prefix))
        return sorted(name for name in names if "/" not in name[len(prefix) :])

    def read(self, name: str) -> bytes:
        """Return a file's contents."""
        self._check_power()
        if name not in self._directory.files:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)
        return bytes(self._directory.files[name].data)

    def append(self, name: str, data: bytes) -> None:
        """Append to a file. A full disk writes only part of the data before it raises."""
        file = self._file(name)
        try:
            self._before_change(grows=True)
        except OSError as error:
            if error.errno == errno.ENOSPC:
                file.write(data[: self._rng.randint(0, len(data))], len(file.data))
            raise
        file.write(data, len(file.data))

    def sync(self, name: str) -> float:
        """Make a file and all file names durable. Return 0 seconds, because the worker simulates the delay."""
        self._before_change()
        self._file(name).sync()
        self._directory.sync()
        return 0.0

    def truncate(self, name: str, size: int) -> None:
        """Truncate a file to ``size`` bytes."""
        self._before_change()
        self._file(name).truncate(size)

    def replace(self, name: str, data: bytes) -> None:
        """Replace a file's contents atomically and durably."""
        draft = f"{name}.draft"
        self._directory.files.pop(draft, None)
        try:
            self.append(draft, data)
            self._before_change()
            self._file(draft).sync()
        except OSError:
            self._directory.files.pop(draft, None)
            raise
        self.rename(draft, name)

    def rename(self, old: str, new: str) -> None:
        """Rename a file durably."""
        self._before_change()
        self._directory.files[new] = self._directory.files.pop(old)
        # The sync is a step of its own, so that the power can fail between the change and its sync.
        self._before_change()
        self._directory.sync()

    def remove(self, name: str) -> None:
        """Remove a file durably, if it exists."""
        self._check_power()
        if name in self._directory.files:
            self._before_change()
            del self._directory.files[name]
            self._before_change()
            self._directory.sync()

    def _file(self, name: str) -> MemoryFile:
        return self._directory.files.setdefault(name, MemoryFile())

    def _check_power(self) -> None:
        if self.off:
            raise OSError(errno.EIO, "the power is off")

    def _before_change(self, *, grows: bool = False) -> None:
        """Raise OSError if the power is off, the step limit is reached, or a growing file meets a full disk."""
        self._check_power()
        if self._changes_until_failure is not None:
            if self._changes_until_failure == 0:
                raise OSError(errno.EIO, os.strerror(errno.EIO))
            self._changes_until_failure -= 1
        if grows and self._faults is not None and self._faults.disk_full(self._component):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    # --- databases ------------------------------------------------------------------------------------------------------

    def database(self, name: str, blank: bytes) -> apsw.Connection:
        """Open a SQLite database for writing, creating it from ``blank`` if it does not exist."""
        if name not in self.names(""):
            # Remove what an earlier database left: its WAL, and the mark file that says how much of that is durable.
            self.remove(f"{name}-wal")
            self.remove(f"{name}-mark")
            self.replace(name, blank)
        self._databases[name] = MemoryDatabase(
            name, self._directory, blank, grow=lambda: self._before_change(grows=True), step=self._before_change
        )
        return self._databases[name].connect(apsw.SQLITE_OPEN_READWRITE)

    def reader(self, name: str) -> apsw.Connection:
        """Open a read-only connection to a database that is already open."""
        return self._databases[name].connect(apsw.SQLITE_OPEN_READONLY)

    def sync_database(self, name: str) -> float:
        """Make a database's WAL durable. Return 0 seconds, because the worker simulates the delay."""
        self._check_power()
        if f"{name}-wal" in self._directory.files:
            self._databases[name].sync("-wal")
        return 0.0

    def checkpoint(self, name: str) -> None:
        """Run a passive checkpoint of a database's WAL."""
        checkpoint_and_close(self._databases[name].connect(apsw.SQLITE_OPEN_READWRITE))

    def damaged_pages(self, name: str, first: int, count: int) -> tuple[set[int], bool]:
        """Return the damaged pages among ``count`` pages from ``first``, and whether more pages follow."""
        return self._databases[name].damaged_pages(first, count)

    def close(self) -> None:
        """Close all databases, and restore the power for the next node that uses the disk."""
        for database in self._databases.values():
            database.close()
        self._databases.clear()
        self.off = False


class SimulatedWorker:
    """Runs a node's blocking jobs one at a time: each waits for a simulated fsync, then runs in no virtual time.

    If the power fails during the wait, the job never completes and its caller gets no result.
    """

    def __init__(self, disk: SimulatedDisk) -> None:
        self._disk, self._lock = disk, asyncio.Lock()

    async def run[T](self, work: Callable[[], T]) -> T:
        """Run a job after the earlier ones, and return its result."""
        async with self._lock:
            self._disk.current_work = work
            try:
                await asyncio.sleep(self._disk.fsync_seconds())
                if self._disk.off:
                    await asyncio.Event().wait()
                return work()
            finally:
                self._disk.current_work = None

    async def close(self) -> None:
        """Wait for the queued jobs to finish."""
        async with self._lock:
            pass
