"""The notes of ``fivenines report --log`` are true, and appear only in a report of their period."""

import gzip
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from fivenines.commands.reporting import report_of_logs
from fivenines.log_report import reading
from tests.collector.logs.sample_lines import line
from tests.fivenines.commands.reporting.log_runs import report, requests, run

MARCH, APRIL = (datetime(2024, month, 4, 10, tzinfo=UTC) for month in (3, 4))
NOISE = "noise\n"


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def said(lines, month, *options):
    return report(lines, "--month", f"{month:%Y-%m}", *options)[1]


def test_an_unreadable_line_of_the_period_is_named_by_file_and_number():
    march, april = requests(MARCH, 9_000), requests(APRIL)
    lines = [*march[:5], "\n", NOISE, *march[5:], *april[:50], NOISE, *april[50:]]
    assert len("".join(march)) > 2**20  # the last line is in a later block
    assert "One is in access.log, line 7." in said(lines, MARCH)
    assert "One is in access.log, line 9053." in said(lines, APRIL)


def test_a_line_with_an_invalid_time_is_named_by_its_file():
    assert "One is in access.log." in said([*requests(MARCH), line(time="04/Mar/2999:10:00:00 +0000")], MARCH)


@pytest.mark.parametrize("damaged", [["access.log.1"], ["access.log.3"], ["access.log.1", "access.log.2"]])
def test_a_refusal_says_that_the_other_files_can_be_read(damaged):
    for number in (1, 2, 3):
        lines = requests(MARCH + timedelta(hours=number), 10)
        Path(f"access.log.{number}").write_text("".join(lines) + NOISE * 10 * (f"access.log.{number}" in damaged))
    refusal = " ".join(run([]).stderr.split())
    assert f"{damaged[0]}: 10 of 20 lines are not understood" in refusal
    assert refusal.endswith(f"The other files can be read. For a report of those, leave out {' and '.join(damaged)}.")
    for name in damaged:
        Path(name).unlink()
    assert run([]).exit_code == 0


def test_a_refusal_promises_nothing_if_no_other_file_has_a_request():
    Path("access.log.1").write_text("# a comment\n")
    assert "other files" not in run([NOISE] * 10).stderr


def test_a_refusal_of_most_lines_does_not_wait_for_the_other_files(monkeypatch):
    monkeypatch.setattr(reading, "EARLY_VERDICT_LINES", 10)
    Path("access.log.1").write_text("".join(requests(MARCH)))
    refusal = run([NOISE] * 10).stderr
    assert "10 of 10 lines are not understood" in refusal
    assert "other files" not in refusal


def test_the_dropped_beginning_is_no_note_of_a_later_period():
    lines = requests(MARCH - timedelta(hours=1), 30, host="192.0.2.1") + requests(MARCH) + requests(APRIL)
    march, april = said(lines, MARCH), said(lines, APRIL)
    assert "Earlier requests are left out: 30." in march
    assert "The first 1 h of the logs are left out" in march
    assert "are left out" not in april
    assert "which this report does not cover: 230." in april


def test_requests_for_a_removed_route_are_counted_in_their_period():
    def traefik(day, **values):
        return line("traefik", **values).replace("2024-03-04", f"2024-{day}")

    lost = {"status": 404, "router": ""}
    lines = [traefik("03-04"), traefik("03-09", **lost) * 2, traefik("04-04", host="b"), traefik("04-05", **lost) * 3]
    lines.append(traefik("05-04", host="b"))
    assert "over a day are left out: 2." in said(lines, MARCH)
    assert "over a day are left out: 3." in said(lines, APRIL)
    assert "over a day are left out" not in said(lines, APRIL.replace(month=5))


def test_services_of_compose_are_named_only_if_both_have_logged_in_the_period():
    march = [f"{service}-1  | {text}" for text in requests(MARCH, 10) for service in ("proxy", "web")]
    Path("access.log.1").write_text("".join(march))
    april = [f"proxy-1  | {text}" for text in requests(APRIL, 10)]
    assert "proxy and web have each logged requests" in said(april, MARCH)
    assert "have each logged" not in said(april, APRIL)


def test_too_many_parts_are_no_note_of_a_period_in_which_all_have_their_names(monkeypatch):
    monkeypatch.setattr(report_of_logs, "HIGHEST_PARTS_MAX", 2)
    lines = requests(MARCH, host="a") + requests(APRIL, host="b") + requests(APRIL, 3, host="c")
    assert "those that were read last count as other" in said(lines, APRIL)
    assert "count as other" not in said(lines, MARCH)


@pytest.mark.parametrize("name", ["acme\N{NO-BREAK SPACE}ltd", "acme\N{WOMAN}\N{ZERO WIDTH JOINER}\N{ROCKET}"])
def test_an_invisible_character_is_named_as_the_cause_of_other(name):
    rows = [("03", "blue", 200), ("04", "blue", 200), ("04", name, 200), ("04", name, 503), ("04", name, 404)]
    lines = ["time,host,status\n", *(f"2024-{month}-04T10:00:00Z,{host},{status}\n" for month, host, status in rows)]
    assert "the joiner in an emoji, count as other: 2." in said(lines, APRIL)
    assert "invisible" not in said(lines, MARCH)
    assert "invisible" not in said(lines, APRIL, "--part-pattern", "^([a-z]+)")


def test_the_account_of_lines_in_a_document_has_no_option():
    lines = [line(ms=5), line(ms=9_000), line(path="/a")]
    document, _ = report(lines, "--fails-after", "5s", "--excluded", 'path="/a"')
    assert "Failed: 1 (too slow: 1). Left out: 1 (excluded by a rule: 1)." in document["accounting"][0]


EARLIER = "".join(requests(MARCH - timedelta(hours=1))).encode()


@pytest.mark.parametrize(
    ("name", "content", "is_damaged"),
    [
        ("access.log.1", EARLIER[:5_000] + bytes(9_000) + EARLIER[14_000:], True),
        ("access.log.1", EARLIER + bytes(4_096), True),
        ("access.log.1", bytes(9_000), True),
        ("access.log.1.gz", b"", True),
        ("access.log.1", b"", False),
        ("access.log.1.gz", gzip.compress(b""), False),
        ("access.log.1", bytes(3_000_000) + EARLIER, False),
        ("access.log.1", EARLIER.decode().encode("utf-16"), False),
    ],
    ids=["middle", "end", "all", "no archive", "empty", "archive of nothing", "copytruncate", "UTF-16"],
)
def test_a_file_that_has_lost_lines_is_named(name, content, is_damaged):
    Path(name).write_bytes(content)
    assert (f"in place of lines: {name}." in said(requests(MARCH), MARCH)) == is_damaged


def test_an_export_of_cloudwatch_may_name_the_stream_and_the_group():
    cells = (text.strip().replace('"', '""') for text in requests(MARCH, 10, status=503))
    rows = [f'2024-03-04 10:00:00.000,"{cell}",ecs/web/1,123:/ecs/web\n' for cell in cells]
    notes = " ".join(said(["@timestamp,@message,@logStream,@log\n", *rows], MARCH).split())
    assert "failed 10 (5xx or no response: 10) left out 0 unreadable 0" in notes
