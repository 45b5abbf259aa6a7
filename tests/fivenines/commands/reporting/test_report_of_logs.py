"""``fivenines report --log``, from files to the report."""

import gzip
import html
import json
import random
import re
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines import cli
from fivenines.log_report import parallel
from tests.collector.logs.sample_lines import FORMATS, line
from tests.fivenines.commands.reporting.log_runs import report, run

START = datetime(2024, 3, 4, 10, tzinfo=UTC)
DAY_MINUTES = 1440


@pytest.fixture(autouse=True)
def _in_an_empty_home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    for variable in ("HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME"):
        monkeypatch.setenv(variable, str(tmp_path))


def five_minutes(minute, *, host="acme", total=60, failed=0, **values):
    """Return a tenant's lines, from the first second of an interval to its last."""
    lines = []
    for number in range(total):
        moment = START + timedelta(minutes=minute, seconds=299 * number // (total - 1))
        lines.append(
            line(host=host, time=f"{moment:%d/%b/%Y:%H:%M:%S %z}", status=503 if number < failed else 200, **values)
        )
    return lines


def test_each_tenant_has_its_downtime_from_rotated_files_in_any_order():
    lines = five_minutes(0, failed=60) + five_minutes(5, failed=12)
    lines += five_minutes(0, host="calm") + five_minutes(5, host="tiny", total=3, failed=3)
    random.Random(0).shuffle(lines)
    Path("access.log.1.gz").write_bytes(gzip.compress("".join(lines[:90]).encode()))

    document, messages = report(lines[90:], "--name", "api", "--objective", "99.9")

    parts = document["parts"]
    assert {part["part"]: part["downtime_seconds"] for part in parts} == {
        "acme": 360,
        "tiny": 60 + 60 + 10,
        "calm": 0,
    }
    assert {(part["service"], part["objective"]) for part in parts} == {("api", 0.999)}
    assert "Read 183 lines from 2 files" in messages
    assert "acme 40.00 % 6 min 72 of 120" in messages


def test_it_says_what_became_of_every_line():
    lines = [line()] * 5 + [line(status=502)] * 3 + [line("apache", status=499), "heading\n", "\n"]
    lines += [
        line(status=404),
        line(status=499, ms=5),
        line(agent="fivenines-canary"),
        line(path="/a"),
        line(path="/b"),
    ]
    _, messages = report(lines, "--excluded", 'path="/a"', "--excluded", 'path="/b"')
    assert "Read 15 lines from 1 file" in messages
    assert "good 5 failed 4 (5xx or no response: 3; the caller gave up: 1)" in messages
    assert (
        "left out 5 (4xx: 1; the caller left within a second: 1; excluded by a rule: 2; probes of fivenines: 1)"
        in messages
    )
    assert "unreadable 1 " in messages


def test_health_checks_hide_no_outage_and_the_report_says_that_they_are_left_out():
    checks = five_minutes(0, total=600, path="/healthz") + five_minutes(0, total=600, agent="kube-probe/1.29")
    document, messages = report(five_minutes(0, failed=60) + checks)
    assert document["parts"][0]["downtime_seconds"] == 300
    assert "left out 1,200 (health checks: 1,200)" in messages
    assert "Health checks are left out." in " ".join(document["accounting"])


def test_the_ten_tenants_with_the_most_downtime_are_listed():
    _, messages = report(text for n in range(1, 13) for text in five_minutes(0, host=f"tenant{n}", failed=n))
    assert re.findall(r"tenant(\d+)", messages.partition("Worst of 12")[2]) == [str(n) for n in range(12, 2, -1)]


def test_an_outage_is_listed_and_no_estimate_however_old_the_log_is():
    document, messages = report(five_minutes(0, failed=1) + five_minutes(60, failed=12))
    (outage,) = (each for each in document["downtime"] if each["kind"] == "outage")
    assert (outage["downtime_seconds"], outage["summary"]) == (60, "100 % of requests failed")
    assert document["uptime"][0]["downtime_seconds"] == 65
    assert not document["uptime"][0]["uptime_estimated"]
    assert "; down 1 min 5 s in 1 h 5 min of watched time" in messages


@pytest.mark.slow
def test_an_outage_names_its_tenant_unless_the_others_failed_too():
    of_acme = five_minutes(0, total=600, failed=300) + five_minutes(0, host="calm", failed=1)
    of_all = five_minutes(60, total=600, failed=600) + five_minutes(60, host="calm", failed=60)
    document, _ = report(of_acme + of_all)
    assert [row["parts"] for row in document["downtime"]] == [["acme"], []]

    page = Path(run(of_acme, "--part", "host", formats="html").stdout.strip()).read_text()
    assert re.search(r"which hit \w+ acme", page)
    assert "alarm engine" not in page


def test_a_log_is_watched_from_its_first_request_to_its_last():
    document, _ = report([*five_minutes(-30), line(status=404), *five_minutes(30)])
    assert document["uptime"][0]["watched_seconds"] == 65 * 60
    assert document["uptime"][0]["objective"] == 0.9999


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "start", "days", "requests"),
    [
        ([], "2024-02-29T00:00Z", 5, 120),
        (["--time-zone", "Asia/Tokyo"], "2024-02-29T00:00+09:00", 5, 120),
        (["--month", "2024-02"], "2024-02-01T00:00Z", 29, 60),
        (["--week", "2024-W10"], "2024-03-04T00:00Z", 7, 60),
    ],
)
def test_the_period_is_the_chosen_one_or_the_days_with_requests_within_a_year(options, start, days, requests):
    lines = five_minutes(-400 * DAY_MINUTES) + five_minutes(-4 * DAY_MINUTES) + five_minutes(0)
    document, messages = report(lines, *options)
    assert document["start"] == datetime.fromisoformat(start).timestamp()
    assert document["end"] - document["start"] == days * 86_400
    assert document["parts"][0]["requests"] == requests
    assert sum(map(int, re.findall(r"(?:left out|does not cover): (\d+)\.", messages))) == 180 - requests


