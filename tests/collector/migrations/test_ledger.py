"""Each release's ledger is migrated whole, despite kills and a full disk, and can be read before that."""

import asyncio
import contextlib
import random
import shutil
import signal
import sqlite3
import subprocess
import sys
import time

import pytest

from collector.ledger import rebuild, schema, upkeep
from collector.ledger.file import LedgerError, database_path
from collector.ledger.ledger import Ledger
from collector.migrations.ledger import OLDEST_VERSION, STEPS
from collector.queries.ledger import LedgerReader
from collector.verify import verify
from fivenines_core.wire.categories import Outcome
from tests.collector.ledger.ledger_samples import no_writes, query, stored_counts, success
from tests.collector.samples import make_batch, running
from tests.promises.services_stack import unpack

pytestmark = pytest.mark.slow

FIXTURES = {5: "85ce5e7f-teams", 6: "86820ba9-tenants", 7: "2a55aea3-contracts", 8: "a50135cf-minutes"}
each_version = pytest.mark.parametrize("version", FIXTURES)
SCHEMA = "SELECT name, sql FROM sqlite_master ORDER BY name"
RELAXED = {"headers": {"Durability": "relaxed"}}
KILLED_START = """
import os, signal, sqlite3, sys
from pathlib import Path
from collector.ledger.file import open_for_writing

instructions_left = int(sys.argv[2])
usual_connect = sqlite3.connect

def count_instruction():
    global instructions_left
    instructions_left -= 1
    if not instructions_left:
        os.kill(os.getpid(), signal.SIGKILL)

def connect(*arguments, **options):
    database = usual_connect(*arguments, **options)
    database.execute("SELECT count(*) FROM sqlite_master")
    database.set_progress_handler(count_instruction, 1)
    return database

sqlite3.connect = connect
open_for_writing(Path(sys.argv[1]))
print(int(sys.argv[2]) - instructions_left)
"""
"""Opens a ledger, and is killed after so many of SQLite's instructions. If it survives, it prints how many it took."""


def old_folder(tmp_path, version):
    unpack(tmp_path, FIXTURES[version])
    folder = tmp_path / "centre/state/collector"
    assert version_of(folder) == version
    return folder


def version_of(folder):
    ((version,),) = query(folder, "PRAGMA user_version")
    return version


def rows_of(folder):
    """The rows of all tables that have any."""
    names = query(folder, "SELECT name FROM sqlite_master WHERE type = 'table'")
    return {name: rows for (name,) in names if (rows := query(folder, f"SELECT * FROM {name}"))}


def start(folder):
    with contextlib.closing(Ledger(folder)) as ledger:
        assert (ledger.problem, ledger.repair) == ("", None)
    assert version_of(folder) == schema.VERSION


def test_the_steps_lead_to_todays_version_without_a_gap():
    assert list(STEPS) == list(range(OLDEST_VERSION + 1, schema.VERSION + 1))


@each_version
def test_a_migrated_ledger_has_all_its_rows_and_the_schema_of_a_new_one(tmp_path, version):
    folder = old_folder(tmp_path, version)
    before = rows_of(folder)
    start(folder)
    start(tmp_path / "new")
    assert rows_of(folder) == before
    assert query(folder, SCHEMA) == query(tmp_path / "new", SCHEMA)
    assert verify([(folder, None)]).findings == []


def test_a_version_that_no_release_has_written_is_refused(tmp_path):
    query(tmp_path, f"PRAGMA user_version = {OLDEST_VERSION - 1}")
    with pytest.raises(LedgerError, match="no release has written"):
        Ledger(tmp_path)


