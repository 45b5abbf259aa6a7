"""Access the ledger, a collector's database of request counts, directly in its data directory (shell).

This bypasses the collector's API. Reading is safe while a collector is running; writing needs the collector to be
stopped. An exclusion is a time span that an operator has taken out of the availability numbers.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import msgspec

from collector.api.ledger import ExclusionRequest, build_exclusion, serialise_exclusions
from collector.ledger import rebuild
from collector.ledger.file import LedgerError, database_path
from collector.ledger.ledger import Ledger
from collector.ledger.sealing import read_exclusions
from fivenines_core.io.read_only_database import connect_read_only


def exclude_offline(folder: Path, body: bytes, *, at: float) -> int:
    """Record an exclusion in the ledger of a stopped collector and return its id; raise ValueError or OSError.

    The collector recalculates the affected five-minute intervals when it next starts.
    """
    try:
        request = msgspec.json.decode(body, type=ExclusionRequest)
        ledger = Ledger(_require_ledger(folder))
    except (LedgerError, msgspec.DecodeError) as error:
        raise ValueError(str(error)) from error
    with closing(ledger):
        with ledger.transaction() as database:
            existing = read_exclusions(database)
        return ledger.exclude(build_exclusion(request, existing, at=at))


def repair_offline(folder: Path) -> rebuild.Rebuilt | None:
    """Repair the ledger of a stopped collector; return None if it is intact. Raises OSError."""
    try:
        with closing(Ledger(_require_ledger(folder))) as ledger:  # opening repairs damage that prevents a start
            if ledger.is_damaged or rebuild.find_damage(ledger.path, thorough=True):
                ledger.pause()
                ledger.replace_file(rebuild.write_copy(ledger.path, ledger.name))
            return ledger.repair
    except sqlite3.Error as error:
        raise OSError(f"{database_path(folder)}: {error}; check the disk and its free space") from error


def exclusions_offline(folder: Path) -> list[dict[str, Any]]:
    """Return all recorded exclusions, including the entries that undo others."""
    with _open_read_only(folder) as database:
        return serialise_exclusions(read_exclusions(database))


def names_offline(folder: Path, dimension: str) -> set[str]:
    """Return every value that the ledger has for ``dimension``, such as all zones, endpoints, hosts or tables."""
    with _open_read_only(folder) as database:
        return {name for (name,) in database.execute(f"SELECT DISTINCT [{dimension}] FROM series") if name}  # noqa: S608 -- the column name is not user input


@contextmanager
def _open_read_only(folder: Path) -> Iterator[sqlite3.Connection]:
    database = connect_read_only(database_path(_require_ledger(folder)))
    try:
        yield database
    except sqlite3.Error as error:
        raise OSError(f"{folder}: {error}; has a collector of this version run there?") from error
    finally:
        database.close()


def _require_ledger(folder: Path) -> Path:
    if not database_path(folder).exists():
        raise FileNotFoundError(
            f"{database_path(folder)} does not exist: set collector.data_dir, or start a collector first"
        )
    return folder
