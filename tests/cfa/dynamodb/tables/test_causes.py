"""A fault seen by both canaries and counters pages once, and other faults page separately."""

import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cfa.dynamodb.bulk import runner
from cfa.dynamodb.bulk.source import Entry
from cfa.dynamodb.tables.causes import CAUSE_LINGER_SECONDS, causes_of
from cfa.incidents.incident import Incident
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.incident import BlastRadius, IncidentEvidence
from tests.cfa.dynamodb.bulk.notifications import lines, webhook_messages
from tests.cfa.dynamodb.bulk.runner_support import TABLES, Collector, crash_after, outcome, run_pipeline, story
from tests.cfa.dynamodb.tables.feeding import BEGIN, FeedBuilder

OUTAGE = Incident(
    id="i-zone-az1",
    severity="page",
    scope={"zone": "az1"},
    operations=("read", "write"),
    side="both",
    opened_at=BEGIN + 52.0,
    first_failure_at=BEGIN + 51.0,
    paged_at=BEGIN + 53.0,
    reason="evidence_and_sustained_failure",
    summary="zone az1 does not answer",
    evidence=IncidentEvidence(share=1.0, share_low=0.9, share_high=1.0),
    blast_radius=BlastRadius(share_of_region=0.6),
)
"""A table fails from 30 s to 90 s (:func:`tests.cfa.dynamodb.bulk.runner_support.story`); all its requests do."""
TABLE = replace(OUTAGE, id="i-table", scope={"table": "orders-7"}, first_failure_at=BEGIN + 50.0)


def closed(incident: Incident, at: float) -> Incident:
    return replace(incident, state="closed", closed_at=at, closed_reason="recovered")


@pytest.fixture(autouse=True)
def at_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkpoint at every tick; only a power cut needs fsync."""
    monkeypatch.setattr(runner, "CHECKPOINT_SECONDS", 0.0)
    monkeypatch.setattr(runner, "MAX_CHECKPOINT_TIME_FRACTION", 1e9)
    monkeypatch.setattr("os.fsync", lambda _: None)


class Canaries(Collector):
    """Commits the canaries' incident when the counters' reader reaches an entry. There is one every five seconds."""

    def __init__(self, folder: Path, *script: tuple[int, Incident]) -> None:
        super().__init__(*story())
        self.folder, self.script = folder, script

    async def read(self, after: int, wait_seconds: float) -> list[Entry]:
        """Commit the incidents that are due, then return one entry."""
        due = tuple((BEGIN + 5.0 * number, incident) for number, incident in self.script if number <= after)
        if due:
            with EngineDatabase(self.folder / "cfa.sqlite") as database:
                database.apply(Commit(cursor=0, received_at=0.0, incidents=due), 0.0)
        return (await super().read(after, wait_seconds))[:1]


async def run_script(folder: Path, *script: tuple[int, Incident]) -> dict[str, Any]:
    """Return the outcome of one uninterrupted run."""
    found = outcome(folder, await run_pipeline(folder, Canaries(folder, *script)))
    return {**found, "incidents": [one for one in found["incidents"] if one["scope"] == {"table": "orders-7"}]}


IN_TIME = ((11, OUTAGE), (20, closed(OUTAGE, BEGIN + 98.0)))
TOO_LATE = ((16, OUTAGE), (17, closed(OUTAGE, BEGIN + 80.0)))
"""The table was paged before the other alarm engine had come so far."""


@pytest.mark.slow
async def test_a_fault_that_has_already_paged_does_not_page_again(tmp_path: Path) -> None:
    """The table's incident is in the record, muted by the one that explains it, and ends as any other."""
    found = await run_script(tmp_path, *IN_TIME)
    assert webhook_messages(found) == []
    (incident,) = found["incidents"]
    assert (incident["state"], incident["muted_by"], incident["paged_at"]) == ("closed", ("i-zone-az1",), None)
    assert ("muted", "explained", None) in lines(incident)


