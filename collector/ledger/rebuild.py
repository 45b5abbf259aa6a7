"""Repair the ledger's file by replacing it with a fresh copy (shell).

The original is not touched until the copy is complete and durable, so a full disk or a kill costs nothing.

The copy is written as ``.draft``. Renaming it to ``.rebuilt`` marks it as complete, so that the next start finishes an
interrupted replacement.
"""

import contextlib
import shutil
import sqlite3
import time
from dataclasses import dataclass
from pathlib import Path

from collector.ledger.file import LedgerError, is_damage, open_for_writing
from collector.migrations.ledger import show_as_migrated
from fivenines_core.io.durable_files import sync_file, sync_folder
from fivenines_core.io.read_only_database import connect_read_only
lazy from collector.ledger.salvage import copy_rows, has_damaged_rows

SPARE_BYTES = 1024 * 1024
DAMAGED_FILES_MAX = 3

# The tables to copy, each with its description for the user: first those that the counts depend on, then the rest.
_COUNTS = {
    "running": "counts of the last minutes",
    "sealed": "counts of finished intervals",
    "recent_slots": "the times of recent requests",
    "slots": "the times of requests during failures",
    "series": "the names of counts",
    "exclusions": "exclusions",
    "unobserved": "counts of unobserved probes",
}
_DETAILS = {
    "failures": "details of failures",
    "fates": "routers' reports on failures",
    "feed": "feed entries",
    "health_spans": "canaries' health reports",
    "senders": "numbers of received batches",
    "streams": "last points of customers' metrics",
    "bookmarks": "positions in access logs and in Prometheus",
    "reopened": "notes on intervals to seal again",
    "exports": "records of exported intervals",
    "manifests": "records of the history's files",
    "identity": "the ledger's name",
}


@dataclass(frozen=True, slots=True)
class Rebuilt:
    """The result of a copy: the tables that may lack rows, and the name under which the damaged original is kept."""

    incomplete: frozenset[str]
    kept_as: Path

    @property
    def losses(self) -> list[str]:
        """A description of each possible loss."""
        return [text for table, text in (_COUNTS | _DETAILS).items() if table in self.incomplete]

    def describe(self) -> str:
        """Return one line on a repair."""
        lost = f"some of this may be lost: {', '.join(self.losses)}" if self.losses else "nothing was lost"
        counts = "; all counts are intact" if self.losses and not self.incomplete & _COUNTS.keys() else ""
        return f"the ledger was damaged and is repaired (the damaged file is {self.kept_as}); {lost}{counts}"


def find_damage(path: Path, *, thorough: bool = False) -> str:
    """Read every page, and return the first damage found or an empty string. A collector may be running.

    ``thorough`` also compares the indexes with their tables, and checks the rows' contents.
    """
    try:
        with contextlib.closing(connect_read_only(path)) as database:
            (message,) = database.execute(f"PRAGMA {'integrity' if thorough else 'quick'}_check(1)").fetchone()
            if thorough and message == "ok":
                show_as_migrated(database)
                return "a row's contents are damaged" if has_damaged_rows(database) else ""
    except sqlite3.Error as error:
        if not is_damage(error):
            raise
        return str(error)
    return "" if message == "ok" else str(message).splitlines()[-1]


def write_copy(path: Path, name: str) -> Rebuilt:
    """Copy the readable rows of the ledger ``name`` into a draft. Raises :class:`LedgerError`, leaving nothing behind."""
    draft = path.with_suffix(".draft")
    try:
        _remove(draft)
        _require_space(path)
        with contextlib.closing(open_for_writing(draft)) as database:
            database.execute("PRAGMA journal_mode = MEMORY")  # a WAL would need the same space again
            incomplete = copy_rows(path, database, name, _COUNTS | _DETAILS)
        with draft.open("rb") as file:
            sync_file(file.fileno())
    except (sqlite3.Error, OSError) as error:
        _remove(draft)
        raise LedgerError(f"{path} cannot be repaired: {error}") from error
    kept_as = path.with_suffix(time.strftime(".damaged-%Y%m%dT%H%M%SZ", time.gmtime()))
    while kept_as.exists():
        kept_as = Path(f"{kept_as}+")
    return Rebuilt(frozenset(incomplete), kept_as)


def _require_space(path: Path) -> None:
    needed = path.stat().st_size
    with contextlib.suppress(sqlite3.Error), contextlib.closing(connect_read_only(path)) as database:
        query = "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
        (needed,) = database.execute(query).fetchone()
    if shutil.disk_usage(path.parent).free < needed + SPARE_BYTES:
        raise OSError(f"it needs {(needed + SPARE_BYTES) / 1e6:.0f} MB of free space")


def replace_file(path: Path, rebuilt: Rebuilt) -> None:
    """Put the draft in the place of the ledger's file, whose write connection must be closed."""
    # Delete the oldest damaged files to make room for this one. The pattern leaves out their ``-wal`` files.
    oldest_first = sorted(path.parent.glob(f"{path.stem}.damaged-*[Z+]"))
    kept_count = DAMAGED_FILES_MAX - 1
    for old in oldest_first[:-kept_count]:
        _remove(old)
    path.with_suffix(".draft").rename(path.with_suffix(".rebuilt"))
    sync_folder(path.parent)
    for suffix in ("", "-wal"):
        with contextlib.suppress(FileNotFoundError):
            Path(f"{path}{suffix}").rename(f"{rebuilt.kept_as}{suffix}")
    finish_replacement(path)


def finish_replacement(path: Path) -> None:
    """Complete a replacement, which a kill may have interrupted, and remove an unfinished draft."""
    _remove(path.with_suffix(".draft"))
    if path.with_suffix(".rebuilt").exists():
        _remove(path, ("-wal", "-shm"))
        sync_folder(path.parent)
        path.with_suffix(".rebuilt").replace(path)
        sync_folder(path.parent)


def _remove(path: Path, suffixes: tuple[str, ...] = ("", "-wal", "-shm")) -> None:
    for suffix in suffixes:
        Path(f"{path}{suffix}").unlink(missing_ok=True)
