"""Values of options as people type them."""

import time
from datetime import UTC, datetime
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.shared.times import format_time_range, parse_duration_option, parse_time

NINE = datetime(2026, 2, 3, 9, tzinfo=UTC).timestamp()


@pytest.mark.parametrize(
    "text", ["2026-02-03t09:00:00.0z", " 2026-2-3 9:00", "2026/02/03 09:00 UTC", "2026-02-03 10:00:00 +0100"]
)
def test_a_time_is_read_however_it_is_typed(text: str) -> None:
    """Without an offset it is UTC."""
    assert parse_time(text) == NINE


@pytest.mark.parametrize("text", ["03/02/2026", "2026-02-03 09:00 CST", "2026-02-03 9:00 PM", "9:00", "0001-01-01"])
def test_a_time_is_never_guessed(text: str) -> None:
    """The refusal has an example."""
    with pytest.raises(ValueError, match="2026-11-24T12:00:00Z"):
        parse_time(text)


def test_a_bare_number_has_the_options_own_unit() -> None:
    """``--days 7`` is ``--days 1w``."""
    assert parse_duration_option("--days", "7", "d") == parse_duration_option("--days", "1w", "d") == 604_800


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
