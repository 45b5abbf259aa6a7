"""``report --log`` says what a missed verdict rests on, and its option leaves that out."""

import re
import shlex
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from tests.collector.logs.sample_lines import line
from tests.fivenines.commands.reporting.log_runs import report, run

START = datetime(2024, 3, 4, 10, tzinfo=UTC)
SLA = "slas: {gold: {target: 99.9 %, down_at: 5 %, credits: {99.9 %: 10 %}}}"
DAY = ("--from", "2024-03-04", "--to", "2024-03-04")


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def requests(seconds, **values):
    times = (f"{START + timedelta(seconds=second):%d/%b/%Y:%H:%M:%S %z}" for second in seconds)
    usual = {"host": "acme", "path": "/cart"}
    return [line(time=time, client=f"192.0.2.{number % 200}", **(usual | values)) for number, time in enumerate(times)]


HEALTHY = requests(range(0, 7200, 60)) + requests(range(5, 7200, 60), host="birch")
OUTAGE = range(1000, 3000, 5)


def notes_in(messages):
    return re.findall(r"The result for (.*?) rests on (.*?): .*? --excluded ('.*?') leaves them out, but", messages)


@pytest.mark.slow
@pytest.mark.parametrize("options", [DAY, ("--sla", "gold", *DAY)])
@pytest.mark.parametrize(
    ("values", "kind"),
    [({"status": 499}, "callers that gave up waiting"), ({"status": 503, "path": "/login"}, "requests for /login")],
)
def test_a_missed_verdict_names_the_kind_that_it_rests_on(values, kind, options):
    Path("fivenines.yaml").write_text(SLA)
    lines = HEALTHY + requests(OUTAGE, **values)

    document, messages = report(lines, *options)

    ((names, said, option),) = notes_in(messages)
    assert ("acme" in names, "birch" in names, said) == (True, False, kind)
    assert any("400 of 400 failures" in note for note in document["missing"])
    without, _ = report(lines, *options, "--excluded", *shlex.split(option))
    assert not any(part["downtime_seconds"] for part in without["parts"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "division", [[], ["--part", "host"], ["--part", "host", "--part-pattern", "^(acme|birch)$"]], ids=str
)
def test_scanners_at_the_bare_address_are_named_with_an_option_that_works(division):
    lines = HEALTHY + requests(OUTAGE, status=504, host="203.0.113.7")
    ((names, _, option),) = notes_in(run(lines, *division).stderr)
    assert names == "the service"
    assert re.search(r"good +240\n +failed +0\n", run(lines, *division, "--excluded", *shlex.split(option)).stderr)


def test_an_outage_of_the_usual_traffic_gets_no_note():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503))
    assert "missed" in messages
    assert not notes_in(messages)


def test_a_verdict_that_is_not_missed_gets_no_note():
    _, messages = report(HEALTHY + requests([1000], status=499), "--objective", "90 %")
    assert not notes_in(messages)


@pytest.mark.slow
def test_only_the_failures_of_the_period_decide():
    day_before = requests(range(-86_400, -80_000, 5), status=499)
    _, messages = report(day_before + HEALTHY + requests(OUTAGE, status=503), *DAY)
    assert not notes_in(messages)


def test_a_host_that_only_got_4xx_gets_no_statement_even_if_those_count_as_good():
    Path("fivenines.yaml").write_text(SLA)
    lines = HEALTHY + requests(range(9), host="scanner", status=404)
    document, _ = report(lines, "--sla", "gold", "--good", 'status=~"4.."')
    assert {part["part"] for part in document["parts"]} == {"acme", "birch"}


def test_a_health_check_is_called_regularly_and_a_scanner_is_not():
    monitor = requests(range(0, 7200, 300), path="/v1-health")
    scanner = requests([100, 101, 4000], path="/actuator/env")
    _, messages = report(sorted(HEALTHY[::4] + monitor + scanner))
    assert re.findall("ends a run of failures.*? --excluded '(.*?)'", messages) == ['path=~"/v1-health"']


@pytest.mark.slow
def test_a_result_that_rests_on_recorded_downtime_blames_no_request():
    lines = HEALTHY + requests(range(1000, 1030), status=499)
    assert notes_in(report(lines)[1])
    assert not notes_in(report(lines, "--downtime", "2024-03-04 11:00 to 11:30")[1])


@pytest.mark.slow
def test_the_last_line_explains_a_verdict_that_seems_to_contradict_its_uptime():
    lines = requests(range(-36_000, 45_000, 60)) + requests(range(1000, 1140), status=503)
    _, messages = report(lines, "--objective", "99.84 %", *DAY)
    assert "that meets the objective, which allows 2 min 18 s in the whole period" in messages


def test_the_last_line_says_how_many_tenants_have_missed():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503))
    assert messages.endswith("tenants that missed the objective: 1 of 2")
