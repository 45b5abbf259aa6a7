"""Values of options as people type them."""

import time
from datetime import UTC, datetime
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.shared.times import format_time_range

NINE = datetime(2026, 2, 3, 9, tzinfo=UTC).timestamp()


def test_a_span_is_repeated_in_utc_and_local_time() -> None:
    """Somebody who meant local time sees the mistake."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1")
        time.tzset()
        expected_text = format_time_range(NINE, NINE + 1800)
    time.tzset()
    assert (
        "from 2026-02-03 09:00:00 until 2026-02-03 09:30:00 UTC (local time: 2026-02-03 10:00:00 CET until"
        in expected_text
    )


@pytest.mark.parametrize(
    ("line", "expected_text"),
    [
        ("ledger exclude --zone az1 --zone=az2", "--zone is given 2 times"),
        ("cluster archive list -c a.yaml --config b.yaml", "--config is given 2 times"),
        ("report --format ppt --format CSV,doc", "unknown format ppt, doc:"),
        ("report --weak 1", "No such option"),
    ],
)
def test_repeated_options_add_up_or_are_refused(line: str, expected_text: str) -> None:
    """In commands of any depth, under any spelling of the option."""
    result = CliRunner().invoke(app, line.split())
    assert (result.exit_code, expected_text in result.output) == (2, True)


@pytest.mark.parametrize("command", ["rules", "dashboards"])
def test_a_folder_that_cannot_be_made_is_named(command: str, tmp_path: Path) -> None:
    """With the option that names another."""
    (tmp_path / "file").touch()
    result = CliRunner().invoke(app, [command, "build", "--out", str(tmp_path / "file" / "below")])
    assert (result.exit_code, "below cannot be written" in result.output) == (2, True)
