"""The ledger's folder when no collector runs, or beside one that only reads (shell)."""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import msgspec

from collector.api.ledger import ExclusionRequest, listed, statement_of
from collector.ledger.file import LedgerError, database_of
from collector.ledger.ledger import Ledger
from collector.ledger.sealing import read_exclusions


def exclude_offline(folder: Path, body: bytes, *, at: float) -> int:
    """Write an exclusion down in a folder that no collector uses; its next start makes the versions. Raises ValueError or OSError."""
    try:
        wanted = msgspec.json.decode(body, type=ExclusionRequest)
        ledger = Ledger(_existing(folder))
    except (LedgerError, msgspec.DecodeError) as error:
        raise ValueError(str(error)) from error
    try:
        with ledger.transaction() as database:
            known = read_exclusions(database)
        return ledger.exclude(statement_of(wanted, known, at=at))
    finally:
        ledger.close()


def exclusions_offline(folder: Path) -> list[dict[str, Any]]:
    """Every statement, read beside a collector that may be running."""
    with _reading(folder) as database:
        return listed(read_exclusions(database))


def names_offline(folder: Path, dimension: str) -> set[str]:
    """Every zone, endpoint, host or table that the ledger has counted."""
    with _reading(folder) as database:
        return {name for (name,) in database.execute(f"SELECT DISTINCT [{dimension}] FROM series") if name}  # noqa: S608 -- our own word


@contextmanager
def _reading(folder: Path) -> Iterator[sqlite3.Connection]:
    uri = f"{database_of(_existing(folder)).absolute().as_uri()}?mode=ro"
    database = sqlite3.connect(uri, uri=True)
    try:
        yield database
    except sqlite3.Error as error:
        raise OSError(f"{folder}: {error}; has a collector of this version run there?") from error
    finally:
        database.close()


def _existing(folder: Path) -> Path:
    if not database_of(folder).exists():
        raise FileNotFoundError(
            f"{database_of(folder)} does not exist: set collector.data_dir, or start a collector first"
        )
    return folder
