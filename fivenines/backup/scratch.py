"""Provide private scratch folders that outlive no backup, and guard the free space of their disk (shell)."""

import contextlib
import fcntl
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from fivenines.backup.manifest import BackupError

PREFIX = ".fivenines-scratch-"
RESERVE_BYTES_MAX = 500 * 10**6
RESERVE_RATIO = 0.1
"""A backup leaves this much of a disk free, up to :data:`RESERVE_BYTES_MAX`, so that the monitor can go on storing."""


def format_size(size_bytes: int) -> str:
    """Format a size as ``12 kB``, ``3.4 MB`` or ``1.2 GB``."""
    if size_bytes < 10**6:
        return f"{size_bytes / 10**3:.0f} kB"
    return f"{size_bytes / 10**6:.1f} MB" if size_bytes < 10**9 else f"{size_bytes / 10**9:.1f} GB"


def require_space(folder: Path, size_bytes: int) -> None:
    """Raise :class:`BackupError` if writing so many bytes to the scratch folder would nearly fill its disk."""
    usage = shutil.disk_usage(folder)
    needed = size_bytes + min(RESERVE_BYTES_MAX, int(usage.total * RESERVE_RATIO))
    if usage.free < needed:
        # The message names the folder that the user knows, instead of the scratch folder within it.
        place = next((path.parent for path in (folder, *folder.parents) if path.name.startswith(PREFIX)), folder)
        raise BackupError(
            f"the disk of {place} has {format_size(usage.free)} free, and {format_size(needed)} are needed "
            "with a reserve; free some space, or use another disk"
        )


@contextlib.contextmanager
def scratch_folder(parent: Path) -> Iterator[Path]:
    """Yield a new private folder in ``parent``, and delete it afterwards, as well as any that a killed process left."""
    for leftover in parent.glob(f"{PREFIX}*"):
        with contextlib.suppress(OSError), _locked(leftover):  # a folder that is in use is locked, and is skipped
            if any(leftover.iterdir()):  # an empty one may be so new that its owner has yet to lock it
                shutil.rmtree(leftover)
    try:
        folder = Path(tempfile.mkdtemp(prefix=PREFIX, dir=parent))
    except OSError as error:
        raise BackupError(f"{parent} cannot be written ({error.strerror})") from error
    with _locked(folder, wait=True):
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)


@contextlib.contextmanager
def _locked(folder: Path, *, wait: bool = False) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        except OSError:
            # Waiting fails only on a disk without locks, such as some network disks. The owner can go on there,
            # because nobody else can lock the folder and delete it as a leftover either.
            if not wait:
                raise
        yield
    finally:
        os.close(descriptor)
