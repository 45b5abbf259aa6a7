"""Data frames and `fivenines trends` against the real report, on a real ledger that is partly in Parquet."""

import asyncio
import contextlib
import hashlib
import json
import random
import shutil
import sqlite3
from functools import partial
from pathlib import Path

import msgspec
import pandas as pd
import pytest
from rich.cells import cell_len
from typer.testing import CliRunner

from cfa import process as engine
from cfa.engine import snapshots
from cfa.reports.generating.fetching import fetch_report
from cfa.reports.model.period import Period
from cfa.state.database import Commit, EngineDatabase, Snapshot
from collector import process as collector
from collector.config import CollectorConfig
from collector.ledger.exclusion import Exclusion
from collector.ledger.ledger import Ledger
from fivenines import analysis
from fivenines.cli import app
from fivenines.config import load
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Unobserved
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.reports.components import started
from tests.cfa.world import START
from tests.collector.ledger.sealing_world import World
from tests.collector.samples import make_batch, make_health, make_series
from tests.ports import free_port

ZONE, DAY, HOST = "Asia/Kolkata", 86_400, "127.0.0.1"
WEEK = Period.week_of(START, ZONE)
MIDNIGHT = WEEK.start + DAY - WEEK.start % DAY
NOW = WEEK.end + 3 * DAY
SERVICES = {
    "shop": {"page_after": "3s", "title": "店 [red] Shop with a very long title"},
    "db": {"page_after": "3s"},
    "idle": {},
}
CHECKS = [
    make_series(host, operation=OperationClass.CHECK, resource=table, check=check, partition=None, level=level)
    for host in ("az1-canary-1", "az2-canary-1")
    for table, check in (("shop", "shop/home"), ("shop", "shop/cart"), ("db", "db"))
    for level in (Level.ATTEMPT, Level.CONFIRM)
]
OTHERS = [
    make_series(resource="orders"),
    make_series(resource="shop/checkout", source=Source.SERVER, check=None, address="r1"),
    make_series(resource="shop/checkout", source=Source.SERVER, check=None, node="n1"),
    make_series(resource="shop/checkout", source=Source.CUSTOMER, level=Level.CALL),
]


async def fill_ledger(folder: Path) -> None:
    """One whole day as a daily roll-up, some hours in Parquet only, some in both places, and open intervals."""
    rng, world = random.Random(7), World(folder)

    def readings(*times: int) -> list[Reading]:
        return [
            Reading(
                series=series,
                at=at,
                counts={one: rng.randint(0, 3) for one in Outcome} | {Outcome.SUCCESS: rng.randint(500, 900)},
            )
            for at in times
            for series in (*CHECKS, *OTHERS)
        ]

    await world.ingest(readings(MIDNIGHT - 300, MIDNIGHT + 900, MIDNIGHT + 9000, MIDNIGHT + DAY - 1))
    missed = Unobserved(
        check="db",
        connection=Connection.FRESH,
        operation=OperationClass.CHECK,
        at=MIDNIGHT + 5000,
        count=9,
        reason="late",
    )
    untrusted = {
        "readings": tuple(readings(MIDNIGHT + 600)),
        "health": make_health(at=MIDNIGHT + 600, untrusted=True),
        "unobserved": (missed,),
    }
    await world.writer.submit(make_batch(1, at=MIDNIGHT + 600, boot="other", **untrusted))
    await world.seal(MIDNIGHT + DAY + 3600)
    await world.keep(MIDNIGHT + DAY + 7200)
    exclusion = Exclusion(
        start=MIDNIGHT + 9000,
        end=MIDNIGHT + 9300,
        where=(("zone", "az2"),),
        reason="works",
        who="ada",
        made_at=MIDNIGHT + DAY,
    )
    await world.writer.work(partial(Ledger.exclude, statement=exclusion))
    await world.seal(MIDNIGHT + DAY + 7200)
    await world.keep(NOW)
    await world.ingest(readings(WEEK.start - 1, WEEK.start, WEEK.end - 1, WEEK.end))
    assert world.history.storage.list("daily")
    await world.close()
    with contextlib.closing(sqlite3.connect(folder / "ledger.db")) as database, database:
        database.execute("DELETE FROM feed")  # a running engine would add these results to its record


