"""A damaged ledger is repaired, and an old or emptied one gets smaller."""

import asyncio
import contextlib
import json
import os
import shutil
import sqlite3
import time
from functools import partial

import pytest
from typer.testing import CliRunner

from collector.ledger import rebuild, salvage, schema, thinning, upkeep
from collector.ledger.file import database_path
from collector.ledger.housekeeping import thin_failures
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from collector.queries.ledger import LedgerReader
from collector.verify import verify
from fivenines.commands.reporting.ledger import ledger as commands
from fivenines.commands.shared.ledger_offline import repair_offline
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import Reading
from tests.collector.ledger.ledger_samples import START, kill, query, stored_counts, success
from tests.collector.samples import make_batch, make_failure, make_series, running

PAGE = 4096


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """A ledger whose larger tables have several pages."""
    folder = tmp_path_factory.mktemp("original")
    with contextlib.closing(Ledger(folder)) as ledger:
        for number in range(1, 41):
            at = START + 300 * number
            readings = [
                Reading(series=make_series(check=f"e{n}"), at=int(at), counts={Outcome.SUCCESS: n}) for n in range(80)
            ]
            batch = make_batch(number, at=at)
            ledger.apply([success(number, at=at, readings=(*readings, *batch.readings))], at=at, relaxed=True)
        ledger.seal(at=at, after_seconds=600, reopened=True, limit=100)
    return folder


def zero(folder, page):
    with database_path(folder).open("r+b") as file:
        file.seek((page - 1) * PAGE)
        file.write(bytes(PAGE))


def root_of(folder, name):
    return query(folder, f"SELECT rootpage FROM sqlite_master WHERE name = '{name}'")[0][0]


@pytest.mark.slow
def test_a_damaged_first_page_of_any_table_or_index_is_repaired(original, tmp_path):
    trees = query(original, "SELECT name, rootpage FROM sqlite_master")
    for name, page in [("header", 1), ("pointer map", 2), *trees]:
        folder = shutil.copytree(original, tmp_path / name)
        zero(folder, page)
        result = repair_offline(folder)
        assert result.kept_as.read_bytes()[(page - 1) * PAGE :][:PAGE] == bytes(PAGE), name
        if name == "running":  # a table without row ids has rows in its inner pages, too
            assert "counts of the last minutes" in result.losses
            assert 0 < stored_counts(original).total() - stored_counts(folder).total() < 80
        else:
            assert stored_counts(folder) == stored_counts(original), name
        for table in ("identity", "reopened", "series", "failures"):
            assert query(folder, f"SELECT * FROM {table}") == query(original, f"SELECT * FROM {table}"), name
        with contextlib.closing(Ledger(folder)) as ledger:
            assert ledger.apply([make_batch(1, at=START + 12_000, boot="next")], at=START + 12_000)[0].cursor > 40
        assert verify([(folder, None)]).findings == [], name


@pytest.mark.slow
@pytest.mark.parametrize("table", ["sealed", "series", "running", "feed", "failures"])
def test_a_lost_page_of_rows_costs_only_those_and_is_named(original, tmp_path, table):
    folder = shutil.copytree(original, tmp_path / "copy")
    root = database_path(folder).read_bytes()[(root_of(folder, table) - 1) * PAGE :]
    zero(folder, int.from_bytes(root[8:12]))  # the last child
    result = repair_offline(folder)
    assert result.incomplete == {table}
    assert ("all counts are intact" in result.describe()) == (table in ("feed", "failures"))
    before, after = stored_counts(original)[Outcome.SUCCESS], stored_counts(folder)[Outcome.SUCCESS]
    assert before * 0.8 < after < before if table in ("sealed", "running") else after == before
    with contextlib.closing(Ledger(folder)) as ledger:
        ledger.fill_gaps(since=0, at=START)
        assert ledger.issued >= 40
    assert {finding.kind for finding in verify([(folder, None)]).findings} <= {"interval_missing"}


@pytest.mark.slow
def test_the_command_salvages_a_truncated_file(original, tmp_path):
    folder = shutil.copytree(original, tmp_path / "copy")
    os.truncate(database_path(folder), database_path(folder).stat().st_size - 3 * PAGE - 100)
    run = partial(CliRunner().invoke, commands, ["repair", "--data-dir", str(folder), "--json"])
    first, second = json.loads(run().output), json.loads(run().output)
    assert first["repaired"]
    assert first["may_be_lost"]
    assert stored_counts(folder)[Outcome.SUCCESS] > stored_counts(original)[Outcome.SUCCESS] / 2
    assert second == {"repaired": False, "damaged_file": None, "may_be_lost": []}


def test_commits_in_the_write_ahead_log_are_salvaged(tmp_path):
    with contextlib.closing(Ledger(tmp_path / "live")) as ledger:
        ledger.checkpoint()
        ledger.apply([success(1)], at=START)
        folder = shutil.copytree(tmp_path / "live", tmp_path / "copy")
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        database.executescript(";".join(schema.TABLES))
        assert salvage.salvage_tables(database_path(folder), database, ["running"]) == set()
        assert database.execute("SELECT n0 FROM running").fetchall() == [(1,)]