@pytest.mark.slow
async def test_a_table_that_keeps_failing_after_its_cause_ends_pages(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It pages after the time that its own resolution would have taken."""
    monkeypatch.setattr(runner, "CAUSE_LINGER_SECONDS", 10.0)
    monkeypatch.setattr("cfa.dynamodb.tables.causes.CAUSE_LINGER_SECONDS", 10.0)
    found = await run_script(tmp_path, (11, OUTAGE), (13, closed(OUTAGE, BEGIN + 65.0)))
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1)]
    assert ("paged", "not_explained", None) in lines(found["incidents"][0])


@pytest.mark.slow
@pytest.mark.parametrize(("later_failures", "notified"), [(8, []), (40, [("trigger", 1)])])
async def test_a_table_that_gets_worse_pages_however_long_it_was_explained(
    tmp_path: Path, later_failures: int, notified: list[tuple[str, int]]
) -> None:
    """The cause explains that 8 of 40 requests fail. The last 50 seconds hardly change the incident's overall ratio."""
    mild = replace(OUTAGE, first_failure_at=float(BEGIN), blast_radius=BlastRadius(share_of_region=0.2))
    canaries, feeding, numbers = Canaries(tmp_path, (0, mild)), FeedBuilder(), (2 * TABLES - 2, 2 * TABLES - 1)
    feeding.register([f"orders-{n}" for n in range(TABLES)])
    canaries.feeding, canaries.entries = (
        feeding,
        [
            feeding.entry(
                BEGIN + 10 * n + 1.0,
                {"success": dict.fromkeys(numbers, 40 - bad), "timeout": dict.fromkeys(numbers, bad)},
            )
            for n, bad in enumerate([8] * 30 + [later_failures] * 5)
        ],
    )
    assert webhook_messages(outcome(tmp_path, await run_pipeline(tmp_path, canaries))) == notified


@pytest.mark.slow
async def test_a_cause_that_appears_after_the_page_changes_nothing(tmp_path: Path) -> None:
    """Whoever was paged gets one resolution."""
    found = await run_script(tmp_path, *TOO_LATE)
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1)]
    assert found["incidents"][0]["muted_by"] == ()


@pytest.mark.slow
async def test_a_fault_counted_by_customers_and_servers_is_one_page(tmp_path: Path) -> None:
    """Two incidents are recorded, of which one explains the other."""
    found = outcome(tmp_path, await run_pipeline(tmp_path, Collector(*story("customer", "server"))))
    assert webhook_messages(found) == [("resolve", 1), ("trigger", 1)]
    first, second = sorted(found["incidents"], key=lambda one: one["muted_by"])
    assert (first["state"], first["muted_by"]) == ("closed", ())
    assert (second["state"], second["muted_by"]) == ("closed", (first["id"],))


@pytest.mark.parametrize(
    ("explains", "change"),
    [
        (True, {}),
        (True, {"closed_at": BEGIN + 90.0 - CAUSE_LINGER_SECONDS + 1}),
        (False, {"closed_at": BEGIN + 90.0 - CAUSE_LINGER_SECONDS}),
        (False, {"paged_at": None}),
        (False, {"category": "monitoring"}),
        (False, {"first_failure_at": BEGIN + 90.0}),
        (False, {"operations": ("write",)}),
        (False, {"blast_radius": BlastRadius(share_of_region=0.3)}),
        (False, {"scope": {"table": "canary", "partition": "p1"}}),
        (True, {"scope": {"table": "orders-7", "partition": "p1"}, "blast_radius": BlastRadius(share_of_region=0.01)}),
    ],
)
def test_a_cause_explains_only_failures_that_match_it(explains: bool, change: dict[str, Any]) -> None:
    """The cause must have paged and be open, and the table must not fail earlier, more, or in other operations."""
    found = [cause.explains(TABLE) for cause in causes_of([replace(OUTAGE, **change)], BEGIN + 90.0)]
    assert any(found) == explains


@pytest.mark.slow
@pytest.mark.parametrize("script", [IN_TIME, TOO_LATE])
async def test_a_replay_applies_a_cause_from_the_same_tick(tmp_path: Path, script: Any) -> None:
    """The cause is then in the store from the start, yet the messages are the same."""
    before = await run_script(tmp_path, *script)
    shutil.rmtree(tmp_path / "tables")
    assert await run_script(tmp_path) == before


@pytest.mark.slow
@pytest.mark.parametrize("script", [IN_TIME, TOO_LATE])
async def test_a_crash_between_any_two_steps_changes_nothing(tmp_path: Path, script: Any) -> None:
    """Each run crashes once, before or after a commit, a checkpoint or a tick."""
    (tmp_path / "calm").mkdir()
    baseline = await run_script(tmp_path / "calm", *script)
    (tmp_path / "killed").mkdir()
    canaries, crashes = Canaries(tmp_path / "killed", *script), 0
    while not canaries.ended.is_set():
        await run_pipeline(tmp_path / "killed", canaries, crash_after(2 + crashes % 5))
        crashes += 1
        assert crashes < 200
    assert crashes > 5
    assert await run_script(tmp_path / "killed") == baseline
