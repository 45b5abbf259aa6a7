"""A crash of the bulk runner at any point neither loses nor duplicates a page or a count."""

import asyncio
import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from cfa.dynamodb.bulk import runner
from cfa.dynamodb.bulk.runner import CounterPipeline
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.routes import TablesApi
from cfa.dynamodb.tables.views import table_view
from cfa.state.database import EngineDatabase
from cfa.statistics.objective import Objective
from tests.cfa.dynamodb.bulk.runner_support import (
    TABLES,
    Collector,
    committer_of,
    crash_after,
    outcome,
    run_pipeline,
    story,
)
from tests.cfa.dynamodb.tables.feeding import BEGIN


@pytest.fixture(autouse=True)
def at_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint at every tick; only a power cut needs fsync."""
    monkeypatch.setattr(runner, "CHECKPOINT_SECONDS", 0.0)
    monkeypatch.setattr(runner, "MAX_CHECKPOINT_TIME_FRACTION", 1e9)
    monkeypatch.setattr("os.fsync", lambda _: None)


@pytest.mark.slow
async def test_each_destination_gets_one_page_and_one_resolve(tmp_path: Path) -> None:
    entries, feeding = story()
    found = outcome(tmp_path, await run_pipeline(tmp_path, Collector(entries, feeding)))
    assert [(event, n, place) for _, event, n, place in found["told"]] == [
        ("resolve", 1, "log"),
        ("resolve", 1, "webhook"),
        ("trigger", 1, "log"),
        ("trigger", 1, "webhook"),
    ]
    assert [(one["scope"], one["state"]) for one in found["incidents"]] == [({"table": "orders-7"}, "closed")]


@pytest.mark.slow
@pytest.mark.parametrize("version", [2, 3])
async def test_a_page_in_an_older_checkpoint_is_not_sent_again(tmp_path: Path, version: int) -> None:
    """Releases 7a433890 and a50135cf wrote a checkpoint and a database after 15 entries, with the page open."""
    shutil.unpack_archive(Path(__file__).parents[3] / f"recordings/engine_snapshots/counters.{version}.zip", tmp_path)
    entries, feeding = story()
    found = outcome(tmp_path, await run_pipeline(tmp_path, Collector(entries[14:], feeding)))
    assert [(event, n) for _, event, n, place in found["told"] if place == "webhook"] == [
        ("resolve", 1),
        ("trigger", 1),
    ]
    (tmp_path / "new").mkdir()
    new = outcome(tmp_path / "new", await run_pipeline(tmp_path / "new", Collector(entries, feeding)))
    assert (found["told"], found["views"]) == (new["told"], new["views"])


@pytest.mark.slow
@pytest.mark.parametrize("ahead", [5, 14])
async def test_a_clock_that_is_set_back_hides_no_failure(tmp_path: Path, ahead: int) -> None:
    """Whether it is set back before or during the failure, there is one page, one resolve and exact counts."""
    entries, feeding = story(ahead=ahead)
    pipeline = await run_pipeline(tmp_path, Collector(entries, feeding))
    found = outcome(tmp_path, pipeline)
    assert [event for _, event, _, place in found["told"] if place == "log"] == ["resolve", "trigger"]
    (incident,) = found["incidents"]
    assert BEGIN + 45 < incident["opened_at"] < incident["closed_at"] <= BEGIN + 170
    ticked = sum(item.received_at < (pipeline.counter_set.at or 0) for item, _ in entries[ahead:]) + ahead
    for side in table_view(pipeline.counter_set, 0)["sides"].values():  # type: ignore[attr-defined]
        assert side["30d"]["good"] + side["30d"]["bad"] == 40 * ticked


@pytest.mark.slow
async def test_a_crash_between_any_two_steps_changes_nothing(tmp_path: Path) -> None:
    """Each run crashes once, before or after a commit, a checkpoint or an entry."""
    entries, feeding = story()
    (tmp_path / "calm").mkdir()
    baseline = outcome(tmp_path / "calm", await run_pipeline(tmp_path / "calm", Collector(entries, feeding)))
    folder, crashes = tmp_path / "killed", 0
    folder.mkdir()
    collector = Collector(entries, feeding)
    while True:
        pipeline = await run_pipeline(folder, collector, crash_after(2 + crashes % 5))
        if collector.ended.is_set():
            break
        crashes += 1
        assert crashes < 200
    assert crashes > 5
    assert outcome(folder, pipeline) == baseline


@pytest.mark.slow
async def test_a_runner_that_raises_resumes_from_its_checkpoint_in_the_same_process(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    entries, feeding = story()
    (tmp_path / "calm").mkdir()
    baseline = outcome(tmp_path / "calm", await run_pipeline(tmp_path / "calm", Collector(entries, feeding)))
    tick, ticks = CounterSet.tick, 0

    def sometimes_raises(fleet: CounterSet, at: float) -> Any:
        nonlocal ticks
        found, ticks = tick(fleet, at), ticks + 1
        if ticks % 6 == 0:
            raise ValueError(ticks)
        return found

    monkeypatch.setattr(CounterSet, "tick", sometimes_raises)
    collector, failures = Collector(entries, feeding), 0
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        settings = ("local", Objective(0.9999, {}), 1.0, None)
        pipeline = await CounterPipeline.open(
            tmp_path / "tables", database, collector, settings, committer_of(database)
        )
        while not collector.ended.is_set():
            running, ended = (
                asyncio.ensure_future(pipeline.run_from_checkpoint()),
                asyncio.ensure_future(collector.ended.wait()),
            )
            await asyncio.wait({running, ended}, return_when=asyncio.FIRST_COMPLETED)
            ended.cancel()
            running.cancel()
            failures += isinstance((await asyncio.gather(running, return_exceptions=True))[0], ValueError)
    assert failures > 2
    assert outcome(tmp_path, pipeline) == baseline


async def test_entries_that_the_collector_has_dropped_are_reported_as_a_gap_and_skipped(tmp_path: Path) -> None:
    entries, feeding = story()
    collector = Collector(entries, feeding)
    collector.oldest = 9
    pipeline = await run_pipeline(tmp_path, collector)
    assert pipeline.counter_set.cursor == len(entries)
    assert pipeline.metrics.gaps == 1
    good = sum(
        side["30d"]["good"] + side["30d"]["bad"] for side in table_view(pipeline.counter_set, 0)["sides"].values()
    )  # type: ignore[attr-defined]
    assert good <= 2 * 40 * (len(entries) - 8)


@pytest.mark.slow
async def test_an_unusable_checkpoint_is_moved_aside(tmp_path: Path) -> None:
    """The windows are lost, but evaluation continues. The files are kept for diagnosis."""
    entries, feeding = story()
    await run_pipeline(tmp_path, Collector(entries, feeding))
    (tmp_path / "tables" / "manifest.bin").write_bytes(b"nonsense")
    pipeline = await run_pipeline(tmp_path, Collector(entries, feeding))
    assert pipeline.counter_set.cursor == len(entries)
    assert any(name.startswith("tables.unusable-") for name in os.listdir(tmp_path))  # noqa: PTH208 -- not in a coroutine


@pytest.mark.slow
async def test_queries_list_tables_by_burn_rate_find_one_by_name_and_explain_errors(tmp_path: Path) -> None:
    from aiohttp import web
    from aiohttp.test_utils import TestClient, TestServer

    entries, feeding = story()
    pipeline = await run_pipeline(tmp_path, Collector(entries, feeding))
    app = web.Application()
    api = TablesApi(lambda: pipeline.counter_set, pipeline.lock)
    app.add_routes([web.get("/v1/tables", api.tables), web.get("/v1/tables/{name}", api.table)])
    async with TestClient(TestServer(app)) as client:
        item = await (await client.get("/v1/tables?order=burned&limit=3")).json()
        assert [one["table"] for one in item["tables"]] == ["orders-7", "orders-0", "orders-1"]
        assert item["tables_total"] == TABLES
        write = item["tables"][0]["sides"]["write"]["1h"]
        assert write["bad"] == 480
        assert write["verdict"] == "breach"
        assert write["burn_rate"] == pytest.approx(write["bad"] / (write["good"] + write["bad"]) / 1e-4)
        assert item["services"][0]["sides"]["read"]["30d"]["bad"] == 480
        one = await (await client.get("/v1/tables/orders-8")).json()
        assert one["views"][0]["sides"]["read"]["5m"]["availability"] == 1.0
        assert (await client.get("/v1/tables/nobody")).status == 404
        assert (await client.get("/v1/tables?order=size")).status == 400
        assert (await client.get("/v1/tables?limit=0")).status == 400
