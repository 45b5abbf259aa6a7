"""The format of what a region keeps on disk, and what is said to files of another one (shell)."""

import os
import uuid
from pathlib import Path

from cluster.contract.formats import NEWEST, OLDEST

_FILE = "FORMAT"


class OtherFormat(OSError):
    """The files were written by another version; the text says which, and what to do."""


def check(data_dir: Path) -> int:
    """The directory's format, which is the oldest for a new one; raises :class:`OtherFormat` when this version cannot read it."""
    found = _read(data_dir)
    if found is None and any(data_dir.glob("*/wal")):
        # Zones start side by side: another one may have marked it just now. Format 1 had no mark.
        found = _read(data_dir) or "1"
    if found is None:
        mark(data_dir, OLDEST)
        return OLDEST
    if found not in map(str, range(OLDEST, NEWEST + 1)):
        raise OtherFormat(
            f"{data_dir} was written by another version of fivenines (format {found}, this one reads {OLDEST} to {NEWEST}).\n"
            f"Move it away and start again: mv {data_dir} {data_dir}.old"
        )
    return int(found)


def mark(data_dir: Path, number: int) -> None:
    """Record the format. Neither a crash nor a zone that starts at the same time may find half a mark."""
    data_dir.mkdir(parents=True, exist_ok=True)
    draft = data_dir / f"{_FILE}.{uuid.uuid4().hex}"
    with draft.open("wb", buffering=0) as file:
        file.write(f"{number}\n".encode())
        os.fsync(file.fileno())
    draft.replace(data_dir / _FILE)


def _read(data_dir: Path) -> str | None:
    try:
        return (data_dir / _FILE).read_text(encoding="ascii").strip()
    except FileNotFoundError:
        return None
