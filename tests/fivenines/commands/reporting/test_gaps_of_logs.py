"""``fivenines report --log`` names gaps and doubtful runs, and takes ``--downtime`` and ``--idle``."""

import json
import re
from datetime import timedelta
from functools import cache
from pathlib import Path

import pytest

from tests.collector.logs.sample_lines import line
from tests.fivenines.commands.reporting.logged_april import APRIL, DAY, judged, minutes, quiet, run, table

pytestmark = pytest.mark.slow

DEAD = range(15 * DAY + 615, 15 * DAY + 700)
"""Tuesday 16 April, from 10:15 to 11:40."""
CUSTOMERS = """
services:
  api: {clients: {log: /var/log/api.log, part: host}}
customers:
  acme: {sla: gold, services: [api/acme]}
  birch: {sla: gold, services: [api/birch]}
"""
TIME = "2024-04-16T10:15:00Z to 2024-04-16T11:40:00Z"


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@cache
def office_log():
    return [
        text
        for minute in range(-7 * DAY, 33 * DAY, 5)
        if minute // DAY % 7 < 5 and 8 * 60 <= minute % DAY < 18 * 60 and minute not in DEAD
        for host in ("acme", "birch")
        for text in minutes(minute, host=host, total=1)
    ]


def document(pattern):
    (path,) = Path("reports").glob(pattern)
    return json.loads(path.read_text())


def test_a_gap_is_printed_once_with_the_option_that_makes_it_downtime():
    parts, messages = judged(office_log(), "--part host --format csv,json")
    assert [verdict for _, _, verdict, _ in parts] == ["met", "met"]
    # The last requests came at 10:10, and there usually is one every 150 seconds.
    assert re.findall("--downtime '(.*?)'", messages) == [TIME.replace("10:15:00", "10:12:30")]
    assert "Longest silence" not in messages
    report = document("*.json")
    assert "usually has" not in " ".join(report["missing"])
    assert "every five-minute interval" not in " ".join(report["accounting"])

    parts, messages = judged(office_log(), f"--part host --downtime '{TIME}'")
    assert parts == [("acme", "5100.0", "missed", "10.0"), ("birch", "5100.0", "missed", "10.0")]
    assert "usually has" not in messages
    assert messages.endswith("the worst was down 1 h 25 min in the contract's 30 d")


def test_an_idle_time_is_no_gap_and_changes_no_figure():
    parts, messages = judged(office_log(), "--part host --time-zone Europe/Berlin --idle '2024-04-16 12:15 to 1:40pm'")
    assert [seconds for _, seconds, _, _ in parts] == ["0.0", "0.0"]
    assert "Recorded as idle: 16 Apr 12:15 to 13:40 CEST." in messages
    assert "usually has" not in messages


def test_a_gap_in_which_requests_were_refused_says_so():
    refused = [line(host="acme", time=f"16/Apr/2024:11:{minute}:00 +0000", status=403) for minute in (10, 20)]
    _, messages = judged(office_log() + refused)
    assert "service had only left-out requests (such as 4xx or health checks) for 1 h 25 min" in messages
    assert "no requests" not in messages


def refused_lines(host, span=DEAD, **fields):
    times = (APRIL + timedelta(minutes=minute) for minute in span)
    return [line(host=host, time=f"{at:%d/%b/%Y:%H:%M:%S %z}", status=404, **fields) for at in times]


def only_birch_is_served():
    return office_log() + [text for minute in DEAD for text in minutes(minute, host="birch", total=1)]


def test_a_tenant_that_alone_is_refused_has_a_gap_of_its_own():
    lines = only_birch_is_served() + refused_lines("acme") + refused_lines("invented")
    parts, messages = judged(lines, "--part host --format csv,json,html")
    assert parts == [("acme", "0.0", "met", "0.0"), ("birch", "0.0", "met", "0.0")]
    assert re.findall("--downtime '(.*?)'", messages) == [f"{TIME} for acme"]
    assert [bool(each["refused_gaps"]) for each in document("*.json")["uptime"]] == [True, False]
    (page,) = Path("reports").glob("*.html")
    assert "acme had requests refused" in page.read_text()

    for kind, seconds in (("downtime", "5100.0"), ("idle", "0.0")):
        parts, messages = judged(lines, f"--part host --{kind} '{TIME} for acme'")
        assert [each[:2] for each in parts] == [("acme", seconds), ("birch", "0.0")]
        assert "refused" not in messages


def test_only_the_refused_tenants_statement_tells_of_it():
    run(only_birch_is_served() + refused_lines("acme"), "--part host --month 2024-04 --format html", more=CUSTOMERS)
    of_acme, of_birch = (path.read_text() for path in sorted(Path("reports").glob("statements-log/*.html")))
    assert ("acme had requests refused" in of_acme, "as a whole had" in of_acme) == (True, False)
    assert ("acme" in of_birch, "refused (4xx)" in of_birch) == (False, False)


def test_refusals_are_found_in_a_file_that_is_read_before_the_tenants_successes():
    Path("access.log.1").write_text("".join(only_birch_is_served()))
    _, messages = judged(refused_lines("acme"), "access.log.1 --part host")
    assert "acme had requests refused" in messages


@pytest.mark.parametrize(("path", "options"), [("/healthz", ""), ("/old", "--excluded 'path=\"/old\"'")])
def test_health_checks_and_excluded_requests_are_no_refusals(path, options):
    _, messages = judged(only_birch_is_served() + refused_lines("acme", path=path), f"--part host {options}")
    assert "refused" not in messages