@pytest.mark.slow
@pytest.mark.parametrize("is_found_by_a_write", [True, False])
async def test_a_running_collector_repairs_itself(config_of, monkeypatch, is_found_by_a_write):
    monkeypatch.setattr(upkeep, "ROUND_SECONDS", 0.02)
    config = config_of()
    async with running(config) as client:
        await client.post(success(1, at=time.time()))
    while query(config.data_dir, "PRAGMA wal_checkpoint(TRUNCATE)")[0][0]:  # a reader may outlast the collector
        await asyncio.sleep(0.02)
    zero(config.data_dir, root_of(config.data_dir, "failures" if is_found_by_a_write else "exports"))
    if is_found_by_a_write:
        monkeypatch.setattr(rebuild, "find_damage", lambda _path: "")
    async with running(config) as client:
        assert (await client.get("/v1/feed"))[0] == 200
        assert (await client.post(make_batch(2)))[0] == 200
        assert len((await client.get("/v1/feed?after=1"))[1]) == 1
        while not any(trouble.kind == "data_damaged" for trouble in INTERNAL_PROBLEMS.reports()):
            await asyncio.sleep(0.02)
        assert sum(sum(row.counts.values()) for row in await client.rows()) == 4
        assert len((await client.get("/v1/feed"))[1]) == 2
    assert verify([(config.data_dir, None)]).findings == []


@pytest.mark.slow
def test_a_kill_during_the_replacement_loses_nothing(original, tmp_path, monkeypatch):
    folder = shutil.copytree(original, tmp_path / "copy")
    ledger = Ledger(folder)
    ledger.pause()
    rebuilt = rebuild.write_copy(ledger.path, ledger.name)
    ledger.apply([success(41, at=START + 12_000)], at=START + 12_000)
    with monkeypatch.context() as patch:
        patch.setattr(rebuild, "finish_replacement", lambda _path: kill(ledger) or pytest.fail("killed"))
        with pytest.raises(pytest.fail.Exception):
            ledger.replace_file(rebuilt)
    Ledger(folder).close()
    assert stored_counts(folder) - stored_counts(original) == {Outcome.SUCCESS: 1}


@pytest.mark.slow
async def test_the_file_gives_its_free_space_back(original, tmp_path):
    folder = shutil.copytree(original, tmp_path / "copy")
    with contextlib.closing(sqlite3.connect(database_path(folder))) as database:
        database.executescript("INSERT INTO probe VALUES (1, zeroblob(5e6)); DELETE FROM probe")
    with contextlib.closing(Ledger(folder)) as ledger:
        writer = LedgerWriter(ledger)
        assert ledger.path.stat().st_size > 5e6
        await upkeep.FileUpkeep(ledger, writer, time.time).run_round(0)
        assert ledger.path.stat().st_size < 1e6
        await writer.close()
    assert stored_counts(folder) == stored_counts(original)
    assert [trouble for trouble in INTERNAL_PROBLEMS.reports() if not trouble.is_over] == []
    assert verify([(folder, None)]).findings == []


def test_thinning_keeps_the_ends_of_each_outage_and_an_hourly_sample(tmp_path, monkeypatch):
    monkeypatch.setattr(thinning, "ROWS_PER_STEP", 7)

    def fail(seconds, **changes):
        failures = tuple(make_failure(START + second, **changes) for second in seconds)
        reading = Reading(
            series=make_series(), at=int(START), counts={Outcome.UNREACHABLE: len(failures)}, failures=failures
        )
        ledger.apply([make_batch(ledger.newest + 1, at=START, readings=(reading,))], at=START)

    def thin(bytes_max):
        thinner = thinning.Thinning(bytes_max)
        while thin_failures(ledger, thinning=thinner):
            pass
        return [at - START for (at,) in query(tmp_path, "SELECT at FROM failures ORDER BY at")]

    with contextlib.closing(Ledger(tmp_path)) as ledger:
        fail(range(0, 5001, 50))
        fail([70, 80, 90], reason="http_500")
        assert len(thin(10**6)) == 104
        assert thin(3800) == [0, 70, 90, 3600, 5000]
        fail([*range(5050, 6001, 50), *range(6200, 6501, 50)])
        assert thin(5200) == [0, 70, 90, 3600, 6000, 6200, 6500]
        assert thin(1500) == [6200, 6500]
    assert stored_counts(tmp_path) == {Outcome.UNREACHABLE: 131}


@pytest.mark.slow
@pytest.mark.parametrize("table", ["header", "identity", "senders", "series", "feed", "sqlite_sequence"])
async def test_a_damaged_ledger_on_a_full_disk_serves_the_feed_and_is_repaired_later(
    original, tmp_path, monkeypatch, table
):
    folder = shutil.copytree(original, tmp_path / "copy")
    ledger = Ledger(folder)
    ledger.apply([success(41, at=START + 12_001)], at=START + 12_001, relaxed=True)
    kill(ledger)
    zero(folder, 1 if table == "header" else root_of(folder, table))
    usual = rebuild.SPARE_BYTES
    monkeypatch.setattr(rebuild, "SPARE_BYTES", 2**60)
    with contextlib.closing(Ledger(folder)) as ledger:
        writer, reader = LedgerWriter(ledger), LedgerReader(folder, feed_tail=ledger.feed_tail)
        keeper = upkeep.FileUpkeep(ledger, writer, time.time)
        await keeper.run_round(0)
        assert ["free space" in each.detail for each in INTERNAL_PROBLEMS.reports() if not each.is_over] == [True]
        await writer.submit(make_batch(42, at=START + 12_002), relaxed=True)
        assert len((await reader.feed.read(41, 10))[1]) == 1
        monkeypatch.setattr(rebuild, "SPARE_BYTES", usual)
        await keeper.run_round(upkeep.REPAIR_RETRY_SECONDS)
        assert writer.status.healthy
        reader.close()
        await writer.close()
    assert stored_counts(folder) - stored_counts(original) == {Outcome.SUCCESS: 3, Outcome.UNREACHABLE: 1}
    assert query(folder, "SELECT * FROM identity") == query(original, "SELECT * FROM identity")
    assert verify([(folder, None)]).findings == []
