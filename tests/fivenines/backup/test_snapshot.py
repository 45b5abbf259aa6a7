"""The copy is consistent although the components write during it."""

import sqlite3
from contextlib import closing

import pytest

from collector.audit.report import Audit
from collector.dynamodb.bulk.audit import audit_counters
from fivenines.backup import snapshot
from fivenines.backup.layout import find_layout
from fivenines.backup.scratch import PREFIX, scratch_folder
from fivenines.config import Config
from tests.collector.dynamodb.bulk.frames import NOW, counts, names, open_storage


def layout_of(folder):
    return find_layout(Config().with_state_dir(folder), run_by_up=True)


@pytest.mark.slow
def test_both_databases_are_copied_as_of_one_instant_and_writers_do_not_wait(tmp_path):
    files = {"engine/cfa.sqlite": "cfa/cfa.sqlite", "collector/ledger.db": "collector/ledger.db"}
    writers = []
    for name in files.values():
        (tmp_path / "state" / name).parent.mkdir(parents=True)
        writers.append(sqlite3.connect(tmp_path / "state" / name, isolation_level=None, timeout=0))
        writers[-1].executescript(
            "PRAGMA journal_mode = WAL; CREATE TABLE entries (body); INSERT INTO entries VALUES (zeroblob(9000000))"
        )

    def write(_fraction):
        for writer in writers:
            writer.executescript("INSERT INTO entries VALUES (1); PRAGMA wal_checkpoint(PASSIVE)")

    snapshot.copy_state(layout_of(tmp_path / "state"), tmp_path / "copy", write)

    for name, writer in zip(files, writers, strict=True):
        with closing(writer), closing(sqlite3.connect(tmp_path / "copy" / name)) as copy:
            assert writer.execute("SELECT count(*) FROM entries").fetchone()[0] > 4
            assert copy.execute("SELECT count(*) FROM entries").fetchone() == (1,)


def test_a_checkpoint_of_the_counters_during_the_copy_loses_nothing(tmp_path, monkeypatch):
    storage = open_storage(tmp_path / "state/collector/counters")
    storage.apply([names("az1-a", range(4))], at=NOW)
    batches, copy_file = iter((1, 2, 3)), snapshot._copy_file

    def checkpoint():
        if number := next(batches, None):
            storage.apply([counts("az1-a", number, NOW, {"success": {0: 5}})], at=NOW)
            pending = storage.begin_checkpoint(forget_before=0)
            storage.write_checkpoint(pending)
            storage.finish_checkpoint(pending, feed_bytes=0)

    checkpoint()
    monkeypatch.setattr(snapshot, "_copy_file", lambda *paths: (copy_file(*paths), checkpoint()))
    snapshot.copy_state(layout_of(tmp_path / "state"), tmp_path / "copy", lambda _: None)
    storage.close()

    audit, senders = Audit(), {}
    audit_counters(tmp_path / "copy/collector/counters", audit, senders)
    assert (audit.findings, list(senders.values())) == ([], [[(1, 3)]])


def test_the_scratch_folder_of_a_killed_backup_is_deleted_but_not_that_of_a_running_one(tmp_path):
    (tmp_path / f"{PREFIX}killed" / "copy").mkdir(parents=True)
    with scratch_folder(tmp_path) as running:
        (running / "archive").touch()
        with scratch_folder(tmp_path) as second:
            assert set(tmp_path.iterdir()) == {running, second}
    assert not list(tmp_path.iterdir())