@pytest.mark.slow
def test_each_reason_to_leave_out_requests_has_its_own_note():
    tomorrow = f"{datetime.now(UTC) + timedelta(hours=12):%d/%b/%Y:%H:%M:%S %z}"
    lines = [line(time="01/Jan/1970:00:00:41 +0000"), *five_minutes(0), *five_minutes(DAY_MINUTES, total=7)]
    _, messages = report([*lines, line(time=tomorrow) * 2], "--week", "2024-03-04")
    assert "taken to begin on 04 Mar 2024 10:00. Earlier requests are left out: 1." in messages
    assert "Requests outside 2024-03-04, which this report does not cover: 7." in messages
    assert "in the future are left out: 2." in messages
    assert "left out:" not in report(five_minutes(0))[1]


def test_a_given_format_names_the_tenant():
    document, _ = report(["2024-03-04T10:00:02Z|blue|503\n"], "--log-format", "$time_iso8601|$host|$status")
    assert [(part["part"], part["failed_requests"]) for part in document["parts"]] == [("blue", 1)]


@pytest.mark.slow
@pytest.mark.parametrize("part", ["host", "path"])
def test_it_writes_only_the_report_and_no_address_or_query_string(part, caplog):
    private = {"client": "203.0.113.99", "path": "/cart?who=marker"}
    lines = [line(name, status=status, **private) for name in FORMATS for status in (200, 503)]
    result = run([*lines, "203.0.113.99 ?who=marker\n"], "--part", part, formats="html,csv,json")
    assert result.exit_code == 0, result.output
    written = [Path(name) for name in result.stdout.splitlines()]
    assert set(Path().rglob("*")) == {Path("access.log"), Path("reports"), *written}
    for text in (result.output, caplog.text, *(path.read_text() for path in written)):
        assert "203.0.113.99" not in text
        assert "=marker" not in text


@pytest.mark.slow
def test_less_than_a_fifth_of_each_file_may_be_unreadable():
    Path("access.log.1").write_text(line() * 100)
    assert run([line()] * 17 + ["noise\n"] * 4).exit_code == 0
    assert "access.log: 4 of 20 lines are not understood" in run([line()] * 16 + ["noise\n"] * 4).stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "options", "message"),
    [
        ([], [], "the logs are empty"),
        (["noise\n"], [], "1 of 1 lines are not understood"),
        ([line("combined")], ["--part", "host"], "show where with --log-format"),
        ([line(status=404)] * 2, [], "none of the 2 lines counts"),
        ([line("combined")], ["--part", "host"], "log_format tenants '$host $remote_addr"),
        ([line("common")], ["--part", "host"], "In Apache, put %{Host}i"),
        ([line("haproxy")], ["--part", "host"], "capture request header Host"),
        ([line("caddy")], ["--part", "tenant"], "no line has the field tenant"),
        ([line()], ["--excluded", 'route="/health"'], "no line has the field route"),
        ([line()], ["--part", "path", "--part-pattern", "^/org/(.+)"], "no request has a part"),
        ([line()], ["--log-format", "$msec $host"], "a log format needs $status"),
        ([line()], ["--log-format", "$status $host"], "one of $time_local"),
        ([line()], ["--month", "2024-01"], "no request in 2024-01; they cover 2024-03-04"),
        ([line()], ["--time-zone", "Mars/Base"], "Mars/Base"),
        ([line()], ["missing.log"], "no file matches missing.log"),
        ([line()], ["."], "is a folder"),
        ([line()], ["--send"], "--log uses no configuration"),
    ],
)
def test_a_refusal_names_the_cause_and_quotes_no_line_that_was_read(lines, options, message):
    result = run(lines, *options)
    assert result.exit_code != 0
    assert message in result.stderr
    assert "192.0.2.7" not in result.output
    assert "page=2" not in result.output
    assert not Path("reports").exists()


