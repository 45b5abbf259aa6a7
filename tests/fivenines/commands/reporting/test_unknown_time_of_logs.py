"""What the logs of ``fivenines report --log`` lack is unknown, until ``--vouch`` or ``--downtime`` settles it."""

import re
import zipfile
from pathlib import Path

import pytest

from tests.fivenines.commands.reporting.logged_april import DAY, judged, minutes, run, table

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def steady(first, stop):
    return [text for minute in range(first, stop, 5) for text in minutes(minute, total=1)]


def open_times(lines, options=""):
    """Return the times that leave April without a verdict, and check that vouching for them gives it one."""
    options = f"--part host --month 2024-04 --format csv,xlsx {options}"
    parts, messages = judged(lines, options)
    assert [verdict for _, _, verdict, _ in parts] == ["not_enough_watched"]
    times = re.findall("--vouch '(.*?)'", messages)
    parts, _ = judged(lines, options + "".join(f" --vouch '{each}'" for each in times))
    assert [verdict for _, _, verdict, _ in parts] == ["met"]
    (statement,) = Path("reports").glob("statements-*/*.xlsx")
    with zipfile.ZipFile(statement) as workbook:
        assert any(b"An operator has vouched" in workbook.read(name) for name in workbook.namelist())
    return times


def test_a_log_that_ends_early():
    assert open_times(steady(-60, 28 * DAY)) == ["2024-04-28T23:55:01Z to 2024-05-01T00:00:00Z"]


def test_a_log_that_begins_late():
    assert open_times(steady(6 * 60, 31 * DAY)) == ["2024-04-01T00:00:00Z to 2024-04-01T06:00:00Z"]


def test_a_damaged_place():
    lines = [*steady(-60, 9 * DAY), "\0" * 4_096, *steady(9 * DAY + 60, 31 * DAY)]
    assert open_times(lines) == ["2024-04-09T23:55:00Z to 2024-04-10T01:00:00Z"]


def test_a_file_of_only_nul_bytes_lacks_the_time_between_the_others():
    Path("access.log.2").write_text("".join(steady(-60, 9 * DAY)))
    Path("access.log.1").write_bytes(bytes(4_096))
    times = open_times(steady(10 * DAY, 31 * DAY), "--log access.log.1 --log access.log.2")
    assert times == ["2024-04-09T23:55:00Z to 2024-04-11T00:00:00Z"]


def test_a_missing_day_of_one_server():
    Path("web2.log").write_text("".join(steady(-58, 9 * DAY) + steady(10 * DAY + 2, 31 * DAY)))
    assert open_times(steady(-60, 31 * DAY), "--log web2.log") == ["2024-04-10T00:00:00Z to 2024-04-11T00:00:00Z"]


def test_failures_in_an_unknown_format():
    garbled = ['upstream said "GET /orders HTTP/1.1" 502 at some time\n'] * 3
    lines = [*steady(-60, 9 * DAY), *garbled, *steady(9 * DAY + 60, 31 * DAY)]
    ((start, end),) = (each.split(" to ") for each in open_times(lines))
    assert "2024-04-09T23:30" < start < "2024-04-10T00:00"
    assert "2024-04-10T01:00" < end < "2024-04-10T01:30"


def test_the_usual_night_at_either_end_is_no_doubt():
    lines = [text for day in range(30) for text in steady(day * DAY + 8 * 60, day * DAY + 18 * 60)]
    parts, messages = judged(lines, "--part host --month 2024-04")
    assert [verdict for _, _, verdict, _ in parts] == ["met"]
    assert "--vouch" not in messages


def test_without_a_period_the_report_is_of_the_logs_own_time():
    status, _ = run(steady(6 * 60, 20 * DAY + 6 * 60), "")
    assert (status, table("uptime", "uptime_verdict")) == (0, [("met",)])
