"""`fivenines ledger`: exit status 0 whole, 1 a finding, 2 wrong use; exclusions with and without a running collector."""

import asyncio
import json
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.clients.ledger import LedgerClient
from tests.collector.history.history_samples import DAY
from tests.collector.ledger.sealing_world import World, fill
from tests.ports import free_port


@pytest.fixture
def fivenines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., tuple[int, str]]:
    """The command in a folder of its own, whose configured collector has a day of ledger and does not run."""
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / "collector"
    Path("fivenines.yaml").write_text(f"collector:\n  data_dir: {folder}\n  port: {free_port()}\n")

    async def build() -> None:
        world = World(folder)
        await fill(world, 3)
        await world.seal(DAY + 4 * 3600)
        await world.keep(DAY + 4 * 3600)
        await world.close()

    asyncio.run(build())

    def run(*arguments: str) -> tuple[int, str]:
        result = CliRunner().invoke(app, ["ledger", *arguments])
        return result.exit_code, result.output

    return run


@pytest.mark.slow
def test_verify_reports_an_intact_ledger_or_names_the_finding(
    fivenines: Callable[..., tuple[int, str]], tmp_path: Path
) -> None:
    """It does so as text and as JSON."""
    status, text = fivenines("verify")
    assert (status, text.split(":")[0]) == (0, "whole")
    path = min((tmp_path / "collector" / "history" / "intervals").rglob("*.parquet"))
    path.write_bytes(path.read_bytes()[:-1])
    status, text = fivenines("verify", "--json")
    found: dict[str, Any] = json.loads(text)
    assert (status, found["whole"], found["findings"][0]["kind"]) == (1, False, "damaged_file")
    assert found["findings"][0]["place"].endswith(path.name)
    status, text = fivenines("verify", "--history", str(tmp_path / "collector" / "history"))
    assert (status, "damaged_file" in text) == (1, True)
    assert fivenines("verify", "--data-dir", str(tmp_path / "nothing"))[0] == 2
    assert fivenines("verify", "--history", "histroy")[0] == 2


@pytest.mark.slow
def test_exclusions_are_added_listed_and_undone(fivenines: Callable[..., tuple[int, str]]) -> None:
    """Without a running collector they are written down for its next start; nothing is excluded without a reason."""
    span = ("--start", "2025-11-25T00:00:00Z", "--end", "2025-11-25T01:00:00Z")
    assert fivenines("exclude", *span)[0] == 2
    assert fivenines("exclude", "--reason", "x")[0] == 2
    assert fivenines("exclude", "--start", "noon", "--end", "later", "--reason", "x")[0] == 2
    status, text = fivenines("exclude", *span, "--zone", "az1", "--reason", "power works", "--by", "ann", "--json")
    assert (status, json.loads(text)) == (0, {"id": 1})
    status, text = fivenines("exclude", "--undo", "1", "--reason", "not ours", "--by", "bob")
    assert status == 0
    assert fivenines("exclude", "--undo", "1", "--reason", "again")[0] == 2
    status, text = fivenines("exclude", "--list")
    assert status == 0
    assert [line.split(",")[0] for line in text.splitlines()] == [
        "1 (undone): 2025-11-25T00:00:00Z – 2025-11-25T01:00:00Z",
        "2: undoes 1",
    ]
    assert "zone=az1: power works (ann" in text
    assert fivenines("verify")[0] == 0


@pytest.mark.slow
def test_an_exclusion_names_what_was_counted(fivenines: Callable[..., tuple[int, str]]) -> None:
    """A misspelt name is refused with the right one; the answer has the span that is excluded."""
    words = ("exclude", "--start", "2025-11-25 0:02", "--end", "2025-11-25 00:56 UTC", "--reason", "x")
    for option, wrong, right in (("--table", "ordesr", "orders"), ("--vantage", "customers", "customer")):
        status, text = fivenines(*words, option, wrong)
        assert (status, f"Did you mean {right}?" in text) == (2, True)
    text = fivenines(*words, "--table", "later", "--anyway")[1]
    assert "exclusion 1: from 2025-11-25 00:02:00 until 2025-11-25 00:56:00 UTC" in text


@pytest.mark.slow
def test_availability_says_that_it_needs_a_collector(fivenines: Callable[..., tuple[int, str]]) -> None:
    status, text = fivenines("availability", "--table", "orders")
    assert (status, "fivenines collector run" in text) == (2, True)


