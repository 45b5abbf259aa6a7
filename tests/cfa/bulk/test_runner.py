"""A crash of the bulk runner at any point neither loses nor duplicates a page or a count."""

import asyncio
import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from cfa.bulk import runner as lanes
from cfa.bulk.runner import CounterPipeline
from cfa.detectors.counters.counter_set import CounterSet
from cfa.detectors.counters.routes import TablesApi
from cfa.detectors.counters.views import table_view
from cfa.state.database import StateStore
from cfa.statistics.objective import Objective
from tests.cfa.bulk.runner_support import TABLES, Collector, committer_of, dying, live, outcome, story
from tests.cfa.detectors.counters.feeding import BEGIN


@pytest.fixture(autouse=True)
def at_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint at every tick; only a power cut needs fsync."""
    monkeypatch.setattr(lanes, "CHECKPOINT_SECONDS", 0.0)
    monkeypatch.setattr(lanes, "MAX_CHECKPOINT_TIME_FRACTION", 1e9)
    monkeypatch.setattr("os.fsync", lambda _: None)


async def test_one_page_one_resolve(tmp_path: Path) -> None:
    """Undisturbed: the table is paged once, and its end is told once, to every destination."""
    entries, feeding = story()
    found = outcome(tmp_path, await live(tmp_path, Collector(entries, feeding)))
    assert [(event, n, place) for _, event, n, place in found["told"]] == [
        ("resolve", 1, "log"),
        ("resolve", 1, "webhook"),
        ("trigger", 1, "log"),
        ("trigger", 1, "webhook"),
    ]
    assert [(one["scope"], one["state"]) for one in found["incidents"]] == [({"table": "orders-7"}, "closed")]


async def test_a_page_in_a_checkpoint_of_version_2_is_not_sent_again(tmp_path: Path) -> None:
    """Release 7a433890 wrote the checkpoint and the database after 15 entries of the story, with the page open."""
    shutil.unpack_archive(Path(__file__).parents[2] / "recordings/engine_snapshots/counters.2.zip", tmp_path)
    entries, feeding = story()
    found = outcome(tmp_path, await live(tmp_path, Collector(entries[14:], feeding)))
    assert [(event, n) for _, event, n, place in found["told"] if place == "webhook"] == [
        ("resolve", 1),
        ("trigger", 1),
    ]
    (tmp_path / "new").mkdir()
    new = outcome(tmp_path / "new", await live(tmp_path / "new", Collector(entries, feeding)))
    assert (found["told"], found["views"]) == (new["told"], new["views"])


@pytest.mark.parametrize("ahead", [5, 14])
async def test_a_clock_that_is_set_back_hides_no_failure(tmp_path: Path, ahead: int) -> None:
    """Before the failure or in the midst of it: one page, one resolve, and every count is in the windows once."""
    entries, feeding = story(ahead=ahead)
    lane = await live(tmp_path, Collector(entries, feeding))
    found = outcome(tmp_path, lane)
    assert [event for _, event, _, place in found["told"] if place == "log"] == ["resolve", "trigger"]
    (incident,) = found["incidents"]
    assert BEGIN + 45 < incident["opened_at"] < incident["closed_at"] <= BEGIN + 170
    ticked = sum(told.received_at < (lane.counter_set.at or 0) for told, _ in entries[ahead:]) + ahead
    for side in table_view(lane.counter_set, 0)["sides"].values():  # type: ignore[attr-defined]
        assert side["30d"]["good"] + side["30d"]["bad"] == 40 * ticked


@pytest.mark.slow
async def test_death_between_any_two_steps_changes_nothing(tmp_path: Path) -> None:
    """It dies before or after each commit, each checkpoint and each entry, one death a life: in the end all is as without any."""
    entries, feeding = story()
    (tmp_path / "calm").mkdir()
    undisturbed = outcome(tmp_path / "calm", await live(tmp_path / "calm", Collector(entries, feeding)))
    folder, deaths = tmp_path / "killed", 0
    folder.mkdir()
    collector = Collector(entries, feeding)
    while True:
        lane = await live(folder, collector, dying(2 + deaths % 5))
        if collector.ended.is_set():
            break
        deaths += 1
        assert deaths < 200
    assert deaths > 5
    assert outcome(folder, lane) == undisturbed


@pytest.mark.slow
async def test_a_lane_that_raises_goes_on_in_the_same_process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Begun again, it takes up its last checkpoint, and in the end all is as if nothing had happened."""
    entries, feeding = story()
    (tmp_path / "calm").mkdir()
    undisturbed = outcome(tmp_path / "calm", await live(tmp_path / "calm", Collector(entries, feeding)))
    tick, ticks = CounterSet.tick, 0

    def sometimes_raises(fleet: CounterSet, at: float) -> Any:
        nonlocal ticks
        found, ticks = tick(fleet, at), ticks + 1
        if ticks % 6 == 0:
            raise ValueError(ticks)
        return found

    monkeypatch.setattr(CounterSet, "tick", sometimes_raises)
    collector, failures = Collector(entries, feeding), 0
    with StateStore(tmp_path / "cfa.sqlite") as store:
        judged = ("local", Objective(0.9999, {}), 1.0, None)
        lane = await CounterPipeline.open(tmp_path / "tables", store, collector, judged, committer_of(store))
        while not collector.ended.is_set():
            running, ended = (
                asyncio.ensure_future(lane.run_from_checkpoint()),
                asyncio.ensure_future(collector.ended.wait()),
            )
            await asyncio.wait({running, ended}, return_when=asyncio.FIRST_COMPLETED)
            ended.cancel()
            running.cancel()
            failures += isinstance((await asyncio.gather(running, return_exceptions=True))[0], ValueError)
    assert failures > 2
    assert outcome(tmp_path, lane) == undisturbed


