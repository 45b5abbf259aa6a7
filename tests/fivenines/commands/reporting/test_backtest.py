"""``fivenines backtest`` compares two policies on a ledger's folder, offline."""

import json
import shutil
import sqlite3
import time
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.feeds.collector_client import CollectorClient
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from cfa.state.database import Commit, EngineDatabase
from collector.config import CollectorConfig
from collector.ingest.submission import ScrapeSubmission
from collector.ledger.file import database_path
from collector.ledger.ledger import Ledger
from fivenines.cli import app
from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines.commands.reporting.backtest_sources import HttpSource, fetch_incidents, merge_entries, read_incidents
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import Batch
from tests.cfa.backtest_samples import OUTAGE, SECONDS, refused
from tests.cfa.world import START, World
from tests.collector.samples import make_batch, running
from tests.ports import free_port

SPAN = ["--from", "2025-11-24T16:00:00Z", "--to", "2025-11-24T16:05:00Z"]


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folders of a collector and an alarm engine that have recorded an outage."""
    folder = tmp_path_factory.mktemp("backtest")
    paths = {"collector": {"data_dir": str(folder / "collector")}, "cfa": {"data_dir": str(folder / "cfa")}}
    (folder / "fivenines.yaml").write_text(yaml.safe_dump({"state_dir": str(folder / "none"), **paths}))
    world = World(seed=3)
    world.during(OUTAGE, 20.0, refused)
    evaluator, events = Evaluator(CfaConfig()), []
    ledger = Ledger(folder / "collector")
    for entry in world.run(SECONDS):
        events += evaluator.step(entry)
        one = (
            ScrapeSubmission(zone=entry.zone, readings=entry.readings, targets=entry.targets)
            if entry.source is Source.SERVER
            else Batch(
                host=entry.host, zone=entry.zone, boot="b", sequence=entry.cursor, sent_at=entry.received_at,
                readings=entry.readings,
            )
        )  # fmt: skip
        ledger.apply([one], at=entry.received_at, relaxed=True)
    ledger.commit_pending()
    ledger.seal(at=START + 9000, after_seconds=600, reopened=True, limit=100)
    ledger.close()
    with EngineDatabase(folder / "cfa" / "cfa.sqlite") as database:
        database.apply(Commit(cursor=1, received_at=START, incidents=tuple((e.at, e.incident) for e in events)), START)
    return folder


def run(stack: Path, *more: str) -> tuple[int, str]:
    done = CliRunner().invoke(app, ["backtest", "--offline", "--config", str(stack / "fivenines.yaml"), *more])
    return done.exit_code, done.stdout


@pytest.mark.slow
def test_both_policies_are_shown_side_by_side(stack: Path) -> None:
    """Today's policy keeps the recorded page; a lax one misses it, which is a finding."""
    (stack / "new.yaml").write_text("false_pages_per_year: 1.0e-250\n")
    status, out = run(stack, *SPAN, "--policy", str(stack / "new.yaml"))
    assert status == 1
    assert "100% of them kept whole" in out
    assert "MISSED" in out
    assert "current: 1 pages, 0 missed, 0 false" in out
    assert "new: 0 pages, 1 missed, 0 false" in out


@pytest.mark.slow
def test_beyond_the_feed_the_backtest_uses_the_ledgers_intervals(stack: Path, tmp_path: Path) -> None:
    """The JSON says that no entry was kept whole. The page is still found, so the exit status is 0."""
    with sqlite3.connect(database_path(stack / "collector")) as database:
        rows = database.execute("SELECT * FROM feed").fetchall()
        database.execute("DELETE FROM feed")
    try:
        status, out = run(stack, *SPAN, "--json")
    finally:
        with sqlite3.connect(database_path(stack / "collector")) as database:
            database.executemany("INSERT INTO feed VALUES (?, ?, ?)", rows)
    found = json.loads(out)
    assert (status, found["share_of_entries_kept_whole"]) == (0, 0.0)
    (current,) = found["policies"]
    assert (len(current["pages"]), current["missed"], current["false_pages"]) == (1, [], [])


@pytest.mark.slow
def test_usage_errors_exit_with_2(stack: Path, tmp_path: Path) -> None:
    """The cases are no data, an invalid time and an unknown key."""
    assert run(stack, "--from", "2h")[0] == 2
    assert run(stack, "--from", "yesterday")[0] == 2
    assert run(stack, "--from", "1h", "--to", "2h")[0] == 2
    (stack / "bad.yaml").write_text("objektives: {}\n")
    assert run(stack, *SPAN, "--policy", str(stack / "bad.yaml"))[0] == 2


