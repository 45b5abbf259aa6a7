"""``report --log`` lists the hosts, routes and user agents behind the downtime, and suggests no option."""

import html
import re
import zipfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from fivenines.log_report import file_texts, kind_tally, parallel
from tests.collector.logs.sample_lines import FORMATS, line
from tests.fivenines.commands.reporting.log_runs import report, run

START = datetime(2024, 3, 4, 10, tzinfo=UTC)
SLA = "slas: {gold: {target: 99.9 %, down_at: 5 %, credits: {99.9 %: 10 %}}}\n"
DAY = ("--from", "2024-03-04", "--to", "2024-03-04")
HOUR, DAY_SECONDS = 3_600, 86_400


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def _as_in_a_large_log(monkeypatch):
    monkeypatch.setattr(parallel, "FULLY_READ_CHARACTERS", 0)
    monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)


def requests(seconds, **values):
    times = (f"{START + timedelta(seconds=second):%d/%b/%Y:%H:%M:%S %z}" for second in seconds)
    return [line(time=time, **({"host": "acme", "path": "/cart"} | values)) for time in times]


def rows(lines, *options):
    """Return the failures and the successes of each kind."""
    document, _ = report(lines, *options)
    return {kind["name"]: (kind["failures"], kind["successes"]) for kind in document["failing_kinds"]}


HEALTHY = requests(range(0, 7200, 60)) + requests(range(5, 7200, 60), host="birch")
OUTAGE = range(1000, 3000, 5)
OFFICE_HOURS = [second for second in range(0, 5 * DAY_SECONDS, 300) if second % DAY_SECONDS < 8 * HOUR]
OFFICE = requests(OFFICE_HOURS[::2]) + requests(OFFICE_HOURS[1::2], host="birch")
NIGHTS_TOO = range(30, 4 * DAY_SECONDS, 2 * HOUR)
BURST = requests([HOUR + number // 10 for number in range(600)], status=500)
DEAD_HOST = requests(NIGHTS_TOO, status=502, host="old")
SWEEPS = [
    each
    for number, second in enumerate(NIGHTS_TOO)
    for each in requests([second], status=503, path=("/.env", "/wp-login.php", "/xmlrpc.php")[number % 3])
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failures", "name"),
    [
        (DEAD_HOST, "host old"),
        (requests(NIGHTS_TOO, status=504, host="203.0.113.7"), "bare IP address"),
        (
            requests(NIGHTS_TOO, status=503, agent="Crawler/1.0 (it's a robot)"),
            "user agent “Crawler/1.0 (it's a robot)”",
        ),
        (requests(NIGHTS_TOO, status=499, path="/export/17?key=secret"), "route /export/*"),
        (SWEEPS, "3 routes that never worked (such as /.env)"),
    ],
    ids=["host", "address", "agent", "route", "routes"],
)
def test_the_result_rests_on_the_kind_with_most_downtime_and_not_most_failures(failures, name):
    messages = " ".join(run(OFFICE + BURST + failures, formats="html").stderr.split())

    assert re.search(rf"all lines Requests about (99|100) % 48 0 {re.escape(name)} ", messages)
    basis = f"result rests on the {name}, and on 32 failed requests, from which most of the downtime is estimated"
    assert messages.endswith(f"the service's {basis}")
    assert "--excluded" not in messages
    (page,) = Path("reports").glob("*.html")
    assert f"missed its objective. The service's {basis}." in html.unescape(page.read_text())


@pytest.mark.slow
def test_a_dead_host_is_named_although_the_route_that_is_called_there_has_more_downtime():
    hook = requests(OFFICE_HOURS[::9], path="/hook") + requests(range(HOUR, HOUR + 900, 60), status=502, path="/hook")
    _, messages = report(OFFICE + hook + requests(NIGHTS_TOO[5:11], status=502, host="old", path="/hook"))
    assert "rests on the host old" in messages


@pytest.mark.slow
def test_rarely_read_pages_beside_others_that_work_keep_their_own_rows():
    rare = requests([HOUR], status=500, path="/wiki/Ash") + requests([2 * HOUR], status=500, path="/wiki/Elm")
    found = rows(OFFICE + requests([0], path="/wiki/Start") + rare)
    assert [name for name in found if "route" in name] == ["route /wiki/Ash", "route /wiki/Elm"]


def test_an_outage_of_the_usual_traffic_is_listed_but_rests_on_nothing():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503) + requests(OUTAGE, status=503, host="birch"))
    assert "about 100 % 800 240 route /cart " in messages
    assert "about 50 % 400 120 host birch " in messages
    assert "rests on" not in messages


def test_an_outage_of_all_hosts_does_not_rest_on_the_one_that_happened_to_fail_most():
    birch = requests(OUTAGE, status=503, host="birch") + requests(range(1000, 3000, 20), status=503, host="birch")
    _, messages = report(HEALTHY + requests([0]) + requests(OUTAGE, status=503) + birch)
    assert "missed" in messages
    assert "rests on" not in messages


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "is_named"),
    [
        ((), True),
        (("--sla", "gold"), True),
        (("--objective", "90 %"), False),
        (("--downtime", "2024-03-04 11:00 to 11:59"), False),
        (("--sla", "gold", "--part", "host"), False),
    ],
    ids=["objective", "SLA", "met", "recorded downtime", "several tenants"],
)
def test_only_a_missed_result_of_the_whole_service_rests_on_a_kind(options, is_named):
    Path("fivenines.yaml").write_text(SLA)
    result = run(HEALTHY + requests(OUTAGE, status=503, path="/login"), *DAY, *options, formats="html")
    (page,) = Path("reports").glob("*.html")
    for text in (result.stderr, page.read_text()):
        assert "route /login" in text
        assert ("result rests on the route /login" in text) == is_named


