"""A migrated item table is the same as a new one."""

import contextlib

import apsw

from cluster.migrations.item_table import STEPS, migrate
from cluster.storage.table_file import blank

SCHEMA = "SELECT name, sql FROM sqlite_master ORDER BY name"


def test_the_steps_build_the_indexes_of_a_new_table(tmp_path):
    (tmp_path / "items.db").write_bytes(blank())
    with contextlib.closing(apsw.Connection(str(tmp_path / "items.db"))) as db:
        new = db.execute(SCHEMA).fetchall()
        for index in STEPS:
            db.execute(f"DROP INDEX {index}")
        migrate(db)
        assert db.execute(SCHEMA).fetchall() == new
