"""A long-running engine's writes and retention, and rebuilding its state from the ledger."""

import asyncio
import time
from dataclasses import replace
from functools import partial

import pytest
from aiohttp import web

from cfa import process
from cfa.config import CfaConfig
from cfa.config.policy import SNAPSHOT_REST_SECONDS
from cfa.delivery.destinations import log
from cfa.engine.engine import Engine
from cfa.incidents.lifecycle import append_event
from cfa.incidents.timeline import MAX_ENTRIES
from cfa.standby.lease import Lease
from cfa.state.database import EngineDatabase
from cfa.statistics.windows import WINDOWS
from collector.api.lease import Leases
from collector.api.leases import LeaseApi
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import IntervalRow, encode
from fivenines_core.wire.series import FeedEntry
from fivenines_core.wire.totals import sum_rows
from tests.cfa.detectors.checks.story import Probe, Story
from tests.cfa.engine.scripted_runs import Killed, ListFeed, run_once, stored_messages
from tests.cfa.shell_world import FakeCollector, ScriptedEvaluator, entry, eventually, incident, running, serving


async def test_an_idle_engine_commits_only_occasional_snapshots(tmp_path, monkeypatch):
    now, commits = [0.0], []

    class OnePerSecond(ListFeed):
        async def read(self, after, **options):
            now[0] = float(after + 1)
            return await super().read(after, **options)

    with EngineDatabase(tmp_path / "s") as database:
        apply = database.apply
        monkeypatch.setattr(database, "apply", lambda commit, at: commits.append(commit) or apply(commit, at))
        feed = OnePerSecond([entry(n, *(("trigger", "one") if n == 200 else ())) for n in range(1, 301)], batch=1)
        engine = await Engine.open(CfaConfig(), database, feed, ScriptedEvaluator, ("log",), monotonic=lambda: now[0])
        with pytest.raises(Killed):
            await engine.run()
    assert [commit.cursor for commit in commits] == [5, 5 + SNAPSHOT_REST_SECONDS, 200, 300]
    assert all(commit.snapshot for commit in commits)


@pytest.mark.slow
async def test_lost_statistics_are_rebuilt_and_equal_the_ledger(tmp_path, monkeypatch):
    monkeypatch.setattr("cfa.engine.saving.SNAPSHOT_SECONDS", 0.0)
    story, hour = Story({"shop": {}, "rare": {}}), int(time.time()) // 3600 * 3600
    shop, rare = (story._reading(Probe(0, name, name, "az1"), False) for name in ("shop", "rare"))
    counts = {Outcome.SUCCESS: 30, Outcome.TIMEOUT: 2}
    starts = range(hour - 29 * 86_400, hour - 3 * 3600, 7 * 3600 + 300)
    rows = [
        IntervalRow(series=each.series, start=at, version=1, counts=counts) for at in starts for each in (shop, rare)
    ]
    rows += [
        IntervalRow(series=shop.series, start=starts[0], version=1, counts=counts, **{flag: True})
        for flag in ("excluded", "untrusted")
    ]
    rows += [
        IntervalRow(series=shop.series, start=at, version=1, counts=shop.counts)
        for at in (hour - 7200, hour - 40 * 86_400)
    ]
    source = {"host": shop.series.host, "zone": "az1", "source": Source.CANARY}
    collector = FakeCollector(oldest=900)
    for cursor, at in ((900, hour - 7200), (901, int(time.time()))):
        collector.append(FeedEntry(cursor=cursor, received_at=float(at), readings=(replace(shop, at=at),), **source))

    async def ledger(request):
        own = [row for row in rows if float(request.query["start"]) <= row.start < float(request.query["end"])]
        return web.Response(body=sum_rows("checks", own).encode() if "kind" in request.query else encode(own))

    app = web.Application()
    app.add_routes(
        [web.get("/v1/feed", collector.feed), web.get("/v1/totals", ledger), web.get("/v1/intervals", ledger)]
    )
    async with serving(app) as url:
        config = story.config.cfa.model_copy(update={"collector": url, "data_dir": tmp_path})
        with EngineDatabase(tmp_path / "s") as database:
            async with process.build(config, database, process.Ports()) as built, running(built.run()):
                await eventually(lambda: built.engine.progress.cursor == 901, 120)
                await eventually(partial(database.run, lambda: not database.has_missed_entries()), 120)
            restored = await Engine.open(config, database, ListFeed([]), type(story.evaluator), ("log",))
    statistics, n = restored.evaluator.statistics, len(starts)
    month = statistics.windows.counts_over(WINDOWS[-1][1]).sum(axis=1)
    assert month[statistics.cube.node_index(("service", ("shop",)))].tolist() == [30 * n + 2, 2 * n, 32]
    assert month[statistics.cube.node_index(("service", ("rare",)))].tolist() == [30 * n, 2 * n, 0]


async def test_of_two_engines_with_one_name_one_gets_the_lease_and_the_other_says_why():
    app, now = web.Application(), [1.0]
    LeaseApi(Leases(float("-inf"))).add_routes(app.router)
    async with serving(app) as url:
        first, second = (Lease([url], "pair", "a", seconds=15, monotonic=lambda: now[0]) for _ in range(2))
        assert (await first.acquire(), await second.acquire()) == (True, False)
        assert (second.other_holder, second.is_name_taken) == ("a", False), "it may be its own earlier run"
        now[0] += 30
        assert (await second.acquire(), second.is_name_taken) == (False, True)
        await asyncio.gather(first.close(), second.close())


def test_the_log_of_pages_rotates(tmp_path, monkeypatch):
    monkeypatch.setattr(log, "MAX_BYTES", 100)
    path = tmp_path / "pages.log"
    for n in range(100):
        assert [log._append_once(path, f" · {n}", f"PAGE · {n}") for _ in range(2)] == [True, False]
    assert sorted(file.name for file in tmp_path.iterdir()) == ["pages.log", "pages.log.1"]
    assert all(file.stat().st_size < 120 and file.stat().st_mode & 0o077 == 0 for file in tmp_path.iterdir())


def test_a_long_timeline_keeps_its_start_its_end_and_what_operators_wrote():
    current = incident()
    for at in range(2 * MAX_ENTRIES):
        current = append_event(
            current, "noted" if at == 50 else "updated", at, "x", by="ada" if at == 50 else None
        ).incident
    assert len(current.timeline) == MAX_ENTRIES
    assert {0, 50, 2 * MAX_ENTRIES - 1} <= {each.at for each in current.timeline}


async def test_after_a_repair_an_open_page_is_stored_again_and_not_repeated(tmp_path):
    path, entries = tmp_path / "cfa.sqlite", [entry(1, "trigger", "one"), entry(2)]
    with EngineDatabase(path) as database:
        await run_once(database, ListFeed(entries[:1]))
        (page,) = database._db.execute("SELECT rootpage FROM sqlite_master WHERE name = 'incidents'").fetchone()
    with path.open("r+b") as file:
        file.seek((page - 1) * 4096)
        file.write(bytes(4096))
    with EngineDatabase(path) as database:
        assert database.open_incidents() == []
        await run_once(database, ListFeed(entries))
        assert ([each.id for each in database.open_incidents()], stored_messages(database)) == (
            ["i-one"],
            [("i-one", "trigger", 1)],
        )
