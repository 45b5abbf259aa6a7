"""``fivenines report --log`` shows a line of a log that it refuses, and the way to read it."""

import json
import random
import re
import shlex
from datetime import UTC, datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from typer.testing import CliRunner

from fivenines import cli
from tests.collector.logs.sample_lines import judged, line

ENTRIES = [{"time": "2024-03-14T10:00:00Z", "status": 200}] * 9


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(content, *options, status=2):
    Path("a.log").write_bytes(content if isinstance(content, bytes) else content.encode())
    words = ["report", "--format", "json", "--log", "a.log", *options]
    result = CliRunner().invoke(cli.app, words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.stderr


def requests(shape):
    """Return 16 successes and 4 failures. The first one's size looks like a status."""
    statuses = ["200"] * 16 + ["503"] * 4
    return "".join(shape.replace("RC", rc).replace("SIZE", str(200 + 17 * n)) + "\n" for n, rc in enumerate(statuses))


def proposals(message):
    return list(map(shlex.split, re.findall("(?m)^  --.*", message)))


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        requests("visit 10.00.02 on 14.03.2024 answered RC"),
        requests("03/14/2024 10:00:02 AM|SIZE|RC|it's|/cart"),
        requests('[14-03-2024 10:00:02.123 +0100] "GET /a?b=c HTTP/1.1" RC SIZE "a browser"'),
        requests("1710410402.5\tSIZE\tRC\tshop.test"),
        requests("2024-03-14 10:00:02 took 200 ms, code:RC"),
        requests("Mar 14 10:00:02 lb haproxy[7]: 1710410402 192.0.2.7:404 GET /cart RC web"),
        requests("2024-03-14T10:00:02.123456789Z answered RC"),
        requests('{"at": 1710410402000, "bytes": 200, "n": SIZE, "out": {"rc": RC}}'),
        requests('{"at": "14/03/2024 10:00:02", "n": SIZE, "rc": RC}'),
        requests("when=2024-03-14T10:00:02Z size=200 rc=RC"),
        "Seen at;Length;Result\n" + requests("2024-03-14 10:00:02;200;RC"),
        requests("2024-03-14 10:00:02,SIZE,/cart,RC"),
        requests(line(status="RC", time="14/03/2024 10:00:02").strip()),
        requests(line(status="RC", time="14/Mar/2024:10:00:02 +0000") + "[job SIZE0] it's done\n\u2009idle"),
        requests("1710410402 RC\nworker is idle"),
    ],
    ids=lambda text: text[:40],
)
def test_a_proposal_can_be_pasted_and_counts_right(text):
    (options,) = proposals(run(text))
    messages = " ".join(run(text, *options, status=0).split())
    assert "good 16 failed 4 (5xx or no response: 4) left out 0 unreadable 0" in messages
    assert list(Path("reports").glob("*2024-03-14*"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "time", "start"),
    [
        ("time,tenant,status,duration_ms", "14/03/2024 10:00:02", "09:00"),
        ("date,time,tenant,status,duration_ms", "14/03/2024,10:00:02", "09:00"),
        ('"TimeGenerated [UTC]",tenant,httpStatus_d,timeTaken_d', '"3/14/2024, 1:00:02.391 PM"', "13:00"),
        ('"TimeGenerated [UTC]",tenant,httpStatus_d,timeTaken_d', '"14/03/2024, 1:00:02.391 pm"', "13:00"),
        ('"TimeGenerated [Local Time]",tenant,httpStatus_d,timeTaken_d', "14/03/2024 10:00:02.391", "09:00"),
    ],
)
def test_the_proposal_for_an_unusual_date_keeps_all_columns_and_the_zone(header, time, start):
    text = f"{header}\n{time},acme,200,31000\n" + requests(f"{time},acme,RC,12")
    wanted = ["--part", "tenant", "--fails-after", "30s", "--time-zone", "Europe/Berlin"]
    (options,) = proposals(run(text, *wanted))
    assert "good 16 failed 5" in " ".join(run(text, *wanted, *options, status=0).split())
    first, *_ = judged(text, part="tenant", format=options[1], zone=ZoneInfo("Europe/Berlin"))
    assert (first.part, f"{datetime.fromtimestamp(first.ended_at, UTC):%d %H:%M}") == ("acme", f"14 {start}")


@pytest.mark.slow
def test_an_ambiguous_date_gets_both_readings():
    message = run(requests("03/04/2024 10:00:02 RC"))
    assert "do not show whether the day comes first" in message
    formats = [given for _, given in proposals(message)]
    assert formats == ["%{%d/%m/%Y %H:%M:%S}t $status", "%{%m/%d/%Y %H:%M:%S}t $status"]


@pytest.mark.slow
@pytest.mark.parametrize("fields", ["SIZE", "502", "200 ms", "bytes=200", "took 200", "200 RC", "200 503"])
def test_no_size_or_duration_is_proposed_as_the_status(fields):
    assert not proposals(run(requests(f"1710410402 /cart {fields}")))


