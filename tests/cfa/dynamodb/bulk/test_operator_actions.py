"""Silences and other operator actions on table incidents take effect and survive crashes."""

import asyncio
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from cfa.config import CfaConfig
from cfa.dynamodb.bulk import runner
from cfa.dynamodb.bulk.runner import CounterPipeline
from cfa.dynamodb.bulk.source import Entry
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.silence import Mute
from cfa.state.database import Commit, EngineDatabase
from cfa.statistics.objective import Objective
from tests.cfa.dynamodb.bulk.notifications import lines, webhook_messages
from tests.cfa.dynamodb.bulk.runner_support import Collector, committer_of, crash_after, outcome, run_pipeline, story
from tests.cfa.dynamodb.tables.feeding import BEGIN
from tests.cfa.incidents.empty_feed import EmptyFeed


@pytest.fixture(autouse=True)
def at_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint at every tick; only a power cut needs fsync."""
    monkeypatch.setattr(runner, "CHECKPOINT_SECONDS", 0.0)
    monkeypatch.setattr(runner, "MAX_CHECKPOINT_TIME_FRACTION", 1e9)
    monkeypatch.setattr("os.fsync", lambda _: None)


class Operators(Collector):
    """Journals an action when the reader reaches an entry, and wakes the runner, as the engine does."""

    def __init__(self, folder: Path, script: Sequence[tuple[int, str, dict[str, Any]]]) -> None:
        super().__init__(*story())
        self.folder, self.script = folder, script
        self.pipeline: CounterPipeline | None = None

    def of(self, pipeline: CounterPipeline) -> None:
        """Attach the current runner."""
        self.pipeline = pipeline

    async def read(self, after: int, wait_seconds: float) -> list[Entry]:
        """Apply the actions that are due, then return the next entries."""
        pipeline = self.pipeline
        assert pipeline is not None
        for number, (due, kind, more) in enumerate(self.script, 1):
            if after < due or pipeline.counter_triage.triage.applied >= number:
                continue
            subject = more.get("object_id") or next((one.id for one in pipeline.open_incidents()), "nobody")
            action = OperatorAction(kind=kind, by="ann", **{**more, "object_id": subject})  # type: ignore[arg-type]
            recorded = RecordedAction(number=number, after=0, at=BEGIN + 5.0 * after, action=action)
            with EngineDatabase(self.folder / "cfa.sqlite") as journal:
                journal.apply(Commit(cursor=0, received_at=0.0, actions=(recorded,)), 0.0)
            async with pipeline.lock:
                await pipeline._apply_pending_actions()
        return await super().read(after, wait_seconds)


def silence(name: str, until: float, **scope: str) -> tuple[str, dict[str, Any]]:
    """A silence from the beginning."""
    mute = Mute(id=name, kind="silence", scope=scope, starts_at=float(BEGIN), ends_at=until, author="ann")
    return "mute", {"object_id": name, "mute": mute}


async def run_script(folder: Path, *script: tuple[int, str, dict[str, Any]]) -> dict[str, Any]:
    """Return the outcome of one uninterrupted run."""
    operators = Operators(folder, script)
    return outcome(folder, await run_pipeline(folder, operators, operators.of))


@pytest.mark.slow
@pytest.mark.parametrize("scope", [{"table": "orders-*"}, {"region": "local"}])
async def test_a_silenced_table_pages_nobody(tmp_path: Path, scope: dict[str, str]) -> None:
    """The incident lies within the silence, so it is recorded but not sent."""
    found = await run_script(tmp_path, (3, *silence("s-1", BEGIN + 9000, **scope)))
    assert webhook_messages(found) == []
    (incident,) = found["incidents"]
    assert (incident["state"], incident["muted_by"], incident["paged_at"]) == ("closed", ("s-1",), None)
    assert [line for line in lines(incident) if line[0] == "muted"] != []


@pytest.mark.slow
async def test_a_silence_of_another_table_or_of_a_zone_mutes_nothing(tmp_path: Path) -> None:
    """A table spans all zones."""
    found = await run_script(
        tmp_path, (3, *silence("s-1", BEGIN + 9000, table="carts-*")), (3, *silence("s-2", BEGIN + 9000, zone="az1"))
    )
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1)]


@pytest.mark.slow
async def test_an_open_incident_pages_when_its_silence_ends(tmp_path: Path) -> None:
    """Its resolution is sent too."""
    found = await run_script(tmp_path, (3, *silence("s-1", BEGIN + 80.0, table="orders-7")))
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1)]
    (incident,) = found["incidents"]
    assert incident["paged_at"] == BEGIN + 80.0
    assert ("paged", "silence_ended", None) in lines(incident)


ACTIONS: tuple[tuple[int, str, dict[str, Any]], ...] = (
    (3, *silence("s-1", BEGIN + 70.0, table="orders-7")),
    (15, "acknowledge", {"text": "on it"}),
    (16, "note", {"text": "a bad deploy"}),
)


@pytest.mark.slow
async def test_acknowledgements_and_notes_are_recorded(tmp_path: Path) -> None:
    """The acknowledgement is also sent to whoever was paged."""
    found = await run_script(tmp_path, *ACTIONS)
    (incident,) = found["incidents"]
    assert incident["acknowledged_by"] == "ann"
    assert [(line["event"], line["note"]) for line in incident["timeline"] if line["by"]] == [
        ("acknowledged", "on it"),
        ("noted", "a bad deploy"),
    ]
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1), ("update", 1)]


@pytest.mark.slow
async def test_a_table_that_keeps_failing_after_a_manual_resolve_opens_a_new_incident(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Earlier counts no longer apply, so the failure must last long enough again."""
    monkeypatch.setattr("cfa.dynamodb.tables.tracker.SUSTAINED_SECONDS", 10.0)
    found = await run_script(tmp_path, (14, "resolve", {"text": "rolled back"}))
    newest, first = found["incidents"]
    assert (first["closed_reason"], lines(first)[-1]) == ("resolved_by_hand", ("closed", "resolved_by_hand", "ann"))
    assert newest["closed_reason"] == "recovered"
    assert sorted(event for _, event, _, place in found["told"] if place == "log") == 2 * ["resolve"] + 2 * ["trigger"]