def test_no_tenant_is_flawless_in_the_time_before_the_host_was_logged():
    document, messages = report(five_minutes(0, host="192.0.2.1", failed=60) + five_minutes(5))
    assert [(part["part"], part["watched_seconds"]) for part in document["parts"]] == [("acme", 300)]
    assert "The first 5 min of the logs are left out" in messages


@pytest.mark.parametrize("options", [[], ["--sla", "gold"]])
def test_the_report_has_what_the_terminal_says_about_the_lines(options):
    Path("fivenines.yaml").write_text("slas: {gold: {target: 99.9 %, down_at: 5 %}}")
    lines = [line("haproxy"), line(path="/healthz"), line("apache", status=499), line(status=404), "# hi\n", "noise\n"]
    Path("access.log.copy").write_text("".join(lines))

    result = run(lines, *options, formats="html,json")

    page, document = (next(Path("reports").glob(pattern)).read_text() for pattern in ("*.html", "*.json"))
    summary, _, method = html.unescape(page).partition("How this was counted")
    assert all("Unreadable lines in the logs: 1." in text for text in (result.stderr, summary, document))
    for note in ("Read 6 lines from 1 file", "access.log.copy is not counted", "taken to be in UTC"):
        assert all(note in text for text in (result.stderr, method, document))
    assert (
        "Good: 1. Failed: 1 (the caller gave up: 1). Left out: 2 (4xx: 1; health checks: 1). Unreadable: 1." in method
    )


def test_a_log_is_read_from_standard_input():
    packed = gzip.compress("".join(five_minutes(0, failed=12)).encode())
    result = CliRunner().invoke(cli.app, "report --format json --log -", input=packed)
    assert json.loads(Path(result.stdout.strip()).read_text())["uptime"][0]["downtime_seconds"] == 60


def test_skip_makes_other_lines_of_messages_but_not_of_failures():
    _, messages = report([line(), "worker: idle\n" * 9, "worker: GET /cart gave 503\n"], "--skip", "^worker: ")
    assert "unreadable 1 other lines 9" in messages


@pytest.mark.parametrize(
    ("text", "given"),
    [
        ('{"@at": 1709546402, "out": {"rc": 503}, "site": "blue"}\n', "{time: @at, status: out.rc, host: site}"),
        ('503 blue [04/Mar/2024:10:00:02 +0000] "GET / HTTP/1.1"\n', r'LogFormat "%>s %{Host}i %t \"%r\"" ours'),
    ],
)
def test_keys_and_apaches_format_can_be_given(text, given):
    document, _ = report([text], "--log-format", given)
    assert [(part["part"], part["failed_requests"]) for part in document["parts"]] == [("blue", 1)]


@pytest.mark.parametrize("is_outage_first", [True, False])
def test_haproxys_dead_listen_section_fails_in_either_order_of_the_files(is_outage_first):
    healthy = line("haproxy").replace("web~ shop/s1", "shop shop/s1")
    unanswered = line("haproxy", status=503, ending="SC--")
    outage = unanswered.replace("web~ shop/s1", "shop shop/<NOSRV>") * 3 + unanswered.replace("shop/s1", "web/<NOSRV>")
    first, second = (outage, healthy) if is_outage_first else (healthy, outage)
    Path("access.log.1").write_text(second)
    messages = " ".join(run([first]).stderr.split())
    assert "good 1 failed 3 (5xx or no response: 3) left out 1 (for no backend of HAProxy: 1)" in messages


@pytest.mark.slow
def test_several_processes_give_the_same_report_as_one(monkeypatch):
    lines = []
    for number in range(70):
        lines += [*five_minutes(5 * number, host=f"t{number % 7}", total=2000, failed=9 * number), "noise\n", "# hi\n"]
    assert sum(map(len, lines)) > 1.2 * parallel.ALONE_CHARACTERS
    monkeypatch.setattr(parallel, "_cores", lambda: 1)
    alone, said_alone = report(lines)
    monkeypatch.setattr(parallel, "_cores", lambda: 2)
    together, said_together = report(lines)
    assert together | {"computed_at": 0} == alone | {"computed_at": 0}
    assert said_together == said_alone
    assert "good 118,265 failed 21,735" in said_together


@pytest.mark.slow
def test_a_process_that_dies_ends_the_command_with_a_plain_message(monkeypatch):
    monkeypatch.setattr(parallel, "_cores", lambda: 2)
    monkeypatch.setattr(parallel, "ALONE_CHARACTERS", 0)
    monkeypatch.setattr(parallel, "_prepare_process", sys.exit)
    result = run([line()])
    assert result.exit_code == 2
    assert "a process that was reading the logs has died" in result.stderr
    assert not Path("reports").exists()
