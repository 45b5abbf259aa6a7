"""Write a user's files so that a failure either changes nothing, or says what it has changed (shell)."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

from fivenines.commands.shared.output import fail


def rewrite(path: Path, text: str, mode: int = 0o666) -> None:
    """Write a file in place, or create it with ``mode``. After an ``OSError``, such as a full disk, it is restored.

    It is not replaced by renaming a temporary file, because it may be a link, a mount of its own, or another user's.
    """
    former = path.read_bytes() if path.exists() else None
    os.close(os.open(path, os.O_WRONLY | os.O_CREAT, mode))  # creates the file if it is missing
    try:
        _overwrite(path, text.encode())
    except OSError:
        if former is None:
            path.resolve().unlink()
        else:
            _put_back(path, former)
        raise


def _overwrite(path: Path, content: bytes) -> None:
    with path.open("r+b") as file:  # not emptied first, so that the former content keeps its space on the disk
        file.write(content)
        file.truncate()


def _put_back(path: Path, former: bytes) -> None:
    try:
        _overwrite(path, former)
    except OSError as error:
        raise OSError(error.errno, f"{error.strerror}; it may be partly overwritten, so check it") from error


@contextlib.contextmanager
def writing_to(command: str, out: Path, *subfolders: str) -> Iterator[None]:
    """Exit if the block cannot write to the folder of ``--out``, and name the files that it has changed by then."""
    folders = [out, *(out / name for name in subfolders)]
    before = _versions(folders)
    try:
        yield
    except OSError as error:
        lines = [f"fivenines {command}: {out} cannot be written ({error.strerror}): name another folder with --out"]
        if changed := sorted(_versions(folders) - before):
            lines.append("Only these files were written, and one may be incomplete:")
            lines += [f"  {path}" for path, _ in changed]
        fail("\n".join(lines))


def _versions(folders: list[Path]) -> set[tuple[Path, int]]:
    """Return each file with the time of its last change."""
    versions: set[tuple[Path, int]] = set()
    for folder in folders:
        with contextlib.suppress(OSError):
            versions.update((path, path.stat().st_mtime_ns) for path in folder.iterdir() if path.is_file())
    return versions