def fill_incidents(path: Path) -> None:
    story = Story(SERVICES)
    for seconds, services in ((5, ()), (18, ("db", "shop")), (17, ("db",)), (40, ()), (2, ("idle",)), (30, ())):
        story.run(seconds, down(*services))
    with EngineDatabase(path) as database:
        database.apply(Commit(incidents=tuple((START, one) for one in story.evaluator.incidents())), START)
        snapshot = Snapshot(cursor=0, received_at=START, judgement=snapshots.dump(story.evaluator), answered=b"[]")
        database.apply(Commit(snapshot=snapshot, outages=story.evaluator.recorder.take_unsaved()), START)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the configuration and the state of a stopped installation."""
    folder = tmp_path_factory.mktemp("site")
    asyncio.run(fill_ledger(folder / "state" / "collector"))
    fill_incidents(folder / "state" / "cfa" / "cfa.sqlite")
    port, services = free_port(HOST), {name: {"url": f"http://{name}.example/"} | own for name, own in SERVICES.items()}
    settings = {
        "state_dir": str(folder / "state"),
        "time_zone": ZONE,
        "services": services,
        "report": {},
        "collector": {"port": port, "history": {"enabled": True}},
    }
    settings["cfa"] = {"port": free_port(HOST), "collector": f"http://{HOST}:{port}"}
    (folder / "fivenines.yaml").write_text(json.dumps(settings))
    return folder


@contextlib.asynccontextmanager
async def running(site: Path, state: Path):
    """A collector and an alarm engine on a copy of the state; their URLs."""
    shutil.copytree(site / "state", state)
    config = load(site / "fivenines.yaml")
    own = CollectorConfig(port=config.collector.port, data_dir=state / "collector", seal_after_seconds=600)
    async with (
        started(collector.run, own, collector.Ports(clock=lambda: WEEK.start)) as collector_url,
        started(
            engine.run, config.cfa.model_copy(update={"data_dir": state / "cfa"}), engine.Ports(clock=lambda: NOW)
        ) as engine_url,
    ):
        yield collector_url, engine_url


@pytest.fixture(scope="module")
def live(site: Path, tmp_path_factory: pytest.TempPathFactory):
    """The report, and the frames over HTTP and from the files in use. They are asked for inside a loop, as in a notebook."""
    state, config = tmp_path_factory.mktemp("live") / "state", site / "fivenines.yaml"

    async def ask():
        async with running(site, state) as (collector_url, engine_url):
            remote = analysis.from_collector(collector_url, engine=engine_url, config=config)
            return (
                await fetch_report(engine_url, WEEK.name),
                await asyncio.to_thread(frames, remote),
                frames(analysis.from_files(state, config=config)),
            )

    return asyncio.run(ask())


def frames(data: analysis.Dataset) -> dict[str, pd.DataFrame]:
    by = {name: data.availability(WEEK.name, by=name) for name in ("service", "table", "check", "location")}
    return by | {
        "days": data.availability(WEEK.name, every="day"),
        "intervals": data.intervals(WEEK.name, by=[]),
        "incidents": data.incidents(WEEK.name),
        "uptime": data.uptime(WEEK.name),
        "uptime by day": data.uptime(WEEK.name, every="day"),
        "downtime": data.downtime(WEEK.name),
    }


def counts(frame: pd.DataFrame, name: str) -> dict:
    return {
        (getattr(one, name), one.source): (one.requests, one.bad)
        for one in frame.itertuples()
        if pd.notna(getattr(one, name))
    }


@pytest.mark.slow
def test_the_frames_have_the_totals_of_the_report(live) -> None:
    report, found, _ = live
    assert report.provenance.recused_rows
    assert report.provenance.excluded_attempts
    assert any(line.unobserved for line in report.coverage)
    totals = {
        kind: {(one.scope, one.source): (one.n, one.bad) for one in report.totals if one.scope_kind == kind}
        for kind in ("service", "part", "table")
    }
    assert counts(found["service"], "service") == totals["service"] | {
        ("store", "canary"): totals["table"]["orders", "canary"]
    }
    assert counts(found["table"], "table").items() >= (totals["part"] | totals["table"]).items()
    assert len(totals["service"]) == 5
    ratios = found["service"].set_index(["service", "source"])["availability"]
    assert ratios["shop", "canary"] == next(
        one.ratio for one in report.totals if (one.scope, one.source) == ("shop", "canary")
    )
    assert pd.isna(ratios["idle", "canary"])
    for name, kind in (("check", "endpoint"), ("location", "zone")):
        shown = [
            one
            for one in report.figures
            if one.scope_kind == kind and one.view == ("requests" if one.source == "server" else "customer")
        ]
        assert counts(found[name], name) == {(one.scope, one.source): (one.n, one.bad) for one in shown}


@pytest.mark.slow
def test_days_and_intervals_are_those_of_the_report(live) -> None:
    report, found, _ = live
    days, intervals = (
        found["days"].query("service == 'shop' and source == 'canary'"),
        found["intervals"].query("source == 'canary'"),
    )
    assert [(f"{one.start:%Y-%m-%d %H:%M}", one.good, one.bad) for one in days.itertuples()] == [
        (f"{one.day} 00:00", one.good, one.bad)
        for one in report.days
        if (one.scope, one.source) == ("shop", "canary") and one.good
    ]
    assert [(one.start.timestamp(), one.good, one.bad) for one in intervals.itertuples()] == [
        (one.start, one.good, one.bad) for one in report.timeline if one.source == "canary"
    ]


@pytest.mark.slow
def test_incidents_have_a_row_for_each_service(live) -> None:
    incidents = live[1]["incidents"].set_index("service")
    assert incidents["duration_seconds"].round().to_dict() == {"db": 35, "shop": 18, "idle": 2}
    assert (incidents["blip"].to_dict(), incidents["incident"].nunique()) == (
        {"db": False, "shop": False, "idle": True},
        2,
    )
    assert incidents.loc["db", "began_at"] == pd.Timestamp(START + 5.25, unit="s", tz=ZONE)
    assert (incidents.loc["db", "locations"], pd.isna(incidents.loc["idle", "paged_at"])) == (("az1",), True)


@pytest.mark.slow
def test_uptime_is_that_of_the_report_and_days_and_rows_add_up_to_it(live) -> None:
    report, found, _ = live
    uptime = found["uptime"].set_index("service")
    assert uptime["uptime_estimated"].to_dict() == {"db": True, "idle": False, "shop": True}
    weeks = {one.service: one.weeks[-1].uptime for one in report.trends.services if one.has_uptime}
    assert weeks == uptime["uptime"].drop("idle").to_dict()
    for parts in (found["uptime by day"], found["downtime"]):
        sums = parts.groupby("service")["downtime_seconds"].sum().to_dict()
        assert sums == pytest.approx(uptime["downtime_seconds"].to_dict(), abs=0.01)
    recorded = found["downtime"].query("kind in ('outage', 'blip')").set_index("service")
    assert recorded["downtime_seconds"].to_dict() == {"db": 35, "shop": 18, "idle": 2}


def digests(folder: Path) -> dict[Path, bytes]:
    return {
        path: hashlib.sha256(path.read_bytes()).digest()
        for path in folder.rglob("*")
        if path.is_file() and not path.name.endswith(("-wal", "-shm"))
    }


@pytest.mark.slow
def test_files_give_the_same_whether_in_use_or_not_and_are_not_changed(site: Path, live) -> None:
    before = digests(site)
    _, remote, in_use = live
    stopped = frames(analysis.from_config(site / "fivenines.yaml"))
    for name, frame in remote.items():
        pd.testing.assert_frame_equal(in_use[name], frame)
        pd.testing.assert_frame_equal(stopped[name], frame)
    assert digests(site) == before


@pytest.mark.slow
def test_a_history_alone_has_the_sealed_hours_and_no_incidents(site: Path) -> None:
    history, ledger = (analysis.from_files(site / "state" / "collector" / name) for name in ("history", "ledger.db"))
    day = {"start": MIDNIGHT, "end": f"{pd.Timestamp(MIDNIGHT + DAY, unit='s')}", "by": ["check", "location"]}
    assert len(history.intervals(**day)) > 20
    pd.testing.assert_frame_equal(history.intervals(**day), ledger.intervals(**day))
    estimate = history.uptime(start=MIDNIGHT, end=MIDNIGHT + DAY)
    assert list(estimate.query("uptime_estimated and uptime < 1")["service"]) == ["db", "shop"]
    with pytest.raises(OSError, match="alarm engine"):
        history.incidents()


@pytest.mark.slow
def test_no_data_is_an_empty_frame_and_mistakes_name_the_remedy(site: Path) -> None:
    data = analysis.from_files(site / "state")
    assert list(data.intervals("2020-01-01").columns) == [
        "start",
        "service",
        "source",
        "good",
        "bad",
        "requests",
        "availability",
    ]
    assert data.availability("2999-01", every="week").empty
    assert data.incidents("2020-01").empty
    assert data.downtime("2020-01").empty
    assert data.uptime("2999-01").empty
    for arguments, remedy in (
        ({"by": "zone"}, "location"),
        ({"every": "year"}, "month"),
        ({"period": "May"}, "2026-W47"),
        ({"period": "2026-11", "end": 5}, "not both"),
        ({"start": 9, "end": 5}, "before"),
    ):
        with pytest.raises(ValueError, match=remedy):
            data.availability(**arguments)
    with pytest.raises(FileNotFoundError, match="state folder"):
        analysis.from_files(site)
    with pytest.raises(OSError, match="cannot read the collector"):
        analysis.from_collector(f"http://{HOST}:{free_port(HOST)}").availability()


def trends(config: Path, *arguments: str):
    return CliRunner().invoke(app, ["trends", "--config", str(config), *arguments], env={"COLUMNS": "80"})


@pytest.mark.slow
def test_the_command_and_the_report_have_the_same_trends(site: Path, live) -> None:
    printed = json.loads(trends(site / "fivenines.yaml", "--until", WEEK.name, "--json").stdout)
    assert printed == msgspec.json.decode(msgspec.json.encode(live[0].trends))
    assert {one["service"] for one in printed["services"]} == {"db", "shop", "store"}


@pytest.mark.slow
def test_a_second_process_changes_no_figure(site: Path, live) -> None:
    """The two processes' parts meet in the middle of the week."""
    until = f"{WEEK.local(WEEK.start + 97 * DAY):%Y-%m-%d}"
    printed = json.loads(trends(site / "fivenines.yaml", "--weeks", "30", "--until", until, "--json").stdout)
    weeks = {one["service"]: week for one in printed["services"] for week in one["weeks"] if week["week"] == WEEK.name}
    reported = {one.service: one.weeks[-1] for one in live[0].trends.services}
    assert weeks == json.loads(msgspec.json.encode(reported))