def test_a_later_start_finishes_a_migration_that_was_killed_at_a_random_moment(tmp_path):
    original = old_folder(tmp_path, OLDEST_VERSION)

    def start_and_kill(instructions):
        folder = shutil.copytree(original, tmp_path / str(instructions))
        command = [sys.executable, "-c", KILLED_START, database_path(folder), str(instructions)]
        return folder, subprocess.run(command, capture_output=True, check=False)

    whole, survivor = start_and_kill(10**9)
    versions = set()
    for instructions in random.Random(1).sample(range(1, int(survivor.stdout)), 12):
        folder, killed = start_and_kill(instructions)
        assert killed.returncode == -signal.SIGKILL
        # Look at a copy, since opening the file would recover its write-ahead log before the next start does.
        versions.add(version_of(shutil.copytree(folder, tmp_path / f"seen-{instructions}")))
        start(folder)
        assert rows_of(folder) == rows_of(original)
        assert query(folder, SCHEMA) == query(whole, SCHEMA)
    assert len(versions) > 1


@pytest.mark.parametrize("version", [5, 6, 7])
def test_a_start_that_cannot_write_at_all_loses_nothing(tmp_path, version):
    folder = old_folder(tmp_path, version)
    before = rows_of(folder)
    with no_writes(), contextlib.closing(Ledger(folder)) as ledger:
        assert ledger.problem
    assert (version_of(folder), rows_of(folder)) == (version, before)
    start(folder)
    assert rows_of(folder) == before


async def test_the_feed_goes_on_while_a_step_waits_for_room(tmp_path, config_of, monkeypatch):
    folder = old_folder(tmp_path, OLDEST_VERSION)
    query(folder, "VACUUM")  # or the steps would use free pages
    before = stored_counts(folder)
    ((newest,),) = query(folder, "SELECT max(cursor) FROM feed")
    ((pages,),) = query(folder, "PRAGMA page_count")
    usual = schema.PRAGMAS
    monkeypatch.setattr(upkeep, "ROUND_SECONDS", 0.02)
    monkeypatch.setattr(schema, "PRAGMAS", (*usual, f"PRAGMA max_page_count = {pages + 2}"))
    async with running(config_of(data_dir=folder)) as client:
        assert version_of(folder) == 7  # the last step has failed halfway
        assert await client.post(success(1, at=time.time()), **RELAXED) == (200, {"status": "accepted"})
        assert await client.post(make_batch(2)) == (200, {"status": "accepted"})
        _, entries = await client.get(f"/v1/feed?after={newest}")
        assert [entry["cursor"] for entry in entries] == [newest + 1, newest + 2]
        assert "cannot_store" in [each["kind"] for each in (await client.get("/v1/troubles"))[1]]
        monkeypatch.setattr(schema, "PRAGMAS", usual)
        while "reason" in (await client.get("/ready"))[1]:
            await asyncio.sleep(0.02)
    assert version_of(folder) == schema.VERSION
    assert stored_counts(folder) - before == {Outcome.SUCCESS: 3, Outcome.UNREACHABLE: 1}
    assert not before - stored_counts(folder)


@each_version
async def test_an_unmigrated_ledger_is_read_without_a_change(tmp_path, version):
    folder = old_folder(tmp_path, version)

    async def read():
        assert verify([(folder, None)]).findings == []
        assert rebuild.find_damage(database_path(folder), thorough=True) == ""
        with contextlib.closing(LedgerReader(folder)) as reader:
            return [(await reader.totals(kind, 0, 2e9)).encode() for kind in ("tables", "slots")]

    content = database_path(folder).read_bytes()
    unmigrated = await read()
    assert database_path(folder).read_bytes() == content
    start(folder)
    assert await read() == unmigrated


def test_a_ledger_that_was_damaged_before_its_migration_is_repaired(tmp_path):
    folder = old_folder(tmp_path, OLDEST_VERSION)
    before = stored_counts(folder)
    with contextlib.closing(sqlite3.connect(database_path(folder))) as database:
        (page,) = database.execute("SELECT rootpage FROM sqlite_master WHERE name = 'streams_at'").fetchone()
    with database_path(folder).open("r+b") as file:
        file.seek((page - 1) * 4096)
        file.write(bytes(4096))
    rebuilt = rebuild.write_copy(database_path(folder), "")
    rebuild.replace_file(database_path(folder), rebuilt)
    start(folder)
    assert (rebuilt.losses, stored_counts(folder)) == ([], before)