def test_failures_are_those_of_the_period_and_successes_those_of_all_lines():
    day_before = requests([-86_000], path="/pay") + requests([-85_000], status=500, path="/pay")
    assert rows(day_before + HEALTHY + requests([9], status=500, path="/pay"), *DAY)["route /pay"] == (1, 1)
    assert rows(day_before + HEALTHY, *DAY) == {}


@pytest.mark.slow
@pytest.mark.usefixtures("_as_in_a_large_log")
def test_a_large_log_estimates_the_successes_of_routes_and_calls_none_dead():
    _, messages = report(requests(range(4 * HOUR)) + SWEEPS[:2] + requests([77], status=500))
    assert re.search(r"about \d+ % 1 about 14,400 route /cart ", messages)
    assert re.search(r"about \d+ % 1 few or none route /.env ", messages)
    assert re.search(r"about 100 % 3 14,400 host acme ", messages)


def test_invented_user_agents_make_the_successes_an_estimate_and_do_not_hide_the_usual_one(monkeypatch):
    monkeypatch.setattr(kind_tally, "VALUES_MAX", 10)
    invented = [line(agent=f"agent {number}") for number in range(20)]
    _, messages = report([*invented, line(agent="usual") * 30, line(agent="usual", status=500)])
    assert "about 100 % 1 about 30 user agent “usual” " in messages


@pytest.mark.slow
@pytest.mark.usefixtures("_as_in_a_large_log")
@pytest.mark.parametrize("name", FORMATS)
def test_every_format_gives_the_routes_of_its_failures(name):
    lines = [line("caddy"), line("traefik"), line(name) * 50, line(name, path="/orders/7?a", status=500) * 16]
    assert re.search(r"about 100 % +16 .* route /orders/\*", run(lines).stderr)


@pytest.mark.usefixtures("_as_in_a_large_log")
@pytest.mark.parametrize(
    ("values", "options"),
    [
        ({"status": 499}, []),
        ({"name": "haproxy", "ending": "SD--"}, []),
        ({"ms": 9000}, ["--fails-after", "9s"]),
        ({"status": 429}, ["--bad", 'status="429",method="PUT"']),
        ({"agent": "old"}, ["--bad", 'user_agent="old"']),
    ],
)
def test_failures_without_a_5xx_have_their_route_too(values, options):
    lines = [line() * 5, line(path="/pay", **values) * 3]
    assert re.search(r"about 100 % +3 .* route /pay", run(lines, *options).stderr)


def test_a_failure_that_only_another_file_proves_has_its_route():
    Path("access.log.1").write_text(line("haproxy with host"))
    lost = line("haproxy with host", path="/pay", status=503).replace("shop/s1", "web/<NOSRV>")
    assert rows([lost])["route /pay"] == (1, 0)


@pytest.mark.slow
@pytest.mark.parametrize("options", [["--name", "api"], ["--sla", "gold"]])
def test_the_operators_page_has_the_kinds_as_text_and_no_statement_has_them(options):
    service = "services: {api: {clients: {log: access.log, part: host}}}\n"
    Path("fivenines.yaml").write_text(service + SLA + "customers: {acme: {sla: gold, services: [api/acme.test]}}\n")
    failures = line(path="/<blink>?secret", agent="<robot>\x1b[2J", client="198.51.100.9", status=500) * 84
    result = run([line() * 50, failures], "--part", "host", *options, formats="html,json,xlsx")

    assert "\x1b" not in result.stderr
    (page,) = map(Path.read_text, Path("reports").glob("*.html"))
    assert "route /&lt;blink&gt;" in page
    assert "&lt;robot&gt;" in page
    assert not any(re.search(r"198\.51\.|secret", content_of(path)) for path in Path("reports").rglob("*.*"))
    statements = list(Path("reports").glob("statements*/*"))
    assert statements
    assert not any(re.search("blink|robot", content_of(path)) for path in statements)


def content_of(path):
    if path.suffix != ".xlsx":
        return path.read_text()
    with zipfile.ZipFile(path) as workbook:
        return "".join(workbook.read(name).decode() for name in workbook.namelist())


def test_a_host_that_only_got_4xx_gets_no_statement_even_if_those_count_as_good():
    Path("fivenines.yaml").write_text(SLA)
    lines = HEALTHY + requests(range(9), host="scanner", status=404)
    document, _ = report(lines, "--sla", "gold", "--good", 'status=~"4.."')
    assert {part["part"] for part in document["parts"]} == {"acme", "birch"}


@pytest.mark.slow
def test_the_last_line_explains_a_verdict_that_seems_to_contradict_its_uptime():
    lines = requests(range(-36_000, 45_000, 60)) + requests(range(1000, 1140), status=503)
    _, messages = report(lines, "--objective", "99.84 %", "--vouch", "2024-03-04 22:00 to 2024-03-05 00:00", *DAY)
    assert "that meets the objective, which allows 2 min 18 s in the whole period" in messages


def test_the_last_line_says_how_many_tenants_have_missed():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503))
    assert messages.endswith("tenants that missed the objective: 1 of 2")