def paged_incident(incident_id: str, **fields) -> Incident:
    incident = Incident(
        id=incident_id,
        severity="page",
        scope={"service": "nightly"},
        operations=(),
        side="client",
        opened_at=START + 10,
        first_failure_at=START + 10,
        paged_at=START + 10,
        reason="failed",
        summary="it fails",
    )
    return replace(incident, **fields)


def store(path: Path, *incidents: Incident) -> None:
    with EngineDatabase(path) as database:
        database.apply(Commit(cursor=2, received_at=START, incidents=tuple((START, one) for one in incidents)), START)


def config_with_engine_folder(stack: Path, folder: Path) -> None:
    paths = {"collector": {"data_dir": str(stack / "collector")}, "cfa": {"data_dir": str(folder / "cfa")}}
    (folder / "fivenines.yaml").write_text(yaml.safe_dump({"state_dir": str(folder / "none"), **paths}))


@pytest.mark.slow
def test_jobs_and_test_pages_are_named_but_not_missed(stack: Path, tmp_path: Path) -> None:
    shutil.copytree(stack / "cfa", tmp_path / "cfa")
    config_with_engine_folder(stack, tmp_path)
    job = paged_incident("i-job", source=DetectorKind.JOB, services=("nightly",))
    test_page = paged_incident("t-1", category="fire_drill")
    store(tmp_path / "cfa" / "cfa.sqlite", job, test_page)
    status, out = run(tmp_path, *SPAN)
    assert status == 0
    assert "current: 1 pages, 0 missed, 0 false" in out
    assert "i-job: a job, whose pings are not in the feed" in out
    assert "t-1: a test page" in out


@pytest.mark.slow
def test_a_missing_database_of_incidents_is_pointed_out(stack: Path, tmp_path: Path) -> None:
    config_with_engine_folder(stack, tmp_path)
    done = CliRunner().invoke(app, ["backtest", "--offline", "--config", str(tmp_path / "fivenines.yaml"), *SPAN])
    assert "no missed page can be found" in done.stderr


def test_recorded_incidents_get_the_current_names_of_their_services(tmp_path: Path) -> None:
    store(tmp_path / "cfa.sqlite", paged_incident("i-1", scope={"service": "shop"}))
    (incident,) = read_incidents(tmp_path / "cfa.sqlite", START, Renames({"shop": "market"}))
    assert incident.scope == {"service": "market"}


@pytest.mark.slow
def test_more_incidents_are_fetched_than_one_response_holds() -> None:
    stored = [paged_incident(f"i-{number}").to_json() for number in range(1001)]

    class Engine:
        def search_json(self, query):
            return {"incidents": stored[query["offset"] :][: query["limit"]], "total": len(stored)}

    assert len(fetch_incidents(Engine(), START, START + 60, Renames())) == 1001


def test_a_policy_file_changes_only_what_it_says() -> None:
    """Keys are merged into the configuration of today, with or without the section's name."""
    today = CfaConfig.model_validate({"objectives": {"default": 0.999, "tables": {"orders": 0.9999}}, "region": "eu"})
    for text in ("objectives: {tables: {orders: 0.99}}", "cfa: {objectives: {tables: {orders: 0.99}}}"):
        found = apply_policy(today, text)
        assert (found.region, found.objectives.default, found.objectives.tables) == ("eu", 0.999, {"orders": 0.99})
    with pytest.raises(ValueError, match="mapping"):
        apply_policy(today, "- 1")
    with pytest.raises(ValueError, match="not YAML"):
        apply_policy(today, "{")


async def test_entries_over_http_are_those_of_the_collector(tmp_path: Path) -> None:
    """Of a running collector: what the feed has comes whole, what lies before it comes out of the intervals, all in order."""

    class PrunedSource(HttpSource):
        async def feed(self, after: int):
            return await super().feed(max(after, 1))

    now = time.time()
    config = CollectorConfig(port=free_port(), data_dir=tmp_path)
    async with running(config) as client:
        await client.post(make_batch(1, at=now - 1500))
        await client.post(make_batch(2, at=now))
        cfa = CfaConfig(collector=client.base)
        reader = CollectorClient(client.base)
        source = PrunedSource(client.base, cfa, client.session, reader)
        found = [one async for one in merge_entries([source], now - 3600, now + 60, Renames())]
        await reader.close()
    kept = [entry for entry, is_whole in found if is_whole]
    assert [entry.readings[0].counts for entry in kept] == [make_batch(2, at=now).readings[0].counts]
    made = [
        reading for entry, is_whole in found if not is_whole for reading in entry.readings if reading.at < now - 1100
    ]
    assert sum(sum(reading.counts.values()) for reading in made) == 3
    assert [entry.received_at for entry, _ in found] == sorted(entry.received_at for entry, _ in found)
