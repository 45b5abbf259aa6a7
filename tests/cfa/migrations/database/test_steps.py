"""The alarm engine's database of each release is migrated once, and an interrupted migration loses nothing."""

import random
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from functools import partial

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.migrations.database.copying import migrated_file
from cfa.migrations.database.steps import migrate
from cfa.state.database import EngineDatabase
from cfa.state.replica_rows import ReplicaPosition
from cfa.state.version import VERSION, set_version, version_of
from tests.promises.support import FIXTURES, engine_file

pytestmark = pytest.mark.slow

FOLDERS = sorted(path.name.removesuffix(".tar.xz") for path in FIXTURES.glob("*.tar.xz") if "numbers" not in path.name)
STEPS = partial(migrate, config=CfaConfig())
KILLED_AT_A_STATEMENT = """
import itertools, os, sqlite3, sys
from cfa.config import CfaConfig
from cfa.migrations.database.steps import migrate
database = sqlite3.connect(sys.argv[1], isolation_level=None)
database.execute("PRAGMA cache_size = 1")  # so that the unfinished transaction reaches the disk
statements = itertools.count(1)
database.set_trace_callback(lambda _: next(statements) == int(sys.argv[2]) and os.kill(os.getpid(), 9))
migrate(database, CfaConfig())
"""


def rows(path, *tables):
    with closing(sqlite3.connect(path)) as database:
        return {table: database.execute(f"SELECT * FROM {table} ORDER BY 1").fetchall() for table in tables}


def start(path):
    """Migrate as the engine does, and return the rows that a migration can change."""
    with EngineDatabase(path) as database:
        database.migrate(STEPS)
    return rows(path, "incidents", "outbox", "outages", "failing_times", "traffic_outages", "jobs", "snapshots")


@pytest.mark.parametrize("fixture", FOLDERS)
def test_every_row_is_kept_and_a_repeated_step_changes_nothing(fixture, tmp_path):
    path = engine_file(tmp_path, fixture)
    before = rows(path, "incidents", "outbox", "snapshots")
    migrated = start(path)
    for table, old_rows in before.items():
        assert [row[0] for row in migrated[table]] == [row[0] for row in old_rows]
    with EngineDatabase(path) as database:
        for snapshot in database.snapshots():
            assert Evaluator.restore(CfaConfig(), snapshot.judgement).at > 0
        database.migrate(partial(set_version, version=0))
    assert start(path) == migrated


@pytest.mark.parametrize("seed", range(3))
def test_a_later_start_finishes_a_migration_that_was_killed(seed, tmp_path):
    path = engine_file(tmp_path / "killed", "7a433890-outage")
    EngineDatabase(path).close()
    undisturbed = shutil.copy(path, tmp_path / "cfa.sqlite")
    statements = []
    with closing(sqlite3.connect(undisturbed, isolation_level=None)) as database:
        database.set_trace_callback(statements.append)
        STEPS(database)
    before = rows(path, "incidents", "outbox", "snapshots")

    moment = random.Random(seed).randint(2, len(statements))
    assert (
        subprocess.run([sys.executable, "-c", KILLED_AT_A_STATEMENT, path, str(moment)], check=False).returncode == -9
    )
    assert rows(path, *before) == before
    assert start(path) == start(undisturbed)


def test_with_a_full_disk_the_engine_goes_on_in_memory_and_the_file_is_migrated_later(tmp_path):
    path = engine_file(tmp_path / "full", "7a433890-outage")
    before = rows(path, "incidents", "outbox", "snapshots")
    with EngineDatabase(path) as database:
        database.migrate(lambda connection: connection.execute("VACUUM").execute("PRAGMA max_page_count = 1"))
        database._call(partial(database.migrate, STEPS))
        assert database.is_in_memory
        assert database.open_incidents()
        assert rows(path, *before) == before
    assert start(path) == start(engine_file(tmp_path / "undisturbed", "7a433890-outage"))


def test_a_standby_takes_the_version_of_its_peers_rows(tmp_path):
    peer_file = engine_file(tmp_path / "peer", "5a8cf96e-groups")
    with EngineDatabase(peer_file) as peer, EngineDatabase(tmp_path / "cfa.sqlite") as standby:
        standby.migrate(STEPS)
        peer.track_changes()
        standby.track_changes()
        changes = peer.changes(0, active=True)
        standby.apply_changes(changes.rows, ReplicaPosition(), full_copy=True, version=changes.version)
        assert standby.changes(0, active=False).version == 10
    assert start(tmp_path / "cfa.sqlite") == start(peer_file)


def test_a_command_reads_a_migrated_copy_and_leaves_the_file_alone(tmp_path):
    path = engine_file(tmp_path, "85ce5e7f-teams")
    before = rows(path, "incidents", "outbox", "snapshots")
    with closing(sqlite3.connect(migrated_file(path, CfaConfig()))) as copy:
        assert version_of(copy) == VERSION
    assert rows(path, *before) == before
    start(path)
    assert migrated_file(path, CfaConfig()) == path


def test_a_later_releases_database_is_refused(tmp_path):
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.migrate(partial(set_version, version=VERSION + 1))
        with pytest.raises(OSError, match="run the newer fivenines"):
            database.migrate(STEPS)
