"""Record the version of a data directory's format in its FORMAT file, and refuse versions we cannot read (shell)."""

import os
import uuid
from pathlib import Path

from cluster.contract.formats import NEWEST, OLDEST

_FILE = "FORMAT"


class OtherFormat(OSError):
    """The files were written by another version; the text says which, and what to do."""


def check(data_dir: Path) -> int:
    """Return the directory's format version, or raise :class:`OtherFormat` if this release cannot read it.

    A new directory is marked with the oldest supported version, because the zones have not yet agreed on a newer one.
    """
    found = _read(data_dir)
    if found is None and any(data_dir.glob("*/wal")):
        # There is data. Either another zone has written the FORMAT file just now, or its format is unknown.
        found = _read(data_dir) or "unknown"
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
    """Write the FORMAT file atomically, so that neither a crash nor another zone can see half of it."""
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
