"""The commands list a log's routes with most failures, and give the line that leaves out a robot."""

import html
import json
import re
import shlex
import zipfile
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.log_report import file_texts, parallel
from tests.collector.logs.sample_lines import FORMATS, line

LOG = Path("access.log")
FILE = Path("fivenines.yaml")
SERVICE = "services:\n  api:\n    clients:\n      log: access.log\n      part: host\n"
SLA = "slas: {gold: {target: 99.9 %, down_at: 5 %}}\n"
PRIVATE = re.compile(r"192\.0\.2\.|198\.51\.|secret")


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def _as_in_a_large_log(monkeypatch):
    monkeypatch.setattr(parallel, "FULLY_READ_CHARACTERS", 0)
    monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)


def visitors(count, name="nginx", **values):
    return "".join(line(name, client=f"192.0.2.{number}", **values) for number in range(count))


def site(robots_path="/xmlrpc.php", name="nginx"):
    robot = line(name, client="198.51.100.9", path=f"{robots_path}?secret", status=503)
    return visitors(50, name) + robot * 84 + visitors(16, name, path="/orders/secret7", status=500)


def run(*words):
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    assert not PRIVATE.search(result.output)
    return re.sub(" +", " ", result.output)


def report(*options):
    return run("report", "--log", "access.log", "--format", "json", *options)


def worst(*options):
    report(*options)
    (path,) = Path("reports").glob("*.json")
    routes = json.loads(path.read_text())["failing_routes"]["worst"]
    return [(each["route"], each["failures"], each["addresses"]) for each in routes]


@pytest.mark.slow
@pytest.mark.usefixtures("_as_in_a_large_log")
@pytest.mark.parametrize("name", FORMATS)
def test_every_format_gives_the_routes_of_its_failures(name):
    LOG.write_text(line("caddy") + line("traefik") + line("common") + site(name=name))
    assert worst() == [("/xmlrpc.php", 84, 1), ("/orders/*", 16, 16)]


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
    LOG.write_text(visitors(5) + visitors(3, path="/pay", **values))
    assert worst(*options) == [("/pay", 3, 3)]


def test_a_failure_that_only_another_file_proves_has_its_route():
    LOG.write_text(line("haproxy with host", path="/pay", status=503).replace("shop/s1", "web/<NOSRV>"))
    Path("later.log").write_text(line("haproxy with host"))
    assert worst("later.log") == [("/pay", 1, 1)]


def test_a_chosen_period_limits_the_list():
    LOG.write_text(site() + line(path="/pay", status=500, time="01/Apr/2024:00:00:00 +0000"))
    assert "Share of 1 in 2024-04 From addresses\n/pay 1 100 % 1\n" in report("--month", "2024-04")


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/xmlrpc.php", "/u/secret1/in", "/u/secret@a/in", f"/u/{'secret' * 4}/in"])
def test_the_pasted_line_removes_the_robots_failures_and_no_others(path):
    similar = ["/xmlrpcXphp", "/u/v2/in", "/u/me/in", "/u/1/in/on", "/u/1/2/in"]
    LOG.write_text(site(path) + "".join(line(path=each, status=502) for each in similar) + line(path="/it's"))
    output = report("--excluded", 'path="/it\'s"')
    assert "from 1 of at least 51 addresses" in output
    assert "Only if no customer uses that route" in output

    FILE.write_text(f"{SERVICE}      {re.search(r'excluded: .{2}path.*', output)[0]}\n")
    checked = run("config", "check", "--ask")
    assert "good 200 (50)\n failed 500 (16), 502 (5)\n" in checked
    assert "excluded: [" not in checked
    option = shlex.split(re.search("^ --excluded .*", output, re.MULTILINE)[0])
    assert "failed 21 (5xx or no response: 21)\n left out 84 " in report(*option)


@pytest.mark.parametrize("is_large", [False, True])
def test_the_robots_option_comes_with_a_warning_if_it_could_not_be_tried(is_large, monkeypatch):
    if is_large:
        monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)
    LOG.write_text(site())
    output = report()
    advice = output[output.index("Only if no customer uses that route") : output.index(" --excluded ")]
    assert ("check yourself that this was no real outage" in advice) == is_large


def test_watch_and_the_check_give_the_line_with_the_files_exclusions_and_do_not_apply_it():
    LOG.write_text(site() + line(path="/healthz"))
    watched = run("watch", "--name", "api", "--no-start", "--clients", "access.log")
    for output in (watched, run("config", "check", "--ask")):
        assert "/xmlrpc.php 84 84 % 1\n /orders/* 16 16 % 16\n" in output
        assert """excluded: ['path=~"/healthz"', 'path="/xmlrpc.php"']\n""" in output
    assert "xmlrpc" not in FILE.read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        pytest.param(visitors(50) + visitors(50, path="/pay", status=500), id="everybody fails"),
        pytest.param(line() * 50 + line(path="/pay", status=500) * 50, id="behind a proxy"),
        pytest.param(site() + visitors(20, path="/pay", status=500), id="many other failures"),
        *(pytest.param(site(path), id=ascii(path)) for path in ("/", "/7", "/a*", "/a'b", "/pay\x1b[2J")),
    ],
)
def test_no_line_is_offered_that_could_hide_an_outage(text):
    LOG.write_text(text)
    output = report()
    assert "Route Failures" in output
    assert "excluded" not in output


@pytest.mark.slow
@pytest.mark.parametrize("options", [["--name", "api"], ["--sla", "gold"]])
def test_the_operators_page_has_the_routes_as_text_and_no_statement_has_them(options):
    LOG.write_text(site() + line(path="/<blink>", status=500))
    FILE.write_text(SERVICE + SLA + "customers: {acme: {sla: gold, services: [api/acme.test]}}\n")
    run("report", "--log", "access.log", "--part", "host", "--format", "html,json,xlsx", *options)

    (page,) = map(Path.read_text, Path("reports").glob("*.html"))
    assert "/&lt;blink&gt;" in page
    assert "That may be a robot" in page
    assert not re.search(r"excluded: |[ >]--[a-z]+[ <]", html.unescape(page.partition("</style>")[2]))
    assert not any(PRIVATE.search(content_of(path)) for path in Path("reports").rglob("*.*"))
    statements = list(Path("reports").glob("statements*/*"))
    assert statements
    assert not any("xmlrpc" in content_of(path) for path in statements)


def content_of(path):
    if path.suffix != ".xlsx":
        return path.read_text()
    with zipfile.ZipFile(path) as workbook:
        return "".join(workbook.read(name).decode() for name in workbook.namelist())