def test_a_missed_objective_hides_no_long_gap():
    _, messages = run(office_log() + minutes(9 * 60, 30, failed=20), "--month 2024-04 --format json")
    assert "had no requests for 1 h 27 min" in messages
    assert "could change" not in messages
    (figures,) = document("*.json")["uptime"]
    assert (figures["gaps"], len(figures["long_gaps"])) == ([], 1)


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(("day", "is_doubted"), [(-5, False), (5, True), (35, False)])
def test_a_torn_line_puts_only_its_own_month_in_doubt(day, is_doubted, order):
    lines = [*quiet(range(-9, day)), quiet([day])[0][:40] + "\n", *quiet(range(day, 40))]
    _, messages = run(lines[::order], "--part host --month 2024-04 --format json", more=CUSTOMERS)
    for text in (messages, " ".join(document("statements-log/*.json")["missing"])):
        assert ("Unreadable lines in the logs: 1." in text) == is_doubted


def test_a_tenants_downtime_is_in_the_report_and_in_their_statement_alone():
    options = f"--part host --month 2024-04 --format csv,json --downtime '{TIME} for acme'"
    status, messages = run(office_log(), options, more=CUSTOMERS)
    assert status == 0, messages
    assert table("parts", "part", "downtime_seconds") == [("acme", "5100.0"), ("birch", "0.0")]
    assert messages.count("--downtime '") == 1  # it is still a gap for the others

    of_acme, of_birch = (document(f"statements-log/*-{name}-*.json") for name in ("acme", "birch"))
    assert [(row["kind"], row["downtime_seconds"]) for row in of_acme["downtime"]] == [("recorded", 5_100)]
    assert "an operator has recorded" in of_acme["accounting"][0]
    assert of_birch["accounting"][0] == "All figures come from access logs."
    assert of_birch["downtime"] == []
    assert "acme" not in json.dumps(of_birch)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--downtime '2024-04-16 10:15'", "needs a start and an end"),
        ("--downtime '16 April to 17 April'", "the start of --downtime: '16 April' is not a time"),
        ("--downtime '2024-04-16 10:15 to 2024-04-15 10:15'", "must be before"),
        ("--downtime '1h ago to in 1h'", "ends in the future"),
        (f"--downtime '{TIME} for acme'", "needs --part"),
        (f"--part host --downtime '{TIME} for acmee'", "Did you mean acme?"),
        (f"--part host --idle '{TIME} for acmee'", "--idle: the logs have no tenant"),
    ],
)
def test_a_wrong_time_is_refused_with_a_remedy(options, message):
    status, messages = run(minutes(0), options)
    assert (status, message in messages) == (2, True), messages


def test_downtime_outside_the_period_is_pointed_out():
    assert "That is outside 2024-04-01." in run(minutes(0), f"--downtime '{TIME}'")[1]


def test_a_silence_of_over_a_week_is_in_every_statement_and_its_month_is_not_the_default():
    lines = quiet([*range(-32, 10), *range(20, 32)])
    run(lines, "--part host --month 2024-04 --format json", more=CUSTOMERS)
    statement = document("statements-log/*.json")
    assert statement["uptime"][0]["uptime_verdict"] == "not_enough_watched"
    assert [note for note in statement["missing"] if "no line from 10 Apr 12:05 to 21 Apr 12:00" in note]

    assert "2024-03, " in run(lines, "--sla gold")[1]
    assert run(lines, "--sla gold --month 2024-04", "every: month")[1].count("The logs have no line") == 1
    as_downtime = "--downtime '2024-04-10 12:00 to 2024-04-21 12:00'"
    assert "The logs have no line" not in run(lines, f"--sla gold --month 2024-04 {as_downtime}")[1]


def test_tenants_without_any_success_are_named_to_the_operator_and_summed_up():
    dead = [text for day in range(30) for n in range(5) for text in minutes(day * DAY, host=f"t{n}", total=1, failed=1)]
    terms = "down_at: 5 %, min_outage: 5m"
    _, messages = judged(quiet(range(-2, 33)) + dead, "--part host --format csv,json", terms)
    for text in (messages, " ".join(document("*.json")["missing"])):
        assert len(re.findall(r"No request of service/t\d succeeded from 1 Apr .*?; 30 failed", text)) == 3
        assert "in which no request succeeded: service/t3, service/t4." in text


def test_a_run_that_is_open_at_the_end_of_the_period_is_named():
    failing = [text for day in (26, 27, 28) for text in minutes(day * DAY, host="birch", total=1, failed=1)]
    lines = quiet(range(-2, 32)) + minutes(DAY, host="birch") + failing
    _, messages = judged(lines, "--part host", "every: month")
    assert "The last request of service/birch in this period failed" in messages


def test_one_servers_missing_day_is_told_to_the_operator_and_to_no_customer():
    hours = range(0, 5 * DAY, 60)
    Path("web2.log").write_text("".join(text for at in hours if at // DAY != 2 for text in minutes(at + 1, total=1)))
    lines = [text for at in hours for text in minutes(at, total=1)]
    _, messages = run(lines, "web2.log --part host --format json", more=CUSTOMERS)
    note = "web2.log has no lines from 2 Apr 23:05 to 4 Apr 00:00 UTC"
    assert note in messages
    assert note in document("*.json")["missing"][0]
    assert "web2" not in json.dumps(document("statements-log/*.json"))