@pytest.mark.slow
def test_no_proposal_loses_requests():
    assert not proposals(run("1710410402 GET /cart 200\n" * 30 + "failed: GET /cart with 503\n"))
    assert not proposals(run(line() * 9 + "worker is idle\nworker answered 200\n" * 9))


@pytest.mark.slow
def test_it_says_if_a_proposal_does_not_fit_the_other_files():
    Path("b.log").write_text(requests("1710410402 RC"))
    assert "Read the lines of each format separately" in run(line() * 20, "b.log")


@pytest.mark.slow
def test_a_typical_line_is_shown_with_its_number_even_from_a_pipe(monkeypatch):
    monkeypatch.setattr("collector.logs.files.BLOCK_BYTES", 1000)
    text = line() * 20 + "\n<stray>\n" + "a|b|c\n" * 30
    assert "/dev/stdin, line 23:\n  a|b|c\n" in CliRunner().invoke(cli.app, "report --log -", input=text).stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "options", "name"),
    [
        (line("combined", status="OK"), [], "the common or combined format"),
        (line("haproxy", status="OK"), [], "HAProxy's format"),
        (line("combined", status="OK", path="/x" * 500), [], "the common or combined format"),
        ("1710410402|\ta|OK\n", ["--log-format", "$msec|$host|$status"], "the given format"),
    ],
)
def test_the_mark_is_where_reading_stopped(text, options, name):
    shown, mark = run(text, *options).splitlines()[2:4]
    assert shown[mark.index("^") :].startswith("OK")
    assert name in mark


@pytest.mark.slow
def test_a_shown_line_is_short_and_cannot_steer_the_terminal():
    message = run("\x1b]0;title\x07\x9b\u202e " + "long " * 900 + "\n")
    assert all(map(str.isprintable, message.split("\n")))
    assert r"\x1b]0;title\x07" in message
    assert len(message) < 700


@pytest.mark.slow
@pytest.mark.parametrize(
    ("content", "remedy"),
    [
        (json.dumps({"events": ENTRIES}, indent=2), "jq -c '.events[]' a.log"),
        pytest.param(f"{json.dumps({'records': ENTRIES})}\n" * 9, "jq -c '.records[]' a.log", id="short batches"),
        pytest.param(f"{json.dumps({'records': ENTRIES * 200})}\n" * 9, "jq -c '.records[]' a.log", id="long batches"),
        (f"{json.dumps(ENTRIES[0], indent=2)}\n" * 9, "jq -c '.' a.log"),
        (requests('192.0.2.7 - "GET / HTTP/1.1" RC'), "kubectl logs --timestamps"),
        (requests("2024-03-14 10:00:02,200 GET /cart"), "have no status"),
        (requests("2024-03-14 10:00:02 10.0.0.1 GET /cart - 80 - 192.0.2.7 curl - RC 0 0 SIZE"), "'#Fields: …'"),
        (requests("2024-03-14 10:00:02,SIZE,/cart,RC"), "CSV without a header"),
        (line(time="04/Mar/2999:10:00:02 +0000"), "The times lie in the future"),
        (line(time="31/Feb/2024:10:00:02 +0000") * 9, "a time that is invalid"),
        (random.Random(0).randbytes(9000), "binary data"),
    ],
    ids=lambda value: value[:20],
)
def test_another_cause_is_named_with_its_remedy(content, remedy):
    assert remedy in run(content)


def test_a_known_format_needs_no_option():
    assert "leave out --log-format" in run(line(), "--log-format", "$msec $status")


@pytest.mark.parametrize(
    ("row", "cause"),
    [
        ("1.71041E+12,RC,7", "The time 1.71041E+12 has been rounded"),
        ("14.03.2024 10:00,RC,7", "The time has no seconds"),
        ("3/14/2024 9:00,RC,7", "The time has no seconds"),
        ("2024-03-14 10:00,RC,7", "The time has no seconds"),
        ("2024-03-14 10:00:02,RC,long", "The duration 'long' is not understood"),
    ],
)
def test_a_cell_that_cannot_be_read_is_named_with_its_line(row, cause):
    message = run("Requests\ntime,status,duration_ms\n" + requests(row), "--fails-after", "30s")
    assert "a.log, line 3" in message
    assert cause in message


@pytest.mark.slow
def test_the_keys_under_a_title_are_proposed():
    message = run("sep=;\nSeen at;Result\n" + requests("2024-03-14 10:00:02;RC"))
    assert proposals(message) == [["--log-format", "{status: Result, time: Seen at}"]]


def test_the_last_day_of_the_calendar_meets_the_limit_of_days():
    assert "choose at most 366" in run(line(), "--from", "2024-03-01", "--to", "9999-12-31")
