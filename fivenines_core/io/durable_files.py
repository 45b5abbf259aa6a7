"""Create folders and replace files so that they survive a power failure (shell).

Per fsync(2), syncing a file makes its contents durable. Its name is durable only once its folder is synced too.
"""

import contextlib
import os
from collections.abc import Sequence
from pathlib import Path


def sync_data(descriptor: int) -> None:
    """Make a file's contents durable. macOS has no fdatasync(2)."""
    getattr(os, "fdatasync", os.fsync)(descriptor)


def sync_folder(folder: Path) -> None:
    """Make new, renamed and deleted names in ``folder`` durable."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def make_folder(folder: Path, mode: int = 0o777) -> None:
    """Create ``folder`` and any missing parents, and make each new directory entry durable."""
    missing = [ancestor for ancestor in (folder, *folder.parents) if not ancestor.exists()]
    folder.mkdir(mode, parents=True, exist_ok=True)
    for created in missing:
        sync_folder(created.parent)


def replace_durably(path: Path, parts: Sequence[bytes | memoryview]) -> None:
    """Atomically and durably replace the file ``path`` with the concatenation of ``parts``."""
    draft = path.with_suffix(".draft")
    try:
        with draft.open("wb") as file:
            for part in parts:
                file.write(part)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    except OSError:
        with contextlib.suppress(OSError):
            draft.unlink(missing_ok=True)
        raise
    sync_folder(path.parent)
