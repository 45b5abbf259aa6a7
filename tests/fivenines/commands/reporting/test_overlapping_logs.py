"""``fivenines report --log`` counts the lines that two files share once."""

import gzip
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines import cli
from tests.fivenines.commands.reporting.log_runs import report, requests

MARCH = datetime(2024, 3, 4, 10, tzinfo=UTC)


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def counted(lines):
    """Return the requests, the failures and the messages."""
    document, messages = report(lines)
    (part,) = document["parts"]
    return part["requests"], part["failed_requests"], messages


def test_a_file_that_repeats_the_end_of_another_adds_nothing():
    lines = requests(MARCH, 8_900) + requests(MARCH + timedelta(seconds=8_900), 100, status=503)
    Path("access.log.processed.1.gz").write_bytes(gzip.compress("".join(lines).encode()))
    *counts, messages = counted(lines[-1_253:])
    assert counts == [9_000, 100]
    assert "access.log repeats 1,253 lines of access.log.processed.1.gz, which count once." in messages


@pytest.mark.parametrize(("first", "stop", "expected"), [(2_000, 4_000, 4_000), (700, 2_222, 3_000)])
def test_an_overlapping_export_or_a_middle_piece_adds_only_its_own_rows(first, stop, expected):
    rows = [f'{MARCH + timedelta(seconds=number):%FT%TZ},a,200,"two\nlines"\n' for number in range(4_000)]
    header = "time,host,status,note\n"
    Path("access.log.b").write_text("".join([header, *rows[first:stop]]))
    assert counted([header, *rows[:3_000]])[:2] == (expected, 0)


@pytest.mark.parametrize(
    "export",
    [
        pytest.param(lambda lines: lines[1_000:1_400] + lines[1_401:], id="a line is missing"),
        pytest.param(lambda lines: [lines[3], *lines[1_000:]], id="a long request comes first"),
        pytest.param(lambda lines: [lines[999][30:], *lines[1_000:]], id="a torn line comes first"),
    ],
)
def test_an_untidy_export_adds_only_its_own_lines(export):
    lines = requests(MARCH, 3_000)
    Path("access.log.b").write_text("".join(export(lines)))
    assert counted(lines[:2_000])[:2] == (3_000, 0)


def test_a_filtered_export_adds_nothing():
    lines = requests(MARCH, 3_000)
    Path("access.log.b").write_text("".join(lines[3::5]))
    assert counted(lines)[:2] == (3_000, 0)


def test_equal_lines_within_a_file_remain_separate_requests():
    lines = [text for text in requests(MARCH, 3_000) for _ in range(2)]
    Path("access.log.b").write_text("".join(lines[2_000:]))
    assert counted(lines[:4_000])[:2] == (6_000, 0)


def test_rotated_files_add_nothing_to_one_that_joins_them():
    days = [requests(MARCH + timedelta(days=day), 1_000) for day in range(4)]
    for number, lines in enumerate(days):
        Path(f"access.log.{number}").write_text("".join(lines))
    assert counted([text for lines in reversed(days) for text in lines])[:2] == (4_000, 0)


def test_an_unreadable_line_after_repeated_ones_keeps_its_number():
    lines = requests(MARCH, 3_000)
    Path("access.log.b").write_text("".join([*lines[1_000:], "noise\n"]))
    assert "One is in access.log.b, line 2001." in counted(lines[:2_000])[2]


def test_two_servers_with_requests_at_the_same_times_repeat_nothing():
    Path("access.log.web2").write_text("".join(requests(MARCH, 2_000, path="/a")))
    assert counted(requests(MARCH, 2_000, path="/b"))[:2] == (4_000, 0)


def test_two_servers_that_begin_and_end_with_the_same_polls_repeat_nothing():
    morning, noon, night = (MARCH + timedelta(hours=hours) for hours in range(3))
    first, last = (requests(start, path="/poll") for start in (morning, night))
    Path("access.log.web2").write_text("".join(first + requests(noon, 50, path="/a") + last))
    assert counted(first + requests(noon, 50, path="/b") + last)[:2] == (900, 0)


def test_a_pipe_that_overlaps_a_file_is_refused_by_name():
    lines = requests(MARCH, 3_000)
    Path("a.log").write_text("".join(lines[1_000:]))
    result = CliRunner().invoke(cli.app, ["report", "--log", "a.log", "--log", "-"], input="".join(lines[:2_000]))
    assert result.exit_code == 2
    assert "a.log repeats 1,000 lines of" in result.stderr
    assert not Path("reports").exists()


@pytest.mark.parametrize(
    ("name", "start", "is_combined", "is_refused"),
    [
        ("files.log", 1_000, True, True),
        ("files.log", 1_000, False, False),
        ("later.log", 2_000, True, False),
        ("api.log.1", 1_000, True, False),
    ],
)
def test_a_combined_contract_never_adds_up_logs_that_were_written_side_by_side(name, start, is_combined, is_refused):
    Path("fivenines.yaml").write_text(f"slas: {{gold: {{target: 99.9 %, down_at: 5 %, combined: {is_combined}}}}}")
    Path("api.log").write_text("".join(requests(MARCH, 2_000)))
    Path(name).write_text("".join(requests(MARCH + timedelta(seconds=start), 10, status=503)))
    result = CliRunner().invoke(cli.app, ["report", "--log", "*.log*", "--sla", "gold", "--format", "json"])
    assert result.exit_code == (2 if is_refused else 0), result.output
    assert ("api.log and files.log may be the logs of several services" in result.stderr) == is_refused