@pytest.mark.slow
async def test_a_replay_without_a_checkpoint_gives_the_same_incidents(tmp_path: Path) -> None:
    """The journal's actions apply at the same positions: the timelines are equal and nothing new is sent."""
    script = (*ACTIONS, (17, "resolve", {"text": "rolled back"}))
    before = await run_script(tmp_path, *script)
    shutil.rmtree(tmp_path / "tables")
    after = await run_script(tmp_path)
    assert after == before


@pytest.mark.slow
async def test_a_crash_between_any_two_steps_loses_no_action(tmp_path: Path) -> None:
    """Each run crashes once, before or after a commit, a checkpoint or a tick."""
    (tmp_path / "calm").mkdir()
    baseline = await run_script(tmp_path / "calm", *ACTIONS)
    folder, crashes = tmp_path / "killed", 0
    folder.mkdir()
    operators = Operators(folder, ACTIONS)
    while True:
        crash = crash_after(2 + crashes % 5)

        def break_it(pipeline: CounterPipeline, crash: Callable[[CounterPipeline], None] = crash) -> None:
            operators.of(pipeline)
            crash(pipeline)

        pipeline = await run_pipeline(folder, operators, break_it)
        if operators.ended.is_set():
            break
        crashes += 1
        assert crashes < 200
    assert crashes > 5
    found = outcome(folder, pipeline)
    assert found["told"] == baseline["told"]
    assert [lines(one) for one in found["incidents"]] == [lines(one) for one in baseline["incidents"]]
    assert found["views"] == baseline["views"]


async def test_an_action_is_in_the_tables_incident_when_the_api_responds(tmp_path: Path) -> None:
    """The bulk runner applies it at once, between two ticks."""
    entries, feeding = story()
    collector = Collector(entries[:15], feeding)
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        settings = ("local", Objective(0.9999, {}), 1.0, None)
        pipeline = await CounterPipeline.open(
            tmp_path / "tables", database, collector, settings, committer_of(database)
        )
        engine = await Engine.open(CfaConfig(), database, EmptyFeed(), Evaluator, ("log",), clock=lambda: BEGIN + 76.0)
        engine.counter_pipeline = pipeline
        tasks = [asyncio.ensure_future(engine.run()), asyncio.ensure_future(pipeline.run())]
        await collector.ended.wait()
        (incident,) = pipeline.open_incidents()
        for kind in ("acknowledge", "note", "resolve"):
            done = await engine.act(OperatorAction(kind=kind, by="ann", object_id=incident.id, text="x"))  # type: ignore[arg-type]
            assert isinstance(done, RecordedAction)
        found = database.incident(incident.id)
        assert found is not None
        assert (found.acknowledged_by, found.closed_reason) == ("ann", "resolved_by_hand")
        assert [line.by for line in found.timeline][-3:] == ["ann"] * 3
        assert pipeline.open_incidents() == []
        for run_once in tasks:
            run_once.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


@pytest.mark.slow
async def test_an_open_incident_is_kept_while_a_lost_checkpoint_is_rebuilt(tmp_path: Path) -> None:
    """It is still the same incident after the counters have been read again."""
    entries, feeding = story()
    settings = ("local", Objective(0.9999, {}), 1.0, None)

    async def run_once(folder: str, database: EngineDatabase, some: Any) -> tuple[list[str], list[str]]:
        collector = Collector(some, feeding)
        pipeline = await CounterPipeline.open(tmp_path / folder, database, collector, settings, committer_of(database))
        before = [one.id for one in pipeline.open_incidents()]
        running = asyncio.ensure_future(pipeline.run())
        await collector.ended.wait()
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        return before, [one.id for one in pipeline.open_incidents()]

    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        (none, (opened,)) = await run_once("tables", database, entries[:15])
        again, after = await run_once("another", database, entries[:15])
    assert (none, again, after) == ([], [opened], [opened])


@pytest.mark.slow
async def test_a_silence_that_ends_after_the_last_failure_releases_no_page(tmp_path: Path) -> None:
    """The failures end at 90 s, and the incident stays open until the recovery is certain."""
    found = await run_script(tmp_path, (0, *silence("s-1", BEGIN + 95.0, table="orders-7")))
    assert webhook_messages(found) == []
    assert found["incidents"][0]["closed_at"] > BEGIN + 100.0