@pytest.mark.slow
def test_an_unknown_name_is_not_reported_as_healthy(
    fivenines: Callable[..., tuple[int, str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both the text and the exit status say so."""

    async def get(_client: LedgerClient, path: str, parameters: dict[str, str]) -> list[Any]:
        assert (path, parameters["table"]) == ("/v1/availability", "ordesr")
        return []

    monkeypatch.setattr(LedgerClient, "get", get)
    status, text = fivenines("availability", "--table", "ordesr")
    assert (status, "ordesr" in text) == (1, True)
    assert fivenines("availability", "--table", "ordesr", "--json")[0] == 1


@pytest.mark.slow
def test_a_report_comes_straight_from_a_history(fivenines: Callable[..., tuple[int, str]], tmp_path: Path) -> None:
    """Without any process running, and the same as the ledger's own sums."""
    root = str(tmp_path / "collector" / "history")
    arguments = [
        "report",
        "--week",
        "2025-W48",
        "--format",
        "json,csv",
        "--out",
        str(tmp_path / "out"),
        "--history",
        root,
    ]
    result = CliRunner().invoke(app, arguments)
    assert result.exit_code == 0, result.output
    report = json.loads((tmp_path / "out" / "fivenines-2025-W48.json").read_bytes())
    seen = {
        (one["vantage"], one["scope"]): one["n"]
        for one in report["figures"]
        if (one["view"], one["scope_kind"], one["level"]) == ("requests", "table", "attempt")
    }
    assert set(seen) >= {("canary", "orders"), ("canary", "sessions"), ("canary", "a table")}
    assert sum(one["n"] for one in report["figures"] if (one["view"], one["scope_kind"]) == ("requests", "region")) > 0
    assert CliRunner().invoke(app, [*arguments[:2], "soon", *arguments[3:]]).exit_code == 2


@pytest.mark.slow
def test_without_a_week_the_report_is_of_the_last_complete_one(
    fivenines: Callable[..., tuple[int, str]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It says which; and when there is none, why, and how to see the running week."""
    arguments = ["report", "--format", "json", "--history", str(tmp_path / "collector" / "history")]
    for week_later, status, words in ((1, 0, "2025-W48, Mon 24 Nov"), (0, 2, "fivenines report --week 2025-W48")):
        now = DAY + week_later * 7 * 86400
        monkeypatch.setattr("fivenines.commands.reporting.report.time", SimpleNamespace(time=lambda now=now: now))
        result = CliRunner().invoke(app, arguments)
        assert (result.exit_code, words in result.stderr) == (status, True), result.output
        assert result.stdout.split() == (["reports/fivenines-2025-W48.json"] if status == 0 else [])


@pytest.mark.slow
def test_a_range_of_days_is_read_from_the_history(fivenines: Callable[..., tuple[int, str]], tmp_path: Path) -> None:
    arguments = ["report", "--format", "csv,html", "--history", str(tmp_path / "collector" / "history")]
    CliRunner().invoke(app, [*arguments, "--week", "2025-W48"])
    CliRunner().invoke(app, [*arguments, "--from", "2025-11-23", "--to", "2025-11-30"])
    totals = Path("reports/fivenines-2025-11-23-to-2025-11-30-totals.csv").read_text()
    assert "orders,60,6,0.9" in totals
    assert totals == Path("reports/fivenines-2025-W48-totals.csv").read_text()


@pytest.mark.slow
def test_a_report_that_cannot_be_made_says_what_to_do(
    fivenines: Callable[..., tuple[int, str]], tmp_path: Path
) -> None:
    """A folder without a history is no week without results, and a file is no folder to write to."""
    history = str(tmp_path / "collector" / "history")
    Path("taken").touch()
    Path("new").mkdir()
    result = CliRunner().invoke(app, ["report", "--history", "new", "--week", "2025-W48", "--format", "html"])
    assert result.exit_code == 0, "an empty folder is a history that has just begun"
    Path("fivenines.yaml").write_text(f"cfa: {{port: {free_port()}}}\n")
    for arguments, remedy in (
        (["--history", "nowhere"], "collector.history.url"),
        (["--history", history, "--week", "2025-W48", "--out", "taken"], "--out"),
        ([], "fivenines up"),
    ):
        result = CliRunner().invoke(app, ["report", *arguments])
        assert (result.exit_code, remedy in result.stderr) == (2, True), result.output
