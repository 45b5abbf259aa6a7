"""The format of what a region keeps on disk, and what is said to files of another one (shell)."""

import os
import uuid
from pathlib import Path

FORMAT = "3"
"""1: before page checksums and members in the log. 2: before the index of negative sort keys."""
_UPGRADED = "2"
"""Each node upgrades its files of this format when it opens them."""
_FILE = "FORMAT"


class OtherFormat(OSError):
    """The files were written by another version; the text says which, and what to do."""


def check(data_dir: Path) -> None:
    """Mark a new or upgradable directory with the format; raises :class:`OtherFormat` for one that is in use with another."""
    found = _read(data_dir)
    if found is None and any(data_dir.glob("*/wal")):
        # Zones start side by side: another one may have marked it just now.
        found = _read(data_dir) or "1"
    if found in (None, _UPGRADED):
        _mark(data_dir)
    elif found != FORMAT:
        raise OtherFormat(
            f"{data_dir} was written by another version of fivenines (format {found}, this one reads {FORMAT}).\n"
            f"Move it away and start again: mv {data_dir} {data_dir}.old"
        )


def _mark(data_dir: Path) -> None:
    """Neither a crash nor a zone that starts at the same time may find half a mark."""
    data_dir.mkdir(parents=True, exist_ok=True)
    draft = data_dir / f"{_FILE}.{uuid.uuid4().hex}"
    with draft.open("wb", buffering=0) as file:
        file.write(f"{FORMAT}\n".encode())
        os.fsync(file.fileno())
    draft.replace(data_dir / _FILE)


def _read(data_dir: Path) -> str | None:
    try:
        return (data_dir / _FILE).read_text(encoding="ascii").strip()
    except FileNotFoundError:
        return None
