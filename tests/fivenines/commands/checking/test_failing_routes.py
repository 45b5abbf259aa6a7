"""``watch`` and ``config check --ask`` list a log's routes with most failures, and give the line that leaves out a robot."""

import re
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.collector.logs.sample_lines import line

LOG = Path("access.log")
FILE = Path("fivenines.yaml")
SERVICE = "services:\n  api:\n    clients:\n      log: access.log\n      part: host\n"
PRIVATE = re.compile(r"192\.0\.2\.|198\.51\.|secret")


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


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


def check(settings=""):
    FILE.write_text(SERVICE + settings)
    return run("config", "check", "--ask")


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/xmlrpc.php", "/u/secret1/in", "/u/secret@a/in", f"/u/{'secret' * 4}/in"])
def test_the_pasted_line_removes_the_robots_failures_and_no_others(path):
    similar = ["/xmlrpcXphp", "/u/v2/in", "/u/me/in", "/u/1/in/on", "/u/1/2/in"]
    LOG.write_text(site(path) + "".join(line(path=each, status=502) for each in similar) + line(path="/it's"))
    output = check("""      excluded: 'path="/it''s"'\n""")
    assert "from 1 of at least 51 addresses" in output
    assert "Only if no customer uses that route" in output

    checked = check(f"      {re.search(r'excluded: .{2}path.*', output)[0]}\n")
    assert "good 200 (50)\n failed 500 (16), 502 (5)\n" in checked
    assert "excluded: [" not in checked


def test_watch_and_the_check_give_the_line_and_do_not_apply_it():
    LOG.write_text(site() + line(path="/healthz"))
    watched = run("watch", "--name", "api", "--no-start", "--clients", "access.log")
    for output in (watched, run("config", "check", "--ask")):
        assert "/xmlrpc.php 84 84 % 1\n /orders/* 16 16 % 16\n" in output
        assert """excluded: ['path="/xmlrpc.php"']\n""" in output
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
    output = check()
    assert "Route Failures" in output
    assert "excluded" not in output