async def test_what_the_collector_no_longer_keeps_is_a_gap_and_not_the_end(tmp_path: Path) -> None:
    """A reader that comes too late goes on with what there is, and says so."""
    entries, feeding = story()
    collector = Collector(entries, feeding)
    collector.oldest = 9
    lane = await live(tmp_path, collector)
    assert lane.counter_set.cursor == len(entries)
    assert lane.metrics.gaps == 1
    good = sum(side["30d"]["good"] + side["30d"]["bad"] for side in table_view(lane.counter_set, 0)["sides"].values())  # type: ignore[attr-defined]
    assert good <= 2 * 40 * (len(entries) - 8)


async def test_a_checkpoint_that_cannot_be_used_is_moved_aside(tmp_path: Path) -> None:
    """Damage costs the windows, never the judging of what comes next; the files are kept for whoever wants to know."""
    entries, feeding = story()
    await live(tmp_path, Collector(entries, feeding))
    (tmp_path / "tables" / "manifest.bin").write_bytes(b"nonsense")
    lane = await live(tmp_path, Collector(entries, feeding))
    assert lane.counter_set.cursor == len(entries)
    assert any(name.startswith("tables.unusable-") for name in os.listdir(tmp_path))  # noqa: PTH208 -- not in a coroutine


async def test_questions(tmp_path: Path) -> None:
    """The most burned tables first, a table by its name, and refusals that say what would be right."""
    from aiohttp import web
    from aiohttp.test_utils import TestClient, TestServer

    entries, feeding = story()
    lane = await live(tmp_path, Collector(entries, feeding))
    app = web.Application()
    api = TablesApi(lambda: lane.counter_set, lane.lock)
    app.add_routes([web.get("/v1/tables", api.tables), web.get("/v1/tables/{name}", api.table)])
    async with TestClient(TestServer(app)) as client:
        told = await (await client.get("/v1/tables?order=burned&limit=3")).json()
        assert [one["table"] for one in told["tables"]] == ["orders-7", "orders-0", "orders-1"]
        assert told["tables_total"] == TABLES
        write = told["tables"][0]["sides"]["write"]["1h"]
        assert write["bad"] == 480
        assert write["verdict"] == "breach"
        assert write["burn_rate"] == pytest.approx(write["bad"] / (write["good"] + write["bad"]) / 1e-4)
        assert told["services"][0]["sides"]["read"]["30d"]["bad"] == 480
        one = await (await client.get("/v1/tables/orders-8")).json()
        assert one["views"][0]["sides"]["read"]["5m"]["availability"] == 1.0
        assert (await client.get("/v1/tables/nobody")).status == 404
        assert (await client.get("/v1/tables?order=size")).status == 400
        assert (await client.get("/v1/tables?limit=0")).status == 400
