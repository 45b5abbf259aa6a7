"""A repair takes from a write-ahead log what SQLite itself would."""

import shutil
import sqlite3
from contextlib import closing

import pytest

from collector.ledger.salvage import salvage_tables

TABLE, ROWS = "CREATE TABLE notes (text TEXT)", "SELECT text FROM notes"


@pytest.mark.parametrize(("torn", "kept"), [(b"other", 3), (b"note2", 2), (b"note1", 1)])
def test_the_log_ends_at_a_torn_frame(tmp_path, torn, kept):
    with closing(sqlite3.connect(tmp_path / "live", isolation_level=None)) as live:
        live.executescript(f"PRAGMA journal_mode = WAL; {TABLE}")
        for number in range(3):
            live.execute("INSERT INTO notes VALUES (?)", (f"note{number}",))
        path = shutil.copy(tmp_path / "live", tmp_path / "cut")
        (tmp_path / "cut-wal").write_bytes((tmp_path / "live-wal").read_bytes().replace(torn, b"wrong"))
    with closing(sqlite3.connect(":memory:")) as new, closing(sqlite3.connect(path)) as old:
        new.executescript(f"{TABLE}; CREATE TABLE sealed (start); CREATE TABLE exports (start)")
        salvage_tables(path, new, ["notes"])
        assert new.execute(ROWS).fetchall() == old.execute(ROWS).fetchall() == [(f"note{n}",) for n in range(kept)]