@pytest.mark.slow
def test_the_examples_of_the_guide_run(site: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    guide, names = (Path(__file__).parents[3] / "docs" / "guide" / "trends.md").read_text(encoding="utf-8"), {}
    monkeypatch.chdir(site)
    exec(guide.split("```python\n")[1].split("```")[0], names)
    assert list(names["totals"]["service"]) == sorted(SERVICES)
    reference = (Path(__file__).parents[3] / "docs" / "reference" / "trends.md").read_text(encoding="utf-8")
    assert all(
        f"`{column}`" in reference
        for column in (*names["intervals"], *names["weeks"], *names["outages"], *names["data"].incidents())
    )


@pytest.mark.slow
def test_the_command_fits_a_terminal_and_says_what_it_lacks(site: Path) -> None:
    overview, detail = (trends(site / "fivenines.yaml", *name, "--until", WEEK.name).stdout for name in ((), ("Shop",)))
    assert max(map(cell_len, (overview + detail).splitlines())) <= 80
    assert all(text in overview for text in ("店 [red]", "No data: idle", "Time to recover"))
    assert all(text in " ".join(detail.split()) for text in (WEEK.name, "Mon", "page_after to 20s", "17 s later"))
    assert "No data" in trends(site / "fivenines.yaml", "--until", "2020-01").stdout
    unknown = trends(site / "fivenines.yaml", "shpo", "--until", WEEK.name)
    assert (unknown.exit_code, "Try shop" in unknown.stderr) == (2, True)


@pytest.mark.slow
def test_the_command_does_without_incidents_but_not_without_counts(site: Path, tmp_path: Path) -> None:
    settings, config = json.loads((site / "fivenines.yaml").read_text()), tmp_path / "fivenines.yaml"
    settings["cfa"]["data_dir"] = str(tmp_path)
    config.write_text(json.dumps(settings))
    result = trends(config, "db", "--until", WEEK.name)
    assert (result.exit_code, "without blips and pages" in result.stderr, "Time to" in result.stdout) == (
        0,
        True,
        False,
    )
    settings["collector"]["data_dir"] = str(tmp_path)
    url = settings["cfa"].pop("collector")
    config.write_text(json.dumps(settings))
    assert f"cannot read the collector at {url}" in trends(config).stderr
    (tmp_path / "ledger.db").write_text("not a database" * 100)
    result = trends(config)
    assert (result.exit_code, "ledger verify" in result.stderr) == (2, True)
