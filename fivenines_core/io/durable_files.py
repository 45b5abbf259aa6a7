"""Files and folders that are still there after a power cut (shell).

fsync(2): what a file holds is on disk when the file was synced, its name only when the folder that it is in was, too.
"""

import contextlib
import os
from collections.abc import Sequence
from pathlib import Path


def sync_folder(folder: Path) -> None:
    """Make new, renamed and deleted names in ``folder`` durable."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def make_folder(folder: Path, mode: int = 0o777) -> None:
    """Make ``folder`` where there is none; each new name on the way to it is durable."""
    new = [one for one in (folder, *folder.parents) if not one.exists()]
    folder.mkdir(mode, parents=True, exist_ok=True)
    for one in new:
        sync_folder(one.parent)


def replace_durably(path: Path, parts: Sequence[bytes | memoryview]) -> None:
    """``parts`` as the file ``path``: afterwards it is there whole, or not changed at all."""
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
