"""The state database on a full disk and with a damaged file."""

import asyncio
import contextlib
import resource
import sqlite3
import time

import pytest

from cfa import process
from cfa.delivery.planning.planner import Planner
from cfa.incidents.incident import IncidentEvent
from cfa.state import file as state_file
from cfa.state.database import RETENTION_SECONDS, Commit, EngineDatabase
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from tests.cfa.process_support import config_for
from tests.cfa.shell_world import FakeCollector, incident, running, serving


@pytest.fixture(autouse=True)
def _retry_at_once(monkeypatch):
    monkeypatch.setattr(state_file, "RETRY_SECONDS", 0.0)


@contextlib.contextmanager
def full_disk():
    usual = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, usual[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, usual)


def pages(*names, **fields):
    incidents = [incident(str(name), **fields) for name in names]
    events = [IncidentEvent(incident=each, event="paged", at=1.0, reason="x") for each in incidents]
    notifications = [each for event in events for each in Planner(("hook",), "local").plan(event)]
    return Commit(incidents=tuple((1.0, each) for each in incidents), notifications=tuple(notifications))


def troubles():
    return {report.kind.value for report in INTERNAL_PROBLEMS.reports() if not report.is_over}


def fill(path, count):
    with EngineDatabase(path) as database:
        database.apply(pages(*range(count)), 1.0)


def zero_a_leaf(path, text):
    data = bytearray(path.read_bytes())
    start = data.index(text) // 4096 * 4096
    data[start : start + 4096] = bytes(4096)
    path.write_bytes(data)


async def test_changes_made_on_a_full_disk_are_written_afterwards(tmp_path):
    path = tmp_path / "cfa.sqlite"
    fill(path, 1)
    with EngineDatabase(path) as database:
        with full_disk():
            new = await database.run(database.apply, pages("new"), 2.0)
            waiting = await database.run(database.waiting, "hook")
            await database.run(database.mark_delivered, [pending.number for pending in waiting], 3.0)
            during = troubles()
        assert (new, len(waiting), during) == (1, 2, {"cannot_store"})
        assert await database.run(database.apply, pages("new"), 4.0) == 0
        assert not troubles()
        with contextlib.closing(sqlite3.connect(path)) as reader:
            assert reader.execute("SELECT delivered_at FROM outbox").fetchall() == [(3.0,), (3.0,)]
            assert reader.execute("PRAGMA journal_mode").fetchone() == ("wal",)


@pytest.mark.parametrize("before", ["nothing", "stopped", "killed"])
async def test_the_database_opens_on_a_full_disk(tmp_path, before):
    path = tmp_path / "cfa.sqlite"
    if before == "stopped":
        fill(path, 1)
    elif before == "killed":
        with EngineDatabase(tmp_path / "live") as database:
            database.apply(pages(0), 1.0)
            for suffix in ("", "-wal"):
                (tmp_path / f"cfa.sqlite{suffix}").write_bytes((tmp_path / f"live{suffix}").read_bytes())
    with full_disk():
        database = EngineDatabase(path)
        await database.run(database.apply, pages("new"), 2.0)
        during = troubles()
    database.close()
    with EngineDatabase(path) as database:
        assert {each.id for each in database.incidents()} == {"i-new"} | (set() if before == "nothing" else {"i-0"})
    assert (during, troubles()) == ({"cannot_store"}, set())


@pytest.mark.slow
@pytest.mark.parametrize(("damage", "kept"), [("page", 85), ("truncated", 0), ("header", 0)])
async def test_a_damaged_file_is_set_aside_and_what_is_readable_is_kept(tmp_path, damage, kept):
    path = tmp_path / "cfa.sqlite"
    fill(path, 100)
    if damage == "page":
        zero_a_leaf(path, b'{"id":"i-50"')
    else:
        data = path.read_bytes()
        path.write_bytes(data[: len(data) // 2] if damage == "truncated" else b"x" * 100 + data[100:])
    with EngineDatabase(path) as database:
        assert len(database.incidents()) >= kept
        assert len(database.waiting("hook")) >= kept
        assert await database.run(database.apply, pages("new"), 2.0) == 1
    assert troubles() == {"data_damaged"}
    assert len(list(tmp_path.glob("cfa.sqlite.damaged-*[0-9]"))) == 1
    with EngineDatabase(path) as database:
        assert (database.repairs, database.incident("i-new").id) == (0, "i-new")


@pytest.mark.slow
@pytest.mark.parametrize("damage", ["page", "json"])
async def test_damage_while_running_fails_no_call_and_reuses_no_number(tmp_path, damage):
    path = tmp_path / "cfa.sqlite"
    fill(path, 100)
    with EngineDatabase(path) as database:
        database.track_changes()
        database.become_primary(7)
        database._db.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        if damage == "page":
            zero_a_leaf(path, b'{"incident":{"id":"i-99"')
        else:
            path.write_bytes(path.read_bytes().replace(b'{"incident":{"id":"i-99"', b'{"incident":{"id"-"i-99"'))
        database._db.execute("PRAGMA shrink_memory")
        assert 90 <= len(await database.run(database.waiting, "hook")) < 100
        await database.run(database.apply, pages("new"), 2.0)
        assert database.waiting("hook")[-1].number > 100
        assert (database.is_in_memory, database.changes(0, active=True).epoch) == (False, 7)
    assert troubles() == {"data_damaged"}


def test_the_file_shrinks_when_old_incidents_expire(tmp_path):
    path = tmp_path / "cfa.sqlite"
    with EngineDatabase(path) as database:
        database.apply(pages(*range(50), summary="x" * 30_000, state="closed", closed_at=2.0), 1.0)
    before = path.stat().st_size
    with EngineDatabase(path) as database:
        database.delete_expired(RETENTION_SECONDS + 10)
        assert path.stat().st_size < before / 10


async def test_a_start_with_a_clock_that_is_years_ahead_deletes_no_incident(tmp_path, monkeypatch):
    now, ready = time.time(), asyncio.Event()
    async with serving(FakeCollector().application()) as feed_url:
        config = config_for(tmp_path, feed_url)
        with EngineDatabase(config.data_dir / "cfa.sqlite") as database:
            database.apply(pages("past", state="closed", closed_at=now), now)
        monkeypatch.setattr(time, "time", lambda: now + 2 * RETENTION_SECONDS)
        async with running(process.run(config, ready)):
            await ready.wait()
    with EngineDatabase(config.data_dir / "cfa.sqlite") as database:
        assert database.incident("i-past")


async def test_a_polled_query_runs_again_only_after_a_write_or_with_other_arguments(tmp_path):
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        assert await database.poll(database.incidents, 0.0) is await database.poll(database.incidents, 0.0)
        await database.run(database.apply, pages("new"), 2.0)
        assert len(await database.poll(database.incidents, 0.0)) == 1
        assert await database.poll(database.incidents, 0.0, 0.0) == []


async def test_polling_alone_returns_to_a_disk_that_has_room_again(tmp_path):
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        assert await database.poll(database.pending_counts) == {}
        with full_disk():
            await database.run(database.apply, pages("new"), 2.0)
            during = await database.poll(database.pending_counts)
        assert during == await database.poll(database.pending_counts) == {"hook": 1}
        assert not database.is_in_memory
