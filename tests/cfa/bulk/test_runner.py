"""The lane of tables: whatever moment it dies at, nobody is paged twice, no page is lost, no count forgotten or counted twice."""

import asyncio
import contextlib
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cfa.api.tables import TablesApi
from cfa.bulk import runner as lanes
from cfa.bulk.runner import CounterPipeline
from cfa.bulk.source import Entry
from cfa.delivery.commit import Committer
from cfa.delivery.planning import Planner
from cfa.delivery.routes import Routes
from cfa.detectors.counters.counter_set import CounterSet
from cfa.detectors.counters.views import table_view
from cfa.feeds.port import FeedGap
from cfa.state.database import StateStore
from cfa.statistics.objective import Objective
from fivenines_core.wire.column_batch import Frame, Increments
from tests.cfa.detectors.counters.feeding import BEGIN, Feeding

TABLES = 60
ROUTES = Routes.everywhere(("log", "webhook"))


class Died(BaseException):
    """Stands for kill -9: nobody catches it."""


class Collector:
    """Keeps all entries; a reader gets a few at a time, then nothing for ever."""

    def __init__(self, entries: list[Entry], feeding: Feeding) -> None:
        self.entries, self.feeding = entries, feeding
        self.ended = asyncio.Event()
        self.oldest = 1

    async def read(self, after: int, wait_seconds: float) -> list[Entry]:
        """As the HTTP source."""
        if after < self.oldest - 1:
            raise FeedGap(self.oldest)
        found = [entry for entry in self.entries if entry[0].cursor > after][:3]
        if not found:
            self.ended.set()
            await asyncio.Event().wait()
        return found

    async def series(self, first: int) -> Frame | None:
        """Ten names at a time."""
        return self.feeding.names(first, 10)


@pytest.fixture(autouse=True)
def at_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint at every tick; only a power cut needs fsync."""
    monkeypatch.setattr(lanes, "CHECKPOINT_SECONDS", 0.0)
    monkeypatch.setattr(lanes, "MAX_CHECKPOINT_TIME_FRACTION", 1e9)
    monkeypatch.setattr("os.fsync", lambda _: None)


def committer_of(store: StateStore) -> Committer:
    """A new process's committer, which notifies the log and a webhook."""
    return Committer(store, Planner(ROUTES, "local"), clock=lambda: BEGIN + 80.0)


def story(*vantages: str, ahead: int = 0) -> tuple[list[Entry], Feeding]:
    """A table fails for a minute, all of it recovers; two entries a tick. Customers count it, or those named.

    ``ahead``: for so many entries all clocks are an hour ahead.
    """
    feeding, dice, entries = Feeding(), np.random.default_rng(2), []
    for vantage in vantages or ("customer",):
        feeding.register([f"orders-{n}" for n in range(TABLES)], vantage)
    numbers = np.arange(2 * TABLES * max(1, len(vantages)), dtype=np.uint32)
    for n in range(34):
        at = BEGIN + 5 * n + 1.0 + 3600 * (n < ahead)
        fails = np.where((numbers // 2 % TABLES == 7) & (6 <= n < 18), 1.0, 0.0)
        bad = dice.binomial(40, fails).astype(np.uint32)
        entries.append(
            feeding.dense_entry(at, [Increments("success", numbers, 40 - bad), Increments("timeout", numbers, bad)])
        )
    return entries, feeding


async def live(
    folder: Path, collector: Collector, break_it: Callable[[CounterPipeline], None] = lambda _: None
) -> CounterPipeline:
    """One life of the lane, to the end of the feed or to its death."""
    with StateStore(folder / "cfa.sqlite") as store:
        judged = ("local", Objective(0.9999, {}), 1.0, None)
        lane = await CounterPipeline.open(folder / "tables", store, collector, judged, committer_of(store))
        break_it(lane)
        collector.ended.clear()
        running, ended = asyncio.ensure_future(lane.run()), asyncio.ensure_future(collector.ended.wait())
        await asyncio.wait({running, ended}, return_when=asyncio.FIRST_COMPLETED)
        ended.cancel()
        running.cancel()
        with contextlib.suppress(asyncio.CancelledError, Died):
            await running
        return lane


def dying(left: int) -> Callable[[CounterPipeline], None]:
    """Breaks a lane: it dies so many steps later, before or after a commit, a checkpoint or a tick."""

    def dies(work: Callable[..., Any]) -> Callable[..., Any]:
        def counted(*args: Any, **more: Any) -> Any:
            step()
            found = work(*args, **more)
            step()
            return found

        return counted

    def step() -> None:
        nonlocal left
        left -= 1
        if left == 0:
            raise Died

    def break_it(lane: CounterPipeline) -> None:
        lane._checkpoints.write = dies(lane._checkpoints.write)  # type: ignore[method-assign]
        lane._store.apply = dies(lane._store.apply)  # type: ignore[method-assign]
        lane.counter_set.tick = dies(lane.counter_set.tick)  # type: ignore[method-assign]

    return break_it


def outcome(folder: Path, lane: CounterPipeline) -> dict[str, Any]:
    """What people were told, what is in the store, and what the tables show."""
    with StateStore(folder / "cfa.sqlite") as store:
        told = [(p["incident"], p["event"], p["n"], p["destination"]) for p in store.pages(0.0)]
        incidents = [one.to_json() for one in store.incidents()]
    views = [table_view(lane.counter_set, subject) for subject in range(TABLES)]
    return {"told": sorted(told), "incidents": incidents, "views": views, "cursor": lane.counter_set.cursor}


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
    shutil.unpack_archive(Path(__file__).parents[2] / "scripts/snapshots/counters.2.zip", tmp_path)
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
    TablesApi(lambda: lane.counter_set, lane.lock).add_routes(app.router)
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
