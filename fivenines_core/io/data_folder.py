"""Lock a component's data folder to one process, and turn disk errors into actionable messages (shell)."""

import contextlib
import fcntl
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import IO

from fivenines_core.io.durable_files import make_folder

_REMEDIES = {
    sqlite3.SQLITE_FULL: "the disk is full; free some space",
    sqlite3.SQLITE_IOERR: "the disk is full or failing; check its free space",
    sqlite3.SQLITE_CANTOPEN: "check its permissions and the disk's free space",
    sqlite3.SQLITE_READONLY: "check its permissions",
    sqlite3.SQLITE_NOTADB: "move the folder away, or restore it from a copy",
    sqlite3.SQLITE_CORRUPT: "move the folder away, or restore it from a copy",
}
"""Advice by SQLite's primary result code, the low byte of the extended one (https://www.sqlite.org/rescode.html)."""


def lock(folder: Path, component: str) -> IO[str]:
    """Lock ``folder`` until the returned file is closed. Raises ``OSError`` with advice if that fails."""
    try:
        make_folder(folder, 0o700)
        lock_file = (folder / "lock").open("w")
    except OSError as error:
        raise OSError(f"{folder} cannot be written ({error.strerror}): choose another data_dir") from error
    try:
        fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        lock_file.close()
        raise OSError(f"{folder} is in use by another {component}; stop it or choose another data_dir") from error
    return lock_file


@contextlib.contextmanager
def data_folder(folder: Path, component: str) -> Iterator[None]:
    """Lock ``folder`` for the block, and re-raise SQLite's disk and file errors as an ``OSError`` with advice."""
    with lock(folder, component):
        try:
            yield
        except (sqlite3.Error, ExceptionGroup) as raised:
            error: Exception = raised
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            remedy = _REMEDIES.get(getattr(error, "sqlite_errorcode", 0) & 0xFF)
            if remedy is None:
                raise
            raise OSError(f"the {component} cannot use {folder} ({error}): {remedy}") from raised
