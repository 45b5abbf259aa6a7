"""Create folders and replace files so that they survive a power failure (shell).

Per fsync(2), syncing a file makes its contents durable. Its name is durable only once its folder is synced too.
"""

import contextlib
import errno
import fcntl
import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import BinaryIO

SQLITE_FULL_SYNC = "PRAGMA fullfsync = ON"
"""Makes SQLite sync as :func:`sync_file` does."""


def sync_file(descriptor: int) -> None:
    """Make a file durable. On macOS, fsync(2) would leave it in the drive's cache."""
    if (full_sync := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
        try:
            fcntl.fcntl(descriptor, full_sync)
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):  # network file systems lack it
                raise
        else:
            return
    os.fsync(descriptor)


def sync_data(descriptor: int) -> None:
    """Make a file's contents durable, but perhaps not its times or owner. macOS has no fdatasync(2)."""
    getattr(os, "fdatasync", sync_file)(descriptor)


def sync_folder(folder: Path) -> None:
    """Make new, renamed and deleted names in ``folder`` durable."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        sync_file(descriptor)
    finally:
        os.close(descriptor)


def make_folder(folder: Path, mode: int = 0o777) -> None:
    """Create ``folder`` and any missing parents, and make each new directory entry durable."""
    missing = [ancestor for ancestor in (folder, *folder.parents) if not ancestor.exists()]
    folder.mkdir(mode, parents=True, exist_ok=True)
    for created in missing:
        sync_folder(created.parent)


@contextlib.contextmanager
def replacing(path: Path, *, mode: int = 0o666, durable: bool = True) -> Iterator[BinaryIO]:
    """Yield a new file, which atomically takes the place of ``path`` if the block succeeds.

    Each writer has its own hidden ``*.draft``. Unless ``durable``, nothing waits for the disk.
    """
    draft = path.with_name(f".{path.name[:50]}.{os.urandom(6).hex()}.draft")
    try:
        with open(draft, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
            yield file
            if durable:
                file.flush()
                sync_file(file.fileno())
        draft.replace(path)
    except BaseException as error:
        with contextlib.suppress(OSError):
            draft.unlink()
        # Name the real file. The draft's random name would give the same fault a different message each time.
        if isinstance(error, OSError) and error.filename == str(draft):
            raise OSError(error.errno, error.strerror, str(path)) from error
        raise
    if durable:
        sync_folder(path.parent)


def replace_durably(path: Path, parts: Sequence[bytes | memoryview], mode: int = 0o666) -> None:
    """Atomically and durably replace the file ``path`` with the concatenation of ``parts``."""
    with replacing(path, mode=mode) as file:
        file.writelines(parts)
